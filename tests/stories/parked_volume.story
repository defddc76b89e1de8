# SPDX-License-Identifier: GPL-3.0-or-later
# A group with a replicated volume that outlasts its node's lease (docs/design/parking.md, L38).
use bpf_cluster
use volumes

define started [with $settings...]
	a volume on 3 nodes with 1 witness; give g0 park_timeout_us=10s failover_delay_us=3s $settings
	give r1 stop_timeout_us=1min
	boot with kernels and a stall timeout of 1s; wait 3s; g0 is online on n0
	clear events; clear starts n_stopped
define $nodes... lose the network: isolate $nodes; the replicas disconnect
define the network returns: restore all; the replicas can connect
condition the same instance runs: g0 is online on n0 and starts = 0 and n_stopped = 0

story the same instance continues, and its suspended writes complete
	for other in n0 n1
		started; n0 $other lose the network; during 2s not n0.v0.discards_writes; n0.v0.frozen
		the network returns; during 500ms not n0.v0.discards_writes
		the same instance runs; not n0.v0.frozen; the record lists {n0,n1}

story no connection attempt delays the suspended writes (U16)
	started; all lose the network; wait 2s; restore all
	during 500ms not n0.v0.frozen or directive[n0].may_connect = 0
	n0 writes standalone; directive[n0].may_connect = {n1}

story the owner connects after all if the record cannot be stored (U16)
	started; all lose the network; wait 2s; set disk_fails[n1]=yes disk_fails[n2]=yes
	restore all; wait 500ms; n0.v0.frozen; directive[n0].may_connect = {n1}

story the instance continues if the replication link stays up
	started; isolate all; wait 2s; not n0.v0.frozen
	restore all; wait 500ms; the same instance runs; no event VOLUME_DEGRADED

story the instance continues without the other replica
	started; all lose the network; wait 1s; power off n1
	the network returns; wait 500ms; the same instance runs; n0 writes standalone

story park_timeout does not end a wait whose stop would discard writes
	started; all lose the network; wait 12s; not n0.v0.discards_writes
	the network returns; wait 500ms; the same instance runs
	started; isolate all; wait 12s; last PARKING_ENDED has arg[0] PARK_END_TIMEOUT

story an owner that was replaced discards its writes, and does not connect before it has stopped
	started; set slow[n0]={r1}; n0 lose the network; wait 4s; n1.g0.current = n1
	not n0.v0.discards_writes
	the network returns; during 1s directive[n0].may_connect = 0; n0.v0.discards_writes
	r1 succeeds on n0; wait 500ms; no event GROUP_UNPARKED; n2.v0.desired.up_to_date = {n0,n1}

story an owner for which nobody vouches completes its writes before it stops
	started; set slow[n0]={r1}; all lose the network; wait 6s; power off n2; boot n2
	restore n0 n2; during 1s not n0.v0.discards_writes; n0 writes standalone; event PARKING_ENDED

story a node that shuts down without a view discards its writes
	started; set slow[n0]={r1}; all lose the network; wait 1s; n0 leaves; wait 10ms
	n0.v0.discards_writes

story a replica without a lease does not prove that its record is the newest (U11a)
	started; n0 lose the network; wait 4s; n1 writes standalone
	power off n1 n2; set disk[n2].n_volumes=0 slow[n0]={r1}; wait 100ms; boot n2
	the network returns; during 6s not n0 writes standalone
	n0.v0.maybe_stale; n0.v0.discards_writes
	r1 succeeds on n0; wait 10s; g0 is blocked by DATA

story the instance does not resume before the volume's record of the new view has arrived
	started; request GROUP_MOVE of g0 to n1 -> ACCEPTED; wait 500ms; g0 is online on n1
	isolate all; wait 1s; restore all; call drbd_run_losing_rows 300ms {n0,n2} {n1}
	no event GROUP_UNPARKED; wait 500ms; g0 is online on n1

story suspended writes do not hold up the stop of a group that may use the volume (L38, W2)
	a volume on 3 nodes with 1 witness; give g0 park_timeout_us=10s
	add group g1 like g0 with park_timeout_us=0 needs_watchdog=yes
	give g1 start_after=[g0] start_same_node=yes start_wait_us=1min
	add resource r2 like r1 with group=g1 n_deps=0 stop_timeout_us=1min
	boot with kernels and a stall timeout of 1s; wait 3s; g1 is online on n0
	set slow[n0]={r1,r2}; all lose the network; wait 1s; n0.v0.discards_writes

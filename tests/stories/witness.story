# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# The witness without the cluster key (docs/design/witness.md). The simulator covers random faults
# and a hostile witness.
use volumes

define $n has no key: give $n keyless=yes hosts=no; set on_disk[$n]=no
define it comes up: boot all; wait 3s; g0 is online on n0
define a pair with a witness
	cluster of 3 with 1 witness; give r0 name="r0"; give r1 name="r1"; n2 has no key
define started: a pair with a witness; it comes up
define started with a volume: a volume on 3 nodes with 1 witness; n2 has no key; it comes up
define $n gets a new disk: power off $n; set on_disk[$n]=no; boot $n
# The new group g1 runs nowhere.
define the configuration gains a group
	add group g1 like g0 with autostart=no
	configure config_hash=2 objects_hash=2 config_generation=1
define $nodes... apply it
	for n in $nodes: $n gets CONFIG_READY hash=2
	wait 50ms; n0 submits CONFIG with value=2; wait 100ms; reply ACCEPTED
	for n in $nodes: $n is reconfigured
	wait 200ms

story the witness's vote moves the group
	started; n0.view.members = {n0,n1,n2}
	power off n0; wait 200ms; n1.view.members = {n1,n2}; g0 on n1

story an idle cluster sends no snapshots (WT4)
	started; set offers=0; wait 5s; offers = 0

story the witness does not coordinate, although it has the lowest number (WT1)
	cluster of 3; n0 has no key; give g0 nodes=[n1,n2]; boot all; wait 3s
	n1.view.members = {n0,n1,n2}; n1.view.coordinator = n1; g0 on n1
	power off n1; wait 200ms; n2.view.coordinator = n2; g0 on n2

story the witness takes no commands (WT1)
	started; n0 requests NODE_REBOOT for n2 -> BAD_TARGET
	n0 requests CLUSTER_SHUTDOWN; wait 1s; power[n0] = FINAL_SHUTDOWN; power[n1] = FINAL_SHUTDOWN
	power[n2] = FINAL_NONE; n2.mode = NODE_MODE_ONLINE

story a restart of the witness disturbs no group
	started; set starts=0
	power off n2; during 200ms g0 on n0
	boot n2; during 500ms g0 on n0
	n0.view.members = {n0,n1,n2}; starts = 0

story a witness that stops cleanly gives up its vote for the last node (V13)
	started; power off n1; wait 200ms
	n2 leaves; during 2s g0 on n0
	n2 is down; n0.voters = {n0}
	boot n2; during 1s g0 on n0
	n0.view.members = {n0,n2}; n0.voters = {}

story a command survives in the witness while the nodes take turns (I5)
	started; power off n1; wait 200ms; n0 requests GROUP_STOP of g0 -> ACCEPTED
	power off n0 n2; boot n1 n2; wait 3s
	n1.view.members = {n1,n2}; n1.g0.desired.target_state = TARGET_OFFLINE; g0 nowhere

story a command is not accepted before the witness has stored it (N4)
	started; power off n1; wait 200ms; set disk_slow[n2]=yes
	n0 submits GROUP_STOP of g0; wait 300ms; reply NONE
	set disk_slow[n2]=no; call finish_write n2; wait 100ms; reply ACCEPTED

story the witness keeps a stale replica from being promoted (U4a)
	started with a volume; power off n1; the replicas disconnect; wait 300ms
	n0 writes standalone
	power off n0 n2; boot n1 n2; wait 3s
	n1.view.members = {n1,n2}; n1.v0.desired.up_to_date = {n0}; not n1.v0.maybe_stale
	n1.g0.blocked = GROUP_BLOCK_DATA; g0 nowhere

story a current replica is promoted on the word of the witness (WT7)
	started with a volume; power off n0 n1 n2; boot n1 n2; the replicas disconnect; wait 3s
	g0 on n1

story a witness with a new disk does not make the record of a volume current (WT7)
	started with a volume; power off n0 n1 n2; the replicas disconnect
	n1 gets a new disk; n2 gets a new disk; boot n0; wait 5s
	n0.view.members = {n0,n1,n2}; n0.v0.maybe_stale
	power off n0; boot n0; wait 5s
	n0.view.members = {n0,n1,n2}; n0.v0.maybe_stale

story no view is installed before the snapshot has arrived (WT6)
	started; power off n0 n1; set lose_snapshots=yes; boot n1; wait 2s; n1.view.epoch = 0
	set lose_snapshots=no; wait 2s; g0 on n1

story a node with a new disk learns of its loss from the witness alone (WT12)
	started; power off n1; n0 gets a new disk; wait 2s
	event STATE_LOST; n0.view.epoch = 0
	boot n1; wait 3s; n0.view.members = {n0,n1,n2}

story the witness follows a new configuration (WT8)
	started; the configuration gains a group; n0 n1 apply it
	not n0.n2.config_differs; n0.view.members = {n0,n1,n2}
	power off n0; wait 200ms; g0 on n1

story a witness that has missed a configuration catches up without a view (WT8)
	started; power off n2; wait 200ms; the configuration gains a group; n0 n1 apply it
	power off n0 n1; boot n1 n2; wait 3s
	n1.view.members = {n1,n2}; g0 on n1

story a node that has missed a configuration does not replace the snapshot (WT8)
	started; power off n1; wait 200ms; the configuration gains a group; n0 apply it
	power off n0; configure n_groups=1 config_hash=0 objects_hash=0 config_generation=0
	boot n1; wait 3s; n1.view.epoch = 0; held.snapshot.state.n_groups = 2

story a witness that has missed a key rotation counts only after a view without it (WT9)
	started; power off n2; wait 200ms; set cluster_key=1
	power off n0 n1; boot n1 n2; wait 3s
	n1.view.epoch = 0; event WITNESS_LEFT_OUT; held.seal = 0
	boot n0; wait 3s; n0.view.members = {n0,n1,n2}; held.seal = 1

story new cluster keys renew the seal (WT9)
	started; set cluster_key=1; n0 gets KEYS_CHANGED; wait 100ms; held_on_disk.seal = 1

story a witness with a hung disk is left out for a while (WT13)
	started; set starts=0 disk_slow[n2]=yes
	n0 requests CLUSTER_SUSPEND; during 2s g0 on n0
	reply TIMEOUT; no event WITNESS_LEFT_OUT
	during 1s g0 on n0
	event WITNESS_LEFT_OUT; n0.view.members = {n0,n1}; n0.n2.state = PEER_QUARANTINED
	n0 requests CLUSTER_RESUME -> ACCEPTED
	set disk_slow[n2]=no; call finish_write n2; wait 11s; n0.view.members = {n0,n1,n2}; starts = 0

story a witness that is left out counts again when a node fails (WT13)
	started; set disk_slow[n2]=yes; n0 requests GROUP_MOVE of g0 to n1; wait 4s
	n0.view.members = {n0,n1}; g0 on n1
	set disk_slow[n2]=no; call finish_write n2; power off n1; wait 500ms; g0 on n0

story the nodes and the witness form a view at once after an outage (V3)
	cluster of 3 with 1 witness; n2 has no key; configure timeout_us=100ms lease_us=120ms
	it comes up; wait 10s; isolate all; wait 1s; n0.view.members = {}
	restore all; within 50ms n0.view.members = {n0,n1,n2}

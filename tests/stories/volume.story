# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# A replicated volume (docs/design/volumes.md): which node gets it, when writes continue without the other
# replica, and how stale data is handled.
use volumes

define two replicas and a witness: a volume on 3 nodes with 1 witness
define it comes up: boot all; wait 3s; g0 is online on n0
define started: two replicas and a witness; it comes up
define n0 has continued standalone: started; the replicas disconnect; wait 100ms

define started on $count nodes that fence each other [with $reboot=fence_reboot=no]
	a volume on $count nodes; set strict=yes device_us=1ms
	configure takeover=TAKEOVER_FENCE fence_tie=yes fence_retry_wait_us=1s $reboot
	for n in all: give $n n_fence_levels=1 fence_timeout_us[0]=1s; boot $n
	wait 3s; g0 is online on n0

# These steps only submit their command, so that the DRBD model can run during the following wait.
define move g0 to $n: n0 submits GROUP_MOVE of g0 to $n
define promote $n -> $answer
	n2 submits VOLUME_PROMOTE of v0 on $n with value=77; wait 500ms; reply $answer

define the volume rows from $senders to $receivers are lost for $time
	call drbd_run_losing_rows $time $senders $receivers

define all are reconfigured: for n in all: $n is reconfigured
condition g0 lacks its data: g0 is not online and g0 is blocked by DATA

story with two in-sync replicas, the volume moves with its group
	started; the record lists {n0,n1}; n2.v0.up_to_date = {n0,n1}; n2.v0.desired.last_owner = n0
	n2.v0.on[n1].replica_state = REPLICA_CONSISTENT; not n0 writes standalone
	move g0 to n1; wait 1s; g0 is online on n1; the record lists {n0,n1}
	not n1 was directed to promote standalone # no confirmation was needed

# ---- loss of a replica ----

story writes continue standalone once recorded, and the replica is re-added later (U4)
	started; no event VOLUME_DEGRADED
	the replicas disconnect; wait 100ms; the record lists {n0}; n0 writes standalone
	event VOLUME_DEGRADED once; last VOLUME_DEGRADED has arg[1] {n1}
	n2.v0.desired.lost_s >= 1000
	request GROUP_MOVE of g0 to n1 -> STALE_REPLICA
	the replicas can connect; wait 100ms; the record lists {n0,n1}; event VOLUME_IN_SYNC once

story a replica that resynchronized while the volume was stopped is eligible again
	n0 has continued standalone
	request GROUP_STOP of g0 -> ACCEPTED; wait 100ms; the record lists {n0}
	the replicas can connect; wait 100ms; the record lists {n0,n1}
	request GROUP_START of g0 on n1 -> ACCEPTED; wait 1s; g0 is online on n1

story the owner is not rebooted before the other replica is in sync again
	n0 has continued standalone; request NODE_REBOOT for n0 -> STALE_REPLICA
	the replicas can connect; wait 100ms; request NODE_REBOOT for n0 -> ACCEPTED

story writes do not resume before the record is on the disks of a majority (U4a)
	started; set disk_slow[n1]=yes disk_slow[n2]=yes
	the replicas disconnect; wait 100ms
	the record lists {n0}; not n0 writes standalone; no event VOLUME_BLOCKED
	wait 10s; event VOLUME_BLOCKED once
	set disk_slow[n1]=no; call finish_write n1; wait 100ms; n0 writes standalone

# n0 stays the coordinator, so the owner's reports must cross the network.
define started on n1: started; move g0 to n1; wait 200ms; g0 is online on n1

story writes do not resume by the record of an earlier loss of the same replica (U4)
	started on n1; the replicas disconnect; wait 100ms; the record lists {n1}
	set queue_us[n1]=10ms; the replicas can connect; wait 2ms # this report is still in flight
	set lose[n1][n0]=yes lose[n1][n2]=yes; the replicas disconnect
	during 15ms not n1 writes standalone
	power off n1; the record lists {n0,n1}; wait 200ms; g0 is online on n0

story a report that arrives late does not put a stale replica back into the record (U4, D2)
	started on n1; set queue_us[n1]=15ms; wait 10ms; set queue_us[n1]=0
	the replicas disconnect; wait 3ms; n1 writes standalone
	power off n1; wait 200ms; the record lists {n1}; g0 lacks its data

story a restarted owner that reuses a report number waits for a record of that report (U4)
	started on n1; set disk_slow[n1]=yes
	the replicas disconnect; wait 100ms; the replicas can connect; wait 100ms
	set disk_slow[n1]=no stuck[n1]={r0}; clear DRBD.said[n1] directive[n1]; boot n1
	the replicas disconnect; the volume rows from {n0,n2} to {n1} are lost for 100ms
	during 100ms not n1 writes standalone or the record lists {n1}
	n1 writes standalone

story writes resume although a member cannot write its state file (U4)
	started; set disk_fails[n2]=yes
	the replicas disconnect; wait 100ms; n0 writes standalone
	started on 2 nodes that fence each other; set disk_fails[n1]=yes
	the replicas disconnect; wait 100ms; n0 writes standalone

story the only node with current data cannot go into standby (O7)
	n0 has continued standalone; request NODE_STANDBY for n0 -> STALE_REPLICA; g0 is online on n0

story writes also resume in maintenance mode
	started; request CLUSTER_SUSPEND -> ACCEPTED
	the replicas disconnect; wait 100ms; n0 writes standalone

story a restarted volume helper receives the current directive again
	started; directive[n0].may_connect = {n1}
	clear directive[n0]
	DRBD of n0 reports applied_directive=0 # the kernel's connection outlives the helper
	directive[n0].may_connect = {n1}

# ---- takeover by the other replica ----

story the other replica is promoted standalone when the owner has lost power (U6)
	started; power off n0; wait 1s; g0 is online on n1
	n1 was directed to promote standalone; not by_force[n1]; the record lists {n1}
	boot n0; wait 1s; g0 is online on n1; the record lists {n0,n1} # the replica is resynchronized

story a start does not wait forever for the record to reach a disk (U6)
	started; set disk_slow[n2]=yes broken[n1]={r0}
	power off n0; wait 1s; not n1 runs r0
	wait config.r0.start_timeout_us # the start on n1 is attempted after this timeout, and fails
	not n1 was directed to promote standalone; event RESOURCE_START_FAILED

story a failed promotion wrote nothing, so the other replica stays current (U6)
	started; set broken[n1]={r0}; configure startup_wait_us=0
	power off n0; wait 1s; g0 is not online; the record lists {n0,n1}
	boot n0; wait 1s; g0 is online on n0

story a briefly promoted replica counts as written even if DRBD never reported it (U6)
	started; configure startup_wait_us=0; power off n0; let end = (now.us + 1s)
	while not n1 runs r0: now.us < end; call drbd_work n1; wait 500us without DRBD
	request GROUP_STOP of g0; within 100ms not n1 runs r0; DRBD.said[n1].promoted = {}
	wait 1s; the record lists {n1}

story a daemon restarts after its replica was recorded as current but before promotion (U6)
	started; set slow_start[n1]={r0}
	power off n0; wait 500ms; n1 was directed to promote standalone; the record lists {n1}
	set slow_start[n1]={} broken[n1]={r0}; clear DRBD.said[n1] directive[n1]; boot n1; wait 3s
	boot n0; wait 3s; g0 is online on n0

story the next owner waits for the end of a stop that succeeds, but not for one that fails (U10)
	started; set DRBD.left[n0]=yes
	move g0 to n1; wait config.timeout_us; not n0 runs r0; not n1 runs r0
	wait 1s; g0 is online on n1; n1 was directed to promote standalone
	set DRBD.left[n0]=no; wait 1s; the record lists {n0,n1}
	set DRBD.left[n1]=yes; move g0 to n0; wait config.timeout_us
	set DRBD.left[n1]=no; wait 1s; g0 is online on n0; not n0 was directed to promote standalone

story the volume follows its group if the coordinator dies after sending only that record
	started; let before = seen[EVENT_GROUP_STARTING]; move g0 to n1
	while event GROUP_STARTING before times
		wait 50us without DRBD; call lose_rows_of_volumes n0
	power off n0; n1.v0.desired.last_owner = n0
	wait 3s; g0 is online on n1; n1.v0.desired.last_owner = n1

# ---- disks that are rolled back ----

define both replicas have the stamp $value
	set DRBD.stamp[n0]=$value DRBD.stamp[n1]=$value; wait 2s
condition $n is rolled back: n2.v0.on[$n].replica_state = REPLICA_ROLLED_BACK

story no planned action relies on a replica that was rolled back (U18b, G80)
	started; both replicas have the stamp 100; set DRBD.stamp[n1]=99; wait 100ms
	n1 is rolled back; event VOLUME_DISK_ROLLBACK once; n0 writes standalone
	request GROUP_MOVE of g0 to n1 -> STALE_REPLICA
	for command in STOP REBOOT STANDBY: request NODE_$command for n0 -> STALE_REPLICA
	set DRBD.stamp[n1]=101; wait 100ms; move g0 to n1; wait 1s; g0 is online on n1

story a rolled-back replica is not eligible, although the record lists it (U18b)
	started; both replicas have the stamp 100
	request GROUP_STOP of g0 -> ACCEPTED; wait 100ms; set DRBD.stamp[n1]=99; wait 100ms
	the record lists {n0,n1}; n2.v0.up_to_date = {n0}; directive[n1].may_connect = {}
	request GROUP_START of g0 on n1 -> STALE_REPLICA

story a rolled-back replica is overwritten only from an intact one (U18c)
	started; both replicas have the stamp 100; power off all; wait 100ms
	set DRBD.stamp[n0]=99 DRBD.stamp[n1]=99; boot all; wait 3s; g0 lacks its data
	for n in n0 n1: directive[$n].stamp_action = STAMP_HOLD
	power off n0; wait 100ms; set DRBD.stamp[n0]=100; boot n0; wait 3s; g0 is online on n0
	directive[n1].stamp_action = STAMP_REINITIALIZE; directive[n1].required_stamp = 100

story a stale replica does not overwrite a rolled-back one (U18c)
	n0 has continued standalone; both replicas have the stamp 100; power off n0; wait 100ms
	set DRBD.stamp[n0]=99; the replicas can connect; boot n0; wait 3s; g0 lacks its data
	directive[n0].stamp_action = STAMP_HOLD; directive[n0].may_connect = {}
	promote n1 -> ACCEPTED; wait 1s; g0 is online on n1; directive[n0].stamp_action = STAMP_HOLD

story a stale replica does not overwrite one whose rollback has erased its standalone mark (U18c)
	n0 has continued standalone; both replicas have the stamp 100; power off n0; wait 100ms
	set DRBD.stamp[n0]=99 DRBD.ahead[n0]=no; boot n0
	during 2s directive[n0].stamp_action != STAMP_REINITIALIZE
	n0 is rolled back

story a rolled-back replica with writes that its peer lacks is not overwritten (U18c)
	started; both replicas have the stamp 100; power off n1; wait 3s
	set DRBD.stamp[n1]=99 DRBD.ahead[n1]=yes; boot n1; wait 3s; g0 is online on n0
	n1 is rolled back; directive[n1].stamp_action = STAMP_HOLD; directive[n1].may_connect = {}
	request GROUP_STOP of g0 -> ACCEPTED; wait 1s; directive[n1].stamp_action = STAMP_HOLD
	promote n1 -> ACCEPTED; directive[n1].stamp_action = STAMP_ACCEPT

# The node then cannot tell by itself that a replica once had the stamp 100.
define the state file of $n is rolled back
	for i in 0 1: set disk[$n].volumes[0].desired.stamps[$i]=99

story a rolled-back replica does not connect before the stamps of all members have arrived (U18b)
	started; both replicas have the stamp 100; request GROUP_STOP of g0 -> ACCEPTED
	power off n1; wait 100ms; set DRBD.stamp[n1]=99; the state file of n1 is rolled back; boot n1
	the volume rows from {n0,n2} to {n1} are lost for 100ms
	n1.view.members = {n0,n1,n2}; not n1 is rolled back; directive[n1].may_connect = {}
	wait 100ms; n1 is rolled back; directive[n1].may_connect = {}

story a replica is not overwritten from a peer that has not noticed its own rollback yet (U18c)
	started; both replicas have the stamp 100; power off all; wait 100ms
	set DRBD.stamp[n0]=99 DRBD.stamp[n1]=99; the state file of n1 is rolled back; boot all
	the volume rows from {n0,n2} to {n1} are lost for 300ms
	n0.v0.desired.version.epoch = n0.view.epoch; n0 is rolled back; not n1 is rolled back
	directive[n0].stamp_action = STAMP_HOLD
	wait 100ms; n1 is rolled back; directive[n0].stamp_action = STAMP_HOLD

# n1 is rolled back, and no node knows whether its volume record is the newest.
define the record is in doubt
	started; both replicas have the stamp 100; power off all; wait 100ms; set DRBD.stamp[n1]=99
	set on_disk[n0]=no on_disk[n2]=no; boot all; wait 3s; n2.v0.maybe_stale; n1 is rolled back

story the stamps outlast a restart while the record is in doubt (U18a)
	the record is in doubt; power off all; wait 100ms; set on_disk[n1]=no; boot all; wait 3s
	n1 is rolled back; directive[n1].may_connect = {}; n2.v0.maybe_stale; g0 lacks its data
	promote n0 -> ACCEPTED; wait 1s; g0 is online on n0

story the stamps and the doubt outlast a configuration that lacks the volume (U18a, P5)
	the record is in doubt; request GROUP_STOP of g0 -> ACCEPTED; power off n1; set on_disk[n1]=no
	configure n_volumes=0; for n in n0 n2: $n is reconfigured
	wait 1s; configure n_volumes=1; for n in n0 n2: $n is reconfigured
	boot n1; wait 3s; n1 is rolled back; n2.v0.maybe_stale

story an administrator accepts a rolled-back replica (U18d)
	started; both replicas have the stamp 100; power off all; wait 100ms
	set DRBD.stamp[n1]=99; boot n1 n2; wait 3s; g0 lacks its data
	promote n1 -> ACCEPTED; directive[n1].stamp_action = STAMP_ACCEPT
	set DRBD.stamp[n1]=101; wait 1s; g0 is online on n1
	boot n0; wait 3s; n0 is rolled back; directive[n0].stamp_action = STAMP_HOLD

story the acceptance of a rolled-back replica waits until the choice is durable (U18d)
	started; both replicas have the stamp 100; power off all; wait 100ms
	set DRBD.stamp[n1]=99; boot n1 n2; wait 3s; set disk_slow[n2]=yes
	n2 submits VOLUME_PROMOTE of v0 on n1 with value=77; wait 100ms
	n1.v0.desired.force; directive[n1].stamp_action = STAMP_HOLD

# ---- stale data ----

story stale data is not used when the node that wrote standalone is gone (U5)
	n0 has continued standalone; power off n0; the replicas can connect; wait 1s
	g0 lacks its data; last GROUP_BLOCKED has arg[0] GROUP_BLOCK_DATA
	request GROUP_START of g0 on n1 -> STALE_REPLICA
	boot n0; wait 1s; g0 is online on n0; the record lists {n0,n1}

story stale data is used on an explicit command (U12)
	started; promote n2 -> BAD_TARGET; promote n1 -> NOTHING_TO_DO
	the replicas disconnect; wait 100ms; promote n1 -> RUNS_ELSEWHERE
	power off n0; set DRBD.whole[n1]=no DRBD.old[n1]=yes; wait 1s; promote n0 -> TARGET_DOWN
	promote n1 -> ACCEPTED; wait 1s; g0 is online on n1
	n1 was directed to promote standalone; by_force[n1]
	n2.v0.desired.lost_s >= 77; event VOLUME_STALE_PROMOTED once

story the volume records survive a restart of all nodes (P5)
	n0 has continued standalone; power off all; wait 100ms
	boot n1 n2; wait 3s; g0 lacks its data
	boot n0; wait 1s; g0 is online on n0

story the volume records survive while the cluster runs without the volume
	n0 has continued standalone
	power off all; wait 100ms; configure n_volumes=0; boot all; wait 3s without DRBD
	power off all; wait 100ms; configure n_volumes=1; boot n1 n2; wait 3s without DRBD
	the replicas can connect; wait 1s; g0 is not online; the record lists {n0}; not n2.v0.maybe_stale
	boot n0; wait 1s; g0 is online on n0

story the node with the newest data is powered on, not replaced by a stale replica (X15)
	started on 2 nodes that fence each other with fence_reboot=yes
	the replicas disconnect; wait 100ms; n0.v0.desired.up_to_date = {n0}
	power off n0; wait 3s; g0 is online on n0; n0.v0.desired.up_to_date = {n0}
	looks[n0] = 1; ons[n0] = 1; offs[n1][n0] = 0

# ---- U11: it is unknown which replica is newer ----

# The nodes lose all their records of the volume.
define the state of $nodes... is lost
	for n in $nodes: power off $n; set on_disk[$n]=no
	wait 100ms

story a confirmation that a node is off does not show that it had no newer data
	started on 2 nodes that fence each other; power off all; wait 1s
	set device[n0][0]=DEVICE_FAILS; boot n1; wait 3s
	n1 submits FENCE_CONFIRM for n0; wait 1s; g0 is blocked by DATA; n1.v0.maybe_stale
	each n in all: $n.v0.desired.up_to_date = {n0,n1}
	boot n0; wait 3s; not n1.v0.maybe_stale; g0.state = GROUP_ONLINE

story the group waits for both replicas if all records of standalone writes are lost
	n0 has continued standalone; the state of all is lost; the replicas can connect
	boot n1 n2; wait 3s; g0 lacks its data; n2.v0.maybe_stale; not n2.v0.never_used
	boot n0; wait 1s # the replicas determine by themselves which is newer
	g0.state = GROUP_ONLINE; the record lists {n0,n1}; not n0.v0.maybe_stale

story after all records are lost, an administrator can declare the other replica lost
	started; the state of all is lost; boot n1 n2; wait 3s; g0 is not online
	promote n1 -> ACCEPTED; wait 1s; g0 is online on n1
	# All nodes remember the decision from now on.
	power off n2 n1; wait 100ms; boot n1 n2; wait 3s; g0 is online on n1

story a former owner does not resume writes by a record that may be stale (U4, U11)
	started; set stuck[n0]={r0}; the replicas disconnect; call drbd_work n0
	wait 100ms without DRBD; the record lists {n0} # the helper has not resumed the writes yet
	isolate n0; wait 100ms without DRBD; promote n1 -> ACCEPTED; n1 writes standalone
	power off n1 n2; set disk[n2].n_volumes=0 # the witness has lost its record of the volume
	reconnect n0; boot n2; wait 1s
	n0.view.members = {n0,n2}; n0 runs r0; not n0 writes standalone

story a state loss on one node causes no wait, because the others have the records
	started
	for n in all
		the state of $n is lost; boot $n; wait 1s; not $n.v0.maybe_stale
		the replicas disconnect; wait 100ms # reports are still accepted
		g0.state = GROUP_ONLINE; the record lists {g0.current}
		the replicas can connect; wait 100ms; the record lists {n0,n1}

story a replica stays possibly stale if the node that had the record has lost it
	started on 2 nodes that fence each other
	the replicas disconnect; wait 100ms; n0 writes standalone
	power off n1; the state of n0 is lost
	boot all; wait 3s; g0 is not online; n1.v0.maybe_stale
	power off n0; wait 5s; not n1 runs r0

story confirming nodes that left gracefully casts no doubt on a replica in an even split
	started on 4 nodes that fence each other
	for n in n2 n3: $n leaves; wait 1s; kill $n
	boot n1; wait 3s # n1 restarts, and so forgets its earlier connections
	for at in n0 n1: for n in n2 n3: $at submits FENCE_CONFIRM for $n
	wait 1s; g0 is online on n0; not n0.v0.maybe_stale
	the replicas disconnect; wait 100ms; n0 writes standalone

# ---- configuration changes ----

story a volume that is being created online is not treated as having lost its data
	two replicas and a witness; configure n_groups=0 n_resources=0 n_volumes=0
	boot all; wait 3s without DRBD
	configure n_groups=1 n_resources=2 n_volumes=1; all are reconfigured
	for copy in NONE FAILED PARTIAL
		set DRBD.making=REPLICA_$copy; wait 1s; g0 is not online; g0 is blocked by UNCHECKED
	last GROUP_BLOCKED has arg[0] 0
	set DRBD.making=0; wait 1s; g0 is online on n0

define r0 gets the volume: give v0 resource=r0; all are reconfigured
define g0 moves to n0 without the volume
	give v0 resource=UINT16_MAX; all are reconfigured; wait 1s; move g0 to n0; wait 1s

story a volume added to a running group is reassigned to the group's owner
	started; move g0 to n1; wait 1s; n2.v0.desired.last_owner = n1
	g0 moves to n0 without the volume
	request RESOURCE_STOP of r0 -> ACCEPTED; wait 1s; not n0 runs r0
	r0 gets the volume; wait 1s; n2.v0.desired.last_owner = n0
	request RESOURCE_START of r0 -> ACCEPTED; wait 3s; n0 runs r0

story a volume is not reassigned to an owner that has stale data (U5)
	started; move g0 to n1; wait 1s; the replicas disconnect; wait 1s; the record lists {n1}
	g0 moves to n0 without the volume; g0 is online on n0
	request RESOURCE_STOP of r0; wait 1s; not n0 runs r0
	r0 gets the volume; during 1s n0.v0.desired.last_owner = n1

story a volume is not reassigned while the owner runs the resource's old definition (U5)
	started; move g0 to n1; wait 2s; the record lists {n0,n1}
	g0 moves to n0 without the volume; g0 is online on n0
	wait 1s; n0 runs r0
	r0 gets the volume; during 1s n0.v0.desired.last_owner = n1

define the new replica reports $fields...
	n2 gets VOLUME applied_directive=directive[n2].number site_may_use=yes $fields
define n2 gets a replica instead of n1
	started; set DRBD.serves=yes; give v0 replica_nodes={n0,n2}; all are reconfigured
	the replicas disconnect; wait 1s # reported by the node that uses it
	the record lists {n0}; n0 runs r0; n0 writes standalone; directive[n0].may_connect = {n2}
	the new replica reports seq=1000 state=REPLICA_PARTIAL; wait 1s; n0.v0.up_to_date = {n0}

story a moved replica becomes current once it is in sync (U17)
	n2 gets a replica instead of n1
	the new replica reports seq=1001 state=REPLICA_CONSISTENT connected={n0} in_sync={n0} promoted={n0}
	DRBD of n0 reports seq=(DRBD.said[n0].seq+1) connected={n2} in_sync={n2} frozen=no
	wait 1s without DRBD; the record lists {n0,n2}; n0.v0.up_to_date = {n0,n2}

story neither the old nor the new replica is used before a move has completed (U17)
	n2 gets a replica instead of n1
	# The old replica must not be used, although its own metadata says that it is consistent.
	power off n0; wait 5s; g0 lacks its data
	# The group stays blocked, whatever state the new replica reports.
	the new replica reports seq=1001 state=REPLICA_CONSISTENT; wait 5s; g0 is not online

story while another site uses a volume, its group runs only the volume resource (Y5)
	two replicas and a witness; give v0 paired=yes; boot all; wait 3s
	n0 runs r0; not n0 runs r1; n0.v0.at_other_site; n0.v0.quiesced
	for time in first second
		set DRBD.serves=yes; wait 1s; n0 runs r0 r1; not n0.v0.at_other_site; not n0.v0.quiesced
		set DRBD.serves=no; wait 1s; n0 runs r0; not n0 runs r1

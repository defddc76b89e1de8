# SPDX-License-Identifier: GPL-3.0-or-later
# Two nodes with services and a quorum disk (docs/design/disk.md, B4 to B13). The group must always
# get an owner. After each step, the fixture checks that it does not have two. The simulator covers
# slow and failing disks in depth.
use fencing
include errno.h

define started [with a disk lock of $time=100ms]
	disk cluster of 2; configure disk_timeout_us=$time stall_timeout_us=$time
	boot all; within (2s+$time) g0 on n0; wait 500ms

# The takeover time includes the heartbeat timeout, the lease expiry and several I/O cycles on the
# quorum disk.
define n1 takes over: within 100ms g0 on n1

# ---- failures ----

story connected nodes do not need the disk
	started; n0.disk.state = QDISK_STATE_OK; n0.disk.writers = {n1}; no node has the disk lock
	cut all from the disk; during 1s g0 on n0
	n0.disk.state = QDISK_STATE_LOST; event QUORUM_DISK_LOST 2 times
	reconnect all to the disk; during 200ms g0 on n0
	event QUORUM_DISK_RECOVERED 2 times; no event DISK_LOCK_ACQUIRED

story a lost owner is taken over
	started; power off n0; n1 takes over; during 1s g0 on n1

story the owner keeps running when the other node is lost
	started; power off n1; during 1s g0 on n0; n0 has the disk lock

story the owner keeps running when the link is lost
	started; cut n0 n1; during 1s g0 on n0; event DISK_HEARTBEAT_ONLY 2 times
	restore n0 n1; during 1s g0 on n0; no node has the disk lock

story an owner that has neither the link nor the disk is taken over
	started; cut n0 from the disk; wait 200ms
	cut n0 n1; n1 takes over; during 500ms g0 on n1
	reconnect n0 to the disk; during 500ms g0 on n1
	restore n0 n1; during 1s g0 on n1

story after the lock holder dies, the other node waits for the disk lock to expire
	started; cut n0 n1; wait 300ms; n0 has the disk lock; n1.disk.holders = {n0}
	power off n0; within 200ms g0 on n1 # allow for the lock's expiry and the takeover
	during 500ms g0 on n1

story the first node serves when two nodes start partitioned
	disk cluster of 2; boot all; cut n0 n1; wait 3s; during 1s g0 on n0

story the disk lock covers the orphans of a killed daemon until they have stopped (B9)
	started; cut n0 n1; wait 300ms
	kill n0; set slow[n0]={r0}; boot n0; wait 90ms
	no node has the disk lock; n1.disk.holders = {n0}
	r0 succeeds on n0; wait 50ms; n0 has the disk lock or n1 has the disk lock
	wait 3s; g0 somewhere

# ---- commands that one half has accepted ----

story a command accepted by a lone node reaches the peer that later starts alone
	started; power off n1; wait 300ms
	n0 submits GROUP_STOP of g0; wait 300ms; reply ACCEPTED; g0 nowhere
	power off n0; boot n1; wait 3s; n1 has the disk lock; g0 nowhere
	n1 submits GROUP_START of g0; within 300ms g0 on n1

# Just after a node has claimed the disk lock for the first time, its peer writes a higher claim.
# The peer may have held the lock and accepted a command before it died.
story a node whose claim is contested reads the peer's records before it continues (B8, B12)
	started; power off n0
	while round[n1].action.disk.beat.lock_us = 0: wait 100us
	not n1 has the disk lock
	let above = round[n1].action.disk.beat.claim + NODES_MAX
	set slot[n0].number=(slot[n0].number+1) slot[n0].claim=above
	let present = round[n1].action.disk.round
	while round[n1].action.disk.round = present: wait 100us
	round[n1].action.disk.read_records; round[n1].action.disk.beat.claim > slot[n0].claim
	n1 takes over

# ---- commands ----

# The node that stops last still holds the disk lock from earlier.
story a stopping node releases the disk lock in time for its peer's lease (B10b)
	started with a disk lock of 2s
	n0 submits NODE_STOP for n1; during 300ms g0 on n0
	n0 submits NODE_START for n1; during 300ms g0 on n0; n0 has the disk lock
	n1 submits NODE_STOP for n0; n1 takes over; during 1s g0 on n1

story a node is stopped only if the remaining half can continue with the disk (O5)
	started; cut n0 from the disk; wait 300ms
	n0 submits NODE_STOP for n1; during 300ms g0 on n0; reply NEEDED_FOR_QUORUM
	reconnect n0 to the disk; wait 300ms
	n0 submits NODE_STOP for n1; during 300ms g0 on n0; reply ACCEPTED

story a node is told to reboot if only its failed stop blocks the takeover (B13)
	started; set fail_stop[n0]=yes; n0 submits GROUP_MOVE of g0 to n1; wait 200ms
	cut n0 n1; wait 1s
	event POISON_PILL_SENT once; event POISON_PILL_RECEIVED once; power[n0] = FINAL_REBOOT

# ---- B3: cloned, shared or rolled-back disks ----

define copy the disk: for n in all: set copy[$n]=slot[$n]
define set the disk back to the copy: for n in all: set slot[$n]=copy[$n]

story a foreign write to a node's slot is only reported while the nodes are connected (B3)
	started; set doubled[n0]=yes; during 500ms g0 on n0
	n0.disk.state = QDISK_STATE_SLOT_CONFLICT; n1.disk.state = QDISK_STATE_OK
	event DUPLICATE_NODE once; last DUPLICATE_NODE has arg[0] 99

story a node that uses a clone of the disk can be stopped for repair (B3a)
	started; copy the disk; set uses_copy[n1]=yes; during 500ms g0 on n0
	event QUORUM_DISK_MISMATCH 2 times; not n0 has the disk lock
	n0 submits NODE_STOP for n1; during 500ms g0 on n0; n0 has the disk lock

story two nodes never hold the lock after the disk is rolled back to a snapshot (B3b)
	started; copy the disk; power off n1; wait 300ms; n0 has the disk lock
	# n0 cannot reach the disk at this moment. n1 starts and finds no trace of the lock.
	cut n0 n1; cut n0 from the disk; set the disk back to the copy; boot n1
	during 1s not n0 has the disk lock or not n1 has the disk lock
	n1 has the disk lock

story the lock holder rewrites its shared records after the disk is rolled back
	started; power off n1; wait 300ms
	wait until n0 is at the disk; set round[n0].at=HA_TIME_NEVER is_shared[n0]=no
	n0 gets DISK round=round[n0].action.disk.round result=-ESTALE; event QUORUM_DISK_REVERTED once
	during 500ms g0 on n0; is_shared[n0]; n0 has the disk lock

# ---- both machines are reinstalled, and the disk is kept ----

define reinstall both: power off all; clear on_disk; boot all

story reinstalled machines continue with the old disk
	started
	for time in 1..3: power off n0; boot n0; power off n1; boot n1; wait 500ms
	reinstall both; wait 2s; n0.disk.state = QDISK_STATE_OK; n1.disk.writers = {n0}
	power off n0; n1 takes over
	power off n1; boot n1; within 3s g0 on n1 # the state persists: one node can continue alone

story nodes wait for a late disk, as they cannot raise their numbers once in a view (B9)
	started; wait 500ms
	cut all from the disk; reinstall both; wait 75ms
	reconnect all to the disk; wait 2s
	g0 on n0; each n in all: $n.disk.state = QDISK_STATE_OK

story records from before a reinstallation are not revived by a node that runs alone (B12a)
	started; power off n1; wait 300ms
	n0 submits CLUSTER_SUSPEND; wait 300ms; reply ACCEPTED
	shared[n0].cluster.mode = CLUSTER_SUSPENDED
	reinstall both; within 2s g0 on n0; wait 500ms
	power off n0; n1 takes over; during 500ms g0 on n1

# ---- parking (docs/design/parking.md, L39) ----

define a parkable group with $settings...
	disk cluster of 2; configure disk_timeout_us=100ms stall_timeout_us=100ms; add kernels
	give g0 park_timeout_us=1min $settings
	boot all; within 3s g0 on n0; wait 500ms; clear events; clear starts n_stopped
condition the same instance runs: g0 on n0 and starts = 0 and n_stopped = 0

story a paused owner keeps its group although the other node has taken the disk lock
	a parkable group with failover_delay_us=3s; freeze n0; wait 2s; n1 has the disk lock
	thaw n0; wait 500ms; the same instance runs; event GROUP_UNPARKED
	power off n0; during 3s not g0 on n1; within 200ms g0 on n1

story the same instance continues after an outage of the network and of the disk
	for first in n0 n1
		a parkable group with failover_delay_us=0; cut n0 n1; cut all from the disk; wait 5s
		reconnect $first to the disk; wait 1s; reconnect all to the disk; restore all
		wait 500ms; the same instance runs

story a node whose groups are parked ignores a poison pill (B13)
	a parkable group with failover_delay_us=0; cut n0 n1; cut all from the disk; wait 500ms
	clear order[n0]; set order[n0].incarnation=n0.incarnation order[n0].by=n1
	reconnect n0 to the disk; wait 300ms
	event GROUP_PARKED; no event POISON_PILL_RECEIVED; power[n0] = FINAL_NONE

story a poison pill waits for the answer of a parked group's disk (B13, L43)
	disk cluster of 2; configure disk_timeout_us=100ms stall_timeout_us=100ms; add kernels
	give g0 park_timeout_us=1min; give r1 reserved=yes
	boot all; within 3s g0 on n0; wait 500ms; clear events; set reservation_silent={n0}
	cut n0 n1; cut all from the disk; wait 500ms
	clear order[n0]; set order[n0].incarnation=n0.incarnation order[n0].by=n1
	reconnect n0 to the disk; wait 300ms; n0.awaits_reservation; power[n0] = FINAL_NONE
	set slow[n0]={r1}; wait 1s; event POISON_PILL_RECEIVED

story a half waits only 2 s for the other half
	for lost,survivor in n0,n1 n1,n0
		a parkable group with failover_delay_us=0; cut n0 n1; cut all from the disk; wait 5s; power off $lost
		reconnect all to the disk; within 2300ms g0 on $survivor

story the disk vouches for an owner whose peer has not had the lock
	a parkable group with failover_delay_us=0; power off n1; wait 5s
	freeze n0; wait 2s; thaw n0; wait 300ms; the same instance runs; event GROUP_UNPARKED once
	a parkable group with failover_delay_us=0; cut n0 n1; cut all from the disk; wait 5s
	reconnect n0 to the disk; wait 2300ms; the same instance runs

story the disk does not vouch if the peer has had the lock, whatever records it has stored
	a parkable group with failover_delay_us=1s; cut n0 n1; cut n0 from the disk; wait 500ms
	n1 has the disk lock; power off n1; reconnect n0 to the disk
	within 3s g0 on n0; no event GROUP_UNPARKED

story an instance does not resume after the other half has run its group
	a parkable group with failover_delay_us=0; cut n0 n1; cut n0 from the disk; within 500ms g0 on n1
	power off n1; reconnect n0 to the disk; within 3s g0 on n0; no event GROUP_UNPARKED

# SPDX-License-Identifier: GPL-3.0-or-later
# Two nodes with programs and a quorum disk (docs/disk.md, B4 to B13): never two owners, which the
# world checks after each step, and never none. Slow and failing disks in depth are the simulator's.
use fencing
include errno.h

define started [with a hold of $time=100ms]
	disk cluster of 2; configure disk_timeout_us=$time stall_timeout_us=$time
	boot all; within (2s+$time) g0 on n0; wait 500ms

# From a lost owner: silence, the end of its lease, rounds on the disk.
define n1 takes over: within 100ms g0 on n1

# ---- something is lost ----

story nodes that are together do not need the disk
	started; n0.disk.state = QDISK_STATE_OK; n0.disk.writers = {n1}; nobody has the hold
	cut all from the disk; during 1s g0 on n0
	n0.disk.state = QDISK_STATE_LOST; event DISK_LOST 2 times
	reconnect all to the disk; during 200ms g0 on n0
	event DISK_BACK 2 times; no event DISK_HELD

story a lost owner is taken over
	started; power off n0; n1 takes over; during 1s g0 on n1

story the owner goes on when the other node is lost
	started; power off n1; during 1s g0 on n0; n0 has the hold

story the owner goes on when the link is lost
	started; cut n0 n1; during 1s g0 on n0; event DISK_SEEN 2 times
	mend n0 n1; during 1s g0 on n0; nobody has the hold

story an owner that has neither the link nor the disk is taken over
	started; cut n0 from the disk; wait 200ms
	cut n0 n1; n1 takes over; during 500ms g0 on n1
	reconnect n0 to the disk; during 500ms g0 on n1
	mend n0 n1; during 1s g0 on n1

story who had the hold dies, and the other one waits for as long as that may have lasted
	started; cut n0 n1; wait 300ms; n0 has the hold; n1.disk.holders = {n0}
	power off n0; within 200ms g0 on n1 # a hold, and a takeover
	during 500ms g0 on n1

story of two nodes that start apart, the first one serves
	disk cluster of 2; boot all; cut n0 n1; wait 3s; during 1s g0 on n0

story what a killed agent has left running still has its hold, until it has stopped (B9)
	started; cut n0 n1; wait 300ms
	kill n0; set slow[n0]={r0}; boot n0; wait 90ms
	nobody has the hold; n1.disk.holders = {n0}
	r0 succeeds on n0; wait 50ms; n0 has the hold or n1 has the hold
	wait 3s; g0 somewhere

# ---- what a half has accepted ----

story what was accepted by one node alone is known to the other one that starts alone after it
	started; power off n1; wait 300ms
	n0 enters GROUP_STOP of g0; wait 300ms; answer ACCEPTED; g0 nowhere
	power off n0; boot n1; wait 3s; n1 has the hold; g0 nowhere
	n1 enters GROUP_START of g0; within 300ms g0 on n1

# Somebody claims above a node that has written down its first hold. He may have had it, and
# accepted something, before he died.
story who is contested reads the other one's rows before it goes on (B8, B12)
	started; power off n0
	while round[n1].action.disk.beat.lock_us = 0: wait 100us
	not n1 has the hold
	let above = round[n1].action.disk.beat.claim + NODES_MAX
	set slot[n0].number=(slot[n0].number+1) slot[n0].claim=above
	let present = round[n1].action.disk.round
	while round[n1].action.disk.round = present: wait 100us
	round[n1].action.disk.read_records; round[n1].action.disk.beat.claim > slot[n0].claim
	n1 takes over

# ---- orders ----

# The one that goes last still has a hold from before.
story of nodes that stop in turn, the last gives its hold back in time for the other's lease (B10b)
	started with a hold of 2s
	n0 enters NODE_STOP for n1; during 300ms g0 on n0
	n0 enters NODE_START for n1; during 300ms g0 on n0; n0 has the hold
	n1 enters NODE_STOP for n0; n1 takes over; during 1s g0 on n1

story a node is stopped only if the half that is left can go on with the disk (O5)
	started; cut n0 from the disk; wait 300ms
	n0 enters NODE_STOP for n1; during 300ms g0 on n0; answer NEEDED_FOR_QUORUM
	reconnect n0 to the disk; wait 300ms
	n0 enters NODE_STOP for n1; during 300ms g0 on n0; answer ACCEPTED

story a node is told to end if a group did not stop there, and only that stands in the way (B13)
	started; set fail_stop[n0]=yes; n0 enters GROUP_MOVE of g0 to n1; wait 200ms
	cut n0 n1; wait 1s
	event DISK_ORDERED once; event DISK_ORDER once; power[n0] = FINAL_REBOOT

# ---- B3: the disk is not what it should be ----

define copy the disk: for n in all: set copy[$n]=slot[$n]
define set the disk back to the copy: for n in all: set slot[$n]=copy[$n]

story a node tells that its slot has what it did not write; while together, that is all (B3)
	started; set doubled[n0]=yes; during 500ms g0 on n0
	n0.disk.state = QDISK_STATE_SLOT_CONFLICT; n1.disk.state = QDISK_STATE_OK
	event DISK_NAME_TAKEN once; last DISK_NAME_TAKEN has arg[0] 99

story a node that uses a copy of the disk can be stopped, so that this is mended (B3a)
	started; copy the disk; set uses_copy[n1]=yes; during 500ms g0 on n0
	event DISK_OTHER 2 times; not n0 has the hold
	n0 enters NODE_STOP for n1; during 500ms g0 on n0; n0 has the hold

story there are no two holds when the disk is set back to a snapshot from before the first (B3b)
	started; copy the disk; power off n1; wait 300ms; n0 has the hold
	# n0 cannot reach it just now; n1 starts, and finds no trace of the hold
	cut n0 n1; cut n0 from the disk; set the disk back to the copy; boot n1
	during 1s not n0 has the hold or not n1 has the hold
	n1 has the hold

story who has the hold on a disk that is set back writes again what only that can tell the other
	started; power off n1; wait 300ms
	wait until n0 is at the disk; set round[n0].at=HA_TIME_NEVER is_shared[n0]=no
	n0 gets DISK round=round[n0].action.disk.round result=-ESTALE; event DISK_OLDER once
	during 500ms g0 on n0; is_shared[n0]; n0 has the hold

# ---- both machines are installed anew, and the disk is kept ----

define install both anew: power off all; clear on_disk; boot all

story machines that were installed anew go on with the old disk
	started
	for time in 1..3: power off n0; boot n0; power off n1; boot n1; wait 500ms
	install both anew; wait 2s; n0.disk.state = QDISK_STATE_OK; n1.disk.writers = {n0}
	power off n0; n1 takes over
	power off n1; boot n1; within 3s g0 on n1 # and it is remembered: one alone goes on

story a disk that answers late is waited for: who is in a view could not begin above (B9)
	started; wait 500ms
	cut all from the disk; install both anew; wait 75ms
	reconnect all to the disk; wait 2s
	g0 on n0; each n in all: $n.disk.state = QDISK_STATE_OK

story what a half accepted before is not found again by who goes on alone later (B12a)
	started; power off n1; wait 300ms
	n0 enters CLUSTER_SUSPEND; wait 300ms; answer ACCEPTED
	shared[n0].cluster.mode = CLUSTER_SUSPENDED
	install both anew; within 2s g0 on n0; wait 500ms
	power off n0; n1 takes over; during 500ms g0 on n1

# SPDX-License-Identifier: GPL-3.0-or-later
# Cases of the quorum disk lock that the simulator (--disk) does not cover: services on both nodes,
# a disk that fails immediately, and halves in which one node has no disk.
use fencing

define $count nodes with a disk: cluster of $count; configure disk_timeout_us=100ms interval_us=5ms
define start all: boot all; within 2s g0 on n0

story the services of the lower-priority half survive the loss of the other half (B10a)
	2 nodes with a disk; add group g1 like g0 with nodes=[n1,n0]
	configure r1=config.r0; give r1 group=g1
	boot all; within 2s n0 runs r0 and n1 runs r1; wait 300ms
	power off n0; during 500ms n1 runs r1 and n1 is leased; n1 runs r0

story a disk that fails immediately is retried only when the next round is due
	2 nodes with a disk; start all; wait 300ms
	set round_us=1us; cut all from the disk; cut n0 n1
	let before = round[n0].action.disk.round; wait 1s; g0 nowhere
	(round[n0].action.disk.round - before) between 0 (1s / 20ms + 5) # five cycles per lock period

story each member of a half needs the disk lock, or hands its groups to another member (B10)
	4 nodes with a disk; start all; wait 300ms
	cut n0 from the disk; wait 300ms; g0 on n0
	split {n0,n1}; wait 1s; g0 on n1
	restore all; wait 1s; g0 somewhere

story a paused holder has lost the lock, even if its successor has released it again (B7)
	2 nodes with a disk; start all; wait 300ms; power off n1; wait 300ms; n0 has the disk lock
	# This is all that n0 sees of a pause in which n1 has booted, taken over and stopped.
	set slot[n1].number=(slot[n1].number+1) slot[n1].renewal=(slot[n1].renewal+1)
	set slot[n1].claim=(slot[n0].claim+1) slot[n1].epoch=(slot[n0].epoch+1)
	no event DISK_LOCK_LOST; wait 50ms; event DISK_LOCK_LOST once
	within 1s n0 has the disk lock

story a node that runs nothing is not forced to reboot (B13)
	2 nodes with a disk; start all; cut n0 n1; wait 300ms; not n1.lease_valid
	clear order[n1]; set order[n1].incarnation=n1.incarnation order[n1].by=n0
	wait 300ms; no event POISON_PILL_RECEIVED; power[n1] = FINAL_NONE

# ---- X10b: g0 has clients, and g1 has no address ----

define two groups on n0 of $count
	$count nodes with a disk; add group g1 like g0; configure r1=config.r0; give r1 group=g1
	boot all; within 2s n0 runs r0 and n0 runs r1; wait 300ms
define $n loses its clients: $n gets PREREQ prereq=PREREQ_NO_LINK

story a group without an address does not let an unplugged owner keep the lock (X10b)
	for delay in 0ms 15ms 500ms
		two groups on n0 of 2; cut n0 n1; wait $delay; n0 loses its clients
		within 1s n1 runs r0 and n1 runs r1; during 1s n1 has the disk lock

story an unplugged half of two nodes gives up the lock (X10b)
	two groups on n0 of 4; split {n0,n1}; n0 loses its clients; n1 loses its clients
	within 1s n2 runs r0; during 1s n2 runs r0

story a node with clients but without the disk does not let its half keep the lock (X10b)
	two groups on n0 of 4; cut n1 from the disk; wait 300ms; split {n0,n1}; n0 loses its clients
	within 1s n2 runs r0; during 1s n2 runs r0

story a group without an address keeps running when the switch fails for both nodes (B10a)
	two groups on n0 of 2; cut n0 n1; n0 loses its clients; n1 loses its clients
	during 1s n0 runs r1 and n0 is leased

story a group without an address keeps running when the node with the clients dies (B10a)
	two groups on n0 of 2; n0 loses its clients; within 1s n1 runs r0; wait 300ms
	power off n1; during 1s n0 runs r1 and n0 is leased

# SPDX-License-Identifier: GPL-3.0-or-later
# Two halves and a quorum disk (docs/disk.md): witnesses, nodes that do not reach the disk, and
# beside fencing. Never two owners, which the world checks after each step, and never none.
use fencing

define start all: boot all; within 5s g0 on n0; wait 500ms; forget events
define $count nodes with a disk: disk cluster of $count; start all
define move g0 to n1: n0 enters GROUP_MOVE of g0 to n1; within 500ms g0 on n1

# ---- halves of two nodes ----

story witnesses serve nothing, so the disk's vote is not for them while others could
	disk cluster of 4 with 2 witnesses; start all
	cut n0 n1 from the disk; split {n0,n1}; wait 1s; g0 nowhere
	reconnect n0 n1 to the disk; within 1s g0 on n0; during 500ms g0 on n0

story a node that is left alone, and is no half, keeps no half from serving
	4 nodes with a disk; cut n1 from the disk; power off n3; wait 500ms
	isolate n2; wait 500ms; during 500ms g0 on n0

story if the lowest node of a half does not reach the disk, the other one has the vote and serves
	4 nodes with a disk; cut n0 from the disk; wait 300ms
	power off n2 n3; within 500ms g0 on n1; during 500ms g0 on n1
	reconnect n0 to the disk; during 500ms g0 on n1
	cut n0 from the disk; during 500ms g0 on n1

story nobody notices that the disk hangs for the lowest node while the other one serves
	4 nodes with a disk; move g0 to n1; split {n0,n1}; during 300ms g0 on n1
	wait until n0 is at the disk; set round[n0].at.us=(now.us+1s); during 1s g0 on n1

story who serves by the disk's vote goes on when another node of its half loses the disk
	4 nodes with a disk; split {n0,n1}; during 500ms g0 on n0
	cut n1 from the disk; during 500ms g0 on n0
	n0 enters GROUP_STOP of g0; wait 300ms; answer ACCEPTED

story nobody who has lost the others of his half keeps the vote from the other one (B10)
	4 nodes with a disk; move g0 to n1
	set fail_stop[n1]=yes; isolate n1; wait 500ms
	reconnect n1; wait 500ms; not n1.lease_valid
	split {n0,n1}; wait 500ms
	power off n0; wait 1s; n2 has the hold

story a view of half of the votes needs the vote of the disk also when its last member accepts it
	disk cluster of 4; configure disk_timeout_us=50ms
	boot n0 n1; power off n2 n3; within 1s event VIEW_PROPOSED
	set lose[n1][n0]=yes
	set slot[n2].incarnation=1 slot[n2].number=1 slot[n2].claim=3200 slot[n2].lock_us=50ms
	wait 15ms; set lose[n1][n0]=no
	wait 10ms; not n0 has the hold; n0.view.epoch = 0
	within 3s g0 on n0

# ---- two nodes ----

story who serves by the disk's vote has it for its time, whatever becomes of one access to the disk
	2 nodes with a disk; cut n0 n1; during 300ms g0 on n0
	cut n0 from the disk; during 25ms g0 on n0
	reconnect n0 to the disk; during 500ms g0 on n0

story who stops has written that it has no hold any more before it ends (B10b)
	2 nodes with a disk; cut n0 n1; during 300ms g0 on n0; slot[n0].lock_us > 0
	n0 leaves; within 500ms n0 is down; slot[n0].lock_us = 0

story there is no final action if the other node could not go on without this one (F2)
	disk cluster of 2; give r1 start_final=FINAL_REBOOT failovers=0; start all
	cut n1 from the disk; wait 500ms
	set broken[n0]={r1}; r1 ends on n0; wait 500ms
	power[n0] = FINAL_NONE; event FINAL_SUPPRESSED

story a node that did not run for a while has not seen that the other one wrote nothing (B3a)
	2 nodes with a disk; freeze n0; power off n1; wait 1s
	thaw n0; within 1s g0 on n0; no event DISK_OTHER

story the disk works though all state directories are new, and it is not
	disk cluster of 2
	for n in all
		set on_disk[$n]=no slot[$n].incarnation=50 slot[$n].number=7 slot[$n].claim=(64+$n)
	start all; n0.disk.state = QDISK_STATE_OK
	power off n0; within 500ms g0 on n1

# ---- beside fencing ----

define two nodes with a disk and devices
	disk cluster of 2; set device_us=1ms
	for n in all: give $n n_fence_levels=1 fence_timeout_us[0]=200ms

story if each node runs a group, and a lease is proof enough, nobody is shot or told to end
	two nodes with a disk and devices; add kernels
	add group g1 like g0 with nodes=[n1,n0]; add resource r2 like r0 with group=g1
	start all; n1 runs r2
	cut n0 n1; wait 1s; n0 runs r2 or n1 runs r0
	no event DISK_ORDERED; no shot

story who is only cut off from its storage has its hold for as long as that lasts
	two nodes with a disk and devices; for n in all: give $n storage_levels={0}
	start all; cut n0 n1; during 300ms g0 on n0
	cut n0 from the disk; n1 gets FENCED node=n0 incarnation=n0.incarnation since=now
	within 500ms g0 on n1

story that a node has left proves nothing of its next life
	two nodes with a disk and devices; set strict=yes
	configure takeover=TAKEOVER_FENCE; give n0 storage_levels={0}; start all
	n1 leaves; within 500ms n1 is down; wait 300ms
	# its next life is heard by nobody, and has the disk's vote for a while
	cut n0 n1; boot n1; wait 500ms
	cut n0 from the disk; within 1s g0 on n1
	# then it hangs with what it runs
	freeze n1; reconnect n0 to the disk; within 1s g0 on n0; n1 is down

# The devices fail, and n1 has neither heartbeats nor the disk: it stops what it ran.
define n1 is told to end when it has stopped all
	two nodes with a disk and devices; set unable[n0]=yes unable[n1]=yes
	configure takeover=TAKEOVER_FENCE fence_retry_wait_us=500ms; start all; move g0 to n1
	cut n1 from the disk; wait 300ms
	cut n0 n1; wait 500ms; event DISK_ORDERED once
	reconnect n1 to the disk; wait 300ms

story whoever runs nothing is in nobody's way (B13)
	n1 is told to end when it has stopped all; power[n1] = FINAL_NONE

story once it is back with who told it to end, that is settled, whatever comes later
	n1 is told to end when it has stopped all
	mend all; wait 1s; move g0 to n1
	cut n1 from the disk; set slow[n1]={r0,r1}; power off n0; wait 300ms; not n1.lease_valid
	reconnect n1 to the disk; wait 300ms; power[n1] = FINAL_NONE

# SPDX-License-Identifier: GPL-3.0-or-later
# Even splits with a quorum disk (docs/design/disk.md): witnesses, nodes that cannot reach the disk,
# and the combination with fencing. The group must always get an owner. After each step, the fixture
# checks that it does not have two.
include tests/stories/predict.h
use fencing

define start all: boot all; within 5s g0 on n0; wait 500ms; clear events
define $count nodes with a disk: disk cluster of $count; start all
define move g0 to n1: n0 submits GROUP_MOVE of g0 to n1; within 500ms g0 on n1

# ---- two nodes in each half ----

story a half of witnesses does not take the disk's vote while other nodes could serve
	disk cluster of 4 with 2 witnesses; start all
	cut n0 n1 from the disk; split {n0,n1}; wait 1s; g0 nowhere
	reconnect n0 n1 to the disk; within 2200ms g0 on n0; during 500ms g0 on n0

story an isolated node that is not a half does not keep a half from serving
	4 nodes with a disk; cut n1 from the disk; power off n3; wait 500ms
	isolate n2; wait 500ms; during 500ms g0 on n0

story if the lowest node of a half cannot reach the disk, the other takes the vote and serves
	4 nodes with a disk; cut n0 from the disk; wait 300ms
	power off n2 n3; within 500ms g0 on n1; during 500ms g0 on n1
	reconnect n0 to the disk; during 500ms g0 on n1
	cut n0 from the disk; during 500ms g0 on n1

story a disk hang on the lowest node does not affect the other node's group
	4 nodes with a disk; move g0 to n1; split {n0,n1}; during 300ms g0 on n1
	wait until n0 is at the disk; set round[n0].at.us=(now.us+1s); during 1s g0 on n1

story the owner keeps running when another node of its half loses the disk
	4 nodes with a disk; split {n0,n1}; during 500ms g0 on n0
	cut n1 from the disk; during 500ms g0 on n0
	n0 submits GROUP_STOP of g0; wait 300ms; reply ACCEPTED

story a node that has lost the rest of its half does not withhold the disk's vote (B10)
	4 nodes with a disk; move g0 to n1
	set fail_stop[n1]=yes; isolate n1; wait 500ms
	reconnect n1; wait 500ms; not n1.lease_valid
	split {n0,n1}; wait 500ms
	power off n0; wait 1s; n2 has the disk lock

story a view with half of the votes still needs the disk when its last member accepts
	disk cluster of 4; configure disk_timeout_us=50ms
	boot n0 n1; power off n2 n3; within 1s event VIEW_PROPOSED
	set lose[n1][n0]=yes
	set slot[n2].incarnation=1 slot[n2].number=1 slot[n2].claim=3200 slot[n2].lock_us=50ms
	wait 15ms; set lose[n1][n0]=no
	wait 10ms; not n0 has the disk lock; n0.view.epoch = 0
	within 3s g0 on n0

# ---- two nodes ----

story the disk's vote lasts its full time even if one disk access fails
	2 nodes with a disk; cut n0 n1; during 300ms g0 on n0
	cut n0 from the disk; during 25ms g0 on n0
	reconnect n0 to the disk; during 500ms g0 on n0

story a stopping node releases the disk lock before it exits (B10b)
	2 nodes with a disk; cut n0 n1; during 300ms g0 on n0; slot[n0].lock_us > 0
	n0 leaves; within 500ms n0 is down; slot[n0].lock_us = 0

story there is no final action if the peer could not continue alone (F2)
	disk cluster of 2; give r1 start_final=FINAL_REBOOT failovers=0; start all
	cut n1 from the disk; wait 500ms
	set broken[n0]={r1}; r1 ends on n0; wait 500ms
	power[n0] = FINAL_NONE; event FINAL_SUPPRESSED

story a stalled node does not conclude that its peer wrote nothing to the disk (B3a)
	2 nodes with a disk; freeze n0; power off n1; wait 1s
	thaw n0; within 1s g0 on n0; no event QUORUM_DISK_MISMATCH

story a used disk works with new state directories on all nodes
	disk cluster of 2
	for n in all
		set on_disk[$n]=no slot[$n].incarnation=50 slot[$n].number=7 slot[$n].claim=(64+$n)
	start all; n0.disk.state = QDISK_STATE_OK
	power off n0; within 500ms g0 on n1

# ---- together with fencing ----

define two nodes with a disk and devices
	disk cluster of 2; set device_us=1ms
	for n in all: give $n n_fence_levels=1 fence_timeout_us[0]=200ms

story no node is fenced or rebooted if each runs a group and lease expiry is sufficient
	two nodes with a disk and devices; add kernels
	add group g1 like g0 with nodes=[n1,n0]; add resource r2 like r0 with group=g1
	start all; n1 runs r2
	cut n0 n1; wait 1s; n0 runs r2 or n1 runs r0
	no event POISON_PILL_SENT; no power-off

story a node that is only fenced from storage keeps the disk lock until it expires
	two nodes with a disk and devices; for n in all: give $n storage_levels={0}
	start all; cut n0 n1; during 300ms g0 on n0
	cut n0 from the disk; n1 gets FENCED node=n0 incarnation=n0.incarnation since=now
	within 500ms g0 on n1

story a graceful leave confirms nothing about the node's next incarnation
	two nodes with a disk and devices; set strict=yes
	configure takeover=TAKEOVER_FENCE; give n0 storage_levels={0}; start all
	n1 leaves; within 500ms n1 is down; wait 300ms
	# n1 boots without any other node noticing, and holds the quorum disk's vote for a while.
	cut n0 n1; boot n1; wait 500ms
	cut n0 from the disk; within 1s g0 on n1
	# Then n1 hangs while its resources keep running.
	freeze n1; reconnect n0 to the disk; within 3s g0 on n0; n1 is down

# The fence devices fail. n1 loses both the heartbeats and the disk, and stops its group.
define n1 is asked to exit after stopping its groups
	two nodes with a disk and devices; set unable[n0]=yes unable[n1]=yes
	configure takeover=TAKEOVER_FENCE fence_retry_wait_us=500ms; start all; move g0 to n1
	cut n1 from the disk; wait 300ms
	cut n0 n1; wait 500ms; event POISON_PILL_SENT once
	reconnect n1 to the disk; wait 300ms

story a node that runs nothing ignores a reboot request on the disk (B13)
	n1 is asked to exit after stopping its groups; power[n1] = FINAL_NONE

story a reboot request is void once the target has rejoined the requesting node
	n1 is asked to exit after stopping its groups
	restore all; wait 1s; move g0 to n1
	cut n1 from the disk; set slow[n1]={r0,r1}; power off n0; wait 300ms; not n1.lease_valid
	reconnect n1 to the disk; wait 300ms; power[n1] = FINAL_NONE

# ---- slow disks ----

story a disk is reported as slow before it becomes too slow for a takeover (B7a)
	for took in 10ms..90ms/5ms
		2 nodes with a disk; set round_us=$took; wait 500ms
		during 500ms n0.n1.connectivity.slow_disk = ($took >= 40ms)
		(predict(LOSS_CRASH, n0).outage == OUTAGE_NO_TIEBREAKER) = ($took >= 40ms)
		power off n0
		if $took < 50ms: within 2s g0 on n1
		if $took > 50ms: not within 1s g0 on n1

story the report of a slow disk ends when the disk is fast again
	2 nodes with a disk; set round_us=60ms; within 500ms n0.n1.connectivity.slow_disk
	set round_us=1ms; within 500ms not n0.n1.connectivity.slow_disk

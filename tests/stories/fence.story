# SPDX-License-Identifier: GPL-3.0-or-later
# A lost node is powered off before its groups are taken over (docs/design/fencing.md, rules X1 to X7).
use fencing
use requests

# ---- X1: which nodes are fenced ----

story a lost owner is taken over only after its fencing is confirmed (X1, X5, Q2)
	3 nodes that fence; let life = n0.incarnation
	power off n0; within 500ms a device is busy
	n1 is fencing n0; n1.fence[n0].state = FENCE_RUNNING # the coordinator executes the fencing
	during 49ms g0 nowhere; no event FENCE_CONFIRMED
	within 100ms g0 on n1; 1 power-off in total; event FENCE_REQUESTED once; event FENCE_CONFIRMED once
	last FENCE_CONFIRMED has arg[2] life; last TAKEOVER_SAFE has arg[0] DOWN_FENCED
	wait 5s; 1 power-off in total # the node is not fenced a second time
	n2.fence[n0].off_incarnation = life # n2 has learned of the confirmation too (X6)

story a node is fenced for a group that would start after its wait for another group (X1, G13)
	fencing cluster of 3 with fence_tie=no
	add group g1 like g0 with start_after=[g0] start_wait_continue=yes start_wait_us=1s
	give r1 group=g1 n_deps=0; give g0 failover_manual=yes
	bring it up; wait 1s; power off n0; within 5s g1 on n1; 1 power-off in total

story a hung owner could resume, so it is powered off before the takeover
	3 nodes that fence; freeze n0; within 500ms a device is busy
	within 500ms g0 on n1; n0 is down

story storage fencing also waits for the lease, as the node keeps its addresses (X13)
	fencing cluster of 3 with fence_tie=no fence_reboot=yes lease_us=300ms
	set strict=no device_us=1ms; for n in all: give $n storage_levels={0}
	bring it up; freeze n0; within 200ms a device is busy
	wait 10ms; event FENCE_CONFIRMED once; n0 is leased; not g0 on n1
	within 500ms g0 on n1; last TAKEOVER_SAFE has arg[0] DOWN_STORAGE_FENCED; not n0 is leased; n0 is up
	# Only the fenced node itself may restore its storage access (X14).
	wait 1s; ons[n0] = 0; 1 power-off in total
	thaw n0; wait 5s; g0 on n1; n0.lease_valid

define storage fencing on $count nodes
	fencing cluster of $count with fence_tie=no lease_us=300ms
	set strict=no device_us=1ms; for n in all: give $n storage_levels={0}
	bring it up

story a node that has restored its storage access is fenced again at its next failure (X22)
	storage fencing on 3 nodes; isolate n0; within 2s g0 on n1; reconnect n0; wait 5s
	n1 requests GROUP_MOVE of g0 to n0 -> ACCEPTED; within 2s g0 on n0
	freeze n0; within 3s g0 on n1; 2 power-offs in total

story storage fencing stays valid in later views while the node stays away (X23)
	storage fencing on 5 nodes; isolate n0; within 2s g0 on n1
	isolate n4; wait 2s; reconnect n4; wait 3s; n1.view.members = {n1,n2,n3,n4}
	n1 requests GROUP_MOVE of g0 to n2 -> ACCEPTED; within 2s g0 on n2
	1 power-off in total

story a node that missed the return of a fenced node does not vouch for it (X23)
	storage fencing on 5 nodes; isolate n0; within 2s g0 on n1; wait 1s
	isolate n4; wait 2s; reconnect n0; wait 5s
	n1 requests GROUP_MOVE of g0 to n0 -> ACCEPTED; within 2s g0 on n0
	the devices of n0 fail; freeze n0; reconnect n4; during 5s not g0 on n1

story a node that has left gracefully is not fenced (Q3)
	3 nodes that fence; n0 leaves; within 500ms g0 on n1
	wait 3s; n0 is down; no power-off; no event FENCE_REQUESTED

story a node is not fenced if none of its groups must fail over (X1)
	3 nodes that fence; power off n2; during 3s g0 on n0; no power-off; no event FENCE_REQUESTED

story no node is fenced while no group should run (X1)
	3 nodes that fence; n1 requests GROUP_STOP of g0 -> ACCEPTED
	power off n0; during 2s g0 nowhere; no power-off
	n1 submits GROUP_START of g0; within 1s g0 on n1

story no node is fenced while the cluster is suspended (O1)
	3 nodes that fence; n1 requests CLUSTER_SUSPEND -> ACCEPTED
	power off n0; during 3s g0 nowhere; no power-off
	n1 submits CLUSTER_RESUME; within 1s g0 on n1; 1 power-off in total

story without a device an admin must confirm, which a reachable node rules out (X1, X11)
	fencing cluster of 3 with fence_tie=no; give n0 n_fence_levels=0; bring it up
	n1 submits FENCE_CONFIRM for n0; reply TARGET_UP
	n1 submits FENCE_CONFIRM for n1; reply BAD_TARGET
	power off n0; during 5s g0 nowhere; no power-off
	n2 submits FENCE_CONFIRM for n0; reply ACCEPTED # any member accepts the confirmation
	within 200ms g0 on n1; event FENCE_MANUAL_CONFIRM once; n2.fence[n0].confirmed_by_admin

# ---- commands that would need a down confirmation ----

story a group is not paused for a configuration change while a node must still be fenced (C7)
	3 nodes that fence; power off n2; during 1s g0 on n0
	n0 n1 have 0xbeef ready; wait 100ms
	n0 submits GROUP_PAUSE of g0; during 1s g0 on n0; reply NOT_CONFIRMED_DOWN

story a move that would have to wait for fencing is refused without stopping the group (G3)
	3 nodes that fence; power off n2; during 1s g0 on n0
	n0 submits GROUP_MOVE of g0 to n1; during 1s g0 on n0; reply NOT_CONFIRMED_DOWN
	n0 submits FENCE_CONFIRM for n2
	n0 submits GROUP_MOVE of g0 to n1; within 1s g0 on n1; no power-off

story a node stop is refused if its groups could not start elsewhere (O5)
	4 nodes that fence; the devices of n3 fail
	for n in n0 n1 n2: $n finds the devices of n3 ERROR
	power off n3; during 1s g0 on n0
	n1 submits NODE_STOP for n0; during 1s g0 on n0; reply NOT_CONFIRMED_DOWN
	# n1 may stop, because it runs no group.
	n0 submits NODE_STOP for n1; during 1s g0 on n0; reply ACCEPTED

story a node stop is accepted if it only has to wait for a working fence device (O5)
	4 nodes that fence; power off n3; during 1s g0 on n0
	n1 submits NODE_STOP for n0; within 2s g0 on n1; reply ACCEPTED

# ---- X5: choice of the fence executor ----

story a member with a good device check fences, and the coordinator does if it dies (X5)
	fencing cluster of 3; give n1 votes=3 # n1 has quorum by itself
	bring it up; set device_us=200ms
	n1 finds the devices of n0 ERROR; wait 100ms
	power off n0; within 500ms a device is busy; n2 is fencing n0
	device 0 of n0 fails # make the fence request that n2 has already sent fail
	power off n2; set fencing[n2][n0].busy=no
	within 500ms a device is busy; n1 is fencing n0
	device 0 of n0 works; during 100ms g0 nowhere
	within 300ms g0 on n1; n1 has tried to power off n0 once
	n1 has tried to power off n2 once # n2 is absent and may run resources, too

story an executor that fails at every level is replaced by another node (X5)
	3 nodes that fence; set unable[n1]=yes; power off n0; within 2s g0 on n1
	n1 has tried to power off n0 2 times; n2 has tried to power off n0 once; event FENCE_EXHAUSTED once

# ---- X7: device failures ----

story the second level is used after all attempts of the first (X7)
	3 nodes that fence with fence_retries=1; device 0 of n0 fails
	power off n0; within 1s g0 on n1
	n_tried = 3; tried[0] = 0; tried[1] = 0; tried[2] = 1
	event FENCE_FAILED 2 times; no event FENCE_EXHAUSTED; last FENCE_CONFIRMED has arg[0] 2

story a power-off that was not read back is no confirmation (X7a)
	3 nodes that fence; for level in 0 1: set device[n0][$level]=DEVICE_UNREAD
	freeze n0; during 10s g0 nowhere; n0 is down; no event FENCE_CONFIRMED

story if all levels fail, fencing is retried forever and no timeout allows a takeover (X7)
	3 nodes that fence; the devices of n0 fail
	power off n0; during 2s g0 nowhere; seen[EVENT_FENCE_EXHAUSTED] >= 2
	during 1min g0 nowhere; last FENCE_EXHAUSTED has arg[2] 5s
	let before = shots(); during 1min g0 nowhere
	# Fencing is retried about every 5 s, by one or both surviving nodes.
	(shots() - before) between (2 * 60 / 6) (2 * 2 * 60 / 5)
	device 1 of n0 works; within 6s g0 on n1

story a device that never answers times out and counts as failed (X7)
	3 nodes that fence; set device[n0][0]=DEVICE_SILENT
	power off n0; during 5s g0 nowhere
	within 15s g0 on n1; cancels[n1] = 1

# ---- X3: the target becomes reachable again ----

define n0 is isolated and a slow device is busy
	set device_us=300ms; isolate n0; within 500ms a device is busy

story a node that is reachable again before the device acts stays on (X3)
	3 nodes that fence; n0 is isolated and a slow device is busy
	wait 100ms; reconnect n0; wait 5s; n0 is up; cancels[n1] = 1
	event FENCE_CANCELLED once; last FENCE_CANCELLED has arg[0] 0; no event FENCE_CONFIRMED
	last FENCE_FAILED has arg[3] 1 # the attempt was cancelled, and no retry follows
	n1.fence[n0].state = FENCE_IDLE; n1.view.members = {n0,n1,n2}; g0 somewhere

story a node that can only send reports its groups stopped and is not fenced (X3, Q5)
	3 nodes that fence; n0 is isolated and a slow device is busy
	restore n0 to n1; restore n0 to n2; within 1s g0 on n1; last TAKEOVER_SAFE has arg[0] DOWN_RELEASED
	wait 5s; n0 is up; cancels[n1] = 1; 1 power-off in total

story a reachable node whose stop hangs is fenced after a grace period (X3a)
	3 nodes that fence; set slow[n0]={r0,r1}; cut n1 to n0; cut n2 to n0
	wait config.r0.stop_timeout_us; no power-off
	within 10s n0 is down; within 1s g0 on n1

story if cancelling is too late, the device's result counts and fencing is not repeated (X3)
	3 nodes that fence; set deaf=yes; n0 is isolated and a slow device is busy
	wait 100ms; reconnect n0; within 300ms n0 is down; within 200ms g0 on n1
	event FENCE_CANCELLED once; event FENCE_CONFIRMED once; 1 power-off in total

# ---- X7b: power-on after fencing ----

story the takeover does not wait for power-on, and the old owner rejoins as standby (X7b)
	3 nodes that fence with fence_reboot=yes; set device_us=200ms
	power off n0; within 1s g0 on n1
	n1 is fencing n0; ons[n0] = 0 # the operation in progress is the power-on of n0
	during 3s g0 on n1; ons[n0] = 1; n1.view.members = {n0,n1,n2}; 1 power-off in total

story a fenced node stays off unless a reboot is configured
	3 nodes that fence; power off n0; within 1s g0 on n1
	during 3s g0 on n1; ons[n0] = 0

story fencing cancelled by a confirmation or maintenance mode never powers a node on (X7b)
	for kind,target in FENCE_CONFIRM,n0 CLUSTER_SUSPEND,nobody
		3 nodes that fence with fence_reboot=yes
		power off n0; within 500ms a device is busy; wait 5ms
		n1 submits $kind for $target; wait 300ms
		event FENCE_CANCELLED once; ons[n0] = 0; n0 is down

# ---- X6: scope of a down confirmation ----

story the loss of a later incarnation needs its own down confirmation
	3 nodes that fence; power off n0; within 1s g0 on n1
	boot n0; wait 2s; n1.view.members = {n0,n1,n2}
	n1 submits GROUP_MOVE of g0 to n0; within 1s g0 on n0; wait 200ms
	the devices of n0 fail; freeze n0; during 3s g0 nowhere; shots() >= 2

# The witness n0 knows that the previous incarnation of n2 is down, but has never seen the current
# incarnation. n1 was in a view with the current incarnation, but has lost that knowledge in a
# reboot.
story lease expiry does not replace fencing for a forgotten incarnation (X6a)
	fencing cluster of 3 with fence_tie=no; give n0 hosts=no; give g0 nodes=[n2,n1]
	boot all; within 5s g0 on n2; wait 200ms
	power off n2; within 1s g0 on n1; wait 200ms
	isolate n0; boot n2; wait 2s; n2.view.members = {n1,n2}
	n1 submits GROUP_MOVE of g0 to n2; within 1s g0 on n2; wait 200ms
	# The resources of the frozen node keep running.
	let before = shots(); the devices of n2 fail; freeze n2
	reconnect n0; isolate n2; boot n1; wait 100ms
	during 5s g0 nowhere; n0.view.members = {n0,n1}; shots() > before
	device 0 of n2 works; within 6s g0 on n1; n2 is down

story an external fencing confirmation counts without a fence request (X12, Q2)
	3 nodes that fence; let life = n0.incarnation
	the devices of n0 fail; power off n0; during 1s g0 nowhere
	# The coordinator n1 learns of the confirmation from the records of n2 (X6).
	n2 gets FENCED node=n0 incarnation=life; within 200ms g0 on n1

# ---- X16: verification ----

story an unverified level is not used, and the next one is (X16)
	3 nodes that fence; for n in n1 n2: $n distrusts levels 1 of n0
	power off n0; within 1s g0 on n1; n_tried = 1; tried[0] = 1

story a takeover waits for a verified level and then proceeds immediately (X16)
	3 nodes that fence with fence_retry_wait_us=1min
	for n in n1 n2: $n distrusts levels 3 of n0
	power off n0; during 5s g0 nowhere; no power-off; seen[EVENT_FENCE_EXHAUSTED] >= 1
	n1 finds the devices of n0 NORMAL; within 500ms g0 on n1

story a member that has verified the devices fences for a coordinator that has not (X5, X16)
	3 nodes that fence; n1 distrusts levels 3 of n0
	power off n0; within 1s g0 on n1; n2 has tried to power off n0 once; no event FENCE_EXHAUSTED

story a level that loses its verification while it works confirms nothing (X16)
	3 nodes that fence; power off n0; within 500ms a device is busy
	for n in n1 n2: $n distrusts levels 3 of n0
	during 2s g0 nowhere; no event FENCE_CONFIRMED

story an off reading from an unverified level is no confirmation (X10a, X16)
	3 nodes that fence; for n in n1 n2: $n distrusts levels 3 of n0
	let life = n0.incarnation; power off n0; wait 1s
	n1 gets FENCED node=n0 incarnation=life; during 1s g0 nowhere

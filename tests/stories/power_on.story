# SPDX-License-Identifier: GPL-3.0-or-later
# The cluster powers on a node that it needs and that has lost power. A node that was switched off
# on purpose stays off (docs/design/fencing.md, rule X15).
use fencing

define a group that can run on n0 alone [with $setting=fence_reboot=yes]
	fencing cluster of 3 with $setting; give g0 nodes=[n0]; bring it up
define n0 stays off: wait 30s; n0 is down; ons[n0] = 0

story a needed node without power is powered on, and no node is fenced
	a group that can run on n0 alone; power off n0; within 5s g0 on n0
	looks[n0] = 1; ons[n0] = 1; no power-off
	event NODE_NEEDED once; last NODE_NEEDED has node n0

story power-on is retried until the power returns
	a group that can run on n0 alone; set unable[n1]=yes unable[n2]=yes; power off n0
	# The power state is read after 0.5, 1, 2 and 4 s, and then every 5 s.
	wait 1min; looks[n0] between 10 20
	event NODE_NEEDED once
	clear unable; within 6s g0 on n0

# An unreachable node that has power may be booting, hung or cut off.
story the power of an unreachable node that is on is not switched
	a group that can run on n0 alone; freeze n0; wait 5s
	looks[n0] > 1; ons[n0] = 0; no power-off

story a node that has left stays off
	a group that can run on n0 alone; n0 leaves; wait 1s; looks[n0] = 0; n0 stays off

# `fence off` may be run on either node, not only on the coordinator.
story a node that an administrator has powered off stays off until its next boot
	for n in n1 n2
		a group that can run on n0 alone; power off n0
		# The administrator powers the node off before its heartbeats have timed out.
		$n gets FENCED node=n0 incarnation=n0.incarnation since=now by_admin=yes
		wait 10s; looks[n0] = 0
		boot n0; within 5s g0 on n0
		power off n0; within 5s g0 on n0 # the earlier request no longer applies

story nothing is switched on while the cluster is suspended
	a group that can run on n0 alone; n1 submits CLUSTER_SUSPEND; wait 1s
	power off n0; n0 stays off

story with the fencing action off, power-on is left to the administrator
	a group that can run on n0 alone with fence_reboot=no; power off n0; n0 stays off

story an ordinary failover does not power on the lost node
	3 nodes that fence; power off n0; within 5s g0 on n1
	wait 5s; looks[n0] = 0; no event NODE_NEEDED

# ---- X7c: the executor of a reboot is lost ----

# n1 sends a power-off for n0. Before the device acts, n2 changes sides, and n0 sends one for n1.
define n0 and n1 power each other off [with $setting=fence_reboot=yes]
	fencing cluster of 3 with $setting; set device_us=2s deaf=yes
	for n in all: give $n fence_timeout_us[0]=3s
	bring it up; isolate n0; within 1s n1 is fencing n0; wait 20ms
	reconnect n0; isolate n1; within 1500ms n0 is fencing n1
	within 2s n0 is down; power off n1; restore all

story the last node powers on two nodes that have fenced each other (X7c)
	n0 and n1 power each other off; within 20s g0 somewhere
	ons[n0] = 1; event FENCE_INTERRUPTED

story two nodes that have fenced each other stay off with the fencing action off (X7c)
	n0 and n1 power each other off with fence_reboot=no; n0 stays off; n1 is down

define the executor dies while it fences n0
	3 nodes that fence with fence_reboot=yes
	freeze n0; within 500ms n1 is fencing n0; wait 20ms; power off n1

story a reboot is completed if its executor dies and takes the quorum with it (X7c)
	the executor dies while it fences n0; within 20s ons[n0] = 1
	event FENCE_INTERRUPTED once; last FENCE_INTERRUPTED has node n0
	within 20s g0 somewhere

story an interrupted reboot is not completed after an administrator's confirmation (X7c)
	the executor dies while it fences n0; within 100ms n0 is down
	n2 gets FENCED node=n0 incarnation=n0.incarnation since=now by_admin=yes
	n0 stays off

# The majority may enter maintenance mode or switch the target off later, unknown to this node.
story a node without quorum reads the power state only once (X7c)
	3 nodes that fence with fence_reboot=yes; the devices of n0 fail
	freeze n0; within 500ms n1 is fencing n0; wait 20ms; power off n1
	wait 20s; looks[n0] = 1; power off n0; n0 stays off

story a node without quorum powers on no node that was not being fenced (X7c)
	3 nodes that fence with fence_reboot=yes; power off n0; power off n1
	n0 stays off; looks[n0] = 0; looks[n1] = 0

# SPDX-License-Identifier: GPL-3.0-or-later
# Even splits in which the halves fence each other (docs/design/fencing.md, rules X2, X4, X8 to X11,
# L9). To "waive" a node is to leave its votes out of the quorum calculation.
use fencing

condition $n has discounted $other: $n.fence[$other].votes_discounted

# ---- X2, X9, L9: one half is lost ----

story the surviving half fences, and has quorum once that is confirmed (X2, X9)
	2 nodes that fence; power off n0; within 500ms a device is busy
	during 49ms g0 nowhere; not n1 has discounted n0
	within 300ms g0 on n1; n1 has discounted n0
	event VOTES_WAIVED once; last VOTES_WAIVED has arg[0] DOWN_FENCED
	n1.view.members = {n1}; n1.quorate; 1 power-off in total

story without a down confirmation there is never a view or a takeover
	2 nodes that fence; the devices of n0 fail; power off n0
	during 1min g0 nowhere; no event VOTES_WAIVED; seen[EVENT_FENCE_EXHAUSTED] > 5
	device 0 of n0 works; within 6s g0 on n1

story the owner keeps running before and after its peer is fenced (L9)
	2 nodes that fence; set device_us=2s; give n1 fence_timeout_us[0]=3s
	boot all; within 5s g0 on n0; wait 500ms; clear events
	power off n1; during 1s g0 on n0; n0 is fencing n1; n0.lease_by_even_split
	during 3s g0 on n0; n0.view.members = {n0}; no event LEASE_EXPIRED

story the owner keeps running while fencing is unconfirmed (L9)
	2 nodes that fence; the devices of n1 fail; power off n1; during 20s g0 on n0
	n0.view.members = {n0,n1} # the old view stays in force until the fencing is confirmed

story a standby that leaves gracefully is not fenced (X9, Q3)
	2 nodes that fence; n1 leaves; during 3s g0 on n0; n1 is down; no power-off
	n0.view.members = {n0}; last VOTES_WAIVED has arg[0] DOWN_LEFT

story an owner that leaves gracefully is not fenced
	2 nodes that fence; n0 leaves; within 1s g0 on n1
	during 3s g0 on n1; n0 is down; no power-off

story without tie-breaking, half of the votes is no quorum (X8)
	2 nodes that fence with fence_tie=no; power off n1
	wait 1s; during 3s g0 nowhere; no power-off

story no node is fenced while the cluster is suspended, and the owner keeps running (X2, O1)
	2 nodes that fence; n0 requests CLUSTER_SUSPEND -> ACCEPTED
	power off n1; during 3s g0 on n0; no power-off

story after `fence off`, the survivor of the coordinator can end maintenance mode (X2, X12)
	2 nodes that fence; n0 requests CLUSTER_SUSPEND -> ACCEPTED; let life = n0.incarnation
	power off n0; wait 2s; n1 gets FENCED node=n0 incarnation=life by_admin=yes; wait 1s
	n1 requests CLUSTER_RESUME -> ACCEPTED; within 2s g0 on n1

# ---- X10: both halves are alive, and one fences first ----

story the owner fences immediately, and its peer waits longer than a device needs (X10)
	for owner,other in n0,n1 n1,n0
		2 nodes that fence with fence_priority_us=200ms
		if $owner = n1
			n0 submits GROUP_MOVE of g0 to n1; within 1s g0 on n1
			wait 300ms; clear events
		cut n0 n1; during 3s g0 on $owner; $other is down
		$owner has tried to power off $other once; $other has not tried to power off $owner
		event FENCE_DELAYED once
		last FENCE_DELAYED has node $owner; last FENCE_DELAYED has arg[2] 200ms

define a pair with a grace period
	fencing cluster of 2 with fence_priority_us=200ms fence_grace_us=3s

story a short outage powers off neither node, and a long one only the standby (X10)
	a pair with a grace period; bring it up
	for time in 1s 2900ms 2900ms
		cut n0 n1; during $time g0 on n0; restore all; wait 1s
	no event FENCE_STARTED; g0 on n0
	cut n0 n1; during 4s g0 on n0; n1 is down; n1 has not tried to power off n0

story neither node has a grace period if one runs the previous release (X10)
	a pair with a grace period; set previous_release[n1]=yes; bring it up
	cut n0 n1; within 150ms n1 is down

story a new default of the delay waits until no node runs the previous release (X43)
	for old,delay in no,900ms yes,200ms
		fencing cluster of 2 with fence_priority_us=900ms fence_former_priority_us=200ms
		set previous_release[n0]=$old; bring it up
		cut n0 n1; within 1s n1 is down; last FENCE_DELAYED has arg[2] $delay

story an owner without a client link does not fence the node that has one (X10)
	2 nodes that fence with fence_priority_us=200ms
	cut n0 n1; n0 gets PREREQ prereq=PREREQ_NO_LINK
	within 1s n0 is down; within 300ms g0 on n1; n0 has not tried to power off n1

story a group without an address does not let an unplugged owner fence first (X10)
	fencing cluster of 2 with fence_priority_us=200ms; add group g1 like g0 with nodes=[n0,n1]
	bring it up; cut n0 n1; n0 gets PREREQ prereq=PREREQ_NO_LINK
	within 1s n0 is down; within 300ms g0 on n1; n0 has not tried to power off n1

story with equally many groups, the half with the lowest node fences first (X10)
	fencing cluster of 2 with fence_priority_us=200ms; add group g1 like g0 with nodes=[n1,n0]
	bring it up; cut n0 n1; during 2s g0 on n0; n1 is down; n1 has not tried to power off n0

story one node still fences first when node 0 has been removed (X10, J8)
	fencing cluster of 3 with fence_priority_us=200ms
	give n0 removed=yes votes=0 hosts=no n_fence_levels=0; power off n0
	give g0 nodes=[n1,n2]; add group g1 like g0 with nodes=[n2,n1]
	boot n1 n2; within 5s g0 on n1; wait 500ms
	cut n1 n2; within 150ms n2 is down; during 2s g0 on n1; n2 has not tried to power off n1

story a node's fence delay protects it, here outweighing its peer's priority (X10)
	fencing cluster of 2 with fence_priority_us=200ms; give n1 fence_delay_us=500ms
	bring it up; cut n0 n1
	within 1s n0 is down; within 300ms g0 on n1; n0 has not tried to power off n1

define two nodes with kernels and a long delay
	fencing cluster of 2 with fence_priority_us=5s; add kernels; bring it up

story a node whose kernel reports its daemon gone is fenced without the delay (X10)
	two nodes with kernels and a long delay; freeze n0; set kernels().gone[n0]=yes
	within 300ms a device is busy; wait 300ms; n1 has tried to power off n0 once; n0 is down

story the delay applies to a node whose kernel is unreachable too (X10)
	two nodes with kernels and a long delay; cut n0 n1; the devices of n1 fail
	within 300ms a device is busy; wait 300ms; n1 has not tried to power off n0; n0 is up

# ---- X4, X11: a node that starts alone ----

story a node that has not shared a view with its peer since its start waits (X4)
	2 nodes that fence; power off all; boot n0; during 20s g0 nowhere; no power-off
	not n0.quorate; n0.view.epoch = 0; not n0.lease_valid
	boot n1; within 5s g0 on n0; no power-off

story a node that is alone in its first incarnation waits (X4)
	fencing cluster of 2; boot n1; kill n0; during 10s g0 nowhere; no power-off; not n1.quorate

story a restarted survivor has lost the down confirmation, and waits (X4)
	2 nodes that fence; power off n0; within 1s g0 on n1
	power off n1; boot n1; during 5s g0 nowhere; not n1.quorate; 1 power-off in total
	boot n0; wait 3s; g0 somewhere

condition $n is in an epoch of its own: ($n.view.epoch >> 20) % NODES_MAX = $n

story an admin's confirmation replaces fencing, and starts a disjoint epoch range (X11)
	2 nodes that fence
	n0 submits FENCE_CONFIRM for n1; reply TARGET_UP; no event FENCE_MANUAL_CONFIRM
	let before = n0.view.epoch; power off all; boot n1; during 3s g0 nowhere
	n1 submits FENCE_CONFIRM for n1; reply BAD_TARGET
	n1 submits FENCE_CONFIRM for n0; reply ACCEPTED; within 5s g0 on n1
	event FENCE_MANUAL_CONFIRM once; n1.fence[n0].confirmed_by_admin; no power-off
	n1 is in an epoch of its own; (n1.view.epoch - before) >= (1 << 19)
	# The other node returns after all, and learns the group's current state.
	boot n0; during 3s g0 on n1; n0.view.members = {n0,n1}

# An administrator's confirmation carries the wall-clock time in seconds.
define $n continues after an admin confirms the loss of $other
	boot $n; during 2s g0 nowhere
	$n submits FENCE_CONFIRM for $other with value=(1800000000+now.us/1s); reply ACCEPTED
	within 5s g0 on $n; wait 300ms; $n is in an epoch of its own

# The records of the two halves never have the same epoch.
story if each half ran alone by confirmation, the later one wins without an outage (X11, I4)
	2 nodes that fence; power off all
	n0 continues after an admin confirms the loss of n1; let first = n0.view.epoch; power off n0
	n1 continues after an admin confirms the loss of n0; let second = n1.view.epoch
	boot n0; during 3s g0 on n1
	for n in all: $n.view.members = {n0,n1}; $n.view.epoch > first; $n.view.epoch > second

story confirming a former member breaks the tie without an epoch jump (X11, X9)
	2 nodes that fence; the devices of n0 fail; power off n0; during 3s g0 nowhere
	n1 submits FENCE_CONFIRM for n0; reply ACCEPTED
	within 500ms g0 on n1; n1.view.epoch < (1 << 20); wait 1s

# ---- X9: how long votes stay discounted ----

story a fenced node rejoins without disturbing the survivor (X7b, L9)
	2 nodes that fence with fence_reboot=yes
	for turn in 1 2 # only twice, because more failures would count as flapping
		freeze n1; during 3s g0 on n0; ons[n1] = $turn
		each n in all: $n.view.members = {n0,n1}
		not n0 has discounted n1 # n1's vote counts again once it is in a view (X9)
		n0.fence[n1].was_synced_member; n1.fence[n0].was_synced_member
	2 power-offs in total

story discounting the votes of one incarnation does not apply to the next (X9)
	2 nodes that fence with fence_reboot=yes; power off n0; within 1s g0 on n1
	during 3s g0 on n1; n1.view.members = {n0,n1}
	n1 submits GROUP_MOVE of g0 to n0; within 1s g0 on n0; wait 300ms
	the devices of n0 fail; freeze n0; during 5s g0 nowhere; not n1 has discounted n0

story a late confirmation for an earlier incarnation discounts no votes (X9)
	2 nodes that fence with fence_reboot=yes; let former = n1.incarnation
	power off n1; during 3s g0 on n0; n0.view.members = {n0,n1}
	the devices of n1 fail; freeze n1; during 2s g0 on n0
	n0 gets FENCED node=n1 incarnation=former; during 2s g0 on n0
	not n0 has discounted n1; n0.view.members = {n0,n1}
	# A confirmation for the current incarnation does remove the node's votes from the quorum
	# calculation.
	n0 gets FENCED node=n1 incarnation=(former+1); during 2s g0 on n0; n0 has discounted n1

story a reachable node is not down, even if a faulty or miswired device says so (X9)
	2 nodes that fence; let life = n1.incarnation
	cut n0 to n1; the devices of n0 fail; wait 200ms
	n0 gets FENCED node=n1 incarnation=life; during 2s g0 on n0
	not n0 has discounted n1; n0 has not tried to power off n1
	cut n1 to n0; during 1s g0 on n0; n0 has discounted n1

story a survivor that stalls beyond its lease re-forms its view without fencing again
	2 nodes that fence; power off n0; within 1s g0 on n1
	wait 300ms; let before = n1.view.epoch
	freeze n1; wait 1s; thaw n1; within 1s g0 on n1
	during 1s g0 on n1; 1 power-off in total; n1.view.epoch >= before

# ---- two nodes in each half ----

story while suspended, both halves stay up with a single owner until a resume (X2)
	4 nodes that fence with fence_priority_us=300ms; n0 requests CLUSTER_SUSPEND
	split {n0,n1}; during 3s g0 on n0; no power-off; n2.lease_valid
	n0 submits CLUSTER_RESUME; during 3s g0 on n0; reply ACCEPTED
	n1 is up; n2 is down; n3 is down

story the lowest node of a half fences all nodes of the other half (X2, X5)
	4 nodes that fence with fence_priority_us=300ms
	split {n0,n1}; during 3s g0 on n0; n1 is up; n2 is down; n3 is down
	n0 has tried to power off n2 once; n0 has tried to power off n3 once; 2 power-offs in total
	each n in n0 n1: $n.view.members = {n0,n1}

story a node that rejoins the surviving half gets a lease and can run groups (L9)
	4 nodes that fence with fence_priority_us=300ms; split {n0,n1}; during 3s g0 on n0
	boot n1; wait 5s; n1.lease_valid; each n in n0 n1: $n.view.members = {n0,n1}
	n0 submits GROUP_MOVE of g0 to n1; within 1s g0 on n1; during 2s g0 on n1
	# n2 and n3 were fenced again before the move, because n1 has not seen them since its
	# restart (X6a).
	n0 has tried to power off n2 2 times; n0 has tried to power off n3 2 times

story one unconfirmed node keeps the tie unresolved (X9)
	4 nodes that fence; the devices of n2 fail; power off n2 n3; during 5s g0 on n0
	n0.view.members = {n0,n1,n2,n3}; n0 has discounted n3; not n0 has discounted n2
	device 1 of n2 works; during 6s g0 on n0; n0.view.members = {n0,n1}

story a mistaken confirmation ends when its node rejoins, without a restart (X22)
	fencing cluster of 3 with fence_tie=no; give n2 n_fence_levels=0; bring it up
	isolate n2; wait 2s; n0 submits FENCE_CONFIRM for n2; reply ACCEPTED; wait 1s
	reconnect n2; within 3s n0.view.members = {n0,n1,n2}; wait 1s
	for n in n0 n1: $n.fence[n2].off_incarnation = 0
	n0 submits GROUP_MOVE of g0 to n2; within 2s g0 on n2
	freeze n2; wait 8s; not g0 on n0; not g0 on n1

story a member that is confirmed off but keeps running gets no group (X22)
	fencing cluster of 3 with fence_tie=no; bring it up
	n2 gets FENCED node=n1 incarnation=n1.incarnation; wait 1s
	n0 submits GROUP_MOVE of g0 to n1; reply UNMET_PREREQ

story a node in standby fences its lost peer, and takes over when standby ends (O7)
	2 nodes that fence; n0 requests NODE_STANDBY for n1 -> ACCEPTED
	power off n0; during 5s g0 nowhere
	n1 requests NODE_UNSTANDBY for n1 -> ACCEPTED; within 1s g0 on n1

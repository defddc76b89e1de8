# SPDX-License-Identifier: GPL-3.0-or-later
# Two nodes with a mirror and without a tie-breaker (docs/design/voters.md, V18 to V20).
use volumes

condition $n has the vote: $n.cluster.desired.voters = {$n} and $n.cluster.desired.next_voters = {$n}
define started
	a volume on 2 nodes; configure manual_mode=yes; boot all; wait 3s; g0 is online on n0
	n0 has the vote; clear events
define $n shuts down: $n leaves; wait 1s; $n.mode = NODE_MODE_STOPPED; power off $n; wait 500ms
define $n forces quorum -> $answer
	$n submits FORCE_QUORUM for $n with value=(1800000000+now.us/1ms); reply $answer
define $n replaces its peer
	set force=yes; $n forces quorum -> ACCEPTED; wait 1s
	$n submits VOLUME_PROMOTE of v0 on $n with value=77; wait 1s; g0 on $n
define $n boots without contact: the replicas disconnect; isolate $n; boot $n

story the owner keeps serving and writing when the standby vanishes
	started; let before = starts; power off n1; during 1s g0 on n0
	n0.v0.desired.up_to_date = {n0}; boot n1; during 1s g0 on n0; n0.v0.desired.up_to_date = {n0,n1}; starts = before

story in a split, the owner continues and the standby waits
	started; isolate n1; the replicas disconnect; during 2s g0 on n0; not n1 is leased

story the vote follows a move
	started; n0 submits GROUP_MOVE of g0 on n1; wait 1s; g0 on n1; n1 has the vote
	event VOTE_MOVED once; no event LEASE_EXPIRED; power off n0; during 1s g0 on n1

story the owner reboots, and its groups move
	started; n0 shuts down; g0 on n1; n1 has the vote; boot n0; during 1s g0 on n1
	no event LEASE_EXPIRED

story the node that stays gets the vote even if no group runs
	started; n0 submits GROUP_STOP of g0; wait 1s; n0 shuts down
	n1 submits GROUP_START of g0; wait 1s; g0 on n1

story the standby does not replace a vanished owner without consent
	started; power off n0; wait 200ms; during 2s g0 nowhere; n1 forces quorum -> STALE_REPLICA
	n1 replaces its peer

story a replaced owner does not serve after its boot, although its record gives it the vote
	started; power off n0; wait 1s; n1 replaces its peer
	n0 boots without contact; during 3s g0 on n1; not n0 is leased

story after a blackout, the former owner cannot prove that it was not replaced
	started; power off all; boot n0; during 3s g0 nowhere; n0 forces quorum -> STALE_REPLICA
	n0 replaces its peer

story after a blackout, both nodes start by themselves
	started; power off all; boot n1; wait 1s; boot n0; wait 3s; not g0 nowhere

story a node starts alone if its peer has left cleanly
	started; n1 shuts down; power off n0; boot n0; wait 3s; g0 on n0

story the node that has left cleanly does not start alone
	started; n1 shuts down; power off n0; boot n1; during 3s g0 nowhere

story a clean departure no longer counts once the peer has been back
	started; n1 shuts down; boot n1; wait 1s; power off n1; wait 1s
	power off n0; boot n0; during 3s g0 nowhere

story a confirmation does not outlast a boot
	started; power off n0; wait 1s; n1 replaces its peer; power off n1; boot n1
	during 3s g0 nowhere

story a stop and start of the cluster service counts as a boot
	started; power off n1; wait 1s; set force=yes; n0 submits NODE_STOP for n0; wait 1s
	n0.mode = NODE_MODE_STOPPED; n0 submits NODE_START for n0; during 3s g0 nowhere

story both nodes vote again before a change of the nodes
	started
	for n in all: $n gets CONFIG_READY hash=7 changes_members=yes
	wait 100ms; n0 has the vote; n0 submits CONFIG with value=7; wait 500ms; reply ACCEPTED
	each n in all: $n.cluster.desired.voters = 0 and $n.cluster.desired.next_voters = 0
	g0 on n0

story the nodes cannot change without the standby
	started; power off n1; wait 1s; n0 gets CONFIG_READY hash=7 changes_members=yes
	n0 submits CONFIG with value=7; wait 500ms; reply NOT_READY

# ---- lost state (V15, V19) ----

story a node that has left does not start alone with a new disk (case own-8)
	for left,stays in n1,n0 n0,n1
		started; $left shuts down; set on_disk[$left]=no; $left boots without contact
		during 3s g0 on $stays; $left.view.epoch = 0
		power off $left; boot $left; during 3s g0 on $stays; $left.view.epoch = 0
		reconnect $left; the replicas can connect; during 2s g0 on $stays
		$left.view.members = {n0,n1}

story a replaced owner does not trust its data if its peer has lost its state
	started; power off n0; wait 1s; n1 replaces its peer; n1 writes standalone
	power off n1; wait 100ms; set on_disk[n1]=no; the replicas disconnect
	boot all; during 3s g0 nowhere
	n0.view.members = {n0,n1}; power off n1; during 1s g0 nowhere
	power off n0; wait 100ms; boot all; during 3s g0 nowhere
	the replicas can connect; wait 2s; not g0 nowhere

# A failed stop lets n1 install a view, but take no lease in it. That view therefore never expires.
story the standby's old view does not prove its replica current if the voter has lost its state
	a volume on 2 nodes; configure manual_mode=yes; add group g1 like g0
	add resource r2 like r1 with group=g1 deps=[]; boot all; wait 3s
	n0 submits GROUP_MOVE of g1 on n1; wait 1s; n1 runs r2; n0 has the vote
	set stuck[n1]={r2}; isolate n1; wait 1s; reconnect n1; wait 1s
	isolate n1; the replicas disconnect; wait 1s; g0 on n0; n0.v0.desired.up_to_date = {n0}
	n1.view.members = {n0,n1}; not n1 is leased; n1.v0.desired.up_to_date = {n0,n1}
	power off n0; wait 100ms; set on_disk[n0]=no; reconnect n1; boot n0; wait 1s
	let epoch = n1.view.epoch; n0.view.epoch = epoch; n1.v0.desired.version.epoch < epoch

story a running owner is not disturbed by a standby that has lost its state
	started; power off n1; wait 100ms; set on_disk[n1]=no; the replicas disconnect; boot n1
	during 2s g0 on n0; not n0.v0.maybe_stale

story the peer joins a node that was forced with a new disk
	started; power off n1; boot n1; wait 1s; power off all; wait 100ms; set on_disk[n1]=no
	boot n1; wait 1s; n1 replaces its peer; boot n0; during 3s g0 on n1; n0.view.members = {n0,n1}

# ---- sequences of failures and commands ----

story after a blackout at any moment of a move of the vote, no node starts alone
	for t in 0..12ms/1ms
		started; n0 submits GROUP_MOVE of g0 on n1; wait $t; power off all; wait 10ms
		n0 boots without contact; boot n1; during 500ms g0 nowhere; not n0 is leased; not n1 is leased
		reconnect n0; the replicas can connect; wait 3s; not g0 nowhere

story either node can be forced after a blackout during a move of the vote
	for t in 0..12ms/2ms
		for n,peer in n0,n1 n1,n0
			started; n0 submits GROUP_MOVE of g0 on n1; wait $t; power off all; boot $n; wait 1s
			$n replaces its peer; boot $peer; wait 2s; not g0 nowhere; $peer.view.members = {n0,n1}

story of two nodes that replace each other in turn, the later one keeps the groups
	started; power off n0; wait 1s; n1 replaces its peer; power off n1; the replicas disconnect
	boot n0; wait 1s; n0 forces quorum -> ACCEPTED; during 1s g0 nowhere
	n0 submits VOLUME_PROMOTE of v0 on n0 with value=77; wait 1s
	boot n1; during 2s g0 on n0; n1.v0.desired.up_to_date = {n0}; n0 has the vote

story a forced node that reboots continues with its own data when its peer returns
	started; power off n0; wait 1s; n1 replaces its peer; power off n1; the replicas disconnect
	wait 100ms; boot all; wait 3s; g0 on n1; n1 has the vote

story the owner continues in maintenance mode, and hands its vote over when it leaves
	started; n0 submits CLUSTER_SUSPEND; wait 1s; power off n1; during 1s g0 on n0
	boot n1; wait 1s; n0 shuts down; n1 has the vote; n1 submits CLUSTER_RESUME; wait 1s; g0 on n1

story an owner that fails in maintenance mode can be replaced
	started; n0 submits CLUSTER_SUSPEND; wait 1s; power off n0; wait 1s
	set force=yes; n1 forces quorum -> ACCEPTED; wait 1s; set force=no; n1 submits CLUSTER_RESUME; wait 1s
	n1 submits VOLUME_PROMOTE of v0 on n1 with value=77; wait 1s; g0 on n1

story both nodes shut down at about the same time, and start again
	for t in 0..400ms/50ms
		for first,second in n0,n1 n1,n0
			started; $first leaves; wait $t; $second leaves; wait 1s
			each n in all: $n.mode = NODE_MODE_STOPPED
			power off all; wait 10ms; isolate n0; the replicas disconnect; boot all; wait 3s
			not n0 is leased or not n1 is leased
			reconnect n0; the replicas can connect; wait 3s; not g0 nowhere

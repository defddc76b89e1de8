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

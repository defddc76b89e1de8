# SPDX-License-Identifier: GPL-3.0-or-later
# Replicated volumes while the voters are reduced, or quorum is forced (docs/design/voters.md).
use volumes

define started: a volume on 3 nodes with 1 witness; boot all; wait 3s; g0 is online on n0
define $n forces quorum -> $answer: $n submits FORCE_QUORUM for $n with value=1800000000; reply $answer
condition $n lacks the data: $n.g0.state != GROUP_ONLINE and $n.g0.blocked = GROUP_BLOCK_DATA
define n0 writes as the last voter
	started; power off n2; wait 300ms; n1 leaves; wait 500ms; power off n1; wait 500ms
	g0 on n0; n0.v0.desired.up_to_date = {n0}

story the last voter writes alone, and the standby catches up when it returns
	n0 writes as the last voter; boot n1; during 1s g0 on n0; n0.v0.desired.up_to_date = {n0,n1}

story the stale replica is not promoted after the last voter has lost its state (V12)
	n0 writes as the last voter; power off n0; set on_disk[n0]=no; the replicas disconnect
	boot all; wait 3s; g0 nowhere; n1.cluster.desired.voters = {n0}

story data that may be stale need consent, and are used only after a promotion
	started; power off all; boot n1; wait 1s; n1 forces quorum -> STALE_REPLICA
	set force=yes; n1 forces quorum -> ACCEPTED; wait 1s; n1 lacks the data
	n1 submits VOLUME_PROMOTE of v0 on n1 with value=77; wait 1s; g0 on n1
	not n1.cluster.desired.may_lack_records

story without a promotion, the newest record counts when all nodes are back
	started; power off n1; wait 500ms; n0 writes standalone; power off n0 n2
	the replicas disconnect; boot n1; wait 1s; set force=yes; n1 forces quorum -> ACCEPTED
	boot n2; during 1s g0 nowhere; boot n0; wait 2s; g0 on n0

story the replica of one of two nodes is provably current, and needs no consent
	a volume on 2 nodes; boot all; wait 3s; g0 is online on n0; power off n0; wait 1s
	n1 forces quorum -> ACCEPTED; wait 1s; g0 on n1

story that replica is not current if its node had left
	a volume on 2 nodes; boot all; wait 3s; n1 leaves; wait 500ms; power off n1; wait 500ms
	g0 on n0; power off n0; boot n1; wait 1s; n1 forces quorum -> STALE_REPLICA

story two reachable replicas need no consent, because they settle the question (U11b)
	a volume on 5 nodes; boot all; wait 3s; g0 is online on n0; power off all; boot n0 n1; wait 1s
	n1 forces quorum -> ACCEPTED; wait 1s; g0 is online on n0; no event VOLUME_STALE_PROMOTED

# A failed stop lets the owner install a view, but take no lease in it.
story a view from before the forced quorum does not prove a record to be the newest
	for owner in n0 n1
		a volume on 5 nodes; boot all; wait 3s; n0 submits GROUP_MOVE of g0 on $owner; wait 1s
		g0 on $owner; set stuck[$owner]={r1}; isolate $owner; wait 1s; reconnect $owner; wait 1s
		power off n2 n3 n4; the replicas disconnect; wait 1s
		$owner.view.members = {n0,n1,n2,n3,n4}; not $owner is leased
		set force=yes lose[n0][n1]=yes; n0 submits FORCE_QUORUM for n0 with value=1800000000
		wait 5ms; n0.view.members != {n0,n1,n2,n3,n4}; set lose[n0][n1]=no; wait 1s
		n0.view.members = {n0,n1}; n0.cluster.desired.may_lack_records

story with a quorum disk, the doubt of a forced quorum ends when all nodes are back
	a volume on 2 nodes; configure disk_timeout_us=100ms stall_timeout_us=100ms
	boot all; wait 3s; g0 is online on n0; power off all; the replicas disconnect
	set disk_cut[n1]=yes; boot n1; wait 1s; set force=yes; n1 forces quorum -> ACCEPTED; wait 1s
	n1 lacks the data; set disk_cut[n1]=no; boot n0; wait 3s
	not g0 nowhere; n1.cluster.desired.voters = 0

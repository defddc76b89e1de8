# SPDX-License-Identifier: GPL-3.0-or-later
# A port on the clients' network keeps its carrier but forwards nothing, while a second link keeps
# its node in the cluster (rule A28). Link 0 is on the clients' network.

define two links on $count nodes [with $witnesses=0 witness|witnesses]
	cluster of $count with $witnesses witnesses; configure n_links=2; set second_link=yes
	boot all; within 5s g0 on n0
	for n in n0 n1: $n gets CLIENT_LINKS group=g0 links=1
	wait 1s; clear events; clear n_stopped
define the port|ports of $nodes... dies|die: for n in $nodes: set dead_port[$n]=yes
define the port of $n works: set dead_port[$n]=no
condition nothing has moved: n_stopped = 0 and g0 on n0

story the group leaves the node that the others no longer hear on the clients' network
	two links on 3 nodes with 1 witness; the port of n0 dies; within 100ms g0 on n1
	g0.desired.cause = CAUSE_LINK; g0.unmet_prereq[n0] = PREREQ_NO_LINK; no event LEASE_EXPIRED
	event PREREQUISITE_UNMET once; last[EVENT_PREREQUISITE_UNMET].arg[1] between 40ms 80ms

story the node is a candidate again only when its port has been stable
	two links on 3 nodes with 1 witness; the port of n0 dies; within 100ms g0 on n1
	the port of n0 works; wait 1s; n1 requests GROUP_MOVE to n0 -> UNMET_PREREQ
	wait 1s; n1 requests GROUP_MOVE to n0 -> ACCEPTED; g0 on n0

story a standby with a dead port gets no group, and disturbs none
	two links on 3 nodes with 1 witness; the port of n1 dies; wait 1s; nothing has moved
	n0 requests GROUP_MOVE to n1 -> UNMET_PREREQ

story nothing moves if the whole network fails, at whatever moment
	for phase in 0..9ms/1ms
		two links on 3 nodes with 1 witness; wait $phase; the ports of all die; wait 1s
		nothing has moved; no event PREREQUISITE_UNMET

story nothing moves for the witness's port, or if no third node shows whose port is dead
	two links on 3 nodes with 1 witness; the port of n2 dies; wait 1s; nothing has moved
	two links on 3 nodes with 1 witness; power off n2; wait 1s
	the port of n0 dies; wait 1s; nothing has moved

story a link that is not on the clients' network moves nothing
	two links on 3 nodes with 1 witness; n0 gets CLIENT_LINKS group=g0 links=2
	the port of n0 dies; wait 1s; nothing has moved

story a node stays no candidate while its port is dead, even without further evidence
	two links on 3 nodes with 1 witness; the port of n0 dies; within 100ms g0 on n1
	power off n2; wait 5s; g0.unmet_prereq[n0] = PREREQ_NO_LINK; g0 on n1

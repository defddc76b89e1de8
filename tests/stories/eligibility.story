# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Nodes that are ineligible for a group because of monitors (rule G5) or unmet prerequisites (rule
# G16).
use groups
include tests/stories/eligibility.h

# Delivers a monitor result without a text, and waits for its effects.
define $m turns $status on $n: $n gets MONITOR monitor=$m status=MONITOR_$status; wait 500ms
define $n reports the unmet prerequisite $what
	$n gets PREREQ group=g0 prereq=PREREQ_$what text="no eth7"; wait 500ms
define $n reports no unmet prerequisite: $n reports the unmet prerequisite OK

# ---- monitors (G5) ----

story a node on which a critical monitor fails is given no group
	two groups on 3 nodes with 1 witness; add monitor m0 with critical=yes nodes={n0,n1}
	start all; g0 is online on n0; m0 turns ERROR on n1
	request GROUP_MOVE of g0 to n1 -> MONITOR_ERROR; request GROUP_MOVE of g0 -> NO_TARGET
	power off n0; wait 1s; g0 is not online; g0 is blocked by MONITOR_ERROR
	m0 turns NORMAL on n1; g0 is online on n1

story a node on which a non-critical monitor fails is chosen last
	two groups on 3 nodes; add monitor m0; give g0 failback=yes; start all
	m0 turns ERROR on n1; power off n0; wait 1s; g0 is online on n2; g1 is online on n2
	m0 turns ERROR on n2; g1 is online on n2 # a running group is not moved
	m0 turns NORMAL on n1; wait 1s
	g0 is online on n1; g1 is online on n2 # the group with failback moves
	power off n1; boot n0; wait 1s; g0 is online on n0

story a resource stopped by a monitor stays stopped until a command or a start elsewhere
	two groups on 3 nodes
	add monitor m0 with recovery=RECOVER_RESOURCE target=r1 final=FINAL_STOP_RESOURCE; start all
	m0 turns ERROR on n0; n0 runs r0; not n0 runs r1; g0 is online on n0
	wait 5s; not n0 runs r1
	request GROUP_MOVE of g0 to n1 -> ACCEPTED; n1 runs r0 r1

story a failover by a monitor counts against the limit, and its cause is known everywhere (G10)
	two groups on 3 nodes; add monitor m0 with recovery=RECOVER_GROUP failovers=FAILOVERS_NODES
	give g0 failover_limit=1 failover_window_us=100s; start all
	m0 turns ERROR on n0; g0 is online on n1; g1 is online on n0
	g0.desired.cause = CAUSE_MONITOR; g0.desired.failovers = 1
	m0 turns ERROR on n1 # a running group is not stopped if it could start nowhere else
	g0 is online on n1; g0.desired.failovers = 1

# ---- unmet prerequisites (G16) ----

story a node with a missing prerequisite is known to be ineligible before a failover
	two groups on 4 nodes with 1 witness; start all; g0 is online on n0
	n1 reports the unmet prerequisite MISSING
	g0.unmet_prereq[n1] = PREREQ_MISSING; g1.unmet_prereq[n1] = PREREQ_OK
	obstacle_name(PREREQ_MISSING) = "missing"
	request GROUP_MOVE of g0 to n1 -> UNMET_PREREQ
	request GROUP_MOVE of g0 -> ACCEPTED; g0 is online on n2
	request GROUP_MOVE of g0 to n0 -> ACCEPTED
	power off n0; wait 1s; g0 is online on n2; g1 is online on n1

story any node can report an address conflict, even one that never runs the group (G24)
	two groups on 3 nodes with 1 witness; give g0 nodes=[n0,n1]; start all
	n2 reports the unmet prerequisite ADDRESS_CONFLICT; g0 is online on n0
	g0.unmet_prereq[n2] = PREREQ_ADDRESS_CONFLICT; n2.g0.unmet_prereq[n2] = PREREQ_ADDRESS_CONFLICT

# The group starts long before its next scheduled retry (G20).
story after an address conflict, the first node to find the address free starts it (G24)
	two groups on 3 nodes with 1 witness
	for n in all: set fail_start[$n]=yes
	start all; wait 1s; (g0.failed_on & {n0,n1}) = {n0,n1}
	clear fail_start; n1 reports no unmet prerequisite; g0 is online on n1

story a group with a prerequisite missing everywhere starts as soon as it is met
	two groups on 3 nodes with 1 witness; start all; n1 reports the unmet prerequisite MISSING
	power off n0; wait 1s; g0 is not online; g0 is blocked by MISSING; g0.failed_on = {}
	n1 reports no unmet prerequisite; g0 is online on n1

story a group without a client link moves only to a node that has one
	two groups on 3 nodes; start all; g0 is online on n0
	for n in n1 n2 n0: $n reports the unmet prerequisite NO_LINK # their common switch has failed
	wait 1s; g0 is online on n0; g0.desired.failovers = 0
	n2 reports no unmet prerequisite; g0 is online on n2; g1 is online on n0
	g0.desired.cause = CAUSE_LINK; g0.failed_on = {}; g0.desired.failovers = 0
	request GROUP_MOVE of g0 to n0 -> UNMET_PREREQ
	# A node without a client link is used if no other node is left.
	power off n2; wait 1s; g0 is online on n0

story a group fails back when the link returns, with backoff for a flapping link
	two groups on 3 nodes; give g0 failback=yes failover_limit=1; start all
	for at_first,later in n0,0s n1,20s n1,40s
		n0 reports the unmet prerequisite NO_LINK; wait 1s; g0 is online on n1
		n0 reports no unmet prerequisite; wait 1s; g0 is online on $at_first
		wait $later; g0 is online on n0

# pytest: slow
story a group stops failing back to a link that is lost every five minutes
	two groups on 3 nodes; give g0 failback=yes; start all; let returns = 0
	for time in 1..10
		n0 reports the unmet prerequisite NO_LINK; wait 1s; n0 reports no unmet prerequisite; wait 5min
		if g0 is online on n0: let returns = returns + 1
	returns between 1 8

story a group with manual failover is not moved by a link loss
	two groups on 3 nodes; give g0 failover_manual=yes; start all
	n0 reports the unmet prerequisite NO_LINK; wait 1s; g0 is online on n0
	# A node that cannot enforce its lease is at risk, but the group is not moved for that
	# reason.
	n0 reports the unmet prerequisite LEASE_UNENFORCED
	request GROUP_MOVE of g0 to n1 -> ACCEPTED
	request GROUP_MOVE of g0 to n0 -> ACCEPTED; g0 is online on n0

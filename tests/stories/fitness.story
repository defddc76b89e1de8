# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Nodes that are not fit for a group: monitors (rule G5) and obstacles (rule G16).
use groups
include tests/stories/fitness.h

# A verdict without a text, and what comes of it.
define $m turns $status on $n: $n gets MONITOR monitor=$m status=MONITOR_$status; wait 500ms
define $n reports the obstacle $what
	$n gets PREREQ group=g0 prereq=PREREQ_$what text="no eth7"; wait 500ms
define $n reports no obstacle: $n reports the obstacle OK

# ---- monitors (G5) ----

story a node on which a critical monitor fails is given no group
	two groups on 3 nodes with 1 witness; add monitor m0 with critical=yes nodes={n0,n1}
	start all; g0 is online on n0; m0 turns ERROR on n1
	order GROUP_MOVE of g0 to n1 -> MONITOR_ERROR; order GROUP_MOVE of g0 -> NO_TARGET
	power off n0; wait 1s; g0 is not online; g0 is blocked by MONITOR_ERROR
	m0 turns NORMAL on n1; g0 is online on n1

story a node on which another monitor fails comes last
	two groups on 3 nodes; add monitor m0; give g0 failback=yes; start all
	m0 turns ERROR on n1; power off n0; wait 1s; g0 is online on n2; g1 is online on n2
	m0 turns ERROR on n2; g1 is online on n2 # what runs is left alone
	m0 turns NORMAL on n1; wait 1s
	g0 is online on n1; g1 is online on n2 # that of the failback attribute moves
	power off n1; boot n0; wait 1s; g0 is online on n0

story a resource that a monitor has stopped stays so until the next order, or start elsewhere
	two groups on 3 nodes
	add monitor m0 with recovery=RECOVER_RESOURCE target=r1 final=FINAL_STOP_RESOURCE; start all
	m0 turns ERROR on n0; n0 runs r0; not n0 runs r1; g0 is online on n0
	wait 5s; not n0 runs r1
	order GROUP_MOVE of g0 to n1 -> ACCEPTED; n1 runs r0 r1

story a failover by a monitor counts against the limit, and its cause is known everywhere (G10)
	two groups on 3 nodes; add monitor m0 with recovery=RECOVER_GROUP failovers=FAILOVERS_NODES
	give g0 failover_limit=1 failover_window_us=100s; start all
	m0 turns ERROR on n0; g0 is online on n1; g1 is online on n0
	g0.desired.cause = CAUSE_MONITOR; g0.desired.failovers = 1
	m0 turns ERROR on n1 # what runs is not stopped to be blocked then
	g0 is online on n1; g0.desired.failovers = 1

# ---- obstacles (G16) ----

story a node on which something is missing is no spare node, and that is known before it is one
	two groups on 4 nodes with 1 witness; start all; g0 is online on n0
	n1 reports the obstacle MISSING
	g0.unmet_prereq[n1] = PREREQ_MISSING; g1.unmet_prereq[n1] = PREREQ_OK
	obstacle_name(PREREQ_MISSING) = "missing"
	order GROUP_MOVE of g0 to n1 -> UNMET_PREREQ
	order GROUP_MOVE of g0 -> ACCEPTED; g0 is online on n2
	order GROUP_MOVE of g0 to n0 -> ACCEPTED
	power off n0; wait 1s; g0 is online on n2; g1 is online on n1

story any node may have the address, also one where the group never runs (G24)
	two groups on 3 nodes with 1 witness; give g0 nodes=[n0,n1]; start all
	n2 reports the obstacle ADDRESS_CONFLICT; g0 is online on n0
	g0.unmet_prereq[n2] = PREREQ_ADDRESS_CONFLICT; n2.g0.unmet_prereq[n2] = PREREQ_ADDRESS_CONFLICT

# That is long before the next attempt (G20).
story if its address was somebody else's, the first node that finds it free takes it (G24)
	two groups on 3 nodes with 1 witness
	for n in all: set fail_start[$n]=yes
	start all; wait 1s; (g0.failed_on & {n0,n1}) = {n0,n1}
	clear fail_start; n1 reports no obstacle; g0 is online on n1

story where it is missing everywhere, the group waits, and starts as soon as it is there
	two groups on 3 nodes with 1 witness; start all; n1 reports the obstacle MISSING
	power off n0; wait 1s; g0 is not online; g0 is blocked by MISSING; g0.failed_on = {}
	n1 reports no obstacle; g0 is online on n1

story a group that nobody reaches any more goes where it is reached, and only then
	two groups on 3 nodes; start all; g0 is online on n0
	for n in n1 n2 n0: $n reports the obstacle NO_LINK # the switch of all of them
	wait 1s; g0 is online on n0; g0.desired.failovers = 0
	n2 reports no obstacle; g0 is online on n2; g1 is online on n0
	g0.desired.cause = CAUSE_LINK; g0.failed_on = {}; g0.desired.failovers = 0
	order GROUP_MOVE of g0 to n0 -> UNMET_PREREQ
	power off n2; wait 1s; g0 is online on n0 # better there than nowhere

story it comes back with the link, but ever more rarely to one that comes and goes
	two groups on 3 nodes; give g0 failback=yes failover_limit=1; start all
	for at_first,later in n0,0s n1,20s n1,40s
		n0 reports the obstacle NO_LINK; wait 1s; g0 is online on n1
		n0 reports no obstacle; wait 1s; g0 is online on $at_first
		wait $later; g0 is online on n0

story it does not come back each time to a link that is lost every five minutes, for ever
	two groups on 3 nodes; give g0 failback=yes; start all; let returns = 0
	for time in 1..10
		n0 reports the obstacle NO_LINK; wait 1s; n0 reports no obstacle; wait 5min
		if g0 is online on n0: let returns = returns + 1
	returns between 1 8

story who may not be given to another node is not taken away
	two groups on 3 nodes; give g0 failover_manual=yes; start all
	n0 reports the obstacle NO_LINK; wait 1s; g0 is online on n0
	n0 reports the obstacle LEASE_UNENFORCED # a risk, no reason to go
	order GROUP_MOVE of g0 to n1 -> ACCEPTED
	order GROUP_MOVE of g0 to n0 -> ACCEPTED; g0 is online on n0

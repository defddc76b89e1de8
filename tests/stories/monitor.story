# SPDX-License-Identifier: GPL-3.0-or-later
# Monitors: when they check, how their status is reported, and their replicated records (rules M1,
# M4, M6, M7, G5).
use monitors
include tests/stories/monitor.h

define one monitor: two plain groups; add monitor m0; start all

# ---- when a monitor checks ----

story a monitor checks always, or with its group, or with its resource, and only on its nodes
	two plain groups; add monitor m0; add monitor m1 with active_group=g0
	add monitor m2 with active_resource=r1; add monitor m3 with nodes={n1}; start all
	n0 checks m0 m1 m2; n0 checks none of m3
	n1 checks m0 m3; n1 checks none of m1 m2
	n2 checks m0; n2 checks none of m1 m2 m3
	n2 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; n0 checks none of m1 m2; n1 checks m1 m2
	n2 requests NODE_STOP for n1 -> ACCEPTED; n1 checks none of m0..m3
	n2 requests NODE_START for n1 -> ACCEPTED; wait 1s; n1 checks m0 m3

story a monitor stops when the stop is requested, not when it completes
	two plain groups; add monitor m0 with active_resource=r0; start all; n0 checks m0
	set slow[n0]={r1} # r0 cannot stop until r1 has stopped
	n0 requests GROUP_STOP of g0; n0 runs r0; not n0 checks m0
	m0 reports ERROR on n0 # this result was in flight when the monitor was stopped
	n0 sees m0 OFFLINE on n0; no event MONITOR_ERROR
	r1 succeeds on n0; not n0 runs r0
	# A monitor also stops when only its resource is stopped and the rest of the group keeps
	# running.
	n0 requests GROUP_START of g0; n0 checks m0
	n0 requests RESOURCE_STOP of r0; n0 runs r0; not n0 checks m0
	r1 succeeds on n0

story a monitor does not check before the start is complete
	two plain groups
	add monitor m0 with active_resource=r1; add monitor m1 with active_group=g0
	set slow_start[n0]={r1}; boot all; wait 500ms; n0 runs r0; n0 checks none of m0 m1
	r1 succeeds on n0; n0 checks m0 m1; n0 sees m0 OFFLINE on n0 # no result yet
	m0 reports NORMAL on n0; n0 sees m0 NORMAL on n0

# ---- status reporting ----

define m0 is $status on $n: m0 reports $status on $n
define m0 is SUSPENDED on $n: n2 requests MONITOR_SUSPEND of m0 on $n
# A monitor has the status OFFLINE until its first result.
define m0 is OFFLINE on $n: $n sees m0 OFFLINE on $n
define $a $b $c make $sum
	one monitor; m0 is $a on n0; m0 is $b on n1; m0 is $c on n2; wait a moment
	for at in all
		$at sees m0 $sum over all
		$at sees m0 $a on n0; $at sees m0 $b on n1; $at sees m0 $c on n2
		$at sees m0 UNUSED on n3

story all nodes derive the same overall status from the per-node statuses
	NORMAL    NORMAL    NORMAL    make NORMAL
	NORMAL    OFFLINE   SUSPENDED make NORMAL
	ERROR     ERROR     ERROR     make ERROR
	ERROR     OFFLINE   SUSPENDED make ERROR
	ERROR     NORMAL    OFFLINE   make CAUTION
	ERROR     CAUTION   OFFLINE   make CAUTION
	CAUTION   NORMAL    NORMAL    make CAUTION
	SUSPENDED SUSPENDED SUSPENDED make SUSPENDED
	SUSPENDED OFFLINE   OFFLINE   make OFFLINE
	OFFLINE   OFFLINE   OFFLINE   make OFFLINE

story an absent node has no monitor status
	two plain groups; add monitor m0; add monitor m1 with nodes={n0}; start all
	m0 reports ERROR on n2; m0 reports NORMAL on n1; wait a moment
	n1 sees m0 CAUTION over all; n1 sees m1 UNUSED on n1
	kill n2; wait 1s; n1 sees m0 UNUSED on n2; n1 sees m0 NORMAL over all
	isolate n1; wait 1s # an isolated node knows only its own status
	n1 sees m0 UNUSED on n0; n1 sees m0 NORMAL on n1; n1 sees m1 UNUSED over all

story a monitor result is logged only when it changes
	one monitor; event MONITOR_STARTED 3 times
	m0 reports NORMAL on n1; m0 reports NORMAL on n1; event MONITOR_NORMAL once
	m0 reports CAUTION on n1; m0 reports ERROR on n1
	m0 reports ERROR on n1 # the same result again changes nothing
	event MONITOR_CAUTION once; event MONITOR_ERROR once
	last MONITOR_ERROR has arg[0] m0; last MONITOR_ERROR has arg[1] MONITOR_CAUTION
	last MONITOR_ERROR has node n1; last MONITOR_ERROR has text "no answer"
	# Results for unknown monitors, and invalid status values, are ignored.
	m1 reports ERROR on n1; UINT16_MAX reports ERROR on n1
	m0 reports SUSPENDED on n1; n1 gets MONITOR monitor=m0 status=200 text="no answer"
	n1 sees m0 ERROR on n1

# ---- commands and their records ----

story a monitor is suspended and resumed, on one node or on all of its list
	two plain groups; add monitor m0; add monitor m1 with nodes={n0,n1}; start all
	n2 requests MONITOR_SUSPEND of m1 on n1 -> ACCEPTED # n2 is not the coordinator
	n0 checks m1; not n1 checks m1; n1 checks m0; n0 sees m1 SUSPENDED on n1
	event MONITOR_SUSPENDED once; last MONITOR_SUSPENDED has arg[0] m1
	n2 requests MONITOR_SUSPEND of m1 on n1 -> NOTHING_TO_DO
	n1 requests MONITOR_SUSPEND of m1 -> ACCEPTED; not n0 checks m1; n2 sees m1 SUSPENDED over all
	n1 requests MONITOR_SUSPEND of m1 -> NOTHING_TO_DO
	# The node is not in the monitor's list, or the monitor or the node does not exist.
	n1 requests MONITOR_SUSPEND of m1 on n2 -> BAD_TARGET
	n1 requests MONITOR_RESUME of m1 on n2 -> BAD_TARGET
	n1 requests MONITOR_SUSPEND of m2 on n1 -> BAD_TARGET
	n1 requests MONITOR_FAIL of m1 on n77 -> BAD_TARGET
	# Results are ignored while the monitor is suspended.
	m1 reports ERROR on n0; n0 sees m1 SUSPENDED on n0
	n2 requests MONITOR_RESUME of m1 -> ACCEPTED; n0 checks m1; n1 checks m1
	event MONITOR_RESUMED 2 times; n2 sees m1 OFFLINE on n0
	n2 requests MONITOR_RESUME of m1 on n0 -> NOTHING_TO_DO

story a dummy failure is passed to the node's driver until it is ended
	one monitor; n2 requests MONITOR_FAIL of m0 on n1 -> ACCEPTED
	failing[n1][m0]; n1 checks m0; not failing[n0][m0]
	event MONITOR_FAILING once; last MONITOR_FAILING has node n1
	n0 requests MONITOR_FAIL of m0 on n1 -> NOTHING_TO_DO
	# Suspending a monitor does not clear its simulated failure.
	n0 requests MONITOR_SUSPEND of m0 on n1; failing[n1][m0]; not n1 checks m0
	n0 requests MONITOR_UNFAIL of m0 -> ACCEPTED
	not failing[n1][m0]; event MONITOR_FAILING_ENDED once

story monitor records survive a full restart and are matched by monitor name (P5)
	two plain groups; add monitor m0; add monitor m1; add monitor m2; start all
	n1 requests MONITOR_SUSPEND of m0 on n2 -> ACCEPTED
	n1 requests MONITOR_FAIL of m1 on n0 -> ACCEPTED
	n1 requests MONITOR_SUSPEND of m2 -> ACCEPTED
	power off all; wait 1s
	# The last monitor is removed, the first one takes its index, and a new one is added.
	configure m2=config.m0; give m0 name="new"; start all
	each n in all: $n checks m0
	failing[n0][m1]; n0 checks m1; not failing[n1][m1]
	n0 checks m2; n1 checks m2; not n2 checks m2
	n0.m0.desired.suspended = {}

story monitor records are matched by node name
	one monitor
	n1 requests MONITOR_SUSPEND of m0 on n2 -> ACCEPTED
	n1 requests MONITOR_FAIL of m0 on n1 -> ACCEPTED
	power off n0; give n1 name="n2"; give n2 name="n1"
	boot n0; n0.m0.desired.suspended = {n1}; n0.m0.desired.failing = {n2}
	give n1 name="new"
	boot n0; n0.m0.desired.suspended = {}; n0.m0.desired.failing = {n2}

story an unreplicated write of an isolated coordinator is discarded when it rejoins (N3)
	one monitor; n1 requests MONITOR_FAIL of m0 on n1 -> ACCEPTED
	isolate n0; n0 requests MONITOR_SUSPEND of m0 -> NO_QUORUM
	not n0 checks m0 # the record was written before the view was lost
	within 1s g0 on n1; reconnect n0; wait 1s
	for n in all: $n.m0.desired.suspended = {}; $n checks m0

story a new coordinator keeps the monitor records
	one monitor; n1 requests MONITOR_SUSPEND of m0 on n1 -> ACCEPTED
	power off n0; within 1s g0 on n1; wait 1s; not n1 checks m0; n2 checks m0
	n2 requests MONITOR_RESUME of m0 on n1 -> ACCEPTED; n1 checks m0
	# A returning node adopts the current records instead of its own older ones.
	boot n0; wait 1s; n0.m0.desired.suspended = {}; n0 checks m0; n1 checks m0

# ---- counters ----

condition its restarts are $count: n2.m0.on[n0].restarts = $count

story recovery counters are reset after the monitor has been healthy for long enough
	m0 watches r1 with restarts=3; m0 finds an error on n0; its restarts are 1
	m0 reports NORMAL on n0; wait 40s
	m0 reports CAUTION on n0 # not healthy for long enough: the period restarts
	m0 reports NORMAL on n0; wait 40s; its restarts are 1
	m0 finds an error on n0; its restarts are 2
	m0 reports NORMAL on n0; wait 59s; no event FAIL_COUNT_EXPIRED
	wait 2s; event FAIL_COUNT_EXPIRED once; last FAIL_COUNT_EXPIRED has arg[1] 2; its restarts are 0
	wait 100s; event FAIL_COUNT_EXPIRED once

story resuming a monitor clears its counters
	m0 watches r1; m0 finds an error on n0; its restarts are 1
	n1 requests MONITOR_SUSPEND of m0 on n0; its restarts are 1
	n1 requests MONITOR_RESUME of m0 on n0; its restarts are 0

# ---- placement and limits ----

story a critical monitor error bans a node, and any other error lowers its preference (G5)
	two plain groups; add monitor m0 with critical=yes; add monitor m1; start all
	m1 reports ERROR on n1; wait a moment
	n0 requests NODE_STOP for n0; wait 1s; g0 on n2 # n1 is preferred, but unhealthy
	m1 reports NORMAL on n1; m0 reports ERROR on n1; wait a moment
	n2 requests GROUP_MOVE of g0 to n1 -> MONITOR_ERROR
	power off n2; boot n0 # otherwise n1 would be left without quorum
	wait 2s; g0 on n0
	# The running group stays on its node, because only a recovery action would move it.
	m0 reports ERROR on n0; wait a moment; g0 on n0
	n0 requests GROUP_STOP of g0; n0 requests GROUP_START of g0
	g0 nowhere; n0 sees g0 blocked by MONITOR_ERROR
	m0 reports NORMAL on n1; within 1s g0 on n1

story the largest possible step fits into the action buffer
	two plain groups
	for i in 0..3: add check m$i of r$i
	call repeat_monitors; start all; checking(n0) = MONITORS_MAX
	call all_monitors_say n0 MONITOR_NORMAL; wait a moment
	n2 sees m511 NORMAL on n0; MONITORS_MAX = 512 # m511 is the last possible monitor
	# All monitors report an error, and recovery runs once per group.
	set slow[n0]={r0,r1,r2,r3}; call all_monitors_say n0 MONITOR_ERROR; wait a moment
	event MONITOR_RESTART 2 times
	set slow[n0]={}; r1 succeeds on n0; r2 succeeds on n0; wait a moment
	g0 on n0; checking(n0) = MONITORS_MAX
	# One view change stops all monitors, including one with a dummy failure.
	n2 requests MONITOR_FAIL of m7 -> ACCEPTED; isolate n0; wait 1s; checking(n0) = 0
	most_actions between (2 * MONITORS_MAX) CORE_ACTIONS_MAX

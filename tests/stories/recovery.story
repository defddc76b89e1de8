# SPDX-License-Identifier: GPL-3.0-or-later
# Recovery after a monitor error (rules M1 to M5, F1, F2, G10, G14).
use monitors

define m0 recovers on $n: m0 reports NORMAL on $n; wait a moment
# Completes the most recently started pre-recovery hook.
define the program of $n succeeds: $n gets SCRIPT_DONE operation=script[$n] ok=yes; wait a moment
define the program of $n fails: $n gets SCRIPT_DONE operation=script[$n] ok=no; wait a moment

define m0 fails over at once, and g0 has $settings...
	two plain groups; add check m0 of r1 with restarts=0; give g0 $settings; start all

condition the final action was $action: last FINAL_ACTION has arg[0] FINAL_$action
condition the last skip was for $reason: last MONITOR_SKIPPED has arg[1] SKIP_$reason

# ---- the order of recovery steps ----

story restarts come first, then failovers, then the final action
	m0 watches r1 with restarts=2 final=FINAL_STOP_GROUP
	for n,failovers,final in n0,1,no n1,1,no n2,0,yes
		g0 on $n
		for i in 1 2: m0 finds an error on $n; n2.m0.on[$n].restarts = $i; g0 on $n
		m0 finds an error on $n; wait 500ms
		n2.m0.on[$n].failovers = $failovers; n2.m0.on[$n].final = $final
		if not $final: n0.g0.desired.cause = CAUSE_MONITOR
	event MONITOR_RESTART 6 times
	event MONITOR_FAILOVER 2 times; last MONITOR_FAILOVER has arg[2] 3
	event FINAL_ACTION once; the final action was STOP_GROUP; last FINAL_ACTION has arg[1] m0
	wait 5s; g0 nowhere; n0 sees g0 blocked by HALTED

story an error that recurs soon after a good check still advances to the next step
	m0 watches r1; m0 finds an error on n0; m0 recovers on n0; wait 10s
	m0 finds an error on n0; within 1s g0 on n1

story there are as many failovers as nodes
	two plain groups; add check m0 of r1 with restarts=0; configure failure_expiry_us=0
	start all
	for i in 1..3
		m0 finds an error on n0; within 1s g0 on n1; n2.m0.on[n0].failovers = $i
		n2 requests GROUP_MOVE of g0 to n0; g0 on n0 # this clears the failure marks, but not the count
	# After three failovers, one per node, the final action follows, which is "none".
	m0 finds an error on n0; wait 1s; g0 on n0; n2.m0.on[n0].final; event FINAL_ACTION once
	m0 finds an error on n0; event FINAL_ACTION once
	event MONITOR_SKIPPED once; the last skip was for DONE
	m0 finds an error on n0; event MONITOR_SKIPPED once

story there is no failover without a candidate
	two plain groups; add check m0 of r1 with restarts=0 final=FINAL_STOP_RESOURCE
	give g0 nodes=[n0,n1]; add monitor m1 with critical=yes; start all
	m1 reports ERROR on n1; wait a moment # the only other node is ineligible
	m0 finds an error on n0; no event MONITOR_FAILOVER; the final action was STOP_RESOURCE
	wait a moment; n0 runs r0; not n0 runs r1; not n0 checks m0

# The group has reached its failover limit and would not be started elsewhere, so it is left
# running.
story there is no failover beyond the limit of the group (G10)
	m0 fails over at once, and g0 has failover_limit=1
	m0 finds an error on n0; within 1s g0 on n1; wait 1s
	m0 finds an error on n1; wait 1s; g0 on n1; the final action was NONE

story with manual failover the group stops and waits for an administrator (G8)
	m0 fails over at once, and g0 has failover_manual=yes
	m0 finds an error on n0; wait 1s; g0 nowhere; n0 sees g0 blocked by MANUAL
	n1 requests GROUP_START of g0 -> ACCEPTED; g0 on n0

story a coordinator on another node learns the cause
	m0 watches r1 with restarts=0; n0 requests GROUP_MOVE of g0 to n2; g0 on n2
	m0 finds an error on n2; wait 1s; g0 on n0
	n1.g0.desired.cause = CAUSE_MONITOR; last GROUP_PLACED has arg[0] CAUSE_MONITOR

# ---- conditions that prevent recovery ----

story an inactive target is not recovered, which is logged once
	m0 watches r1 with active_resource=UINT16_MAX
	for time in 1..3: m0 finds an error on n1
	event MONITOR_SKIPPED once; the last skip was for INACTIVE; n0.m0.on[n1].restarts = 0
	m0 reports NORMAL on n1; m0 finds an error on n1 # a new failure is logged again
	event MONITOR_SKIPPED 2 times; g0 on n0

story nothing is recovered while the cluster is suspended
	m0 watches r1; n1 requests CLUSTER_SUSPEND -> ACCEPTED; clear n_stopped
	m0 finds an error on n0; m0 finds an error on n0
	n_stopped = 0; event MONITOR_SKIPPED once; the last skip was for SUSPENDED
	n1 requests CLUSTER_RESUME -> ACCEPTED; n_stopped = 0
	m0 finds an error on n0; n_stopped = 1

story a node that leaves recovers nothing
	two plain groups; add monitor m0 with recovery=RECOVER_NODE restarts=1; start all
	set slow[n0]={r0,r1,r2,r3}; n1 requests NODE_STOP for n0
	m0 reports ERROR on n0; wait a moment; no event MONITOR_RESTART; not n0 checks m0

story a suspended monitor does not continue its recovery
	m0 watches r1 with scripts={RECOVERY_RESTART}; m0 finds an error on n0; script[n0] != 0
	n2 requests MONITOR_SUSPEND of m0 on n0; clear n_stopped
	the program of n0 succeeds; n_stopped = 0

story a group has one recovery at a time
	two plain groups; add check m0 of r0 with scripts={RECOVERY_RESTART}; add check m1 of r1
	add monitor m2 with recovery=RECOVER_NODE restarts=1
	add monitor m3 with recovery=RECOVER_GROUP target=g1 restarts=1
	start all; m0 finds an error on n0; clear n_stopped
	for m in m1 m2 m2: $m finds an error on n0
	n_stopped = 0; event MONITOR_SKIPPED 2 times; the last skip was for BUSY
	m3 finds an error on n0; n_stopped = 2 # m3 recovers the other group, so it need not wait
	clear n_stopped; set slow[n0]={r1}; the program of n0 succeeds
	m1 reports ERROR on n0; m2 reports ERROR on n0; wait a moment; n_stopped = 1
	set slow[n0]={}; r1 succeeds on n0; wait a moment
	n_stopped = 2; event MONITOR_RESTART 2 times; g0 on n0
	m1 finds an error on n0; event MONITOR_RESTART 3 times # now the other monitor acts

story a dummy failure requested on another node is recovered like a real one
	m0 watches r1; n2 requests MONITOR_FAIL of m0 on n0 -> ACCEPTED; failing[n0][m0]
	# Report the errors that the monitor driver would produce for the dummy failure.
	for round in 1..10: if n0 checks m0: m0 finds an error on n0
	within 1s g0 on n1; event MONITOR_RESTART once; not failing[n1][m0]

# ---- pre-recovery hooks ----

story each step waits for its hook, whether that succeeds or fails
	m0 watches r1 with scripts={RECOVERY_RESTART,RECOVERY_FAILOVER,RECOVERY_FINAL} final=FINAL_STOP_GROUP
	clear n_stopped
	for step,stops,ends,result in RECOVERY_RESTART,0,succeeds,1 RECOVERY_FAILOVER,1,fails,2
		m0 finds an error on n0; stage[n0] = $step; n_stopped = $stops
		last MONITOR_SCRIPT has arg[1] $step; last MONITOR_SCRIPT has arg[2] 0
		# The monitor keeps checking, but does not start a second hook.
		m0 finds an error on n0; event MONITOR_SCRIPT (2 * $stops + 1) times
		# The result of a different operation is ignored.
		n0 gets SCRIPT_DONE operation=(script[n0] + 1) ok=yes
		wait a moment; n_stopped = $stops
		the program of n0 $ends; last MONITOR_SCRIPT has arg[2] $result
		the program of n0 succeeds # a second result is ignored
		event MONITOR_SCRIPT (2 * $stops + 2) times; event MONITOR_RESTART once
	within 1s g0 on n1; n0 requests NODE_STOP for n2; wait a moment
	m0 finds an error on n1; the program of n1 succeeds # the first error on n1 causes a restart
	m0 finds an error on n1; stage[n1] = RECOVERY_FINAL; g0 on n1 # n0 is marked as failed, and n2 is down
	the program of n1 succeeds; the final action was STOP_GROUP; wait 1s; g0 nowhere

story a hook that never completes times out
	m0 watches r1 with scripts={RECOVERY_RESTART}; m0 finds an error on n0
	# The core waits for the hook's timeout of 5 s, plus 10 s for the driver to kill it.
	wait 14s; no event MONITOR_RESTART
	wait 2s; event MONITOR_RESTART once; last MONITOR_SCRIPT has arg[2] 2
	the program of n0 succeeds; event MONITOR_SCRIPT 2 times # a late result is ignored

define no restart follows if during the program $something...
	m0 watches r1 with scripts={RECOVERY_RESTART}; m0 finds an error on n0
	$something
	clear starts; the program of n0 succeeds; no event MONITOR_RESTART; starts = 0

story a step is skipped if its reason disappears during the hook
	no restart follows if during the program m0 recovers on n0
	no restart follows if during the program n1 requests GROUP_STOP of g0
	no restart follows if during the program n1 requests CLUSTER_SUSPEND

story a different step that is due after the hook runs its own hook
	two plain groups; give g0 nodes=[n0,n1]
	add check m0 of r1 with restarts=0 scripts={RECOVERY_RESTART,RECOVERY_FAILOVER,RECOVERY_FINAL}
	start all
	m0 finds an error on n0; stage[n0] = RECOVERY_FAILOVER
	n0 requests NODE_STOP for n1; wait 1s # the other candidate leaves
	the program of n0 succeeds; no event MONITOR_FAILOVER; stage[n0] = RECOVERY_FINAL
	the program of n0 succeeds; event FINAL_ACTION once; g0 on n0

# ---- final actions ----

define all that m0 can do is to reboot [with $settings...]
	two plain groups
	add check m0 of r1 with restarts=0 failovers=0 final=FINAL_REBOOT $settings
	add monitor m1 with critical=yes; start all
define the others are unhealthy: m1 reports ERROR on n1 n2
define the final action is due: wait a moment; m0 finds an error on n0; wait 1s

story the final action reboots a node gracefully
	all that m0 can do is to reboot; the final action is due
	power[n0] = FINAL_REBOOT; n0 runs none of r0 r2; g0 on n1; no event NODE_UNREACHABLE

story a node does not reboot if no other node is healthy
	all that m0 can do is to reboot; the others are unhealthy; the final action is due
	power[n0] = FINAL_NONE; g0 on n0; n1.m0.on[n0].final
	event FINAL_SUPPRESSED once; last FINAL_SUPPRESSED has arg[1] m0

story the last healthy node reboots if that is configured
	all that m0 can do is to reboot with final_alone=yes
	the others are unhealthy; the final action is due
	no event FINAL_SUPPRESSED; power[n0] = FINAL_REBOOT

story a group fails back once the monitor on its previous node passes again (G20)
	two plain groups; add monitor m0 with recovery=RECOVER_GROUP failovers=FAILOVERS_NODES
	give g0 failback=yes failover_limit=5 failover_window_us=600s; start all
	m0 finds an error on n0; wait 3s; g0 on n1
	m0 finds an error on n0; wait 1s; g0 on n1
	m0 recovers on n0; wait 1s; g0 on n0; n0.g0.desired.cause = CAUSE_FAILBACK

story a monitor without recovery settings triggers no action
	two plain groups; add monitor m0; start all; clear n_stopped begun[n0]
	m0 finds an error on n0; m0 finds an error on n0
	n_stopped = 0; begun[n0] = 0; no event FINAL_ACTION MONITOR_SKIPPED

# ---- one limit for the restarts of a group (G18a) ----

define g0 may restart $count times
	two plain groups; add check m0 of r1; give g0 limits_restarts=yes restarts=$count; start all
define r1 crashes on $n: r1 ends on $n; wait 250ms

story crashes and failed checks use up the same restarts
	g0 may restart 3 times
	r1 crashes on n0; m0 finds an error on n0; wait 250ms; last MONITOR_RESTART has arg[1] 2
	r1 crashes on n0; g0 on n0
	m0 finds an error on n0; within 1s g0 on n1; wait 250ms
	for time in 1..3: m0 finds an error on n1; wait 250ms; g0 on n1
	r1 crashes on n1; within 1s g0 on n2

story a group without restarts fails over at its first crash
	g0 may restart 0 times; r1 ends on n0; within 1s g0 on n1

story failed starts use up the restarts that a crash has left
	g0 may restart 3 times; set broken[n0]={r1}; r1 ends on n0; within 2s g0 on n1
	event RESOURCE_START_FAILED 3 times

story resources that end together count as one restart
	two plain groups; give g0 limits_restarts=yes restarts=1; start all
	set slow[n0]={r1}; r1 ends on n0; wait a moment; r0 ends on n0
	set slow[n0]={}; r1 succeeds on n0; wait 1s; g0 on n0
	r0 ends on n0; within 1s g0 on n1

story restarts are forgotten after the group has worked for a while
	two plain groups; give g0 limits_restarts=yes restarts=1; configure failure_expiry_us=2s
	start all; for time in 1..3: r1 crashes on n0; wait 3s; g0 on n0
	r1 crashes on n0; r1 ends on n0; within 1s g0 on n1

story a check that is slower than the expiry still uses up the restarts
	two plain groups; add check m0 of r1; give g0 limits_restarts=yes restarts=1
	configure failure_expiry_us=2s; start all
	m0 finds an error on n0; wait 3s; m0 finds an error on n0; within 1s g0 on n1

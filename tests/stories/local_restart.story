# SPDX-License-Identifier: GPL-3.0-or-later
# Local restarts as the recovery action of a monitor (rules M1, M2, L3).
use monitors
include tests/stories/local_restart.h

define reset the counters: clear n_stopped starts begun[n0]

story a resource is restarted together with its dependents
	m0 watches r0; call note_row n1 g0; reset the counters; clear events; set slow[n0]={r1}
	m0 finds an error on n0; n_stopped = 1; stopped[0] = r1; cause[n0] = CAUSE_RESTART
	not n0 checks m0 # a monitor is stopped while its target restarts (M1)
	n1.g0.state = GROUP_STARTING; n1 sees m0 ERROR on n0 # there is no newer result yet
	r1 succeeds on n0; n_stopped = 2; stopped[1] = r0; starts = 2; cause[n0] = CAUSE_RESTART
	wait a moment; n0 checks m0; begun[n0] = 1
	# The owner and the record are unchanged, and no group has been placed.
	g0 on n0; row_is_as_noted(n1, g0); no event GROUP_PLACED
	last MONITOR_RESTART has arg[1] 1; last MONITOR_RESTART has arg[2] 1
	last MONITOR_RESTART has resource r0; last RESOURCE_RESTARTING has arg[0] m0
	last GROUP_ONLINE has arg[0] CAUSE_RESTART

story the dependencies of a restarted resource keep running
	two plain groups; add check m0 of r1; add monitor m1 with active_resource=r0; start all
	reset the counters; m0 finds an error on n0
	n_stopped = 1; stopped[0] = r1; starts = 1; begun[n0] = 1

story a group restart stops all resources before it starts any
	two plain groups
	for m,g in m0,g1 m1,g1 m2,g0
		add monitor $m with recovery=RECOVER_GROUP target=$g restarts=1
	start all; m1 reports NORMAL on n0; reset the counters; set slow[n0]={r2}
	m0 finds an error on n0
	# Monitors stop while their target restarts, even if they are configured to run at all
	# times.
	n0 checks none of m0 m1
	n0 checks m2; n2 sees m1 NORMAL on n0
	n_stopped = 2; not n0 runs r3; starts = 0
	r2 succeeds on n0; wait a moment; starts = 2; n0 runs r2 r3; n0 checks m0 m1
	event GROUP_RESTARTING once; last GROUP_RESTARTING has group g1; g0 on n0

story the recovery of a node restarts all of its groups, and then moves them
	two plain groups
	add monitor m0 with recovery=RECOVER_NODE restarts=1 failovers=FAILOVERS_NODES
	start all; reset the counters
	m0 finds an error on n0; n_stopped = 4; starts = 4; event GROUP_RESTARTING 2 times
	set slow[n0]={r0}; reset the counters
	# The monitor stays stopped until the node's groups have stopped.
	m0 finds an error on n0; n1 sees m0 ERROR on n0; not n0 checks m0
	r0 succeeds on n0; wait 1s; begun[n0] = 1 # the monitor has been started again (M3)
	g0 on n1; n1 runs r2 r3; n2.g1.desired.cause = CAUSE_MONITOR
	# The monitor keeps running on n0. No group is left to recover there, so the next error
	# triggers the final action.
	m0 finds an error on n0; last FINAL_ACTION has arg[0] FINAL_NONE

story a failed start during a restart gets all its retries, and then the group fails over
	two plain groups; add check m0 of r1 with restarts=5; give r1 start_retries=2; start all
	n0 gets RESOURCE_LOST resource=r1 # an old failure, which no longer counts
	wait a moment; g0 on n0
	set broken[n0]={r1}; reset the counters; m0 finds an error on n0; within 1s g0 on n1
	starts = (3 + 2) # three starts on n0, and two on n1
	n2.g0.desired.cause = CAUSE_FAILURE

story after a failed stop during a restart, nothing starts until a stop succeeds (Q4)
	m0 watches r0; set stuck[n0]={r0}; m0 finds an error on n0; wait 5s
	n2.g0.state = GROUP_STOP_FAILED; n0 runs r0; not n0 runs r1; not n1 runs r0; not n2 runs r0
	set stuck[n0]={}; within 31s g0 on n1

define the lease ends while r1 is $slow
	m0 watches r1; set $slow[n0]={r1}; m0 finds an error on n0; reset the counters
	# n1 starts both groups, which have two resources each.
	isolate n0; within 1s g0 on n1; starts = 4
define nothing is left of the restart
	wait 1s; starts = 4; n0 runs none of r0..r3
	set slow_start[n0]={}; reconnect n0; wait 1s; starts = 4; g0 on n1

story a restart is abandoned if the lease ends between its stop and its start (L3, G1)
	the lease ends while r1 is slow; r1 succeeds on n0; nothing is left of the restart
	the lease ends while r1 is slow_start; nothing is left of the restart

story unassigning a group cancels its restart
	m0 watches r0; set slow[n0]={r1}; m0 finds an error on n0; reset the counters
	n2 requests GROUP_MOVE of g0 to n2; not n2 runs r0
	r1 succeeds on n0; cause[n0] = CAUSE_ADMIN # r0 is stopped for the move, not the restart
	wait 1s; g0 on n2; starts = 2
	set slow[n0]={}; n2 requests GROUP_MOVE of g0 to n0
	wait 1s; g0 on n0 # the cancelled restart does not affect the group's return

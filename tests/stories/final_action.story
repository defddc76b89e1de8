# SPDX-License-Identifier: GPL-3.0-or-later
# Final actions, which are taken when all other recovery has failed (rules G14, G15, F1, F2).
use groups

# ---- G14 ----

story without a final action, a group that may not fail over stays partly started
	two groups on 3 nodes; give r1 failovers=0 start_retries=2; set broken[n0]={r1}
	start all; n0 runs r0; g0 is not online; g0.failed; g0.failed_on = {n0}; g0.current = n0
	event RESOURCE_START_FAILED 3 times; event FINAL_ACTION once
	wait 5s; event RESOURCE_START_FAILED 3 times
	# After the repair, a start command retries on the same node.
	clear broken n_stopped; request GROUP_START of g0 -> ACCEPTED
	g0 is online on n0; not g0.failed; n_stopped = 1 # only the failed resource was stopped

story a failed group without another eligible node stays as it is until one joins
	two groups on 3 nodes with 1 witness; set broken[n0]={r1}; start all; g0 is online on n1
	set broken[n1]={r1}; power off n0; wait 1s
	r1 is lost on n1; wait 1s; g0 is not online; n1 runs r0
	set broken[n0]={}; boot n0; wait 1s; g0 is online on n0

story a group fails over only as often as its resource allows
	two groups on 3 nodes; give r1 failovers=1; set broken[n0]={r1} broken[n1]={r1}
	start all; g0 is not online; g0.failed; g0.current = n1; g0.failed_on = {n0,n1}

story the final action of a start can be to continue as if the resource ran
	two groups on 3 nodes; give r0 failovers=0 start_final=FINAL_CONTINUE; set broken[n0]={r0}
	start all; not n0 runs r0; n0 runs r1; g0 is online on n0; n0.r0 = RESOURCE_START_FAILED
	request GROUP_MOVE of g0 to n1 -> ACCEPTED; g0 is online on n1; n1 runs r0 r1

story the final action can stop the group until the next command
	two groups on 3 nodes; give r1 failovers=0 start_final=FINAL_STOP_GROUP
	set broken[n1]={r1}; start all; g0 is online on n0
	power off n0; wait 1s
	g0 nowhere; not n1 runs r0; g0 is blocked by HALTED; g0.desired.owner = n1
	# A halted group does not start on another node.
	power off n1; boot n0; wait 2s; g0 is not online; g0 is blocked by HALTED
	request GROUP_START of g0 -> ACCEPTED; g0 is online on n0

# ---- G15, F1, F2 ----

define r1 fails for good on n0, and calls for $action
	two groups on 3 nodes; give r1 failovers=0 start_final=FINAL_$action; start all
	set broken[n0]={r1}; r1 is lost on n0; wait 1s
define r1 will not stop on n0, and calls for $action
	give r1 stop_final=FINAL_$action; start all; set stuck[n0]={r1}

story a stop is retried up to its limit, and again after a delay
	two groups on 3 nodes; give r1 stop_retries=2; start all
	set misses[n0]=2; request GROUP_MOVE of g0 to n1 -> ACCEPTED; g0 is online on n1
	event RESOURCE_STOP_FAILED 2 times; event RESOURCE_RETRY 2 times
	set misses[n1]=3; request GROUP_MOVE of g0 to n0
	g0 is not online; n1.r1 = RESOURCE_STOP_FAILED
	wait 31s; g0 is online on n0

story a failed stop shuts the node down gracefully, which does not confirm it down
	two groups on 3 nodes; r1 will not stop on n0, and calls for SHUTDOWN
	request GROUP_MOVE of g0 to n1; event FINAL_ACTION once; power[n0] = FINAL_SHUTDOWN
	g1 is online on n1 # g1 was moved away before the shutdown
	# n0 must not count as stopped, because r1 may still be running.
	g0 is not online; n1.n0.mode = NODE_MODE_STOPPING
	# After a failed stop, lease expiry does not permit a takeover (Q4).
	isolate n0; kill n0; wait 1s; g0 is not online; g0.may_run_on = n0

story a failed start stops the node's cluster service until the next command
	r1 fails for good on n0, and calls for STOP_SERVICE
	g0 is online on n1; g1 is online on n1; power[n0] = FINAL_NONE; n1.n0.state = PEER_LEFT
	set broken[n0]={}; request NODE_START for n0; wait 1s
	n1.n0.state = PEER_MEMBER; n1.n0.mode = NODE_MODE_ONLINE

story a reboot follows a clean stop of the groups
	r1 fails for good on n0, and calls for REBOOT
	power[n0] = FINAL_REBOOT; n0 runs none of r0 r2; g0 is online on n1; no event NODE_UNREACHABLE

story a forceful action is taken immediately, and once per attempt
	two groups on 3 nodes; r1 will not stop on n0, and calls for PANIC
	request GROUP_STOP of g0; power[n0] = FINAL_PANIC
	g1 is online on n0 # the panic does not move the other group away first
	# The stop is retried and fails again, but the panic is not repeated.
	set power[n0]=FINAL_NONE; wait 31s; power[n0] = FINAL_NONE
	request GROUP_START of g0; power[n0] = FINAL_PANIC

story the only hosting node is not shut down, and its other group keeps running
	two groups on 3 nodes with 2 witnesses; r1 will not stop on n0, and calls for SHUTDOWN
	request GROUP_STOP of g0; wait 1s
	power[n0] = FINAL_NONE; event FINAL_SUPPRESSED once; n0 runs r2

story the only hosting node is shut down if the resource requests that
	two groups on 3 nodes with 2 witnesses; give r1 final_alone=yes
	r1 will not stop on n0, and calls for SHUTDOWN; request GROUP_STOP of g0; wait 1s
	power[n0] = FINAL_SHUTDOWN; no event FINAL_SUPPRESSED; not n0 runs r2

story a node is not rebooted if its healthy peer would lose quorum
	two groups on 2 nodes; r1 will not stop on n0, and calls for REBOOT
	request GROUP_STOP of g0
	power[n0] = FINAL_NONE; event FINAL_SUPPRESSED once; g1 is online on n0

story a node is not rebooted in reliance on a peer that is stopping
	two groups on 3 nodes; give r1 start_final=FINAL_REBOOT failovers=0; start all
	# n0 is leaving: it has stopped g0, but is still stopping g1.
	set slow[n0]={r3} broken[n1]={r1}; n0 leaves; wait 1s
	power[n1] = FINAL_NONE; event FINAL_SUPPRESSED once; no event FINAL_ACTION
	n0.mode = NODE_MODE_STOPPING; g0.failed_on = {n1}

story continuing after a failed stop stops the dependencies, but no other node takes over
	two groups on 3 nodes; r1 will not stop on n0, and calls for CONTINUE
	request GROUP_MOVE of g0 to n1
	not n0 runs r0; n0.r1 = RESOURCE_STOP_FAILED; g0 is not online

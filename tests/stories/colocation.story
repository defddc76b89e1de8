# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Colocated groups, which share a node (rule G21). The "follower" starts after the "leader" on the
# same node.
use monitors

# g1 is the follower, and g0 the leader.
define colocated groups
	two plain groups; give g1 start_after=[g0] start_same_node=yes start_wait_us=1min
	for g in g0 g1: give $g stop_wait_us=1min
	for r in r0..r3: give $r stop_timeout_us=1min
define started: colocated groups; start all; clear n_stopped
define request $order...: n1 requests $order

condition both are on $n: g0 is online on $n and g1 is online on $n
define the follower has stopped first
	n_stopped = 4; stopped[0] >= r2; stopped[1] >= r2; stopped[2] < r2; stopped[3] < r2
	clear n_stopped

# ---- commands ----

story colocated groups move together, and the follower stops first
	started; both are on n0
	request GROUP_MOVE of g0 to n1 -> ACCEPTED; wait 1s
	both are on n1; the follower has stopped first
	request GROUP_MOVE of g1 to n2 -> ACCEPTED; wait 1s # the colocated group moves too
	both are on n2; the follower has stopped first
	request NODE_STOP for n2 -> ACCEPTED; wait 1s
	both are on n0; the follower has stopped first

story the follower stops and starts with the leader, which can run without it
	started; request GROUP_STOP of g0 -> ACCEPTED; wait 1s; the follower has stopped first
	n1 sees g1 blocked by WAIT; n1.g1.waits_for = g0
	# Wait longer than the follower would wait for the leader at its first start.
	wait 3min
	request GROUP_START of g0 on n2 -> ACCEPTED; wait 1s; both are on n2
	request GROUP_STOP of g1 -> ACCEPTED; g0 is online on n2
	request GROUP_START of g1 on n0 -> COLOCATION
	request GROUP_START of g1 -> ACCEPTED; wait 1s; both are on n2

story a follower that may run alone keeps running, and rejoins the leader later
	colocated groups; give g1 start_wait_continue=yes; start all
	request GROUP_STOP of g0; wait 1s; g1 is online on n0
	request GROUP_START of g0 on n1; wait 1s; both are on n1

story the follower of a follower stops first, and moves with the others
	colocated groups; add group g2 like g1 with start_after=[g1]; give r3 group=g2
	start all; wait 1s; g2 is online on n0; clear n_stopped
	request GROUP_MOVE of g1 to n1; wait 1s
	both are on n1; g2 is online on n1; stopped[0] = r3; stopped[1] = r2
	request GROUP_STOP of g0; wait 1s; g2 is not online
	request GROUP_START of g0; wait 1s; g0.state = GROUP_ONLINE; g2 is online on g0.current

define all have the configuration $hash ready
	for n in all: $n gets CONFIG_READY hash=$hash
	wait 1s
define a change is prepared: all have the configuration 0xbeef ready
define the change is given up: all have the configuration 0 ready

story a pause uses the normal stop order, and the groups resume on the same node (C7)
	started; request GROUP_MOVE of g0 to n1; wait 1s; both are on n1; clear n_stopped
	a change is prepared; n0 requests GROUP_PAUSE of g0 -> ACCEPTED; wait 1min
	the follower has stopped first; n1 sees g0 blocked by CONFIG_CHANGE
	the change is given up; both are on n1
	# The change is abandoned while the leader's stop still waits for the follower.
	set stuck[n1]={r3}
	a change is prepared; n0 requests GROUP_PAUSE of g0 -> ACCEPTED; wait 1s; n1 runs r0 r1
	set stuck[n1]={}; the change is given up; wait 1min; both are on n1

# ---- while the follower stops ----

story a later start command cancels the follower's stop (G17)
	started; set slow[n0]={r2}
	request GROUP_STOP of g0 -> ACCEPTED; n1.g1.desired.owner = nobody
	request GROUP_START of g0 -> ACCEPTED; g0 is online on n0; n1.g1.desired.owner = n0
	r2 succeeds on n0; wait 1s; both are on n0
	n_stopped = 2 # only the follower's resources were stopped

story a cancelled move leaves the leader running if it has not stopped yet (G17)
	started; set slow[n0]={r2}
	request GROUP_MOVE of g0 to n2 -> ACCEPTED; g0 is online on n0
	request GROUP_MOVE of g0 to n0 -> ACCEPTED; request GROUP_MOVE of g0 to n0 -> NOTHING_TO_DO
	r2 succeeds on n0; wait 1s; both are on n0; n_stopped = 2

story a move command survives the loss of the coordinator
	started; request GROUP_MOVE of g0 to n1; wait 1s; both are on n1; set slow[n1]={r2}
	request GROUP_MOVE of g0 to n2 -> ACCEPTED; n1.g0.waits_for = g1; n1 runs r0
	kill n0; wait 1s; r2 succeeds on n1; wait 1s; both are on n2

story colocated groups stay if the target of their move is lost
	started; set slow[n0]={r2}; request GROUP_MOVE of g0 to n2 -> ACCEPTED
	kill n2; wait 1s; r2 succeeds on n0; wait 1s; both are on n0

# ---- automatic placement ----

story colocated groups fail over and fail back together
	colocated groups; give g0 failback=yes; start all
	power off n0; wait 1s; both are on n1; clear n_stopped
	boot n0; wait 2s; both are on n0; the follower has stopped first
	# After a command has moved one of the colocated groups, none of the groups fails back.
	request GROUP_MOVE of g1 to n1; wait 3s; both are on n1

story colocated groups use a common node, and without one only the leader runs
	colocated groups; give g0 nodes=[n1,n2]; give g1 nodes=[n0,n2]
	boot all; wait 2s; both are on n2 # n2 is the only common node, although g0 prefers n1
	request GROUP_MOVE of g0 to n1 -> COLOCATION; request GROUP_MOVE of g0 -> NO_TARGET
	power off n2; wait 1s; g0 is online on n1; g1 is not online
	boot n2; wait 2s; both are on n2

story the leader is not moved around for a follower that an exclusion blocks
	colocated groups; configure n_exclusions=1 exclusions[0].absolute=yes exclusions[0].groups[0]={g0,g1}
	boot all; wait 5s; g0 is online on n0; g1 is not online; n_stopped = 0

story a failing follower moves the leader along while another node is available
	started; set broken[n0]={r2} broken[n1]={r2}
	r2 ends on n0; wait 3s; both are on n2 # the groups try n1 first, where r2 fails too
	# No other node is left, so the healthy group stays.
	set broken[n2]={r2}; r2 ends on n2; wait 3s
	g0 is online on n2; g1 is not online; n1.g1.failed
	# The follower is retried on its current node, without disturbing the leader.
	clear n_stopped; wait 2min; g0 is online on n2
	each i in 0..63: $i >= n_stopped or stopped[$i] >= r2
	set broken[n2]={}; wait 6min; both are on n2

story the follower starts even if a prerequisite was missing beyond its wait timeout
	started; request GROUP_STOP of g1
	for n in all: $n gets PREREQ group=g1 prereq=PREREQ_MISSING
	request GROUP_START of g1; wait 3min; g1 is not online; n0 sees g1 blocked by MISSING
	for n in all: $n gets PREREQ group=g1 prereq=PREREQ_OK
	wait 2s; both are on n0

# ---- mandatory monitors ----

define colocated groups with a gate for $g: colocated groups; add monitor m0 with gate=yes gated_group=$g; boot all
define the gate opens: wait 500ms; m0 reports NORMAL on all; wait 2s; both are on n0

story a leader banned by a monitor is healthy, so its followers stop first (M8)
	colocated groups with a gate for g0; the gate opens; clear n_stopped
	m0 reports ERROR on n0; wait 2s; both are on n1; the follower has stopped first

story the follower starts even if a monitor banned it beyond its wait timeout
	colocated groups with a gate for g1; the gate opens
	m0 reports ERROR on all; wait 3min
	g0 is online on n0; g1 is not online; n0 sees g1 blocked by MONITOR_ERROR
	m0 reports NORMAL on all; wait 2s; both are on n0

# pytest: slow
story a monitor that fails wherever the follower runs moves the leader with backoff
	colocated groups with a gate for g1; let end = (now.us + 10min); let at = n0; let moves = 0
	m0 reports NORMAL on all; wait 1s
	while now.us < end
		if g0.state = GROUP_ONLINE and g0.current != at
			let at = g0.current; let moves = (moves + 1)
		for n in all
			let status = MONITOR_NORMAL
			if g1 is online on $n: let status = MONITOR_ERROR
			$n gets MONITOR monitor=m0 status=status text="no answer"
		wait 1s
	moves between 1 7

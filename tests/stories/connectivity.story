# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Nodes report whether they reach the arbiter (rules A22 to A24) and whether they can get a lease
# (L20, L21). The timing is that of `holdfast setup`. Heartbeats use a separate network.
include tests/stories/connectivity.h
include tests/stories/predict.h

define $time pass: call run_with_pings $time
define start $count nodes with $settings...
	cluster of $count
	configure interval_us=48ms timeout_us=240ms lease_us=288ms lease_margin_us=14ms $settings
	boot all; 2s pass; g0 on n0; clear events; clear n_stopped
define a pair: start 2 nodes with arbiter=yes
define a pair with failback: start 2 nodes with arbiter=yes g0.failback=yes
define three nodes with an arbiter: start 3 nodes with pings_arbiter=yes

define $nodes... lose|loses the arbiter: for n in $nodes: set ping_loss[$n]=100
define $nodes... reach|reaches the arbiter: for n in $nodes: set ping_loss[$n]=0
condition all see $n as $reach
	each m in all: $m.$n.connectivity.arbiter = ARBITER_REACH_$reach
condition nothing has moved: n_stopped = 0 and g0 on n0

# ---- the arbiter ----

story the group moves to the node that reaches the arbiter, and stays there (A23, A24)
	a pair; each n in all: all see $n as GOOD
	n0 loses the arbiter; 320ms pass; all see n0 as LOST; nothing has moved
	400ms pass; g0 on n1; g0.desired.cause = CAUSE_LINK; g0.unmet_prereq[n0] = PREREQ_NO_LINK
	event PREREQUISITE_UNMET once; last PREREQUISITE_UNMET has origin n0
	last[EVENT_PREREQUISITE_UNMET].arg[1] between 480ms 720ms
	n0 reaches the arbiter; 1s pass; all see n0 as UNSTABLE; g0.unmet_prereq[n0] = PREREQ_NO_LINK
	1200ms pass; all see n0 as GOOD; g0.unmet_prereq[n0] = PREREQ_OK; event PREREQUISITE_MET once
	g0 on n1; n1 loses the arbiter; 720ms pass; g0 on n0

story a standby that does not reach the arbiter is not a move target (A24)
	a pair; n1 loses the arbiter; 1s pass; nothing has moved
	each n in all: $n.g0.unmet_prereq[n1] = PREREQ_NO_LINK
	n0 submits GROUP_MOVE of g0 to n1; 200ms pass; reply UNMET_PREREQ; nothing has moved

# The two nodes notice the beginning and the end of the failure at different times.
story nothing moves when the arbiter fails for both nodes (A23)
	for first,second in n0,n1 n1,n0: for skew in 0ms 80ms 160ms
		a pair; $first loses the arbiter; $skew pass; $second loses the arbiter; 3s pass
		$second reaches the arbiter; 1200ms pass; $first reaches the arbiter; 3s pass
		nothing has moved; no event PREREQUISITE_UNMET

story short interruptions of the owner move nothing, however often (A23)
	a pair
	for time in 1..10: n0 loses the arbiter; 360ms pass; n0 reaches the arbiter; 120ms pass
	nothing has moved

story a node that loses many pings attracts no group (A22)
	a pair; set ping_loss[n1]=30; 200ms pass; all see n1 as UNSTABLE
	n0.n1.connectivity.loss_percent = 30
	set ping_loss[n1]=16; n0 loses the arbiter; 2s pass; nothing has moved
	set ping_loss[n1]=10; 1s pass; g0 on n1

story a stalled node neither blames its network nor counts as reaching the arbiter (A22, A23)
	start 2 nodes with arbiter=yes timeout_us=1s lease_us=1200ms
	freeze n0; 800ms pass; thaw n0; n0 loses the arbiter; 400ms pass
	n0.n0.connectivity.arbiter = ARBITER_REACH_UNKNOWN
	800ms pass; all see n0 as LOST

story a port that flaps loses the group once, also with failback (A24)
	a pair with failback; n0 loses the arbiter; 1s pass; g0 on n1; clear n_stopped
	for time in 1..5: n0 reaches the arbiter; 1500ms pass; n0 loses the arbiter; 1s pass
	n1 loses the arbiter; 3s pass; n1 reaches the arbiter; 3s pass; n_stopped = 0
	n0 reaches the arbiter; 3s pass; g0 on n0

story a group that cannot move is reachable again with the first reply (A24)
	start 2 nodes with arbiter=yes g0.n_nodes=1
	n0 loses the arbiter; 1s pass; g0.unmet_prereq[n0] = PREREQ_NO_LINK
	n0 reaches the arbiter; 80ms pass; g0.unmet_prereq[n0] = PREREQ_OK; nothing has moved

story a report that ends without a reply says so (A24)
	start 2 nodes with arbiter=yes g0.n_nodes=1
	n0 loses the arbiter; 1s pass; n0 reaches the arbiter; 80ms pass
	event PREREQUISITE_MET; last[EVENT_PREREQUISITE_MET].arg[2] = 0
	3s pass; n0 loses the arbiter; 1s pass; n1 loses the arbiter; 1s pass
	g0.unmet_prereq[n0] = PREREQ_OK; last[EVENT_PREREQUISITE_MET].arg[2] = 1

story with three nodes, the node that reaches the arbiter gets the group (A23)
	three nodes with an arbiter; n0 n1 n2 lose the arbiter; 5s pass
	n0 n1 n2 reach the arbiter; 3s pass; nothing has moved
	n0 loses the arbiter; 400ms pass; n1 loses the arbiter; 1200ms pass; nothing has moved
	800ms pass; g0 on n2; event GROUP_PLACED once

story a witness that reaches the arbiter shows nothing about the other nodes (A23)
	cluster of 3 with 1 witness; configure pings_arbiter=yes; boot all; 1s pass
	n0 n1 lose the arbiter; 3s pass; g0 on n0; no event PREREQUISITE_UNMET

# ---- full queues ----

define the queue of $n fills to $time: call fill_queue $n $time
define the queue of $n drains: set queue_us[$n]=0

story a member whose grants arrive too late loses its group to a node with a lease (L21)
	for count,vote in 2,yes 3,no 5,no: for delay in 300ms 400ms 800ms
		start $count nodes with arbiter=$vote
		the queue of n0 fills to $delay; (500ms + 4 * $delay) pass; g0 on n1
		no event NODE_UNREACHABLE; n1.n0.state = PEER_MEMBER
		each n in all: $n.n0.lacks_lease and $n.n0.connectivity.delay_ms = ($delay / 1ms)
		n1.n0.delay_us >= $delay; event LEASE_STARVED once; last LEASE_STARVED has origin n0
		clear n_stopped; 3s pass; the queue of n0 drains; 4s pass
		n_stopped = 0; g0 on n1; n0 is leased; event LEASE_STARVED_END once

story a starved node is passed over, and a move to it is refused (L21)
	start 5 nodes with arbiter=no; the queue of n1 fills to 400ms; 2s pass; nothing has moved
	n0 submits GROUP_MOVE of g0 to n1; 200ms pass; reply UNMET_PREREQ
	n0 submits NODE_STOP on n0; 4s pass; g0 on n2

story a group does not fail back to a node whose queue keeps filling (L21)
	start 3 nodes with g0.failback=yes; the queue of n0 fills to 400ms; 2s pass; g0 on n1
	clear n_stopped
	for time in 1..3: the queue of n0 drains; 800ms pass; the queue of n0 fills to 400ms; 1s pass
	n_stopped = 0; the queue of n0 drains; 4s pass; g0 on n0

# Each lease expires just after it has begun, and a new view follows.
story a delay that lets a lease continue can be too long for a new one (L20, L7)
	for delay in 140ms..280ms/20ms
		start 3 nodes with arbiter=no; the queue of n0 fills to 300ms
		set queue_us[n0]=$delay; 2s pass; g0 on n1; n1.n0.connectivity.starved
		clear n_stopped; 3s pass; n_stopped = 0

story a delay that a lease covers moves nothing (L20)
	start 3 nodes with arbiter=no; the queue of n0 fills to 160ms; 3s pass; n1.n0.delay_us = 0
	nothing has moved; no event LEASE_STARVED

# ---- predictions (G95) ----

story without the arbiter, a pair survives a clean stop but no crash (A12)
	a pair; predict(LOSS_CRASH, n0).node = n1; predict(LOSS_CLEAN_STOP, n0).risk = RISK_NONE
	n0 n1 lose the arbiter; 1s pass; predict(LOSS_CLEAN_STOP, n1).node = n0
	each n in all: predict(LOSS_CRASH, $n).outage = OUTAGE_NO_TIEBREAKER

story a standby with a bad connection to the arbiter is a risk, or no standby at all
	a pair; set ping_loss[n1]=30; 200ms pass; predict(LOSS_CLEAN_STOP, n0).risk = RISK_WEAK_ARBITER
	n1 loses the arbiter; 1s pass; predict(LOSS_CLEAN_STOP, n0).outage = OUTAGE_NO_LINK

story the vote of a starved node does not keep a lease (L21)
	start 3 nodes with arbiter=no; the queue of n1 fills to 400ms; 2s pass
	predict(LOSS_CRASH, n1).node = n0; predict(LOSS_CRASH, n2).outage = OUTAGE_NO_MAJORITY
	power off n2; 400ms pass; not n0 is leased

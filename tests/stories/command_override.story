# SPDX-License-Identifier: GPL-3.0-or-later
# A later command overrides an earlier one, even while a stop hangs (rule G17).
use monitors

define stops may take $limit
	two plain groups
	for r in r0..r3: give $r stop_timeout_us=$limit
	start all; clear n_stopped
# The stop of r1 on n0 never completes.
define r1 hangs, and stops may take $limit: stops may take $limit; set slow[n0]={r1}

story a start command cancels a node shutdown that is in progress
	r1 hangs, and stops may take 30min; let life = n0.incarnation
	n1 requests NODE_SHUTDOWN for n0 -> ACCEPTED; wait 1s; n0.mode = NODE_MODE_STOPPING
	n0 runs r0; n1 runs r2 # the other group has failed over
	n1 requests NODE_START for n0 -> ACCEPTED; n0.mode = NODE_MODE_ONLINE
	n0.incarnation = life; event NODE_STOP_CANCELLED once; n1.g0.desired.owner = n0
	n1 requests NODE_START for n0 -> NOTHING_TO_DO
	r1 succeeds on n0; wait 1s # the hung stop finally succeeds
	n0.mode = NODE_MODE_ONLINE; n0 runs r0 r1; power[n0] = FINAL_NONE
	n_stopped = 3 # both resources of g1 were stopped, but of g0 only r1
	# Now the stop is the later command.
	set slow[n0]={}; n1 requests NODE_STOP for n0 -> ACCEPTED
	wait 1s; n0.mode = NODE_MODE_STOPPED

story a start command cancels a cluster stop that is in progress
	r1 hangs, and stops may take 30min
	n1 requests CLUSTER_STOP -> ACCEPTED; wait 1s; n0.mode = NODE_MODE_STOPPING
	n2 requests CLUSTER_START -> ACCEPTED; wait 1s; each n in all: $n.mode = NODE_MODE_ONLINE
	some n in all: $n runs r2
	n1.g0.desired.owner = n0

story a group start waits for a hung stop until its timeout, and then proceeds
	r1 hangs, and stops may take 1min; n1 requests GROUP_STOP of g0 -> ACCEPTED
	n1 requests GROUP_START of g0 -> ACCEPTED; n1.g0.desired.owner = n0
	clear starts; wait 30s; starts = 0
	wait 31s; n1.g0.state = GROUP_ONLINE; starts = 1; n0 runs r0
	n_stopped = 1 # no other resource was stopped, and none twice

story a resource start waits for a hung stop until its timeout, and then proceeds
	r1 hangs, and stops may take 1min; n1 requests RESOURCE_STOP of r1 -> ACCEPTED
	n1 requests RESOURCE_START of r1 -> ACCEPTED
	clear starts; wait 61s; n1.g0.state = GROUP_ONLINE; starts = 1

story a command that names another node waits for the stop
	r1 hangs, and stops may take 30min
	n1 requests GROUP_MOVE of g0 to n2 -> ACCEPTED; wait 2min; n1.g0.desired.owner = nobody
	r1 succeeds on n0; wait 1s; g0 on n2

story a group whose stop has failed starts again where it is, and only there
	stops may take 30min; set stuck[n0]={r1}
	n1 requests GROUP_STOP of g0; n1.g0.state = GROUP_STOP_FAILED
	n1 requests GROUP_START of g0 -> ACCEPTED; n1.g0.state = GROUP_ONLINE
	# The failed stop still blocks a start on any other node (Q4).
	n1 requests GROUP_MOVE of g0 to n2; n1.g0.state = GROUP_STOP_FAILED; not n2 runs r0

story a group that failed to stop on two nodes is not placed until one has stopped it
	stops may take 30min; n0 requests GROUP_MOVE of g0 to n1; set stuck[n0]={r1} stuck[n1]={r1}
	kill n1; within 1s g0 on n0; boot n1; wait 1s
	n0 requests GROUP_STOP of g0; clear starts
	n0 requests GROUP_START of g0 -> ACCEPTED; wait 1s; n0.g0.desired.owner = nobody; starts = 0
	set stuck[n1]={}; wait 1min; n0.g0.desired.owner = n0; n0.g0.state = GROUP_ONLINE

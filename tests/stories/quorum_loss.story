# SPDX-License-Identifier: GPL-3.0-or-later
# on_quorum_loss (rule W5): the action that a node takes in addition to stopping its groups when it
# loses its lease.

define three nodes that take $action
	cluster of 3; configure quorum_loss=FINAL_$action
	boot all; within 500ms g0 on n0; wait 100ms; clear events
define restart with a long lease
	configure lease_us=400ms; boot all; within 2s g0 on n0; wait 500ms

condition $n acts: power[$n] != FINAL_NONE

story a reboot waits until the groups have stopped
	three nodes that take REBOOT; set slow[n0]={r1}; isolate n0; wait 100ms
	event LEASE_EXPIRED once; event QUORUM_LOSS once
	last QUORUM_LOSS has node n0; last QUORUM_LOSS has arg[0] FINAL_REBOOT
	event FINAL_ACTION once; no event FINAL_SUPPRESSED
	wait 500ms; not n0 acts
	set slow[n0]={}; r1 succeeds on n0; within 200ms n0 acts
	power[n0] = FINAL_REBOOT; n0 runs none of r0 r1; g0 on n1
	event QUORUM_LOSS once # only n0 logs the quorum loss, and only once

story a shutdown does not wait for a stop that has failed
	three nodes that take SHUTDOWN; set stuck[n0]={r1}
	isolate n0; within 500ms n0 acts; power[n0] = FINAL_SHUTDOWN; n0 runs r1

story actions that reset the machine do not wait
	for action in PANIC WATCHDOG_RESET BMC_RESET BMC_OFF BMC_CYCLE BMC_NMI WATCHDOG_PANIC
		three nodes that take $action; set slow[n0]={r0,r1}
		isolate n0; within 200ms n0 acts; power[n0] = FINAL_$action; n0 runs r1
		event LEASE_EXPIRED once; (now.us - last[EVENT_LEASE_EXPIRED].at.us) < 1ms

story a stopped cluster service returns by `node start`, and can lose its lease again
	three nodes that take STOP_SERVICE
	isolate n0; within 500ms n0.mode = NODE_MODE_STOPPED; wait 200ms
	# The stopped node does not rejoin by itself.
	reconnect n0; wait 500ms; n0.mode = NODE_MODE_STOPPED
	not n0 acts; g0 on n1
	n1 requests NODE_START for n0; n0.mode = NODE_MODE_ONLINE
	isolate n0; wait 500ms; event QUORUM_LOSS 2 times; n0.mode = NODE_MODE_STOPPED

story exclusion from a new view counts as quorum loss even before the lease expires (L6)
	three nodes that take PANIC; restart with a long lease; clear events
	cut n0 to n1; cut n0 to n2; within 300ms n0 acts
	event LEASE_REFUSED once; no event LEASE_EXPIRED; event QUORUM_LOSS once
	wait 300ms; event QUORUM_LOSS once # the action is not repeated while quorum stays lost

story the action is taken even if no other node is healthy, as F2 covers only recovery
	three nodes that take REBOOT; restart with a long lease
	kill n1 n2; within 1s n0 acts; no event FINAL_SUPPRESSED

story stopping the groups always happens, and does not count as an action
	for action in NONE CONTINUE STOP_GROUP
		three nodes that take $action; isolate n0; wait 500ms
		event LEASE_EXPIRED once; no event QUORUM_LOSS FINAL_ACTION
		reconnect n0; wait 500ms; n0.mode = NODE_MODE_ONLINE; not n0 acts

story a node that is leaving takes no action when it loses its lease
	three nodes that take PANIC; n1 leaves; set slow[n0]={r1}; n0 leaves; wait 50ms
	isolate n0; wait 500ms; n0.mode = NODE_MODE_STOPPING; event LEASE_EXPIRED
	r1 succeeds on n0; wait 500ms; n0 is down; not n0 acts; not n1 acts

story a suspended cluster takes no action, but the groups are still stopped (O1)
	three nodes that take PANIC; n0 submits CLUSTER_SUSPEND; wait 200ms; reply ACCEPTED
	isolate n0; wait 500ms; event LEASE_EXPIRED once; no event QUORUM_LOSS
	not n0 acts; n0 runs none of r0 r1

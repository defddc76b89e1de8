# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# The owner of a group loses all paths to its disk (docs/design/disk-paths.md, rules E21 to E23).
use groups

define the owner $n loses its disk: $n gets STORAGE group=g0 access=STORAGE_LOST silent_us=0
define a path answers on $n: $n gets STORAGE group=g0 access=STORAGE_RECOVERING silent_us=0
define the owner $n has its disk again: $n gets STORAGE group=g0 access=STORAGE_AVAILABLE
define the standby $n loses its disk: $n gets PREREQ group=g0 prereq=PREREQ_MISSING text="x"
define the standby $n has its disk again: $n gets PREREQ group=g0 prereq=PREREQ_OK
define a pair [with $settings...=failback=no]
	two groups on 3 nodes with 1 witness; give g0 $settings; start all; wait 1s
	g0 is online on n0; clear events
condition nothing was stopped: no event RESOURCE_STOPPING

story the owner hands over to a node with a path, and is eligible again once it has one
	a pair; n0 gets STORAGE group=g0 access=STORAGE_LOST silent_us=1s
	wait 7s; nothing was stopped; g0.unmet_prereq[n0] = PREREQ_MISSING
	wait 2s; g0 is online on n1; g1 is online on n0; event STORAGE_HANDOVER once
	g0.desired.cause = CAUSE_LINK; g0.desired.failovers = 0; no event STORAGE_WAIT
	the owner n0 has its disk again; wait 1s; g0.failed_on = {}
	request GROUP_MOVE of g0 to n0 -> ACCEPTED; wait 1s; g0 is online on n0

story lost paths do not use up the failover limit
	a pair with failover_limit=1
	for from,to in n0,n1 n1,n0 n0,n1
		the owner $from loses its disk; wait 10s; g0 is online on $to
		the owner $from has its disk again; wait 1s

story a short path loss only pauses I/O
	a pair
	for time in 1..3: the owner n0 loses its disk; wait 8s; the owner n0 has its disk again
	wait 2s; nothing was stopped

# The standby notices the outage after the owner does, and logs in to the array again before the
# owner does.
story a restart of the array only pauses I/O
	a pair; the owner n0 loses its disk; wait 6s; the standby n1 loses its disk; wait 14s
	event STORAGE_WAIT once; the standby n1 has its disk again; wait 20s
	the owner n0 has its disk again; wait 15s; nothing was stopped; g0 is online on n0

story the group moves when only the standby gets its paths back
	a pair; the standby n1 loses its disk; the owner n0 loses its disk; wait 12s
	the standby n1 has its disk again; wait 29s; nothing was stopped
	wait 2s; g0 is online on n1

story a standby whose paths flap is skipped, and does not block a third node
	two groups on 3 nodes; start all; wait 1s; clear events
	the standby n2 loses its disk; the owner n0 loses its disk
	for time in 1..4
		the standby n1 loses its disk; wait 1s; the standby n1 has its disk again; wait 10s
	nothing was stopped; the standby n1 loses its disk; the standby n2 has its disk again
	wait 31s; g0 is online on n2

story a path that answers again gets time to be reinstated, but only once
	a pair; the owner n0 loses its disk; wait 5s; a path answers on n0; wait 10s
	the owner n0 loses its disk; a path answers on n0; wait 4s; nothing was stopped
	wait 2s; g0 is online on n1

story a resource that fails during the pause is restarted only when the disk is back
	a pair; the standby n1 loses its disk; wait 500ms; the owner n0 loses its disk
	n0 gets RESOURCE_LOST resource=r0; wait 12s; nothing was stopped
	the owner n0 has its disk again; wait 1s; g0 is online on n0

story a resource that fails before the handover is not restarted locally
	a pair; the owner n0 loses its disk; n0 gets RESOURCE_LOST resource=r0
	wait 8s; nothing was stopped; wait 2s; g0 is online on n1

story a monitor restarts nothing during the pause
	two groups on 3 nodes with 1 witness
	add monitor m0 with nodes={n0,n1} recovery=RECOVER_GROUP target=g0 restarts=3
	start all; clear events; the owner n0 loses its disk
	n0 gets MONITOR monitor=m0 status=MONITOR_ERROR; wait 5s
	the owner n0 has its disk again; wait 1s; nothing was stopped

story a group with manual failover waits for its disk
	a pair with failover_manual=yes; the owner n0 loses its disk; wait 12s
	nothing was stopped; event STORAGE_WAIT once

story a stop that fails keeps the group from the other node
	a pair; set stuck[n0]={r0}; the owner n0 loses its disk; wait 12s
	event STORAGE_HANDOVER once; n1.r0 = RESOURCE_OFFLINE

story the timeout ratio extends the wait for a path, until the ratio ends (R7)
	a pair; n0 requests RATIO_SET with ratio=10 value=60s; wait 1s
	the owner n0 loses its disk; wait 50s; nothing was stopped
	wait 15s; g0 is online on n1

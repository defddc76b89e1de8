# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# The placement of groups after a node failure or their own failure (rules G8 to G11, G20).
use groups

define started with $settings...: two groups on 3 nodes; give g0 $settings; start all

# ---- G8 ----

story a group with manual failover waits for a command when its node is lost
	started with failover_manual=yes; g0 is online on n0; g1 is online on n0
	power off n0; wait 1s; g1 is online on n1
	g0 is not online; g0 is blocked by MANUAL; event GROUP_BLOCKED once
	# The group stays blocked even when its previous node returns.
	boot n0; wait 1s; g0 is blocked by MANUAL
	request GROUP_START of g0 -> ACCEPTED; g0 is online on n0; g0 is blocked by NONE
	request NODE_STOP for n0; g0 is online on n1 # a graceful leave is not a failure

story a group with manual failover also waits after its own failure, until a cold start
	started with failover_manual=yes
	r1 is lost on n0; wait 1s; g0 is not online; g0 is blocked by MANUAL
	power off all; wait 1s; start all; wait 1s; g0 is online on n0

# ---- G9 ----

story a group with failback returns to its first node
	started with failback=yes; power off n0; wait 1s; g0 is online on n1
	boot n0; wait 1s; g0 is online on n0; g0.desired.cause = CAUSE_FAILBACK
	g1 is online on n1 # g1 has no failback, so it stays
	# A group stays on the node to which a command has moved it.
	request GROUP_MOVE of g0 to n2 -> ACCEPTED; wait 1s; g0 is online on n2
	power off n2; wait 1s; g0 is online on n0

story a failback avoids a node on which the group recently failed
	two groups on 3 nodes; give g0 failback=yes failover_limit=2 failover_window_us=10s
	configure failure_expiry_us=6s; set broken[n0]={r1}
	start all; g0 is online on n1; let before = starts
	wait 2s; g0 is online on n1; starts = before # the group does not try n0 again yet
	wait 5s; g0.failed_on = {}; starts = before # the failure mark has expired, but the failover still counts
	# Once the failover count has expired too, the group tries n0 once more.
	wait 4s; g0 is online on n1; starts = (before + 4)
	wait 30s; g0 is online on n1 # the failed failback does not exhaust the failover limit

story a failback waits while an absent node is not confirmed down
	two groups on 4 nodes; configure takeover=TAKEOVER_FENCE
	give g0 failback=yes; give n1 votes=3; start all
	request NODE_STOP for n0; g0 is online on n1
	power off n3; wait 1s; g0 is online on n1
	request NODE_START for n0; wait 3s; reply ACCEPTED; g0 is online on n1
	n0 gets FENCED node=n3 incarnation=n3.incarnation; wait 1s; g0 is online on n0

# ---- G10 ----

story a group at its failover limit waits for a retry or a command
	started with failover_limit=1 failover_window_us=3s
	r1 is lost on n0; wait 1s; g0 is online on n1; g0.desired.failovers = 1
	r1 is lost on n1; wait 1s; g0 is not online; g0 is blocked by LIMIT
	event GROUP_FAILOVER_LIMIT once; event GROUP_RETRY_WAIT once; g0.retry_us between 8s 10s
	wait 7s; g0 is blocked by LIMIT
	request GROUP_START of g0 -> ACCEPTED; g0 is online on n0; g0.desired.failovers = 0

story a failover counts only within its window, and only if the group itself failed
	started with failover_limit=1 failover_window_us=10s
	r1 is lost on n0; wait 12s; g0 is online on n1; g0.desired.failovers = 0
	power off n1; wait 1s; g0 is online on n2; g0.desired.failovers = 0

# ---- G20 ----

define nothing is tried until shortly before the time
	let before = seen[EVENT_RESOURCE_START_FAILED]
	wait (g0.retry_us - 500ms); event RESOURCE_START_FAILED before times

story a group that starts nowhere is retried with backoff until the cause is gone
	two groups on 3 nodes; for n in all: set broken[$n]={r1}
	start all; wait 1s; g0.failed; event GROUP_RETRY_WAIT once
	nothing is tried until shortly before the time
	wait 2s # one attempt on each node
	(seen[EVENT_RESOURCE_START_FAILED] - before) between 3 4
	last GROUP_RETRY_WAIT has arg[0] 20s
	nothing is tried until shortly before the time
	clear broken; wait 3s; g0.state = GROUP_ONLINE; not g0.failed; g0.retry_us = 0

# r0 opens a device, such as a LUKS mapping, that r1 needs to have opened again.
story a new attempt restarts the layers below a failed disk
	two groups on 3 nodes; give r1 failovers=0 purpose=PURPOSE_STORAGE; set broken[n0]={r1}
	give r0 address=no purpose=PURPOSE_STORAGE
	start all; wait 1s; g0.failed; n0 runs r0; clear broken n_stopped
	within 11s g0.state = GROUP_ONLINE
	n_stopped = 2; stopped[0] = r1; stopped[1] = r0; n0 runs r0 r1 r2

story an immediate retry of a start leaves the dependencies running
	two groups on 3 nodes; give r1 failovers=0 start_retries=2; set broken[n0]={r1}
	start all; wait 1s; event RESOURCE_START_FAILED 3 times; n_stopped = 2; n0 runs r0

story a new attempt restarts nothing that is healthy on the node that has taken over
	two groups on 3 nodes; configure failure_expiry_us=5s; set broken[n0]={r1}
	start all; g0 is online on n1; clear n_stopped; wait 20s; g0.failed_on = {}; n_stopped = 0

define a bad second passes
	if g0.state = GROUP_ONLINE: let there = g0.current; r1 is lost on there
	wait 1s
define a bad minute passes
	let before = starts; let seconds = 0
	while seconds < 60: a bad second passes; let seconds = (seconds + 1)
	let its_starts = (starts - before)

story a group that fails shortly after each start is retried with backoff and not abandoned
	two groups on 3 nodes; start all
	a bad minute passes; its_starts between 6 60; let at_first = its_starts
	for minute in 2..4: a bad minute passes
	its_starts < (at_first / 2)
	wait 300s; g0.state = GROUP_ONLINE # recovered: the backoff is reset
	for second in 1..10: if g0.retry_us = 0: a bad second passes
	last GROUP_RETRY_WAIT has arg[0] 10s

story a start that fails for a while is retried whichever node tries last
	for first in n0 n1
		cluster of 3 with 1 witness; start all; request GROUP_MOVE of g0 to $first
		set broken[n0]={r1} broken[n1]={r1} slow_start[n0]={r1} slow_start[n1]={r1}
		r1 ends on $first; wait 1s; r1 fails on $first; wait 1s; r1 fails on (1 - $first)
		wait 2s; g0.failed; clear broken slow_start; within 10s g0.state = GROUP_ONLINE

# ---- G20a ----

# The service r1 depends on the address r0. The exporter r2 starts nowhere.
define a broken exporter with $settings...
	cluster of 3 with 1 witness; give r1 purpose=PURPOSE_SERVICE
	add resource r2 like r1 with $settings; set broken[n0]={r2} broken[n1]={r2}

story the retries of a broken resource neither stop nor move a sound service
	for setting in n_deps=0 deps=[r0] deps=[r1]
		a broken exporter with $setting; start all; clear events
		during 35s n1 runs r0 r1 and g0.partly_failed
		event RESOURCE_START_FAILED 2 times; event RESOURCE_STOPPING 2 times
		event GROUP_RETRY_WAIT 2 times
		clear broken; within 40s g0 is online on n1; event RESOURCE_STOPPING 3 times

story a resource that dies after each retry does not move a sound service
	a broken exporter with deps=[r1]; start all; clear broken seen
	within 10s g0 is online on n1; r2 is lost on n1; wait 1s; no event GROUP_STOPPING
	# After a lasting recovery, a failure is a new one.
	within 20s g0 is online on n1; wait 11s; r2 is lost on n1; within 1s g0 is online on n0

story a group counts as partly failed during a slow retry too
	a broken exporter with deps=[r1]; start all; set slow_start[n1]={r2}
	within 10s n1.r2 = RESOURCE_STARTING; during 100ms g0.partly_failed

story a sound service is still recovered beside a broken resource
	a broken exporter with n_deps=0
	add monitor m0 with active_resource=r1 recovery=RECOVER_RESOURCE target=r1 restarts=1
	start all; r1 ends on n1; within 100ms n1 runs r1
	m0 reports ERROR on n1; wait 100ms; event MONITOR_RESTART once; n1 runs r1
	wait 35s; power off n1; within 1s n0 runs r0 r1

story a command moves a partly failed group to a node that was repaired
	a broken exporter with deps=[r1]; start all; wait 11s; clear broken[n0]
	request GROUP_MOVE of g0 -> ACCEPTED; g0 is online on n0

story a group without a sound service tries the other nodes in each attempt
	a broken exporter with n_deps=0 purpose=PURPOSE_AUXILIARY; set broken[n0]={r1} broken[n1]={r1}
	start all; g0.failed; not g0.partly_failed; clear broken[n0]; within 11s g0 is online on n0

story the failover limit does not stop a sound service
	cluster of 3; give r1 purpose=PURPOSE_SERVICE; add resource r2 like r1
	give g0 failover_limit=1; for n in all: set broken[$n]={r2}
	start all; n1 runs r0 r1

story the retry of a disk spares a layer that a sound service uses
	a broken exporter with deps=[r0] purpose=PURPOSE_STORAGE
	give r0 address=no purpose=PURPOSE_STORAGE; start all; clear events
	wait 11s; event RESOURCE_STOPPING once

# ---- G11 ----

define they exclude each other with $absolute
	configure n_exclusions=1 exclusions[0].groups[0]={g0,g1} exclusions[0].$absolute

story groups with an absolute exclusion never share a node
	two groups on 3 nodes with 1 witness; they exclude each other with absolute=yes
	start all; g0 is online on n0; g1 is online on n1
	request GROUP_MOVE of g1 to n0 -> EXCLUDED; request GROUP_MOVE of g1 -> NO_TARGET
	power off n1; wait 1s; g0 is online on n0
	g1 is not online; g1 is blocked by EXCLUDED; event GROUP_BLOCKED once
	request GROUP_STOP of g0; g1 is online on n0 # the excluding group is gone
	request GROUP_START of g0 -> ACCEPTED; g0 is not online; g0 is blocked by EXCLUDED
	boot n1; wait 1s; g0 is online on n1; g1 is online on n0

story a group whose stop failed may still run, so its exclusion still applies
	two groups on 3 nodes; they exclude each other with absolute=yes; start all
	set stuck[n0]={r0}; request GROUP_STOP of g0; g0.state = GROUP_STOP_FAILED
	request GROUP_MOVE of g1 to n0 -> EXCLUDED
	power off n1; wait 1s; g1 is online on n2

story groups with a normal exclusion share a node rather than stay down
	two groups on 3 nodes with 1 witness; they exclude each other with absolute=no
	start all; g0 is online on n0; g1 is online on n1
	power off n1; wait 1s; g0 is online on n0; g1 is online on n0

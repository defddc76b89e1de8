# SPDX-License-Identifier: GPL-3.0-or-later
# Commands for single resources, ordering between groups, and cluster-wide commands (rules G12, G13,
# O1, O3).
use groups

define started: two groups on 3 nodes; start all

# ---- G7a ----

define a second address: cluster of 3; add resource r2 like r0
define g0 begins a slow move: start all; set slow[n0]={r1}; request GROUP_MOVE of g0 to n1 -> ACCEPTED

story a service stops before an address on which it does not depend
	a second address; g0 begins a slow move; during 100ms n0 runs r0 r2
	r1 succeeds on n0; within 1s n1 runs r0 r1 r2

story the loss of the lease ends the wait of an address for a service
	a second address; g0 begins a slow move; n0 runs r2
	isolate n0; within 2s not n0 runs r2; n0.r1 = RESOURCE_STOPPING

story an address does not wait for a service that uses no address
	a second address; give r1 n_deps=0; g0 begins a slow move; n0 runs none of r0 r2

story an address that depends on the service stops before it
	cluster of 3; add resource r2 like r0 with deps=[r1]; g0 begins a slow move
	not n0 runs r2; n0 runs r0; r1 succeeds on n0; within 1s n1 runs r0 r1 r2

story addresses that depend on different services do not wait for each other
	cluster of 3; add resource r2 like r1; add resource r3 like r0 with deps=[r1]
	add resource r4 like r0 with deps=[r2]; start all
	request GROUP_MOVE of g0 to n1 -> ACCEPTED; within 1s n1 runs r0 r1 r2 r3 r4

story the stop of a single address does not wait for a service
	a second address; start all; request RESOURCE_STOP of r2 -> ACCEPTED
	not n0 runs r2; n0 runs r0 r1

# ---- G12 ----

story a resource stops with its dependents and starts with its dependencies
	started; clear n_stopped
	request RESOURCE_STOP of r0 -> ACCEPTED
	n_stopped = 2; stopped[0] = r1; stopped[1] = r0; g0.desired.stopped[0] = {r0,r1}
	g0 is online on n0 # the group stays online although all its resources are stopped
	request RESOURCE_STOP of r0 -> NOTHING_TO_DO
	# The resources stay stopped after a move.
	request GROUP_MOVE of g0 to n1 -> ACCEPTED; g0 is online on n1; n1 runs none of r0 r1
	request RESOURCE_START of r1 -> ACCEPTED; g0 is online on n1; n1 runs r0 r1
	request RESOURCE_START of r1 -> NOTHING_TO_DO
	# Only the dependent resource stops. A group start restarts it on the same node.
	request RESOURCE_STOP of r1 -> ACCEPTED; n1 runs r0; not n1 runs r1
	request GROUP_START of g0 -> ACCEPTED; n1 runs r0 r1
	no event GROUP_FAILED
	request RESOURCE_STOP of r4 -> BAD_TARGET

define $n stops $r for a restart: $n requests RESOURCE_STOP of $r with value=VALUE_RESTART -> ACCEPTED

story the coordinator completes a resource restart whose node has died (G49)
	started; n0 stops r0 for a restart; n0 runs none of r0 r1
	power off n0; within 3s n1 runs r0 r1; event RESOURCE_RESTART_RESUMED once

story the coordinator completes a resource restart whose start command never comes (G49)
	started; n2 stops r0 for a restart; wait 9s; n0 runs none of r0 r1
	within 2s n0 runs r0 r1; event RESOURCE_RESTART_RESUMED once

story the coordinator notices the end of its own stop for a restart (G49)
	started; set slow[n0]={r0}; n0 stops r0 for a restart; r0 succeeds on n0
	within 11s n0 runs r0 r1

story the coordinator starts the dependents if a restart ends after the first start (G49)
	started; n2 stops r0 for a restart; n2 requests RESOURCE_START of r0 -> ACCEPTED
	not n0 runs r1; power off n2; within 3s n0 runs r0 r1

story a resource restart survives a reboot of all nodes (G49)
	started; n2 stops r0 for a restart; power off all; boot all; within 5s n0 runs r0 r1

story an abandoned restart does not start a resource that was stopped before it (G49)
	started; request RESOURCE_STOP of r1 -> ACCEPTED; n2 stops r0 for a restart
	within 11s n0 runs r0; during 12s not n0 runs r1

story a stop command cancels a resource restart (G49)
	started; n2 stops r0 for a restart; request RESOURCE_STOP of r0 -> ACCEPTED
	during 12s n0 runs none of r0 r1; no event RESOURCE_RESTART_RESUMED

story an abandoned resource restart waits for the end of maintenance mode (G49)
	started; n2 stops r0 for a restart; request CLUSTER_SUSPEND -> ACCEPTED
	during 12s n0 runs none of r0 r1
	request CLUSTER_RESUME -> ACCEPTED; within 11s n0 runs r0 r1

story one resource of a stopped group is started
	two groups on 3 nodes; give g0 autostart=no; start all
	g0.desired.target_state = TARGET_OFFLINE
	request RESOURCE_STOP of r0 -> NOTHING_TO_DO
	request RESOURCE_START of r0 -> ACCEPTED; g0 is online on n0; n0 runs r0; not n0 runs r1
	request GROUP_START of g0 -> ACCEPTED; n0 runs r0 r1

define $kind brings g0 to $n
	request $kind of g0 to $n -> ACCEPTED; g0 is online on $n; last GROUP_PLACED has group g0

story the event names the node that had the group until then
	started
	for from,to in n0,n1 n1,n2 n2,n0
		GROUP_MOVE brings g0 to $to; last GROUP_PLACED has arg[1] $from
	request GROUP_STOP of g0 -> ACCEPTED
	GROUP_START brings g0 to n1; last GROUP_PLACED has arg[1] nobody

story an address that is handed over is not probed for duplicates again (G29)
	started; not proven[n0]
	for n in n1 n2: GROUP_MOVE brings g0 to $n; proven[$n]
	request RESOURCE_STOP of r1 -> ACCEPTED; request RESOURCE_START of r1 -> ACCEPTED
	n2 runs r1; not proven[n2]
	# While the group was stopped, another host may have taken the address.
	request GROUP_STOP of g0 -> ACCEPTED; GROUP_START brings g0 to n1; not proven[n1]

story a failed start does not show that the address is free
	two groups on 3 nodes; set fail_start[n0]=yes; start all
	g0 is online on n1; not proven[n1]

story stopped resources are persisted by name (P5)
	started; request RESOURCE_STOP of r3 -> ACCEPTED
	power off all; wait 1s
	# The first group is removed, and the second one gains a resource at the front.
	configure n_groups=1 g0=config.g1 n_resources=3 r1=config.r2 r2=config.r3
	clear config.r0; give r0 name="new" start_timeout_us=1s stop_timeout_us=1s
	give r1 group=g0; give r2 group=g0 deps=[r1]
	start all; wait 1s
	g0 is online on n0; g0.desired.stopped[0] = {r2}; n0 runs r0 r1; not n0 runs r2

story a failed stop is never followed by a start elsewhere without a down confirmation
	started; set stuck[n0]={r1}
	request RESOURCE_STOP of r1 -> ACCEPTED; n0.r1 = RESOURCE_STOP_FAILED
	g0 is online on n0; n0 runs r0 # the rest of the group keeps running
	isolate n0; wait 2s; g0 nowhere; n1.g0.may_run_on = n0
	n1.g1.current = n1 # for the other group, lease expiry is enough
	power off n0; n1 gets FENCED node=n0 incarnation=n0.incarnation
	wait 1s; g0 is online on n1

# ---- G13 ----

define g1 waits for g0 [with $settings...]
	two groups on 3 nodes; give g0 autostart=no
	give g1 start_after=[g0] start_wait_us=10s $settings; start all

story a group waits for another one
	g1 waits for g0; g1 is blocked by WAIT; g1.waits_for = g0; event GROUP_WAITING once
	request GROUP_START of g0 -> ACCEPTED
	g0 is online on n0; g1 is online on n0; g1.waits_for = UINT16_MAX
	# A failover also waits, because the first group can no longer start.
	set broken[n1]={r0} broken[n2]={r0}; power off n0; wait 2s; g1 is blocked by WAIT

story a group whose wait has timed out stays down until a command
	g1 waits for g0; wait 11s
	g1 is blocked by WAIT_FAILED; g1.waits_for = g0; event GROUP_WAIT_TIMEOUT once
	request GROUP_START of g0; wait 1s; g1 is not online; g1 is blocked by WAIT_FAILED
	request GROUP_START of g1 -> ACCEPTED; g1 is online on n0

story a group can be configured to start after its wait has timed out
	g1 waits for g0 with start_wait_continue=yes
	wait 8s; g1 is not online
	wait 3s; g1 is online on n0; event GROUP_WAIT_TIMEOUT once

story a group can wait for another group on the same node
	two groups on 3 nodes; give g0 nodes=[n1,n2]
	give g1 start_after=[g0] start_same_node=yes start_wait_us=100s
	start all; g0 is online on n1; g1 is online on n1
	power off n1; wait 1s; g0 is online on n2; g1 is online on n2

# The stop of g1 does not succeed for a while.
define at a stop of $occasion g0 waits $time for g1
	two groups on 3 nodes
	give g0 stop_after=[g1] stop_wait_when=STOP_WAIT_$occasion stop_wait_us=$time
	start all; set stuck[n0]={r3}
define stop both: request GROUP_STOP of g1; request GROUP_STOP of g0

story a stop waits for another group
	at a stop of GROUP g0 waits 60s for g1
	stop both; reply ACCEPTED
	g0.desired.target_state = TARGET_OFFLINE; g0.waits_for = g1; g0 is online on n0
	set stuck[n0]={}; wait 31s # wait until the failed stop is retried
	n0 runs none of r0..r3

story a stop does not wait for ever
	at a stop of GROUP g0 waits 10s for g1; stop both
	request GROUP_START of g0 -> ACCEPTED; g0 is online on n0 # the stop is reversed on the same node
	request GROUP_STOP of g0; wait 8s; g0 is online on n0
	wait 3s; n0 runs none of r0 r1; event GROUP_WAIT_TIMEOUT once

story a stop waits only for the configured kinds of stop
	at a stop of CLUSTER g0 waits 60s for g1; stop both; n0 runs none of r0 r1

story lease expiry ignores the stop order
	at a stop of GROUP g0 waits 60s for g1; stop both; n0 runs r0
	isolate n0; wait 200ms; n0 runs none of r0 r1

story a node stop follows the stop order
	at a stop of NODE g0 waits 60s for g1
	request NODE_STOP for n0; g0 is online on n0
	set stuck[n0]={}; wait 31s; g0 is online on n1; g1 is online on n1

# ---- O1, O3 ----

story a restart reports its own duration, not the time since the group was placed
	started; wait 10s; let before = seen[EVENT_GROUP_ONLINE]
	r1 is lost on n0; wait 1s
	seen[EVENT_GROUP_ONLINE] > before; last[EVENT_GROUP_ONLINE].arg[1] < 1s

story while the cluster is suspended nothing is restarted, moved or started
	two groups on 3 nodes; give r1 stop_final=FINAL_PANIC; give g1 failback=yes; start all
	request CLUSTER_SUSPEND -> ACCEPTED; r1 is lost on n0; wait 5s
	g0.current = n0; n0 runs r0; not n0 runs r1; no event GROUP_FAILED
	request GROUP_START of g0 -> SUSPENDED; request RESOURCE_START of r1 -> SUSPENDED
	# Once the cluster resumes, the lost resource is restarted.
	request CLUSTER_RESUME -> ACCEPTED; wait 1s; n0 runs r1
	r1 is lost on n0; g0 is online on n1 # a further failure causes a failover
	request CLUSTER_SUSPEND; power off n0; wait 1s
	g1 is not online; g1 is blocked by SUSPENDED
	request CLUSTER_RESUME; wait 1s; g1 is online on n1
	# A suspended cluster does not fail back either.
	request CLUSTER_SUSPEND; boot n0; wait 2s; g1 is online on n1
	# Suspension disables final actions, but not the safety rules.
	set stuck[n1]={r1}; isolate n1; wait 1s
	n1 runs none of r2 r3; power[n1] = FINAL_NONE

define two groups with long waits: two groups on 3 nodes; for r in r0..r3: give $r stop_timeout_us=60s

story in a cluster stop, idle nodes keep granting the lease to a node that is still stopping
	two groups with long waits
	give g0 stop_after=[g1] stop_wait_when=STOP_WAIT_CLUSTER stop_wait_us=60s
	start all; set slow[n0]={r3}
	request CLUSTER_STOP -> ACCEPTED; wait 3s
	n0 runs r0 r1; no event AGENT_STOPPED; n0 is leased
	set slow[n0]={}; r3 succeeds on n0; wait 1s
	n0 runs none of r0 r1 r2; event AGENT_STOPPED 3 times; no event LEASE_EXPIRED VIEW_LOST
	event GROUP_PLACED 2 times # no group has moved

story a node that stops waits for another one only if that needs its vote
	two groups with long waits; start all; set slow[n0]={r3}
	request NODE_STOP for n0; set force=yes; request NODE_STOP for n2; no event AGENT_STOPPED
	set slow[n0]={}; r3 succeeds on n0; wait 1s; event AGENT_STOPPED 2 times
	started; request NODE_STOP for n2; event AGENT_STOPPED once; g0 is online on n0

story a stop mark returns to a node that once started with another name for the resource (N1, P5)
	two groups on 3 nodes; give r1 name="old"; start all
	request RESOURCE_STOP of r1 -> ACCEPTED; for n in all: power off $n
	give r1 name="new"; boot n2; wait 1s; power off n2; give r1 name="old"; boot all
	within 5s n2.g0.state = GROUP_ONLINE; n2.g0.desired.stopped[0] = n0.g0.desired.stopped[0]
	n0.g0.state = GROUP_ONLINE; n0.r1 = RESOURCE_OFFLINE

# ---- delayed failback (G9) ----

define n0 returns while a failback is delayed by 3s
	two groups on 3 nodes; give g0 failback=yes failback_delay_us=3s; start all
	power off n0; within 1s g0 on n1; wait 4s; boot n0

story a failback waits for its delay, each time
	n0 returns while a failback is delayed by 3s; during 3s g0 on n1; within 1s g0 on n0
	power off n0; within 1s g0 on n1; boot n0; during 3s g0 on n1; within 1s g0 on n0

story the delay starts again if the preferred node fails or lacks a prerequisite
	n0 returns while a failback is delayed by 3s; wait 2s
	power off n0; wait 200ms; boot n0; during 2s g0 on n1
	n0 gets PREREQ group=g0 prereq=PREREQ_MISSING; wait 200ms
	n0 gets PREREQ group=g0 prereq=PREREQ_OK
	during 3s g0 on n1; within 1s g0 on n0

story a failover does not wait for the delay
	n0 returns while a failback is delayed by 3s; wait 1s; power off n1; within 500ms g0 on n0

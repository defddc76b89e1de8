# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Unmanaged resources, which run although no daemon has started them (rule G22). r1 is such a
# resource, and r0 is an address or a disk.
use monitors

define $n probes $r: $n gets UNMANAGED resource=$r unmanaged=UNMANAGED_PROBING text="why"
define $n finds $r $state: $n gets UNMANAGED resource=$r unmanaged=UNMANAGED_$state text="why"
define $n does not find $r: $n finds $r NONE

define at their start the nodes find $a $b $c
	cluster of 3
	for n,state in n0,$a n1,$b n2,$c: $n probes r1; $n finds r1 $state
define nothing is found, and g0 starts
	at their start the nodes find NONE NONE NONE; within 10s g0 on n0
define r0 is a disk: cluster of 3; give r0 address=no

define g0 loses n1 after $suspend and its service needs $recheck
	cluster of 3; give r1 recheck=RECHECK_$recheck; boot all; within 10s g0 on n0
	n0 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; within 1s g0 on n1
	n0 requests $suspend of g0 -> ACCEPTED
	isolate n1; wait 2s; reconnect n1; wait 3s; g0 nowhere; clear events

story after maintenance, a group waits for the probes of all nodes and returns to its node (G37)
	for suspend,resume in CLUSTER_SUSPEND,CLUSTER_RESUME GROUP_SUSPEND,GROUP_RESUME
		g0 loses n1 after $suspend and its service needs PROBE
		n0 requests $resume of g0 -> ACCEPTED; n0 does not find r1; n1 finds r1 RUNNING
		during 2s g0 nowhere; n2 does not find r1; within 1s g0 on n1

define n1 has just rebooted during the $suspend of its group
	cluster of 3; give r1 recheck=RECHECK_PROBE; boot all; within 10s g0 on n0
	n0 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; within 1s g0 on n1
	n0 requests $suspend of g0 -> ACCEPTED
	power off n1; wait 2s; boot n1; within 100ms n0.n1.state != PEER_UNREACHABLE

story the end of maintenance waits for a node that is joining, where the service may run (G37)
	for suspend,resume in CLUSTER_SUSPEND,CLUSTER_RESUME GROUP_SUSPEND,GROUP_RESUME
		n1 has just rebooted during the $suspend of its group
		n0 submits $resume of g0; wait 5ms; n0 does not find r1; n2 does not find r1
		wait 200ms; reply ACCEPTED; n0 does not find r1; n2 does not find r1
		during 1s g0 nowhere; n1 finds r1 RUNNING; within 1s g0 on n1

story the end of maintenance does not wait long for a node that cannot join (G37)
	n1 has just rebooted during the CLUSTER_SUSPEND of its group; set lose[n0][n1]=yes
	n0 submits CLUSTER_RESUME; wait 300ms; n0.cluster.desired.mode != CLUSTER_SUSPENDED

story after maintenance, a resource without a probe is stopped before its group starts (G37)
	g0 loses n1 after CLUSTER_SUSPEND and its service needs STOP; set stuck[n2]={r1}
	n0 requests CLUSTER_RESUME -> ACCEPTED; during 2s g0 nowhere
	set stuck[n2]={}; within 31s g0 on n1

story the duration of a stop after maintenance excludes the time before it
	g0 loses n1 after CLUSTER_SUSPEND and its service needs STOP
	n0 requests CLUSTER_RESUME -> ACCEPTED; within 2s g0 on n1
	event GROUP_OFFLINE; last[EVENT_GROUP_OFFLINE].arg[1] < 1s

story after maintenance, no stop runs beside a group that has kept its node (G37)
	cluster of 3; give r1 recheck=RECHECK_STOP; boot all; within 10s g0 on n0; wait 1s; clear events
	n0 requests CLUSTER_SUSPEND -> ACCEPTED; n0 requests CLUSTER_RESUME -> ACCEPTED
	wait 1s; no event RESOURCE_STOPPING

define r1 was stopped by hand on n0 and needs $recheck
	cluster of 3; give r1 recheck=RECHECK_$recheck; boot all; within 10s g0 on n0
	n0 requests CLUSTER_SUSPEND -> ACCEPTED; n0 gets RESOURCE_LOST resource=r1 text="exited"
	wait 1s; clear starts

story after maintenance, the owner restarts a service only when other copies have stopped (G37)
	r1 was stopped by hand on n0 and needs PROBE; set slow[n1]={r1}
	n0 requests CLUSTER_RESUME -> ACCEPTED; n2 does not find r1; during 1s starts = 0
	n1 finds r1 RUNNING; during 300ms starts = 0
	r1 succeeds on n1; within 1s n0.r1 = RESOURCE_ONLINE

story after maintenance, a lost service without a probe is first stopped on the standbys (G37)
	r1 was stopped by hand on n0 and needs STOP; set slow[n1]={r1}
	n0 requests CLUSTER_RESUME -> ACCEPTED; during 300ms starts = 0
	r1 succeeds on n1; within 1s n0.r1 = RESOURCE_ONLINE

story after maintenance, the owner does not mount a disk that another node uses (G37)
	r1 was stopped by hand on n0 and needs PROBE; n1 finds r1 DISK_IN_USE
	n0 requests CLUSTER_RESUME -> ACCEPTED; n2 does not find r1; during 2s starts = 0
	n1 does not find r1; within 1s n0.r1 = RESOURCE_ONLINE

story the end of the owner's node maintenance makes the standbys probe (G37)
	cluster of 3; give r1 recheck=RECHECK_PROBE; boot all; within 10s g0 on n0
	n0 requests NODE_SUSPEND for n0 -> ACCEPTED; n0 gets RESOURCE_LOST resource=r1 text="exited"
	clear starts; n0 requests NODE_RESUME for n0 -> ACCEPTED; during 2s starts = 0
	n1 does not find r1; n2 does not find r1; within 1s n0.r1 = RESOURCE_ONLINE

story a standby in its own maintenance is checked when the owner acts again (G37)
	for recheck in PROBE STOP
		r1 was stopped by hand on n0 and needs $recheck; set slow[n1]={r1}
		n0 requests NODE_SUSPEND for n1 -> ACCEPTED; n0 requests CLUSTER_RESUME -> ACCEPTED
		n2 does not find r1; n1 finds r1 RUNNING; during 200ms starts = 0
		r1 succeeds on n1; within 1s n0.r1 = RESOURCE_ONLINE

story a stop command that cannot run after maintenance is run when it can (G37a)
	r1 was stopped by hand on n0 and needs STOP; n1 gets PREREQ group=g0 prereq=PREREQ_MISSING
	n0 requests CLUSTER_RESUME -> ACCEPTED; n1 does not find r1; during 2s starts = 0
	event RESOURCE_UNKNOWN once; set slow[n1]={r1}; n1 gets PREREQ group=g0 prereq=PREREQ_OK
	during 300ms starts = 0; r1 succeeds on n1; within 1s n0.r1 = RESOURCE_ONLINE

story stopping the node releases a group whose stop command cannot run there (G37a)
	r1 was stopped by hand on n0 and needs STOP; n1 gets PREREQ group=g0 prereq=PREREQ_MISSING
	n0 requests CLUSTER_RESUME -> ACCEPTED; starts = 0
	n0 requests NODE_STOP for n1 -> ACCEPTED; within 1s n0.r1 = RESOURCE_ONLINE

story a missing program does not hold back a group that ran throughout maintenance (G37a)
	cluster of 3; give r1 recheck=RECHECK_STOP; boot all; within 10s g0 on n0
	n1 gets PREREQ group=g0 prereq=PREREQ_MISSING; n0 requests CLUSTER_SUSPEND -> ACCEPTED
	n0 requests CLUSTER_RESUME -> ACCEPTED; power off n0; within 1s g0 on n2

story the owner does not stop a lost service before the standbys are checked (G37)
	r1 was stopped by hand on n0 and needs PROBE; clear n_stopped
	n0 requests CLUSTER_RESUME -> ACCEPTED; n2 does not find r1; during 2s n_stopped = 0
	n1 does not find r1; within 1s n0.r1 = RESOURCE_ONLINE

story a monitor does not stop a service before the standbys are checked (G37)
	two plain groups; add check m0 of r1; give r1 recheck=RECHECK_PROBE; start all
	n0 requests CLUSTER_SUSPEND -> ACCEPTED; n0 requests CLUSTER_RESUME -> ACCEPTED
	m0 finds an error on n0; no event MONITOR_RESTART
	n1 does not find r1; n2 does not find r1; wait 1s
	m0 finds an error on n0; event MONITOR_RESTART once

define the stop of r1 fails on n1 after maintenance, and r0 is a $purpose
	cluster of 3; give r0 address=no purpose=PURPOSE_$purpose recheck=RECHECK_PROBE
	give r1 recheck=RECHECK_STOP stop_final=FINAL_REBOOT; boot all; within 10s g0 on n0
	n0 requests CLUSTER_SUSPEND -> ACCEPTED; n0 gets RESOURCE_LOST resource=r1 text="exited"
	wait 1s; set stuck[n1]={r1}; n0 requests CLUSTER_RESUME -> ACCEPTED; n2 does not find r0

story a failed stop after maintenance is repeated, and takes no final action (G37b)
	the stop of r1 fails on n1 after maintenance, and r0 is a SERVICE; n1 does not find r0
	during 40s n0.r1 = RESOURCE_START_FAILED; n1.r1 = RESOURCE_UNKNOWN
	event RESOURCE_STOP_FAILED 2 times; no event FINAL_ACTION
	set stuck[n1]={}; within 31s n0.r1 = RESOURCE_ONLINE

story a start command repeats that stop at once (G37b)
	the stop of r1 fails on n1 after maintenance, and r0 is a SERVICE; n1 does not find r0
	set stuck[n1]={}; n0 requests GROUP_START of g0; within 1s n0.r1 = RESOURCE_ONLINE

story stopping the node releases a group whose stop command fails there (G37b)
	the stop of r1 fails on n1 after maintenance, and r0 is a SERVICE; n1 does not find r0
	n0 requests NODE_STOP for n1 -> ACCEPTED; within 1s n0.r1 = RESOURCE_ONLINE
	wait 40s; event RESOURCE_STOP_FAILED once

story a stop command need not work on a node without the service's disk (G37b)
	the stop of r1 fails on n1 after maintenance, and r0 is a STORAGE
	during 1s n0.r1 = RESOURCE_START_FAILED
	n1 does not find r0; within 1s n0.r1 = RESOURCE_ONLINE; no event RESOURCE_STOP_FAILED

story a stop command must work on a node that uses the service's disk (G37b)
	the stop of r1 fails on n1 after maintenance, and r0 is a STORAGE; n1 finds r0 DISK_IN_USE
	during 1s n0.r1 = RESOURCE_START_FAILED; n1.r1 = RESOURCE_UNKNOWN
	n1 does not find r0; within 31s n0.r1 = RESOURCE_ONLINE

story a failed probe holds the group back until a probe succeeds (G22b)
	cluster of 3; n2 probes r1; n2 finds r1 PROBE_FAILED; during 10s g0 nowhere
	n2 probes r1; n2 finds r1 PROBE_FAILED; event RESOURCE_UNKNOWN once
	n2.r1 = RESOURCE_UNKNOWN
	n2 does not find r1; within 1s g0 on n0; n2.r1 = RESOURCE_OFFLINE

story a failed probe on a standby does not stop the group (G22b)
	nothing is found, and g0 starts; n1 probes r1; n1 finds r1 PROBE_FAILED; during 5s g0 on n0
	n0 requests GROUP_MOVE of g0 to n2 -> UNMET_PREREQ

story the only running instance is adopted
	at their start the nodes find NONE NONE RUNNING; event RESOURCE_FOUND once
	wait 10s; g0 on n2; n_stopped = 0

# The resource runs on all nodes, as if they had booted with its systemd unit enabled.
story the best node adopts its instance, and the group starts after all others have stopped
	at their start the nodes find RUNNING RUNNING RUNNING
	set slow[n2]={r1}; wait 500ms; n_stopped = 2; starts = 0
	r1 succeeds on n2; wait 10s; g0 on n0; n_stopped = 2

story the group is not placed before all nodes have probed it
	for last in n0 n1 # the last node to probe is first the coordinator, then another node
		cluster of 3; $last probes r1; wait 10s; starts = 0
		$last does not find r1; wait 1s; g0 on n0

story a resource that is started by hand on a standby is stopped
	nothing is found, and g0 starts
	n1 finds r1 RUNNING; wait 1s; n_stopped = 1; last RESOURCE_OFFLINE has node n1; g0 on n0
	# In maintenance mode the resource is left alone.
	n0 requests CLUSTER_SUSPEND; n1 finds r1 RUNNING; wait 1s; n_stopped = 1
	n0 requests CLUSTER_RESUME; wait 1s; n_stopped = 2

story a floating IP added by hand is removed, even where the group never runs (G24)
	cluster of 3; give g0 nodes=[n0,n1]; boot all; within 10s g0 on n0
	for n,stops in n1,1 n2,2
		$n gets UNMANAGED resource=r0 unmanaged=UNMANAGED_RUNNING text="10.0.0.100 is on eth0"
		wait 1s; n_stopped = $stops; last RESOURCE_OFFLINE has node $n
	no event GROUP_OFFLINE; g0 on n0

story a stop command applies after a reboot, but not to a resource started by hand later
	nothing is found, and g0 starts; n0 requests GROUP_STOP of g0; wait 1s; clear n_stopped
	n1 probes r1 # as after a state change of the resource's unit
	n1 finds r1 RUNNING; wait 1s; n_stopped = 0
	boot n2; n2 probes r1; n2 finds r1 RUNNING; wait 1s; n_stopped = 1
	# A start command places the group where the resource already runs.
	n0 requests GROUP_START of g0; wait 1s; g0 on n1; n_stopped = 1

# A database that started before its file system was mounted has the wrong data.
story a resource that runs without its dependency is stopped and started again
	r0 is a disk; boot all; n0 finds r1 RUNNING; wait 10s; g0 on n0; n_stopped = 1; starts = 2

story nothing starts while such a resource is stopping, because it may still write by path
	r0 is a disk; give r1 stop_timeout_us=60min; boot all; set slow[n0]={r1}
	n0 finds r1 RUNNING; wait 2min; n_stopped = 1; starts = 0
	set slow[n0]={}; r1 fails on n0; wait 1s; starts = 0 # the start is retried instead of being assumed
	wait 1min; n_stopped = 2; g0 on n0

story a resource and its dependency that both run are kept, however long adoption takes
	r0 is a disk; give r0 start_timeout_us=60min; boot all; set slow_start[n0]={r0}
	n0 finds r0 RUNNING; n0 finds r1 RUNNING; wait 10s; starts = 1
	set slow_start[n0]={}; r0 succeeds on n0; wait 10s; g0 on n0; n_stopped = 0; starts = 2

define r2 depends on r1, which has $settings...
	cluster of 3; add resource r2 like r1 with deps=[r1]; give r1 $settings
define r2 and r1 are restarted in order
	set slow[n0]={r2}; wait 500ms; n_stopped = 1; stopped[0] = r2; n0.r1 != RESOURCE_ONLINE
	r2 succeeds on n0; wait 10s; n0 runs r0 r1 r2; n_stopped = 2; stopped[1] = r1

story the dependents of a resource that runs without its dependency stop first
	r2 depends on r1, which has deps=[r0]; give r0 address=no; boot all
	n0 finds r1 RUNNING; n0 finds r2 RUNNING; r2 and r1 are restarted in order

story an isolated program that was started by hand is restarted on its node (K18)
	r2 depends on r1, which has restart_if_found=yes; boot all
	n0 finds r1 RUNNING; n0 finds r2 RUNNING; r2 and r1 are restarted in order

story such a program is also restarted in a running group, but only when it is to run (K18)
	r2 depends on r1, which has restart_if_found=yes; boot all; within 10s g0 on n0
	n0 requests RESOURCE_STOP of r1 -> ACCEPTED; wait 1s; clear n_stopped
	n0 finds r1 RUNNING; n0 finds r2 RUNNING; during 1s n_stopped = 0; set slow[n0]={r2}
	n0 requests RESOURCE_START of r2 -> ACCEPTED; r2 and r1 are restarted in order

define all have run for $time: r0 is a disk; give g0 nodes=[n2,n1,n0]; boot all; wait $time

# All probes begin together, as after a configuration change, at any time before the first start.
# The coordinator may therefore assign the group to a node before learning that the node is still
# probing.
story probe results may arrive in any order
	let phase = 1ms; all have run for phase
	while starts = 0
		n2 probes r0; n2 probes r1; n2 finds r1 RUNNING; wait 250ms
		n2 finds r0 RUNNING; wait 10s; g0 on n2; n_stopped = 0; starts = 2
		let phase = phase + 1ms; all have run for phase

story a node without quorum leaves an unmanaged resource alone
	at their start the nodes find RUNNING RUNNING RUNNING
	isolate n1; wait 10s; g0 on n0; n_stopped = 1
	reconnect n1; wait 10s; g0 on n0; n_stopped = 2

# ---- a disk of the group is in use outside the cluster (G30) ----

story a disk in use elsewhere blocks moves and starts until it is free again
	nothing is found, and g0 starts
	n1 finds r1 DISK_IN_USE; wait 1s; g0 on n0; n_stopped = 0
	event DISK_IN_USE once; n2.g0.unmet_prereq[n1] = PREREQ_DISK_IN_USE
	n0 requests GROUP_MOVE of g0 to n2; n0 requests GROUP_MOVE of g0
	wait 1s; g0 on n0; n_stopped = 0
	power off n0; wait 10s; g0 nowhere; n2 sees g0 blocked by IN_USE
	n1 probes r1; wait 1s; g0 nowhere # the group is blocked until the probe ends
	n1 does not find r1; wait 1s; g0 on n1
	event DISK_FREE once; n2.g0.unmet_prereq[n1] = PREREQ_OK

story an unreachable node that reported the disk in use still blocks after lease expiry
	cluster of 5; boot all; within 10s g0 on n0
	n1 finds r1 DISK_IN_USE; wait 1s; isolate n1; wait 1s
	power off n0; wait 10s; n2.g0.may_run_on = n1; n2.g0.current = nobody
	reconnect n1; wait 10s; n2.g0.current = nobody
	n1 does not find r1; wait 10s; n2.g0.current != nobody

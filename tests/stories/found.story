# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# What runs though no agent has started it (rule G22). r1 does; r0 is an address, or a disk.
use monitors

define $n looks for $r: $n gets UNMANAGED resource=$r unmanaged=UNMANAGED_PROBING text="why"
define $n finds $r $state: $n gets UNMANAGED resource=$r unmanaged=UNMANAGED_$state text="why"
define $n does not find $r: $n finds $r NONE

define at their start the nodes find $a $b $c
	cluster of 3
	for n,state in n0,$a n1,$b n2,$c: $n looks for r1; $n finds r1 $state
define nothing is found, and g0 starts
	at their start the nodes find NONE NONE NONE; within 10s g0 on n0
define r0 is a disk: cluster of 3; give r0 address=no

story the only copy that runs goes on
	at their start the nodes find NONE NONE RUNNING; event RESOURCE_FOUND once
	wait 10s; g0 on n2; n_stopped = 0

# As after a boot of all, with a unit that is enabled.
story if it runs everywhere, the best node's goes on, the others' go, and only then the group starts
	at their start the nodes find RUNNING RUNNING RUNNING
	set slow[n2]={r1}; wait 500ms; n_stopped = 2; starts = 0
	r1 succeeds on n2; wait 10s; g0 on n0; n_stopped = 2

story nobody is given it before all have looked
	for last in n0 n1 # the coordinator itself, and another one
		cluster of 3; $last looks for r1; wait 10s; starts = 0
		$last does not find r1; wait 1s; g0 on n0

story what is started by hand on a standby is stopped
	nothing is found, and g0 starts
	n1 finds r1 RUNNING; wait 1s; n_stopped = 1; last RESOURCE_OFFLINE has node n1; g0 on n0
	# in maintenance mode that is left alone
	n0 orders CLUSTER_SUSPEND; n1 finds r1 RUNNING; wait 1s; n_stopped = 1
	n0 orders CLUSTER_RESUME; wait 1s; n_stopped = 2

story so is a floating IP that somebody has typed, also where the group never runs (G24)
	cluster of 3; give g0 nodes=[n0,n1]; boot all; within 10s g0 on n0
	for n,stops in n1,1 n2,2
		$n gets UNMANAGED resource=r0 unmanaged=UNMANAGED_RUNNING text="10.0.0.100 is on eth0"
		wait 1s; n_stopped = $stops; last RESOURCE_OFFLINE has node $n
	no event GROUP_OFFLINE; g0 on n0

story an order to stop outlives a boot; what somebody starts after it is his business
	nothing is found, and g0 starts; n0 orders GROUP_STOP of g0; wait 1s; clear n_stopped
	n1 looks for r1 # its unit has changed
	n1 finds r1 RUNNING; wait 1s; n_stopped = 0
	boot n2; n2 looks for r1; n2 finds r1 RUNNING; wait 1s; n_stopped = 1
	# started again, it is where it runs
	n0 orders GROUP_START of g0; wait 1s; g0 on n1; n_stopped = 1

# A database that began before its file system was mounted has the wrong data.
story what runs without what it depends on is stopped and started again
	r0 is a disk; boot all; n0 finds r1 RUNNING; wait 10s; g0 on n0; n_stopped = 1; starts = 2

story nothing else starts while that is being stopped: it may still write by path
	r0 is a disk; give r1 stop_timeout_us=60min; boot all; set slow[n0]={r1}
	n0 finds r1 RUNNING; wait 2min; n_stopped = 1; starts = 0
	set slow[n0]={}; r1 fails on n0; wait 1s; starts = 0 # it is tried again, and not built upon
	wait 1min; n_stopped = 2; g0 on n0

story if both ran, neither is stopped, however long the first one takes to be taken over
	r0 is a disk; give r0 start_timeout_us=60min; boot all; set slow_start[n0]={r0}
	n0 finds r0 RUNNING; n0 finds r1 RUNNING; wait 10s; starts = 1
	set slow_start[n0]={}; r0 succeeds on n0; wait 10s; g0 on n0; n_stopped = 0; starts = 2

define all have run for $time: r0 is a disk; give g0 nodes=[n2,n1,n0]; boot all; wait $time

# All looks begin together, as with a new configuration, at any time before the first start: also
# where the coordinator has given the node the group before it heard that the node looks.
story the answers of looks may come in any order
	let phase = 1ms; all have run for phase
	while starts = 0
		n2 looks for r0; n2 looks for r1; n2 finds r1 RUNNING; wait 250ms
		n2 finds r0 RUNNING; wait 10s; g0 on n2; n_stopped = 0; starts = 2
		let phase = phase + 1ms; all have run for phase

story without a quorum nobody knows where it belongs, and it is left alone
	at their start the nodes find RUNNING RUNNING RUNNING
	isolate n1; wait 10s; g0 on n0; n_stopped = 1
	reconnect n1; wait 10s; g0 on n0; n_stopped = 2

# ---- somebody else uses a disk of it (G30) ----

story the group stays where it runs, goes nowhere else, and starts by itself when that is over
	nothing is found, and g0 starts
	n1 finds r1 DISK_IN_USE; wait 1s; g0 on n0; n_stopped = 0
	event DISK_IN_USE once; n2.g0.unmet_prereq[n1] = PREREQ_DISK_IN_USE
	n0 orders GROUP_MOVE of g0 to n2; n0 orders GROUP_MOVE of g0
	wait 1s; g0 on n0; n_stopped = 0
	power off n0; wait 10s; g0 nowhere; n2 sees g0 blocked by IN_USE
	n1 looks for r1; wait 1s; g0 nowhere # it counts until the answer
	n1 does not find r1; wait 1s; g0 on n1
	event DISK_FREE once; n2.g0.unmet_prereq[n1] = PREREQ_OK

story who told so, and is silent since, may go on to write: the end of its lease ends none of that
	cluster of 5; boot all; within 10s g0 on n0
	n1 finds r1 DISK_IN_USE; wait 1s; isolate n1; wait 1s
	power off n0; wait 10s; n2.g0.may_run_on = n1; n2.g0.current = nobody
	reconnect n1; wait 10s; n2.g0.current = nobody
	n1 does not find r1; wait 10s; n2.g0.current != nobody

# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# A node is about to stop (docs/design/hardware.md, G110).
use groups
use bpf_cluster
use volumes

define the hardware of $nodes... is $state
	for n in $nodes: $n gets HARDWARE state=HARDWARE_$state
define all are sound: the hardware of all is SOUND; wait 100ms; g0 is online on n0; clear events
define a pair [with $settings...=failback=no]
	two groups on 3 nodes with 1 witness; give g0 $settings; start all; wait 1s; all are sound
define a volume
	a volume on 3 nodes with 1 witness
	boot with kernels and a stall timeout of 1s; wait 3s; all are sound
condition nothing was stopped: no event RESOURCE_STOPPING

story all groups leave a failing node, use up no failover, and do not fail back
	a pair with failback=yes; the hardware of n0 is FAILING; wait 1s
	g0 is online on n1; g1 is online on n1; g0.desired.failovers = 0
	event HARDWARE_MOVE 2 times
	for state in SUSPECT RECOVERED: the hardware of n0 is $state; wait 1min; g0 is online on n1
	the hardware of n1 is FAILING; wait 1s; g0 is online on n0

story a doubt about the owner moves nothing
	a pair; for state in UNKNOWN SUSPECT ALARMED: the hardware of n0 is $state; wait 1min
	nothing was stopped

story a group moves only to a node that is known to be sound
	for state in UNKNOWN SUSPECT ALARMED FAILING
		a pair; the hardware of n1 is $state; wait 100ms
		the hardware of n0 is FAILING; wait 1min
		nothing was stopped; the hardware of n1 is SOUND; wait 1s; g0 is online on n1
	a pair; set previous_release[n1]=yes; wait 100ms; the hardware of n0 is FAILING; wait 10s
	nothing was stopped

story a failover prefers a sound node, but takes a failing one rather than none
	two groups on 3 nodes; start all; wait 1s; all are sound
	the hardware of n1 is FAILING; wait 100ms; power off n0; wait 1s; g0 on n2
	a pair; the hardware of n1 is FAILING; wait 100ms; power off n0; wait 1s; g0 on n1

story maintenance mode and manual failover keep a group on a failing node
	a pair with failover_manual=yes; the hardware of n0 is FAILING; wait 10s
	g0 is online on n0; g1 is online on n1
	a pair; request CLUSTER_SUSPEND -> ACCEPTED; the hardware of n0 is FAILING; wait 10s
	nothing was stopped

story replicated data move only to an in-sync replica
	a volume; the hardware of n0 is FAILING; wait 2s; g0 is online on n1
	a volume; the replicas disconnect; wait 100ms; the hardware of n0 is FAILING; wait 1min
	nothing was stopped

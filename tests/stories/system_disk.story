# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# The system disk of a node fails (docs/design/operations.md, G100 and G100a).
use groups
use bpf_cluster
use volumes

define the disk of $nodes... is $state
	for n in $nodes: $n gets SYSTEM_DISK state=SYSTEM_DISK_$state text="/dev/sda1 on /"
define the disk of $n fails: set disk_fails[$n]=yes; the disk of $n is FAILED
define the disk of $n works: set disk_fails[$n]=no; the disk of $n is SOUND
define all are sound: the disk of all is SOUND; wait 100ms; g0 is online on n0; clear events
define a pair [with $settings...=failback=no]
	two groups on 3 nodes with 1 witness; give g0 $settings; start all; wait 1s; all are sound
define a volume [with $settings...=failback=no]
	a volume on 3 nodes with 1 witness; give g0 $settings
	boot with kernels and a stall timeout of 1s; wait 3s; all are sound
condition nothing was stopped: no event RESOURCE_STOPPING

# ---- the move (G100) ----

story all groups leave a failed disk, also that of the coordinator, and use up no failover
	a pair; n0.view.coordinator = n0; the disk of n0 fails; wait 1s
	g0 is online on n1; g1 is online on n1; g0.desired.failovers = 0
	event SYSTEM_DISK_FAILED once; event SYSTEM_DISK_MOVE 2 times
	the disk of n0 works; wait 1min; g0 is online on n1; event SYSTEM_DISK_RECOVERED once
	the disk of n1 fails; wait 1s; g0 is online on n0

story a doubt about the owner's disk moves nothing
	a pair; for state in UNKNOWN SUSPECT: the disk of n0 is $state; wait 1min
	nothing was stopped

story a group moves only to a node whose disk is known to work
	for state in UNKNOWN SUSPECT FAILED
		a pair; the disk of n1 is $state; wait 100ms; the disk of n0 fails; wait 1min
		nothing was stopped; the disk of n1 works; wait 1s; g0 is online on n1

story a group does not move to the previous release, or to a node that cannot run it
	a pair; set previous_release[n1]=yes; wait 100ms; the disk of n0 fails; wait 10s
	nothing was stopped
	a pair; n1 gets PREREQ group=g0 prereq=PREREQ_NO_LINK text="x"; wait 100ms
	the disk of n0 fails; wait 10s; g0 is online on n0

story the failed disk of a standby or a witness stops nothing
	a pair; the disk of n1 fails; the disk of n2 fails; wait 1min; nothing was stopped

story a failover prefers a sound node, but takes a failed disk rather than no node
	two groups on 3 nodes; start all; wait 1s; all are sound
	the disk of n1 fails; wait 100ms; power off n0; wait 1s; g0 on n2
	a pair; the disk of n1 fails; wait 100ms; power off n0; wait 1s; g0 on n1

story maintenance mode and manual failover keep a group on the failed disk
	a pair with failover_manual=yes; the disk of n0 fails; wait 10s
	g0 is online on n0; g1 is online on n1
	a pair; request GROUP_SUSPEND of g0 -> ACCEPTED; the disk of n0 fails; wait 10s
	g0 is online on n0
	a pair; request CLUSTER_SUSPEND -> ACCEPTED; the disk of n0 fails; wait 10s
	nothing was stopped

story a failback waits until the disk is no longer suspect
	a pair with failback=yes; the disk of n0 fails; wait 1min; g0 is online on n1
	set disk_fails[n0]=no; the disk of n0 is SUSPECT; wait 1min; g0 is online on n1
	the disk of n0 works; wait 2s; g0 is online on n0

story a group whose start hangs on the failed disk moves too
	two groups on 3 nodes with 1 witness; give r1 start_timeout_us=10min
	set slow_start[n0]={r1}; start all; wait 1s; the disk of all is SOUND
	n0.r1 = RESOURCE_STARTING; the disk of n0 fails; wait 20s; g0 is online on n1

story replicated data move only to an in-sync replica
	a volume; the disk of n0 fails; wait 2s; g0 is online on n1
	a volume; the replicas disconnect; wait 100ms; the disk of n0 fails; wait 1min
	nothing was stopped

story in manual mode, replicated data stay with a voter that cannot give up its vote
	a volume on 2 nodes; configure manual_mode=yes; boot all; wait 3s; all are sound
	the disk of n0 fails; wait 1min; nothing was stopped; n0 is leased

story in manual mode, a group without replicas moves, and the vote follows when it can
	two groups on 2 nodes; configure manual_mode=yes; start all; wait 2s; all are sound
	the disk of n0 fails; wait 1s; g0 on n1; n0.cluster.desired.voters = {n0}
	the disk of n0 works; wait 3s; g0 on n1; n0.cluster.desired.voters = {n1}

story replicated data stay if the other nodes alone cannot store the record of the volume
	a volume; the disk of n2 fails; wait 100ms; the disk of n0 fails; wait 1min
	nothing was stopped; the disk of n2 works; wait 3s; g0 is online on n1

# ---- the stop fails (G100a) ----

story a group that cannot stop does not start elsewhere
	a pair; set stuck[n0]={r1}; the disk of n0 fails; wait 2min
	n1 runs none of r0 r1; power[n0] = FINAL_NONE; event SYSTEM_DISK_WAIT

story a node that cannot stop a group resets itself if that frees the group
	a pair with reset_action=FINAL_WATCHDOG_RESET; set stuck[n0]={r1}; the disk of n0 fails
	wait 9s; power[n0] = FINAL_NONE; wait 2s; power[n0] = FINAL_WATCHDOG_RESET
	event SYSTEM_DISK_HANDOVER once; n1 runs none of r0 r1

story a failed stop on a working disk causes no reset
	a pair with reset_action=FINAL_WATCHDOG_RESET; set stuck[n0]={r1}
	n0 submits GROUP_MOVE of g0 to n1; wait 2min; power[n0] = FINAL_NONE

story a node does not reset itself while it has a group that must stay
	two groups on 3 nodes with 1 witness; give g0 reset_action=FINAL_WATCHDOG_RESET
	give g1 failover_manual=yes; start all; wait 1s; all are sound
	set stuck[n0]={r1}; the disk of n0 fails; wait 2min; power[n0] = FINAL_NONE

story an isolated group with a volume is released by the lease
	a volume with lease_suffices=yes; set stuck[n0]={r0}; the disk of n0 fails; wait 9s
	n1 runs none of r0 r1; wait 4s; n1 runs r0 r1; not n0 is leased; not n0 writes standalone
	a volume with lease_suffices=no; set stuck[n0]={r0}; the disk of n0 fails; wait 1min
	n1 runs none of r0 r1; n0 is leased

story a unit that may have been started by hand, without isolation, is not released by the lease
	a volume on 3 nodes with 1 witness; give g0 lease_suffices=yes; give r0 start_timeout_us=1min
	set slow_start[n0]={r0} stuck[n0]={r0}; boot with kernels and a stall timeout of 1s; wait 3s
	n0.r0 = RESOURCE_STARTING; the disk of all is SOUND; the disk of n0 fails; wait 2min
	event SYSTEM_DISK_WAIT; no event SYSTEM_DISK_HANDOVER; n0 is leased; n1 runs none of r0 r1

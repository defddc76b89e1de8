# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Commands for nodes and the cluster, and agreement on a configuration (rules N4, O1 to O6, C1, C2).
use requests
include tests/stories/cluster_commands.h

define wait for the reply: wait 3s
condition all are $mode: each n in all: $n is down or $n.mode = NODE_MODE_$mode

# ---- two commands for the same object (N4) ----

# Remembers the revision of the newest command that the node knows for the object. The node's next
# command uses that revision as its precondition.
define $n looks before $kind for $target: let known_$n = newest($n, REQUEST_$kind, $target)
define $n gives $order... -> $answer: $n requests $order with value=known_$n -> $answer

define after $first an unknowing $second is refused and a knowing one is $answer
	started; n0 looks before $first for n1; n2 looks before $second for n1
	n0 gives $first for n1 -> ACCEPTED; n2 gives $second for n1 -> BUSY
	n2 looks before $second for n1; n2 gives $second for n1 -> $answer

story a command is refused if its sender missed the previous one, even a finished one
	after GROUP_MOVE an unknowing GROUP_STOP is refused and a knowing one is ACCEPTED
	after GROUP_STOP an unknowing GROUP_START is refused and a knowing one is ACCEPTED
	after GROUP_STOP an unknowing RESOURCE_START is refused and a knowing one is ACCEPTED
	after RESOURCE_STOP an unknowing RESOURCE_START is refused and a knowing one is RUNS_ELSEWHERE
	after NODE_STOP an unknowing NODE_START is refused and a knowing one is ACCEPTED
	after NODE_STOP an unknowing NODE_REBOOT is refused and a knowing one is ACCEPTED
	after NODE_STOP an unknowing CLUSTER_STOP is refused and a knowing one is ACCEPTED

story commands for different objects are independent
	started; n0 looks before RESOURCE_STOP for n1
	n1 looks before GROUP_MOVE for n1; n2 looks before NODE_STOP for n2
	n0 gives RESOURCE_STOP for n1 -> ACCEPTED
	n1 gives GROUP_MOVE for n1 -> ACCEPTED
	n2 gives NODE_STOP for n2 -> ACCEPTED

define $first... excludes $second...
	for one,other in n0,n1 n1,n2 n2,n0
		started; $one submits $first; $other submits $second; wait 1s
		answered[REPLY_ACCEPTED] = 1; answered[REPLY_BUSY] = 1
define $first... goes along with $second...
	for one,other in n0,n1 n1,n2 n2,n0
		started; $one submits $first; $other submits $second; wait 1s
		answered[REPLY_BUSY] = 0

story of two simultaneous conflicting commands on any nodes, only one is accepted
	GROUP_MOVE to n1 excludes GROUP_MOVE to n2
	GROUP_MOVE to n1 goes along with GROUP_MOVE to n1
	GROUP_MOVE to n1 excludes GROUP_STOP
	RESOURCE_STOP of r0 excludes GROUP_STOP
	RESOURCE_STOP of r0 goes along with RESOURCE_STOP of r1 with group=g0
	NODE_STOP for n0 excludes NODE_REBOOT for n0
	NODE_STOP for n0 goes along with NODE_STOP for n2
	NODE_STOP for n0 excludes CLUSTER_REBOOT
	CLUSTER_SUSPEND goes along with RATIO_SET with ratio=2 value=1s
	RATIO_SET with ratio=2 value=1s excludes RATIO_SET with ratio=3 value=1s

story a start command never moves a running group
	started; n1 requests GROUP_START on n0 -> NOTHING_TO_DO
	n1 requests GROUP_START on n2 -> RUNS_ELSEWHERE; n1 requests RESOURCE_START on n2 -> RUNS_ELSEWHERE
	n1 requests RESOURCE_STOP of r0 -> ACCEPTED
	n1 requests GROUP_START on n2 -> RUNS_ELSEWHERE; n1 requests RESOURCE_START on n2 -> RUNS_ELSEWHERE
	n1.g0.desired.owner = n0; n1 requests GROUP_START on n0 -> ACCEPTED
	n1 requests GROUP_STOP -> ACCEPTED; n1 requests GROUP_START on n2 -> ACCEPTED; g0 on n2

story a node command is visible in the status from acceptance until completion
	started; n0 submits NODE_STOP for n1
	while reply NONE: wait 1ms
	n0.n1.phase != NODE_MODE_ONLINE; wait 1s; n0.n1.phase = NODE_MODE_STOPPED
	n0 submits NODE_START for n1
	while n0.view.members != {n0,n1,n2}
		reply NONE or n0.n1.phase = NODE_MODE_STARTING; wait 1ms
	n0.n1.phase = NODE_MODE_ONLINE

# ---- suspension (O1, O4) ----

define suspended: started; n1 requests CLUSTER_SUSPEND

story each node logs a suspend or resume, and the node that requested it
	started; n2 requests CLUSTER_RESUME -> NOTHING_TO_DO
	n2 requests CLUSTER_SUSPEND -> ACCEPTED; event MAINTENANCE_STARTED 3 times
	last MAINTENANCE_STARTED has node n2; last MAINTENANCE_STARTED has arg[0] n2
	for n in all: $n.cluster.desired.mode = CLUSTER_SUSPENDED
	n0 requests CLUSTER_SUSPEND -> NOTHING_TO_DO
	n1 requests CLUSTER_RESUME -> ACCEPTED
	event MAINTENANCE_ENDED 3 times; last MAINTENANCE_ENDED has node n1

story a suspended cluster refuses commands that would start or stop anything
	suspended
	for kind in GROUP_START GROUP_STOP GROUP_MOVE RESOURCE_START RESOURCE_STOP NODE_STOP \
		NODE_SHUTDOWN NODE_REBOOT CLUSTER_STOP CLUSTER_SHUTDOWN CLUSTER_REBOOT
		n1 requests $kind for n1 -> SUSPENDED
	for kind in NODE_START CLUSTER_START RATIO_RESET: n1 requests $kind for n1 -> NOTHING_TO_DO
	n1 requests CONFIG for n1 -> BAD_VALUE
	g0 on n0; all are ONLINE

story suspension survives coordinator and cluster restarts, and lost groups stay down
	suspended; power off n0; wait 2s; g0 nowhere; n1.g0.blocked = GROUP_BLOCK_SUSPENDED
	boot n0; wait 2s; g0 nowhere # the group stays down although its node is back
	reboot all; wait 5s
	n1.view.members = {n0,n1,n2}; n2.cluster.desired.mode = CLUSTER_SUSPENDED; g0 nowhere
	n2 requests CLUSTER_RESUME -> ACCEPTED; g0 on n0

story a move that began before the suspension completes, but nothing else starts
	for kind,target,goal in GROUP_MOVE,n2,n2 NODE_STOP,n1,n0
		started; set slow[n1]={r1}; n0 requests GROUP_MOVE to n1 -> ACCEPTED
		n0 requests $kind for $target -> ACCEPTED after 100ms
		n0 requests CLUSTER_SUSPEND -> ACCEPTED after 100ms; n1.g0.desired.owner = nobody
		set slow[n1]={}; r1 succeeds on n1; wait 1s; g0 on $goal
		power off $goal; wait 1s; g0 nowhere

story a failed stop during a restart is left alone while suspended, without busy looping
	started; set slow[n0]={r1}; n0 gets RESOURCE_LOST resource=r1
	n1 requests CLUSTER_SUSPEND -> ACCEPTED after 100ms
	r1 fails on n0; set slow[n0]={}; not within 40s spins(n0); n_stopped = 1
	n1 requests CLUSTER_RESUME -> ACCEPTED; g0 on n1

story a node that loses its lease stops its groups even while suspended
	suspended; isolate n0; wait 1s; n0 runs none of r0 r1; g0 nowhere
	reconnect n0; wait 2s; g0 nowhere
	n0 requests CLUSTER_RESUME -> ACCEPTED; g0 on n0

story a daemon can shut down while suspended, and no node takes over
	suspended; n0 leaves; wait 2s; n0 is down; g0 nowhere
	n1 requests CLUSTER_RESUME -> ACCEPTED; g0 on n1

# ---- stopping nodes (O2) ----

story each node is stopped and started from each node
	for at in n0..n2: for target,owner in n0,n1 n1,n0 n2,n0
		started; $at requests NODE_STOP for $target -> ACCEPTED
		$target.mode = NODE_MODE_STOPPED; g0 on $owner
		power[$target] = FINAL_NONE; no event NODE_UNREACHABLE
		$at requests NODE_START for $target -> ACCEPTED; all are ONLINE

story a machine is shut down or rebooted when its groups have stopped
	started; set slow[n0]={r1}; n1 submits NODE_SHUTDOWN for n0; wait 500ms
	n0.mode = NODE_MODE_STOPPING; power[n0] = FINAL_NONE; no event NODE_POWER
	set slow[n0]={}; r1 succeeds on n0; within 1s g0 on n1
	wait 1s; power[n0] = FINAL_SHUTDOWN; reply ACCEPTED
	event NODE_POWER once; last NODE_POWER has arg[0] POWER_SHUTDOWN
	# The machine powers off without fencing or an outage. The command no longer applies once
	# the node has booted again.
	kill n0; wait 1s; g0 on n1
	set power[n0]=FINAL_NONE; boot n0; wait 2s
	n0.mode = NODE_MODE_ONLINE; power[n0] = FINAL_NONE
	# A node that has already stopped can still be rebooted.
	n1 requests NODE_STOP for n2 -> ACCEPTED; n1 requests NODE_STOP for n2 -> NOTHING_TO_DO
	n1 requests NODE_REBOOT for n2 -> ACCEPTED; power[n2] = FINAL_REBOOT
	n1 requests NODE_REBOOT for n9 -> BAD_TARGET

story a node is ineligible as soon as its stop is recorded, before it reports that
	started; freeze n1; wait 5ms; n0 submits NODE_STOP for n1; wait 5ms
	n0 submits GROUP_MOVE; thaw n1; wait 3s
	g0 on n2; starts = 4 # the two resources started on n0 and n2, but never on n1

# ---- the last vote for quorum (O5) ----

define one of three is away: started; power off n2; wait 1s

# A node of version 0.10.0 keeps the others from giving up their votes (V16).
define started with an old node: cluster of 3; set previous_release[n2]=yes; boot all; wait 2s

story a node whose vote keeps groups running is stopped only by force
	started with an old node; power off n2; wait 1s
	for target in n0 n1 # the votes of both the owner and the standby are needed
		for kind in STOP SHUTDOWN REBOOT: n1 requests NODE_$kind for $target -> NEEDED_FOR_QUORUM
	g0 on n0; all are ONLINE
	boot n2; wait 2s; n1 requests NODE_STOP for n1 -> ACCEPTED
	n0 requests NODE_STOP for n2 -> NEEDED_FOR_QUORUM # a node that has left does not count
	set force=yes; n0 requests NODE_STOP for n2 -> ACCEPTED; g0 nowhere

story a node may stop if no group that could keep running is lost
	one of three is away
	n1 requests GROUP_STOP -> ACCEPTED; n1 requests NODE_STOP for n1 -> ACCEPTED
	one of three is away; n1 requests CLUSTER_STOP -> ACCEPTED; all are STOPPED
	# The other nodes could not run the group.
	cluster of 3; give g0 nodes=[n0]; boot all; wait 2s; power off n2; wait 1s
	n1 requests NODE_STOP for n0 -> ACCEPTED; no event VOTERS_REDUCED

story only one of two simultaneous node stops is accepted if quorum needs the other
	for one,other in n0,n1 n1,n2 n2,n0
		started with an old node
		$one submits NODE_STOP for n1; $other submits NODE_REBOOT for n2; wait 2s
		answered[REPLY_ACCEPTED] = 1; answered[REPLY_NEEDED_FOR_QUORUM] = 1; g0 on n0

# ---- the reboot lock (O6) ----

define $n asks for the reboot lock: $n submits NODE_STOP for $n with value=VALUE_REBOOT_LOCK
define $n asks for the reboot lock -> $answer: $n asks for the reboot lock; wait 3s; reply $answer
define $n takes the reboot lock from $holder -> $answer
	$n requests NODE_START for $holder with value=VALUE_REBOOT_LOCK -> $answer

story one of many simultaneous requests gets the reboot lock, until that node returns
	for first in n0..n4
		started on 5 nodes
		for i in 0..4: (($first + $i) % 5) asks for the reboot lock
		wait 2s; answered[REPLY_ACCEPTED] = 1; answered[REPLY_BUSY] = 4
		let holder = nobody
		for n in all: if $n.mode = NODE_MODE_STOPPED: let holder = $n
		holder != nobody; let other = ((holder + 1) % 5); peer_at(other, holder).has_reboot_lock
		power off holder; wait 1s; other asks for the reboot lock -> BUSY
		boot holder; wait 2s; other asks for the reboot lock -> ACCEPTED
		other asks for the reboot lock -> NOTHING_TO_DO

story a node that has returned does not regain the reboot lock when it crashes
	for n in n0 n1
		started on 5 nodes; $n asks for the reboot lock -> ACCEPTED
		power off $n; wait 1s; boot $n; wait 2s
		power off $n; wait 2s; not peer_at(n2, $n).has_reboot_lock
		power off n2; boot n2; wait 2s; not peer_at(n2, $n).has_reboot_lock

story an administrator releases the reboot lock of a node that does not return
	started on 5 nodes; n1 asks for the reboot lock -> ACCEPTED; power off n1; wait 1s
	n2 requests NODE_START for n1 -> TARGET_DOWN; n2 asks for the reboot lock -> BUSY
	n3 takes the reboot lock from n1 -> ACCEPTED; n3 takes the reboot lock from n1 -> TARGET_DOWN
	n2 asks for the reboot lock -> ACCEPTED
	# n2 was still running, so it rejoins.
	n3 takes the reboot lock from n2 -> ACCEPTED; n2.mode = NODE_MODE_ONLINE
	boot n1; wait 2s; all are ONLINE

# ---- the whole cluster (O3) ----

story the cluster is stopped and started from any node, with groups and without
	for groups,stopper,starter in yes,n0,n2 yes,n1,n1 yes,n2,n0 no,n0,n0 no,n1,n1 no,n2,n2
		cluster of 3; if not $groups: configure n_groups=0 n_resources=0
		boot all; wait 2s; let before = starts
		$stopper requests CLUSTER_STOP -> ACCEPTED; all are STOPPED; g0 nowhere
		starts = before # no group has moved
		no event NODE_UNREACHABLE LEASE_EXPIRED; wait 5s; all are STOPPED
		$starter requests CLUSTER_START -> ACCEPTED; all are ONLINE
		if $groups: g0 on n0
		if not $groups: starts = 0
		$starter requests CLUSTER_START -> NOTHING_TO_DO
		# An earlier cluster start command does not restart a node that is stopped
		# afterwards.
		$starter requests NODE_STOP for n2 -> ACCEPTED; wait 5s; n2.mode = NODE_MODE_STOPPED

story when nodes shut down in turn, the last one keeps its lease to stop its groups
	started; set slow[n0]={r1}
	for n in n2 n1 n0: $n leaves; wait (config.timeout_us / 2)
	wait 500ms; no event LEASE_EXPIRED; n0.lease_valid
	set slow[n0]={}; r1 succeeds on n0; wait 2s
	each n in all: $n is down; no event LEASE_EXPIRED

condition all reboot: each n in all: power[$n] = FINAL_REBOOT

story no group moves during a cluster reboot
	started; n1 requests CLUSTER_REBOOT -> ACCEPTED
	all reboot; event NODE_POWER 3 times; starts = 2
	boot all; wait 3s; g0 on n0

# Only the coordinator has the records that tell the other nodes to reboot.
story a cluster reboot reaches all nodes even if the coordinator has nothing to stop
	cluster of 3; give g0 nodes=[n1,n0,n2]; set power_is_quick=yes; boot all; wait 2s; g0 on n1
	n2 submits CLUSTER_REBOOT; wait 2s; all reboot; no event NODE_UNREACHABLE

# ---- agreement on a configuration (C1, C2) ----

define $nodes... prepare|prepares $hash: for n in $nodes: $n has $hash ready; wait 100ms
define $n proposes $hash -> $answer: $n requests CONFIG with value=$hash -> $answer after 500ms
condition no node has applied it: each n in all: applied[$n] = 0
define all but n2 have agreed
	started; all prepare 0xbeef; slow disk on n2; n1 proposes 0xbeef -> NONE

story a configuration is agreed on only if all nodes have prepared the same text
	started; n1 proposes 0 -> BAD_VALUE; n1 proposes 0xbeef -> NOT_READY
	n0 n1 prepare 0xbeef; event CONFIG_READY 2 times; n1 proposes 0xbeef -> NOT_READY
	n2 prepares 0xbef0; n1 proposes 0xbeef -> NOT_READY; no node has applied it
	n2 prepares 0xbeef; n0 prepares 0; n1 proposes 0xbeef -> NOT_READY # one node has lost the configuration again
	n0 prepares 0xbeef; n1 proposes 0xbeef -> ACCEPTED; event CONFIG_AGREED 3 times
	for n in all
		applied[$n] = 1; apply_generation[$n] = 1; apply_hash[$n] = 0xbeef
		$n.cluster.desired.config_generation = 1

story no node applies a configuration before all have the agreement on disk
	all but n2 have agreed; no node has applied it
	quick disk on n2; wait 100ms; reply ACCEPTED; each n in all: applied[$n] = 1

# A node can apply the configuration early if it was without a view for a moment. The others must
# follow, because two halves with different configurations could never form a view again.
story once one node has applied a configuration, the others follow
	all but n2 have agreed
	configure config_hash=0xbeef objects_hash=0xbeef; n1 is reconfigured; wait 100ms
	applied[n0] = 1; applied[n2] = 0 # n2 waits until the record is on its own disk
	quick disk on n2; wait 100ms; applied[n2] = 1

story the change completes if the coordinator dies after replicating it but before replying
	all but n2 have agreed; power off n0; quick disk on n2; wait 2s
	reply ACCEPTED; applied[n1] = 1; applied[n2] = 1

# If an isolated coordinator applied the change, it would permanently run a configuration that the
# cluster never agreed on.
story an isolated coordinator does not apply an unreplicated configuration record
	started; all prepare 0xbeef; isolate n0
	n0 submits CONFIG with value=0xbeef; wait 500ms; not reply ACCEPTED
	wait 2s; applied[n0] = 0
	n1 requests CLUSTER_SUSPEND -> ACCEPTED; reconnect n0; wait 2s
	no node has applied it; each n in all: $n.cluster.desired.config_generation = 0

story a returning node receives the record, and applies it as soon as it has the text
	one of three is away; n0 n1 prepare 0xbeef; n1 proposes 0xbeef -> ACCEPTED
	boot n2; wait 2s; n2.cluster.desired.config_hash = 0xbeef; applied[n2] = 0
	n2 prepares 0xbeef; applied[n2] = 1
	wait 1s; applied[n2] = 1 # the configuration is applied only once
	# A node that has failed to apply the configuration prepares it again and retries.
	n2 prepares 0xbeef; applied[n2] = 2

story generations continue from the configured one if the records on disk were lost
	cluster of 3; configure config_generation=7 config_hash=0xbeee; boot all; wait 2s
	all prepare 0xbeef; n1 proposes 0xbeef -> ACCEPTED; apply_generation[n2] = 8

# ---- a file that was installed without an agreement (C6) ----

define all nodes are off after they have applied 0xbeef
	started; all prepare 0xbeef; n1 proposes 0xbeef -> ACCEPTED
	configure config_generation=1
	for n in all: power off $n; set applied[$n]=0

story a configuration that all nodes have replaced needs a new agreement
	all nodes are off after they have applied 0xbeef
	configure config_hash=0xbef0; boot all; wait 2s
	all prepare 0xbeef; wait 1s; no node has applied it
	n1 proposes 0xbeef -> ACCEPTED; each n in all: apply_generation[$n] = 2

story the agreement stands while a node is absent, or still uses the configuration
	all nodes are off after they have applied 0xbeef
	configure config_hash=0xbef0; boot n0 n1; wait 20s; n0.cluster.desired.config_hash = 0xbeef
	configure config_hash=0xbeef; boot n2; wait 2s; n0.cluster.desired.config_hash = 0xbeef

story the agreement stands if all nodes restart before they have applied it
	started; all prepare 0xbeef; n1 proposes 0xbeef -> ACCEPTED
	for n in all: power off $n; set applied[$n]=0
	boot all; wait 2s; all prepare 0xbeef; each n in all: applied[$n] = 1

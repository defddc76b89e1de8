# SPDX-License-Identifier: GPL-3.0-or-later
# Heartbeat offload: daemons sleep while the cluster is idle (docs/design/kernel.md, rules K19 to K22).
use bpf_cluster
include tests/stories/offload.h

# The heartbeat interval is 10 ms, and the timeout and the lease are 30 ms. n0 runs the group.
define $count nodes that are idle [with an offload interval of $time=250ms]
	cluster of $count; configure lease_us=config.timeout_us offload_interval_us=$time
	boot with kernels and a stall timeout of 5s; settle; clear events; clear sent

story an idle cluster sends few heartbeats, and all nodes keep their leases
	3 nodes that are idle; during 2s n0 holds the group
	idle_nodes() = {n1,n2}; n1 is leased; n2 is leased; events() = 0
	for n in all: sent[$n] between 7 8

story all nodes except the probers sleep, but none does in a large cluster
	for count,asleep in 2,{n1} 3,{n1,n2} 4,{n2,n3} 5,{n2,n3,n4} 9,{}
		$count nodes that are idle; idle_nodes() = $asleep

story the group's owner is the prober
	3 nodes that are idle; n2 submits GROUP_MOVE of g0 to n1; within 10ms g0 on n1
	wait 1s; idle_nodes() = {n0,n2}

define add the time of a failover to $sum
	isolate n0; let since = now.us; within 1s g0 on n1
	event LEASE_EXPIRED once # only the owner's lease
	let $sum = ($sum + now.us - since)

story a failover is as fast with heartbeat offload as without
	let asleep = 0; let awake = 0
	for phase in 0..9ms/1ms
		3 nodes that are idle; wait $phase; add the time of a failover to asleep
		3 nodes that are idle with an offload interval of 0; wait $phase; add the time of a failover to awake
	asleep <= (awake + 10ms) # allow 1 ms for each failover

# The test is repeated with the stall beginning at different points of the heartbeat interval,
# including before the daemon has read the probe replies.
story a prober that stalls keeps its lease and its group
	for phase in 0..10ms/190us
		3 nodes that are idle; wait $phase; freeze n0; during 100ms n0 holds the group
		n1 takes n0 for UNRESPONSIVE; no event NODE_UNREACHABLE LEASE_EXPIRED

# All nodes can pause together on a busy virtualization host.
story idle nodes keep their leases when all nodes pause briefly (K22)
	for phase in 0..9ms/1ms
		3 nodes that are idle; wait $phase; the clock jumps by 18ms
		during 100ms n0 holds the group; no event NODE_UNREACHABLE LEASE_EXPIRED

story no node is declared unreachable when all nodes pause until their leases expire
	for time in 20ms..60ms/1500us
		3 nodes that are idle; the clock jumps by $time
		n1 gets TICK # the idle node n1 wakes up before the node that probes it
		wait 100ms; no event NODE_UNREACHABLE

story a lost idle node is detected in time, and no node sleeps while it is missing
	3 nodes that are idle; isolate n2
	during 45ms n0 holds the group; n0.view.members = {n0,n1}
	during 1s n0 holds the group; idle_nodes() = {}

story an idle node that stalls gets the full stall timeout
	3 nodes that are idle; wait 200ms; freeze n2
	not within (5s - 10ms) event NODE_STALL_EXPIRED; n0 takes n2 for UNRESPONSIVE
	within (config.offload_interval_us + 100ms) event NODE_STALL_EXPIRED

story a cut link between idle nodes is detected
	3 nodes that are idle; cut n1 n2
	during (config.offload_interval_us + 100ms) n0 holds the group; seen[EVENT_NODE_UNREACHABLE] >= 2

story no node sleeps if one kernel lacks BPF timers
	3 nodes that are idle; set kernels().no_timers[n2]=yes; wait 100ms
	during 1s n0 holds the group and idle_nodes() = {}
	events() = 0

# SPDX-License-Identifier: GPL-3.0-or-later
# The health level and the reasons at the top of the status, as n0 reports them. Fields are those of
# struct health_input.
about health

# ---- input ----

# g0 runs on n0 and g1 on n1. n2 is a spare, and n3 and n4 are witnesses.
define five nodes: call healthy
define two nodes
	five nodes; set n_nodes=2 votes_total=2 votes_view=2 g0.allowed={n0,n1} g1.allowed={n0,n1}
	set g0.failover.node=n1 g1.failover.node=n0
define the scheduler has no node for $groups...: for g in $groups: set $g.failover.node=nobody
define the majority needs $nodes...: for n in $nodes: set $n.quorum_after_crash=OUTAGE_NO_MAJORITY
define no tie-breaker survives $n: set $n.quorum_after_crash=OUTAGE_NO_TIEBREAKER
define $g would stop with $cause: set $g.failover.node=nobody $g.failover.outage=OUTAGE_$cause
condition $g would fail over to $n: failover_node($g) = $n
define give $object $settings...: for s in $settings: set $object.$s

define $nodes... is|are out as $state
	for n in $nodes
		give $n member=no usable=no state=PEER_$state; set votes_view=(votes_view - 1)
		set $n.reachable=(PEER_$state != PEER_UNREACHABLE && PEER_$state != PEER_UNKNOWN)
define the quorum is lost: set quorate=no lease_valid=no
define five nodes that hear nothing
	five nodes; the quorum is lost; n0 n1 n2 n3 n4 are out as UNREACHABLE
	set g0.state=GROUP_OFFLINE g1.state=GROUP_OFFLINE

define $g is offline: give $g state=GROUP_OFFLINE current=nobody
define $g is blocked by $block
	$g is offline; give $g blocked=GROUP_BLOCK_$block waits_for=UINT16_MAX
define $g has failed everywhere: $g is offline; give $g failed=yes failed_on={n0,n1,n2}
define $g meets $obstacle on $nodes...: for n in $nodes: set $g.unmet_prereq[$n]=PREREQ_$obstacle

# ---- expected output ----

condition it is HEALTHY: verdict().level = HEALTH_HEALTHY and verdict().n_reasons = 0
# Each text must be a substring of one of the reasons.
define it is $level with $parts...
	verdict().level = HEALTH_$level
	for part in $parts: has_reason($part)
condition the first line is $text: verdict().text = $text

# ---- stops that hang or fail ----

story a restart whose stop hangs is not called starting
	five nodes; give g0 state=GROUP_STARTING stopping="ledger"
	it is DOWN with "group g0 is waiting for resource ledger to stop on n0"
	verdict().text contains "1 of 2 groups is down"

story a resource that fails in maintenance mode is not called starting
	five nodes; give g0 state=GROUP_STARTING left_failed="ledger"
	it is DOWN with "resource ledger of group g0 has failed, and is not restarted until"
	verdict().text contains "1 of 2 groups is down"

story a node that may still write to a reserved disk is named
	five nodes; n2 is out as UNREACHABLE; set g0.late_writers={n2}
	it is AT_RISK with "node n2 has not released a disk of group g0"

story a disk without a reservation or fencing is a problem only with a machine that can be paused
	five nodes; give g0 exposed_disk="data"; it is HEALTHY
	give n1 pausable=yes
	it is DEGRADED with "holdfast set resource:data reservation=true"

# ---- nodes ----

story standby and maintenance mode are planned, and a failure outranks them
	five nodes; set n1.standby=yes n2.maintenance=yes g1.current=n0
	the scheduler has no node for g0
	it is MAINTENANCE with "holdfast node unstandby n1" "maintenance off --node n2" \
		"if node n0 fails, group g0 stops"
	n4 is out as UNREACHABLE; it is DEGRADED with "node n4 is unreachable"
	five nodes; set g0.desired.maintenance=yes; it is MAINTENANCE with "off --group g0"

story a group that has given up starting is reported as failed, with its resource
	five nodes; give g0 state=GROUP_STARTING failed=yes failure="status 3" failed_resource="app"
	it is DOWN with "resource app failed: status 3"; verdict().text contains "groups has failed"

story a service that runs beside a failed resource is not reported as down
	five nodes; give g0 state=GROUP_STARTING partly_failed=yes failed_part_name="x"
	it is AT_RISK with "its failed resource x"; verdict().text contains "has partly failed"

story a healthy cluster
	five nodes; it is HEALTHY
	the first line is "all groups are online (groups 2 of 2, nodes 5 of 5)"
	set ratio=1; it is HEALTHY
	set ratio=3 ratio_left_us=3725s
	it is MAINTENANCE with "timeouts are multiplied by 3 for another 1 h"

story reasons why a node is not a member
	five nodes; n4 is out as UNREACHABLE; it is DEGRADED with "node n4 is unreachable"
	set n4.agent_gone=yes; it is DEGRADED with "node n4 is up, but holdfastd is not"
	give n4 agent_gone=no closed=yes
	it is DEGRADED with "n4 is up, but holdfastd is not listening on port"
	set n4.firewall=yes; it is DEGRADED with "the firewall of node n4 rejects heartbeats"
	give n4 firewall=no state=PEER_LEFT
	it is MAINTENANCE with "n4 has stopped cleanly. To start it there: systemctl start holdfast"
	five nodes; n4 is out as LEFT
	it is MAINTENANCE with "node n4 is stopped. To start it: holdfast node start n4"
	set n4.reachable=no; it is MAINTENANCE with "node n4 has stopped cleanly"
	five nodes; n4 is out as REACHABLE; it is DEGRADED with "n4 is reachable and is joining"
	five nodes; n4 is out as QUARANTINED
	it is DEGRADED with "rejoin the cluster now: holdfast node start n4"
	set n4.reachable=no; it is DEGRADED with "node n4 is unreachable"

story a node does not receive heartbeats from all others
	five nodes; n4 is out as UNKNOWN; set n4.one_way=yes
	it is DEGRADED with "node n4 is up, but receives no heartbeats from this node"
	five nodes; n4 is out as ISOLATED; set n4.receives_from={n4}
	it is DEGRADED with "firewall of n4 (UDP port 7410)"
	set n4.receives_from={n0,n2,n3,n4} n2.receives_from={n0,n1,n2,n3}
	it is DEGRADED with "n4 cannot join the cluster: it has no connection to n1, n2"

define refused for $refusal the status contains $part
	set n4.refused=HB_DROP_$refusal; it is DEGRADED with $part

story reasons why a node's heartbeats are rejected
	five nodes; n4 is out as UNKNOWN
	refused for KEY the status contains "key. Copy /etc/holdfast/key from n0 to n4"
	refused for CLUSTER the status contains "n4 uses a different cluster name"
	refused for VERSION the status contains "this node. Upgrade Holdfast on n0"
	refused for OLD_VERSION the status contains "this node. Upgrade Holdfast on n4"
	refused for FORMAT the status contains "nodes n0 and n4 cannot form a cluster"
	refused for MAGIC the status contains "node n4 has been unreachable since"
	refused for REPLAY the status contains "n4 has an outdated state directory"
	set n4.unexpected_address="10.0.0.55"
	refused for ADDRESS the status contains "n4 sends its heartbeats from 10.0.0.55"

story problems of a member
	five nodes; set store_ok=no; it is DEGRADED with "cannot write its state directory"
	five nodes; set n1.store_failed=yes; it is DEGRADED with "node n1 cannot write its state"
	five nodes; set n1.failed_disk="/dev/sda1 on /" n1.reachable=yes n1.store_failed=yes
	it is DEGRADED with "the system disk of node n1 has failed: /dev/sda1 on /"
	five nodes; set n1.leaving=yes; it is MAINTENANCE with "node n1 is stopping"
	five nodes; set n1.command_error="it does not answer" channel_port=7411
	it is DEGRADED with "commands cannot be forwarded to node n1: it does not answer. \
		Groups are not affected. Commands use TCP port 7411"
	five nodes; give n1 state=PEER_UNRESPONSIVE unresponsive_us=12990ms usable=no
	it is DEGRADED with "holdfastd on n1 has not responded for 13 s"
	# Keep all votes, so that only the lack of a spare node is reported.
	n2 is out as UNREACHABLE; set votes_view=5
	the scheduler has no node for g0
	it is AT_RISK with "n0 fails, group g0 stops"
	five nodes; give n1 state=PEER_UNREACHABLE reachable=no usable=no
	it is DOWN with "the state of group g1 is unknown: it was running on node n1, which is \
		unreachable"
	the first line is "1 of 2 groups is in an unknown state (nodes 4 of 5)"

story with most daemons down but their kernels up, groups run but nothing can be decided
	# Two members have just become unreachable, and the view has not changed yet.
	five nodes; set n2.state=PEER_UNREACHABLE n3.state=PEER_UNREACHABLE
	not verdict().reasons[0] contains "no failover or command is possible"
	set n4.state=PEER_UNREACHABLE; verdict().level = HEALTH_AT_RISK
	verdict().reasons[0] contains "is not responding on n2, n3, n4 (2 of 5 votes present). Check the network"

define link $bits between $a and $b is down: set $a.links_down[$b]=$bits $b.links_down[$a]=$bits

story a failed port of a bond degrades the cluster, but a shared device is only a warning
	five nodes; set n1.network[NETWORK_SHARED_DEVICE]="heartbeat links 1 and 2 share device bond0"
	it is HEALTHY
	set n1.network[NETWORK_BOND_PORT_FAILED]="port eth1 of bond bond0 is down"
	it is DEGRADED with "node n1: port eth1 of bond bond0 is down. Check the cable"

story failed and lossy heartbeat links
	five nodes; link 1 between n0 and n1 is down
	it is DEGRADED with "link 1 between n0 and n1 is down"
	five nodes; link 2 between n3 and n4 is down
	it is DEGRADED with "link 2 between n3 and n4 is down"
	five nodes; set n3.links_lossy=2 n4.links_lossy=2
	it is DEGRADED with "link 2 between n0 and n3, n4 is losing most packets"
	five nodes; for n in n0 n1 n3 n4: link 2 between n2 and $n is down
	it is DEGRADED with "link 2 between n2 and n0, n1, n3, n4 is down"

story another node has a different configuration
	five nodes; set n1.config_differs=yes
	it is DEGRADED with "node n1 uses a different configuration"
	five nodes; n4 is out as ISOLATED; set n4.config_differs=yes
	it is DEGRADED with "node n4 cannot join the cluster: it uses a different configuration. \
		To compare"
	set n4.state=PEER_MISMATCH
	it is DEGRADED with "their configurations have different nodes, votes, groups or quorum \
		disks"

story two nodes are off, and two others have a different configuration
	five nodes; the quorum is lost; n1 n2 are out as UNREACHABLE; n3 n4 are out as REACHABLE
	for n in n3 n4: give $n receives_from={n0,n3,n4} config_differs=yes
	it is NO_QUORUM with "node n4 and this node cannot form a cluster: their configurations differ"
	set elsewhere={n3,n4} # n3 and n4 form a cluster, so this node has the wrong configuration
	it is NO_QUORUM with "this node cannot join the cluster: its configuration differs from \
		that of node n3"
	set n0.leaving=yes; it is NO_QUORUM with "node n4 uses a different configuration"
	# This node is about to join. The node with the different configuration file is not a member
	# either.
	set n0.leaving=no n3.config_differs=no elsewhere={n3}
	it is NO_QUORUM with "node n4 uses a different configuration"

# ---- the quorum ----

story one more failure would cost the quorum
	five nodes; n3 is out as UNREACHABLE; n4 is out as LEFT; the majority needs n0 n1 n2
	it is AT_RISK with "the cluster loses quorum and all groups stop (3 of 5"
	it is AT_RISK with "if node n0 fails too" "if node n1 fails too" "if node n2 fails too"
	the first line is "all groups are online, but one more failure can stop them (groups 2 of \
		2, nodes 3 of 5)"
	g1 has failed everywhere; it is DOWN with "g1 is down"
	five nodes; set lease_valid=no; it is NO_QUORUM with "this node cannot run groups"
	# A two-node cluster cannot tolerate the loss of each node, however the votes are assigned.
	# The status therefore stays healthy.
	two nodes; the majority needs n0 n1
	it is AT_RISK with "if node n0 fails, all groups stop"

story no quorum
	five nodes that hear nothing
	it is NO_QUORUM with "node n4 is unreachable" "no heartbeats arrive from other nodes. \
		Check the network and firewall of this node (UDP port 7410), and start nodes that \
		are down"
	the first line is "this node has no quorum and runs no groups (0 of 4 other nodes \
		reachable)" # whether groups run elsewhere is not known
	set n4.refused=HB_DROP_KEY
	it is NO_QUORUM with "not in a majority of the cluster (3 of 5" "node n4 signs its \
		heartbeats with another key. Copy /etc/holdfast/key from n4 to n0, and on that \
		node run: systemctl reload holdfast"
	five nodes that hear nothing; set n1.lost_state=yes
	it is NO_QUORUM with "node n1 lost its state directory"
	five nodes that hear nothing; set suspended=yes
	it is NO_QUORUM with "the cluster is in maintenance mode"
	five nodes that hear nothing; set g0.state=GROUP_STOP_FAILED g1.current=nobody
	it is NO_QUORUM with "group g0 did not stop on n0"

story this node is quarantined
	five nodes that hear nothing; for n in n1..n4: give $n reachable=yes state=PEER_REACHABLE
	set elsewhere={n1,n2,n3,n4} n1.keeps_us_out=yes
	it is NO_QUORUM with "node n1 has quarantined this node, which dropped out \
		repeatedly. To rejoin the cluster now, run on n1: holdfast node start n0" \
		"this node is not a member of the cluster; n1, n2, n3, n4 have quorum without it"

story this node is stopped
	five nodes that hear nothing; set self_mode=NODE_MODE_STOPPED
	it is NO_QUORUM with "service on this node is stopped"
	for n in n0..n4: give $n state=PEER_LEFT reachable=yes
	it is DOWN with "stopped on all nodes. To start it: holdfast cluster start"
	set n4.reachable=no # an unreachable node may have been started again
	it is NO_QUORUM with "on this node is stopped. To start it: holdfast node start n0"

define two nodes with an arbiter: two nodes; set arbiter=yes arbiter_answers=yes

story an arbiter
	two nodes with an arbiter; it is HEALTHY
	set arbiter_partly="10.0.0.254" arbiter_percent=40
	it is DEGRADED with "arbiter 10.0.0.254 answers only 40 % of pings"
	# One of two arbiter addresses does not reply.
	two nodes with an arbiter; set arbiter_silent="10.0.0.254"
	it is DEGRADED with "arbiter 10.0.0.254 is not responding. Test it"
	set arbiter_answers=no
	it is AT_RISK with "10.0.0.254 is not responding: if a node fails now, all groups stop. \
		Test it: ping 10"
	set arbiter_is_local=yes; it is AT_RISK with "10.0.0.254 is an address of this node"
	set arbiter_is_local=no; n1 is out as UNREACHABLE; the quorum is lost
	it is NO_QUORUM with "can reach neither the other node nor arbiter 10.0.0.254"
	give n1 state=PEER_MISMATCH reachable=yes # n1 is configured with different votes
	it is NO_QUORUM with "cannot form a cluster with the other node and cannot reach arbiter \
		10.0.0.254"
	two nodes with an arbiter; n1 is out as UNREACHABLE
	g0 is blocked by ADDRESS_IN_USE; set g0.address_holder="02:00:00:00:00:02" g0.waits_node=NODE_NONE
	it is AT_RISK with "g0 is not started: its floating IP is in use by another machine \
		(02:00:00:00:00:02)"
	set g0.waits_node=n1
	it is AT_RISK with "its floating IP is in use by node n1 (MAC 02:00:00:00:00:02). If that \
		node is powered off, run: holdfast fence confirm n1"
	two nodes with an arbiter; n1 is out as UNREACHABLE; the quorum is lost; set awaited="n1"
	it is NO_QUORUM with "stopped cleanly and has since had no contact with n1"

define the arbiter is $reach for $nodes...
	for n in $nodes: set $n.connectivity.arbiter=ARBITER_REACH_$reach

story arbiter reachability as the nodes report it (A22)
	for lost,text in n0,"from n1 but not from n0" n1,"from n0 but not from n1"
		two nodes with an arbiter; the arbiter is GOOD for n0 n1; it is HEALTHY
		the arbiter is LOST for $lost
		it is DEGRADED with $text
		the arbiter is UNSTABLE for $lost; it is DEGRADED with "recently lost contact with the arbiter"
		set $lost.connectivity.loss_percent=60
		it is DEGRADED with "is losing 60 % of its pings to the arbiter, and may lose quorum"
	the arbiter is LOST for n0 n1; no tie-breaker survives n0
	it is AT_RISK with "the arbiter is unreachable from n0, n1"
	five nodes; the arbiter is LOST for n3; it is HEALTHY # a witness serves no client
	the arbiter is LOST for n2; the arbiter is GOOD for n0 n1
	it is DEGRADED with "the arbiter is reachable from n0, n1 but not from n2"

story heartbeats are too slow for a lease (L20, L21)
	five nodes; set n2.delay_us=210ms
	it is DEGRADED with "heartbeats between n0 and n2 take 210 ms for a round trip"
	give n2 connectivity.starved=yes connectivity.delay_ms=440 lacks_lease=yes
	it is DEGRADED with "n2 cannot get a lease, so it cannot run groups: its heartbeats take 440 ms"
	set n2.lacks_lease=no; it is DEGRADED with "node n2 lost its lease recently"
	n4 is out as UNREACHABLE; set n2.lacks_lease=yes; the majority needs n0
	it is AT_RISK with "cannot get a lease"

define the disk is $state: set disk.state=QDISK_STATE_$state
define two nodes with a disk: two nodes; set disk.state=QDISK_STATE_OK disk.problem=""

story a quorum disk
	two nodes with a disk; it is HEALTHY
	the disk is LOST; no tie-breaker survives n1
	it is AT_RISK with "cannot use the quorum disk (it is not responding)" "if node n1 fails, all"
	the disk is SLOT_CONFLICT
	it is AT_RISK with "another machine uses this node's name on the disk"
	two nodes with a disk; set n1.off_disk=yes; no tie-breaker survives n0
	it is AT_RISK with "node n1 is not writing to the quorum disk"
	five nodes; the disk is LOST; set disk.problem="/dev/sdb: No such file or directory"
	it is DEGRADED with "(/dev/sdb: No such file or directory). Groups keep running as long \
		as the nodes can reach"

story a node without its peer, with a quorum disk
	two nodes with a disk; n1 is out as UNREACHABLE; set n1.on_disk=yes n1.cut_off=yes g1.current=n0
	the majority needs n0; it is AT_RISK with "node n1 is up and writes to the quorum disk"
	the disk is LOST; it is AT_RISK with "will stop its groups unless the disk recovers"
	the disk is OK; the quorum is lost; set disk.holders={n1}
	it is NO_QUORUM with "n1 has the vote of the quorum disk and is in another partition"
	give n1 on_disk=no cut_off=no
	it is NO_QUORUM with "n1 had the vote of the quorum disk and may still run groups"
	the disk is LOST
	it is NO_QUORUM with "neither a majority of the cluster nor the quorum disk (it is not \
		responding)"

story two sites without etcd (docs/design/sites.md, Z12)
	five nodes; set by_peer_lease=yes
	the first line is "all groups are online, but etcd is unavailable, so they will stop if \
		the link between the sites fails (groups 2 of 2, nodes 5 of 5)"
	five nodes; set unconfirmed=yes; g0 is blocked by SITE
	the first line is "1 of 2 groups is down, since neither etcd nor the other site answers \
		(nodes 5 of 5)"

# ---- fencing ----

define two nodes that fence
	two nodes; set takeover_fence=yes fence_tie=yes
	for n in n0 n1: give $n fence_check=FENCE_CHECK_NORMAL fence_executor=nobody shared_view=yes

story the fence devices of a node do not respond
	two nodes that fence; it is HEALTHY
	set n1.fence_check=FENCE_CHECK_DEGRADED
	it is DEGRADED with "fencing of node n1 is degraded"
	set n1.fence_check=FENCE_CHECK_ERROR
	it is DEGRADED with "no fencing device of node n1 responds. Check"
	g1 would stop with UNCONFIRMED; it is AT_RISK with "if node n1 fails, group g1 stops"

story the fence devices of a node are not verified or not trusted
	two nodes that fence; set n1.fence_check=FENCE_CHECK_UNKNOWN n1.fence_pending=yes
	g1 would stop with UNCONFIRMED
	it is AT_RISK with "node n1 cannot be fenced until its fencing devices are verified"
	set n1.fence_pending=no n1.fence_check=FENCE_CHECK_ERROR n1.fence_fault="bmc: controls node n0"
	it is AT_RISK with "node n1 cannot be fenced: bmc: controls node n0"
	set g1.current=n0 g1.failover.node=n1; it is DEGRADED with "node n1 cannot be fenced"
	set n1.fence_check=FENCE_CHECK_NORMAL # now only a fallback fence level is faulty
	it is DEGRADED with "fencing of node n1 is degraded: bmc: controls node n0"

story a node has survived its fencing
	two nodes that fence; set n1.fence_survived=yes
	it is AT_RISK with "node n1 was confirmed as powered off but is still a cluster member"

story the peer is lost in maintenance mode
	two nodes that fence; set even_split=yes suspended=yes n1.reachable=no
	it is AT_RISK with "To continue without it: holdfast fence off n1"

story the peer is lost while all groups are stopped
	two nodes that fence; set even_split=yes g0.wanted=no g1.wanted=no n1.reachable=no
	it is AT_RISK with "No node is fenced, because no group should run"

story a standby cannot stop a resource of a running group
	two nodes that fence; set g0.current=n0 g0.stop_failed_on={n1}
	it is AT_RISK with "could not be stopped on n1 and may be active on two nodes"

story a probe fails on the standby (G22b)
	two nodes that fence; set g0.current=n0 g0.unknown="db" g0.unknown_on={n1}
	it is AT_RISK with "unknown whether resource db runs on n1"
	it is AT_RISK with "node stop n1. If the quorum needs that node, repair it instead"

story the core has found an internal inconsistency
	two nodes that fence; set invariant_violated=yes
	it is DEGRADED with "has found an internal inconsistency"

story a fenced node could not be switched on again
	two nodes that fence; set g1.current=n0; n1 is out as UNREACHABLE
	set n1.fence_on_failure="bmc: power is off"; the majority needs n0
	it is AT_RISK with "node n1 was fenced and could not be powered on again: bmc: power is off"

story a group waits for a node to be fenced
	two nodes that fence; n1 is out as UNREACHABLE; g1 is offline; set g1.may_run_on=n1
	give n1 fence_executor=n0 fence_state=FENCE_DELAYED; it is DOWN with "n0 is fencing n1"
	set n1.fence_state=FENCE_RUNNING
	it is DOWN with "node n1 may still run it. n0 is fencing n1" "n0 is fencing node n1"
	set n1.fence_state=FENCE_FAILED
	it is DOWN with "n1 may still run it and cannot be fenced" \
		"n0 could not fence node n1 and will retry"
	set fence_tie=no n1.fence_state=FENCE_IDLE n1.fence_check=FENCE_CHECK_NONE
	it is DOWN with "n1 may still run it and cannot be fenced"

story an even split that fencing must resolve
	two nodes that fence; set n1.state=PEER_UNREACHABLE even_split=yes lease_by_even_split=yes
	it is DOWN with "group g1 is down: node n1 may still run it"
	set g1.current=n0
	it is AT_RISK with "fencing the other half; the groups in this half keep running"
	two nodes that fence; n1 is out as UNKNOWN; the quorum is lost; set n1.shared_view=no
	it is NO_QUORUM with "waiting for node n1: it has been unreachable since"
	set n1.refused=HB_DROP_KEY # n1 sends packets, so it must not be confirmed off
	it is NO_QUORUM with "waiting for node n1: no groups start without it"

# ---- groups ----

story a group is not online
	five nodes; give g0 state=GROUP_STARTING current=n1; it is DOWN with "g0 is starting on n1"
	the first line is "1 of 2 groups is starting (nodes 5 of 5)"
	five nodes; set g0.state=GROUP_UNKNOWN; it is DOWN with "group g0 may still run on n0"
	five nodes; g1 has failed everywhere
	it is DOWN with "g1 is down: it failed on every available node"
	the first line is "1 of 2 groups has failed (nodes 5 of 5)"
	set g1.failure="10.0.0.9 is in use on eth0 by 02:00:00:00:00:01"
	it is DOWN with "node (10.0.0.9 is in use on eth0 by 02:00:00:00:00:01). Fix the cause, \
		then: holdfast"
	five nodes; n4 is out as UNKNOWN; g0 is offline; set starting=yes startup_left_us=6s
	it is DOWN with "will start when all nodes have joined, or in 6 s at the latest"
	five nodes; n0 is out as UNREACHABLE; g0 is offline; set g0.may_run_on=n0
	it is DOWN with "node n0 may still run it"
	set suspended=yes g0.blocked=GROUP_BLOCK_SUSPENDED
	it is DOWN with "group g0 is not started: maintenance mode is on"
	five nodes; set suspended=yes; it is MAINTENANCE with "the cluster is in maintenance mode"

define blocked by $block the status contains $part: g0 is blocked by $block; it is DOWN with $part

story a group is blocked
	five nodes
	blocked by MANUAL the status contains "its failover is manual. To start it: holdfast group \
		start g0"
	blocked by EXCLUDED the status contains "g0 is not started: an exclusion rule"
	blocked by MONITOR_ERROR the status contains "g0 is not started: a monitor reports"
	blocked by MISSING the status contains "g0 is not started: a prerequisite"
	blocked by HALTED the status contains "g0 is not started: it was stopped by the final action"
	blocked by LIMIT the status contains "g0 is not started: it has failed over too often"
	set g0.retry_us=40s; it is DOWN with "next attempt to start group g0 is in 40"
	five nodes; g0 is blocked by WAIT; set g0.waits_for=g1
	it is DOWN with "g0 is not started: it waits for group g1"
	set g0.blocked=GROUP_BLOCK_WAIT_FAILED
	it is DOWN with "g0 is not started: group g1 did not come online in time"

story a stop has failed
	five nodes; set g0.state=GROUP_STOP_FAILED; it is DOWN with "g0 did not stop on n0"
	set g0.wanted=no; it is DEGRADED with "group g0 could not be stopped on n0"
	give g0 wanted=yes failure="exit status 1"
	it is DOWN with "g0 did not stop on n0 (exit status 1) and cannot start"

story stopped by command
	five nodes; g0 is offline; set g0.wanted=no; it is HEALTHY
	set g0.stopped_by_command=yes
	it is MAINTENANCE with "group g0 is stopped by command. To start it: holdfast group start g0"
	the first line is "1 of 2 groups is stopped by command (nodes 5 of 5)"
	five nodes; give g0 stopped="fip1" n_stopped=3 n_resources=3
	the first line is "1 of 2 groups is stopped by command (nodes 5 of 5)"
	set g0.n_resources=4
	the first line is "1 of 2 groups is partly stopped by command (nodes 5 of 5)"
	it is MAINTENANCE with "resource fip1 (and 2 more) of group g0 is stopped by command. To \
		start it: holdfast resource start fip1"
	set g0.still_runs=yes
	it is DEGRADED with "resource fip1 of group g0 was asked to stop but may still be running on n0"

story no other node can run a group
	five nodes; n1 n2 are out as UNREACHABLE; set g1.current=n0
	set votes_view=5 # keep all votes, so that only the lack of a spare node is reported
	the scheduler has no node for g0 g1
	it is AT_RISK with "n0 fails, group g0 stops"
	the first line is "all groups are online, but one more failure can stop them (groups 2 of \
		2, nodes 3 of 5)"
	five nodes; the scheduler has no node for g0; it is AT_RISK with "if node n0 fails, group"
	set g0.failover_manual=yes # with manual failover, the lack of a spare is no problem
	it is LIMITED with "if node n0 fails, group g0 stays down until you start it"
	five nodes; g0 would stop with NO_LINK; it is AT_RISK with "clients cannot reach any other"
	g0 would fail over to nobody; g1 would fail over to n2

story the status gives the scheduler's reason
	five nodes; the scheduler has no node for g0; set g0.failover.blocked=GROUP_BLOCK_EXCLUDED
	it is AT_RISK with "if node n0 fails, group g0 stops: an exclusion rule"
	set g0.failover.blocked=GROUP_BLOCK_WAIT g0.failover.waits_for=g1
	it is AT_RISK with "group g0 stops: it would wait for group g1"
	the scheduler has no node for g1; give g1 current=n0 failover_manual=yes
	it is LIMITED with "it would wait for group g1"
	g1 is offline; give g1 wanted=no stopped_by_command=yes
	it is MAINTENANCE with "it would wait for group g1"

story every predicted outage is reported
	five nodes; no tie-breaker survives n3; it is AT_RISK with "cannot use the tie-breaker"
	five nodes
	g0 would stop with UNCONFIRMED; it is AT_RISK with "group g0 stops: no member could confirm"
	g0 would stop with FAILED_BEFORE; it is AT_RISK with "it has failed on every other node"
	two nodes; set disk.state=QDISK_STATE_OK; g0 would fail over to n1; it is HEALTHY
	set n1.connectivity.slow_disk=yes; no tie-breaker survives n0
	it is AT_RISK with "quorum disk responds too slowly on n1"
	five nodes; set takeover_fence=yes n1.fence_check=FENCE_CHECK_NORMAL
	g0 would stop with UNCONFIRMED; g1 would fail over to n2
	it is LIMITED with "node n0 has no fencing device"

story a node without quorum blames a slow quorum disk
	five nodes that hear nothing; set disk.state=QDISK_STATE_OK n0.connectivity.slow_disk=yes
	it is NO_QUORUM with "the quorum disk responds too slowly to give its vote"

story a database in strict mode with two replicas does not survive a failure
	five nodes; set g0.needed_for_commits={n0,n1}
	it is LIMITED with "if one of n0, n1 fails, commits in group g0 block"

story a group that only a node in standby could take needs no fence confirmation
	five nodes; n1 is out as UNREACHABLE; g1 is offline; give g1 allowed={n0,n1} may_run_on=n1
	set n0.standby=yes; it is DOWN with "To start it: holdfast node unstandby n0"
	not has_reason("confirm")

story a failed node is reported before its consequences
	five nodes; n1 is out as UNREACHABLE; g1 is offline; the scheduler has no node for g0
	verdict().reasons[0] contains "node n1 is unreachable"

story a cluster that is configured without failover is not healthy
	five nodes
	the scheduler has no node for g0
	set g0.allowed={n0}; it is LIMITED with "group g0 stops: it can run on that node only"; verdict().all_working
	the first line is "all groups are online, but a single failure can cause an outage (groups \
		2 of 2, nodes 5 of 5)"
	set suspended=yes; it is MAINTENANCE with "on that node only"
	set suspended=no store_ok=no; it is DEGRADED with "state"
	five nodes; the scheduler has no node for g1
	set g1.failover_manual=yes; it is LIMITED with "its failover is manual"
	g1 is offline; set g1.wanted=no; it is HEALTHY
	five nodes; set n_nodes=1 votes_total=1 votes_view=1 n_groups=0
	it is LIMITED with "the cluster has only one node"

story an unmet prerequisite on other nodes
	five nodes; g0 meets MISSING on n1
	set g0.prereq_text[n1]="10.0.0.9: there is no interface eth7"
	it is DEGRADED with "group g0 cannot run on n1: 10.0.0.9: there is no interface eth7"
	five nodes; g0 meets MISSING on n1..n4; the scheduler has no node for g0
	it is AT_RISK with "n0 fails, group g0 stops"
	give g0 wanted=no state=GROUP_OFFLINE; it is HEALTHY
	five nodes; g0 meets DISK_IN_USE on n1; set g0.prereq_text[n1]="umount /mnt"
	it is AT_RISK with "writes from two nodes would corrupt it. To release it on that node: \
		umount /mnt"
	g0 is blocked by IN_USE
	it is DOWN with "g0 is not started: its disk is mounted outside the cluster"

story an unmet prerequisite on the group's own node
	five nodes; g0 meets NO_LINK on n0..n4; set g0.prereq_text[n0]="web-ip: no link on eth1"
	it is DOWN with "clients cannot reach group g0 on n0: web-ip: no link on eth1"
	the first line is "1 of 2 groups cannot be reached by clients (nodes 5 of 5)"
	five nodes; g0 meets LEASE_UNENFORCED on n0..n4
	it is DEGRADED with "group g0 is not protected if holdfastd hangs on n0"
	five nodes; g0 meets DISK_FULL on n0; set g0.prereq_text[n0]="no space left on /srv/db"
	it is DEGRADED with "g0 is affected by a full disk while running on n0: no space left"
	the first line is "1 of 2 groups is affected by a full disk (nodes 5 of 5)"
	g0 meets WARNING on n0
	set g0.prereq_text[n0]="missing route 10.9.0.0/16 via 10.0.0.9: Network is unreachable"
	it is DEGRADED with "group g0 has a warning on n0: missing route 10.9.0.0/16"

story the most important reasons come first, and a last line says that there are more
	five nodes; set n_groups=40 lease_valid=no
	for g in g0..g39: $g is offline; give $g name="$g" wanted=yes may_run_on=nobody allowed=7
	verdict().n_reasons = HEALTH_REASONS_MAX
	verdict().reasons[0] contains "this node cannot run groups"
	verdict().reasons[1] contains "g0 is not online"
	verdict().reasons[HEALTH_REASONS_MAX - 1] = "and 26 more reasons"
	count_problems(PROBLEM_GROUP_DOWN, no) = 40

# ---- records ----

condition $code is planned: count_problems(PROBLEM_$code, yes) = 1
condition $code is unplanned: count_problems(PROBLEM_$code, no) = 1

story a record has the most severe finding about its object, and a separate remedy
	five nodes; set etcd_warning="nearly full" by_peer_lease=yes
	verdict().n_problems = 1; verdict().problems[0].severity = HEALTH_AT_RISK
	five nodes; n4 is out as LEFT; verdict().problems[0].message = "node n4 is stopped"
	verdict().problems[0].remedy = "To start it: holdfast node start n4"

story a failed node that is still a member is lost
	two nodes; set even_split=yes; give n1 state=PEER_UNREACHABLE reachable=no standby=yes
	NODE_LOST is unplanned; set suspended=yes; NODE_LOST is unplanned

story planned work covers its consequences, but no other fault
	five nodes; set n2.standby=yes; the scheduler has no node for g0; NO_FAILOVER is planned
	n2 is out as UNREACHABLE; NODE_LOST is unplanned; NO_FAILOVER is unplanned
	set n2.has_reboot_lock=yes suspended=yes; NODE_LOST is unplanned
	five nodes; g0 is offline; set g1.in_maintenance=yes; GROUP_DOWN is unplanned
	set g0.in_maintenance=yes; GROUP_DOWN is planned
	set n_monitors=1 m0.in_error={n0}; MONITOR_ERROR is planned
	set m0.group=UINT16_MAX; MONITOR_ERROR is unplanned

# ---- monitors ----

define a monitor with $settings...
	five nodes; set n_monitors=2 m0.name="quiet"; give m1 name="m1" $settings

story monitors
	a monitor with in_error={n1,n2}; it is DEGRADED with "monitor m1 reports an error on n1, n2"
	a monitor with in_caution={n2}; it is DEGRADED with "monitor m1 reports a warning on n2"
	a monitor with suspended={n0}; it is MAINTENANCE with "monitor m1 is paused on n0"
	a monitor with failing={n0,n1,n2,n3,n4}
	it is HEALTHY with "monitor m1 has an injected failure on n0, n1, n2, n3, n4"
	a monitor with gate=LOCATION_PREFERRED in_error={n1}
	it is DEGRADED with "monitor m1 reports an error on n1: other nodes are preferred for \
		group g0"
	set m1.in_error={n0,n1,n2,n3,n4}; it is DEGRADED with "n3, n4: group g0 keeps running on n0"
	a monitor with critical=yes in_error={n2}
	it is DEGRADED with "critical monitor m1 reports an error on n2: no group starts there"

# ---- volumes ----

define the replicas are $first and $second: set v0.on[n0].replica_state=REPLICA_$first v0.on[n1].replica_state=REPLICA_$second
# The volume belongs to g0, and has replicas on n0 and n1.
define a volume
	five nodes; set n_volumes=1 g0.allowed={n0,n1}; the replicas are CONSISTENT and CONSISTENT
	give v0 name="db" replicas={n0,n1} desired.up_to_date={n0,n1} up_to_date={n0,n1}
define only $n has the data
	give v0 desired.up_to_date={$n} up_to_date={}; g0 is offline; set g0.blocked=GROUP_BLOCK_DATA

story problems of a volume that is in use
	a volume; it is HEALTHY
	set n1.pool_warning="the thin pool vg/pool is 85 % full"
	it is AT_RISK with "on n1, the thin pool vg/pool is 85 % full"
	a volume; give v0 difference="the replicas differ"
	it is AT_RISK with "keep the other one: holdfast volume heal db --keep NODE"
	a volume; give v0 problem[n1]="cannot enlarge the replica"
	it is DEGRADED with "volume db has a problem on n1: cannot enlarge the replica"
	a volume; give v0 desired.up_to_date={n0} up_to_date={n0} left_us=2min on[n1].percent=43
	the replicas are CONSISTENT and PARTIAL
	it is AT_RISK with "volume db has only one replica in sync: the replica on n1 cannot be \
		used (syncing, 43 %, 2 min left)"
	the replicas are CONSISTENT and FAILED
	give v0 on[n1].percent=0 problem[n1]="the disk does not answer"
	it is AT_RISK with "the replica on n1 cannot be used (failed): the disk does not answer"
	a volume; give v0 database=yes problem[n1]="it does not replay the log"
	it is AT_RISK with "database db has a problem on n1: it does not replay the log"
	a volume; the replicas are SPLIT_BRAIN and SPLIT_BRAIN
	it is AT_RISK with "holdfast volume heal db --keep NODE"
	set v0.deleted=yes; it is HEALTHY
	a volume; set v0.frozen=yes; it is DOWN with "writes to volume db are blocked"

story a volume with a replica at another site
	a volume; give v0 pair=PAIR_STATE_CUT site="osaka" pair_old_us=5min
	it is AT_RISK with "volume db and its replica at another site (osaka) are out of sync \
		for 5 min"
	set v0.pair=PAIR_STATE_SPLIT; it is AT_RISK with "holdfast volume heal db --keep SITE"

story the peer wrote to a volume standalone and is now absent
	a volume; only n1 has the data; n1 is out as UNREACHABLE; the replicas are CONSISTENT and UNKNOWN
	set v0.maybe_stale=yes; it is DOWN with "the replica on n0 may be stale, n1 may have newer data"
	give v0 maybe_stale=no stale_us=180min
	it is DOWN with "volume db: the replica on n0 is stale for 3 h, n1 has newer data. Start n1, \
		or, if that is impossible: holdfast volume promote db n0 --accept-data-loss"
	the replicas are PARTIAL and UNKNOWN
	it is DOWN with "the replica on n0 is incomplete for 3 h, n1 has newer data"
	the replicas are PARTIAL and PARTIAL; give v0 database=yes desired.report_seq=1
	it is DOWN with "restore a backup"

define a database: a volume; give v0 database=yes desired.report_seq=1
define the WAL of $n ends at $lsn: give v0 on[$n].database.position.timeline=2 on[$n].database.position.lsn=$lsn

story a database whose record is lost names its most advanced replica
	a database; only n0 has the data; set v0.maybe_stale=yes; the WAL of n0 ends at 16
	it is DOWN with "The WAL of n0 ends at 0/10 on timeline 2. Wait for the position of n1"
	the WAL of n1 ends at 17
	it is DOWN with "To use the most advanced one: holdfast postgres promote db n1 --accept"

story a database with a node in standby (U38)
	a database; give v0 replicas={n0,n1,n2} out_of_service={n2} reserves={n2}
	set v0.on[n2].replica_state=REPLICA_CONSISTENT; it is HEALTHY
	set v0.reserves={}; it is AT_RISK with "lacks a standby: the replica on n2"
	only n1 has the data; give v0 up_to_date={n1} out_of_service={n1}; set n1.standby=yes
	it is DOWN with "has all commits. To use it: holdfast node unstandby n1"

story the disk of a replica was rolled back (U18)
	a volume; the replicas are CONSISTENT and ROLLED_BACK; set v0.up_to_date={n0}
	it is AT_RISK with "the disk of n1 was rolled back. A full resync follows, unless that disk"
	it is AT_RISK with "that n0 lacks. In that case, run: holdfast volume heal db --keep NODE"
	set v0.desired.request.number=1; it is AT_RISK with "holdfast volume heal db --keep n0"
	the replicas are SPLIT_BRAIN and ROLLED_BACK; it is AT_RISK with "volume heal db --keep n0"
	a volume; the replicas are ROLLED_BACK and CONSISTENT
	it is AT_RISK with "volume db is in use on n0, whose disk was rolled back"
	only n1 has the data; n1 is out as UNREACHABLE; the replicas are ROLLED_BACK and UNKNOWN
	it is DOWN with "Start n1, or, if that is impossible: holdfast volume promote db n0 "
	only n0 has the data; it is DOWN with "no replica is known to have all acknowledged writes"

story no data loss is suggested while the node with the newest data is about to return
	a volume; only n1 has the data; the replicas are OUTDATED and CONSISTENT; set n1.usable=no
	it is DOWN with "volume db waits for n1, which has the newest data but cannot run groups at"
	set v0.maybe_stale=yes; it is DOWN with "waits for n1, which may have the newest data"
	a volume; only n1 has the data; n1 is out as REACHABLE; the replicas are OUTDATED and UNKNOWN
	it is DOWN with "volume db waits for n1, which has the newest data but cannot run groups at"

story the newest data of a volume cannot be used
	a volume; only n0 has the data; the replicas are FAILED and OUTDATED
	set v0.problem[n0]="/dev/vg0/hfv-db is missing"
	it is DOWN with "the newest data is on n0 and cannot be used: /dev/vg0/hfv-db is missing. \
		If that replica cannot be repaired: holdfast volume promote db n1 --accept-data-loss"
	the replicas are UNKNOWN and UNKNOWN # the volume helper runs on no node
	set v0.problem[n0]="DRBD is not installed" g0.blocked=GROUP_BLOCK_UNCHECKED
	it is DOWN with "the newest data is on n0 and cannot be used: DRBD is not installed"
	the replicas are NONE and NONE; give v0 never_used=yes problem[n0]=NULL
	it is DEGRADED with "volume db is being created"

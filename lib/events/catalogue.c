/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The catalogue of events, sorted by id. Each entry has an id, a severity, a machine-readable name,
 * descriptions of its arguments, and a message template. docs/man/holdfast-events.7 explains each
 * event; tests/unit/test_event_man.c generates the rest of each manual entry from this table.
 */
#include "include/event.h"

/* clang-format off */
static const struct event_info catalogue[] = {
	/* ---- the daemon, nodes, views and leases ---- */
	{EVENT_AGENT_STARTED, EVENT_NOTICE, "agent-started",
	 {"incarnation", "process ID; 0 if holdfastd was already running",
	  "time since the previous holdfastd was last known to run; 0 if unknown"},
	 "{1?the cluster service|holdfastd} has started on {origin}{text}"},
	{EVENT_AGENT_STOPPED, EVENT_NOTICE, "agent-stopped", {"incarnation"},
	 "the cluster service on {origin} has stopped cleanly{text}. No groups run there now"},
	{EVENT_AGENT_STALLED, EVENT_WARNING, "agent-stalled", {"time without CPU"},
	 "{origin} was overloaded or paused: holdfastd got no CPU time for {0time}{text}"},
	{EVENT_STORE_FAILED, EVENT_ERROR, "store-failed", {"errno"},
	 "{origin} cannot write its state directory: {0errno}{text}. Commands are rejected, and "
	 "a failover may have to wait until this is repaired"},
	{EVENT_STORE_RECOVERED, EVENT_NOTICE, "store-recovered", {NULL},
	 "{origin} can write its state directory again{text}"},
	{EVENT_NO_REALTIME, EVENT_WARNING, "no-realtime", {"errno"},
	 "holdfastd on {origin} runs without real-time priority{text}. Under heavy load its "
	 "heartbeats may be late, causing unnecessary failovers. Set LimitRTPRIO=20 in its "
	 "systemd unit"},
	{EVENT_NO_MEMLOCK, EVENT_WARNING, "no-memlock", {"errno"},
	 "the memory of holdfastd on {origin} is not locked{text}. When the node swaps, its "
	 "heartbeats may be late, causing unnecessary failovers. Set LimitMEMLOCK=infinity in "
	 "its systemd unit"},
	{EVENT_ORPHAN_STOPPED, EVENT_NOTICE, "orphan-stopped", {NULL},
	 "{origin} stopped resource {resource} of group {group}, which an earlier run of "
	 "holdfastd had left running{text}. The group will be started on its assigned node"},
	{EVENT_UNSAFE_CONFIG, EVENT_WARNING, "unsafe-config", {NULL},
	 "the configuration is unsafe{text}"},
	{EVENT_MONITORS_DIED, EVENT_WARNING, "monitors-died", {"time until the restart"},
	 "monitoring on {origin} is interrupted{text}. Services keep running while Holdfast "
	 "restarts the monitors"},
	{EVENT_PROXY_EXITED, EVENT_WARNING, "proxy-exited", {"restart delay"},
	 "{origin} cannot exchange commands with other nodes{text}. Retrying in {0time}. "
	 "Services and failovers are not affected"},
	{EVENT_EBPF_ATTACHED, EVENT_NOTICE, "ebpf-attached", {"number of interfaces"},
	 "the eBPF heartbeat responder and lease filter are active on {0} network "
	 "{0?interfaces|interface|interfaces} of {origin}{text}"},
	{EVENT_EBPF_UNAVAILABLE, EVENT_WARNING, "ebpf-unavailable", {"errno"},
	 "{origin} cannot load the eBPF heartbeat responder and lease filter{text}. Services "
	 "keep running, but if holdfastd hangs, a floating IP could be active on two nodes at "
	 "once"},
	{EVENT_EBPF_ATTACH_FAILED, EVENT_WARNING, "ebpf-attach-failed", {"errno"},
	 "{origin} cannot attach the eBPF lease filter to a network interface{text}. If "
	 "holdfastd hangs, the floating IPs on that interface could be active on two nodes at "
	 "once"},
	{EVENT_EBPF_REATTACHED, EVENT_NOTICE, "ebpf-reattached", {NULL},
	 "the eBPF lease filter is attached to interface{named} of {origin} again"},
	{EVENT_EBPF_ORDER_RESTORED, EVENT_WARNING, "ebpf-order-restored", {NULL},
	 "another program inserted a packet filter ahead of the eBPF lease filter on "
	 "interface{named} of {origin}. holdfastd restored the order; services are not affected"},
	{EVENT_AGENT_RESUMED, EVENT_NOTICE, "agent-resumed", {"incarnation", "pid"},
	 "holdfastd on {origin} was restarted while its groups kept running{text}"},
	{EVENT_AGENT_NOT_RESUMED, EVENT_WARNING, "agent-not-resumed", {NULL},
	 "holdfastd on {origin} could not resume its saved state, so the node's groups are being "
	 "restarted{text}"},
	{EVENT_STATE_LOST, EVENT_WARNING, "state-lost",
	 {"highest start count (incarnation) of this node that other nodes have "
	  "seen", "start count (incarnation) in the local state file"},
	 "the state directory of {origin} is empty or outdated, for example after a disk "
	 "replacement or a restore{text}. The node rejoins and recovers its state from the other "
	 "nodes"},
	{EVENT_NO_CGROUPS, EVENT_WARNING, "no-cgroups", {NULL},
	 "{origin} cannot use cgroups{text}. Services run, but Holdfast may not notice when "
	 "their processes exit, and may leave processes behind when it stops them"},
	{EVENT_CLOCK_SET, EVENT_NOTICE, "clock-set", {"0 forward, 1 back", "size of the step"},
	 "the clock of {origin} was set {0?forward|back} by {1time}{text}"},
	{EVENT_MANAGER_EXITED, EVENT_NOTICE, "manager-exited", {"restart delay"},
	 "holdfast-manager on {origin} exited{text}. Restarting it in {0time}. Services and "
	 "failovers are not affected"},
	{EVENT_INVARIANT_VIOLATED, EVENT_ERROR, "invariant-violated", {"lease given up"},
	 "holdfastd on {origin} has found an internal inconsistency{text}. This is a defect in "
	 "Holdfast. Report it, and restart holdfast.service on that node"},
	{EVENT_NODE_SUPERSEDED, EVENT_ERROR, "node-superseded",
	 {"highest start count (incarnation) of this node that other nodes have seen",
	  "start count (incarnation) in the local state file"},
	 "this machine was {origin} before that node was replaced or restored, so holdfastd exits"
	 "{text}. Disconnect this machine. If it should be {origin} again, make sure that the "
	 "other machine stays off, and empty the state directory here"},
	{EVENT_RESTART_BLOCKED, EVENT_WARNING, "restart-blocked", {NULL},
	 "{origin} would not rejoin the cluster after a restart{text}"},
	{EVENT_RESTART_POSSIBLE, EVENT_NOTICE, "restart-possible", {NULL},
	 "holdfastd on {origin} can be restarted again{text}"},
	{EVENT_PORT_IN_USE, EVENT_ERROR, "port-in-use", {"port", "link"},
	 "another program uses UDP port {0} on {origin}{text}. Heartbeat link {1link} is down "
	 "until you stop that program"},
	{EVENT_PORT_FREE, EVENT_NOTICE, "port-free", {"port", "link"},
	 "UDP port {0} is available on {origin} again; heartbeats on link {1link} have "
	 "resumed{text}"},
	{EVENT_ARBITER_UNREACHABLE, EVENT_WARNING, "arbiter-unreachable",
	 {"1 if the arbiter affects only group placement, not quorum"},
	 "{origin} cannot ping the arbiter{named}. {0?Groups keep running, but if one of the two "
	 "nodes fails while no arbiter is reachable, all groups stop|Its groups will move to "
	 "another node if that node can still reach an arbiter}"},
	{EVENT_ARBITER_REACHABLE, EVENT_NOTICE, "arbiter-reachable", {NULL},
	 "{origin} can ping the arbiter{named} again"},
	{EVENT_SYSTEM_DISK_FAILED, EVENT_ERROR, "system-disk-failed", {NULL},
	 "the system disk of {origin} has failed{text}"},
	{EVENT_SYSTEM_DISK_RECOVERED, EVENT_NOTICE, "system-disk-recovered", {NULL},
	 "the system disk of {origin} works again{text}"},
	{EVENT_SYSTEM_DISK_MOVE, EVENT_ERROR, "system-disk-move", {"next owner"},
	 "the system disk of {node} has failed, so group {group} moves to {0node}{text}"},
	{EVENT_SYSTEM_DISK_HANDOVER, EVENT_ERROR, "system-disk-handover", {"next owner"},
	 "the system disk of {node} has failed, and group {group} cannot stop there. {node} makes "
	 "way for {0node}{text}"},
	{EVENT_SYSTEM_DISK_WAIT, EVENT_ERROR, "system-disk-wait", {NULL},
	 "the system disk of {node} has failed, and group {group} can neither stop there nor start "
	 "elsewhere{text}. Switch {node} off, and then run: holdfast fence confirm {node}"},
	{EVENT_QUORUM_DISK_LOST, EVENT_WARNING, "quorum-disk-lost",
	 {"time since the last successful I/O"},
	 "{origin} cannot read or write the quorum disk{text}. Its groups keep running, but will "
	 "stop if half of the nodes fail before disk access is restored"},
	{EVENT_QUORUM_DISK_RECOVERED, EVENT_NOTICE, "quorum-disk-recovered", {NULL},
	 "{origin} can use the quorum disk again{text}"},
	{EVENT_DISK_LOCK_ACQUIRED, EVENT_NOTICE, "disk-lock-acquired", {"nodes"},
	 "{origin} acquired the quorum disk lock. The cluster continues without {0nodes}{text}"},
	{EVENT_DISK_LOCK_LOST, EVENT_ERROR, "disk-lock-lost",
	 {"0 if the lock was not renewed in time, 1 if another node holds it"},
	 "{origin} lost quorum and is stopping its groups: the quorum disk {0?did not respond in "
	 "time|is locked by another node}{text}"},
	{EVENT_DISK_LOCK_RELEASED, EVENT_INFO, "disk-lock-released", {NULL},
	 "{origin} released the quorum disk lock, which it no longer needs for quorum{text}"},
	{EVENT_DISK_HEARTBEAT_ONLY, EVENT_WARNING, "disk-heartbeat-only", {NULL},
	 "node {node} is unreachable on all links but still writes to the quorum disk{text}. It "
	 "will stop its groups if it has no quorum. Check the network between the nodes"},
	{EVENT_DISK_HEARTBEAT_LOST, EVENT_NOTICE, "disk-heartbeat-lost",
	 {"time since the last disk heartbeat"},
	 "node {node} has not written to the quorum disk for {0time}{text}. The node is down or "
	 "hung, or cannot access the disk"},
	{EVENT_DUPLICATE_NODE, EVENT_ERROR, "duplicate-node", {"start count (incarnation) found on "
							       "the quorum disk"},
	 "two machines are writing to the quorum disk as node {node}{text}. Stop the duplicate "
	 "machine, then restart holdfastd on the real node. Until then, {origin} does not use "
	 "the disk"},
	{EVENT_POISON_PILL_SENT, EVENT_WARNING, "poison-pill-sent", {"incarnation"},
	 "node {node} is unreachable but may still be running a group; a poison pill was sent to "
	 "it through the quorum disk{text}"},
	{EVENT_POISON_PILL_RECEIVED, EVENT_ERROR, "poison-pill-received", {"action", "incarnation"},
	 "{origin} is self-fencing ({0final}): {node} cannot reach it and sent a poison pill "
	 "through the quorum disk{text}. Check the network between the two nodes"},
	{EVENT_QUORUM_DISK_MISMATCH, EVENT_ERROR, "quorum-disk-mismatch", {NULL},
	 "{origin} and {node} do not use the same quorum disk: one of the nodes is connected to "
	 "a copy, such as a snapshot{text}. Connect that node to the original disk, then restart "
	 "holdfastd there. Until then the disk cannot act as a tie-breaker"},
	{EVENT_QUORUM_DISK_REVERTED, EVENT_WARNING, "quorum-disk-reverted", {NULL},
	 "the quorum disk of {origin} has reverted to an older state, for example after a "
	 "snapshot restore{text}. {origin} is rewriting the current state. Never restore a "
	 "quorum disk"},
	{EVENT_FIPS_REANNOUNCED, EVENT_INFO, "fips-reannounced", {"number of floating IPs"},
	 "{origin} is announcing {0} floating {0?IPs|IP|IPs} again{text}"},
	{EVENT_GATEWAY_RECOVERED, EVENT_NOTICE, "gateway-recovered", {"time without a response"},
	 "the gateway{named} did not respond to {origin} for {0time}, so clients may have been "
	 "unable to reach the floating IPs. The floating IPs are being announced again"},
	{EVENT_NETWORK_PROBLEM, EVENT_WARNING, "network-problem", {"kind of problem"},
	 "{origin} has a network problem{text}. For details, run: holdfast status"},
	{EVENT_NETWORK_RESTORED, EVENT_NOTICE, "network-restored", {"kind of problem"},
	 "a network problem on {origin} is resolved{text}"},
	{EVENT_REALTIME_SUSPENDED, EVENT_WARNING, "realtime-suspended", {NULL},
	 "holdfastd on {origin} uses more than a third of a processor, and has given up its "
	 "real-time priority until that ends{text}. The node may be too slow for its number of "
	 "groups or its detection_time"},
	{EVENT_NODE_REACHABLE, EVENT_NOTICE, "node-reachable", {"incarnation"},
	 "node {node} is reachable{text}"},
	{EVENT_NODE_UNREACHABLE, EVENT_WARNING, "node-unreachable",
	 {"time since the last heartbeat", "timeout", "bit mask of the links that delivered the "
						"last heartbeat",
	  "heartbeat interval"},
	 "node {node} is unreachable: no heartbeat for {0time} on any link{text}"},
	{EVENT_NODE_LATE, EVENT_WARNING, "node-late", {"time since the last heartbeat", "timeout"},
	 "heartbeats of node {node} are late: none received for {0time}. The node is declared "
	 "unreachable after {1time}{text}. The network or the node may be overloaded"},
	{EVENT_NODE_RESTARTED, EVENT_NOTICE, "node-restarted",
	 {"new incarnation", "old incarnation"},
	 "holdfastd on {node} was restarted{text}"},
	{EVENT_LINK_DOWN, EVENT_WARNING, "link-down", {"link", "time since the last heartbeat"},
	 "network link {0link} to node {node} is down: no heartbeat for {1time}{text}"},
	{EVENT_LINK_UP, EVENT_NOTICE, "link-up", {"link", "duration of the outage"},
	 "network link {0link} to node {node} is up{text}"},
	{EVENT_NODE_ISOLATED, EVENT_WARNING, "node-isolated",
	 {"bit mask of the peers from which the affected node receives heartbeats"},
	 "node {node} cannot join the cluster because it cannot reach all members{text}. It "
	 "reaches {0?|only }{0nodes}. Check its network"},
	{EVENT_NODE_QUARANTINED, EVENT_WARNING, "node-quarantined",
	 {"quarantine", "number of recent failures"},
	 "node {node} is quarantined for {0time} because it is flapping: it became unreachable "
	 "{1} {1?times|time|times} in a short period{text}. To let it rejoin now: holdfast node "
	 "start {node}"},
	{EVENT_NODE_RELEASED, EVENT_NOTICE, "node-released", {NULL},
	 "the quarantine of node {node} has ended; the node can rejoin the cluster{text}"},
	{EVENT_CONFIG_MISMATCH, EVENT_WARNING, "config-mismatch",
	 {"hash on that node", "configuration hash of the reporting node"},
	 "node {node} uses a different configuration than {origin}{text}. Running services are not "
	 "affected. To compare: holdfast config diff {node}"},
	{EVENT_CONFIG_MATCH, EVENT_INFO, "config-match",
	 {"hash on that node", "configuration hash of the reporting node"},
	 "node {node} uses the same configuration as {origin} again{text}"},
	{EVENT_NODE_LEAVING, EVENT_NOTICE, "node-leaving", {"incarnation"},
	 "the cluster service on node {node} is stopping; its groups will move to other nodes or "
	 "stop{text}"},
	{EVENT_NODE_LEFT, EVENT_NOTICE, "node-left", {"incarnation"},
	 "the cluster service on node {node} has stopped cleanly{text}. The node runs no groups "
	 "until it is started again"},
	{EVENT_NODE_POWER, EVENT_NOTICE, "node-power", {"0 nothing, 1 shutdown, 2 reboot"},
	 "Holdfast has stopped cleanly on node {node}, and the machine {0?remains powered on|is "
	 "shutting down|is rebooting}{text}"},
	{EVENT_NODE_STALLED, EVENT_WARNING, "node-stalled",
	 {"time since the last heartbeat", "stall_timeout", "number of groups on the node"},
	 "holdfastd on {node} is not responding, but the node is up. Its groups will fail over "
	 "unless holdfastd responds within {1time}{text}"},
	{EVENT_NODE_RESUMED, EVENT_NOTICE, "node-resumed", {"time without a heartbeat"},
	 "holdfastd on {node} is responding again after {0time}. No groups were moved{text}"},
	{EVENT_NODE_STALL_EXPIRED, EVENT_WARNING, "node-stall-expired",
	 {"time since the last heartbeat", "stall_timeout"},
	 "holdfastd on {node} has not responded for {0time}, so the node is considered "
	 "failed{text}"},
	{EVENT_RESPONDER_UP, EVENT_NOTICE, "responder-up", {"link", "round-trip time"},
	 "the eBPF heartbeat responder of node {node} is reachable on link {0link}{text}"},
	{EVENT_RESPONDER_DOWN, EVENT_WARNING, "responder-down",
	 {"link", "time since the last reply"},
	 "the eBPF heartbeat responder of node {node} has not replied on link {0link} for "
	 "{1time}{text}"},
	{EVENT_NODE_STOP_CANCELLED, EVENT_NOTICE, "node-stop-cancelled", {NULL},
	 "node {node} remains in the cluster: a start command cancelled its pending stop{text}"},
	{EVENT_WITNESS_LEFT_OUT, EVENT_WARNING, "witness-left-out", {NULL},
	 "{origin} does not count the vote of witness {node} for now{text}. See the log of "
	 "holdfast-witness on {node}"},
	{EVENT_VIEW_PROPOSED, EVENT_INFO, "view-proposed",
	 {"bit mask of the members", "bit mask of the former members"},
	 "{node} proposed a new cluster membership: {0nodes}{text}"},
	{EVENT_VIEW_ACCEPTED, EVENT_INFO, "view-accepted",
	 {"bit mask of the members", "bit mask of the former members"},
	 "{origin} accepted the cluster membership proposed by {node}: {0nodes}{text}"},
	{EVENT_VIEW_INSTALLED, EVENT_NOTICE, "view-installed",
	 {"bit mask of the members", "bit mask of the former members"},
	 "{1change} now consists of {0nodes}{text}"},
	{EVENT_VIEW_LOST, EVENT_WARNING, "view-lost", {"bit mask of the former members"},
	 "{origin} lost contact with the other nodes: it is no longer a cluster member and is "
	 "stopping or parking its groups{text}"},
	{EVENT_LEASE_VALID, EVENT_INFO, "lease-valid",
	 {"time left", "bit mask of the nodes that granted the lease"},
	 "{origin} has quorum and may run groups{text}"},
	{EVENT_LEASE_EXPIRED, EVENT_ERROR, "lease-expired",
	 {"time since the lease expired", "bit mask of the nodes that still grant the lease"},
	 "{origin} lost quorum and is stopping or parking its groups{text}. Check its network "
	 "connection to the other nodes"},
	{EVENT_LEASE_REFUSED, EVENT_ERROR, "lease-refused", {"membership number (epoch) reported "
							     "by the other node"},
	 "{origin} is stopping or parking its groups: {node} reports that a new cluster membership "
	 "was formed without {origin}{text}"},
	{EVENT_TAKEOVER_SAFE, EVENT_NOTICE, "takeover-safe",
	 {"reason: 1 lease expired, 2 confirmed off, 3 stopped cleanly, 4 released its groups, 5 "
	  "never runs groups, 6 lease expired and arbiter reachable, 8 floating IPs blocked by "
	  "the lease filter (groups with other resources still wait)",
	  "time waited", "bit mask of the nodes that granted the lease", "time since the last "
						"heartbeat"},
	 "the groups of node {node} can now fail over safely: {0proof}{text}"},
	{EVENT_TAKEOVER_WAITING, EVENT_NOTICE, "takeover-waiting", {"maximum wait; 0 if unknown"},
	 "the groups of node {node} cannot fail over yet because they may still be running "
	 "there. Waiting until {0?the node is fenced or returns. If you have verified that it is "
	 "powered off, run 'holdfast fence confirm NODE'|its lease expires}{text}"},
	{EVENT_STARTUP_WAIT, EVENT_NOTICE, "startup-wait", {"maximum wait", "bit mask of the "
						"missing nodes"},
	 "waiting up to {0time} for all nodes to join before starting groups. Missing: "
	 "{1nodes}{text}"},
	{EVENT_STARTUP_DONE, EVENT_NOTICE, "startup-done", {"bit mask of the "
						"members", "time waited"},
	 "the cluster has started with {0nodes} after {1time}. Groups can start{text}"},
	{EVENT_LEASE_KEPT, EVENT_NOTICE, "lease-kept",
	 {"length of the pause",
	  "time for which the eBPF heartbeat responder answered in place of holdfastd",
	  "bit mask of the nodes that granted the lease"},
	 "holdfastd on {origin} was paused for {0time}. Its groups kept running{text}"},
	{EVENT_ADDRESS_ANSWERED, EVENT_ERROR, "address-in-use",
	 {"local action: 0 group not started, 1 group kept running, 2 group stopped",
	  "1 if the MAC address belongs to the other node"},
	 "{1?another machine|the MAC address of the other node} answers for a floating IP of group "
	 "{group}. {origin} {0?will not start the group|keeps the group running|is stopping the "
	 "group}{text}. {1?If that machine is not a cluster node, remove the address from it|If "
	 "that node is powered off, the reply comes from a switch: run holdfast fence confirm}"},
	{EVENT_AWAITING_PEER, EVENT_ERROR, "awaiting-peer", {NULL},
	 "{origin} is not starting groups: {node} may be running the groups, and has been "
	 "unreachable since {origin} was stopped{text}. Start or reconnect {node}. If it is "
	 "powered off, run: holdfast fence confirm {node}"},
	{EVENT_PROBES_UNANSWERED, EVENT_INFO, "probes-unanswered",
	 {"probe rounds in which the arbiter replied",
	  "probe rounds in which the arbiter did not reply", "duration"},
	 "the floating IPs of {node} have not answered ARP or ND probes for {2time} (arbiter "
	 "reachable in {0} rounds, unreachable in {1}); {origin} may take over the groups{text}"},
	{EVENT_LEASE_STARVED, EVENT_WARNING, "lease-starved", {"round-trip time", "lease"},
	 "{origin} cannot obtain the lease that it needs to run groups: the heartbeat round-trip "
	 "time is {0time}, and a lease lasts only {1time}{text}. Its groups move to other nodes. "
	 "Check whether its network link is saturated"},
	{EVENT_LEASE_STARVED_END, EVENT_NOTICE, "lease-starved-end", {NULL},
	 "the heartbeats of {origin} are no longer delayed{text}. It can run groups again"},
	{EVENT_LEASE_UNSTABLE, EVENT_WARNING, "lease-unstable",
	 {"number of losses", "longest loss", "detection_time that would have prevented them"},
	 "{origin} has briefly lost quorum {0} times in ten minutes, for up to {1time}{text}. Its "
	 "host or its network may be overloaded. To tolerate that, raise detection_time to "
	 "{2time}"},
	{EVENT_VOTERS_REDUCED, EVENT_WARNING, "voters-reduced",
	 {"bit mask of the voters", "bit mask of the leaving nodes"},
	 "the groups would lose quorum without {1nodes}, so only the votes of {0nodes} count "
	 "now{text}. All votes count again when a majority of the nodes is back"},
	{EVENT_VOTERS_RESTORED, EVENT_NOTICE, "voters-restored", {"bit mask of the voters"},
	 "the votes of all nodes count again: {0nodes}{text}"},
	{EVENT_QUORUM_FORCED, EVENT_WARNING, "quorum-forced",
	 {"bit mask of the nodes that are confirmed off", "1 if they may have newer records"},
	 "an administrator has forced quorum on {origin}, and confirmed that these nodes are off: "
	 "{0nodes}{text}. {1?They cannot have continued without it|Commands that only they know "
	 "are lost}"},
	{EVENT_VOTE_MOVED, EVENT_NOTICE, "vote-moved", {NULL},
	 "in manual mode the vote follows the groups, so {node} has it now and can continue "
	 "alone{text}"},
	/* ---- fencing and the watchdog (docs/design/fencing.md) ---- */
	{EVENT_FENCE_REQUESTED, EVENT_WARNING, "fence-requested",
	 {"node that fences", "reason: 0 group failover, 1 even split",
	  "time since the last heartbeat",
	  "bit mask of the members"},
	 "{0node} will fence node {node} {1?so that its groups can fail over|to resolve an even "
	 "split of the cluster}. The last heartbeat was {2time} ago{text}"},
	{EVENT_FENCE_DELAYED, EVENT_NOTICE, "fence-delayed",
	 {"delay", "part from fence_delay", "part from priority_delay"},
	 "fencing of node {node} is delayed by {0time} in case it returns, and to prevent a fence "
	 "race{text}"},
	{EVENT_FENCE_STARTED, EVENT_NOTICE, "fence-started",
	 {"level, from 1", "attempt, from 1", "incarnation", "time since the last heartbeat"},
	 "{origin} is fencing node {node} (level {0}, attempt {1}){text}"},
	{EVENT_FENCE_CONFIRMED, EVENT_NOTICE, "fence-confirmed",
	 {"level, from 1", "duration of the attempt", "incarnation",
	  "time since fencing was requested"},
	 "node {node} was fenced successfully (level {0}, took {1time}){text}"},
	{EVENT_FENCE_FAILED, EVENT_WARNING, "fence-failed",
	 {"level, from 1", "attempt, from 1", "duration of the attempt", "1 if it was cancelled"},
	 "fencing of node {node} failed at level {0}, attempt {1}{text}. {3?Its groups cannot fail "
	 "over until fencing succeeds. Retrying|The attempt had been cancelled}"},
	{EVENT_FENCE_EXHAUSTED, EVENT_ERROR, "fence-exhausted",
	 {"levels", "rounds through all levels", "time until the next fencing attempt"},
	 "node {node} cannot be fenced: no device confirmed power off (attempts: {1}){text}. Its "
	 "groups cannot fail over. Next attempt in {2time}. If you have verified that the node is "
	 "powered off, run: holdfast fence confirm {node}"},
	{EVENT_FENCE_CANCELLED, EVENT_NOTICE, "fence-cancelled", {"reason"},
	 "fencing of node {node} was cancelled: {0?it is reachable again|this node is no longer "
	 "asked to fence it|it is already confirmed off|the cluster is in maintenance mode}{text}"},
	{EVENT_FENCE_ON, EVENT_NOTICE, "fence-on",
	 {"power: 0 in progress, 1 done, 2 failed; storage: 3 done, 4 failed", "level, from 1"},
	 "node {node} {0?is being powered on again|was powered on again|could not be powered on "
	 "again|can write to its disks again|is still fenced from its disks: unfencing "
	 "failed}{text}"},
	{EVENT_FENCE_MANUAL_CONFIRM, EVENT_WARNING, "fence-manual-confirm",
	 {"incarnation", "request number"},
	 "an administrator confirmed that node {node} is off{text}. Its groups can fail over"},
	{EVENT_FENCE_CHECK, EVENT_WARNING, "fence-check",
	 {"result: 0 none, 1 unknown, 2 normal, 3 degraded, 4 error", "previous result"},
	 "the fencing devices of node {node} {0?are not configured|are not verified yet|are all "
	 "working|are partly unavailable, but fencing is still possible|are not working, so its "
	 "groups cannot fail over} (checked from {origin}){text}"},
	{EVENT_VOTES_WAIVED, EVENT_NOTICE, "votes-discounted",
	 {"reason, as in takeover-safe", "incarnation"},
	 "the remaining half of the cluster has quorum without node {node}: {0proof}{text}"},
	{EVENT_QUORUM_BY_TIE_BREAKER, EVENT_NOTICE, "quorum-by-tie-breaker",
	 {"quorum: 0 majority restored, 1 half of the votes, 2 one node with an arbiter"},
	 "{origin} {0?has regained a majority of the votes|lost contact with half of the cluster "
	 "but keeps its groups running|lost contact with the other node but keeps its groups "
	 "running}{0?|. The other half cannot start these groups in the meantime|. The arbiter is "
	 "the tie-breaker}{text}"},
	{EVENT_FENCE_COMMAND, EVENT_WARNING, "fence-command", {"command", "result", "duration"},
	 "command 'fence {0?off|on|reset|cycle|test|test --power-cycle}' for node {node}: "
	 "{1?started|done|confirmed|failed}{text}"},
	{EVENT_QUORUM_LOSS, EVENT_ERROR, "quorum-loss", {"action"},
	 "{origin} lost quorum and is stopping its groups. The configured on_quorum_loss action "
	 "is {0final}{text}"},
	{EVENT_WATCHDOG_ARMED, EVENT_NOTICE, "watchdog-armed", {"timeout"},
	 "the watchdog of {origin} is armed and resets the node if holdfastd hangs for "
	 "{0time}{text}"},
	{EVENT_WATCHDOG_UNAVAILABLE, EVENT_WARNING, "watchdog-unavailable", {NULL},
	 "{origin} has no working watchdog{text}. Services are not affected, but if the node "
	 "hangs, only fencing can reset it"},
	{EVENT_WATCHDOG_EXPIRING, EVENT_ERROR, "watchdog-expiring", {"time until the reset"},
	 "the watchdog will reset {origin} in {0time}: the node lost quorum and a group has not "
	 "stopped{text}"},
	{EVENT_WATCHDOG_CLOSED, EVENT_NOTICE, "watchdog-closed", {NULL},
	 "the watchdog of {origin} is disarmed because the node runs no groups{text}"},
	{EVENT_NODE_NEEDED, EVENT_NOTICE, "node-needed", {"time since the last heartbeat"},
	 "group {group} is down: it can only run on node {node}, which has been unreachable for "
	 "{0time}{text}. If the node is off and has a fencing device, Holdfast powers it on. "
	 "Otherwise check its power and network"},
	{EVENT_FENCE_VERIFICATION, EVENT_NOTICE, "fence-verification",
	 {"result: 0 not verified, 1 wrongly reports off, 2 controls another machine, 3 test "
	  "failed, 4 script, 5 reports on, 6 identity matches, 7 power cycle passed",
	  "level, from 1"},
	 "fencing level {1} of node {node} is {0?not verified|not trusted|not trusted|not "
	 "trusted|trusted|verified|verified|verified}{0?|: it reports the running node as off|: "
	 "it controls another machine|: it failed the power-cycle test| without verification "
	 "because it is a script| by its power status| by the machine identity| by a power-cycle "
	 "test}{text}"},
	{EVENT_FENCE_INTERRUPTED, EVENT_WARNING, "fence-interrupted",
	 {"time since the last heartbeat"},
	 "node {origin} has no quorum after an attempt to fence node {node}, which has been "
	 "unreachable for {0time}{text}. If its fencing device confirms that it is off, Holdfast "
	 "powers it on"},
	/* ---- groups and resources ---- */
	{EVENT_GROUP_PLACED, EVENT_NOTICE, "group-placed",
	 {"reason", "previous node, 255 for none", "version counter"},
	 "group {group} is assigned to {node} (previously: {1node}, reason: {0cause}){text}"},
	{EVENT_GROUP_STARTING, EVENT_INFO, "group-starting", {"reason"},
	 "group {group} is starting on {node}{text}"},
	{EVENT_GROUP_ONLINE, EVENT_NOTICE, "group-online", {"reason", "duration"},
	 "group {group} is online on {node}, started in {1time}{text}"},
	{EVENT_GROUP_STOPPING, EVENT_INFO, "group-stopping", {"reason"},
	 "group {group} is stopping on {node}{text}"},
	{EVENT_GROUP_OFFLINE, EVENT_NOTICE, "group-offline", {"reason", "duration"},
	 "group {group} has stopped on {node} (took {1time}){text}"},
	{EVENT_GROUP_FAILED, EVENT_ERROR, "group-failed", {"index of the resource"},
	 "{target} failed on {node}{text}. The group fails over if another node can run it"},
	{EVENT_GROUP_NO_TARGET, EVENT_ERROR, "group-no-target", {"bit mask of the nodes where the "
						"group failed"},
	 "group {group} is down: {0?none of its allowed nodes is available. To list these nodes|it "
	 "failed on every available node. Fix the cause, then run}: holdfast group {0?list|start} "
	 "{group}{text}"},
	{EVENT_GROUP_CONFLICT, EVENT_ERROR, "group-conflict", {"bit mask of the nodes that run "
						"the group"},
	 "group {group} is active on multiple nodes ({0nodes}) but should run only on "
	 "{node}{text}. Holdfast is stopping it elsewhere. Check the data of {group} for "
	 "corruption"},
	{EVENT_GROUP_BLOCKED, EVENT_ERROR, "group-blocked",
	 {"reason: 1 maintenance mode, 2 manual failover, 3 failover_limit, 4 exclusion rule, 5 "
	  "monitor error, 7 a group that did not start in time, 8 holdfastd not responding, 9 "
	  "missing interface or program, 10 another machine has its floating IP, 12 final action, "
	  "15 its disk is in use on another node",
	  "bit mask of the nodes that cannot run the group for this reason"},
	 "group {group} is not started: {0block}{text}"},
	{EVENT_GROUP_WAITING, EVENT_NOTICE, "group-waiting",
	 {"group that is being waited for", "0 start, 1 stop", "maximum wait"},
	 "group {group} is waiting up to {2time} for group {0group} to {1?start|stop} first{text}"},
	{EVENT_RESOURCE_STARTING, EVENT_INFO, "resource-starting", {"operation", "duration"},
	 "resource {resource} of group {group} is starting on {node}{text}"},
	{EVENT_RESOURCE_ONLINE, EVENT_INFO, "resource-online", {"operation", "duration"},
	 "resource {resource} of group {group} is online on {node}, started in {1time}{text}"},
	{EVENT_RESOURCE_START_FAILED, EVENT_ERROR, "resource-start-failed",
	 {"operation", "duration", "1 if a promotion was refused"},
	 "resource {resource} of group {group} failed to start on {node}{text}"},
	{EVENT_RESOURCE_STOPPING, EVENT_INFO, "resource-stopping", {"operation", "duration"},
	 "resource {resource} of group {group} is stopping on {node}{text}"},
	{EVENT_RESOURCE_OFFLINE, EVENT_INFO, "resource-offline", {"operation", "duration"},
	 "resource {resource} of group {group} has stopped on {node} (took {1time}){text}"},
	{EVENT_RESOURCE_STOP_FAILED, EVENT_ERROR, "resource-stop-failed",
	 {"operation", "duration"},
	 "resource {resource} failed to stop on {node}{text}. It may still be running, so group "
	 "{group} cannot start on another node. Stop it manually, then run: holdfast group start "
	 "{group}"},
	{EVENT_RESOURCE_LOST, EVENT_ERROR, "resource-lost",
	 {"operation", "duration", "how long it was down if systemd has restarted it; otherwise 0"},
	 "resource {resource} of group {group} stopped unexpectedly on {node}{text}"},
	{EVENT_RESOURCE_TIMEOUT, EVENT_ERROR, "resource-timeout", {"operation", "duration"},
	 "an operation on resource {resource} of group {group} timed out on {node} after "
	 "{1time}{text}"},
	{EVENT_RESOURCE_RETRY, EVENT_WARNING, "resource-retry",
	 {"attempt", "attempts allowed", "0 start, 1 stop"},
	 "resource {resource} of group {group} failed to {2?start|stop} on {node}. Retrying, "
	 "attempt {0} of {1}{text}"},
	{EVENT_RESOURCE_RESTARTING, EVENT_NOTICE, "resource-restarting",
	 {"monitor, 65535 for none"},
	 "resource {resource} of group {group} is being restarted on {node}{0found}{text}"},
	{EVENT_FIP_ANNOUNCED, EVENT_INFO, "fip-announced", {NULL},
	 "{node} announced the floating IP of resource {resource} to the network{text}"},
	{EVENT_FIP_CONFLICT, EVENT_ERROR, "fip-conflict", {NULL},
	 "another machine also uses the floating IP of resource {resource}{text}. Group {group} "
	 "keeps running on {node}, but clients may reach the wrong machine. Remove the address "
	 "from the other machine"},
	{EVENT_FIP_REPAIRED, EVENT_WARNING, "fip-repaired", {NULL},
	 "{node} restored the floating IP of resource {resource}{text}"},
	{EVENT_GROUP_RESTARTING, EVENT_NOTICE, "group-restarting", {"monitor, 65535 for none"},
	 "group {group} is being restarted on {node}{0found}{text}"},
	{EVENT_GROUP_WAIT_TIMEOUT, EVENT_WARNING, "group-wait-timeout",
	 {"group that was waited for", "0 start, 1 stop", "time waited",
	  "0 cancelled, 1 continued anyway"},
	 "group {group} {3?is not|is} being {1?started|stopped}{3?| without waiting any longer}: "
	 "group {0group} was not {1?online|offline} within {2time}{text}"},
	{EVENT_GROUP_FAILOVER_LIMIT, EVENT_ERROR, "group-failover-limit",
	 {"failovers", "failover_limit", "failover_window"},
	 "group {group} is down: it reached its failover_limit of {1}{text}. Fix the cause, then "
	 "run: holdfast group start {group}"},
	{EVENT_PREREQUISITE_UNMET, EVENT_WARNING, "prerequisite-unmet",
	 {"problem: 1 resource warning, 2 not protected, 3 full disk, 4 address conflict, 5 not "
	  "reachable, 6 another prerequisite is missing",
	  "time unreachable for clients"},
	 "{0obstacle}{text}"},
	{EVENT_PREREQUISITE_MET, EVENT_NOTICE, "prerequisite-met",
	 {"previous problem, as in prerequisite-unmet; 0 for a failed start",
	  "time unreachable for clients", "1 if the problem can merely no longer be observed"},
	 "group {group} {0?can run|has no warning|can run|has free disk space|no longer has an "
	 "address conflict|can be reached|can run} on {node}{0? again|| again| again|| "
	 "again}{text}"},
	{EVENT_GROUP_RETRY_WAIT, EVENT_ERROR, "group-retry-wait",
	 {"time until the retry", "previous retries"},
	 "group {group} is down after a failure and will be started again in {0time}{text}. To "
	 "start it now: holdfast group start {group}"},
	{EVENT_GROUP_RETRY, EVENT_NOTICE, "group-retry", {"retry number"},
	 "retrying the start of group {group} after its failure{text}"},
	{EVENT_FINAL_ACTION, EVENT_ERROR, "final-action",
	 {"final action", "monitor, 65535 for none"},
	 "{node} {0action} because recovery failed (resource: "
	 "{resource}, monitor: {1monitor}){text}"},
	{EVENT_FINAL_SUPPRESSED, EVENT_ERROR, "final-suppressed",
	 {"final action", "monitor, 65535 for none", "bit mask of the other members"},
	 "recovery failed on {node} (resource: {resource}, monitor: {1monitor}){text}. The final "
	 "action '{0final}' is skipped because no other node could take over. Manual repair is "
	 "required"},
	{EVENT_FINAL_IMPOSSIBLE, EVENT_ERROR, "final-impossible",
	 {"final action", "monitor, 65535 for none"},
	 "{node} cannot execute the final action '{0final}' (resource: {resource}, monitor: "
	 "{1monitor}){text}. Manual repair is required"},
	{EVENT_POWER_ACTION, EVENT_WARNING, "power-action",
	 {"final action", "monitor, 65535 for none"},
	 "node {node} is going down (action '{0final}', resource: {resource}, monitor: "
	 "{1monitor}){text}"},
	{EVENT_RESOURCE_CHECK, EVENT_WARNING, "resource-check", {NULL},
	 "the check of resource {resource} of group {group} on {node} reported a warning{text}"},
	{EVENT_RESOURCE_FOUND, EVENT_WARNING, "resource-found", {"operation", "duration"},
	 "resource {resource} of group {group} is running on {node}, but Holdfast did not start it "
	 "there{text}. Holdfast stops the resource unless the group is assigned to {node}. Make "
	 "sure that the resource is not started at boot"},
	{EVENT_NOTIFY_FAILED, EVENT_WARNING, "notify-failed", {NULL},
	 "the notify program of group {group} failed on {origin}{text}. The group is not affected"},
	{EVENT_ROUTE_RESTORED, EVENT_WARNING, "route-restored", {NULL},
	 "a route or routing rule of resource {resource} was missing on {node} and has been "
	 "restored{text}"},
	{EVENT_ROUTE_MISSING, EVENT_ERROR, "route-missing", {NULL},
	 "a route or routing rule of resource {resource} is missing on {node}{text}. Some clients "
	 "may be unreachable. Holdfast keeps trying to add the route or rule"},
	{EVENT_POWER_FAILED, EVENT_ERROR, "power-failed",
	 {"final action", "monitor, 65535 for none", "time until the next attempt"},
	 "{node} has stopped its groups, but its final action '{0final}' failed{text}. Retrying "
	 "in {2time}"},
	/* ---- commands, configuration and monitors ---- */
	{EVENT_DISK_IN_USE, EVENT_ERROR, "disk-in-use", {"operation", "duration"},
	 "disk {resource} of group {group} is in use on {node}, outside Holdfast's control. To "
	 "prevent data corruption, the group will not start on another node. To release the "
	 "disk{text}"},
	{EVENT_DISK_FREE, EVENT_NOTICE, "disk-free", {"operation", "duration"},
	 "disk {resource} is no longer in use on {node}: group {group} can start there{text}"},
	{EVENT_INSTANCE_STARTED, EVENT_INFO, "instance-started", {NULL},
	 "resource {resource} of group {group} is running on {node}{text}"},
	{EVENT_INSTANCE_STOPPED, EVENT_INFO, "instance-stopped", {NULL},
	 "resource {resource} of group {group} is no longer running on {node}{text}"},
	{EVENT_INSTANCE_FAILED, EVENT_WARNING, "instance-failed", {NULL},
	 "the clone instance of resource {resource} of group {group} failed on {node}{text}. "
	 "Holdfast retries within 5 minutes"},
	{EVENT_QUEUEING_DISABLED, EVENT_WARNING, "queueing-disabled", {NULL},
	 "{origin} disabled multipath queueing to stop disk {resource}, which has no working "
	 "path{text}. Queued I/O will fail. Queueing is restored after the stop. Repair the "
	 "storage paths of {origin}"},
	{EVENT_QUEUEING_RESTORED, EVENT_NOTICE, "queueing-restored", {NULL},
	 "{origin} restored the configured multipath queueing of disk {resource}{text}"},
	{EVENT_QUEUEING_FAILED, EVENT_ERROR, "queueing-failed", {NULL},
	 "{origin} cannot change the multipath queueing of disk {resource}{text}. Retrying. "
	 "Check that multipathd is running on that node"},
	{EVENT_RESOURCE_UNKNOWN, EVENT_WARNING, "resource-unknown", {"operation", "duration"},
	 "cannot tell whether resource {resource} is running on {node}{text}. Group {group} is not "
	 "started on any node until a probe succeeds"},
	{EVENT_MONITOR_UNRELIABLE, EVENT_WARNING, "monitor-unreliable", {NULL},
	 "the resource agent reports {resource} as running on {node} right after a "
	 "successful stop, so a crash of the service may go unnoticed{text}. Check the agent's "
	 "monitor action and its parameters"},
	{EVENT_STANDBY_UNCHECKED, EVENT_WARNING, "standby-unchecked", {NULL},
	 "the standby {node} cannot be compared with the owner of group {group}{text}"},
	{EVENT_STANDBY_CHECKED, EVENT_NOTICE, "standby-checked", {NULL},
	 "the standby {node} of group {group} can be compared again{text}"},
	{EVENT_REHEARSAL_FAILED, EVENT_INFO, "rehearsal-failed", {NULL},
	 "group {group} would fail to start on {node}, so planned moves are refused{text}"},
	{EVENT_REHEARSAL_PASSED, EVENT_INFO, "rehearsal-passed", {NULL},
	 "{node} no longer expects the start of group {group} to fail{text}"},
	{EVENT_TCP_RESET, EVENT_INFO, "tcp-reset", {"number of connections"},
	 "{node} reset {0} TCP {0?connections|connection|connections} of the floating IP of "
	 "resource {resource}{text}"},
	{EVENT_TCP_TICKLED, EVENT_INFO, "tcp-tickled", {"number of connections"},
	 "{node} sent tickle ACKs to end {0} stale TCP {0?connections|connection|connections} of "
	 "the floating IP of resource {resource}{text}"},
	{EVENT_TCP_PROBLEM, EVENT_WARNING, "tcp-problem", {NULL},
	 "{origin} may fail to reset TCP connections when a floating IP moves{text}. Services "
	 "and failovers are not affected"},
	{EVENT_TCP_HELPER_EXITED, EVENT_WARNING, "tcp-helper-exited", {"restart delay"},
	 "{origin} cannot reset TCP connections because holdfast-tcp exited{text}. Restarting it "
	 "in {0time}. Services and failovers are not affected"},
	{EVENT_GROUP_PARKED, EVENT_WARNING, "group-parked", {"time limit"},
	 "group {group} is parked on {node}, which has lost quorum: it is frozen and blocked, and "
	 "can resume within {0time}{text}"},
	{EVENT_GROUP_UNPARKED, EVENT_NOTICE, "group-unparked", {"time for which it was parked"},
	 "group {group} has resumed on {node} without a restart, after {0time}{text}"},
	{EVENT_PARKING_ENDED, EVENT_NOTICE, "parking-ended", {"reason", "thawed for its stop"},
	 "parked group {group} cannot resume on {node}{text}"},
	{EVENT_FAILOVER_DELAYED, EVENT_NOTICE, "failover-delayed", {"time limit"},
	 "group {group} waits up to {0time} for {node}, which may only be paused or cut off{text}"},
	{EVENT_STOP_FORCED, EVENT_WARNING, "stop-forced", {NULL},
	 "forcing resource {resource} to stop on {node}{text}"},
	{EVENT_UPGRADE_WAIT, EVENT_NOTICE, "upgrade-wait", {NULL},
	 "the recovery of resource {resource} on {node} waits for a package upgrade{text}"},
	{EVENT_LEAK_FOUND, EVENT_WARNING, "leak-found", {"1 if temporary, 2 if proven"},
	 "resource {resource} on {node} is not isolated{text}"},
	{EVENT_LEAK_ENDED, EVENT_NOTICE, "leak-ended", {"1 if temporary, 2 if proven"},
	 "group {group} counts as isolated again{text}"},
	{EVENT_STANDBY_DIFFERS, EVENT_WARNING, "standby-differs", {"1 if files differ"},
	 "the standby {node} differs from the owner of group {group}{text}"},
	{EVENT_STANDBY_MATCHES, EVENT_NOTICE, "standby-matches", {NULL},
	 "the differences of {node} for group {group} have ended or were accepted{text}"},
	{EVENT_NODE_FILES_COPIED, EVENT_NOTICE, "node-files-copied", {NULL},
	 "{node} has copied settings of another node{text}"},
	{EVENT_NODE_FILES_DIFFER, EVENT_WARNING, "node-files-differ", {NULL},
	 "{node} is not set up like the other nodes{text}"},
	{EVENT_NODE_FILES_MATCH, EVENT_INFO, "node-files-match", {NULL},
	 "{node} is set up like the other nodes again{text}"},
	{EVENT_DATA_UNPROTECTED, EVENT_WARNING, "data-unprotected", {NULL},
	 "resource {resource} has stored data on {node} that stay behind in a move{text}"},
	{EVENT_DATA_UNPROTECTED_ENDED, EVENT_NOTICE, "data-unprotected-ended", {NULL},
	 "local data of resource {resource} on {node} were moved, accepted or removed{text}"},
	{EVENT_CACHE_ASSUMED, EVENT_NOTICE, "cache-assumed", {NULL},
	 "resource {resource} writes files on {node} that stay behind in a move, and are taken for "
	 "a cache or a log{text}"},
	{EVENT_WRITES_AT_RISK, EVENT_WARNING, "writes-at-risk", {NULL},
	 "{node} has found that a takeover of group {group} is unsafe{text}"},
	{EVENT_WRITES_AT_RISK_ENDED, EVENT_NOTICE, "writes-at-risk-ended", {NULL},
	 "{node} no longer reports unsafe settings in group {group}{text}"},
	{EVENT_FILES_PENDING, EVENT_INFO, "files-pending", {NULL},
	 "{node} is comparing or copying the files of group {group}{text}"},
	{EVENT_FILES_COPIED, EVENT_NOTICE, "files-copied", {NULL},
	 "the standby {node} has followed a change to the files of group {group}{text}"},
	{EVENT_FILES_IN_STEP, EVENT_INFO, "files-in-step", {NULL},
	 "{node} has no files of group {group} left to copy{text}"},
	{EVENT_FILES_BEHIND, EVENT_WARNING, "files-behind", {NULL},
	 "{node} cannot follow the files of group {group}{text}"},
	{EVENT_FILES_CONFLICT, EVENT_WARNING, "files-conflict", {NULL},
	 "the standby {node} has files of group {group} that conflict with the owner's{text}"},
	{EVENT_UNIT_STOP_REQUESTED, EVENT_WARNING, "unit-stop-requested", {NULL},
	 "resource {resource} was stopped on {node} with systemctl, and may stay stopped for five "
	 "minutes{text}"},
	{EVENT_UNIT_STOP_ENDED, EVENT_NOTICE, "unit-stop-ended", {NULL},
	 "the requested stop of resource {resource} on {node} has ended{text}"},
	{EVENT_UNIT_START_REFUSED, EVENT_NOTICE, "unit-start-refused", {NULL},
	 "systemd has not started resource {resource} on {node}, because that node is a standby of "
	 "group {group}{text}"},
	{EVENT_REQUEST_RECEIVED, EVENT_NOTICE, "request-received",
	 {"request kind", "request number",
	  "index of the resource or monitor, timeout multiplier, or configuration hash",
	  "1 if a stop is part of a restart"},
	 "command received on {origin}{from}: {2command}"},
	{EVENT_REQUEST_ANSWERED, EVENT_NOTICE, "request-answered",
	 {"request kind", "request number", "result code",
	  "index of the resource or monitor, timeout multiplier, configuration hash, or 1 with "
	  "--force"},
	 "command '{3command}': {2answer}{text}"},
	{EVENT_MAINTENANCE_STARTED, EVENT_WARNING, "maintenance-started", {"request number"},
	 "the cluster is in maintenance mode: no automatic start, stop or failover{text}. To end "
	 "it: holdfast maintenance off"},
	{EVENT_MAINTENANCE_ENDED, EVENT_NOTICE, "maintenance-ended", {"request number"},
	 "maintenance mode has ended{text}"},
	{EVENT_RATIO_SET, EVENT_NOTICE, "ratio-set", {"ratio", "time left"},
	 "timeouts on {origin} are multiplied by {0} for the next {1time}, as requested by an "
	 "administrator{text}"},
	{EVENT_RATIO_ENDED, EVENT_NOTICE, "ratio-ended",
	 {"previous multiplier", "time for which the multiplier would still have applied; 0 if it "
				 "expired"},
	 "timeouts on {origin} are back to their configured values{text}"},
	{EVENT_CONFIG_READY, EVENT_INFO, "config-ready",
	 {"generation of the active configuration", "hash of the new configuration"},
	 "{origin} has accepted the new configuration{text}. It takes effect once all nodes have"
	 " accepted it"},
	{EVENT_CONFIG_AGREED, EVENT_NOTICE, "config-agreed",
	 {"configuration generation", "hash"},
	 "all nodes have validated the new configuration and are applying it{text}"},
	{EVENT_CONFIG_APPLIED, EVENT_NOTICE, "config-applied",
	 {"configuration generation", "hash"},
	 "{origin} has applied the new configuration{text}"},
	{EVENT_CONFIG_FAILED, EVENT_WARNING, "config-failed",
	 {"configuration generation", "hash"},
	 "{origin} could not apply the new configuration and keeps the old one{text}. It will try "
	 "again"},
	{EVENT_SCRIPT_STARTED, EVENT_NOTICE, "script-started", {"user id", "time limit"},
	 "{origin} is running script{named} (timeout {1time})"},
	{EVENT_SCRIPT_ENDED, EVENT_NOTICE, "script-ended",
	 {"exit code, or 128 plus the signal number", "duration"},
	 "script{named} on {origin} finished with exit code {0} after {1time}"},
	{EVENT_CONFIG_UNWRITTEN, EVENT_WARNING, "config-write-failed",
	 {"configuration generation", "hash"},
	 "{origin} uses the new configuration, but could not save it to the configuration "
	 "file{text}. Retrying"},
	{EVENT_GROUP_MAINTENANCE, EVENT_NOTICE, "group-maintenance",
	 {"1 if maintenance begins, 0 if it ends"},
	 "automatic recovery of group {group} on {node} is {0?active again|suspended for "
	 "maintenance}{text}"},
	{EVENT_GROUP_RECHECK, EVENT_INFO, "group-recheck", {NULL},
	 "maintenance mode has ended; making sure that group {group} was not started by hand on "
	 "{node}{text}"},
	{EVENT_RESTART_RESUMED, EVENT_NOTICE, "restart-resumed", {NULL},
	 "starting group {group}, because {node} has not completed the restart that it "
	 "began{text}"},
	{EVENT_RESOURCE_RESTART_RESUMED, EVENT_NOTICE, "resource-restart-resumed", {NULL},
	 "starting resource {resource}, because {node} has not completed the restart that it "
	 "began{text}"},
	{EVENT_REQUESTED_BY, EVENT_NOTICE, "requested-by", {"job number, or 0 for a script"},
	 "{origin} received the request for this {0?script|job}{from}"},
	{EVENT_FAILURES_CLEARED, EVENT_INFO, "failures-cleared", {NULL},
	 "the recorded failures of group {group} were cleared by a command{text}"},
	{EVENT_ALERT_SENT, EVENT_INFO, "alert-sent", {"0 problem, 1 recovery"},
	 "{origin} sent {0?an alert|a recovery notice}{text}"},
	{EVENT_ALERT_FAILED, EVENT_WARNING, "alert-failed", {"0 problem, 1 recovery"},
	 "{origin} could not send {0?an alert|a recovery notice}{text}. For details, run on that "
	 "node: journalctl -u holdfast-notify"},
	{EVENT_USER_MESSAGE, EVENT_NOTICE, "user-message", {"severity"},
	 "message from an administrator on {origin}{text}"},
	{EVENT_DRILL_PASSED, EVENT_NOTICE, "drill-passed", {"outage"},
	 "the failover test of group {group} has passed, with an outage of {0time}{text}"},
	{EVENT_DRILL_FAILED, EVENT_WARNING, "drill-failed", {NULL},
	 "the failover test of group {group} has failed{text}"},
	{EVENT_ALERT_TEST, EVENT_INFO, "alert-test", {NULL},
	 "{origin} asks each node to send a test alert{text}"},
	{EVENT_OPERATION_RESUMED, EVENT_WARNING, "operation-resumed", {NULL},
	 "{origin} takes over an operation whose process or node has died{text}"},
	{EVENT_OPERATION_FINISHED, EVENT_NOTICE, "operation-finished", {NULL},
	 "{origin} has finished the interrupted operation{text}"},
	{EVENT_OPERATION_UNDONE, EVENT_WARNING, "operation-undone", {NULL},
	 "{origin} has undone the interrupted operation{text}"},
	{EVENT_OPERATION_FAILED, EVENT_ERROR, "operation-failed", {NULL},
	 "{origin} could neither finish nor undo the interrupted operation{text}"},
	{EVENT_MONITOR_NORMAL, EVENT_NOTICE, "monitor-normal", {"monitor", "previous status"},
	 "monitor {0monitor} passed on {node} (previous status: {1status}){text}"},
	{EVENT_MONITOR_CAUTION, EVENT_WARNING, "monitor-caution", {"monitor", "previous status"},
	 "a check of monitor {0monitor} failed on {node}{text}. The check is retried before "
	 "recovery starts"},
	{EVENT_MONITOR_ERROR, EVENT_ERROR, "monitor-error", {"monitor", "previous status"},
	 "monitor {0monitor} reports a failure on {node}{text}"},
	{EVENT_MONITOR_STARTED, EVENT_INFO, "monitor-started", {"monitor"},
	 "monitor {0monitor} has started on {node}{text}"},
	{EVENT_MONITOR_STOPPED, EVENT_INFO, "monitor-stopped", {"monitor"},
	 "monitor {0monitor} was stopped on {node} because its target is not running there{text}"},
	{EVENT_MONITOR_SUSPENDED, EVENT_NOTICE, "monitor-suspended", {"monitor"},
	 "monitor {0monitor} is suspended on {node}{text}. To resume it: holdfast monitor resume "
	 "{0monitor}"},
	{EVENT_MONITOR_RESUMED, EVENT_NOTICE, "monitor-resumed", {"monitor"},
	 "monitor {0monitor} was resumed on {node}{text}"},
	{EVENT_MONITOR_FAILING, EVENT_WARNING, "monitor-failing", {"monitor"},
	 "an administrator injected a failure into monitor {0monitor} on {node}{text}. This "
	 "triggers a real recovery. To clear it: holdfast monitor unfail {0monitor}"},
	{EVENT_MONITOR_FAILING_ENDED, EVENT_NOTICE, "monitor-failing-ended", {"monitor"},
	 "the injected failure of monitor {0monitor} on {node} was cleared{text}"},
	{EVENT_MONITOR_RESTART, EVENT_WARNING, "monitor-restart",
	 {"monitor", "restart", "number of restarts allowed before a failover"},
	 "monitor {0monitor} is restarting {target} on {node}, restart {1} of {2}{text}"},
	{EVENT_MONITOR_FAILOVER, EVENT_WARNING, "monitor-failover",
	 {"monitor", "failover", "number of failovers allowed before the final action"},
	 "monitor {0monitor} is moving {target} away from {node}, failover {1} of {2}{text}"},
	{EVENT_MONITOR_SCRIPT, EVENT_NOTICE, "monitor-script",
	 {"monitor", "step: 0 restart, 1 failover, 2 final action",
	  "hook state: 0 started, 1 finished, 2 failed or timed out"},
	 "the {1?before_restart|before_failover|before_final} hook of monitor {0monitor} on {node} "
	 "{2?is running|has finished|has failed}; the {1?restart|failover|final action} {2?waits "
	 "for the hook to finish|starts now|starts anyway}{text}"},
	{EVENT_MONITOR_SKIPPED, EVENT_NOTICE, "monitor-skipped",
	 {"monitor",
	  "reason: 0 not running, 1 maintenance mode, 2 another recovery, 3 node not online, 4 "
	  "final action taken, 5 new monitor"},
	 "recovery for monitor {0monitor} on {node} is skipped: {1skip}{text}"},
	{EVENT_FAIL_COUNT_EXPIRED, EVENT_INFO, "fail-count-expired",
	 {"monitor", "restarts", "failovers"},
	 "the fail count of monitor {0monitor} on {node} has expired and was reset{text}"},
	{EVENT_VOLUME_DEGRADED, EVENT_WARNING, "volume-degraded",
	 {"volume", "nodes", "time for which writes were blocked"},
	 "volume {0volume} is degraded: it continues without its replica on {1nodes}. Writes "
	 "resumed {2time} after DRBD had given up on that replica{text}. The volume cannot fail "
	 "over until that replica is in sync again"},
	{EVENT_VOLUME_IN_SYNC, EVENT_NOTICE, "volume-in-sync", {"volume"},
	 "all replicas of volume {0volume} are in sync again{text}"},
	{EVENT_VOLUME_STALE_PROMOTED, EVENT_WARNING, "volume-stale-promoted",
	 {"volume", "command number"},
	 "an administrator promoted the stale replica of volume {0volume} on {node}{text}. "
	 "Writes that reached only other replicas are lost"},
	{EVENT_VOLUME_BLOCKED, EVENT_ERROR, "volume-blocked", {"volume", "time blocked"},
	 "writes to volume {0volume} on {node} have been blocked for {1time}{text}. They resume "
	 "when the peer replica reconnects or the cluster marks it as stale"},
	{EVENT_VOLUME_DISK_ROLLBACK, EVENT_ERROR, "volume-disk-rollback", {"volume"},
	 "the replica of volume {0volume} on {node} is older than its last recorded state{text}. "
	 "Its disk was rolled back or restored, so it needs a full resync from the other replica"},
	{EVENT_VOLUME_DISK_DEAD, EVENT_ERROR, "volume-disk-dead", {"volume", "next owner"},
	 "the disk of volume {0volume} on {node} has failed, so group {group} moves to the replica "
	 "on {1node}{text}"},
	{EVENT_VOLUME_DISK_HUNG, EVENT_ERROR, "volume-disk-hung", {"volume", "next owner"},
	 "the disk of volume {0volume} on {node} is not responding, and group {group} cannot stop "
	 "there. {node} makes way for {1node}{text}"},
	{EVENT_VOLUME_DISK_WAIT, EVENT_ERROR, "volume-disk-wait", {"volume"},
	 "the disk of volume {0volume} on {node} is not responding, but group {group} waits for "
	 "it{text}"},
	{EVENT_VOLUME_VERIFIED, EVENT_INFO, "volume-verified", {"volume"},
	 "the replicas of volume {0volume} were compared, and are identical{text}"},
	{EVENT_VOLUME_PROBLEM, EVENT_WARNING, "volume-problem", {"volume", "kind of problem"},
	 "the replica of volume {0volume} on {node} has a problem{text}"},
	{EVENT_VOLUME_RECOVERED, EVENT_NOTICE, "volume-recovered", {"volume"},
	 "the replica of volume {0volume} on {node} no longer has a problem{text}"},
	{EVENT_VOLUME_SPLIT, EVENT_ERROR, "volume-split", {"volume"},
	 "split brain on volume {0volume}: its replicas have diverged. The service keeps running "
	 "on its local replica. Decide which node has the correct data, then overwrite the other "
	 "replica: holdfast volume heal {0volume} --keep NODE{text}"},
	{EVENT_VOLUME_HEALED, EVENT_NOTICE, "volume-healed", {"volume"},
	 "the split brain of volume {0volume} is resolved and replication has resumed{text}"},
	{EVENT_VOLUME_GROWN, EVENT_NOTICE, "volume-grown", {"volume", "size in bytes"},
	 "volume {0volume} was resized to {1bytes}{text}"},
	{EVENT_VOLUME_LINK, EVENT_NOTICE, "volume-link", {"volume", "link"},
	 "volume {0volume} now replicates over network link {1}{text}"},
	{EVENT_VOLUME_ROLLED_BACK, EVENT_NOTICE, "volume-rolled-back", {"volume"},
	 "volume {0volume} was rolled back to a snapshot{text}"},
	{EVENT_FILL_LEVEL, EVENT_INFO, "fill-level",
	 {"available bytes", "size in bytes", "0", "serial number"},
	 "the file system of resource {resource} has enough space{text}"},
	{EVENT_SPACE_LOW, EVENT_WARNING, "space-low",
	 {"available bytes", "size in bytes", "time until it is full, or 0", "serial number"},
	 "the file system of resource {resource} is filling up{text}"},
	{EVENT_INODES_LOW, EVENT_WARNING, "inodes-low",
	 {"available bytes", "size in bytes", "0", "serial number"},
	 "the file system of resource {resource} is running out of inodes{text}"},
	{EVENT_VOLUME_HELPER_EXITED, EVENT_WARNING, "volume-helper-exited", {"restart delay"},
	 "holdfast-volume on {origin} exited{text}. Restarting it in {0time}. Volumes in use are "
	 "not affected"},
	{EVENT_JOB_STARTED, EVENT_NOTICE, "job-started",
	 {"job type", "id of the volume or site", "requested value, such as the new size",
	  "user id"},
	 "job started: {0job}{named}"},
	{EVENT_JOB_DONE, EVENT_NOTICE, "job-done", {"job type", "job number"},
	 "job completed: {0job}{named}"},
	{EVENT_JOB_FAILED, EVENT_ERROR, "job-failed", {"job type", "job number"},
	 "job failed: {0job}{named}"},
	{EVENT_SITE_PROXY_EXITED, EVENT_WARNING, "site-proxy-exited", {"restart delay"},
	 "{origin} has no connection to other sites because holdfast-site exited{text}. "
	 "Restarting it in {0time}. Services are not affected"},
	{EVENT_SITE_CONNECTED, EVENT_NOTICE, "site-connected", {NULL},
	 "{origin} is connected to site{named}"},
	{EVENT_SITE_LOST, EVENT_WARNING, "site-lost", {NULL},
	 "{origin} has no connection to site{named}. Services are not affected, but volumes are "
	 "not replicated to that site"},
	{EVENT_PAIR_ACTIVE, EVENT_NOTICE, "pair-active",
	 {"volume", "state", "time up to which the replica has all writes",
	  "1 if the replica is usable"},
	 "volume {0volume} is in sync between the site of {origin} and site{named}"},
	{EVENT_PAIR_COPYING, EVENT_NOTICE, "pair-syncing",
	 {"volume", "state", "time up to which the replica has all writes",
	  "1 if the replica is usable"},
	 "volume {0volume} is resynchronising between the site of {origin} and site{named}. The "
	 "target replica is inconsistent until the resync finishes"},
	{EVENT_PAIR_BEHIND, EVENT_WARNING, "pair-interrupted",
	 {"volume", "state", "time up to which the replica has all writes",
	  "1 if the replica is usable"},
	 "replication of volume {0volume} to the remote site is interrupted{text}. If this site "
	 "fails now, the latest writes are lost"},
	{EVENT_PAIR_SWITCHING, EVENT_NOTICE, "pair-switching",
	 {"volume", "state", "time up to which the replica has all writes",
	  "1 if the replica is usable"},
	 "a switchover of volume {0volume} between the site of {origin} and site{named} is in "
	 "progress. For its status: holdfast volume list"},
	{EVENT_PAIR_SPLIT, EVENT_ERROR, "pair-split",
	 {"volume", "state", "time up to which the replica has all writes",
	  "1 if the replica is usable"},
	 "split brain on volume {0volume}: it was modified independently at the site of {origin} "
	 "and at site{named}. Choose the site whose data to keep, and stop the volume's group at "
	 "the other site, whose changes will be lost. Then run: holdfast volume heal {0volume} "
	 "--keep SITE_TO_KEEP"},
	{EVENT_PAIR_PROMOTED, EVENT_NOTICE, "pair-promoted", {"volume"},
	 "volume {0volume} is now primary at the site of {origin} and secondary at site{named}"},
	{EVENT_PAIR_DEMOTED, EVENT_NOTICE, "pair-demoted", {"volume"},
	 "volume {0volume} is now primary at site{named} and secondary at the site of {origin}"},
	{EVENT_PAIR_FORCED, EVENT_WARNING, "pair-forced", {"volume"},
	 "volume {0volume} was forcibly promoted at the site of {origin} and may lack the latest "
	 "writes made at site{named}"},
	{EVENT_SITE_ACTIVE, EVENT_NOTICE, "site-active",
	 {"site term", "1 if automatic"},
	 "the site of {origin} is now the active site{1?| because the other site failed}{text}"},
	{EVENT_SITE_PASSIVE, EVENT_NOTICE, "site-passive",
	 {"site term", "1 if automatic"},
	 "the site of {origin} is now passive{text}"},
	{EVENT_SITE_LEAVING, EVENT_NOTICE, "site-leaving", {"site term"},
	 "the site of {origin} is stopping the groups with site = \"active\" for a switchover to "
	 "the other site{text}"},
	{EVENT_SITE_TAKEOVER, EVENT_WARNING, "site-takeover",
	 {"site term", "1 if the takeover is automatic, 2 if no site was active"},
	 "the site of {origin} is taking over as the active site{1?: an administrator forced the "
	 "promotion|: the lease of the other site has expired|: no site was active}{text}"},
	{EVENT_SITE_SWITCH_ABORTED, EVENT_WARNING, "site-switch-aborted", {"why"},
	 "the site switchover was rolled back, and the active site is unchanged: {0?unknown "
	 "reason|an administrator cancelled it|the other site is unreachable|a group did not "
	 "stop|replication did not catch up|the other site is active|etcd is not "
	 "responding}{text}"},
	{EVENT_SITE_LEASE_LOST, EVENT_ERROR, "site-lease-lost", {NULL},
	 "{origin} is stopping the groups with site = \"active\": neither etcd nor the other "
	 "site confirms that this site is active{text}. The groups restart when etcd or the "
	 "other site is reachable again"},
	{EVENT_ETCD_LOST, EVENT_WARNING, "etcd-lost", {NULL},
	 "{origin} cannot reach etcd{text}. Services keep running, but may stop if the other "
	 "site cannot be reached either. Check etcd and the network connection to it"},
	{EVENT_ETCD_RECOVERED, EVENT_NOTICE, "etcd-recovered", {NULL},
	 "{origin} can reach etcd again{text}"},
	{EVENT_ETCD_HELPER_EXITED, EVENT_WARNING, "etcd-helper-exited", {"restart delay"},
	 "holdfast-etcd on {origin} exited{text}. Restarting it in {0time}. Services keep running"},
	{EVENT_SITE_PEER_LEASE, EVENT_WARNING, "site-peer-lease", {NULL},
	 "the site of {origin} remains active without etcd because the other site has confirmed "
	 "that it stays passive{text}"},
	{EVENT_DATABASE_DEGRADED, EVENT_WARNING, "database-degraded",
	 {"index of the database", "nodes", "time for which commits were blocked"},
	 "database {resource} runs on {node} without its standby on {1nodes}. Commits waited for "
	 "{2time}{text}. Failover to that standby is not possible until the standby is in sync "
	 "again"},
	{EVENT_DATABASE_IN_SYNC, EVENT_NOTICE, "database-in-sync",
	 {"index of the database"},
	 "the standby of database {resource} is in sync, and commits are synchronous{text}"},
	{EVENT_DATABASE_CHOSEN, EVENT_WARNING, "database-selected",
	 {"index of the database", "command number"},
	 "an administrator selected the replica on {node} as the authoritative copy of database "
	 "{resource}{text}. The other replicas are rebuilt from it. Old PostgreSQL data "
	 "directories are renamed and kept"},
	{EVENT_DATABASE_BLOCKED, EVENT_ERROR, "database-blocked",
	 {"index of the database", "time blocked"},
	 "commits of database {resource} on {node} have been blocked for {1time}{text}. They "
	 "resume when a standby reconnects or the cluster continues without it"},
	{EVENT_DATABASE_BEHIND, EVENT_WARNING, "database-stale",
	 {"timeline", "WAL position in bytes"},
	 "the replica of database {resource} on {node} is not promoted: its WAL ends at byte {1} "
	 "of timeline {0}, and it may lack acknowledged commits{text}"},
	{EVENT_DATABASE_PROBLEM, EVENT_WARNING, "database-problem", {NULL},
	 "database {resource} has a problem on {node}{text}. Holdfast keeps retrying"},
	{EVENT_DATABASE_RECOVERED, EVENT_NOTICE, "database-recovered", {NULL},
	 "database {resource} on {node} has recovered{text}"},
	{EVENT_DATABASE_WARNING, EVENT_WARNING, "database-warning", {"topic"},
	 "database {resource} needs attention on {node}{text}"},
	{EVENT_DATABASE_WARNING_CLEARED, EVENT_NOTICE, "database-warning-cleared", {"topic"},
	 "a warning about database {resource} on {node} no longer applies{text}"},
	{EVENT_DATABASE_ACTION, EVENT_NOTICE, "database-action", {NULL},
	 "Holdfast took an automatic action for database {resource} on {node}{text}"},
	{EVENT_WRITES_DISCARDED, EVENT_WARNING, "writes-discarded", {NULL},
	 "the new primary of {resource} may lack writes that {node} had acknowledged{text}"},
	/* ---- paths to shared disks ---- */
	{EVENT_DISK_PATHS, EVENT_INFO, "disk-paths",
	 {"working paths", "number of paths; 0 if the disk is no longer checked", "identity of "
						"the disk"},
	 "{origin} has {0} working {0?paths|path|paths} to disk{named}"},
	{EVENT_DISK_PATHS_FAILED, EVENT_WARNING, "disk-paths-failed",
	 {"working paths", "paths", "identity of the disk"},
	 "{origin} has {0} of {1} {1?paths|path|paths} to disk{named}. For details, run on that "
	 "node: multipath -ll"},
	{EVENT_STORAGE_PROBLEM, EVENT_WARNING, "storage-problem", {NULL},
	 "{origin} has a storage problem{text}"},
	{EVENT_STORAGE_RESTORED, EVENT_NOTICE, "storage-restored", {NULL},
	 "a storage problem on {origin} is resolved{text}"},
	{EVENT_STORAGE_HANDOVER, EVENT_ERROR, "storage-handover",
	 {"node that still has a path to the disk", "time without a response"},
	 "{origin} has had no path to a disk of group {group} for {1time}, but {0node} can still "
	 "access the disk. The group fails over{text}"},
	{EVENT_STORAGE_WAIT, EVENT_ERROR, "storage-wait", {"time without a response"},
	 "{origin} has had no path to a disk of group {group} for {0time}, and no other node can "
	 "take the group over now. The group stays on {origin} until a path is restored{text}"},
	{EVENT_MACHINE_PAUSABLE, EVENT_INFO, "machine-pausable", {NULL},
	 "{origin} is a virtual machine, or of an unknown kind, and may be paused{text}"},
	{EVENT_HARDWARE_WARNING, EVENT_WARNING, "hardware-warning", {"condition"},
	 "{origin} needs attention{text}"},
	{EVENT_HARDWARE_CRITICAL, EVENT_ERROR, "hardware-critical", {"condition"},
	 "{origin} may stop soon{text}"},
	{EVENT_HARDWARE_RECOVERED, EVENT_NOTICE, "hardware-recovered", {"condition"},
	 "{origin} no longer has this fault{text}"},
	{EVENT_HARDWARE_MOVE, EVENT_WARNING, "hardware-move", {"next owner"},
	 "the hardware of {node} is failing, so group {group} moves to {0node}{text}"},
};
/* clang-format on */

#define CATALOGUE_SIZE (sizeof catalogue / sizeof catalogue[0])

const struct event_info *event_info_by_index(size_t i)
{
	return i < CATALOGUE_SIZE ? &catalogue[i] : NULL;
}

const struct event_info *event_lookup_info(uint16_t id)
{
	size_t low = 0, high = CATALOGUE_SIZE;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (catalogue[middle].id < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low < CATALOGUE_SIZE && catalogue[low].id == id ? &catalogue[low] : NULL;
}

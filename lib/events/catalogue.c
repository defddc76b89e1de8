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
	 {"incarnation", "pid; 0 if only the cluster service was started"},
	 "{1?the cluster service|holdfastd} has started on {origin}{text}"},
	{EVENT_AGENT_STOPPED, EVENT_NOTICE, "agent-stopped", {"incarnation"},
	 "the cluster service on {origin} has stopped cleanly{text}. No groups run there now"},
	{EVENT_AGENT_STALLED, EVENT_WARNING, "agent-stalled", {"time without the CPU"},
	 "{origin} was overloaded or paused: holdfastd got no CPU time for {0time}{text}"},
	{EVENT_STORE_FAILED, EVENT_ERROR, "store-failed", {"errno"},
	 "{origin} cannot write its state directory: {0errno}{text}. Running groups are not "
	 "affected, but a failover may have to wait until this is repaired"},
	{EVENT_STORE_RECOVERED, EVENT_NOTICE, "store-recovered", {NULL},
	 "{origin} can write its state directory again{text}"},
	{EVENT_NO_REALTIME, EVENT_WARNING, "no-realtime", {"errno"},
	 "holdfastd on {origin} runs without real-time priority{text}. Under heavy load its "
	 "heartbeats may be late, and its groups fail over without need. To prevent that: "
	 "LimitRTPRIO=20 in its systemd unit"},
	{EVENT_NO_MEMLOCK, EVENT_WARNING, "no-memlock", {"errno"},
	 "the memory of holdfastd on {origin} is not locked{text}. When the node swaps, its "
	 "heartbeats may be late, and its groups fail over without need. To prevent that: "
	 "LimitMEMLOCK=infinity in its systemd unit"},
	{EVENT_CLEANED_LEFTOVER, EVENT_NOTICE, "cleaned-leftover", {NULL},
	 "{origin} stopped resource {resource} of group {group}, which an earlier run of "
	 "holdfastd had left running{text}. Holdfast starts the group on the node where it "
	 "should run"},
	{EVENT_UNSAFE_CONFIG, EVENT_WARNING, "unsafe-config", {NULL},
	 "the configuration accepts a risk{text}"},
	{EVENT_MONITORS_DIED, EVENT_WARNING, "monitors-died", {"time until the restart"},
	 "nothing is monitored on {origin} at the moment{text}. Services keep running, and "
	 "Holdfast is restarting its monitors"},
	{EVENT_CHANNEL_ENDED, EVENT_WARNING, "channel-ended", {"pause before the next start"},
	 "{origin} cannot exchange commands with other nodes{text}. It tries again in {0time}. "
	 "Services and failovers are not affected"},
	{EVENT_KERNEL_PATH, EVENT_NOTICE, "kernel-path", {"number of interfaces"},
	 "{origin} is protected against a hang of holdfastd: the kernel steps in for it on {0} "
	 "network {0?interfaces|interface|interfaces}{text}"},
	{EVENT_KERNEL_UNAVAILABLE, EVENT_WARNING, "kernel-unavailable", {"errno"},
	 "the kernel of {origin} cannot step in for holdfastd{text}. Services run, but if "
	 "holdfastd hangs there, a floating IP could be on two nodes at once"},
	{EVENT_KERNEL_INTERFACE, EVENT_WARNING, "kernel-interface", {"errno"},
	 "{origin} cannot protect the floating IPs on a network interface{text}. Services run, "
	 "but if holdfastd hangs there, these addresses could be on two nodes at once"},
	{EVENT_KERNEL_INTERFACE_OK, EVENT_NOTICE, "kernel-interface-ok", {NULL},
	 "the floating IPs on interface{named} of {origin} are protected again against a hang of "
	 "holdfastd"},
	{EVENT_KERNEL_FIRST, EVENT_WARNING, "kernel-first", {NULL},
	 "another program put its packet filter before that of Holdfast on interface{named} of "
	 "{origin}. holdfastd has corrected it, and services are not affected"},
	{EVENT_AGENT_RESUMED, EVENT_NOTICE, "agent-resumed", {"incarnation", "pid"},
	 "holdfastd on {origin} was restarted while its groups kept running{text}"},
	{EVENT_AGENT_NOT_RESUMED, EVENT_WARNING, "agent-not-resumed", {NULL},
	 "the groups of {origin} are being stopped and started again after a crash of "
	 "holdfastd{text}"},
	{EVENT_STATE_LOST, EVENT_WARNING, "state-lost",
	 {"newest incarnation that others know", "incarnation of its own state"},
	 "the state directory of {origin} is empty or old, as after a new disk or a restored "
	 "backup{text}. The node joins the cluster as a new one, and learns from the others what "
	 "it has forgotten"},
	{EVENT_NO_CGROUPS, EVENT_WARNING, "no-cgroups", {NULL},
	 "{origin} cannot use cgroups{text}. Services run, but Holdfast may miss that one of their "
	 "processes has ended, and may leave processes behind when it stops them"},
	{EVENT_CLOCK_SET, EVENT_NOTICE, "clock-set", {"0 forward, 1 back", "how far"},
	 "the clock of {origin} was set {0?forward|back} by {1time}{text}"},
	{EVENT_MANAGER_ENDED, EVENT_NOTICE, "manager-ended", {"pause before the next start"},
	 "holdfast-manager on {origin} has ended{text}. It is started again in {0time}. Services "
	 "and failovers are not affected"},
	{EVENT_PORT_HELD, EVENT_ERROR, "port-held", {"port", "link"},
	 "another program uses UDP port {0} of {origin}{text}. End it: until then {origin} has no "
	 "heartbeats on link {1link}, and is out of the cluster if it has no other link"},
	{EVENT_PORT_FREE, EVENT_NOTICE, "port-free", {"port", "link"},
	 "{origin} has UDP port {0} and sends heartbeats on link {1link} again{text}"},
	{EVENT_ARBITER_SILENT, EVENT_WARNING, "arbiter-silent", {"1 if the arbiter has no vote"},
	 "{origin} gets no answer to a ping from the arbiter{named}. {0?Groups keep running, but "
	 "if one of the two nodes fails while no arbiter answers, all groups stop|If only other "
	 "nodes reach an arbiter, groups move there}"},
	{EVENT_ARBITER_ANSWERS, EVENT_NOTICE, "arbiter-answers", {NULL},
	 "the arbiter{named} answers {origin} again"},
	{EVENT_DISK_LOST, EVENT_WARNING, "disk-lost", {"time since it last answered"},
	 "{origin} cannot read or write the quorum disk{text}. Its groups keep running, but stop "
	 "if half of the nodes fail before this is repaired"},
	{EVENT_DISK_BACK, EVENT_NOTICE, "disk-back", {NULL},
	 "{origin} can use the quorum disk again{text}"},
	{EVENT_DISK_HELD, EVENT_NOTICE, "disk-held", {"nodes"},
	 "{origin} has won the vote of the quorum disk and runs the groups. The cluster "
	 "continues without {0nodes}{text}"},
	{EVENT_DISK_HOLD_LOST, EVENT_ERROR, "disk-hold-lost",
	 {"0 it could not be renewed in time, 1 another node has it"},
	 "{origin} lost quorum and stops its groups: the quorum disk {0?did not answer in time|has "
	 "decided for another node}{text}"},
	{EVENT_DISK_LET_GO, EVENT_INFO, "disk-let-go", {NULL},
	 "{origin} does not need the vote of the quorum disk any more{text}. Nothing is to be "
	 "done"},
	{EVENT_DISK_SEEN, EVENT_WARNING, "disk-seen", {NULL},
	 "node {node} is cut off, but still runs: no heartbeat arrives on any link, while it "
	 "writes to the quorum disk{text}. Without a quorum it stops its groups by itself. Check "
	 "the network between the nodes"},
	{EVENT_DISK_UNSEEN, EVENT_NOTICE, "disk-unseen", {"time since it last wrote"},
	 "node {node} has not written to the quorum disk for {0time}{text}. It is off or hangs, "
	 "or has lost the disk"},
	{EVENT_DISK_NAME_TAKEN, EVENT_ERROR, "disk-name-taken", {"incarnation found there"},
	 "two machines run as node {node}: both write to the quorum disk{text}. Stop the wrong "
	 "one, then restart holdfastd on the other. Until then {origin} does not use the disk"},
	{EVENT_DISK_ORDERED, EVENT_WARNING, "disk-ordered", {"incarnation"},
	 "node {node} is unreachable but may still run a group, so it was told through the quorum "
	 "disk to restart{text}"},
	{EVENT_DISK_ORDER, EVENT_ERROR, "disk-order", {"action", "incarnation"},
	 "{origin} takes itself down ({0final}) on the order of {node}, which cannot reach it "
	 "and sent the order through the quorum disk{text}. Check the network between the two"},
	{EVENT_DISK_OTHER, EVENT_ERROR, "disk-other", {NULL},
	 "{origin} and {node} do not use the same quorum disk: one of them has a copy, such as a "
	 "snapshot{text}. Give that node the real disk, then restart holdfastd there. Until then "
	 "the disk cannot decide between them"},
	{EVENT_DISK_OLDER, EVENT_WARNING, "disk-older", {NULL},
	 "the quorum disk of {origin} was set back to an older state, as by restoring a "
	 "snapshot{text}. {origin} writes the newest one again. Never restore a quorum disk"},
	{EVENT_FIPS_REANNOUNCED, EVENT_INFO, "fips-reannounced", {"number of floating IPs"},
	 "{origin} announces {0} floating {0?IPs|IP|IPs} again{text}"},
	{EVENT_GATEWAY_RECOVERED, EVENT_NOTICE, "gateway-recovered", {"time without an answer"},
	 "the gateway{named} answered {origin} only after {0time}. Clients may not have reached "
	 "the floating IPs there meanwhile; they are announced again"},
	{EVENT_NETWORK_PROBLEM, EVENT_WARNING, "network-problem", {"kind of problem"},
	 "{origin} has a network problem{text}. For advice: holdfast status"},
	{EVENT_NETWORK_RESTORED, EVENT_NOTICE, "network-restored", {"kind of problem"},
	 "a network problem of {origin} has ended{text}"},
	{EVENT_NODE_HEARD, EVENT_NOTICE, "node-heard", {"incarnation"},
	 "node {node} is reachable{text}"},
	{EVENT_NODE_SILENT, EVENT_WARNING, "node-silent",
	 {"time since the last heartbeat", "timeout", "links with the last heartbeat, mask",
	  "time from one heartbeat to the next"},
	 "node {node} is unreachable: no heartbeat for {0time} on any link{text}. If it has "
	 "failed, its groups are taken over as soon as that is safe"},
	{EVENT_NODE_LATE, EVENT_WARNING, "node-late", {"time since the last heartbeat", "timeout"},
	 "heartbeats of node {node} are late: none for {0time}. It counts as unreachable after "
	 "{1time}{text}. The network or the node may be overloaded"},
	{EVENT_NODE_RESTARTED, EVENT_NOTICE, "node-restarted",
	 {"new incarnation", "old incarnation"},
	 "holdfastd on {node} was restarted{text}"},
	{EVENT_LINK_DOWN, EVENT_WARNING, "link-down", {"link", "time since the last heartbeat"},
	 "network link {0link} to node {node} is down: no heartbeat for {1time}{text}. The nodes "
	 "stay in contact if another link works"},
	{EVENT_LINK_UP, EVENT_NOTICE, "link-up", {"link", "time without a heartbeat before"},
	 "network link {0link} to node {node} works again{text}"},
	{EVENT_NODE_ISOLATED, EVENT_WARNING, "node-isolated",
	 {"nodes whose heartbeats it receives, mask"},
	 "node {node} cannot join the cluster, since it does not reach every node of it{text}. It "
	 "reaches only {0nodes}. Check its network"},
	{EVENT_NODE_QUARANTINED, EVENT_WARNING, "node-quarantined",
	 {"quarantine", "times that it was lost"},
	 "node {node} is kept out of the cluster for {0time}: it was unreachable {1} "
	 "{1?times|time|times} in a short time{text}. To admit it now: holdfast node start "
	 "{node}"},
	{EVENT_NODE_RELEASED, EVENT_NOTICE, "node-released", {NULL},
	 "node {node} is no longer kept out of the cluster, and joins it{text}"},
	{EVENT_CONFIG_MISMATCH, EVENT_WARNING, "config-mismatch",
	 {"hash on that node", "hash on the node of origin"},
	 "node {node} uses a different configuration than {origin}{text}. Running services are not "
	 "affected. To compare: holdfast config diff {node}"},
	{EVENT_CONFIG_MATCH, EVENT_INFO, "config-match",
	 {"hash on that node", "hash on the node of origin"},
	 "node {node} uses the same configuration as {origin} again{text}"},
	{EVENT_NODE_LEAVING, EVENT_NOTICE, "node-leaving", {"incarnation"},
	 "the cluster service of node {node} is being stopped: its groups move to other nodes, or "
	 "stop{text}"},
	{EVENT_NODE_LEFT, EVENT_NOTICE, "node-left", {"incarnation"},
	 "the cluster service of node {node} has stopped cleanly{text}. The node runs no groups "
	 "until it is started again"},
	{EVENT_NODE_POWER, EVENT_NOTICE, "node-power", {"0 nothing, 1 shutdown, 2 reboot"},
	 "Holdfast has stopped cleanly on node {node}, and the machine {0?stays on|shuts down "
	 "now|reboots now}{text}"},
	{EVENT_NODE_STALLED, EVENT_WARNING, "node-stalled",
	 {"time since the last heartbeat", "stall_timeout", "number of groups that it runs"},
	 "holdfastd on {node} is not responding, but the node runs. Its groups stay there, and "
	 "fail over if it does not respond within {1time}{text}"},
	{EVENT_NODE_RESUMED, EVENT_NOTICE, "node-resumed", {"time without a heartbeat"},
	 "holdfastd on {node} responds again after {0time}. Its groups stayed there{text}"},
	{EVENT_NODE_STALL_EXPIRED, EVENT_WARNING, "node-stall-expired",
	 {"time since the last heartbeat", "stall_timeout"},
	 "holdfastd on {node} has not responded for {0time}, and the node now counts as "
	 "failed{text}. Its groups are taken over as soon as that is safe"},
	{EVENT_KERNEL_UP, EVENT_NOTICE, "kernel-up", {"link", "round trip"},
	 "if holdfastd hangs on node {node}, the others can still tell that the machine runs: "
	 "its kernel answers on link {0link}{text}. Nothing is to be done"},
	{EVENT_KERNEL_DOWN, EVENT_WARNING, "kernel-down", {"link", "time since the last answer"},
	 "node {node} or network link {0link} to it has failed: not even its kernel has answered "
	 "for {1time}{text}"},
	{EVENT_NODE_STAYS, EVENT_NOTICE, "node-stays", {NULL},
	 "node {node} stays in the cluster: it was started again before it had stopped{text}"},
	{EVENT_VIEW_PROPOSED, EVENT_INFO, "view-proposed",
	 {"members, mask", "former members, mask"},
	 "{node} proposes that the cluster consists of {0nodes} from now on{text}"},
	{EVENT_VIEW_ACCEPTED, EVENT_INFO, "view-accepted",
	 {"members, mask", "former members, mask"},
	 "{origin} agrees that the cluster consists of {0nodes} from now on, as {node} "
	 "proposed{text}"},
	{EVENT_VIEW_INSTALLED, EVENT_NOTICE, "view-installed",
	 {"members, mask", "former members, mask"},
	 "{1change} now consists of {0nodes}{text}"},
	{EVENT_VIEW_LOST, EVENT_WARNING, "view-lost", {"former members, mask"},
	 "{origin} has lost the other nodes: it is no longer part of the cluster and stops its "
	 "groups{text}"},
	{EVENT_LEASE_VALID, EVENT_INFO, "lease-valid", {"time left", "members that agreed, mask"},
	 "{origin} has quorum: it is in contact with enough nodes to run groups{text}"},
	{EVENT_LEASE_EXPIRED, EVENT_ERROR, "lease-expired",
	 {"time since it expired", "nodes that still agree, mask"},
	 "{origin} lost quorum: it is in contact with too few nodes, so it stops its groups{text}. "
	 "Check its network"},
	{EVENT_LEASE_REFUSED, EVENT_ERROR, "lease-refused", {"epoch of the other node"},
	 "{origin} stops its groups: the other nodes have continued without it, as {node} "
	 "reports{text}"},
	{EVENT_PROOF, EVENT_NOTICE, "proof",
	 {"reason: 1 lease expired, 2 confirmed off, 3 stopped cleanly, 4 runs none, 5 never ran "
	  "any, 6 unreachable for longer than its lease, 8 its kernel has taken its floating IPs "
	  "off the network: groups with more than these wait",
	  "time waited", "members that agreed, mask", "time since the last heartbeat"},
	 "the groups of node {node} fail over now, unless they are set not to: {0proof}{text}"},
	{EVENT_WAITING_FOR_PROOF, EVENT_NOTICE, "waiting-for-proof", {"longest wait; 0 if unknown"},
	 "groups of node {node} cannot be taken over yet: it may still run them. They are taken "
	 "over when {0?the node is confirmed off or returns. If it has no power, say so with "
	 "'holdfast fence confirm NODE'|it has stopped them for certain, in a moment}{text}"},
	{EVENT_STARTUP_WAIT, EVENT_NOTICE, "startup-wait", {"longest wait", "missing nodes, mask"},
	 "groups start when all nodes are reachable, or after {0time}. Missing: {1nodes}{text}"},
	{EVENT_STARTUP_DONE, EVENT_NOTICE, "startup-done", {"members, mask", "time waited"},
	 "the cluster has started with {0nodes} after {1time}. Groups can start{text}"},
	{EVENT_LEASE_KEPT, EVENT_NOTICE, "lease-kept",
	 {"length of the pause", "part of it that only kernel support covered",
	  "members that agreed, mask"},
	 "holdfastd on {origin} was paused for {0time}. Its groups kept running{text}"},
	{EVENT_ADDRESS_ANSWERED, EVENT_ERROR, "address-answered",
	 {"0 the group does not run here, 1 it is kept here, 2 it is stopped here",
	  "1 if the hardware address is the other node's"},
	 "{1?another machine|the hardware address of the other node} answers for a floating IP of "
	 "group {group}. {origin} {0?does not start the group|keeps the group running all the "
	 "same|stops the group}{text}. {1?If that machine is no node, remove the address from "
	 "it|If that node has no power, a switch answers in its place; then run holdfast fence "
	 "confirm}"},
	{EVENT_AWAITING_PEER, EVENT_ERROR, "awaiting-peer", {NULL},
	 "{origin} starts no groups: it was stopped cleanly and has not heard {node} since, which "
	 "may be running them without an arbiter{text}. Start or reconnect {node}; or, if it has "
	 "no power, run holdfast fence confirm {node}"},
	{EVENT_PROBES_UNANSWERED, EVENT_INFO, "probes-unanswered",
	 {"probe rounds in which the arbiter replied", "rounds in which it did not", "duration"},
	 "{node} has not replied in {0} probe rounds in which the arbiter did, and in {1} others, "
	 "within {2time}; {origin} may take over{text}"},
	{EVENT_LEASE_STARVED, EVENT_WARNING, "lease-starved", {"round trip", "lease"},
	 "{origin} cannot get a lease: its heartbeats take {0time} for a round trip, and a lease "
	 "lasts {1time}{text}. Its groups go to other nodes. Check whether its network link is "
	 "saturated"},
	{EVENT_LEASE_STARVED_END, EVENT_NOTICE, "lease-starved-end", {NULL},
	 "the heartbeats of {origin} are no longer delayed{text}. It can run groups again"},
	/* ---- fencing and the watchdog (docs/design/fencing.md) ---- */
	{EVENT_FENCE_ORDERED, EVENT_WARNING, "fence-ordered",
	 {"node that fences", "reason: 0 a group, 1 equal halves", "time since the last heartbeat",
	  "members, mask"},
	 "{0node} will fence node {node}, to be sure that it is off: {1?a group can only be taken "
	 "over then|the cluster is split into equal halves}. Its last heartbeat was {2time} "
	 "ago{text}"},
	{EVENT_FENCE_DELAYED, EVENT_NOTICE, "fence-delayed",
	 {"delay", "part from fence_delay", "part from priority_delay"},
	 "fencing of node {node}, which makes sure that it is off, starts in {0time}. The delay "
	 "keeps two nodes from powering each other off{text}"},
	{EVENT_FENCE_STARTED, EVENT_NOTICE, "fence-started",
	 {"level, from 1", "attempt, from 1", "incarnation", "time since the last heartbeat"},
	 "{origin} is fencing node {node}, attempt {1}, with its devices of level {0}{text}"},
	{EVENT_FENCE_CONFIRMED, EVENT_NOTICE, "fence-confirmed",
	 {"level, from 1", "time of the attempt", "incarnation", "time since the order"},
	 "node {node} was fenced: its devices of level {0} confirmed after {1time} that it is "
	 "off{text}. Its groups can be taken over"},
	{EVENT_FENCE_FAILED, EVENT_WARNING, "fence-failed",
	 {"level, from 1", "attempt, from 1", "time of the attempt"},
	 "fencing of node {node} failed at level {0}, attempt {1}{text}. It may still run its "
	 "groups, so no other node starts them. The next attempt follows"},
	{EVENT_FENCE_EXHAUSTED, EVENT_ERROR, "fence-exhausted",
	 {"levels", "attempts with every level", "time until the next"},
	 "node {node} cannot be fenced: no device confirmed power off (attempts: {1}){text}. It "
	 "may still run its groups, so no other node starts them. Next attempt in {2time}. Only "
	 "if you know that it has no power: holdfast fence confirm {node}"},
	{EVENT_FENCE_CANCELLED, EVENT_NOTICE, "fence-cancelled", {"reason"},
	 "fencing of node {node} was called off: {0?it is reachable again|it is not needed any "
	 "more|it is confirmed off already|the cluster is in maintenance mode}{text}"},
	{EVENT_FENCE_ON, EVENT_NOTICE, "fence-on",
	 {"0 under way, 1 done, 2 failed; of storage: 3 done, 4 failed", "level, from 1"},
	 "node {node} {0?is being switched on again|was switched on again|could not be switched "
	 "on again|can write to its disks again|is cut off from its disks and cannot restore its"
	 " own access}{text}"},
	{EVENT_FENCE_BY_PERSON, EVENT_WARNING, "fence-by-person", {"incarnation", "request number"},
	 "an administrator confirmed that node {node} is off{text}. Its groups can be taken over"},
	{EVENT_FENCE_CHECK, EVENT_WARNING, "fence-check",
	 {"result: 0 none, 1 unknown, 2 normal, 3 degraded, 4 error", "result before"},
	 "the devices that can power node {node} off (fencing) {0?are not configured|are not "
	 "verified yet|all respond|respond only in part, but can still do it|do not work, so its "
	 "groups stay down if it fails}. Checked from {origin}{text}"},
	{EVENT_VOTES_WAIVED, EVENT_NOTICE, "votes-waived", {"reason, as in proof", "incarnation"},
	 "the remaining half of the cluster is now allowed to run the groups without node "
	 "{node}: {0proof}{text}"},
	{EVENT_LEASE_BY_HALF, EVENT_NOTICE, "lease-by-half",
	 {"1 with half of the cluster, 2 alone with an arbiter, 0 the end of it"},
	 "{origin} {0?is in contact with enough nodes again|keeps its groups running, although "
	 "it has lost half of the cluster|keeps its groups running, although it has lost the "
	 "other node}{0?|. That half cannot start them a second time|. That node cannot start "
	 "them a second time}{text}"},
	{EVENT_FENCE_COMMAND, EVENT_WARNING, "fence-command", {"command", "result", "time it took"},
	 "command 'fence {0?off|on|reset|cycle|test|test --power-cycle}' for node {node}: "
	 "{1?started|done|confirmed|failed}{text}"},
	{EVENT_QUORUM_LOSS, EVENT_ERROR, "quorum-loss", {"action"},
	 "{origin} lost quorum (contact with enough nodes) and stops its groups. What follows then "
	 "(on_quorum_loss): {0final}{text}"},
	{EVENT_WATCHDOG_ARMED, EVENT_NOTICE, "watchdog-armed", {"timeout"},
	 "{origin} is watched by its watchdog from now on, which resets the node if holdfastd "
	 "hangs for {0time}{text}"},
	{EVENT_WATCHDOG_REFUSED, EVENT_WARNING, "watchdog-refused", {NULL},
	 "{origin} has no working watchdog{text}. Services are not affected, but should the node"
	 " ever hang, only fencing can reset it"},
	{EVENT_WATCHDOG_SILENT, EVENT_ERROR, "watchdog-silent", {"time until the reset"},
	 "the watchdog will reset {origin} in {0time}: the node lost quorum and a group has not "
	 "stopped{text}"},
	{EVENT_WATCHDOG_CLOSED, EVENT_NOTICE, "watchdog-closed", {NULL},
	 "the watchdog of {origin} was switched off, since the node runs no groups now{text}"},
	{EVENT_NODE_NEEDED, EVENT_NOTICE, "node-needed", {"time since the last heartbeat"},
	 "group {group} is down: it can only run on node {node}, which has been unreachable for "
	 "{0time}{text}. If the node is off and has a fencing device, Holdfast switches it on. "
	 "Otherwise check its power and network"},
	{EVENT_FENCE_VERIFICATION, EVENT_NOTICE, "fence-verification",
	 {"0 not verified, 1 reads off, 2 wrong machine, 3 test failed, 4 script, 5 seen on, "
	  "6 identified, 7 power-cycled",
	  "level, from 1"},
	 "fencing level {1} of node {node} is {0?not verified|not trusted|not trusted|not trusted|"
	 "trusted|verified|verified|verified}{0?|: it reads off|: it controls another machine|: it "
	 "failed the power-cycle test| as a script| by reading on| by its identity| by a "
	 "power-cycle test}{text}"},
	/* ---- groups and resources ---- */
	{EVENT_GROUP_PLACED, EVENT_NOTICE, "group-placed",
	 {"reason", "node before, 255 for none", "version counter"},
	 "group {group} is assigned to {node} (before: {1node}, reason: {0cause}){text}"},
	{EVENT_GROUP_STARTING, EVENT_INFO, "group-starting", {"reason"},
	 "group {group} is starting on {node}{text}"},
	{EVENT_GROUP_ONLINE, EVENT_NOTICE, "group-online", {"reason", "time it took"},
	 "group {group} is online on {node}, started in {1time}{text}"},
	{EVENT_GROUP_STOPPING, EVENT_INFO, "group-stopping", {"reason"},
	 "group {group} is stopping on {node}{text}"},
	{EVENT_GROUP_OFFLINE, EVENT_NOTICE, "group-offline", {"reason", "time it took"},
	 "group {group} has stopped on {node}, in {1time}{text}"},
	{EVENT_GROUP_FAILED, EVENT_ERROR, "group-failed", {"index of the resource"},
	 "{target} failed on {node}{text}. The group fails over if another node can run it"},
	{EVENT_GROUP_NO_TARGET, EVENT_ERROR, "group-no-target", {"nodes where it failed, mask"},
	 "group {group} is down: {0?no node that may run it is available. It starts when one is. "
	 "To see its nodes|it failed on every available node. Fix the cause, then}: holdfast "
	 "group {0?list|start} {group}{text}"},
	{EVENT_GROUP_CONFLICT, EVENT_ERROR, "group-conflict", {"nodes that run it, mask"},
	 "group {group} runs more than once, on {0nodes}, but should run on {node}{text}. Holdfast "
	 "is stopping it elsewhere. Check the data of {group} for damage"},
	{EVENT_GROUP_BLOCKED, EVENT_ERROR, "group-blocked",
	 {"reason: 1 maintenance mode, 2 manual failover, 3 failover_limit, 4 exclusion rule, 5 "
	  "monitor error, 7 a group that did not start in time, 8 holdfastd not responding, 9 "
	  "missing interface or program, 10 another machine has its floating IP, 12 final action, "
	  "15 its disk is in use on another node",
	  "nodes that cannot run it for this reason, mask"},
	 "group {group} is not started: {0block}{text}"},
	{EVENT_GROUP_WAITING, EVENT_NOTICE, "group-waiting",
	 {"group that it waits for", "0 start, 1 stop", "longest wait"},
	 "group {group} {1?starts when group|stops when group} {0group} {1?is online|has "
	 "stopped}{text}. It waits for up to {2time}{1?|, then it stops in any case}"},
	{EVENT_RESOURCE_STARTING, EVENT_INFO, "resource-starting", {"operation", "time it took"},
	 "resource {resource} of group {group} is starting on {node}{text}"},
	{EVENT_RESOURCE_ONLINE, EVENT_INFO, "resource-online", {"operation", "time it took"},
	 "resource {resource} of group {group} is online on {node}, started in {1time}{text}"},
	{EVENT_RESOURCE_START_FAILED, EVENT_ERROR, "resource-start-failed",
	 {"operation", "time it took"},
	 "resource {resource} of group {group} did not start on {node}{text}. It is tried again, "
	 "or the group fails over"},
	{EVENT_RESOURCE_STOPPING, EVENT_INFO, "resource-stopping", {"operation", "time it took"},
	 "resource {resource} of group {group} is stopping on {node}{text}"},
	{EVENT_RESOURCE_OFFLINE, EVENT_INFO, "resource-offline", {"operation", "time it took"},
	 "resource {resource} of group {group} has stopped on {node}, in {1time}{text}"},
	{EVENT_RESOURCE_STOP_FAILED, EVENT_ERROR, "resource-stop-failed",
	 {"operation", "time it took"},
	 "resource {resource} did not stop on {node}{text}. It may still run, so group {group} "
	 "cannot start on another node. Stop it there by hand, then: holdfast group start {group}"},
	{EVENT_RESOURCE_LOST, EVENT_ERROR, "resource-lost", {"operation", "time it took"},
	 "resource {resource} of group {group} stopped by itself on {node}{text}. The group is "
	 "restarted or fails over, except in maintenance mode"},
	{EVENT_RESOURCE_TIMEOUT, EVENT_ERROR, "resource-timeout", {"operation", "time it took"},
	 "resource {resource} of group {group} did not start or stop in time on {node}: aborted "
	 "after {1time}{text}"},
	{EVENT_RESOURCE_RETRY, EVENT_WARNING, "resource-retry",
	 {"attempt", "attempts allowed", "0 start, 1 stop"},
	 "resource {resource} of group {group} did not {2?start|stop} on {node}. It is tried "
	 "again, attempt {0} of {1}{text}"},
	{EVENT_RESOURCE_RESTARTING, EVENT_NOTICE, "resource-restarting",
	 {"monitor, 65535 for none"},
	 "resource {resource} of group {group} is being restarted on {node}{0found}{text}"},
	{EVENT_FIP_ANNOUNCED, EVENT_INFO, "fip-announced", {NULL},
	 "{node} told the network that it has the floating IP of resource {resource} now{text}"},
	{EVENT_FIP_CONFLICT, EVENT_ERROR, "fip-conflict", {NULL},
	 "another machine uses the floating IP of resource {resource}, too{text}. Group {group} "
	 "keeps running on {node}, but clients may reach the wrong machine. Remove the address "
	 "from the other one"},
	{EVENT_FIP_REPAIRED, EVENT_WARNING, "fip-repaired", {NULL},
	 "{node} restored the floating IP of resource {resource}{text}"},
	{EVENT_GROUP_RESTARTING, EVENT_NOTICE, "group-restarting", {"monitor, 65535 for none"},
	 "group {group} is being restarted on {node}{0found}{text}"},
	{EVENT_GROUP_WAIT_TIMEOUT, EVENT_WARNING, "group-wait-timeout",
	 {"group that it waited for", "0 start, 1 stop", "time waited",
	  "0 given up, 1 done nevertheless"},
	 "group {group} {3?is not|is} being {1?started|stopped}{3?| without waiting any longer}: "
	 "group {0group} was not {1?online|offline} within {2time}{text}"},
	{EVENT_GROUP_FAILOVER_LIMIT, EVENT_ERROR, "group-failover-limit",
	 {"failovers", "failover_limit", "time within which they count"},
	 "group {group} is down: it failed on one node after another (failover_limit {1}){text}. "
	 "Fix the cause, then: holdfast group start {group}"},
	{EVENT_GROUP_OBSTACLE, EVENT_WARNING, "group-obstacle",
	 {"problem: 1 not protected, 2 a route is missing, 3 full disk, 4 address conflict, 5 not "
	  "reachable, 6 something else is missing",
	  "how long clients have not reached it"},
	 "{0obstacle}{text}"},
	{EVENT_GROUP_CLEAR, EVENT_NOTICE, "group-clear",
	 {"former problem, as of group-obstacle; 0 the start failed",
	  "how long clients had not reached it"},
	 "group {group} {0?can run|can run|has all its routes|has room on its disk|has no address "
	 "conflict|can be reached|can run} on {node} {0?again|again|again|again|any more|again}"
	 "{text}"},
	{EVENT_GROUP_RETRY_WAIT, EVENT_ERROR, "group-retry-wait",
	 {"time until then", "how often it was tried again before"},
	 "group {group} is down after a failure and will be started again in {0time}{text}. To "
	 "start it at once: holdfast group start {group}"},
	{EVENT_GROUP_RETRY, EVENT_NOTICE, "group-retry", {"how often, with this time"},
	 "group {group} is being started again after its failure{text}"},
	{EVENT_FINAL_ACTION, EVENT_ERROR, "final-action",
	 {"final action", "monitor, 65535 for none"},
	 "{node} carries out the final action '{0final}', since restarts and failovers did not "
	 "help (resource: {resource}, monitor: {1monitor}){text}. Repair what has failed there"},
	{EVENT_FINAL_SUPPRESSED, EVENT_ERROR, "final-suppressed",
	 {"final action", "monitor, 65535 for none", "other members, mask"},
	 "a failure on {node} needs your repair (resource: {resource}, monitor: "
	 "{1monitor}){text}. The final action '{0final}' is not carried out, since no other node"
	 " could take over"},
	{EVENT_FINAL_IMPOSSIBLE, EVENT_ERROR, "final-impossible",
	 {"final action", "monitor, 65535 for none"},
	 "{node} cannot carry out the final action '{0final}' (resource: {resource}, monitor: "
	 "{1monitor}){text}. Repair what has failed there"},
	{EVENT_POWER_ACTION, EVENT_WARNING, "power-action",
	 {"final action", "monitor, 65535 for none"},
	 "node {node} goes down now: the final action '{0final}' follows a failure that restarts "
	 "and failovers did not repair (resource: {resource}, monitor: {1monitor}){text}"},
	{EVENT_RESOURCE_CHECK, EVENT_WARNING, "resource-check", {NULL},
	 "Holdfast cannot tell whether resource {resource} of group {group} runs on {node}{text}. "
	 "It neither starts nor stops it until its check gives an answer"},
	{EVENT_RESOURCE_FOUND, EVENT_WARNING, "resource-found", {"operation", "time it took"},
	 "resource {resource} of group {group} is running on {node}, but Holdfast did not start it "
	 "there{text}. Holdfast stops it, unless the group is to run on {node}. Usually the system "
	 "starts it at boot: disable that"},
	{EVENT_NOTIFY_FAILED, EVENT_WARNING, "notify-failed", {NULL},
	 "the notify program of group {group} failed on {origin}{text}. The group is not affected"},
	{EVENT_ROUTE_RESTORED, EVENT_WARNING, "route-restored", {NULL},
	 "a route or routing rule of resource {resource} was missing on {node}, and was put "
	 "back{text}"},
	{EVENT_ROUTE_MISSING, EVENT_ERROR, "route-missing", {NULL},
	 "a route or routing rule of resource {resource} is missing on {node}{text}. Some clients "
	 "may get no answer. Holdfast adds it as soon as the system accepts it"},
	{EVENT_POWER_FAILED, EVENT_ERROR, "power-failed",
	 {"final action", "monitor, 65535 for none", "time until the next attempt"},
	 "{node} has stopped its groups, but its final action '{0final}' failed{text}. It tries "
	 "again in {2time}"},
	/* ---- commands, configuration and monitors ---- */
	{EVENT_DISK_IN_USE, EVENT_ERROR, "disk-in-use", {"operation", "time it took"},
	 "disk {resource} of group {group} is in use on {node}, outside Holdfast's control. "
	 "Until that ends the group starts on no other node, since two that write to it destroy "
	 "its data. To free it there{text}"},
	{EVENT_DISK_FREE, EVENT_NOTICE, "disk-free", {"operation", "time it took"},
	 "disk {resource} is free again on {node}: group {group} can start there{text}"},
	{EVENT_INSTANCE_STARTED, EVENT_INFO, "instance-started", {NULL},
	 "resource {resource} of group {group} runs on {node}{text}"},
	{EVENT_INSTANCE_STOPPED, EVENT_INFO, "instance-stopped", {NULL},
	 "resource {resource} of group {group} does not run on {node} any more{text}"},
	{EVENT_INSTANCE_FAILED, EVENT_WARNING, "instance-failed", {NULL},
	 "resource {resource} of group {group} has failed on {node}, or did not start or stop "
	 "there{text}. The group stays where it is. Holdfast tries again within 5 minutes"},
	{EVENT_QUEUEING_DISABLED, EVENT_WARNING, "queueing-disabled", {NULL},
	 "{origin} fails the queued I/O of disk {resource}, which must stop and has no working "
	 "path{text}. Queueing is restored after the stop. Repair the paths of {origin}"},
	{EVENT_QUEUEING_RESTORED, EVENT_NOTICE, "queueing-restored", {NULL},
	 "{origin} restored the configured multipath queueing of disk {resource}{text}"},
	{EVENT_QUEUEING_FAILED, EVENT_ERROR, "queueing-failed", {NULL},
	 "{origin} cannot change the multipath queueing of disk {resource}{text}. It keeps trying. "
	 "Check that multipathd runs there"},
	{EVENT_MONITOR_BLIND, EVENT_WARNING, "monitor-blind", {NULL},
	 "the resource agent of {resource} reports it as running on {node} right after a "
	 "successful stop, so a crash of the service may go unnoticed{text}. Check the agent's "
	 "monitor action and its parameters"},
	{EVENT_REQUEST_RECEIVED, EVENT_NOTICE, "request-received",
	 {"request kind", "request number",
	  "index of the resource or monitor, ratio, or configuration hash"},
	 "command received on {origin}{from}: {2command}"},
	{EVENT_REQUEST_ANSWERED, EVENT_NOTICE, "request-answered",
	 {"request kind", "request number", "answer code",
	  "index of the resource or monitor, ratio, configuration hash, or 1 with --force"},
	 "command '{3command}': {2answer}{text}"},
	{EVENT_CLUSTER_SUSPENDED, EVENT_WARNING, "cluster-suspended", {"request number"},
	 "the cluster is in maintenance mode: no automatic start, stop or failover{text}. To end "
	 "it: holdfast cluster resume"},
	{EVENT_CLUSTER_RESUMED, EVENT_NOTICE, "cluster-resumed", {"request number"},
	 "maintenance mode has ended{text}"},
	{EVENT_RATIO_SET, EVENT_NOTICE, "ratio-set", {"ratio", "time left"},
	 "for the next {1time}, Holdfast on {origin} waits {0} times as long as usual before it "
	 "reacts to a failure, by command{text}"},
	{EVENT_RATIO_ENDED, EVENT_NOTICE, "ratio-ended",
	 {"former ratio", "time that was left; 0 if it ended by itself"},
	 "Holdfast reacts to failures on {origin} as fast as usual again{text}"},
	{EVENT_CONFIG_READY, EVENT_INFO, "config-ready",
	 {"number of the configuration in force", "hash of the new one"},
	 "{origin} has accepted the new configuration{text}. It takes effect once all nodes have"
	 " accepted it"},
	{EVENT_CONFIG_AGREED, EVENT_NOTICE, "config-agreed",
	 {"number of the configuration", "hash"},
	 "all nodes have checked the new configuration and change to it now{text}"},
	{EVENT_CONFIG_APPLIED, EVENT_NOTICE, "config-applied",
	 {"number of the configuration", "hash"},
	 "{origin} uses the new configuration{text}"},
	{EVENT_CONFIG_FAILED, EVENT_WARNING, "config-failed",
	 {"number of the configuration", "hash"},
	 "{origin} could not apply the new configuration and keeps the old one{text}. It will try "
	 "again"},
	{EVENT_SCRIPT_STARTED, EVENT_NOTICE, "script-started", {"user id", "time limit"},
	 "{origin} runs script{named} for user {0}, for up to {1time}"},
	{EVENT_SCRIPT_ENDED, EVENT_NOTICE, "script-ended",
	 {"exit code; 128 and the signal if one ended it", "time it took"},
	 "script{named}, which an administrator ran on {origin}, ended with exit code {0} after "
	 "{1time}"},
	{EVENT_CONFIG_UNWRITTEN, EVENT_WARNING, "config-unwritten",
	 {"number of the configuration", "hash"},
	 "{origin} uses the new configuration, but could not write it to its file{text}. It tries "
	 "again"},
	{EVENT_MONITOR_NORMAL, EVENT_NOTICE, "monitor-normal", {"monitor", "status before"},
	 "monitor {0monitor} finds everything in order on {node} (before: {1status}){text}"},
	{EVENT_MONITOR_CAUTION, EVENT_WARNING, "monitor-caution", {"monitor", "status before"},
	 "a check of monitor {0monitor} failed on {node}{text}. It is repeated before anything is "
	 "done"},
	{EVENT_MONITOR_ERROR, EVENT_ERROR, "monitor-error", {"monitor", "status before"},
	 "monitor {0monitor} reports a failure on {node}{text}. If a recovery is configured for "
	 "it, that begins now"},
	{EVENT_MONITOR_STARTED, EVENT_INFO, "monitor-started", {"monitor"},
	 "monitor {0monitor} has started on {node}{text}"},
	{EVENT_MONITOR_STOPPED, EVENT_INFO, "monitor-stopped", {"monitor"},
	 "monitor {0monitor} was stopped on {node}: what it checks does not run there now{text}"},
	{EVENT_MONITOR_SUSPENDED, EVENT_NOTICE, "monitor-suspended", {"monitor"},
	 "monitor {0monitor} is paused on {node} and checks nothing{text}. To end it: holdfast "
	 "monitor resume {0monitor}"},
	{EVENT_MONITOR_RESUMED, EVENT_NOTICE, "monitor-resumed", {"monitor"},
	 "monitor {0monitor} is no longer paused on {node}{text}"},
	{EVENT_MONITOR_FAILING, EVENT_WARNING, "monitor-failing", {"monitor"},
	 "a failure of what monitor {0monitor} checks on {node} is simulated, by command{text}. "
	 "Its service is really restarted or moved. To end it: holdfast monitor unfail {0monitor}"},
	{EVENT_MONITOR_FAILING_ENDED, EVENT_NOTICE, "monitor-failing-ended", {"monitor"},
	 "the simulated failure of monitor {0monitor} on {node} has ended: its checks are used "
	 "again{text}"},
	{EVENT_MONITOR_RESTART, EVENT_WARNING, "monitor-restart",
	 {"monitor", "restart", "restarts before the next step"},
	 "monitor {0monitor} restarts {target} on {node}, restart {1} of {2}{text}"},
	{EVENT_MONITOR_FAILOVER, EVENT_WARNING, "monitor-failover",
	 {"monitor", "failover", "failovers before the final action"},
	 "monitor {0monitor} moves {target} away from {node}, failover {1} of {2}{text}"},
	{EVENT_MONITOR_SCRIPT, EVENT_NOTICE, "monitor-script",
	 {"monitor", "step: 0 restart, 1 failover, 2 final action",
	  "0 started, 1 ended, 2 failed or too slow"},
	 "monitor {0monitor} reports a failure on {node}. The {1?restart|failover|final action} "
	 "{2?has not begun yet|begins now|begins anyway}: the program configured as "
	 "{1?before_restart|before_failover|before_final} {2?must finish first|has finished|has "
	 "failed}{text}"},
	{EVENT_MONITOR_SKIPPED, EVENT_NOTICE, "monitor-skipped",
	 {"monitor",
	  "reason: 0 not running, 1 maintenance mode, 2 another recovery, 3 node not online, 4 "
	  "final action taken, 5 new monitor"},
	 "nothing is done about the failure that monitor {0monitor} found on {node}: "
	 "{1skip}{text}"},
	{EVENT_MONITOR_FORGOT, EVENT_INFO, "monitor-forgot", {"monitor", "restarts", "failovers"},
	 "earlier failures of monitor {0monitor} on {node} no longer count: it has been normal "
	 "long enough{text}"},
	{EVENT_VOLUME_COPY_LOST, EVENT_WARNING, "volume-copy-lost",
	 {"volume", "nodes", "how long writes waited"},
	 "volume {0volume} is in use without its copy on {1nodes}. Writes waited for "
	 "{2time}{text}. Its service cannot move there until the copy is up to date again"},
	{EVENT_VOLUME_COMPLETE, EVENT_NOTICE, "volume-complete", {"volume"},
	 "all copies of volume {0volume} are up to date again{text}"},
	{EVENT_VOLUME_OLD_COPY, EVENT_WARNING, "volume-old-copy", {"volume", "command number"},
	 "an old copy of volume {0volume}, on {node}, is used from now on, by command{text}. What "
	 "only other copies have is lost"},
	{EVENT_VOLUME_WAITS, EVENT_ERROR, "volume-waits", {"volume", "for how long"},
	 "programs that write to volume {0volume} on {node} have been waiting for {1time}{text}. "
	 "They continue by themselves when the other copy is back, or the nodes have agreed to go "
	 "on without it"},
	{EVENT_VOLUME_PROBLEM, EVENT_WARNING, "volume-problem", {"volume"},
	 "the copy of volume {0volume} on {node} cannot be used{text}. Holdfast tries again by "
	 "itself. The volume can be used as long as another copy is complete"},
	{EVENT_VOLUME_WORKS, EVENT_NOTICE, "volume-works", {"volume"},
	 "the copy of volume {0volume} on {node} works again{text}"},
	{EVENT_VOLUME_SPLIT, EVENT_ERROR, "volume-split", {"volume"},
	 "the two copies of volume {0volume} differ: each was written without the other (split "
	 "brain). Its service keeps running with the copy of its node. Decide which node has the "
	 "right data, and replace the other copy: holdfast volume heal {0volume} --keep "
	 "NODE{text}"},
	{EVENT_VOLUME_HEALED, EVENT_NOTICE, "volume-healed", {"volume"},
	 "the split of volume {0volume} has ended: its copies are kept the same again{text}"},
	{EVENT_VOLUME_GROWN, EVENT_NOTICE, "volume-grown", {"volume", "size in bytes"},
	 "volume {0volume} has a new size: {1bytes}{text}. Enlarge the file system on it as well"},
	{EVENT_VOLUME_LINK, EVENT_NOTICE, "volume-link", {"volume", "link"},
	 "the copies of volume {0volume} use network link {1} from now on{text}"},
	{EVENT_VOLUME_BACK, EVENT_NOTICE, "volume-back", {"volume"},
	 "volume {0volume} was rolled back: it has the data of its snapshot now{text}"},
	{EVENT_VOLUMES_ENDED, EVENT_WARNING, "volumes-ended", {"pause before the next start"},
	 "{origin} cannot change or repair its volumes: the program that does it has ended{text}. "
	 "It is started again in {0time}. Volumes in use are not affected"},
	{EVENT_JOB_BEGUN, EVENT_NOTICE, "job-begun",
	 {"kind of order", "id of the volume or site", "what it is to reach, such as a size",
	  "user id"},
	 "an administrator's order has begun: {0job}{named}"},
	{EVENT_JOB_DONE, EVENT_NOTICE, "job-done", {"kind of order", "number of the job"},
	 "an administrator's order is done: {0job}{named}"},
	{EVENT_JOB_FAILED, EVENT_ERROR, "job-failed", {"kind of order", "number of the job"},
	 "an administrator's order has failed: {0job}{named}"},
	{EVENT_SITES_ENDED, EVENT_WARNING, "sites-ended", {"pause before the next start"},
	 "{origin} has no connection to other sites: the program for that has ended{text}. It is "
	 "started again in {0time}. Services are not affected"},
	{EVENT_SITE_CONNECTED, EVENT_NOTICE, "site-connected", {NULL},
	 "{origin} is connected to site{named}"},
	{EVENT_SITE_LOST, EVENT_WARNING, "site-lost", {NULL},
	 "{origin} has no connection to site{named}. Services are not affected, but volumes are "
	 "not copied there"},
	{EVENT_PAIR_ACTIVE, EVENT_NOTICE, "pair-active",
	 {"volume", "state", "time until which the copy is complete", "it can be used"},
	 "volume {0volume} has the same data at the site of {origin} and at{named}"},
	{EVENT_PAIR_COPYING, EVENT_NOTICE, "pair-copying",
	 {"volume", "state", "time until which the copy is complete", "it can be used"},
	 "volume {0volume} is being copied between the site of {origin} and site{named}, from "
	 "the newer copy to the older. The older one is incomplete until that has finished"},
	{EVENT_PAIR_BEHIND, EVENT_WARNING, "pair-behind",
	 {"volume", "state", "time until which the copy is complete", "it can be used"},
	 "volume {0volume} is in use, but not copied to its other site at the moment{text}. If "
	 "this site is lost now, the newest data are lost"},
	{EVENT_PAIR_SWITCHING, EVENT_NOTICE, "pair-switching",
	 {"volume", "state", "time until which the copy is complete", "it can be used"},
	 "volume {0volume} is being switched between the site of {origin} and site{named}: what "
	 "uses it stops at the one, and starts at the other. To see where: holdfast volume list"},
	{EVENT_PAIR_SPLIT, EVENT_ERROR, "pair-split",
	 {"volume", "state", "time until which the copy is complete", "it can be used"},
	 "volume {0volume} was written both at the site of {origin} and at site{named}, each "
	 "without the other (split brain). Choose the site whose data to keep. At the site that "
	 "you do not keep, stop what uses the volume: its changes will be lost. Then, at either "
	 "site: holdfast volume heal {0volume} --keep SITE_TO_KEEP"},
	{EVENT_PAIR_HERE, EVENT_NOTICE, "pair-here", {"volume"},
	 "volume {0volume} is now used at the site of {origin}, and no longer at{named}"},
	{EVENT_PAIR_THERE, EVENT_NOTICE, "pair-there", {"volume"},
	 "volume {0volume} is now used at site{named}, and no longer at that of {origin}"},
	{EVENT_PAIR_FORCED, EVENT_WARNING, "pair-forced", {"volume"},
	 "volume {0volume} may lack the latest writes made at site{named}: it is now used at the"
	 " site of {origin}, without the other site's consent"},
	{EVENT_SITE_ACTIVE, EVENT_NOTICE, "site-active",
	 {"number of the switch between the sites", "1: nobody ordered it"},
	 "the site of {origin} is now the active one, and runs the groups that only one site may "
	 "run{1?|, since the other site was lost}{text}"},
	{EVENT_SITE_PASSIVE, EVENT_NOTICE, "site-passive",
	 {"number of the switch between the sites", "1: nobody ordered it"},
	 "the site of {origin} is now passive: the groups that only one site may run belong to the "
	 "other site{text}"},
	{EVENT_SITE_LEAVING, EVENT_NOTICE, "site-leaving", {"number of the last switch"},
	 "the groups that only one site may run are stopping at the site of {origin}: the other "
	 "site takes them over{text}"},
	{EVENT_SITE_TAKING, EVENT_WARNING, "site-taking",
	 {"number of the last switch", "1: nobody ordered it; 2: no site was active"},
	 "the site of {origin} starts the groups that only one site may run{1? without the consent "
	 "of the other site, by command|: the other site has not run them for too long|: no site "
	 "was running them}{text}"},
	{EVENT_SITE_UNDONE, EVENT_WARNING, "site-undone", {"why"},
	 "the switch to the other site was undone, and the active site is the same as before: "
	 "{0?no reason|it was cancelled by command|the other site is unreachable|a group did not "
	 "stop|its data do not arrive at the other site|the other site is active|etcd does not "
	 "answer}{text}"},
	{EVENT_SITE_LEASE_LOST, EVENT_ERROR, "site-lease-lost", {NULL},
	 "{origin} stops the groups that only one site may run: neither etcd nor the other site "
	 "confirms that this site is the active one{text}. They start again when one of the two "
	 "answers"},
	{EVENT_ETCD_LOST, EVENT_WARNING, "etcd-lost", {NULL},
	 "{origin} gets no answer from etcd{text}. Services keep running, but may stop if the "
	 "other site cannot be reached either. Check etcd and the network to it"},
	{EVENT_ETCD_BACK, EVENT_NOTICE, "etcd-back", {NULL},
	 "etcd answers {origin} again{text}"},
	{EVENT_ETCD_ENDED, EVENT_WARNING, "etcd-ended", {"pause before the next start"},
	 "{origin} cannot ask etcd which site is active: the program for that has ended{text}. "
	 "It is started again in {0time}. Services keep running, and nothing is to be done "
	 "unless this repeats"},
	{EVENT_SITE_BY_WORD, EVENT_WARNING, "site-by-word", {NULL},
	 "{origin} keeps running the groups that only one site may run, without etcd: the other "
	 "site promises not to start them{text}"},
	{EVENT_DATABASE_ALONE, EVENT_WARNING, "database-alone",
	 {"its number among the volumes", "nodes", "how long commits waited"},
	 "database {resource} runs on {node} without its standby on {1nodes}. Commits waited for "
	 "{2time}{text}. It cannot fail over until the standby is up to date again"},
	{EVENT_DATABASE_COMPLETE, EVENT_NOTICE, "database-complete",
	 {"its number among the volumes"},
	 "the standby of database {resource} is up to date, and each commit waits for it{text}"},
	{EVENT_DATABASE_CHOSEN, EVENT_WARNING, "database-chosen",
	 {"its number among the volumes", "command number"},
	 "by command, database {resource} uses the data on {node} from now on{text}. The other "
	 "node's data are kept under another name, and that node gets a copy of the data on "
	 "{node}"},
	{EVENT_DATABASE_WAITS, EVENT_ERROR, "database-waits",
	 {"its number among the volumes", "for how long"},
	 "commits of database {resource} on {node} have been waiting for {1time}{text}. They "
	 "continue by themselves when the standby is back, or the nodes have agreed to go on "
	 "without it"},
	{EVENT_DATABASE_PROBLEM, EVENT_WARNING, "database-problem", {NULL},
	 "database {resource} has a problem on {node}{text}. Holdfast tries again by itself"},
	{EVENT_DATABASE_WORKS, EVENT_NOTICE, "database-works", {NULL},
	 "the problem of database {resource} on {node} is over{text}"},
	{EVENT_DATABASE_WARNING, EVENT_WARNING, "database-warning", {"topic"},
	 "database {resource} needs attention on {node}{text}"},
	{EVENT_DATABASE_WARNING_CLEARED, EVENT_NOTICE, "database-warning-cleared", {"topic"},
	 "a warning about database {resource} on {node} no longer applies{text}"},
	{EVENT_DATABASE_ACTION, EVENT_NOTICE, "database-action", {NULL},
	 "automatic action for database {resource} on {node}{text}"},
	/* ---- paths to shared disks ---- */
	{EVENT_DISK_PATHS, EVENT_INFO, "disk-paths",
	 {"working paths", "paths; 0 if the disk is no longer checked", "identity of the disk"},
	 "{origin} has {0} working {0?paths|path|paths} to disk{named}"},
	{EVENT_DISK_PATHS_FAILED, EVENT_WARNING, "disk-paths-failed",
	 {"working paths", "paths", "identity of the disk"},
	 "{origin} has {0} of {1} {1?paths|path|paths} to disk{named}. Check there: multipath -ll"},
	{EVENT_STORAGE_PROBLEM, EVENT_WARNING, "storage-problem", {NULL},
	 "{origin} has a storage problem{text}"},
	{EVENT_STORAGE_RESTORED, EVENT_NOTICE, "storage-restored", {NULL},
	 "a storage problem of {origin} has ended{text}"},
	{EVENT_STORAGE_HANDOVER, EVENT_ERROR, "storage-handover",
	 {"node that has a path", "time without an answer"},
	 "{origin} has had no path to a disk of group {group} for {1time}, and {0node} has one. "
	 "The group fails over{text}"},
	{EVENT_STORAGE_WAIT, EVENT_ERROR, "storage-wait", {"time without an answer"},
	 "{origin} has had no path to a disk of group {group} for {0time}, and no other node can "
	 "take the group over now. The group waits there for a path{text}"},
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

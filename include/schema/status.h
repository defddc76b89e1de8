/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * All fields of the agent's status, as FIELD(object, type, name, attributes). From this table,
 * include/status.h generates the structs that the agent fills in, and lib/varlink/status.c
 * generates the tables used for JSON, CLI lists, REST replies and metrics. README.md says what
 * else follows from it. The fields are displayed in the order given here.
 *
 * .shape   the Varlink type of a JSON field
 * .nullable  the value may be null
 * DOC      the field's documentation, as the last attribute; it is not compiled in
 * .label   label in the configuration list (holdfast status --info), or on a service's page
 * .detail  listed only with --detail
 * .rare    omitted from that list and from the metrics if it has no value
 * .column  column heading in holdfast ... list
 * .none    text displayed for null
 * .rest    included in REST replies: 1 since version 1.0, 2 since version 1.1
 * METRIC   Prometheus metric name and help text
 * .words   the states that the metric distinguishes, or the one state for which
 *          it is 1; for a FLAG, the texts displayed for true and false
 * ALSO     a further metric for the same field
 */
/* clang-format off */
OBJECT(cluster)
FIELD(cluster, TEXT, cluster)
FIELD(cluster, TEXT, self)
FIELD(cluster, WALL, now_wall_us)
FIELD(cluster, US, interval_us, .label = "Heartbeat Interval (ms)")
FIELD(cluster, US, timeout_us, .label = "Heartbeat Timeout (ms)",
      DOC("The configured values. The `in_force` values include the timeout multiplier."))
FIELD(cluster, US, lease_us, .label = "Lease (ms)")
FIELD(cluster, US, stall_timeout_us, .label = "Stall Timeout (ms)", .rare = true)
FIELD(cluster, NUMBER, votes_total, .label = "Votes",
      METRIC("votes_configured", "Total votes of all configured nodes."))
FIELD(cluster, TEXT, config_hash, .label = "Configuration Hash")
FIELD(cluster, TEXT, version, .label = "Agent Version")
FIELD(cluster, STATE, status, .label = "Status", .detail = true,
      .words = "Normal|Caution|Error|Maintenance",
      METRIC("cluster_status", "State of the cluster, as this node sees it."),
      DOC("Normal | Caution | Error | Maintenance"))
FIELD(cluster, TEXT, mode, .label = "Mode", .detail = true, .words = "maintenance",
      METRIC("maintenance",
             "Whether the cluster is in maintenance mode, which suspends automatic actions."),
      DOC("running | maintenance"))
FIELD(cluster, FLAG, quorate, METRIC("quorate", "Whether this node has quorum."))
FIELD(cluster, NUMBER, votes_view,
      METRIC("votes_present", "Total votes of the current cluster members."))
FIELD(cluster, FLAG, even_split,
      METRIC("even_split", "Whether the cluster is split into equal halves."),
      DOC("even_split: only half of the votes are reachable, and fencing must break the tie. "
	  "lease_by_even_split: that half holds the lease."))
FIELD(cluster, FLAG, lease_by_even_split)
FIELD(cluster, FLAG, arbiter_quorum,
      METRIC("arbiter_quorum",
             "Whether this node has lost its peer and keeps quorum with the arbiter as "
             "tie-breaker."),
      DOC("This node of a two-node cluster has quorum through the arbiter, without its peer."))
FIELD(cluster, FLAG, lease_valid, METRIC("lease_valid", "Whether this node may run groups."))
FIELD(cluster, US, lease_left_us,
      METRIC("lease_left_seconds", "Time until the lease of this node ends if it is not renewed."))
FIELD(cluster, NUMBER, ratio, .label = "Timeout Ratio", .detail = true,
      METRIC("timeout_ratio", "Factor by which all timeouts are currently multiplied."),
      DOC("The timeout multiplier from `timeouts set` (1: as configured), and its remaining time "
	  "(0: none)."))
FIELD(cluster, LEFT, ratio_left_us, .label = "Timeout Ratio Left", .detail = true,
      METRIC("timeout_ratio_left_seconds",
             "Time until the timeouts return to their configured values."))
FIELD(cluster, US, timeout_in_force_us, .label = "Heartbeat Timeout in Force (ms)", .detail = true,
      METRIC("timeout_seconds",
             "Time without heartbeats after which a node is considered unreachable."))
FIELD(cluster, US, lease_in_force_us, .label = "Lease in Force (ms)", .detail = true,
      METRIC("lease_seconds", "Length of a lease."))
FIELD(cluster, NUMBER, config_generation, .label = "Configuration Generation", .detail = true,
      METRIC("config_generation", "Generation of the most recently applied configuration."),
      DOC("The generation of the agreed configuration. 0 if none was applied by command."))
FIELD(cluster, WALL, config_applied_wall_us, .label = "Configuration Applied", .detail = true,
      .nullable = true,
      METRIC("config_applied_timestamp_seconds",
             "Time at which the current configuration was applied on this node."),
      DOC("When this node's configuration was applied or, if not by command, when its file was "
	  "written."))
FIELD(cluster, TEXT, config_pending, .nullable = true,
      DOC("The hash of the configuration that is prepared on this node."))
FIELD(cluster, TEXT, config_problem, .nullable = true,
      METRIC("config_problem",
             "1 if the new cluster configuration is unusable on this node, otherwise 0."),
      DOC("The reason why this node does not use the agreed configuration."))
FIELD(cluster, FLAG, startup_done)
FIELD(cluster, FLAG, store_ok,
      METRIC("store_ok", "Whether this node can write its state directory."))
FIELD(cluster, FLAG, realtime, METRIC("realtime", "Whether holdfastd has real-time priority."))
FIELD(cluster, FLAG, memory_locked,
      METRIC("memory_locked", "Whether the memory of holdfastd is locked."))
FIELD(cluster, JSON, warnings, .shape = "[]string",
      METRIC("warnings", "Number of active warnings of this node."),
      DOC("Persistent warnings, for example about risks that the configuration explicitly "
	  "accepts."))
FIELD(cluster, JSON, verdict, .shape = "Verdict")
FIELD(cluster, JSON, view, .shape = "View", .nullable = true)
FIELD(cluster, JSON, voters, .shape = "[]string", .nullable = true,
      DOC("The only nodes whose votes count, after others have left or quorum was forced. Null: "
	  "all nodes."))
FIELD(cluster, JSON, arbiters, .shape = "[]Arbiter")
FIELD(cluster, JSON, quorum_disk, .shape = "QuorumDisk", .nullable = true)
FIELD(cluster, JSON, fencing, .shape = "[]Fencing",
      DOC("One entry for each node that has fencing devices or is being fenced."))
FIELD(cluster, JSON, watchdog, .shape = "Watchdog")
FIELD(cluster, JSON, ebpf, .shape = "Ebpf")
FIELD(cluster, JSON, counters, .shape = "Counters")
END

OBJECT(verdict)
FIELD(verdict, TEXT, level, .words = "healthy|maintenance|degraded|down|no quorum",
      METRIC("verdict", "Overall cluster health, as reported by holdfast status."),
      DOC("healthy | maintenance | degraded | down | no quorum (`holdfast status` exits 0, 1, 1, "
	  "2, 2)"))
FIELD(verdict, FLAG, at_risk,
      METRIC("at_risk",
             "Whether the cluster has lost redundancy, so that a failure would stop a group."),
      DOC("The cluster has lost redundancy, so that one more failure could stop a group."))
FIELD(verdict, FLAG, config_limited,
      METRIC("config_limited",
             "Whether the cluster is degraded only because it is configured without failover."),
      DOC("Nothing has failed. The level is \"degraded\" only because the cluster has a single "
	  "node, or because a group can run on one node only or has manual failover."))
FIELD(verdict, TEXT, text, DOC("A human-readable summary of one line."))
FIELD(verdict, JSON, reasons, .shape = "[]string",
      DOC("At most 16 human-readable reasons, the most important first."))
FIELD(verdict, JSON, problems, .shape = "[]Problem",
      DOC("All problems, one for each code and object."))
END

OBJECT(problem)
FIELD(problem, TEXT, code)
FIELD(problem, TEXT, object_type,
      DOC("cluster | node | link | group | monitor | volume (which includes databases)"))
FIELD(problem, TEXT, object)
FIELD(problem, TEXT, severity,
      DOC("info | limited | maintenance | degraded | at-risk | no-quorum | down"))
FIELD(problem, FLAG, local, DOC("Only this node can observe the problem."))
FIELD(problem, WALL, since_wall_us,
      METRIC("problem_since_timestamp_seconds", "When this node first observed the problem."),
      DOC("When this node first observed the problem, rounded down to a second."))
FIELD(problem, FLAG, planned,
      METRIC("problem_planned", "Whether the problem is planned and within its grace period."))
FIELD(problem, WALL, planned_until_wall_us, .nullable = true,
      METRIC("problem_planned_until_timestamp_seconds", "The end of the problem's grace period."),
      DOC("The end of the grace period, which may have passed. Null unless planned work is the "
	  "cause."))
FIELD(problem, FLAG, alert,
      METRIC("problem_alert", "Whether the problem needs an administrator's attention."),
      DOC("The severity is \"maintenance\" or higher, and `planned` is false."))
FIELD(problem, TEXT, message)
FIELD(problem, TEXT, remedy, .nullable = true)
FIELD(problem, TEXT, command, .nullable = true,
      DOC("The command of the remedy, if it is safe to offer without further judgement."))
FIELD(problem, TEXT, author, .nullable = true, DOC("Who has begun a maintenance mode."))
FIELD(problem, TEXT, reason, .nullable = true, DOC("The reason that the author has given."))
FIELD(problem, WALL, until_wall_us, .nullable = true, DOC("When that mode ends by itself."))
END

OBJECT(view)
FIELD(view, NUMBER, epoch, METRIC("view_epoch", "Number of membership changes."))
FIELD(view, TEXT, coordinator, .nullable = true)
FIELD(view, JSON, members, .shape = "[]string",
      METRIC("view_members", "Number of cluster members."))
END

OBJECT(node)
FIELD(node, TEXT, name, .column = "NAME", .rest = 1)
FIELD(node, NUMBER, id, .label = "Number")
FIELD(node, FLAG, self)
FIELD(node, JSON, addresses, .shape = "[]string",
      DOC("The addresses of the node on its heartbeat links."))
FIELD(node, STATE, status, .column = "STATUS", .rest = 1,
      .words = "Online|Offline|Online Pending|Offline Pending|Caution|Unknown",
      METRIC("node_status", "State of a node."),
      DOC("one of: Online, Offline, Online Pending, Offline Pending, Caution, Unknown"))
FIELD(node, TEXT, state, .column = "STATE",
      .words = "member|reachable|unreachable|left|isolated|quarantined|mismatch|stalled|cut-off|"
	       "unknown",
      METRIC("node_state",
             "State of a node as seen by the local node. The state 'left' means a clean stop."),
      DOC("unknown reachable member stalled unreachable left isolated quarantined mismatch "
	  "cut-off cut-off: unreachable on every link, but still writing to the quorum disk."))
ALSO(node, state, .words = "member",
     METRIC("node_member", "Whether a node is a cluster member."))
FIELD(node, TEXT, mode, .column = "MODE",
      DOC("starting online stopping stopped A node is starting until it joins a view or is "
	  "prevented from joining."))
FIELD(node, FLAG, can_host, .label = "Role", .column = "ROLE", .words = "host|witness")
FIELD(node, FLAG, keyless,
      DOC("The node is a witness that runs holdfast-witness, has no cluster key and takes no "
	  "commands."))
FIELD(node, NUMBER, votes, .label = "Votes")
FIELD(node, NUMBER, incarnation,
      METRIC("node_incarnation", "Number of times that holdfastd has started on a node."))
FIELD(node, US, heartbeat_age_us, .nullable = true,
      METRIC("node_heartbeat_age_seconds", "Time since the last heartbeat of a node."))
FIELD(node, US, stalled_us, .nullable = true,
      METRIC("node_stalled_seconds",
             "Time for which holdfastd has been unresponsive on a node that is still up."),
      DOC("How long the node's agent has been unresponsive while its kernel still answers."))
FIELD(node, US, quarantine_us,
      METRIC("node_quarantine_seconds",
             "Remaining quarantine time of a node."))
FIELD(node, US, responder_rtt_us, .nullable = true,
      METRIC("node_responder_rtt_seconds",
             "Latest round-trip time to the eBPF heartbeat responder of a node."),
      DOC("Round-trip time of the latest reply from the node's eBPF heartbeat responder."))
FIELD(node, FLAG, config_differs,
      METRIC("node_config_differs",
             "Whether a node uses a different configuration than the local node."))
FIELD(node, TEXT, disk_status, .words = "Normal", .nullable = true,
      METRIC("node_disk_up", "Whether a node writes to the quorum disk."),
      DOC("Whether the node writes to the quorum disk: Normal | Error | Unknown. Null without "
	  "such a disk."))
FIELD(node, FLAG, disk_slow, .nullable = true,
      DOC("The quorum disk responds too slowly for this node to get its vote reliably."))
FIELD(node, FLAG, grants_lease)
FIELD(node, FLAG, reboot_lock,
      DOC("The node was stopped by command and has not returned, so no other node gets the "
	  "reboot lock."))
FIELD(node, FLAG, standby, METRIC("node_standby", "Whether a node is in standby."),
      DOC("Set by NodeStandby and NodeMaintenanceOn."))
FIELD(node, FLAG, maintenance,
      METRIC("node_maintenance", "Whether a node is in maintenance mode."))
FIELD(node, FLAG, fenceable, .nullable = true,
      DOC("The node has a verified fence device that responds."))
FIELD(node, TEXT, arbiter, .nullable = true,
      DOC("The node's connection to the arbiter: good | unstable | lost. Null if it is unknown "
	  "or if there is no arbiter."))
FIELD(node, US, lease_delay_us, .nullable = true,
      DOC("The heartbeat round-trip time, if the node has lost its lease because of it; "
	  "otherwise null."))
FIELD(node, TEXT, down_confirmation,
      DOC("Evidence that an absent node runs nothing: not-confirmed | lease | fenced | left | "
	  "released | never-hosts | arbiter | cut-off | fips-blocked"))
FIELD(node, JSON, reachable_nodes, .shape = "[]string",
      DOC("The nodes that this node receives heartbeats from, according to its latest report."))
FIELD(node, JSON, paths, .shape = "[string][]int",
      DOC("For each peer name, the links (from 0) on which this node last received its "
	  "heartbeats."))
FIELD(node, JSON, monitors_in_error, .label = "Monitors in Error", .detail = true,
      .shape = "[]string",
      METRIC("node_monitors_in_error", "Number of monitors in error on a node."),
      DOC("The monitors that are in error on the node, and the subset that keeps groups away "
	  "from it."))
FIELD(node, JSON, critical_in_error, .shape = "[]string",
      METRIC("node_critical_monitors_in_error",
             "Number of failed critical monitors, which prevent groups from running on a node."))
FIELD(node, JSON, links, .shape = "[]Link")
END

OBJECT(link)
FIELD(link, NUMBER, link, DOC("Counted from 0, and displayed as lanhb1, lanhb2, ..."))
FIELD(link, TEXT, address)
FIELD(link, TEXT, peer_address)
FIELD(link, FLAG, open)
FIELD(link, TEXT, status, .words = "Normal",
      METRIC("link_up", "Whether heartbeats from a node are received on this link."),
      DOC("Normal | Error | Unused"))
FIELD(link, MS, heartbeat_age_ms, .nullable = true,
      METRIC("link_heartbeat_age_seconds", "Time since the last heartbeat on this link."))
FIELD(link, NUMBER, sent, METRIC("link_sent_datagrams_total", "Heartbeats sent."))
FIELD(link, NUMBER, received, METRIC("link_received_datagrams_total", "Heartbeats received."))
FIELD(link, NUMBER, lost, METRIC("link_lost_datagrams_total", "Heartbeats that were lost."))
FIELD(link, NUMBER, late, METRIC("link_late_datagrams_total", "Heartbeats that were late."))
FIELD(link, US, gap_us_max, .rare = true,
      METRIC("link_gap_max_seconds", "Longest gap between two heartbeats, excluding outages."),
      DOC("The longest gap between two heartbeats without a loss, and how long heartbeats have "
	  "been arriving."))
FIELD(link, US, connected_us)
FIELD(link, NUMBER, duplicate,
      METRIC("link_duplicate_datagrams_total", "Heartbeats that were received twice."))
FIELD(link, NUMBER, send_errors,
      METRIC("link_send_errors_total", "Heartbeats that could not be sent."))
FIELD(link, US, rtt_us_p50, .rare = true,
      METRIC("link_rtt_median_seconds", "Median round-trip time of the last 128 heartbeats."))
FIELD(link, US, rtt_us_p99, .rare = true,
      METRIC("link_rtt_p99_seconds", "99th percentile of the last 128 round-trip times."))
FIELD(link, US, rtt_us_max, .rare = true,
      METRIC("link_rtt_max_seconds", "Maximum of the last 128 round-trip times."))
FIELD(link, TEXT, responder_status, .words = "Normal",
      METRIC("link_responder_up",
             "Whether the eBPF heartbeat responder of a node answers on this link."),
      DOC("The state of the peer's eBPF responder on this link: Normal | Error | Unused. Unused "
	  "means that it has not answered since its agent started."))
FIELD(link, NUMBER, responder_probes,
      METRIC("link_responder_probes_total",
             "Probes sent to the eBPF heartbeat responder of a node."))
FIELD(link, NUMBER, responder_replies,
      METRIC("link_responder_replies_total",
             "Replies from the eBPF heartbeat responder of a node."))
END

OBJECT(group)
FIELD(group, TEXT, name, .column = "NAME", .rest = 1)
FIELD(group, STATE, status, .column = "STATUS", .rest = 1,
      .words = "Online|Offline|Online Pending|Offline Pending|Error|Unknown",
      METRIC("group_status", "State of a group."),
      DOC("Online Offline Online Pending Offline Pending Error Unknown"))
FIELD(group, TEXT, service, .label = "Service", .detail = true,
      .words = "online|partial|full|stopped|address-in-use|starting|unreachable|unknown|down|"
	       "elsewhere|off",
      METRIC("group_service", "Availability of a group to clients, as seen by this node."),
      DOC("The service that clients get, as far as this node knows: online | partial | stopped "
	  "(by command) | address-in-use (by another machine) | starting | unreachable | unknown "
	  "(its node does not respond) | down | elsewhere (at the other site) | off (not meant "
	  "to run) | full (a disk is full)"))
FIELD(group, FLAG, served, METRIC("group_online", "Whether a group is serving its clients."),
      DOC("Clients get at least part of the service."))
FIELD(group, TEXT, current, .column = "NODE", .none = "None", .rest = 1, .nullable = true)
FIELD(group, TEXT, target_state, .column = "TARGET", .words = "online",
      METRIC("group_should_run", "Whether a group should run."), DOC("online | offline"))
FIELD(group, TEXT, owner, .nullable = true)
FIELD(group, FLAG, parked, .nullable = true,
      DOC("The group runs on `current`, but is blocked until that node has a lease again."))
FIELD(group, FLAG, maintenance, DOC("Set by GroupMaintenanceOn."))
FIELD(group, FLAG, managed,
      METRIC("group_managed", "Whether recovery of a group is enabled; 0 in maintenance mode."),
      DOC("False while maintenance mode of any scope suspends the automatic actions on this "
	  "group."))
FIELD(group, TEXT, comment, .label = "Comment")
FIELD(group, TEXT, start, .label = "Startup Attribute",
      DOC("auto | manual: the policy at cluster start, after a failure, and for moves to a "
	  "preferred node."))
FIELD(group, TEXT, failover, .label = "Failover Attribute")
FIELD(group, TEXT, failback, .label = "Failback Attribute")
FIELD(group, JSON, nodes, .label = "Startup Order", .column = "NODES", .shape = "[]string")
FIELD(group, JSON, resources, .label = "Resources", .rest = 2, .shape = "[]string")
FIELD(group, JSON, start_after, .label = "Starts After", .rare = true, .shape = "[]string")
FIELD(group, JSON, stop_after, .label = "Stops After", .rare = true, .shape = "[]string")
FIELD(group, JSON, exclusions, .label = "Exclusion Rules", .rare = true, .shape = "[]string",
      DOC("Names of the exclusion rules that contain this group."))
FIELD(group, TEXT, enforcement, .label = "Lease Enforced By", .rare = true, .nullable = true,
      DOC("The component that stops the group on this node when the lease expires: kernel | "
	  "agent. Null if no other node takes the group over after lease expiry."))
FIELD(group, US, uptime_us,
      METRIC("group_uptime_seconds",
             "Time since a group came online; 0 if the group is not online."))
FIELD(group, NUMBER, failovers, .label = "Failovers Counted", .detail = true,
      METRIC("group_failovers",
             "Failovers that count towards failover_limit; node failures are excluded."),
      DOC("Failovers since the last command or quiet period, and their limit (0: unlimited)."))
FIELD(group, NUMBER, failovers_total,
      METRIC("group_failovers_total",
             "Failovers of a group since holdfastd started on this node, including those caused "
	     "by node failures."),
      DOC("Failovers that this node has seen since holdfastd started. Planned moves do not "
	  "count."))
FIELD(group, NUMBER, failover_limit, .label = "Failover Limit", .detail = true,
      METRIC("group_failover_limit", "Maximum number of failovers; 0 means unlimited."))
FIELD(group, JSON, blocked, .label = "Not Started", .detail = true, .rare = true,
      .shape = "Blocked", .nullable = true,
      METRIC("group_blocked", "Whether a group that should run is blocked from starting."),
      DOC("The reason why the group should run but is not placed."))
FIELD(group, TEXT, waits_for, .label = "Waits for", .detail = true, .rare = true,
      .nullable = true, DOC("The group that must start or stop first."))
FIELD(group, JSON, failed_on, .shape = "[]string",
      METRIC("group_failed_nodes", "Number of nodes on which a group has failed."))
FIELD(group, TEXT, may_run_on, .nullable = true,
      DOC("A node that may still run the group, because it is unreachable and not confirmed off."))
FIELD(group, TEXT, cause)
FIELD(group, JSON, unmet_prerequisites, .shape = "[]UnmetPrerequisite",
      DOC("Unmet prerequisites on the nodes in the group's node list."))
FIELD(group, JSON, last_interruption, .shape = "Interruption", .nullable = true,
      DOC("From this node's history, which follows the events within about a second. The totals "
	  "are those of GetAvailability, and are up to 30 s old. All are null until the history "
	  "has been read."))
FIELD(group, NUMBER, interruptions_30d, .nullable = true,
      METRIC("group_interruptions_30d", "Interruptions of a group in the last 30 days."))
FIELD(group, US, planned_downtime_30d_us, .nullable = true,
      METRIC("group_planned_downtime_30d_seconds",
             "Length of a group's planned interruptions in the last 30 days."))
FIELD(group, US, unplanned_downtime_30d_us, .nullable = true,
      METRIC("group_unplanned_downtime_30d_seconds",
             "Length of a group's unplanned interruptions in the last 30 days."))
FIELD(group, US, unobserved_30d_us, .nullable = true,
      METRIC("group_unobserved_30d_seconds",
             "Time in the last 30 days in which an interruption of a group may have gone "
             "unnoticed."))
FIELD(group, TEXT, switchover, .nullable = true,
      DOC("safe | not-in-sync | unverified: whether a planned action may move the group's "
	  "replicated data."))
FIELD(group, JSON, standbys_in_sync, .shape = "[]string", .nullable = true,
      DOC("The other nodes whose replicas are in sync. Empty for a group without replicated "
	  "data."))
FIELD(group, JSON, needed_for_commits, .shape = "[]string", .nullable = true,
      DOC("The nodes whose stop would suspend the commits of a database in strict mode."))
FIELD(group, JSON, stale_on, .shape = "[]string", .nullable = true,
      DOC("The available nodes that lack up-to-date replicas of the group's data."))
FIELD(group, TEXT, failover_node, .nullable = true,
      METRIC("group_can_fail_over",
             "Whether another node would serve a running group if the group's node failed."),
      DOC("The node that would serve the group if its current node failed; null if no node "
	  "would."))
END

OBJECT(resource)
FIELD(resource, TEXT, name, .column = "NAME", .rest = 1)
FIELD(resource, STATE, status, .column = "STATUS", .rest = 1,
      .words = "Online|Offline|Online Pending|Offline Pending|Online Failure|Offline Failure|"
               "Unknown",
      METRIC("resource_status", "State of a resource."),
      DOC("Online Offline Online Pending Offline Pending Online Failure Offline Failure Unknown"))
FIELD(resource, TEXT, current, .column = "NODE", .none = "None", .rest = 1, .nullable = true)
FIELD(resource, TEXT, type, .label = "Type", .column = "TYPE", .rest = 1,
      DOC("The resource type, such as fip, exec, systemd, ocf, disk or postgres."))
FIELD(resource, TEXT, comment, .label = "Comment")
FIELD(resource, TEXT, group, .label = "Group", .column = "GROUP", .rest = 2)
FIELD(resource, TEXT, provides, .column = "PROVIDES", .none = "-",
      DOC("The floating IP, unit, mount point, program or device; empty if the type has none."))
FIELD(resource, TEXT, virtual_mac, .label = "Virtual MAC", .rare = true, .nullable = true,
      DOC("The virtual MAC address of a floating IP, if it has one."))
FIELD(resource, US, check_age_us, .label = "Last Found Running (ms ago)", .detail = true,
      .rare = true, .nullable = true,
      METRIC("resource_check_age_seconds",
             "Time since the last successful built-in check of a resource."),
      DOC("Time since the resource's own check last found it running. Only set if the resource "
	  "is online on the queried node and has such a check."))
FIELD(resource, BYTES, size_bytes, .label = "File System Size", .detail = true, .rare = true,
      .nullable = true,
      METRIC("resource_size_bytes", "Used and available space of a resource's file system."),
      DOC("The fill level of the file system that the resource mounts, or has last mounted. As "
	  "in df(1), the size leaves out the reserve for root. Only the node that has the mount "
	  "knows every change."))
FIELD(resource, BYTES, available_bytes, .label = "Available Space", .detail = true, .rare = true,
      .nullable = true,
      METRIC("resource_available_bytes", "Available space of a resource's file system."))
FIELD(resource, NUMBER, used_percent, .label = "Used Space (%)", .detail = true, .rare = true,
      .nullable = true)
FIELD(resource, US, full_in_us, .rare = true, .nullable = true,
      METRIC("resource_full_in_seconds",
             "Time until a file system that is filling up quickly will be full."),
      DOC("Set if the file system will soon be full at its present rate of growth."))
FIELD(resource, FLAG, stopped,
      DOC("The resource was stopped by a command while its group keeps running."))
FIELD(resource, JSON, nodes, .shape = "[]NodeState",
      DOC("The members of the view on which the resource is in a state other than offline."))
FIELD(resource, JSON, standby, .label = "Standby On", .rare = true, .shape = "[]string",
      DOC("Members that run a clone instance (clone = true) but not the group."))
END

OBJECT(monitor)
FIELD(monitor, TEXT, name, .column = "NAME", .rest = 1)
FIELD(monitor, STATE, status, .label = "Status", .column = "STATUS", .detail = true, .rest = 1,
      .words = "Normal|Caution|Error|Unknown|Suspend|Offline",
      METRIC("monitor_status", "Combined state of a monitor on all nodes."),
      DOC("Aggregated over all nodes: Normal Caution Error Suspend Offline Unknown"))
FIELD(monitor, TEXT, type, .label = "Type", .column = "TYPE", .rest = 1,
      DOC("fip ping link script pid process userspace systemd tcp udp http disk"))
FIELD(monitor, TEXT, url, .nullable = true,
      DOC("The URL of an http monitor. \"(hidden)\" replaces its path, which may hold a token."))
FIELD(monitor, TEXT, comment, .label = "Comment")
FIELD(monitor, TEXT, recovery, .label = "Recovery Target", .column = "RECOVERS", .none = "-",
      .nullable = true, DOC("The recovery target: a resource, a group, \"node\" or null."))
FIELD(monitor, FLAG, critical, .label = "Critical", .rare = true, .words = "yes")
FIELD(monitor, JSON, configured_nodes, .shape = "[]string", .nullable = true,
      DOC("The nodes that the monitor is configured for. Null means all nodes that host groups."))
FIELD(monitor, JSON, nodes, .column = "NODES", .rest = 1, .shape = "[]MonitorNode",
      DOC("The nodes on which the status differs from `default_status`, or counters or flags are "
	  "set."))
FIELD(monitor, TEXT, default_status,
      DOC("The status on the remaining nodes, or Unknown if there are none."))
FIELD(monitor, JSON, statistics, .shape = "MonitorStatistics", .nullable = true,
      DOC("Null if the monitor has not run on this node."))
END

OBJECT(statistics)
FIELD(statistics, NUMBER, checks, .label = "Checks",
      METRIC("monitor_checks_total", "Number of checks that a monitor has run on this node."))
FIELD(statistics, NUMBER, failures, .label = "Failed Checks",
      METRIC("monitor_check_failures_total", "Checks that failed."))
FIELD(statistics, NUMBER, timeouts, .label = "Timed Out Checks",
      METRIC("monitor_check_timeouts_total", "Checks that timed out."))
FIELD(statistics, US, last_us, .label = "Last Duration (ms)",
      METRIC("monitor_check_last_seconds", "Duration of the latest check."))
FIELD(statistics, US, mean_us, .label = "Mean Duration (ms)",
      METRIC("monitor_check_mean_seconds", "Mean duration of a check."))
FIELD(statistics, US, p99_us, .label = "99th Percentile of Durations (ms)",
      METRIC("monitor_check_p99_seconds", "99th percentile of the check duration."))
FIELD(statistics, US, max_us, .label = "Longest Duration (ms)",
      METRIC("monitor_check_max_seconds", "Duration of the longest check."))
FIELD(statistics, WALL, last_wall_us, .label = "Last Verdict", .nullable = true)
FIELD(statistics, TEXT, text, .label = "Verdict",
      DOC("The text of the latest result, and when the result last changed (null: no result "
	  "yet)."))
END

OBJECT(service)
FIELD(service, TEXT, name, .column = "NAME")
FIELD(service, TEXT, condition, .column = "STATUS", .label = "Status",
      DOC("As `service` of a Group."))
FIELD(service, TEXT, node, .column = "NODE", .none = "-", .nullable = true, .label = "Node")
FIELD(service, JSON, addresses, .column = "ADDRESS", .none = "-", .shape = "[]string",
      .label = "Addresses")
FIELD(service, JSON, data, .column = "DATA", .none = "-", .shape = "[]string", .label = "Data",
      DOC("Mount points and data directories, and \"local\" for data that stay on each node."))
FIELD(service, JSON, checks, .column = "CHECK", .none = "-", .shape = "[]string",
      .label = "Check", DOC("A short form of each monitor in `monitors`, such as \"smtp:25\"."))
FIELD(service, TEXT, protection, .column = "PROTECTION", .label = "Protection",
      DOC("isolation | watchdog | fencing | replication | lease | clone | none"))
FIELD(service, JSON, last_interruption, .column = "LAST INTERRUPTION", .shape = "Interruption",
      .nullable = true, .label = "Last interruption", DOC("Null if none is recorded."))
FIELD(service, TEXT, id, .nullable = true,
      DOC("Outlasts a change of the name, and is never reused. Null unless it is recorded."))
FIELD(service, TEXT, group)
FIELD(service, FLAG, shares_group, DOC("The group has another service."))
FIELD(service, TEXT, resource, .nullable = true,
      DOC("The main resource and its unit; null for a whole group."))
FIELD(service, TEXT, unit, .nullable = true)
FIELD(service, JSON, units, .shape = "[]string", .label = "Units",
      DOC("All its units, including that one."))
FIELD(service, JSON, monitors, .shape = "[]string")
FIELD(service, JSON, volumes, .shape = "[]string")
FIELD(service, JSON, last_drill, .shape = "Drill", .nullable = true,
      .label = "Last failover test",
      DOC("The last failover test of its group that this node knows of."))
END

OBJECT(exclusion)
FIELD(exclusion, TEXT, name)
FIELD(exclusion, TEXT, kind, .label = "Type", DOC("normal | absolute"))
FIELD(exclusion, JSON, groups, .label = "Groups", .shape = "[]string")
END

OBJECT(volume)
FIELD(volume, TEXT, name, .column = "NAME")
FIELD(volume, NUMBER, id, .label = "Number", DOC("Ids are never reused."))
FIELD(volume, STATE, status, .label = "Status", .column = "STATUS", .detail = true,
      .words = "Normal|Caution|Error|Suspend|Offline|Unknown",
      METRIC("volume_status", "State of a replicated volume."),
      DOC("Normal: every replica is in sync. Caution: the volume is usable, but a replica is not "
	  "in sync. Error: the volume should be in use but cannot be, or writes are suspended. "
	  "Suspend: the volume is deleted, and retained for a while. Offline: its group is "
	  "stopped. The status can also be Unknown."))
FIELD(volume, TEXT, current, .column = "NODE", .none = "None", .nullable = true)
FIELD(volume, BYTES, bytes, .label = "Size", .column = "SIZE",
      METRIC("volume_size_bytes", "Size of a volume."))
FIELD(volume, TEXT, device, .label = "Device",
      DOC("The device that applications use on the node `current`."))
FIELD(volume, TEXT, group, .label = "Group", DOC("The group that starts and stops the volume."))
FIELD(volume, JSON, replicas, .column = "REPLICAS", .shape = "[]Replica")
FIELD(volume, FLAG, thin, .label = "Thin", .rare = true, .words = "yes",
      DOC("Only thin volumes can have snapshots."))
FIELD(volume, FLAG, target, .label = "Replication Target", .rare = true, .words = "yes",
      DOC("The volume is the replication target of another site's volume, and cannot be used "
	  "here."))
FIELD(volume, JSON, snapshots, .shape = "[]Snapshot",
      METRIC("volume_snapshots", "Number of snapshots of a volume on this node."))
FIELD(volume, WALL, created_wall_us, .label = "Created")
FIELD(volume, WALL, verified_wall_us, .label = "Verified", .rare = true, .nullable = true,
      DOC("When the replicas were last compared, if this node has one of them."))
FIELD(volume, WALL, deleted_wall_us, .label = "Deleted", .rare = true, .nullable = true,
      DOC("A deleted volume can be restored until it is purged."))
FIELD(volume, WALL, purged_wall_us, .rare = true, .nullable = true)
FIELD(volume, TEXT, message, .label = "Message", .detail = true, .rare = true, .nullable = true,
      DOC("The reason why the status is not Normal, and the remedy."))
FIELD(volume, JSON, pair, .column = "SITE", .shape = "Pair", .nullable = true)
FIELD(volume, TEXT, notes, DOC("Opaque client data, at most 1024 bytes."))
END

OBJECT(database)
FIELD(database, TEXT, name, .column = "NAME")
FIELD(database, STATE, status, .column = "STATUS", .words = "Normal|Caution|Error|Offline|Unknown",
      METRIC("database_status", "State of a replicated PostgreSQL database."),
      DOC("Normal: the database serves clients, and its standby has every commit. Caution: it "
	  "serves clients without such a standby. Error: it should serve clients but does not, "
	  "or commits are blocked. Offline: it is stopped or starting. The status can also be "
	  "Unknown."))
FIELD(database, TEXT, current, .column = "PRIMARY", .none = "None", .nullable = true,
      DOC("The node of the primary."))
FIELD(database, TEXT, group)
FIELD(database, JSON, replicas, .column = "REPLICAS", .shape = "[]Replica")
FIELD(database, NUMBER, lag_bytes, .column = "LAG_BYTES", .none = "-", .rare = true,
      .nullable = true,
      METRIC("database_lag_bytes", "Replication lag of the standby, as seen by this node."),
      DOC("WAL bytes that the slowest standby (on a standby: this one) has not replayed yet."))
FIELD(database, FLAG, created,
      DOC("False until an administrator has declared which node has the data."))
FIELD(database, TEXT, message, .nullable = true,
      DOC("The reason why the status is not Normal, and the remedy."))
END

OBJECT(pair)
FIELD(pair, TEXT, uuid, DOC("Identical at both sites."))
FIELD(pair, TEXT, site)
FIELD(pair, NUMBER, site_id)
FIELD(pair, NUMBER, remote_id, DOC("The volume at the remote site."))
FIELD(pair, TEXT, remote_name)
FIELD(pair, TEXT, mode, DOC("Sync | Async | SnapshotsOnly"))
FIELD(pair, TEXT, on_disconnect,
      DOC("The behaviour of writes while the link of a Sync pair is down: continue | wait"))
FIELD(pair, FLAG, source, DOC("This site uses the volume, and the other site has the replica."))
FIELD(pair, TEXT, state,
      .words = "waiting|syncing|active|idle|paused|disconnected|slow|full|switching|taken-over|"
	       "split|broken",
      METRIC("volume_pair", "State of the replication of a volume to another site."),
      DOC("waiting syncing active idle paused disconnected slow full switching taken-over split "
	  "broken"))
FIELD(pair, WALL, since_wall_us)
FIELD(pair, TEXT, paused, .nullable = true, DOC("The site that paused replication: here | there"))
FIELD(pair, US, lag_us, .nullable = true,
      METRIC("volume_pair_lag_seconds", "Time by which the replica at the other site lags behind."),
      DOC("The lag of the target, and the time up to which it has all writes."))
FIELD(pair, BYTES, lag_bytes, .nullable = true)
FIELD(pair, WALL, synced_wall_us, .nullable = true)
FIELD(pair, NUMBER, percent, .nullable = true)
FIELD(pair, US, left_us, .nullable = true)
FIELD(pair, TEXT, message, .nullable = true,
      DOC("The reason why the pair is broken, or the state of each side after a split brain."))
FIELD(pair, TEXT, notes)
END

OBJECT(replica)
FIELD(replica, TEXT, node)
FIELD(replica, TEXT, state, .words = "in-sync|syncing|stale|failed|split|missing|unknown",
      METRIC("volume_replica_state", "State of one replica of a volume."),
      DOC("in-sync (has every acknowledged write) | syncing | stale (lacks writes) | failed | "
	  "split (both replicas were written independently) | rolled-back (its disk has gone "
	  "back in time) | missing (no replica on that node) | unknown"))
FIELD(replica, NUMBER, percent, .nullable = true,
      METRIC("volume_resync_percent", "Resync progress of a replica."),
      DOC("Progress and remaining time of the current resync, if the queried node knows them."))
FIELD(replica, US, left_us, .nullable = true,
      METRIC("volume_resync_left_seconds", "Estimated time until a replica is in sync."))
FIELD(replica, TEXT, problem, .nullable = true, DOC("The error that the replica reports."))
FIELD(replica, TEXT, position, .nullable = true,
      DOC("Where the WAL of a database's replica ends, such as \"0/3000060 on timeline 2\". It "
	  "is known only while the replica is a standby that follows no primary."))
FIELD(replica, WALL, stale_since_wall_us, .nullable = true, DOC("When the replica became stale."))
END

OBJECT(site)
FIELD(site, TEXT, name, .column = "NAME")
FIELD(site, NUMBER, id, .column = "NUMBER")
FIELD(site, TEXT, state, .column = "STATE",
      DOC("waiting (the pairing key is still unused) | connected | disconnected | misconfigured"))
FIELD(site, TEXT, address, .column = "ADDRESS", .none = "-")
FIELD(site, US, latency_us, .column = "LATENCY_MS", .nullable = true)
FIELD(site, NUMBER, volumes, .column = "VOLUMES",
      DOC("The number of volumes that are paired with volumes at that site."))
FIELD(site, TEXT, version)
FIELD(site, TEXT, uuid, DOC("Identifies the pair of clusters, and is identical at both."))
FIELD(site, TEXT, cluster_uuid, DOC("Identifies the remote cluster."))
FIELD(site, TEXT, message, .nullable = true)
FIELD(site, TEXT, notes, DOC("Opaque client data, at most 1024 bytes."))
END

OBJECT(job)
FIELD(job, NUMBER, number)
FIELD(job, TEXT, kind,
      DOC("The method that started the job, such as VolumeCreate, or an operation, such as "
	  "\"service add\"."))
FIELD(job, TEXT, object, DOC("Name and id of the volume or site."))
FIELD(job, NUMBER, id)
FIELD(job, TEXT, user,
      DOC("The requester: \"root\" or a user id, followed by \"@NODE\" if the request came from "
	  "another node."))
FIELD(job, TEXT, requester, .nullable = true,
      DOC("The requester as events name it, such as \"alice\"."))
FIELD(job, TEXT, state,
      DOC("queued | running | succeeded | failed | unknown (the job is too old)"))
FIELD(job, NUMBER, percent)
FIELD(job, WALL, started_wall_us)
FIELD(job, WALL, ended_wall_us, .nullable = true)
FIELD(job, TEXT, error, .nullable = true,
      DOC("An identifier as in Refused, and a human-readable message."))
FIELD(job, TEXT, message, .nullable = true)
FIELD(job, TEXT, node, .nullable = true, DOC("The node that has started the job."))
END

OBJECT(token)
FIELD(token, TEXT, name, .column = "NAME")
FIELD(token, TEXT, role, .column = "ROLE", DOC("view | operate | configure"))
FIELD(token, WALL, created_wall_us, .column = "CREATED", .none = "-", .nullable = true)
FIELD(token, WALL, expires_wall_us, .column = "EXPIRES")
FIELD(token, FLAG, expired, .column = "STATUS", .words = "expired|valid")
FIELD(token, TEXT, hash, DOC("The SHA-256 of the secret, in hexadecimal. It grants no access."))
END

OBJECT(arbiter)
FIELD(arbiter, TEXT, address)
FIELD(arbiter, STATE, status, .words = "Normal|Error|Unknown",
      METRIC("arbiter_status", "Whether an arbiter responds to pings from this node."),
      DOC("Whether the arbiter answers this node: Normal | Error | Unknown (the first probe is "
	  "pending)."))
FIELD(arbiter, WALL, since_wall_us, .nullable = true, DOC("When the status last changed."))
FIELD(arbiter, US, rtt_us, .nullable = true,
      METRIC("arbiter_rtt_seconds", "Latest round-trip time to an arbiter."))
FIELD(arbiter, NUMBER, pings,
      METRIC("arbiter_pings_total", "Pings sent to an arbiter since holdfastd started."),
      DOC("Counted since the agent started."))
FIELD(arbiter, NUMBER, replies,
      METRIC("arbiter_replies_total", "Ping replies from an arbiter since holdfastd started."))
END

OBJECT(quorum_disk)
FIELD(quorum_disk, TEXT, device)
FIELD(quorum_disk, TEXT, id)
FIELD(quorum_disk, STATE, status, .words = "Normal|Error|Unknown",
      METRIC("quorum_disk_status", "Whether this node can use the quorum disk."),
      DOC("Whether this node can use the disk: Normal | Error | Unknown (access has just begun)."))
FIELD(quorum_disk, TEXT, problem, .nullable = true,
      DOC("The reason why this node cannot use the disk."))
FIELD(quorum_disk, JSON, voted_for, .shape = "[]string",
      DOC("The nodes that hold, or may still hold, the disk's vote. No node needs the vote while "
	  "all nodes reach each other."))
FIELD(quorum_disk, FLAG, vote,
      METRIC("quorum_disk_vote", "Whether this node holds the vote of the quorum disk."),
      DOC("Whether this node holds the vote, and how long the vote lasts without renewal."))
FIELD(quorum_disk, LEFT, vote_left_us)
FIELD(quorum_disk, US, timeout_us,
      METRIC("quorum_disk_timeout_seconds",
             "I/O timeout after which the quorum disk is considered unavailable."))
FIELD(quorum_disk, US, response_age_us, .nullable = true,
      METRIC("quorum_disk_response_age_seconds", "Time since the quorum disk last responded."),
      DOC("Time since the disk last responded. Null if it never has."))
FIELD(quorum_disk, US, round_us, .nullable = true,
      METRIC("quorum_disk_round_seconds",
             "Duration of the latest write and read cycle on the quorum disk."),
      DOC("Duration of the latest write and the read that follows it."))
END

OBJECT(fencing)
FIELD(fencing, TEXT, node)
FIELD(fencing, TEXT, check, .words = "Normal|Caution|Error|Unknown|Unused",
      METRIC("fencing_check", "State of the devices that fence a node."),
      DOC("Aggregated over all nodes that check the devices."))
FIELD(fencing, TEXT, check_text, .nullable = true,
      DOC("The latest result of the queried node's own check."))
FIELD(fencing, TEXT, verification,
      .words = "unverified|reads-off|wrong-machine|test-failed|script|seen-on|identified|"
	       "power-cycled",
      METRIC("fencing_verification",
	     "Result of verifying that the fencing devices control the correct node."),
      DOC("How far the devices are verified (docs/fence-agents.md). Not trusted: unverified "
	  "reads-off wrong-machine test-failed Trusted: script seen-on identified power-cycled"))
FIELD(fencing, TEXT, state, .words = "idle|delayed|running|failed|confirmed",
      METRIC("fencing_state", "State of the current fencing operation for a node."))
FIELD(fencing, TEXT, executor, .nullable = true, DOC("The node that performs the fencing."))
FIELD(fencing, US, wait_us, DOC("Time until fencing begins or is retried."))
FIELD(fencing, NUMBER, rounds,
      METRIC("fencing_failed_rounds", "Fencing attempts in which all devices of a node failed."),
      DOC("Failed passes through all levels, as far as the queried node knows."))
FIELD(fencing, FLAG, off,
      DOC("The node's latest incarnation is confirmed down, by fencing or by an administrator."))
FIELD(fencing, FLAG, confirmed_by_admin)
FIELD(fencing, FLAG, votes_discounted,
      DOC("The node's votes are discounted, so half of the votes is enough without it."))
END

OBJECT(watchdog)
FIELD(watchdog, TEXT, state, .words = "armed|expiring|refused|off",
      METRIC("watchdog", "State of the watchdog of this node."),
      DOC("armed | expiring (no longer fed; the node is about to be reset) | refused | off (not "
	  "configured)"))
FIELD(watchdog, TEXT, device, .nullable = true)
FIELD(watchdog, TEXT, identity, .nullable = true)
FIELD(watchdog, US, timeout_us, .rare = true,
      METRIC("watchdog_timeout_seconds", "Time after which the watchdog resets this node."))
FIELD(watchdog, TEXT, text, .nullable = true,
      DOC("The reason why the watchdog was refused, or a note about it."))
END

OBJECT(ebpf)
FIELD(ebpf, TEXT, state, .words = "on|off|refused",
      METRIC("ebpf_state", "State of the eBPF programs on this node."),
      DOC("on | off (disabled in the configuration) | refused"))
FIELD(ebpf, TEXT, reason, .nullable = true,
      DOC("The reason why loading was refused, or why attaching to an interface failed."))
FIELD(ebpf, NUMBER, interfaces,
      METRIC("ebpf_interfaces", "Number of interfaces with the eBPF programs attached."),
      DOC("The number of interfaces that the programs are attached to."))
FIELD(ebpf, JSON, unenforced, .shape = "[]EbpfProblem",
      DOC("Interfaces on which the kernel does not enforce the lease because of foreign packet "
	  "filters."))
FIELD(ebpf, FLAG, lease_valid,
      METRIC("ebpf_lease_valid",
             "Whether the eBPF lease filter of this node passes floating IP traffic."),
      DOC("The lease in the BPF map is valid."))
FIELD(ebpf, JSON, counters, .shape = "[string]int",
      DOC("The counters of the BPF programs, by name."))
FIELD(ebpf, JSON, programs, .shape = "[]EbpfProgram")
END

OBJECT(counters)
FIELD(counters, JSON, refused, .shape = "[string]int", DOC("Dropped datagrams, by reason."))
FIELD(counters, NUMBER, events_lost, METRIC("lost_events_total", "Events that were dropped."))
FIELD(counters, US, loop_late_us_max,
      METRIC("loop_late_max_seconds", "Longest scheduling delay of holdfastd since it started."))
END
/* clang-format on */

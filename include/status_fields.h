/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * All fields of the agent's status, as FIELD(object, type, name, attributes). From this table,
 * include/status.h generates the structs that the agent fills in, and lib/varlink/status.c
 * generates the tables used for JSON, CLI lists, REST replies and metrics. The fields are
 * documented in lib/varlink/io.holdfast.Agent.varlink and displayed in the order given here.
 *
 * .label   label in the configuration list (holdfast status --info)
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
FIELD(cluster, US, timeout_us, .label = "Heartbeat Timeout (ms)")
FIELD(cluster, US, lease_us, .label = "Lease (ms)")
FIELD(cluster, US, stall_timeout_us, .label = "Stall Timeout (ms)", .rare = true)
FIELD(cluster, NUMBER, votes_total, .label = "Votes",
      METRIC("votes_configured", "Total votes of all configured nodes."))
FIELD(cluster, TEXT, config_hash, .label = "Configuration Hash")
FIELD(cluster, TEXT, version, .label = "Agent Version")
FIELD(cluster, STATE, status, .label = "Status", .detail = true,
      .words = "Normal|Caution|Error|Maintenance",
      METRIC("cluster_status", "State of the cluster, as this node sees it."))
FIELD(cluster, TEXT, mode, .label = "Mode", .detail = true, .words = "maintenance",
      METRIC("maintenance",
             "Whether the cluster is in maintenance mode, which suspends automatic actions."))
FIELD(cluster, FLAG, quorate, METRIC("quorate", "Whether this node has quorum."))
FIELD(cluster, NUMBER, votes_view,
      METRIC("votes_present", "Total votes of the current cluster members."))
FIELD(cluster, FLAG, even_split,
      METRIC("even_split", "Whether the cluster is split into equal halves."))
FIELD(cluster, FLAG, lease_by_even_split)
FIELD(cluster, FLAG, arbiter_quorum,
      METRIC("arbiter_quorum",
             "Whether this node has lost its peer and keeps quorum with the arbiter as "
             "tie-breaker."))
FIELD(cluster, FLAG, lease_valid, METRIC("lease_valid", "Whether this node may run groups."))
FIELD(cluster, US, lease_left_us,
      METRIC("lease_left_seconds", "Time until the lease of this node ends if it is not renewed."))
FIELD(cluster, NUMBER, ratio, .label = "Timeout Ratio", .detail = true,
      METRIC("timeout_ratio", "Factor by which all timeouts are currently multiplied."))
FIELD(cluster, LEFT, ratio_left_us, .label = "Timeout Ratio Left", .detail = true,
      METRIC("timeout_ratio_left_seconds",
             "Time until the timeouts return to their configured values."))
FIELD(cluster, US, timeout_in_force_us, .label = "Heartbeat Timeout in Force (ms)", .detail = true,
      METRIC("timeout_seconds",
             "Time without heartbeats after which a node is considered unreachable."))
FIELD(cluster, US, lease_in_force_us, .label = "Lease in Force (ms)", .detail = true,
      METRIC("lease_seconds", "Length of a lease."))
FIELD(cluster, NUMBER, config_generation, .label = "Configuration Generation", .detail = true,
      METRIC("config_generation", "Generation of the most recently applied configuration."))
FIELD(cluster, WALL, config_applied_wall_us, .label = "Configuration Applied", .detail = true,
      METRIC("config_applied_timestamp_seconds",
             "Time at which the current configuration was applied on this node."))
FIELD(cluster, TEXT, config_pending)
FIELD(cluster, TEXT, config_problem,
      METRIC("config_problem",
             "1 if the new cluster configuration is unusable on this node, otherwise 0."))
FIELD(cluster, FLAG, startup_done)
FIELD(cluster, FLAG, store_ok,
      METRIC("store_ok", "Whether this node can write its state directory."))
FIELD(cluster, FLAG, realtime, METRIC("realtime", "Whether holdfastd has real-time priority."))
FIELD(cluster, FLAG, memory_locked,
      METRIC("memory_locked", "Whether the memory of holdfastd is locked."))
FIELD(cluster, JSON, warnings, METRIC("warnings", "Number of active warnings of this node."))
FIELD(cluster, JSON, verdict)
FIELD(cluster, JSON, view)
FIELD(cluster, JSON, voters)
FIELD(cluster, JSON, arbiters)
FIELD(cluster, JSON, quorum_disk)
FIELD(cluster, JSON, fencing)
FIELD(cluster, JSON, watchdog)
FIELD(cluster, JSON, ebpf)
FIELD(cluster, JSON, counters)
END

OBJECT(verdict)
FIELD(verdict, TEXT, level, .words = "healthy|maintenance|degraded|down|no quorum",
      METRIC("verdict", "Overall cluster health, as reported by holdfast status."))
FIELD(verdict, FLAG, at_risk,
      METRIC("at_risk",
             "Whether the cluster has lost redundancy, so that a failure would stop a group."))
FIELD(verdict, FLAG, config_limited,
      METRIC("config_limited",
             "Whether the cluster is degraded only because it is configured without failover."))
FIELD(verdict, TEXT, text)
FIELD(verdict, JSON, reasons)
FIELD(verdict, JSON, problems)
END

OBJECT(problem)
FIELD(problem, TEXT, code)
FIELD(problem, TEXT, object_type)
FIELD(problem, TEXT, object)
FIELD(problem, TEXT, severity)
FIELD(problem, FLAG, local)
FIELD(problem, WALL, since_wall_us,
      METRIC("problem_since_timestamp_seconds", "When this node first observed the problem."))
FIELD(problem, FLAG, planned,
      METRIC("problem_planned", "Whether the problem is planned and within its grace period."))
FIELD(problem, WALL, planned_until_wall_us,
      METRIC("problem_planned_until_timestamp_seconds", "The end of the problem's grace period."))
FIELD(problem, FLAG, alert,
      METRIC("problem_alert", "Whether the problem needs an administrator's attention."))
FIELD(problem, TEXT, message)
FIELD(problem, TEXT, remedy)
END

OBJECT(view)
FIELD(view, NUMBER, epoch, METRIC("view_epoch", "Number of membership changes."))
FIELD(view, TEXT, coordinator)
FIELD(view, JSON, members, METRIC("view_members", "Number of cluster members."))
END

OBJECT(node)
FIELD(node, TEXT, name, .column = "NAME", .rest = 1)
FIELD(node, NUMBER, id, .label = "Number")
FIELD(node, FLAG, self)
FIELD(node, JSON, addresses)
FIELD(node, STATE, status, .column = "STATUS", .rest = 1,
      .words = "Online|Offline|Online Pending|Offline Pending|Caution|Unknown",
      METRIC("node_status", "State of a node."))
FIELD(node, TEXT, state, .column = "STATE",
      .words = "member|reachable|unreachable|left|isolated|quarantined|mismatch|stalled|cut-off|"
	       "unknown",
      METRIC("node_state",
             "State of a node as seen by the local node. The state 'left' means a clean stop."))
ALSO(node, state, .words = "member",
     METRIC("node_member", "Whether a node is a cluster member."))
FIELD(node, TEXT, mode, .column = "MODE")
FIELD(node, FLAG, can_host, .label = "Role", .column = "ROLE", .words = "host|witness")
FIELD(node, FLAG, keyless)
FIELD(node, NUMBER, votes, .label = "Votes")
FIELD(node, NUMBER, incarnation,
      METRIC("node_incarnation", "Number of times that holdfastd has started on a node."))
FIELD(node, US, heartbeat_age_us,
      METRIC("node_heartbeat_age_seconds", "Time since the last heartbeat of a node."))
FIELD(node, US, stalled_us,
      METRIC("node_stalled_seconds",
             "Time for which holdfastd has been unresponsive on a node that is still up."))
FIELD(node, US, quarantine_us,
      METRIC("node_quarantine_seconds",
             "Remaining quarantine time of a node."))
FIELD(node, US, responder_rtt_us,
      METRIC("node_responder_rtt_seconds",
             "Latest round-trip time to the eBPF heartbeat responder of a node."))
FIELD(node, FLAG, config_differs,
      METRIC("node_config_differs",
             "Whether a node uses a different configuration than the local node."))
FIELD(node, TEXT, disk_status, .words = "Normal",
      METRIC("node_disk_up", "Whether a node writes to the quorum disk."))
FIELD(node, FLAG, disk_slow)
FIELD(node, FLAG, grants_lease)
FIELD(node, FLAG, reboot_lock)
FIELD(node, FLAG, standby, METRIC("node_standby", "Whether a node is in standby."))
FIELD(node, FLAG, maintenance,
      METRIC("node_maintenance", "Whether a node is in maintenance mode."))
FIELD(node, FLAG, fenceable)
FIELD(node, TEXT, arbiter)
FIELD(node, US, lease_delay_us)
FIELD(node, TEXT, down_confirmation)
FIELD(node, JSON, reachable_nodes)
FIELD(node, JSON, paths)
FIELD(node, JSON, monitors_in_error, .label = "Monitors in Error", .detail = true,
      METRIC("node_monitors_in_error", "Number of monitors in error on a node."))
FIELD(node, JSON, critical_in_error,
      METRIC("node_critical_monitors_in_error",
             "Number of failed critical monitors, which prevent groups from running on a node."))
FIELD(node, JSON, links)
END

OBJECT(link)
FIELD(link, NUMBER, link)
FIELD(link, TEXT, address)
FIELD(link, TEXT, peer_address)
FIELD(link, FLAG, open)
FIELD(link, TEXT, status, .words = "Normal",
      METRIC("link_up", "Whether heartbeats from a node are received on this link."))
FIELD(link, MS, heartbeat_age_ms,
      METRIC("link_heartbeat_age_seconds", "Time since the last heartbeat on this link."))
FIELD(link, NUMBER, sent, METRIC("link_sent_datagrams_total", "Heartbeats sent."))
FIELD(link, NUMBER, received, METRIC("link_received_datagrams_total", "Heartbeats received."))
FIELD(link, NUMBER, lost, METRIC("link_lost_datagrams_total", "Heartbeats that were lost."))
FIELD(link, NUMBER, late, METRIC("link_late_datagrams_total", "Heartbeats that were late."))
FIELD(link, US, gap_us_max, .rare = true,
      METRIC("link_gap_max_seconds", "Longest gap between two heartbeats, excluding outages."))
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
             "Whether the eBPF heartbeat responder of a node answers on this link."))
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
      METRIC("group_status", "State of a group."))
FIELD(group, TEXT, service, .label = "Service", .detail = true,
      .words = "online|partial|full|stopped|address-in-use|starting|unreachable|unknown|down|"
	       "elsewhere|off",
      METRIC("group_service", "Availability of a group to clients, as seen by this node."))
FIELD(group, FLAG, served, METRIC("group_online", "Whether a group is serving its clients."))
FIELD(group, TEXT, current, .column = "NODE", .none = "None", .rest = 1)
FIELD(group, TEXT, target_state, .column = "TARGET", .words = "online",
      METRIC("group_should_run", "Whether a group should run."))
FIELD(group, TEXT, owner)
FIELD(group, FLAG, parked)
FIELD(group, FLAG, maintenance)
FIELD(group, FLAG, managed,
      METRIC("group_managed", "Whether recovery of a group is enabled; 0 in maintenance mode."))
FIELD(group, TEXT, comment, .label = "Comment")
FIELD(group, TEXT, start, .label = "Startup Attribute")
FIELD(group, TEXT, failover, .label = "Failover Attribute")
FIELD(group, TEXT, failback, .label = "Failback Attribute")
FIELD(group, JSON, nodes, .label = "Startup Order", .column = "NODES")
FIELD(group, JSON, resources, .label = "Resources", .rest = 2)
FIELD(group, JSON, start_after, .label = "Starts After", .rare = true)
FIELD(group, JSON, stop_after, .label = "Stops After", .rare = true)
FIELD(group, JSON, exclusions, .label = "Exclusion Rules", .rare = true)
FIELD(group, TEXT, enforcement, .label = "Lease Enforced By", .rare = true)
FIELD(group, US, uptime_us,
      METRIC("group_uptime_seconds",
             "Time since a group came online; 0 if the group is not online."))
FIELD(group, NUMBER, failovers, .label = "Failovers Counted", .detail = true,
      METRIC("group_failovers",
             "Failovers that count towards failover_limit; node failures are excluded."))
FIELD(group, NUMBER, failovers_total,
      METRIC("group_failovers_total",
             "Failovers of a group since holdfastd started on this node, including those caused "
	     "by node failures."))
FIELD(group, NUMBER, failover_limit, .label = "Failover Limit", .detail = true,
      METRIC("group_failover_limit", "Maximum number of failovers; 0 means unlimited."))
FIELD(group, JSON, blocked, .label = "Not Started", .detail = true, .rare = true,
      METRIC("group_blocked", "Whether a group that should run is blocked from starting."))
FIELD(group, TEXT, waits_for, .label = "Waits for", .detail = true, .rare = true)
FIELD(group, JSON, failed_on,
      METRIC("group_failed_nodes", "Number of nodes on which a group has failed."))
FIELD(group, TEXT, may_run_on)
FIELD(group, TEXT, cause)
FIELD(group, JSON, unmet_prerequisites)
FIELD(group, JSON, last_interruption)
FIELD(group, NUMBER, interruptions_30d,
      METRIC("group_interruptions_30d", "Interruptions of a group in the last 30 days."))
FIELD(group, US, planned_downtime_30d_us,
      METRIC("group_planned_downtime_30d_seconds",
             "Length of a group's planned interruptions in the last 30 days."))
FIELD(group, US, unplanned_downtime_30d_us,
      METRIC("group_unplanned_downtime_30d_seconds",
             "Length of a group's unplanned interruptions in the last 30 days."))
FIELD(group, US, unobserved_30d_us,
      METRIC("group_unobserved_30d_seconds",
             "Time in the last 30 days in which an interruption of a group may have gone "
             "unnoticed."))
FIELD(group, TEXT, switchover)
FIELD(group, JSON, standbys_in_sync)
FIELD(group, JSON, needed_for_commits)
FIELD(group, JSON, stale_on)
FIELD(group, TEXT, failover_node,
      METRIC("group_can_fail_over",
             "Whether another node would serve a running group if the group's node failed."))
END

OBJECT(resource)
FIELD(resource, TEXT, name, .column = "NAME", .rest = 1)
FIELD(resource, STATE, status, .column = "STATUS", .rest = 1,
      .words = "Online|Offline|Online Pending|Offline Pending|Online Failure|Offline Failure|"
               "Unknown",
      METRIC("resource_status", "State of a resource."))
FIELD(resource, TEXT, current, .column = "NODE", .none = "None", .rest = 1)
FIELD(resource, TEXT, type, .label = "Type", .column = "TYPE", .rest = 1)
FIELD(resource, TEXT, comment, .label = "Comment")
FIELD(resource, TEXT, group, .label = "Group", .column = "GROUP", .rest = 2)
FIELD(resource, TEXT, provides, .column = "PROVIDES", .none = "-")
FIELD(resource, TEXT, virtual_mac, .label = "Virtual MAC", .rare = true)
FIELD(resource, US, check_age_us, .label = "Last Found Running (ms ago)", .detail = true,
      .rare = true,
      METRIC("resource_check_age_seconds",
             "Time since the last successful built-in check of a resource."))
FIELD(resource, BYTES, size_bytes, .label = "File System Size", .detail = true, .rare = true,
      METRIC("resource_size_bytes", "Used and available space of a resource's file system."))
FIELD(resource, BYTES, available_bytes, .label = "Available Space", .detail = true, .rare = true,
      METRIC("resource_available_bytes", "Available space of a resource's file system."))
FIELD(resource, NUMBER, used_percent, .label = "Used Space (%)", .detail = true, .rare = true)
FIELD(resource, US, full_in_us, .rare = true,
      METRIC("resource_full_in_seconds",
             "Time until a file system that is filling up quickly will be full."))
FIELD(resource, FLAG, stopped)
FIELD(resource, JSON, nodes)
FIELD(resource, JSON, standby, .label = "Standby On", .rare = true)
END

OBJECT(monitor)
FIELD(monitor, TEXT, name, .column = "NAME", .rest = 1)
FIELD(monitor, STATE, status, .label = "Status", .column = "STATUS", .detail = true, .rest = 1,
      .words = "Normal|Caution|Error|Unknown|Suspend|Offline",
      METRIC("monitor_status", "Combined state of a monitor on all nodes."))
FIELD(monitor, TEXT, type, .label = "Type", .column = "TYPE", .rest = 1)
FIELD(monitor, TEXT, url)
FIELD(monitor, TEXT, comment, .label = "Comment")
FIELD(monitor, TEXT, recovery, .label = "Recovery Target", .column = "RECOVERS", .none = "-")
FIELD(monitor, FLAG, critical, .label = "Critical", .rare = true, .words = "yes")
FIELD(monitor, JSON, configured_nodes)
FIELD(monitor, JSON, nodes, .column = "NODES", .rest = 1)
FIELD(monitor, TEXT, default_status)
FIELD(monitor, JSON, statistics)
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
FIELD(statistics, WALL, last_wall_us, .label = "Last Verdict")
FIELD(statistics, TEXT, text, .label = "Verdict")
END

OBJECT(service)
FIELD(service, TEXT, name, .column = "NAME")
FIELD(service, TEXT, condition, .column = "STATUS")
FIELD(service, TEXT, node, .column = "NODE", .none = "-")
FIELD(service, JSON, addresses, .column = "ADDRESS", .none = "-")
FIELD(service, JSON, data, .column = "DATA", .none = "-")
FIELD(service, JSON, checks, .column = "CHECK", .none = "-")
FIELD(service, TEXT, protection, .column = "PROTECTION")
FIELD(service, JSON, last_interruption, .column = "LAST INTERRUPTION")
FIELD(service, TEXT, group)
FIELD(service, FLAG, shares_group)
FIELD(service, TEXT, resource)
FIELD(service, TEXT, unit)
FIELD(service, JSON, units)
FIELD(service, JSON, monitors)
FIELD(service, JSON, volumes)
FIELD(service, JSON, last_drill)
END

OBJECT(exclusion)
FIELD(exclusion, TEXT, name)
FIELD(exclusion, TEXT, kind, .label = "Type")
FIELD(exclusion, JSON, groups, .label = "Groups")
END

OBJECT(volume)
FIELD(volume, TEXT, name, .column = "NAME")
FIELD(volume, NUMBER, id, .label = "Number")
FIELD(volume, STATE, status, .label = "Status", .column = "STATUS", .detail = true,
      .words = "Normal|Caution|Error|Suspend|Offline|Unknown",
      METRIC("volume_status", "State of a replicated volume."))
FIELD(volume, TEXT, current, .column = "NODE", .none = "None")
FIELD(volume, BYTES, bytes, .label = "Size", .column = "SIZE",
      METRIC("volume_size_bytes", "Size of a volume."))
FIELD(volume, TEXT, device, .label = "Device")
FIELD(volume, TEXT, group, .label = "Group")
FIELD(volume, JSON, replicas, .column = "REPLICAS")
FIELD(volume, FLAG, thin, .label = "Thin", .rare = true, .words = "yes")
FIELD(volume, FLAG, target, .label = "Replication Target", .rare = true, .words = "yes")
FIELD(volume, JSON, snapshots,
      METRIC("volume_snapshots", "Number of snapshots of a volume on this node."))
FIELD(volume, WALL, created_wall_us, .label = "Created")
FIELD(volume, WALL, verified_wall_us, .label = "Verified", .rare = true)
FIELD(volume, WALL, deleted_wall_us, .label = "Deleted", .rare = true)
FIELD(volume, WALL, purged_wall_us, .rare = true)
FIELD(volume, TEXT, message, .label = "Message", .detail = true, .rare = true)
FIELD(volume, JSON, pair, .column = "SITE")
FIELD(volume, TEXT, notes)
END

OBJECT(database)
FIELD(database, TEXT, name, .column = "NAME")
FIELD(database, STATE, status, .column = "STATUS", .words = "Normal|Caution|Error|Offline|Unknown",
      METRIC("database_status", "State of a replicated PostgreSQL database."))
FIELD(database, TEXT, current, .column = "PRIMARY", .none = "None")
FIELD(database, TEXT, group)
FIELD(database, JSON, replicas, .column = "REPLICAS")
FIELD(database, NUMBER, lag_bytes, .column = "LAG_BYTES", .none = "-", .rare = true,
      METRIC("database_lag_bytes", "Replication lag of the standby, as seen by this node."))
FIELD(database, FLAG, created)
FIELD(database, TEXT, message)
END

OBJECT(pair)
FIELD(pair, TEXT, uuid)
FIELD(pair, TEXT, site)
FIELD(pair, NUMBER, site_id)
FIELD(pair, NUMBER, remote_id)
FIELD(pair, TEXT, remote_name)
FIELD(pair, TEXT, mode)
FIELD(pair, TEXT, on_disconnect)
FIELD(pair, FLAG, source)
FIELD(pair, TEXT, state,
      .words = "waiting|syncing|active|idle|paused|disconnected|slow|full|switching|taken-over|"
	       "split|broken",
      METRIC("volume_pair", "State of the replication of a volume to another site."))
FIELD(pair, WALL, since_wall_us)
FIELD(pair, TEXT, paused)
FIELD(pair, US, lag_us,
      METRIC("volume_pair_lag_seconds", "Time by which the replica at the other site lags behind."))
FIELD(pair, BYTES, lag_bytes)
FIELD(pair, WALL, synced_wall_us)
FIELD(pair, NUMBER, percent)
FIELD(pair, US, left_us)
FIELD(pair, TEXT, message)
FIELD(pair, TEXT, notes)
END

OBJECT(replica)
FIELD(replica, TEXT, node)
FIELD(replica, TEXT, state, .words = "in-sync|syncing|stale|failed|split|missing|unknown",
      METRIC("volume_replica_state", "State of one replica of a volume."))
FIELD(replica, NUMBER, percent,
      METRIC("volume_resync_percent", "Resync progress of a replica."))
FIELD(replica, US, left_us,
      METRIC("volume_resync_left_seconds", "Estimated time until a replica is in sync."))
FIELD(replica, TEXT, problem)
FIELD(replica, TEXT, position)
FIELD(replica, WALL, stale_since_wall_us)
END

OBJECT(site)
FIELD(site, TEXT, name, .column = "NAME")
FIELD(site, NUMBER, id, .column = "NUMBER")
FIELD(site, TEXT, state, .column = "STATE")
FIELD(site, TEXT, address, .column = "ADDRESS", .none = "-")
FIELD(site, US, latency_us, .column = "LATENCY_MS")
FIELD(site, NUMBER, volumes, .column = "VOLUMES")
FIELD(site, TEXT, version)
FIELD(site, TEXT, uuid)
FIELD(site, TEXT, cluster_uuid)
FIELD(site, TEXT, message)
FIELD(site, TEXT, notes)
END

OBJECT(job)
FIELD(job, NUMBER, number)
FIELD(job, TEXT, kind)
FIELD(job, TEXT, object)
FIELD(job, NUMBER, id)
FIELD(job, TEXT, user)
FIELD(job, TEXT, requester)
FIELD(job, TEXT, state)
FIELD(job, NUMBER, percent)
FIELD(job, WALL, started_wall_us)
FIELD(job, WALL, ended_wall_us)
FIELD(job, TEXT, error)
FIELD(job, TEXT, message)
FIELD(job, TEXT, node)
END

OBJECT(token)
FIELD(token, TEXT, name, .column = "NAME")
FIELD(token, TEXT, role, .column = "ROLE")
FIELD(token, WALL, created_wall_us, .column = "CREATED", .none = "-")
FIELD(token, WALL, expires_wall_us, .column = "EXPIRES")
FIELD(token, FLAG, expired, .column = "STATUS", .words = "expired|valid")
FIELD(token, TEXT, hash)
END

OBJECT(arbiter)
FIELD(arbiter, TEXT, address)
FIELD(arbiter, STATE, status, .words = "Normal|Error|Unknown",
      METRIC("arbiter_status", "Whether an arbiter responds to pings from this node."))
FIELD(arbiter, WALL, since_wall_us)
FIELD(arbiter, US, rtt_us, METRIC("arbiter_rtt_seconds", "Latest round-trip time to an arbiter."))
FIELD(arbiter, NUMBER, pings,
      METRIC("arbiter_pings_total", "Pings sent to an arbiter since holdfastd started."))
FIELD(arbiter, NUMBER, replies,
      METRIC("arbiter_replies_total", "Ping replies from an arbiter since holdfastd started."))
END

OBJECT(quorum_disk)
FIELD(quorum_disk, TEXT, device)
FIELD(quorum_disk, TEXT, id)
FIELD(quorum_disk, STATE, status, .words = "Normal|Error|Unknown",
      METRIC("quorum_disk_status", "Whether this node can use the quorum disk."))
FIELD(quorum_disk, TEXT, problem)
FIELD(quorum_disk, JSON, voted_for)
FIELD(quorum_disk, FLAG, vote,
      METRIC("quorum_disk_vote", "Whether this node holds the vote of the quorum disk."))
FIELD(quorum_disk, LEFT, vote_left_us)
FIELD(quorum_disk, US, timeout_us,
      METRIC("quorum_disk_timeout_seconds",
             "I/O timeout after which the quorum disk is considered unavailable."))
FIELD(quorum_disk, US, response_age_us,
      METRIC("quorum_disk_response_age_seconds", "Time since the quorum disk last responded."))
FIELD(quorum_disk, US, round_us,
      METRIC("quorum_disk_round_seconds",
             "Duration of the latest write and read cycle on the quorum disk."))
END

OBJECT(fencing)
FIELD(fencing, TEXT, node)
FIELD(fencing, TEXT, check, .words = "Normal|Caution|Error|Unknown|Unused",
      METRIC("fencing_check", "State of the devices that fence a node."))
FIELD(fencing, TEXT, check_text)
FIELD(fencing, TEXT, verification,
      .words = "unverified|reads-off|wrong-machine|test-failed|script|seen-on|identified|"
	       "power-cycled",
      METRIC("fencing_verification",
	     "Result of verifying that the fencing devices control the correct node."))
FIELD(fencing, TEXT, state, .words = "idle|delayed|running|failed|confirmed",
      METRIC("fencing_state", "State of the current fencing operation for a node."))
FIELD(fencing, TEXT, executor)
FIELD(fencing, US, wait_us)
FIELD(fencing, NUMBER, rounds,
      METRIC("fencing_failed_rounds", "Fencing attempts in which all devices of a node failed."))
FIELD(fencing, FLAG, off)
FIELD(fencing, FLAG, confirmed_by_admin)
FIELD(fencing, FLAG, votes_discounted)
END

OBJECT(watchdog)
FIELD(watchdog, TEXT, state, .words = "armed|expiring|refused|off",
      METRIC("watchdog", "State of the watchdog of this node."))
FIELD(watchdog, TEXT, device)
FIELD(watchdog, TEXT, identity)
FIELD(watchdog, US, timeout_us, .rare = true,
      METRIC("watchdog_timeout_seconds", "Time after which the watchdog resets this node."))
FIELD(watchdog, TEXT, text)
END

OBJECT(ebpf)
FIELD(ebpf, TEXT, state, .words = "on|off|refused",
      METRIC("ebpf_state", "State of the eBPF programs on this node."))
FIELD(ebpf, TEXT, reason)
FIELD(ebpf, NUMBER, interfaces,
      METRIC("ebpf_interfaces", "Number of interfaces with the eBPF programs attached."))
FIELD(ebpf, JSON, unenforced)
FIELD(ebpf, FLAG, lease_valid,
      METRIC("ebpf_lease_valid",
             "Whether the eBPF lease filter of this node passes floating IP traffic."))
FIELD(ebpf, JSON, counters)
FIELD(ebpf, JSON, programs)
END

OBJECT(counters)
FIELD(counters, JSON, refused)
FIELD(counters, NUMBER, events_lost, METRIC("lost_events_total", "Events that were dropped."))
FIELD(counters, US, loop_late_us_max,
      METRIC("loop_late_max_seconds", "Longest scheduling delay of holdfastd since it started."))
END
/* clang-format on */

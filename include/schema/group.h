/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a group. README.md explains the macros. */
/* clang-format off */
TABLE(group)
ENTRY(KEY("name", name), AT(group_config, name), .required = true,
      .help = "Name of the failover group.")
MEMBER(char comment[128])
ENTRY(DELEGABLE_KEY("comment", comment), AT(group_config, comment),
      .help = "Description for the status, of at most 127 bytes.")
ENTRY(DELEGABLE_KEY("nodes", members), LIST(group_config, nodes, n_nodes), .min = 1,
      .max = NODES_MAX,
      .help = "Nodes that may run the group, preferred first; all but witnesses unless set.")
ENTRY(KEY("site", group_site), AT(group_config, site), .default_value = "any",
      .help = "With active, the group runs only at the site that is active.",
      MANUAL("Configure it in both clusters."))
ENTRY(KEY("autostart", bool), AT(group_config, autostart), .default_value = "true",
      .help = "Starts the group when the cluster starts.")
ENTRY(DELEGABLE_KEY("failover", failover), AT(group_config, failover_manual),
      .default_value = "auto",
      .help = "Whether another node starts the group after a failure, or it waits for you.")
ENTRY(KEY("park_timeout", optional_duration), AT(group_config, park_timeout_us), .max = HOURS(1),
      .help = "How long the group is frozen, instead of stopped, after a loss of quorum.",
      MANUAL("If quorum returns before a takeover, it continues with its processes and "
	     "connections; with an arbiter, only if the peer returns too. Otherwise its services "
	     "are killed. They are stopped gracefully only if a reserved disk shows that no "
	     "node has taken over, or if they are PostgreSQL or Redis, whose local clients are "
	     "cut off first. The limit does not apply while writes to a volume are "
	     "suspended.\nThe group may have floating IPs, isolated services, unpromoted clones, "
	     "Redis clones, PostgreSQL, NFS, unpaired volumes, and file systems on those or on "
	     "a reserved disk that keeps answering and has APTPL. The key has no effect in a "
	     "pair with fencing, or if `on_quorum_loss` stops the node."))
ENTRY(DELEGABLE_KEY("failover_delay", optional_duration), AT(group_config, failover_delay_us),
      .max = HOURS(1),
      .help = "How long to wait for an unreachable owner before the group fails over.",
      MANUAL("An owner that returns in time keeps the group, and restarts it unless it was "
	     "parked. There is no wait for a node that is off or has left. With fencing, all "
	     "groups of a node wait for their longest delay. It must be shorter than "
	     "`park_timeout`, and has no effect with an arbiter or where that key has none."))
ENTRY(DELEGABLE_KEY("failback", failback), AT(group_config, failback), .default_value = "manual",
      .help = "Whether the group returns by itself to a preferred node.")
ENTRY(DELEGABLE_KEY("failback_delay", optional_duration), AT(group_config, failback_delay_us),
      .max = CONFIG_DURATION_MAX,
      .help = "How long the preferred node must be ready before an automatic failback.",
      MANUAL("The wait begins again whenever a node joins or leaves."))
ENTRY(KEY("priorities", priorities), AT(group_config, priorities), .min = 1, .max = NODES_MAX,
      .help = "A priority for each node, as in VRRP, such as n1:150.",
      MANUAL("It is 1 to 1000000, and 0 for a node that is not listed; colocated groups add "
	     "theirs. A node's score is its priority minus the `weight` of its failing monitors. "
	     "The group starts on the highest score, and `nodes` breaks ties. It moves to a "
	     "higher one only with `failback = auto`, which counts as no failover."))
ENTRY(KEY("stickiness", stickiness), AT(group_config, stickiness), .max = PRIORITY_MAX,
      .help = "With priorities, the lead in score that a node must exceed for a failback.")
ENTRY(DELEGABLE_KEY("restarts", limit), AT(group_config, restarts),
      AUX_AT(group_config, limits_restarts), .max = 100,
      .help = "How many times services are restarted in place before the group fails over.",
      MANUAL("Crashes, failed checks and failed starts all count; units that end together count "
	     "once. Floating IPs, clone instances and systemd's own `Restart=` do not. The count "
	     "begins again on each node, and after `failure_expiry`. The key replaces "
	     "`restarts` of the group's monitors, and `start_retries` then applies only to "
	     "failed starts, before they count."))
MEMBER(uint8_t failovers)
/* If `limits_failovers` is set, `failovers` replaces all other failover limits (G10). */
MEMBER(bool limits_failovers)
ENTRY(DELEGABLE_KEY("failovers", limit), AT(group_config, failovers),
      AUX_AT(group_config, limits_failovers), .max = 100,
      .help = "How many times the group may fail over because of its own failures.",
      MANUAL("With 0, it is retried on its node. The count is reset after `failover_window`, and "
	     "when a group that is down is retried. The key replaces `failover_limit`, and "
	     "`failovers` of its resources and monitors."))
ENTRY(KEY("failover_limit", number8), AT(group_config, failover_limit), .max = 100,
      .default_value = "5",
      .help = "Limit on the group's own failovers unless failovers is set; 0 is no limit.",
      MANUAL("The group then stays down, and is retried after 10 seconds, rising to 5 minutes. "
	     "Failures of nodes never count."))
ENTRY(KEY("failover_window", duration), AT(group_config, failover_window_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX, .default_value = "10m",
      .help = "How long the group must be online on one node to reset its failover count.")
ENTRY(KEY("start_after", groups), LIST(group_config, start_after, n_start_after),
      .max = GROUP_WAITS_MAX,
      .help = "Groups that must be online before this one starts, also in a failover.")
ENTRY(KEY("start_after_same_node", bool), AT(group_config, start_same_node),
      .default_value = "false",
      .help = "Runs the group on the node of the groups in start_after (colocation).",
      MANUAL("It stops before them, and they all move, fail over and restart together. If this "
	     "group fails and no node can run them all, it alone stays down."))
ENTRY(KEY("start_wait", duration), AT(group_config, start_wait_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX, .default_value = "30m",
      .help = "How long the group waits for the groups in start_after.",
      MANUAL("There is no limit if it was stopped because of its colocation."))
ENTRY(KEY("start_wait_timeout", wait_end), AT(group_config, start_wait_continue),
      .default_value = "cancel",
      .help = "Whether the group stays down or starts when start_wait has passed.")
ENTRY(KEY("stop_after", groups), LIST(group_config, stop_after, n_stop_after),
      .max = GROUP_WAITS_MAX,
      .help = "Groups that go offline first if a command stops them together with this one.",
      MANUAL("A node without quorum does not wait."))
ENTRY(KEY("stop_wait", duration), AT(group_config, stop_wait_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX, .default_value = "30m",
      .help = "How long a stop waits for the groups in stop_after, and for colocated ones.")
ENTRY(KEY("stop_wait_on", stop_wait), AT(group_config, stop_wait_when), .min = 1, .max = 3,
      .default_value = "cluster",
      .help = "The kinds of stop in which stop_after applies: cluster, node and group.")
/* The group must run on a node that has a standby of the named database; "" if not set. */
MEMBER(char standby_of_name[NAME_SIZE])
ENTRY(KEY("standby_of", name), AT(group_config, standby_of_name),
      .help = "A postgres resource on whose standby this group runs, for read-only clients.",
      MANUAL("Without a standby that is in sync and answers queries, it runs on the primary's "
	     "node."))
MEMBER(char **notify) /* Command to run when the group's role on this node changes, or NULL. */
ENTRY(KEY("notify", command), AT(group_config, notify), .min = 1, .max = CONFIG_ARGV_MAX,
      .help = "Program that runs as root on a node whose role in the group changes.",
      MANUAL("See NOTIFY PROGRAMS in holdfastd(8)."))
MEMBER(uint64_t notify_timeout_us)
ENTRY(KEY("notify_timeout", duration), AT(group_config, notify_timeout_us), .min = SECONDS(1),
      .max = HOURS(24), .default_value = "1m",
      .help = "Time after which the notify program and its children are killed.")
MEMBER(bool accept_split_brain_risk)
ENTRY(KEY("accept_split_brain_risk", bool), AT(group_config, accept_split_brain_risk),
      .default_value = "false",
      .help = "Accepts that the group's services can run on two nodes at once.",
      MANUAL("A pulled network cable is enough to cause that. Set the key only if two instances "
	     "cannot damage data."))
ENTRY(.name = "resources", .section = CONFIG_RESOURCE, .max = RESOURCES_MAX,
      .help = "The resources of the group, at most 512 in the whole cluster.")
END_TABLE
/* clang-format on */

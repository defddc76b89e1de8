/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of the sections cluster and agent. README.md explains the macros. */
/* clang-format off */
TABLE(cluster)
MEMBER(char cluster_name[NAME_SIZE])
ENTRY(KEY("name", name), .needs_restart = true, AT(config, cluster_name), .required = true,
      .help = "Name of the cluster, which must be unique in its network.")
MEMBER(uint16_t port)
ENTRY(KEY("port", number16), .needs_restart = true, AT(config, port), .min = 1, .max = 65535,
      .default_value = "7410",
      .help = "UDP port for heartbeats, on every link.")
MEMBER(enum takeover takeover)
ENTRY(KEY("takeover", takeover), AT(config, takeover), .default_value = "lease",
      .help = "What proves that a failed node has stopped its groups.",
      MANUAL("With `lease`, the expiry of its lease does. If every node has a power fence "
	     "device, and the cluster a witness, a quorum disk or three nodes, fencing is used "
	     "where that proves nothing: for a group that neither isolation nor a watchdog "
	     "protects, or that may run on a virtual machine. With `fence`, every failover waits "
	     "for fencing. The key can change while groups run."))
/* The arbiter addresses, or NULL. A reply from any one of them is enough. */
MEMBER(char **arbiters)
ENTRY(KEY("arbiter", addresses), AT(config, arbiters), .min = 1, .max = CONFIG_ARBITERS_MAX,
      .help = "Addresses that always answer ping; the tie-breaker of two nodes.",
      MANUAL("A reply from any one is sufficient; see holdfast-two-nodes(7). In any cluster, "
	     "groups leave a node that alone cannot reach them."))
MEMBER(bool manual_mode) /* the setting; config_is_manual_mode() says whether it applies */
ENTRY(KEY("manual_mode", bool), AT(config, manual_mode), .default_value = "false",
      .help = "Lets two nodes run services and volumes without a tie-breaker.",
      MANUAL("If their owner fails, the groups wait for `holdfast cluster force-quorum`. An "
	     "arbiter then has no vote. The key has no effect with more nodes, a quorum disk or "
	     "fencing."))
MEMBER(uint8_t kernel_support) /* enum kernel_support */
ENTRY(KEY("ebpf", kernel_support), .needs_restart = true, AT(config, kernel_support),
      .default_value = "auto",
      .help = "Whether to attach the eBPF heartbeat responder and lease filter.",
      MANUAL("The responder answers the other nodes while holdfastd is busy. If the kernel "
	     "rejects the programs, the node runs without them and warns."))
MEMBER(uint8_t quorum_loss) /* enum final_action; FINAL_STOP_GROUP only stops the groups (W5). */
ENTRY(KEY("on_quorum_loss", quorum_loss), AT(config, quorum_loss), .default_value = "stop-groups",
      .help = "What a node does when it loses quorum, besides stopping its groups.",
      MANUAL("The other words are stop-service, reboot, shutdown, panic, watchdog-reset and "
	     "those that begin with bmc; see FINAL ACTIONS."))
MEMBER(uint16_t channel_port)
ENTRY(KEY("channel_port", number16), AT(config, channel_port), .min = 1, .max = 65535,
      .default_value = "7411",
      .help = "TCP port for commands and configurations between the nodes.")
ENTRY(KEY("detection_time", duration), AT(config, timing.detection_us), .min = MS(30),
      .max = SECONDS(600),
      .help = "How long a node may be silent before it counts as failed.",
      MANUAL("See DETECTION TIME."))
ENTRY(KEY("interval", duration), AT(config, timing.interval_us), .min = MS(10), .max = SECONDS(60),
      .help = "Time between two heartbeats.",
      MANUAL("At 20 ms or less, idle nodes offload failure detection to the kernel, unless the "
	     "cluster has an arbiter, a quorum disk or a second site."))
ENTRY(KEY("timeout", duration), AT(config, timing.timeout_us), .min = MS(30), .max = SECONDS(600),
      .help = "Time without a heartbeat on any link after which a node has failed.",
      MANUAL("At least three times `interval`."))
ENTRY(KEY("stall_timeout", duration), AT(config, timing.stall_timeout_us), .min = MS(30),
      .max = CONFIG_DURATION_MAX,
      .help = "How long to wait for a reachable node whose holdfastd does not respond.",
      MANUAL("Its groups keep running meanwhile, but the cluster performs no failovers or "
	     "commands. It does not apply to the last running node of a pair, or to packets that "
	     "are delayed beyond the lease. At least `timeout`."))
ENTRY(KEY("lease", duration), AT(config, timing.lease_us), .min = MS(30), .max = SECONDS(6000),
      .help = "How long a node may run groups after its last contact with a majority.",
      MANUAL("A failover waits for that, except for groups of only floating IPs on a running "
	     "node whose holdfastd hangs or was killed. One to ten times `timeout`."))
ENTRY(KEY("lease_margin", duration), AT(config, timing.lease_margin_us), .min = MS(1),
      .max = SECONDS(600),
      .help = "Time that a node gets to stop its groups after its lease has expired.",
      MANUAL("Set it only as described under WATCHDOG."))
ENTRY(KEY("drift", number32), AT(config, timing.drift_ppm), .min = 10, .max = 100000,
      .default_value = STRINGIFY(CONFIG_DRIFT_PPM),
      .help = "Greatest difference between two nodes' clock rates, in parts per million.")
ENTRY(KEY("startup_wait", duration), AT(config, timing.startup_wait_us), .min = MS(100),
      .max = CONFIG_DURATION_MAX,
      .help = "How long the first nodes wait for the others when the cluster starts.",
      MANUAL("At least three times `timeout`."))
ENTRY(KEY("request_timeout", duration), AT(config, timing.request_timeout_us), .min = MS(100),
      .max = CONFIG_DURATION_MAX,
      .help = "Time within which the cluster must accept a command.",
      MANUAL("At least twice `lease`."))
ENTRY(KEY("late_warning", percent), AT(config, timing.late_percent), .min = 1, .max = 99,
      .default_value = STRINGIFY(CONFIG_LATE_PERCENT) "%",
      .help = "Share of the timeout above which a gap between heartbeats is logged.")
ENTRY(KEY("flap_limit", number32), AT(config, timing.flap_limit), .min = 1, .max = 8,
      .default_value = STRINGIFY(CONFIG_FLAP_LIMIT),
      .help = "Number of failures within flap_window that quarantines a node.",
      MANUAL("The node is excluded for a period that doubles each time, or until `holdfast node "
	     "start`. The only standby of a group is exempt unless it runs another group. For a "
	     "node that runs a group with `failover_delay`, the limit is 8."))
ENTRY(KEY("flap_window", duration), AT(config, timing.flap_window_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX,
      .help = "Period in which failures count towards flap_limit.",
      MANUAL("At least twice the product of `timeout` and `flap_limit`."))
ENTRY(KEY("failure_expiry", duration), AT(config, timing.failure_expiry_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX,
      .help = "How long a group must be online before its earlier failures are forgotten.",
      MANUAL("Until then, it does not return automatically to a node where it failed, unless you "
	     "start or move it, or restart that node."))
ENTRY(KEY("quarantine", duration), AT(config, timing.quarantine_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX,
      .help = "Length of a node's first quarantine.")
ENTRY(KEY("quarantine_max", duration), AT(config, timing.quarantine_max_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX,
      .help = "Length of the longest quarantine.")
MEMBER(uint8_t shares_node_files)
ENTRY(KEY("share_node_files", following), AT(config, shares_node_files),
      .help = "Nodes copy each other's alert program, API server settings and profiles.",
      MANUAL("They also enable the same units for alerts, the API server, drills and reboots. "
	     "`setup` sets it. Witnesses take no part."))
MEMBER(uint64_t planned_grace_us)
ENTRY(KEY("planned_grace", duration), AT(config, planned_grace_us), .min = SECONDS(1),
      .max = CONFIG_DURATION_MAX, .default_value = "15m",
      .help = "How long a stopped node, standby or maintenance mode causes no alert.")
ENTRY(KEY("alert_mail", mail_addresses), AT(config, alerts.mail), .max = 16,
      .help = "Mail addresses that get the alerts.",
      MANUAL("See holdfast-notify(7)."))
ENTRY(KEY("alert_snmp", snmp_receivers), AT(config, alerts.snmp), .max = 16,
      .help = "Receivers of the alerts as SNMP traps, each as HOST or HOST:PORT.",
      MANUAL("An IPv6 address stands in square brackets."))
ENTRY(KEY("alert_snmp_community", snmp_community), AT(config, alerts.community),
      .help = "Community of the SNMP traps; public unless set.",
      MANUAL("Only administrators can see it."))
ENTRY(DELEGABLE_KEY("watchdog", watchdog), AT(config, cluster_watchdog.device),
      .help = "Watchdog of every node but a witness: true for /dev/watchdog, or a device.",
      MANUAL("Each of these nodes must be running, and tests its device before the change. See "
	     "WATCHDOG."))
ENTRY(KEY("watchdog_timeout", optional_duration), AT(config, cluster_watchdog.timeout_us),
      .min = SECONDS(1), .max = SECONDS(600),
      .help = "Whole seconds after which the watchdog resets a node; 5s unless set.",
      MANUAL("Lowering it while a group needs the watchdog requires a cluster stop."))
/* The system group that has the configure role, or NULL while that role is off. */
MEMBER(char *configure_group)
ENTRY(KEY("configure_group", account), AT(config, configure_group),
      .help = "System group that has the configure role, which is off unless this is set.",
      MANUAL("Normally `holdfast-configure`. The account holdfast-rest must be a member. See "
	     "holdfast-security(7)."))
MEMBER(char **offered_units) /* that the configure role may protect, or NULL */
ENTRY(KEY("offered_units", units), AT(config, offered_units), .max = 256,
      .help = "Units that the configure role may protect.",
      MANUAL("A name without a type is that of a service."))
END_TABLE

TABLE(agent)
MEMBER(char *key_file)
ENTRY(KEY("key_file", path), AT(config, key_file), .local = true,
      .default_value = "/etc/holdfast/key",
      .help = "File with the cluster key, which only its owner may read.")
MEMBER(char *state_directory)
ENTRY(KEY("state_directory", path), AT(config, state_directory), .local = true,
      .default_value = "/var/lib/holdfast",
      .help = "Directory for the state and the events, which must survive a reboot.")
MEMBER(char *run_directory)
ENTRY(KEY("run_directory", path), AT(config, run_directory), .local = true,
      .default_value = "/run/holdfast",
      .help = "Directory for files that are not needed after a reboot.")
MEMBER(char *socket_path)
ENTRY(KEY("socket", socket), AT(config, socket_path), .local = true,
      .help = "Local socket for clients; agent.sock in run_directory unless set.",
      MANUAL("At most 107 bytes."))
MEMBER(char *script_directory)
ENTRY(KEY("script_directory", path), AT(config, script_directory), .local = true,
      .default_value = "/etc/holdfast/scripts",
      .help = "Directory of the scripts for holdfast script run.",
      MANUAL("Only root may be able to write to it."))
/* For tests: a command that runs instead of power-off and reboot. If NULL, logind is used./ */
MEMBER(char *power_command)
ENTRY(KEY("power_command", path), AT(config, power_command), .local = true,
      .help = "For tests only: a program that runs instead of a power-off, reboot or panic.",
      MANUAL("Its argument is the action. The node keeps running when it should stop."))
ENTRY(KEY("operate_group", account), .needs_restart = true,
      AT(config, access_group[VARLINK_ACCESS_OPERATE]), .default_value = "holdfast",
      .help = "System group whose members may operate, but not configure, the cluster.")
ENTRY(KEY("view_group", account), .needs_restart = true,
      AT(config, access_group[VARLINK_ACCESS_VIEW]), .default_value = "holdfast-view",
      .help = "System group whose members may read the status.")
ENTRY(KEY("admin_group", account), .needs_restart = true,
      AT(config, access_group[VARLINK_ACCESS_ADMIN]),
      .help = "System group that may change the configuration, and so gain root everywhere.",
      MANUAL("It must differ from the two groups above."))
MEMBER(bool realtime)
ENTRY(KEY("realtime", bool), .needs_restart = true, AT(config, realtime), .default_value = "true",
      .help = "Runs holdfastd with real-time priority and locked memory.",
      MANUAL("If the system refuses, holdfastd warns and runs normally."))
MEMBER(uint32_t event_records)
ENTRY(KEY("event_records", number32), .needs_restart = true, AT(config, event_records), .min = 256,
      .max = 1000000, .default_value = "8192",
      .help = "Number of events kept on disk; the oldest are overwritten.")
ENTRY(.name = "watchdog", .section = CONFIG_WATCHDOG,
      .help = "Watchdog of this node alone, with the keys of the section watchdog.",
      MANUAL("With `cluster.watchdog`, it only selects another device."))
END_TABLE

TABLE(watchdog)
ENTRY(KEY("device", path), AT(config, agent_watchdog.device), .local = true, .required = true,
      .help = "Watchdog device, such as /dev/watchdog.",
      MANUAL("Device numbers can change at boot, unlike the links `/dev/holdfast/watchdog-*`. "
	     "softdog never resets the node if `soft_noboot` is set."))
ENTRY(KEY("timeout", duration), AT(config, agent_watchdog.timeout_us), .local = true,
      .min = SECONDS(1), .max = SECONDS(600), .default_value = "5s",
      .help = "Whole seconds after which the watchdog resets the node.")
END_TABLE
/* clang-format on */

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of every monitor. README.md explains the macros. */
/* clang-format off */
TABLE(monitor)
ENTRY(KEY("name", name), AT(monitor_config, name), .required = true,
      .help = "Name of the monitor, unique among the monitors.")
MEMBER(enum monitor_type type)
ENTRY(KEY("type", monitor), AT(monitor_config, type), .required = true,
      .help = "Monitor type, such as ping or tcp; holdfast.conf(5) lists the types.")
MEMBER(char comment[128])
ENTRY(KEY("comment", comment), AT(monitor_config, comment),
      .help = "Description for the status, of at most 127 bytes.")
ENTRY(KEY("nodes", node_mask), AT(monitor_config, nodes), .min = 1, .max = NODES_MAX,
      .help = "Nodes on which the check runs; those of its group unless set.",
      MANUAL("Without a group, they are all but the witnesses."))
MEMBER(uint64_t interval_us)
ENTRY(DELEGABLE_KEY("interval", duration), AT(monitor_config, interval_us), .min = MS(100),
      .max = CONFIG_DURATION_MAX, .default_value = "1m",
      .help = "Time between two checks.")
MEMBER(uint64_t timeout_us)
ENTRY(DELEGABLE_KEY("timeout", duration), AT(monitor_config, timeout_us), .min = MS(10),
      .max = CONFIG_DURATION_MAX, .default_value = "1m",
      .help = "Time after which a check has failed.")
MEMBER(uint8_t retries)
ENTRY(DELEGABLE_KEY("retries", number8), AT(monitor_config, retries), .max = 100,
      .default_value = "0",
      .help = "Number of consecutive failed checks that are tolerated.")
MEMBER(uint8_t rise)
ENTRY(KEY("rise", number8), AT(monitor_config, rise), .min = 1, .max = 100, .default_value = "1",
      .help = "Number of consecutive passed checks that clear an error.")
MEMBER(uint64_t first_wait_us)
ENTRY(DELEGABLE_KEY("first_wait", duration), AT(monitor_config, first_wait_us),
      .max = CONFIG_DURATION_MAX,
      .help = "Time after each start or recovery in which failed checks are ignored.",
      MANUAL("The check repeats every second, until it first passes. The default is 10 s for the "
	     "types script, pid, process, tcp, udp and http with `timing = active`, and "
	     "otherwise 0."))
/* How long the failed checks of a busy unit do not count (M12); 0: they always count. */
MEMBER(uint64_t progress_timeout_us)
ENTRY(KEY("progress_timeout", optional_duration), AT(monitor_config, progress_timeout_us),
      .max = CONFIG_DURATION_MAX,
      .help = "How long failed checks are only a warning while the target unit is busy.",
      MANUAL("A systemd resource is busy while it uses more than 0.5% of a processor, or the "
	     "kernel's pressure stall information shows it waiting for a processor, memory or a "
	     "disk."))
MEMBER(bool retry_on_timeout)
ENTRY(KEY("retry_on_timeout", bool), AT(monitor_config, retry_on_timeout), .default_value = "true",
      .help = "If false, a check that times out is an error at once, regardless of retries.")
MEMBER(bool recover_on_timeout)
ENTRY(KEY("recover_on_timeout", bool), AT(monitor_config, recover_on_timeout),
      .default_value = "true",
      .help = "If false, an error that is a timeout is reported but starts no recovery.")
/* 0: always check; 1: check only while the target group or resource is online. */
MEMBER(uint8_t timing)
ENTRY(KEY("timing", timing), AT(monitor_config, timing),
      .help = "Whether to check always, or only while the target is online on the node.",
      MANUAL("With a target, the default is `active`."))
ENTRY(KEY("target", target),
      .help = "Resource or group that is monitored.",
      MANUAL("For the type fip, the default is `resource`."))
ENTRY(KEY("recovery", recovery),
      .help = "Resource or group that is restarted or moved; the target unless set.",
      MANUAL("`node` means all groups of the node, and `none` leaves only `final_action`."))
ENTRY(KEY("restarts", number8), AT(monitor_config, restarts), .max = 100, .default_value = "0",
      .help = "How many times to restart in place, with all dependents, before a failover.")
ENTRY(KEY("failovers", failovers), AT(monitor_config, failovers), .max = 100,
      .default_value = "nodes",
      .help = "How many times the group fails over if the restarts do not help.",
      MANUAL("Each node counts separately, and forgets after `failure_expiry` without an error. "
	     "The word `nodes` is the number of the group's nodes."))
ENTRY(KEY("final_action", monitor_final), AT(monitor_config, final), .default_value = "none",
      .help = "Final action if restarts and failovers have not cleared the error.")
ENTRY(KEY("final_action_on_last_node", bool), AT(monitor_config, final_alone),
      .default_value = "false",
      .help = "Takes the final action even if it stops the last node that can run groups.")
MEMBER(char **before_restart)
ENTRY(KEY("before_restart", command), AT(monitor_config, before_restart), .min = 1,
      .max = CONFIG_ARGV_MAX,
      .help = "Program that runs before each restart; its exit code is ignored.")
MEMBER(char **before_failover)
ENTRY(KEY("before_failover", command), AT(monitor_config, before_failover), .min = 1,
      .max = CONFIG_ARGV_MAX,
      .help = "Program that runs before each failover; its exit code is ignored.")
MEMBER(char **before_final)
ENTRY(KEY("before_final", command), AT(monitor_config, before_final), .min = 1,
      .max = CONFIG_ARGV_MAX,
      .help = "Program that runs before the final action; its exit code is ignored.")
ENTRY(KEY("script_timeout", duration), AT(monitor_config, script_timeout_us), .min = SECONDS(1),
      .max = HOURS(24), .default_value = "3m",
      .help = "Time after which a before program is killed, and the recovery goes on.")
ENTRY(KEY("critical", bool), AT(monitor_config, critical), .default_value = "false",
      .help = "While the monitor has an error on a node, no group starts there.")
ENTRY(KEY("controls_placement", gate), .alias = "gate", AT(monitor_config, gate),
      .default_value = "false",
      .help = "Whether the check decides where the group runs: true, false or prefer.",
      MANUAL("The check then runs on all nodes, for the group of `target` or `recovery`, or else "
	     "for every group. With `true`, the group runs only where the check passes, and "
	     "stops if it passes nowhere; a new monitor must first have passed once on the "
	     "owner. That counts as no failure of the group.\nWith `prefer`, the group never "
	     "stops, and runs where the failed monitors weigh least. Without `priorities`, each "
	     "such move counts as a failover, and after `failover_limit` the group stays for "
	     "`failover_window`."))
ENTRY(KEY("weight", weight), AT(monitor_config, weight), .min = 1, .max = UINT8_MAX,
      .help = "With controls_placement=prefer, what a failure costs the node; 1 unless set.")
MEMBER(char service[NAME_SIZE])
ENTRY(KEY("service", name), AT(monitor_config, service),
      .help = "The service that owns the monitor.")
END_TABLE
/* clang-format on */

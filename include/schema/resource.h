/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of every resource. README.md explains the macros. */
/* clang-format off */
TABLE(resource)
ENTRY(KEY("name", name), AT(resource_config, name), .required = true,
      .help = "Name of the resource, unique in the cluster.")
ENTRY(KEY("type", resource), AT(resource_config, type), .required = true,
      .help = "Resource type, such as fip or systemd; holdfast.conf(5) lists the types.")
MEMBER(char comment[128])
ENTRY(KEY("comment", comment), AT(resource_config, comment), .live = true,
      .help = "Description for the status, of at most 127 bytes.")
ENTRY(KEY("depends", depends), LIST(resource_config, deps, n_deps), .max = DEPS_MAX,
      .help = "Resources of the same group that start before this one and stop after it.",
      MANUAL("Others start in parallel. A resource that depends on one floating IP stops before "
	     "all of the group, unless a floating IP depends on it."))
ENTRY(KEY("start_retries", number8), AT(resource_config, start_retries), .live = true, .max = 100,
      .default_value = "0",
      .help = "How many times a failed start is retried in place before a failover.",
      MANUAL("Without the group's `restarts`, this also limits restarts after a crash, of which "
	     "one is always attempted. Dependencies keep running. A group that cannot fail over "
	     "is retried after 10 seconds, rising to 5 minutes; that restarts the resource, its "
	     "dependents and the layers below a failed disk. While another of its services "
	     "works, it does not move back to a node where the resource has failed too."))
ENTRY(KEY("stop_retries", number8), AT(resource_config, stop_retries), .live = true, .max = 100,
      .default_value = "0",
      .help = "How many times a failed stop is retried at once, before it is reported.",
      MANUAL("It is then retried every 30 seconds."))
ENTRY(KEY("failovers", failovers), AT(resource_config, failovers), .live = true, .max = 100,
      .default_value = "nodes",
      .help = "How many failovers a failed start may cause before on_start_failure.",
      MANUAL("The word `nodes` is the number of the group's nodes."))
ENTRY(KEY("on_start_failure", start_final), AT(resource_config, start_final), .live = true,
      .default_value = "none",
      .help = "Final action if the resource does not start and the group cannot move.")
ENTRY(KEY("on_stop_failure", stop_final), AT(resource_config, stop_final), .live = true,
      .default_value = "none",
      .help = "Final action if the resource cannot be stopped, which blocks a failover.",
      MANUAL("If a reserved disk has failed to stop for 30 seconds and another node could take "
	     "over, a node with a watchdog is reset even with `none`; `continue` prevents that."))
ENTRY(KEY("final_action_on_last_node", bool), AT(resource_config, final_alone), .live = true,
      .default_value = "false",
      .help = "Takes a final action even if it stops the last node that can run groups.")
MEMBER(char service[NAME_SIZE])
ENTRY(KEY("service", name), AT(resource_config, service), .live = true,
      .help = "The service that owns the resource, and with which it is removed.")
MEMBER(char service_id[NAME_SIZE])
ENTRY(KEY("service_id", name), AT(resource_config, service_id), .live = true,
      .help = "Marks the service's main unit, and tells it from an earlier namesake.",
      MANUAL("`holdfast service add` chooses it."))
END_TABLE
/* clang-format on */

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type ocf. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(char *agent)
ENTRY(.name = "agent", .type = &agent_name, PRIV_AT(ocf_priv, agent), .required = true,
      .help = "Provider and name of the resource agent, such as heartbeat:IPaddr2.",
      MANUAL("It is below `/usr/lib/ocf/resource.d`."))
MEMBER(char **parameters) /* the agent's parameters, each as "name=value" */
ENTRY(KEY("parameters", parameters), PRIV_AT(ocf_priv, parameters), .max = 64,
      .help = "Parameters of the resource agent, all in quotes, except passwords.")
MEMBER(char **secrets) /* "name=file": the value is the first line of the file */
ENTRY(KEY("secrets", secrets), PRIV_AT(ocf_priv, secrets), AUX_AT(ocf_priv, parameters), .max = 32,
      .help = "Secret parameters, each as the path of a file whose first line is the value.",
      MANUAL("The file must belong to root with mode 0600."))
MEMBER(uint32_t check_interval_s)
ENTRY(KEY("check_interval", duration_s), PRIV_AT(ocf_priv, check_interval_s), .live = true,
      .max = HOURS(24), .default_value = "0s",
      .help = "Whole seconds between monitor actions, except of a clone; 0 asks the agent.",
      MANUAL("Deeper checks run no more often."))
/* For a resource that is not a clone; 0: what the agent's metadata recommends. */
MEMBER(uint32_t check_timeout_s)
ENTRY(KEY("check_timeout", duration_s), PRIV_AT(ocf_priv, check_timeout_s), .live = true,
      .max = HOURS(1), .default_value = "0s",
      .help = "Whole seconds that such a monitor action may take; 0 asks the agent.",
      MANUAL("Deeper checks get at least as long."))
SHARED(RESOURCE_CLONE_KEY)
MEMBER(bool promotable)
ENTRY(KEY("promotable", bool), PRIV_AT(ocf_priv, promotable), .default_value = "true",
      .help = "Whether a clone is promoted on the group's node, or has only one role.")
MEMBER(uint64_t monitor_interval_us)
ENTRY(KEY("monitor_interval", duration), PRIV_AT(ocf_priv, monitor_interval_us), .live = true,
      .min = SECONDS(1), .max = HOURS(1), .default_value = "5s",
      .help = "Time between monitor actions of a clone.",
      MANUAL("It is one second while no instance is promoted."))
MEMBER(uint64_t hang_timeout_us)
ENTRY(KEY("hang_timeout", duration), PRIV_AT(ocf_priv, hang_timeout_us), .live = true,
      .min = SECONDS(5), .max = HOURS(1), .default_value = "8s",
      .help = "How long an idle instance may leave its replication check unanswered.",
      MANUAL("The time begins when a check has timed out, after 5 seconds, and the instance is "
	     "then killed. One that uses the processor, waits for a disk or cannot be replaced "
	     "gets the sum of `start_timeout` and `stop_timeout`."))
MEMBER(char **replication_check) /* program and arguments; NULL: the shipped check, if any */
ENTRY(KEY("replication_check", command), PRIV_AT(ocf_priv, replication_check), .min = 1,
      .max = CONFIG_ARGV_MAX,
      .help = "Program that prints the replication position of a promotable clone.",
      MANUAL("Checks for the agents redis and mariadb are included; see holdfast-ocf(8)."))
SHARED(RESOURCE_ISOLATE)
SHARED(RESOURCE_VERIFY_STOP)
MEMBER(char **guests) /* see include/config_guests.h; NULL: not declared */
ENTRY(KEY("guests", guests), PRIV_AT(ocf_priv, guests), .min = 1, .max = GUESTS_MAX, .live = true,
      .help = "Containers and virtual machines that must have exited after a stop.",
      MANUAL("As for the type exec. It replaces the guest that the parameters name."))
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(24), "1m"))
END_TABLE
/* clang-format on */

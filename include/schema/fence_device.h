/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a fence device. README.md explains the macros. */
/* clang-format off */
TABLE(device)
MEMBER(char name[NAME_SIZE])
ENTRY(KEY("name", name), AT(fence_device_config, name), .required = true,
      .help = "Name of the fence device.")
MEMBER(char comment[128])
ENTRY(KEY("comment", comment), AT(fence_device_config, comment),
      .help = "Description for the status, of at most 127 bytes.")
MEMBER(char *agent)
ENTRY(KEY("agent", fence_agent), AT(fence_device_config, agent), .required = true,
      .help = "Name or full path of the fence agent, such as fence_holdfast_ipmi.",
      MANUAL("It is in `/usr/libexec/holdfast` or `/usr/sbin`. "
	     "`/usr/share/doc/holdfast/fence-agents.md` says which agents are trusted."))
MEMBER(uint8_t cuts) /* enum fence_cuts */
ENTRY(KEY("mechanism", cuts), AT(fence_device_config, cuts), .default_value = "power",
      .help = "Whether the device cuts the node's power, or only its access to storage.",
      MANUAL("After storage fencing the node keeps running, so a failover also waits for its "
	     "lease, and services need a watchdog or `accept_split_brain_risk`. Use it as the "
	     "last level, for a BMC that has lost power. It must cover every disk that the "
	     "node's groups write to, and is no tie-breaker. The node restores its access when "
	     "it rejoins."))
/* compare the machine identity that the device reports with the node's (X18) */
MEMBER(bool check_identity)
ENTRY(KEY("check_identity", bool), AT(fence_device_config, check_identity),
      .default_value = "true",
      .help = "Rejects a device that reports the UUID or serial number of another machine.")
MEMBER(uint64_t timeout_us)
MEMBER(bool timeout_is_auto)
ENTRY(KEY("timeout", fence_timeout), AT(fence_device_config, timeout_us),
      AUX_AT(fence_device_config, timeout_is_auto), .min = SECONDS(1), .max = SECONDS(600),
      .default_value = "auto",
      .help = "Time limit for one attempt to power off and confirm.",
      MANUAL("A power-on gets at least 90 seconds. `auto` is 30 seconds, and so is exactly "
	     "`20s`, the default of version 0.11.0."))
MEMBER(char **parameters) /* "name=value", NULL-terminated; NULL: none */
ENTRY(KEY("parameters", fence_parameters), AT(fence_device_config, parameters),
      .max = FENCE_PARAMETERS_MAX,
      .help = "Parameters of the fence agent, except passwords.",
      MANUAL("A false boolean is omitted unless its default is true, because most agents would "
	     "take it for true."))
MEMBER(char **secrets) /* "name=file": the value is the first line of the file */
ENTRY(KEY("secrets", fence_secrets), AT(fence_device_config, secrets),
      AUX_AT(fence_device_config, parameters), .max = FENCE_PARAMETERS_MAX,
      .help = "Secret parameters, each as the path of a file whose first line is the value.",
      MANUAL("The file must belong to root with mode 0600."))
END_TABLE
/* clang-format on */

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type exec. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(char **start)
ENTRY(KEY("start", command), PRIV_AT(exec_priv, start), AUX_AT(exec_priv, user), .min = 1,
      .max = CONFIG_ARGV_MAX, .required = true,
      .help = "Program that starts the service, and exits with 0 when it has.")
MEMBER(char **stop)
ENTRY(KEY("stop", command), PRIV_AT(exec_priv, stop), AUX_AT(exec_priv, user), .min = 1,
      .max = CONFIG_ARGV_MAX, .required = true,
      .help = "Program that stops the service, and exits with 0 also if it was not running.",
      MANUAL("Processes that remain are killed."))
MEMBER(char **status) /* NULL: the resource has no probe */
ENTRY(KEY("status", command), PRIV_AT(exec_priv, status), AUX_AT(exec_priv, user), .min = 1,
      .max = CONFIG_ARGV_MAX, .live = true,
      .help = "Program whose exit code tells whether the service runs; not for clones.",
      MANUAL("0 means running, 1 to 3 stopped, and 126 or 127 not installed. After any other "
	     "result, or 20 seconds, the state is unknown, and no node starts the group. It runs "
	     "when the daemon starts, when maintenance mode ends, and every second for a "
	     "service that was started by hand, which has failed if it is stopped or stays "
	     "unknown for `stop_timeout`. After a stop, it must report stopped within that time. "
	     "With this key, `start` must succeed without a second copy if the service already "
	     "runs."))
SHARED(RESOURCE_CLONE_KEY)
MEMBER(char **promote)
ENTRY(KEY("promote", command), PRIV_AT(exec_priv, promote), AUX_AT(exec_priv, user), .min = 1,
      .max = CONFIG_ARGV_MAX,
      .help = "Program that promotes a clone on the group's node, before its dependents.",
      MANUAL("`start` must start the service unpromoted, and this program must succeed if it is "
	     "already promoted. `start_timeout` covers both."))
MEMBER(char **demote)
ENTRY(KEY("demote", command), PRIV_AT(exec_priv, demote), AUX_AT(exec_priv, user), .min = 1,
      .max = CONFIG_ARGV_MAX,
      .help = "Program that demotes the clone; required with promote.",
      MANUAL("If it fails, the instance is restarted."))
MEMBER(char *user) /* the account that runs the commands; NULL: root */
ENTRY(KEY("user", account), PRIV_AT(exec_priv, user),
      .help = "Account that runs the programs; root unless set.")
MEMBER(bool watch_processes)
ENTRY(KEY("watch_processes", bool), PRIV_AT(exec_priv, watch_processes), .live = true,
      .default_value = "true",
      .help = "Fails the resource when all processes that its start left have exited.")
SHARED(RESOURCE_ISOLATE)
SHARED(RESOURCE_VERIFY_STOP)
MEMBER(char **guests) /* see include/config_guests.h; NULL: not declared */
ENTRY(KEY("guests", guests), PRIV_AT(exec_priv, guests), .min = 1, .max = GUESTS_MAX, .live = true,
      .help = "Containers and virtual machines that must have exited after a stop.",
      MANUAL("`/usr/share/doc/holdfast/resource-agents.md` lists the forms, such as "
	     "`docker/NAME` and `none`. The key can change while the resource runs, and is not "
	     "allowed for a clone."))
SHARED(RESOURCE_TIMEOUT_KEYS(MS(100), HOURS(24), "30m"))
END_TABLE
/* clang-format on */

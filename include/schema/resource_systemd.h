/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type systemd. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(char *unit)
ENTRY(KEY("unit", unit), PRIV_AT(unit_priv, unit), .required = true,
      .help = "Name of the unit, such as nginx.service.",
      MANUAL("It is a service, socket, mount, automount, swap, path or timer, or for a clone a "
	     "target, and belongs to one resource. A template needs an instance. A stop also "
	     "stops the units that it triggers or that are `PartOf=` it, but only this one is "
	     "watched."))
MEMBER(char **compared_paths)
ENTRY(KEY("compared_paths", directories), PRIV_AT(unit_priv, compared_paths), .live = true,
      .min = 1, .max = 32,
      .help = "Further files or directories that standbys compare and service sync copies.",
      MANUAL("They may have the wildcards of glob(7). A link is followed only if root alone "
	     "controls it. The cluster's disks, /dev, /proc, /run, /sys and /tmp are never "
	     "compared."))
MEMBER(uint8_t following)
ENTRY(KEY("follow_owner", following), PRIV_AT(unit_priv, following), .live = true,
      .help = "Standbys copy the configuration and the static content from the owner.",
      MANUAL("`service add` sets it. Without the key, nothing is copied and the status has a "
	     "note. See holdfast-service(7)."))
MEMBER(char **content_paths)
ENTRY(KEY("content_paths", directories), PRIV_AT(unit_priv, content_paths), .live = true,
      .min = 1, .max = 32, .help = "Further directories with static content, for follow_owner.")
SHARED(RESOURCE_ISOLATE)
ENTRY(KEY("best_effort_isolation", bool), AT(resource_config, best_effort_isolation),
      .default_value = "false",
      .help = "Uses isolate_on_quorum_loss only to park the group.",
      MANUAL("The unit still needs a watchdog or fencing, and a takeover waits for them. If it "
	     "cannot be isolated, it starts anyway, and a loss of quorum restarts it."))
ENTRY(KEY("read_only_shares", bool), AT(resource_config, read_only_shares),
      .default_value = "false",
      .help = "Makes network, cluster and FUSE file systems read-only for an isolated unit.",
      MANUAL("It needs Linux 5.12. The unit gets `PrivateMounts=yes`, so it must not mount file "
	     "systems or run containers."))
ENTRY(KEY("local_data", bool), AT(resource_config, local_data), .live = true,
      .default_value = "false",
      .help = "Accepts that each node keeps its own data for this unit.",
      MANUAL("The status then has a note. Unless `local_directories` names the data, it does not "
	     "report what the group's units write."))
ENTRY(KEY("local_directories", directories), AT(resource_config, local_directories), .min = 1,
      .max = LOCAL_DIRECTORIES_MAX, .live = true,
      .help = "Directories or files that each node keeps for itself.",
      MANUAL("Writes there are not reported, and standbys do not follow them. A file there is "
	     "not compared merely because a command line names it."))
SHARED(RESOURCE_CLONE_KEY)
SHARED(RESOURCE_VERIFY_STOP)
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(24), "90s"))
END_TABLE
/* clang-format on */

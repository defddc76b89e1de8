/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type disk. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(char *device)
ENTRY(.name = "device", .type = &device, PRIV_AT(disk_priv, device), .required = true,
      .help = "Device with the file system, such as /dev/vg1/data or UUID=...",
      MANUAL("The path, or the tag UUID, LABEL, PARTUUID or PARTLABEL, must mean the same disk "
	     "on every node. Name a multipath map, not one of its paths."))
MEMBER(char *mount_point)
ENTRY(.name = "mount_point", .type = &disk_path_type, PRIV_AT(disk_priv, mount_point),
      .required = true,
      .help = "Directory on which the file system is mounted; it is created if missing.",
      MANUAL("Nested mounts, and resources whose executable is on the disk, are ordered without "
	     "`depends`. Nested disks must be in one group, or in colocated groups."))
MEMBER(char *filesystem)
ENTRY(.name = "filesystem", .type = &option_word, PRIV_AT(disk_priv, filesystem),
      .help = "Type of the file system, such as ext4 or xfs; detected unless set.")
MEMBER(char *options)
ENTRY(.name = "options", .type = &option_word, PRIV_AT(disk_priv, options),
      .help = "Mount options, such as noatime,nodev.",
      MANUAL("A write-protected disk needs `ro`."))
MEMBER(bool lvm)
ENTRY(KEY("lvm", bool), PRIV_AT(disk_priv, lvm), .default_value = "false",
      .help = "Activates the logical volume before the mount, and deactivates it afterwards.",
      MANUAL("An active one is reactivated, because another node may have changed it."))
MEMBER(bool reservation)
ENTRY(KEY("reservation", bool), PRIV_AT(disk_priv, reservation), .default_value = "false",
      .help = "Makes the disk reject other nodes' writes, by a SCSI-3 reservation.",
      MANUAL("Its type is write exclusive, registrants only. A node that loses it kills the "
	     "disk's users within a second. `holdfast config check` tests for support, which the "
	     "tgt target lacks.\nIt covers the whole LUN, or with `lvm` the volume group, whose "
	     "other file systems must be in the same group, and which cannot hold the quorum "
	     "disk. A key of another cluster or program is never removed, and fails the start. "
	     "After `holdfastd --reset-state` on all nodes, start the group first on the node "
	     "that used the disk last."))
MEMBER(bool check)
ENTRY(KEY("check", bool), PRIV_AT(disk_priv, check), .live = true, .default_value = "true",
      .help = "Checks and repairs the file system before the mount, as at boot.",
      MANUAL("The start fails if the repair needs an administrator."))
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(5), HOURS(24), "5m"))
END_TABLE
/* clang-format on */

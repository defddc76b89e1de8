/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type nfs. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(char **exports)
ENTRY(.name = "exports", .type = &export_list, PRIV_AT(nfs_priv, exports), .min = 1,
      .max = NFS_EXPORTS_MAX, .required = true,
      .help = "Directories with their clients and options, as in exports(5).",
      MANUAL("Each path is on a disk of the group, without spaces or symbolic links. Holdfast "
	     "adds `mountpoint`, and an `fsid` derived from the path unless there is one."))
MEMBER(char *state_directory)
ENTRY(.name = "state_directory", .type = &plain_path, PRIV_AT(nfs_priv, state_directory),
      .required = true,
      .help = "Directory for the recovery state, on a disk of the group, outside the exports.",
      MANUAL("Holdfast creates it. It and all its parents must belong to root, and be writable "
	     "by no other user, except for a parent with the sticky bit."))
MEMBER(uint64_t lease_us)
ENTRY(KEY("lease_time", duration), PRIV_AT(nfs_priv, lease_us), .min = SECONDS(10),
      .max = SECONDS(240), .default_value = "15s",
      .help = "Time within which an NFSv4 client must renew its locks and open files.")
MEMBER(uint64_t grace_us)
ENTRY(KEY("grace_time", duration), PRIV_AT(nfs_priv, grace_us), .min = SECONDS(10),
      .max = SECONDS(240), .default_value = "1m",
      .help = "Longest time after a start in which clients can reclaim their locks.",
      MANUAL("At least `lease_time`."))
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(5), HOURS(1), "2m"))
END_TABLE
/* clang-format on */

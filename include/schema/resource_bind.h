/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type bind. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(char *source)
ENTRY(.name = "source", .type = &disk_path_type, PRIV_AT(bind_priv, source), .required = true,
      .help = "Directory below the mount point of a disk resource of the same group.",
      MANUAL("It must exist. Its path on the disk may have no symbolic link, and only root may "
	     "own and write the directories above it there."))
MEMBER(char *mount_point)
ENTRY(.name = "mount_point", .type = &disk_path_type, PRIV_AT(bind_priv, mount_point),
      .required = true,
      .help = "Directory where the source also appears; it is created if missing.",
      MANUAL("Its path may have no symbolic link."))
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(5), HOURS(24), "1m"))
END_TABLE
/* clang-format on */

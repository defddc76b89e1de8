/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of the quorum disk. README.md explains the macros. */
/* clang-format off */
TABLE(quorum_disk)
MEMBER(char *device)
ENTRY(KEY("device", path), AT(config, quorum_disk.device), .local = true, .required = true,
      .help = "Stable path of the disk, such as /dev/holdfast/quorum.")
MEMBER(char id[DISK_ID_SIZE])
ENTRY(KEY("id", disk_id), AT(config, quorum_disk.id), .required = true,
      .help = "The disk's 16 digits, as printed by holdfast disk init.",
      MANUAL("A node rejects any other disk."))
MEMBER(uint64_t timeout_us)
ENTRY(KEY("timeout", duration), AT(config, quorum_disk.timeout_us), .min = MS(100),
      .max = SECONDS(600), .default_value = "5s",
      .help = "How long the disk may take to respond before its vote is lost.",
      MANUAL("At worst, that happens after 30% of this time, so allow 3.4 times the duration of "
	     "a path or controller failover. At least `cluster.timeout`."))
END_TABLE
/* clang-format on */

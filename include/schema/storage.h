/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of the section storage. README.md explains the macros. */
/* clang-format off */
TABLE(storage)
MEMBER(char *volume_group)
ENTRY(KEY("volume_group", lvm_name), AT(config, storage.volume_group), .required = true,
      .help = "LVM volume group, with the same name on each node that stores replicas.",
      MANUAL("It has at most 63 characters, and cannot change while volumes exist."))
MEMBER(char *thin_pool)
ENTRY(KEY("thin_pool", lvm_name), AT(config, storage.thin_pool),
      .help = "Thin pool in that volume group, for volumes with snapshots.")
/* Preferred replication link, counted from 1; 0 lets config_rank_replica_links() choose. */
MEMBER(uint8_t link)
ENTRY(KEY("replication_link", number8), .alias = "copy_link", AT(config, storage.link),
      .max = LINKS_MAX, .default_value = "0",
      .help = "Position in links of the preferred link for replication.",
      MANUAL("With 0, it is one without floating IPs. After a failure, replication returns to it "
	     "when it has worked for 30 seconds."))
END_TABLE
/* clang-format on */

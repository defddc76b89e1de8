/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type connections. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(uint64_t wait_us)
ENTRY(KEY("wait", duration), PRIV_AT(connections_priv, wait_us), .live = true, .min = MS(10),
      .max = SECONDS(60), .default_value = "1s",
      .help = "How long the floating IPs wait for the connection tracking entries.",
      MANUAL("The rest are loaded afterwards. A silent conntrackd on the old node delays a "
	     "planned move by this time, but at most 300 ms. It must be shorter than "
	     "`start_timeout`."))
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(1), "15s"))
END_TABLE
/* clang-format on */

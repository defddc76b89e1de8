/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type volume. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
ENTRY(KEY("volume", volume), AT(resource_config, volume), .required = true,
      .help = "Name of the replicated volume, which appears as /dev/holdfast/volume/NAME.")
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(5), HOURS(24), "1m"))
END_TABLE
/* clang-format on */

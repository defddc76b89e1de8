/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of an exclusion. README.md explains the macros. */
/* clang-format off */
TABLE(exclusion)
MEMBER(char name[NAME_SIZE])
ENTRY(KEY("name", name), AT(exclusion_config, name), .required = true,
      .help = "Name of the exclusion.")
MEMBER(bool absolute)
ENTRY(KEY("kind", exclusion), AT(exclusion_config, absolute), .default_value = "normal",
      .help = "Whether the groups share a node if no other is left, or absolutely never.")
MEMBER(uint8_t groups[GROUPS_MAX / 8])
ENTRY(KEY("groups", group_bits), AT(exclusion_config, groups), .min = 2, .max = GROUPS_MAX,
      .required = true,
      .help = "Groups that should not run on the same node.")
END_TABLE
/* clang-format on */

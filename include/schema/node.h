/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a node and its fencing levels. README.md explains the macros. */
/* clang-format off */
TABLE(node)
MEMBER(char name[NAME_SIZE])
ENTRY(KEY("name", name), AT(node_config, name), .required = true,
      .help = "Name of the node, normally its host name.",
      MANUAL("Wherever a node is named, case and a domain on one side are ignored, unless "
	     "several nodes then match. A host name of more than 31 characters loses its domain "
	     "and, if necessary, ends in a checksum; `holdfast config apply` shortens the names "
	     "in a file likewise."))
ENTRY(KEY("links", links), .needs_restart = true, .max = LINKS_MAX,
      .help = "The node's heartbeat addresses, one for each network.",
      MANUAL("The first link connects the first address of every node, and so on, without NAT "
	     "and within one address family; the subnets may differ. Only a witness may lack "
	     "links: write an empty string, or omit the last ones. A single node needs none. "
	     "`holdfast config apply` replaces host names with addresses, because holdfastd "
	     "never uses DNS."))
MEMBER(uint32_t votes)
ENTRY(KEY("votes", number32), .needs_restart = true, AT(node_config, votes), .max = 100,
      .default_value = "1",
      .help = "Number of votes that the node contributes to quorum.")
MEMBER(bool witness)
ENTRY(KEY("witness", bool), .needs_restart = true, AT(node_config, witness),
      .default_value = "false",
      .help = "Makes the node a witness, which votes but never runs a group.")
MEMBER(uint8_t witness_key[CONFIG_WITNESS_KEY_BYTES])
ENTRY(KEY("witness_key", witness_key), .needs_restart = true, AT(node_config, witness_key),
      .help = "Key of a witness that runs holdfast-witness, in 64 hexadecimal digits.",
      MANUAL("They are in lower case, and `holdfast join --witness` sets them. Only one node can "
	     "have the key. It needs `witness`, no `fence` and at most half of the votes, and "
	     "excludes a quorum disk. A user who reads the key can vote in its place."))
MEMBER(uint16_t witness_port)
ENTRY(KEY("witness_port", witness_port), .needs_restart = true, AT(node_config, witness_port),
      .min = 1, .max = 65535, .default_value = STRINGIFY(CONFIG_WITNESS_PORT),
      .help = "UDP port of the witness that has witness_key.")
/*
 * The node was removed from the cluster. Its entry remains in the list so that node IDs do not
 * shift (docs/design/protocol.md, J8). A removed node is treated like a witness that has no vote
 * and no address./
 */
MEMBER(bool removed)
ENTRY(KEY("removed", bool), .needs_restart = true, AT(node_config, removed),
      .default_value = "false",
      .help = "Marks a node that holdfast node remove has removed.",
      MANUAL("Heartbeats identify nodes by position, so the entry must remain until the cluster "
	     "is stopped. It needs only its name, which groups and monitors may still list."))
MEMBER(uint64_t fence_delay_us)
ENTRY(KEY("fence_delay", duration), AT(node_config, fence_delay_us), .max = SECONDS(600),
      .default_value = "0",
      .help = "Delays the fencing of this node in an even split, so that it survives.")
MEMBER(uint8_t machine) /* enum machine_kind */
ENTRY(.name = "machine", .type = &machine_type, AT(node_config, machine),
      .help = "Whether the node is physical or virtual; detected unless set.",
      MANUAL("A virtual machine can be paused together with its watchdog, so its shared disks "
	     "need `reservation` or fencing; see also `takeover`. Declare one as physical only "
	     "if it is never paused, snapshotted or migrated."))
ENTRY(.name = "fence", .section = CONFIG_LEVEL, .max = FENCE_LEVELS_MAX,
      .help = "Fencing levels that power this node off, tried in order.")
END_TABLE

TABLE(level)
ENTRY(KEY("devices", uses), AT(fence_level_config, devices), .min = 1,
      .max = FENCE_LEVEL_DEVICES_MAX, .required = true,
      .help = "Fence devices that must all confirm, such as bmc1, or pdu:3 for outlet 3.")
END_TABLE
/* clang-format on */

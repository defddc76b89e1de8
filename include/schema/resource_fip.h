/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type fip. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
ENTRY(.name = "address", .type = &address, PRIV_AT(net_fip_config, family), .required = true,
      .help = "The floating IP, such as 10.0.0.100/24.",
      MANUAL("The prefix length defaults to that of the interface's subnet. If the nodes have "
	     "/32 or /128 addresses, omit it and set `interface`. It is the source of outgoing "
	     "connections only in a subnet where the node has no other address."))
ENTRY(KEY("interface", interface_name), PRIV_AT(net_fip_config, interface),
      .help = "Name or alternative name of its interface; found by subnet unless set.")
ENTRY(KEY("virtual_mac", virtual_mac), PRIV_AT(net_fip_config, virtual_mac),
      AUX_AT(net_fip_config, has_virtual_mac),
      .help = "Unicast MAC address that moves with the floating IP.",
      MANUAL("On one network, only floating IPs of the same group may share it. It needs the "
	     "eBPF lease filter, and creates no interface."))
ENTRY(.name = "routed", .type = &fip_routed_type, PRIV_AT(net_fip_config, routed),
      .help = "Announces the address over BGP instead of by gratuitous ARP.",
      MANUAL("It is added to `lo`, and not checked for duplicates. A node without a BGP session "
	     "for its family counts as without a link, even if `link_timeout` is 0, and loses "
	     "the group after at least a second. The key excludes `source`, `virtual_mac`, "
	     "another `interface`, and an arbiter as the tie-breaker. See "
	     "`/usr/share/doc/holdfast/bgp.md`."))
ENTRY(.name = "unannounced", .type = &fip_unannounced_type, PRIV_AT(net_fip_config, unannounced),
      .help = "Never announces the address or answers for it, as behind a load balancer.",
      MANUAL("It is added to `lo`, and not checked for duplicates. For IPv4, the start sets the "
	     "sysctls `net.ipv4.conf.all.arp_ignore` to 1 and `arp_announce` to 2. Set `uplinks` "
	     "to watch the clients' network. The key excludes `routed`, and all that `routed` "
	     "excludes."))
ENTRY(KEY("check", duration_ms), PRIV_AT(net_fip_config, check_ms), .live = true,
      .max = SECONDS(10), .default_value = "300ms",
      .help = "How long to probe for a duplicate address before the start; 0 is never.",
      MANUAL("After a conflict, the group starts as soon as the address is free. A failover "
	     "skips the probe."))
ENTRY(KEY("refresh", duration_s), PRIV_AT(net_fip_config, refresh_s), .live = true,
      .max = HOURS(24), .default_value = "1m",
      .help = "Whole seconds between repeated announcements of the address; 0 is never.")
ENTRY(KEY("uplinks", interfaces), PRIV_AT(net_fip_config, uplinks), .live = true, .min = 1,
      .max = UPLINKS_MAX,
      .help = "Interfaces through which clients reach the address; its own unless set.",
      MANUAL("Set it for a virtual interface, which stays up when the physical link fails."))
ENTRY(KEY("link_timeout", duration), PRIV_AT(net_fip_config, link_timeout_us), .live = true,
      .max = HOURS(1), .default_value = "300ms",
      .help = "How long all uplinks may be down before the group moves; 0 is never.",
      MANUAL("It moves only to a node with a working uplink."))
ENTRY(KEY("source", bool), PRIV_AT(net_fip_config, source), .live = true, .default_value = "false",
      .help = "Makes the floating IP the source address of outgoing connections.",
      MANUAL("This applies to its subnet, and to a default route on its interface. See SOURCE "
	     "ADDRESSES."))
ENTRY(KEY("reset_connections", bool), PRIV_AT(net_fip_config, reset_connections), .live = true,
      .default_value = "true",
      .help = "Resets TCP connections to the address when it moves or stops.",
      MANUAL("With a resource of type connections, those forwarded by destination NAT are "
	     "spared."))
ENTRY(.name = "routes", .type = &routes, PRIV_AT(net_fip_config, routes),
      AUX_AT(net_fip_config, n_routes), .live = true, .min = 1, .max = NET_ROUTES_MAX,
      .help = "Routes that move with the address, such as 10.9.0.0/16 via 10.0.0.9.")
ENTRY(.name = "rules", .type = &rules, PRIV_AT(net_fip_config, routes),
      AUX_AT(net_fip_config, n_routes), .live = true, .min = 1, .max = NET_ROUTES_MAX,
      .help = "Policy routing rules that move with the address, such as table 100.")
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(1), "15s"))
END_TABLE
/* clang-format on */

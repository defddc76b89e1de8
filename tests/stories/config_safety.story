# SPDX-License-Identifier: GPL-3.0-or-later
# The effects of the fencing, watchdog, kernel and site settings on the core, on agreement between
# nodes, and on configuration changes. tests/golden/config has the exact error messages.
about config_file
use config_file

define add a program: add the group g with EXEC("r")
define add a watchdog of $time
	add "agent = { watchdog = { device = '/dev/watchdog'; timeout = '$time'; }; };"
define a program with a watchdog of $time
	a cluster of three; add a program; add a watchdog of $time

define add devices for $first and $second
	add "fencing = { action = 'off'; retries = 3; retry_wait = '7s'; priority_delay = '9s'; \
		devices = ( { name = 'a'; agent = 'fence_x'; timeout = '11s'; parameters = { ip = \
		'1'; }; }, { name = 'b'; agent = 'fence_x'; parameters = { ip = '2'; }; } ); };"
	$first is fenced by a; $second is fenced by b
define $n is fenced by $device: $n has "fence = ( { devices = '$device'; } );"
define fencing decides
	the cluster has "takeover = 'fence';"; add a program; add devices for n0 and n1
define two nodes that fence: a cluster of two; fencing decides; n0 has "fence_delay = '2s';"
# n2 needs no fence device, because it runs nothing that other nodes could take over.
define three nodes of which two fence
	a cluster of three; fencing decides; g has "nodes = [ 'n0', 'n1' ];"
define a device of n2 cuts $what
	put "{ name = 's'; agent = 'fence_y'; mechanism = '$what'; }," after "devices = ("
	n2 is fenced by s

story the limits of a group replace those of its resources and monitors (G10, G18a)
	a cluster of three; add a program; g accepts the risk
	add "monitors = ( { name = 'm'; type = 'link'; interface = 'eth0'; target = 'r'; \
		failovers = 7; } );"
	not core(n0).groups[g0].limits_restarts; core(n0).monitors[m0].failovers = 7
	g has "restarts = 0; failovers = 0;"; core(n0).groups[g0].limits_restarts
	core(n0).monitors[m0].failovers = 0; core(n0).resources[r0].failovers = 0
	change "failovers = 0" to "failovers = 9"; core(n0).groups[g0].failover_limit = 9

# ---- fencing ----

story fencing settings are passed to the core
	two nodes that fence; core(n0).takeover = TAKEOVER_FENCE; core(n0).fence_tie
	not core(n0).fence_reboot; core(n0).quorum_loss = FINAL_STOP_GROUP
	core(n0).fence_retries = 3; core(n0).fence_retry_wait_us = 7s
	core(n0).fence_priority_us = 9s
	core(n0).nodes[n0].n_fence_levels = 1; core(n0).nodes[n0].fence_delay_us = 2s
	core(n0).nodes[n0].fence_timeout_us[0] = 11s; core(n0).nodes[n1].fence_timeout_us[0] = 30s
	device("b").name = "b"; config_find_object(CONFIG_DEVICE,"z") = -ENOENT

story the defaults of version 0.11.0 mean auto, and leave the hash of the settings as it was (X43)
	two nodes that fence; remove "priority_delay = '9s';"; remove "timeout = '11s';"; it runs
	put "priority_delay = '5s';" after "retries = 3;"; put "timeout = '20s';" after "name = 'a';"
	the differences are ""; core(n0).fence_priority_us = 30s
	core(n0).fence_former_priority_us = 5s; core(n0).nodes[n0].fence_timeout_us[0] = 30s
	change "'5s'" to "'30s'"; core(n0).fence_former_priority_us = 0
	the differences are "fencing: priority_delay: 'auto' -> '30s'\n"

story with takeover by lease, fence devices never break a tie
	a cluster of three; n2 has "witness = true;"; add devices for n0 and n1
	the cluster has "on_quorum_loss = 'panic';"
	not core(n0).fence_tie; core(n0).quorum_loss = FINAL_PANIC

story tie-breaking needs devices for all hosting nodes (X8), except those with nothing to move
	two nodes that fence; remove "fence = ( { devices = 'b'; } );"
	it is refused with "node 'n1': without a fencing device" "two nodes have no majority"
	three nodes of which two fence; not config_fencing_breaks_tie()

story vote distributions that allow an even split
	two nodes that fence; config_is_even_split_possible()
	set n1.votes=2; not config_is_even_split_possible(); set n1.votes=3; not config_is_even_split_possible()
	# An even split is possible: the nodes with 1 and 2 votes together have as many votes as the
	# third node.
	set n_nodes=3 n2.votes=2; config_is_even_split_possible(); set n_nodes=2

story fence device changes need no restart, and may differ between nodes (C3)
	two nodes that fence; it runs; it needs no restart
	change "'11s'" to "'12s'"; remove "priority_delay = '9s';"
	change "'b'; agent = 'fence_x'; parameters = { ip = '2'; };" to "'c'; agent = 'fence_x';"
	change "devices = 'b'" to "devices = 'c:4'"
	the differences are "fencing: priority_delay: '9s' -> 'auto'\n\
		device a: timeout: '11s' -> '12s'\ndevice b removed\n\
		device c added: agent = 'fence_x'\n\
		fence level 1 of node n1: devices: [ 'b' ] -> [ 'c:4' ]\n"
	change "'off'" to "'reboot'"; change "fence_x" to "fence_y"
	change "devices = 'a'" to "devices = 'c:1'"; it needs no restart; nodes may differ in that

story changing whether or how a node can be fenced needs a restart
	three nodes of which two fence; it runs; n2 is fenced by b:9
	only at rest changes "whether fencing is the tie-breaker: a node gained or lost its \
		fencing devices\n"
	instead a device of n2 cuts power; it runs; change "'power'" to "'storage'"
	only at rest changes "whether fencing is the tie-breaker: a node gained or lost its \
		fencing devices\nthe storage-only fencing levels of node n2\n"

story a node with storage fencing only relies on its lease to release addresses (X13)
	three nodes of which two fence; a device of n2 cuts power
	config_storage_fence_levels(n2) = 0; not config_relies_on_leases(); config_fencing_breaks_tie()
	change "'power'" to "'storage'"; config_storage_fence_levels(n0) = 0
	config_storage_fence_levels(n2) = 1; config_relies_on_leases(); not config_fencing_breaks_tie()

# The fence devices and the lease margin change together with the takeover mode.
story a hot restart can change the takeover mode
	a program with a watchdog of 4s; it runs
	three nodes of which two fence; a device of n2 cuts storage
	restart_for(yes) = "the storage-only fencing levels of node n2\n"
	three nodes of which two fence; add a watchdog of 4s
	only at rest changes "takeover of cluster\n"; restart_for(yes) = ""
	it runs; a program with a watchdog of 4s; restart_for(yes) = ""

# ---- watchdogs ----

story the lease margin covers the watchdog timeout, unless takeover is by fencing
	a program with a watchdog of 4s; timing.lease_margin_us = 8008ms
	config_watchdog_enforces(); config_relies_on_watchdogs()
	not config_is_group_unenforced(g0); config_group_needs_watchdog(g0)
	config_group_has_watched_services(g0); config_could_isolate_group(g0)
	set timing.lease_margin_us=8007999us
	not config_watchdog_enforces(); config_is_group_unenforced(g0)
	two nodes that fence; add a watchdog of 4s
	timing.lease_margin_us = 60ms; not config_relies_on_watchdogs()

story the watchdog is node-local, but the wait for other nodes' watchdogs is not (C3, W3)
	a program with a watchdog of 2s; it runs; the cluster has "lease_margin = '4004ms';"
	change "watchdog'" to "watchdog1'"; change "'2s'" to "'1s'"; the hashes are the same
	instead change "'2s'" to "'3s'"; nodes must agree on that
	only at rest changes "use of watchdogs, or their lease_margin\n"
	instead g accepts the risk; it runs; change "'2s'" to "'3s'"
	safety_hash = running().safety_hash; it needs no restart
	a program with a watchdog of 2s
	only at rest changes "use of watchdogs, or their lease_margin\n"

story the cluster's watchdog lengthens the margin only while a group needs it (W7, J11)
	a cluster of three; it runs; the cluster has "watchdog = true;"
	watchdog.device = "/dev/watchdog"; safety_hash = running().safety_hash
	restart_for(no) = "watchdog of cluster\n"; restart_for(yes) = ""; not changes_takeover()
	it runs; add a program; timing.lease_margin_us = 10010ms; watchdog_errors() = 0
	restart_for(yes) = ""; changes_takeover()
	it runs; the cluster has "watchdog_timeout = '9s';"; restart_for(yes) = ""; changes_takeover()
	it runs; change "'9s'" to "'2s'"
	restart_for(yes) = "use of watchdogs, or their lease_margin\n"
	change "watchdog = true" to "watchdog = false"; it is refused with "watchdog"

story a node's own watchdog only selects the device for the cluster's watchdog (W7)
	a program with a watchdog of 2s; the cluster has "watchdog = '/dev/watchdog1';"
	watchdog.device = "/dev/watchdog"; watchdog.timeout_us = 5s

story a node keeps its watchdog under a new configuration, and reports a mismatch
	a program with a watchdog of 2s; it runs; change "'2s'" to "'4s'"; watchdog_errors() = 0
	it runs; change "'4s'" to "'2s'"; watchdog_errors() = 1
	the output contains "lease_margin = '4004ms' must be at least '8008ms'"
	config_keep_local_settings(RUNNING) = 1; config_keep_local_settings(RUNNING) = 0; watchdog.timeout_us = 4s
	a cluster of three; add a program; g accepts the risk; it runs; watchdog_errors() = 0
	a program with a watchdog of 2s; watchdog_errors() = 1; the output contains "this node has none"
	config_keep_local_settings(RUNNING) = 1; not watchdog.device

define a unit that is isolated
	add the group db with "{ name = 'u'; type = 'systemd'; unit = 'u.service'; \
		isolate_on_quorum_loss = true; }"
	add a watchdog of 4s
# `waits` says whether a takeover waits for watchdogs. `db` says whether the group db needs this
# node's watchdog.
define watchdogs are waited for $waits and needed by db $db
	config_waits_for_watchdogs() = $waits; config_watchdog_enforces() = $waits
	(timing.lease_margin_us > 8s) = $waits; config_group_needs_watchdog(g0) = $db

story no node waits for a watchdog that no group needs (K18)
	a cluster of three; a unit that is isolated; it runs
	watchdogs are waited for no and needed by db no
	change "true" to "false"; watchdogs are waited for yes and needed by db yes
	instead add a second group b with "{ name = 'd'; type = 'disk'; device = '/dev/sdb1'; \
		mount_point = '/srv'; }"
	watchdogs are waited for yes and needed by db no
	change "sdb1" to "holdfast/volume/v"; watchdogs are waited for no and needed by db no
	instead add a second group b with EXEC("s"); it runs
	watchdogs are waited for yes and needed by db no
	# A group that accepts the risk of split brain may run without a watchdog.
	b accepts the risk; watchdogs are waited for yes and needed by db no
	instead b has "nodes = 'n0';"; watchdogs are waited for no and needed by db no
	# With an arbiter, both nodes may hold a lease.
	a cluster of two; the cluster has "arbiter = '10.0.0.9';"; a unit that is isolated
	put (FIP("ip") ",") after "resources = ("; db accepts the risk
	watchdogs are waited for yes and needed by db no

# ---- what the core learns about a group ----

story the core learns which groups need the watchdog (W3, K18, A5)
	a program with a watchdog of 4s; core(n0).groups[g0].needs_watchdog
	a cluster of three; a unit that is isolated; not core(n0).groups[g0].needs_watchdog
	config_isolation_counts(g0)
	set kernel_support=KERNEL_SUPPORT_OFF; core(n0).groups[g0].needs_watchdog
	a cluster of two; the cluster has "arbiter = '10.0.0.9';"; a unit that is isolated
	put (FIP("ip") ",") after "resources = ("; db accepts the risk
	not config_isolation_counts(g0)

define all three have devices
	add devices for n0 and n1; n2 is fenced by c
	put "{ name = 'c'; agent = 'fence_x'; parameters = { ip = '3'; }; }," after "devices = ("
condition the group needs fencing: core(n0).groups[g0].needs_fencing

story a group needs fencing only if its lease proves nothing (Q8)
	a cluster of three; add a program; all three have devices; the group needs fencing
	a program with a watchdog of 4s; all three have devices; not the group needs fencing
	n1 has "machine = 'virtual';"; the group needs fencing
	a cluster of three; a unit that is isolated; all three have devices
	not the group needs fencing; n1 has "machine = 'virtual';"; the group needs fencing
	a cluster of three; add a program; all three have devices; g accepts the risk
	not the group needs fencing

story only a group that the lease filter blocks is parked (L30, L35)
	a cluster of three; a unit that is isolated; set groups[g0].park_timeout_us=9s
	core(n0).groups[g0].park_timeout_us = 9s
	a program with a watchdog of 4s; set groups[g0].park_timeout_us=9s
	core(n0).groups[g0].park_timeout_us = 0
	a cluster of two; the cluster has "arbiter = '10.0.0.9';"; add the group g with FIP("ip")
	set groups[g0].park_timeout_us=9s; core(n0).groups[g0].park_timeout_us = 9s
	not core(n0).groups[g0].parking_hashed

define a parked address
	add the group g with FIP("ip"); g has "park_timeout = '9s'; failover_delay = '4s';"
condition the failover is not delayed: core(n0).groups[g0].failover_delay_us = 0

story the failover delay needs no parking, but an owner that can return (L34)
	a cluster of three; a parked address; core(n0).groups[g0].failover_delay_us = 4s
	set kernel_support=KERNEL_SUPPORT_OFF; core(n0).groups[g0].failover_delay_us = 4s
	a program with a watchdog of 4s; g has "failover_delay = '4s';"
	core(n0).groups[g0].failover_delay_us = 4s
	a cluster of three; a parked address; the cluster has "on_quorum_loss = 'panic';"
	the failover is not delayed
	a cluster of three; a parked address; set groups[g0].site=yes
	the failover is not delayed; core(n0).groups[g0].park_timeout_us = 0
	a cluster of two; a parked address; the cluster has "arbiter = '10.0.0.9';"
	the failover is not delayed
	a cluster of two; a parked address
	add "quorum_disk = { device = '/dev/a'; id = '0123456789abcdef'; };"
	core(n0).groups[g0].failover_delay_us = 4s; not core(n0).groups[g0].parking_hashed

story a watchdog does not protect services with an arbiter (A1)
	a cluster of two; the cluster has "arbiter = '10.0.0.9';"; add a watchdog of 4s
	add the group g with (FIP("ip") ", " EXEC("r")); g accepts the risk
	config_watchdog_enforces(); config_is_group_unenforced(g0)

define a group with a volume and $resource
	a cluster of three; add a watchdog of 4s
	add the group g with ("{ name = 'vr'; type = 'volume'; volume = 'v'; }, " $resource)
	add "storage = { volume_group = 'vg0'; }; managed = { uuid = 'x'; last_id = 1; };"
	add "volumes = ( { name = 'v'; id = 1; size = '1GiB'; nodes = [ 'n0', 'n1' ]; } );"

story an expired lease replaces a stop only if nothing can act without the lease (U10, E13)
	a group with a volume and FIP("ip"); core(n0).groups[g0].lease_suffices
	set kernel_support=KERNEL_SUPPORT_OFF; not core(n0).groups[g0].lease_suffices
	a group with a volume and EXEC("r"); not core(n0).groups[g0].lease_suffices
	a group with a volume and "{ name = 'd'; type = 'disk'; device = '/dev/sdb'; \
		mount_point = '/srv'; reservation = true; }"
	not core(n0).groups[g0].lease_suffices

story a group with a volume is parked if its other resources are contained too (L30)
	a group with a volume and "{ name = 'd'; type = 'disk'; device = '/dev/holdfast/volume/v'; \
		mount_point = '/srv'; depends = 'vr'; }"
	it runs; g has "park_timeout = '9s';"; core(n0).groups[g0].park_timeout_us = 9s
	# Version 0.10.0 ignores the key here, and must compute the same objects hash (L35).
	not core(n0).groups[g0].parking_hashed; nodes may differ in that
	a group with a volume and EXEC("r"); g has "park_timeout = '9s';"
	core(n0).groups[g0].park_timeout_us = 0
	a group with a volume and "{ name = 'd'; type = 'disk'; device = '/dev/sdb'; \
		mount_point = '/srv'; reservation = true; }"
	g has "park_timeout = '9s';"; core(n0).groups[g0].park_timeout_us = 9s
	core(n0).resources[r1].reserved; not core(n0).groups[g0].parking_hashed
	a group with a volume and "{ name = 'd'; type = 'disk'; device = '/dev/sdb'; \
		mount_point = '/srv'; }"
	g has "park_timeout = '9s';"; core(n0).groups[g0].park_timeout_us = 0
	a cluster of three; add the group g with FIP("ip"); it runs; g has "park_timeout = '9s';"
	core(n0).groups[g0].parking_hashed; the objects differ

story the core learns whether a database is in strict mode (U33)
	a cluster of three; add a watchdog of 4s
	add the group g with "{ name = 'db'; type = 'postgres'; data_directory = '/srv/db'; }"
	not core(n0).volumes[0].strict
	db has "synchronous_strict = true;"; core(n0).volumes[0].strict

# ---- kernel support and timing ----

story the kernel enforces the lease for addresses unless disabled, but never for services
	# A group that is restricted to one node is never taken over.
	a cluster of three; add a program; g has "nodes = 'n2';"
	add a second group web with FIP("ip"); web accepts the risk; problems().n = 0
	not config_is_group_unenforced(g0); not config_group_needs_bpf(g0)
	not config_is_group_unenforced(g1); config_group_needs_bpf(g1)
	set takeover=TAKEOVER_FENCE; not config_group_needs_bpf(g1)
	the cluster has "ebpf = 'off';"; problems().n = 1; problems().problem[0].warning
	not config_is_group_unenforced(g0)
	config_is_group_unenforced(g1); not config_group_needs_bpf(g1)

story the default detection time is short only where a false failover is cheap
	a cluster of three; add the group g with FIP("ip"); g accepts the risk; it runs
	timing.detection_us = 250ms
	put (", " EXEC("p")) after FIP("ip"); timing.detection_us = 1s
	for key in "ebpf = 'off';" "interval = '100ms';" "timeout = '1s';" "lease = '2s';"
		instead the cluster has $key; timing.detection_us = 1s
	instead the cluster has "detection_time = '2s';"; timing.detection_us = 2s

story a monitor can ban a node or express a preference
	for value,gate in "false",0 "true",1 "'prefer'",LOCATION_PREFERRED
		a cluster of three
		add "monitors = ( { name = 'm'; type = 'ping'; addresses = '10.0.0.254'; } );"
		m has ("gate = " $value ";"); core(n0).monitors[m0].gate = $gate
		core(n0).monitors[m0].lag_us = 61s # includes the check interval of one minute

# ---- removed nodes (docs/design/protocol.md, J8) ----

define n1 is removed: change "links = '10.0.0.2';" to "removed = true;"
define three nodes and an arbiter: a cluster of three; the cluster has "arbiter = '10.0.0.254';"

story a detection time that leaves room for only two pings is reported (A20)
	a cluster of two; the cluster has "arbiter = '10.0.0.254'; detection_time = '100ms';"
	problems().errors = 0; the output contains "one lost ping can stop the groups"

story a removed node keeps only its number
	three nodes and an arbiter; problems().errors = 0; not core(n2).arbiter
	core(n2).pings_arbiter
	n1 is removed
	add the group a with FIP("ip"); a has "nodes = [ 'n1', 'n2' ];"
	add a second group b with ""
	# The removed node keeps its slot, but the cluster counts as a two-node cluster.
	n_nodes = 3; config_count_nodes() = 2; config_has_arbiter()
	(config_get_present_node(1) == &nodes[n2]); not config_get_present_node(2)
	config_find_node("n1") = -ENOENT; config_find_node_slot("n1") = 1
	g0.n_nodes = 1; g0.nodes[0] = n2; g1.n_nodes = 2
	core(n2).nodes[n1].removed; core(n2).nodes[n1].votes = 0; core(n2).arbiter
	change "'n1', 'n2'" to "'n1'"; it is refused with "node list have been removed"
	three nodes and an arbiter; n1 has "removed = true;"
	it is refused with "cannot have links or fence settings"
	three nodes and an arbiter; n1 is removed; change "'n2'" to "'n1'"
	it is refused with "has the same name"

# ---- an active and a passive site (docs/design/sites.md) ----

define a group for the active site
	a cluster of two; the cluster has "arbiter = '10.0.0.254';"
	add the group web with FIP("ip"); web has "site = 'active';"
	add "managed = { uuid = '11111111-1111-4111-8111-111111111111'; last_id = 1; };"
define this site has $keys: add ("site = { address = '192.0.2.10'; " $keys " };")
define it is paired with d
	add "sites = ( { name = 'd'; id = 1; uuid = '33333333-3333-4333-8333-333333333333'; \
		cluster_uuid = '22222222-2222-4222-8222-222222222222'; } );"
define a paired site with $keys
	a group for the active site; it is paired with d; this site has $keys

story site settings with etcd
	a paired site with "lease = '10s'; etcd = [ 'https://192.0.2.20:2379' ];"
	partner().name = "d"; config_group_needs_site_lease(g0)
	the output contains "etcd has no authentication"; not was_said("not encrypted")
	# The wait also includes a margin for clock drift.
	config_site_takeover_wait_us() > (10s + timing.stall_timeout_us)
	core(n0).site; core(n0).groups[g0].site; not core(n0).site_odd; core(n0).site_lease_us = 10s

story isolation does not enforce the site lease (K18, Z3)
	a paired site with "lease = '10s'; etcd = [ 'https://192.0.2.20:2379' ];"
	remove "arbiter = '10.0.0.254';"
	put ", { name = 'n2'; links = '10.0.0.3'; }" after "'10.0.0.2'; }"
	not config_isolation_counts(g0); set groups[g0].site=no; config_isolation_counts(g0)

story site settings without etcd
	a paired site with ""; not config_group_needs_site_lease(g0)
	a group for the active site; this site has ""
	not config_get_paired_site(); the output contains "until this cluster is paired"

story invalid site settings are rejected
	a group for the active site; it is paired with d; it is refused with "needs another site"
	a paired site with "failover = 'auto';"; it is refused with "needs etcd"
	a paired site with "failover = 'auto'; failover_after = '5s'; \
		etcd = [ 'http://192.0.2.20:2379' ];"
	it is refused with "must be at least" "is not encrypted"
	a paired site with "etcd = [ '192.0.2.20' ];"; it is refused with "must be a URL"

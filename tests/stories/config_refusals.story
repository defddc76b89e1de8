# SPDX-License-Identifier: GPL-3.0-or-later
# Unsafe configurations that differ in one detail from safe ones. tests/golden/config has the exact
# error messages.
about config_file
use config_file

condition it is accepted: problems().errors = 0

# ---- fencing ----

define devices of $agent with $first and $second
	a cluster of three
	add ("fencing = { devices = ( { name = 'a'; agent = '$agent'; parameters = { " $first " }; },")
	add ("{ name = 'b'; agent = '$agent'; parameters = { " $second " }; } ); };")
	n0 has "fence = ( { devices = 'a'; } );"; n1 has "fence = ( { devices = 'b'; } );"

story the default machine of a fence device may be the one that another device selects
	devices of fence_x with "ip = '1'; target = '1';" and "ip = '1'; target = '2';"; it is accepted
	remove "target = '2';"; it is refused with "could switch off the wrong node"

story a shared outlet is found under the old name of its parameter
	devices of fence_x with "ip = '1'; plug = '1';" and "ip = '1'; port = '2';"; it is accepted
	change "port = '2'" to "port = '1'"; it is refused with "would switch off both"

story a shared outlet is found on a device without an address
	devices of fence_x with "" and ""; change "devices = 'a'" to "devices = 'a:1'"
	change "devices = 'b'" to "devices = 'a:2'"; it is accepted
	change "a:2" to "a:1"; it is refused with "would switch off both"

# ---- waiting for a lost node or site ----

story the lease margin must cover the whole reset by the watchdog (W3)
	a cluster of three; add the group g with EXEC("r")
	add "agent = { watchdog = { device = '/dev/watchdog'; timeout = '4s'; }; };"
	the cluster has "lease_margin = '8008ms';"; it is accepted
	change "8008ms" to "8007ms"; it is refused with "before the watchdog has reset"

story a site failover must wait as long as the other site may stay active
	a cluster of three
	add "site = { address = '192.0.2.10'; etcd = [ 'https://192.0.2.20:2379' ]; lease = '10s'; \
		failover = 'auto'; failover_after = '10m'; };"
	it is accepted; set site.failover_after_us=(config_site_takeover_wait_us() - 1); call print_it
	it is refused with "may stay active that long"

# ---- the arbiter ----

story an arbiter must not be an address that a node answers itself (A1)
	a cluster of two; the cluster has "arbiter = '10.0.0.254';"
	change "'10.0.0.1'" to "[ '10.0.0.1', '10.1.0.1' ]"
	change "'10.0.0.2'" to "[ '10.0.0.2', '10.1.0.2' ]"; it runs
	instead change "10.0.0.254" to "10.1.0.2"; it is refused with "an address of node n1"
	instead change "10.0.0.254" to "::1"; it is refused with "a loopback address"

# ---- volumes and mounts ----

define a volume
	a cluster of three; add "storage = { volume_group = 'vg0'; thin_pool = 'pool'; };"
	add "managed = { uuid = '0'; last_id = 1; };"
	add "volumes = ( { name = 'v'; id = 1; size = '8MiB'; nodes = [ 'n0', 'n1' ]; } );"

story a volume must not have the ID that the next volume gets
	a volume; it is accepted
	change "; id = 1" to "; id = 2"; it is refused with "greater than last_id"

story a volume with a pending rollback is not replicated to another site
	a volume; add "pairs = ( { name = 'v'; uuid = '1'; } );"; it is accepted
	v has "rollback_snapshot = 'monday';"; it is refused with "has a pending rollback"

story a file system must depend on its volume, and not only on another resource
	a volume
	add the group g with "{ name = 'backing'; type = 'volume'; volume = 'v'; }, \
		{ name = 'ip'; type = 'fip'; address = '10.0.0.100/24'; }, \
		{ name = 'fs'; type = 'disk'; device = '/dev/holdfast/volume/v'; mount_point = '/srv'; \
		depends = 'backing'; }"
	g accepts the risk; it is accepted
	change "depends = 'backing'" to "depends = 'ip'"; it is refused with "which must start first"

define groups that mount $first and $second
	a cluster of three
	add the group g with "{ name = 'a'; type = 'disk'; device = '/dev/a'; mount_point = '$first'; }"
	add a second group h with "{ name = 'b'; type = 'disk'; device = '/dev/b'; \
		mount_point = '$second'; }"
	g accepts the risk; h accepts the risk

story only an absolute exclusion lets two groups use one mount point (G31)
	groups that mount /srv and /srv
	add "exclusions = ( { name = 'x'; groups = [ 'g', 'h' ]; kind = 'absolute'; } );"; it is accepted
	change "absolute" to "normal"; it is refused with "has the same mount_point"

story a nested mount must not start without the file system that it is on (G31)
	groups that mount /srv and /srv/logs
	h has "start_after = 'g'; start_after_same_node = true;"; it is accepted
	h has "start_wait_timeout = 'continue';"; it is refused with "is on the file system of group"

# ---- privileges ----

story the admin group must not be the group that may only view
	a cluster of three; add "agent = { admin_group = 'admins'; view_group = 'staff'; };"
	it is accepted; change "staff" to "admins"; it is refused with "could gain root privileges"

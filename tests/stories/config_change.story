# SPDX-License-Identifier: GPL-3.0-or-later
# Changes to a running configuration: the reported differences, the groups that must stop, the
# changes that need a restart, and the settings that nodes must agree on.
about config_file
use config_file

define web runs with $resources
	a cluster of three; the cluster has "detection_time = '1s';"
	add the group web with $resources; web accepts the risk; web has "nodes = [ 'n0', 'n1' ];"
	it runs
define web runs: web runs with (FIP("ip") ", " EXEC("app"))
define web runs with $first and db with $second
	web runs with $first; add a second group db with $second; db accepts the risk; it runs

story differences
	web runs; the differences are ""
	add "agent = { key_file = '/k'; socket = '/run/s'; script_directory = '/s'; };"
	the differences are "" # paths are local to each node
	instead web has "failback = 'auto'; comment = 'x';"
	the differences are "group web: failback: 'manual' -> 'auto'\n\
		group web: comment: 'x' added\n"
	it runs; remove "comment = 'x';"; the differences are "group web: comment: 'x' removed\n"
	instead remove (", " EXEC("app")); the differences are "resource app of group web removed\n"
	web runs with EXEC("x") and db with EXEC("y")
	for old,new in "'web'","'z'" "'db'","'web'" "'z'","'db'": change $old to $new
	for old,new in "'x'","'z'" "'y'","'x'" "'z'","'y'": change $old to $new
	db has "nodes = [ 'n0', 'n1', 'n2' ];"; remove "nodes = [ 'n0', 'n1' ];"
	web has "nodes = [ 'n0', 'n1' ];"
	the differences are "groups are in a different order\nresources are in a different order\n"

story derived settings are listed as differences too
	web runs; change "'1s';" to "'2s'; interval = '200ms'; startup_wait = '10s';"
	the differences are "cluster: detection_time: '1s' -> '2s'\n\
		cluster: interval: '100ms' -> '200ms'\ncluster: timeout: '1s' -> '2s'\n\
		cluster: lease: '1200ms' -> '2400ms'\ncluster: lease_margin: '60ms' -> '120ms'\n\
		cluster: flap_window: '1m' -> '2m'\ncluster: failure_expiry: '1m' -> '2m'\n\
		cluster: quarantine: '30s' -> '1m'\n"

story an added object is listed in one line, without its name and the defaults
	web runs with FIP("ip"); put (", " EXEC("app")) after FIP("ip")
	differences() contains "resource app of group web added: type = 'exec'; "
	differences() contains "start = [ '/a' ]"; not differences() contains "name = "
	lines_of_differences() = 1; not differences() contains "retries"

story a floating IP is removed without stopping its group, unless a resource depends on it
	web runs; remove (FIP("ip") ", "); the groups {} must stop
	web runs; app has "depends = 'ip';"; it runs
	remove "depends = 'ip';"; remove (FIP("ip") ", "); the groups {g0} must stop

story which groups must stop
	web runs with FIP("ip") and db with EXEC("app"); the groups {} must stop
	# The definition of a resource changes.
	instead change "10.0.0.100" to "10.0.0.101"; the groups {g0} must stop
	instead app has "user = 'u';"; the groups {g1} must stop
	# Only the management settings of a resource change.
	instead ip has "comment = 'x'; start_retries = 3; check = '1s'; refresh = '2m';"
	app has "start_timeout = '5s'; failovers = 2; on_start_failure = 'stop-group';"
	app has "final_action_on_last_node = true;"; the groups {} must stop
	# The type or the name changes.
	instead change FIP("ip") to EXEC("ip"); the groups {g0} must stop
	instead change "'ip'" to "'ip2'"; the groups {g0} must stop
	# A whole group is removed.
	a cluster of three; add the group db with EXEC("app"); db accepts the risk
	the groups {g0} must stop
	# An added resource starts without stopping its group.
	instead put (", " EXEC("b")) after EXEC("app"); the groups {} must stop
	# The dependencies change, or a resource moves to another group.
	it runs; app has "depends = [ 'b' ];"; the groups {g1} must stop
	instead remove (", " EXEC("b")); put (", " EXEC("b")) after FIP("ip")
	the groups {g1} must stop

define $keys with $old changed to $new is $fate
	web runs with ("{ name = 'r'; " $keys " }"); change $old to $new; fate(r0) = CONFIG_$fate

# A changed unit name makes a new resource, because stopping the new unit would not stop the old
# one.
story a new stop program keeps the resource's identity, but a different unit does not
	"type = 'exec'; start = [ '/a' ]; stop = [ '/b' ];" with "/b" changed to "/c" is RESOURCE_CHANGED
	"type = 'exec'; start = [ '/a' ]; stop = [ '/b' ];" with "'exec'; start = [ '/a' ]; stop = \
		[ '/b' ]" changed to "'systemd'; unit = 'a.service'" is RESOURCE_REMOVED
	"type = 'systemd'; unit = 'mysql.service';" with "mysql" changed to "mariadb" is RESOURCE_REMOVED
	"type = 'ocf'; agent = 'heartbeat:a';" with ":a" changed to ":b" is RESOURCE_REMOVED
	"type = 'ocf'; agent = 'heartbeat:a';" with ":a';" changed to \
		":a'; parameters = { p = '1'; };" is RESOURCE_REMOVED
	"type = 'fip'; address = '10.0.0.98/24';" with ".98" changed to ".99" is RESOURCE_REMOVED

story changes that need a restart
	web runs; it needs no restart
	instead change "'1s';" to "'3s'; channel_port = 99;"; it needs no restart
	instead change "'c';" to "'d'; port = 9;"
	only at rest changes "name of cluster\nport of cluster\n"
	instead n0 has "votes = 3;"; change "10.0.0.2" to "10.0.0.9"; n2 has "witness = true;"
	only at rest changes "votes of node n0\nlinks of node n1\nwitness of node n2\n"
	instead change "'n1'; links = '10.0.0.2'" to "'n0'; links = '10.0.0.1'"
	change "'n0'; links = '10.0.0.1'" to "'n1'; links = '10.0.0.2'"
	only at rest changes "the names or the order of the nodes\n"
	instead add "agent = { key_file = '/x'; realtime = false; operate_group = 'g'; \
		event_records = 500; };"
	only at rest changes "operate_group of agent\nrealtime of agent\nevent_records of agent\n"

story changing the arbiter address stops nothing
	a cluster of two; the cluster has "arbiter = '10.0.0.254';"
	add the group web with FIP("ip")
	config_has_arbiter(); it runs; change "'10.0.0.254'" to "[ '10.0.0.253', 'fd00::fe' ]"
	config_has_arbiter(); it needs no restart; the groups {} must stop
	the differences are "cluster: arbiter: [ '10.0.0.254' ] -> [ '10.0.0.253', 'fd00::fe' ]\n"

# ---- node-local settings ----

define a quorum disk runs
	a cluster of two; add "quorum_disk = { device = '/dev/a'; id = '0123456789abcdef'; };"
	it runs
condition this node keeps something of its own: config_keep_local_settings(RUNNING) = 1
condition this node has nothing to keep: config_keep_local_settings(RUNNING) = 0

story each node keeps its own quorum disk path, and the timeout can change online
	a quorum disk runs; change "/dev/a" to "/dev/b"; the differences are ""
	the hashes are the same; this node keeps something of its own; quorum_disk.device = "/dev/a"
	put "timeout = '7s';" after "quorum_disk = {"; it needs no restart
	the differences are "quorum_disk: timeout: '5s' -> '7s'\n"

story replacing the quorum disk needs a cluster stop, and no node keeps the old path
	a quorum disk runs; change "0123456789abcdef" to "fedcba9876543210"
	only at rest changes "id of quorum_disk\n"; nodes must agree on that
	the differences are "quorum_disk: id: '0123456789abcdef' -> 'fedcba9876543210'\n"
	change "/dev/a" to "/dev/b"; this node has nothing to keep; quorum_disk.device = "/dev/b"
	a cluster of three; this node has nothing to keep; not config_has_quorum_disk()

story each node keeps its paths, also in the file that it writes
	a cluster of three; let without = hash
	add "agent = { key_file = '/a/key'; state_directory = '/a/state'; socket = '/a/s'; \
		run_directory = '/a/run'; script_directory = '/a/sc'; };"
	it runs; a cluster of three
	this node keeps something of its own; this node has nothing to keep; socket_path = "/a/s"
	call print_it; key_file = "/a/key"; script_directory = "/a/sc"; hash = without

define a site with $files
	a cluster of three
	add ("site = { address = '10.0.0.50'; etcd = [ 'https://10.0.0.9:2379' ]; " $files " };")
	add "managed = { uuid = '11111111-1111-4111-8111-111111111111'; last_id = 1; };"
	add "sites = ( { name = 'd'; id = 1; uuid = '33333333-3333-4333-8333-333333333333'; \
		cluster_uuid = '22222222-2222-4222-8222-222222222222'; } );"

story each node keeps the paths of its etcd files, unless the change adds or removes a file
	a site with "etcd_ca_file = '/a/ca'; etcd_user = 'u'; etcd_password_file = '/a/p';"; it runs
	a site with "etcd_ca_file = '/b/ca'; etcd_certificate_file = '/b/c'; etcd_key_file = '/b/k';"
	this node keeps something of its own
	site.etcd_ca = "/a/ca"; site.etcd_key = "/b/k"; not site.etcd_password_file

# ---- hashes ----

story layout and paths are not hashed
	web runs; the hashes are the same
	change "cluster = {" to "/* layout */ cluster : { port = 7410; interval = '0.1s';"
	change "name = 'c';" to "name = '' 'c'"; add "# end"; the hashes are the same
	for keys in "run_directory = '/other'; key_file = '/k';" \
			"run_directory = '/run/holdfast';" \
			"script_directory = '/s'; power_command = '/p';"
		instead add ("agent = { " $keys " };"); the hashes are the same

story settings in which nodes may differ
	web runs
	instead the cluster has "lease = '1201ms';"; nodes may differ in that
	instead the cluster has "channel_port = 7412;"; nodes may differ in that
	instead add "agent = { realtime = false; };"; nodes may differ in that
	instead change "10.0.0.100" to "10.0.0.101"; nodes may differ in that
	instead change "10.0.0.3" to "10.0.0.7"; nodes may differ in that
	instead web has "autostart = false;"; nodes may differ in that
	instead change "'/a'" to "'/c'"; nodes may differ in that

story settings on which nodes must agree
	web runs
	instead change "'c'" to "'d'"; nodes must agree on that
	instead the cluster has "port = 7412;"; nodes must agree on that
	instead n0 has "votes = 3;"; nodes must agree on that
	instead change "n2" to "x2"; nodes must agree on that
	instead n2 has "witness = true;"; nodes must agree on that

story changes that alter the objects hash
	web runs
	a cluster of three; the cluster has "detection_time = '1s';"; the objects differ
	instead add "monitors = ( { type = 'fip'; name = 'm'; resource = 'ip'; } );"
	the objects differ
	instead change "'web'" to "'www'"; the objects differ
	instead change "'ip'" to "'pi'"; the objects differ

story a link is kept only if neither of its ends changes (C10, J10)
	web runs; change "10.0.0.2" to "10.0.0.9"
	config_find_kept_links(RUNNING,0,1) = 0; config_find_kept_links(RUNNING,0,2) = 1
	config_find_replaced_nodes(RUNNING) = 2; not config_removes_single_fip(RUNNING,r0)

# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: netns
# Normal operation of floating IPs on the real kernel. Requires root.
about network
use network

story an address is added, announced at 0, 50 ms, 200 ms, 1 s and 3 s, and removed
	for ip in 10.0.0.99 fd00::99
		two hosts; let began = now(); start $ip; $ip on left
		await STARTED of $ip; await ANNOUNCED of $ip; changes > 0; $ip answers
		try_start_fip(number("$ip"), &CONFIG) = -EALREADY; try_start_fip(0, &CONFIG) = -EADDRINUSE
		call await_announcement "$ip" yes 4 # IPv4 is also announced as an ARP reply
		let gap = (announced_at("$ip", 5) - began); gap >= 2900ms and gap <= 8s
		let gap = (announced_at("$ip", 2) - began); gap >= 45ms and gap <= 2s
		the series of $ip ends; no timer is set; 2 events
		stop $ip; not $ip on left; stop $ip # stopping an absent address succeeds
		wait 100ms; 2 events # no repair and no loss is reported
		10.0.0.1 on left; fd00::1 on left

story an address is announced periodically if a refresh is configured
	two hosts; start fd00::99 with refresh_s=1; longest_interval("fd00::99", 300s) = 1s

story announcements continue while a spanning tree may block the port, and then back off
	for ip in 10.0.0.99 fd00::99
		two hosts; start $ip; longest_interval("$ip", 30s) = 2s
		two hosts; start $ip; longest_interval("$ip", 50s) = 4s
		two hosts; start $ip with refresh_s=60; longest_interval("$ip", 300s) = 60s

story nothing is announced without a lease
	for ip in 10.0.0.99 fd00::99
		two hosts; ip route add default via 10.0.0.7; call set_lease no
		start $ip; wait 100ms; call announce; the other host claims $ip; wait 100ms
		claims_on_wire(no) = 0; claims_on_wire(yes) = 0; no ANNOUNCED of $ip
		call set_lease yes; await ANNOUNCED of $ip

story known neighbours get a unicast copy, whatever their address family
	for ip in 10.0.0.99 fd00::99
		two hosts; ip neigh add 10.0.0.7 lladdr 02:00:00:00:00:07 dev left
		start $ip; soon claims_on_wire(yes) > 0

story a gateway that answers late triggers a new series of announcements
	two hosts; ip route add default via 10.0.0.7; ip route add default via fd00::7
	start both; soon gateway_is_silent(); GATEWAY.interface = "left"; not gateway_recovered()
	the series of 10.0.0.99 ends; the series of fd00::99 ends
	for gateway in 10.0.0.7 fd00::7
		let before4 = count_announcements("10.0.0.99"); let before6 = count_announcements("fd00::99")
		the other host takes $gateway; soon gateway_recovered()
		GATEWAY.address = "$gateway"; GATEWAY.unanswered_us >= 2s
		await announcement (before4 + 2) of 10.0.0.99; await announcement (before6 + 2) of fd00::99
		the series of 10.0.0.99 ends; the series of fd00::99 ends
	not gateway_is_silent(); no timer is set

story a gateway that answers at once is not probed again
	two hosts; ip route add default via 10.0.0.2; start 10.0.0.99
	soon gateway_is_known("10.0.0.99"); not gateway_recovered()
	the series of 10.0.0.99 ends; no timer is set

define an event is logged when $command...: wait 50ms; set links=0; $command; soon links > 0

story new, changed and removed links are reported
	two hosts; wait 50ms
	take 10.0.0.1; has_address(); INTERFACE = "left"; not FOREIGN
	take 10.0.0.99; not has_address()
	an event is logged when ip link add extra type veth peer name other
	an event is logged when shell "ip link set extra up && ip link set other up"
	wait 50ms; has_link("extra"); not link_fault("extra")
	not has_link("eth7"); link_fault("eth7") = "no such interface"
	set links=0; ip link set extra mtu 1400; wait 50ms; links = 0
	an event is logged when ip link set other down; not has_link("extra")
	an event is logged when ip link del extra

# The kernel's neighbour lookup for a client fails while the link is down, and is only retried a
# second later.
story clients are answered as soon as the link is back
	two hosts; start 10.0.0.99; wait 50ms
	pull the cable; soon not has_link("left")
	shell "ping -c1 -W0.1 10.0.0.77 >/dev/null 2>&1 || true"
	"ip neigh show dev left" shows "10.0.0.77.*INCOMPLETE"
	plug the cable in; soon has_link("left")
	not "ip neigh show dev left" shows "10.0.0.77.*INCOMPLETE"

story the target interface, or the reason for having none, is known without a start
	two hosts without addresses
	take 10.0.0.99; it has no place as ENODEV "10.0.0.99: no active interface is in the same subnet"
	call add_host_addresses; call dispatch; its place is left
	start 10.0.0.99; await STARTED of 10.0.0.99; 10.0.0.99 on left; its place is left
	set CONFIG.interface="eth7"; it has no place as ENODEV "10.0.0.99: there is no interface eth7"

story an interface is found by the longest subnet that holds the address
	two hosts without addresses; add interface narrow
	ip addr add 10.0.0.1/16 dev left; ip addr add 10.0.5.1/24 dev narrow
	start 10.0.5.9; await STARTED of 10.0.5.9; 10.0.5.9/24 on narrow
	start 10.0.6.9; 10.0.6.9/16 on left
	stop 10.0.5.9 10.0.6.9; not 10.0.5.9/24 on narrow; not 10.0.6.9/16 on left

story an interface is found and reported by its alternative name
	for alias in the-way-to-customers
		two hosts; take 10.0.0.99 with interface="$alias"
		it has no place as ENODEV "10.0.0.99: there is no interface $alias"
		an event is logged when ip link property add dev left altname $alias altname l
		shell ("ip link property add dev left altname " LONGEST_NAME); wait 20ms
		its place is $alias; has_link("$alias"); has_link("left"); has_link(LONGEST_NAME); has_interface("l")
		start 10.0.0.99 with interface="$alias"; await STARTED of 10.0.0.99
		EVENT.text = "10.0.0.99/24 added to $alias"; has_address(); INTERFACE = "$alias"
		call name_longest; its place is left # a name of the maximum length
		an event is logged when ip link property del dev left altname $alias
		not has_interface("$alias"); has_interface("l")
		call crash; restart() = 0 # a new daemon reads the names from a netlink dump
		not has_interface("$alias"); has_interface("l"); has_interface(LONGEST_NAME)
		clean(CONFIG) = 1

story an address starts only when three probes stay unanswered for the full check time
	for ip in 10.0.0.99 fd00::99
		two hosts; let began = now(); start $ip unproven with check_ms=400
		no STARTED of $ip; await STARTED of $ip; (now() - began) >= 400ms
		announced_at("$ip", 1) >= (began + 399ms); probes_before_announcement("$ip") = 3
		$ip answers

story a stop cancels a start that is still probing or whose result is unread
	two hosts; start 10.0.0.99 unproven with check_ms=100; stop 10.0.0.99
	start 10.0.0.99 with check_ms=100; stop 10.0.0.99
	wait 300ms; 0 events; not 10.0.0.99 on left; no timer is set

# The node has no address of its own in the subnet. The kernel therefore makes the first floating IP
# the primary address, and the second a secondary address that depends on it.
story one of two floating IPs in a subnet stays when the other is removed
	two hosts without addresses; the other host takes 10.0.0.2
	for ip in 10.0.0.98 10.0.0.99: start $ip with interface="left" prefix=24
	"ip -o addr show dev left" shows "10.0.0.99/24.*secondary"
	wait 20ms; stop 10.0.0.98; 10.0.0.99 on left; not 10.0.0.98 on left
	# The remaining address needed no repair, because it was never removed.
	wait 100ms; no REPAIRED of 10.0.0.99; 10.0.0.99 answers
	# The sysctl promote_secondaries has its original value again.
	shell "grep -q 0 /proc/sys/net/ipv4/conf/left/promote_secondaries"

story the node's own address and a floating IP can be removed independently
	two hosts; start 10.0.0.99; wait 20ms
	remove 10.0.0.1 # this also removes the floating IP
	await REPAIRED of 10.0.0.99; await ANNOUNCED of 10.0.0.99 number 2; 10.0.0.99 on left
	# The node's own address is secondary until the daemon reorders the addresses.
	add 10.0.0.1 to left; "ip -o addr show dev left" shows "10.0.0.1/24.*secondary"
	stop 10.0.0.99; 10.0.0.1 on left; not 10.0.0.99 on left

story an address stays while it is refreshed, and expires in the kernel without the daemon
	for ip in 10.0.0.99 fd00::99
		two hosts; start $ip with lifetime_s=2; let began = now()
		while (now() - began) < 5s: call confirm; wait 100ms; $ip on left
		no REPAIRED of $ip # the address has never expired
		# Wait for the address to expire, without running the daemon's event loop.
		while $ip on left: (now() - began) < 60s
		stop $ip

story loopback has no neighbours, so nothing is checked and nothing is announced
	two hosts without addresses; start 10.0.0.99 unproven with interface="lo" check_ms=5000
	call collect_net_events; there was STARTED of 10.0.0.99
	wait 50ms; 1 events; 10.0.0.99/32 on lo; stop 10.0.0.99

# ---- probing whether another host has an address (net_fip_start_query()) ----

define the one answer for $ip is $asked $text
	await QUERY_DONE of $ip; EVENT.text = $text; EVENT.query_result = NET_QUERY_$asked
	wait 10ms; 1 events; clear events; no timer is set
define no host has $ip: the one answer for $ip is FREE ""
define the other host has $ip: the one answer for $ip is IN_USE ("" RIGHT_MAC)
define nothing is known of $ip as $why: the one answer for $ip is UNCONFIRMED ("$ip: " $why)

story a lookup sends one request, and a claim sends three evenly timed probes
	for ip in 10.0.0.99 fd00::99
		two hosts; wait 50ms
		set trace_n=0; let began = now(); ask for $ip; no host has $ip; (now() - began) >= PROBE_WAIT_US
		questions("$ip", no) = 1; questions("$ip", yes) = 0
		set trace_n=0; let began = now(); claim $ip; no host has $ip; (now() - began) >= PROBE_WAIT_US
		questions("$ip", no) = 0; questions("$ip", yes) = 3; not $ip on left

story a host that has the address answers
	two hosts; wait 50ms
	for ip in 10.0.0.2 fd00::2: ask for $ip; the other host has $ip; claim $ip; the other host has $ip

story an interface without its own address can probe, as many only have the floating IP
	two hosts without addresses; the other host takes 10.0.0.2
	ask for 10.0.0.2 with interface="left"; the other host has 10.0.0.2
	ask for 10.0.0.3 with interface="left"; no host has 10.0.0.3

story a probe is inconclusive if it or its reply may have been lost
	for ip in 10.0.0.99
		two hosts without addresses
		claim $ip; nothing is known of $ip as "no active interface is in the same subnet"
		call add_host_addresses; wait 50ms; claim $ip; wait 30ms; pull the cable
		await QUERY_DONE of $ip; EVENT.query_result = NET_QUERY_UNCONFIRMED
		# The next probe may fail before the kernel has reported the link change.
		EVENT.text = "$ip: there is no link on left" or EVENT.text = "$ip: the probe could not be sent on left"
		soon not has_link("left"); clear events
		ask for $ip; nothing is known of $ip as "there is no link on left"
		# The link goes down briefly. A slow kernel may report that in two messages, so the
		# step is repeated.
		plug the cable in; let tries = 0
		while EVENT.text = "$ip: there is no link on left" and tries < 20
			soon has_link("left"); wait 50ms; clear events; claim $ip; let tries = (tries + 1)
			there shell "ip link set right down && ip link set right up"; await QUERY_DONE of $ip
		nothing is known of $ip as "the link has changed on left"
	add interface none; ip link set none arp off; add 10.9.0.1 to none; wait 50ms
	ask for 10.9.0.99; nothing is known of 10.9.0.99 as "probing is not possible on none"

# If a requested probe finds a duplicate address, no separate conflict event is raised. The core
# already learns of the duplicate from the probe's result.
story an assigned address is probed too, and announced as soon as a duplicate is gone
	for ip in 10.0.0.99 fd00::99
		two hosts; wait 50ms; start $ip; await ANNOUNCED of $ip; the series of $ip ends; clear events
		ask for $ip; await QUERY_DONE of $ip; EVENT.query_result = NET_QUERY_FREE
		the other host takes $ip; ask for $ip; await QUERY_DONE of $ip number 2
		EVENT.query_result = NET_QUERY_IN_USE; EVENT.text = ("" RIGHT_MAC)
		let before = count_announcements("$ip"); wait 1s
		# The address is defended by at most one announcement.
		count_announcements("$ip") = (before + (log_n > 2))
		let before = count_announcements("$ip"); the other host drops $ip
		await announcement (before + 1) of $ip; wait 500ms; count_announcements("$ip") = (before + 1)
		announce() = 1; await announcement (before + 6) of $ip; stop $ip

story a start or a stop cancels a probe, even if its result is unread
	for ip in 10.0.0.99
		two hosts; wait 50ms; claim $ip; ask(number("$ip"), yes) = -EALREADY
		stop $ip; the one answer for $ip is UNCONFIRMED ""
		claim $ip; start $ip; await STARTED of $ip
		await QUERY_DONE of $ip; EVENT.query_result = NET_QUERY_UNCONFIRMED; $ip on left; stop $ip

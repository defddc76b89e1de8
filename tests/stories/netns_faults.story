# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: netns
# Failure cases of floating IPs on the real kernel. Requires root.
about network
use network

# ---- duplicates ----

story a duplicate fails the start at the first reply, and a start succeeds once it is gone
	for ip in 10.0.0.99 fd00::99
		two hosts; let began = now(); the other host takes $ip; start $ip unproven with check_ms=30000
		$ip fails with EADDRINUSE ("$ip is in use on left by " RIGHT_MAC); (now() - began) < 29s
		not $ip on left; wait 50ms; 1 events; count_announcements("$ip") = 0
		the other host drops $ip; start $ip unproven with check_ms=100; await STARTED of $ip

story two hosts that probe simultaneously both back off (RFC 5227 section 2.1.1)
	two hosts; start 10.0.0.99 unproven with check_ms=30000; call probe_from_there "10.0.0.99"
	10.0.0.99 fails with EADDRINUSE ("10.0.0.99 is being claimed on left by " RIGHT_MAC)

story an address wrongly assumed to be free is started, and the conflict is reported
	for ip in 10.0.0.99 fd00::99
		two hosts; the other host takes $ip; start $ip with check_ms=500
		call collect_net_events; there was STARTED of $ip
		await CONFLICT of $ip; EVENT.text contains RIGHT_MAC; EVENT.text contains "$ip"; $ip on left

define $ip has settled: start $ip; the series of $ip ends; let before = count_announcements("$ip")

story another host's claim is reported once, and the address is defended
	for ip in 10.0.0.99 fd00::99
		two hosts; $ip has settled; the other host claims $ip
		await CONFLICT of $ip; EVENT.error = -EADDRINUSE
		EVENT.text contains ("is also claimed on left by " RIGHT_MAC)
		await announcement (before + 1) of $ip
		500 times the other host claims $ip; wait 200ms; no CONFLICT of $ip number 2
		# The daemon sends one more announcement once it knows that the other host does not
		# answer.
		count_announcements("$ip") <= (before + 2); $ip answers

# When another host claims the address, clients are diverted to that host, so the daemon must
# announce the address again. These announcements are rate-limited, because an attacker could send
# claims forever.
story the first claims are answered immediately, and then four per second
	two hosts; 10.0.0.99 has settled; let began = now(); let claims = 0
	while claims < 60: the other host claims 10.0.0.99; wait 35ms; let claims = (claims + 1)
	let defences = (count_announcements("10.0.0.99") - before)
	defences >= 8; defences <= (12 + 4 * ((now() - began) / 1s + 1))

# The kernel answers this node's own probes through the other link.
story two interfaces on the same segment are no conflict
	two hosts without addresses; add 10.0.0.1 to left
	call lay_second_cable; ip link set left2 up
	there ip link add name wire type bridge; there ip link set wire up; there ip addr add 10.0.0.2/24 dev wire
	there ip link set right master wire; there ip link set right2 master wire up
	start 10.0.0.99 with interface="left" check_ms=300; wait 600ms; no CONFLICT of 10.0.0.99
	# A claim by another host is still detected as a conflict.
	the other host claims 10.0.0.99; await CONFLICT of 10.0.0.99

story unrelated traffic does not wake the daemon
	two hosts; start both; wait 100ms
	for ip in 10.0.0.2 fd00::2: 50 times the other host claims $ip
	# The kernel answers ARP and ND requests without waking the daemon.
	10.0.0.99 answers; fd00::99 answers; not woken(0)
	the other host claims 10.0.0.99; woken(WAIT_LIMIT_MS)

# ---- removal of the address by another program ----

story each removal is repaired immediately, and only the first few are reported
	for ip in 10.0.0.99 fd00::99
		two hosts; start $ip; await ANNOUNCED of $ip
		for nth in 1..5
			wait 120ms; remove $ip; await REPAIRED of $ip number $nth; EVENT.text contains "$ip"
			if $nth < 5: not EVENT.text contains "repeatedly"
			if $nth = 5: EVENT.text contains "repeatedly"
			await ANNOUNCED of $ip number ($nth + 1); $ip on left
		for more in 1..3: wait 120ms; remove $ip; wait 20ms; $ip on left
		$ip answers; no REPAIRED of $ip number 6; stop $ip

story continuous removal by another program causes a backoff and is reported
	two hosts; start 10.0.0.99; wait 20ms; 9 times call remove_at_once "10.0.0.99"
	it has no place as EADDRNOTAVAIL "another program keeps removing 10.0.0.99 from left"
	no REPAIRED of 10.0.0.99 number 2 # the rapid removals count as a single one
	soon 10.0.0.99 on left; its place is left

story floating IPs are restored after a flush of the interface
	two hosts; start both; wait 20ms; ip addr flush dev left; await REPAIRED of both; both on left

define $verb a hundred addresses
	shell "for i in $(seq 100); do echo addr $verb 10.7.0.$i/32 dev left; done | ip -batch -"

story the address table is reread after a netlink overflow
	two hosts; start 10.0.0.99; wait 20ms; shrink_buffer() = 0
	add a hundred addresses; remove 10.0.0.99; not 10.0.0.99 on left
	await REPAIRED of 10.0.0.99; 10.0.0.99 on left
	# The netlink notification for the added address is lost in the overflow too.
	del a hundred addresses; add 10.8.0.1 to left; wait 20ms
	start 10.8.0.99; await STARTED of 10.8.0.99

# ---- links ----

story an address is assigned even without a carrier
	two hosts; pull the cable; wait 20ms
	for ip in 10.0.0.99 fd00::99: start $ip unproven with check_ms=30000
	await STARTED of both; both on left; plug the cable in; await ANNOUNCED of both

story a start succeeds if the carrier is lost during duplicate detection
	two hosts; start 10.0.0.99 unproven with check_ms=30000; wait 20ms; no STARTED of 10.0.0.99
	pull the cable; await STARTED of 10.0.0.99; plug the cable in; await ANNOUNCED of 10.0.0.99

story an address is announced again when the link returns
	two hosts; start both; the series of 10.0.0.99 ends; the series of fd00::99 ends
	pull the cable; wait 300ms
	let before4 = count_announcements("10.0.0.99"); let before6 = count_announcements("fd00::99")
	plug the cable in; await ANNOUNCED of both number 2
	await announcement (before4 + 2) of 10.0.0.99; await announcement (before6 + 2) of fd00::99

story lost IPv6 addresses are restored after each link down, beyond the repair limit
	two hosts; start both; wait 20ms
	for nth in 1..7
		ip link set left down; wait 30ms; ip link set left up
		await REPAIRED of fd00::99 number $nth; await ANNOUNCED of both number ($nth + 1); both on left

story neighbours learn a new hardware address
	two hosts; start 10.0.0.99; await ANNOUNCED of 10.0.0.99
	ip link set left address 02:00:00:00:00:09; await ANNOUNCED of 10.0.0.99 number 2

story an address follows its subnet from a port to the bridge and back, even if configured
	two hosts; start 10.0.0.98; start 10.0.0.99 with interface="left"; wait 20ms
	ip link add name hfbr type bridge; ip link set hfbr up; ip link set left master hfbr; wait 20ms
	not 10.0.0.98 on left; not 10.0.0.99 on left; it has no place as ENODEV "10.0.0.99: left is a bond/bridge port"
	ip addr flush dev left; add 10.0.0.1 to hfbr
	for ip in 10.0.0.98 10.0.0.99: await REPAIRED of $ip; $ip on hfbr
	10.0.0.99 answers
	# Removing a port from a bridge causes a netlink message that resembles the deletion of the
	# interface.
	ip link set left nomaster; ip link del hfbr; add 10.0.0.1 to left
	soon 10.0.0.98 on left and 10.0.0.99 on left

story in a vrf the interface keeps its addresses
	two hosts
	if shell "ip link add name hfvrf type vrf table 99 2>/dev/null" # the kernel may lack VRFs
		start 10.0.0.99; wait 20ms; ip link set hfvrf up; ip link set left master hfvrf
		wait 50ms; 10.0.0.99 on left

# ---- starts that cannot succeed ----

define $ip at $interface is away as $error $text
	start $ip with interface=$interface; await STARTED of $ip; EVENT.error = 0; EVENT.text = $text
	it has no place as $error $text; stop $ip; clear events

story an address without a usable interface is started but reported as absent
	two hosts; ip link add down0 type veth peer name down1; add 10.5.0.1 to down0
	ip link add up0 type veth peer name up1; add 10.6.0.1 to up0; ip link set up0 up
	10.0.0.99 at "eth9" is away as ENODEV "10.0.0.99: there is no interface eth9"
	10.5.0.9 at "down0" is away as ENETDOWN "10.5.0.9: interface down0 is down"
	for ip in 172.16.0.1 fd77::1 10.5.0.9: $ip at "" is away as ENODEV "$ip: no active interface is in the same subnet"
	start fe80::77; fe80::77 fails with EINVAL "fe80::77: a link-local address requires the interface setting"
	start 10.6.0.1 with interface="left"; 10.6.0.1 fails with EADDRINUSE "10.6.0.1 is already configured on up0 of this node"
	stop fe80::77 10.6.0.1; 10.6.0.1 on up0

define disable_ipv6 becomes $value: shell "echo $value >/proc/sys/net/ipv6/conf/left/disable_ipv6"

story a kernel error is reported, and the assignment is retried periodically
	two hosts without addresses; disable_ipv6 becomes 1
	start fd00::99 with interface="left"; await FAILED of fd00::99
	EVENT.error = -EACCES or EVENT.error = -EPERM; EVENT.text contains "fd00::99: cannot be added to left: "
	disable_ipv6 becomes 0; start fd00::99 with interface="left"; await STARTED of fd00::99
	disable_ipv6 becomes 1; wait 50ms; place() < 0; place() >= -200
	disable_ipv6 becomes 0; await REPAIRED of fd00::99

# ---- orphans of a crashed daemon ----

story the next daemon removes marked or configured addresses unless they are in use
	two hosts; start both; call crash; both on left
	for ip in 10.0.0.97 fd00::97 10.0.0.50: add $ip to left
	ip addr add 10.0.0.97/32 dev left
	restart() = 0; start 10.0.0.96; clean(plain("10.0.0.97"), plain("fd00::97")) = 5
	for ip in 10.0.0.99 fd00::99 10.0.0.97 10.0.0.97/32 fd00::97: not $ip on left
	for ip in 10.0.0.1 fd00::1 10.0.0.50 10.0.0.96: $ip on left
	clean(plain("10.0.0.97"), plain("fd00::97")) = 0

story a start adopts an orphan on the same interface and removes orphans elsewhere
	two hosts; add interface up0; start 10.0.0.99 with interface="up0"; start fd00::99; call crash
	# The address is left tentative by the kernel's duplicate address detection, and so is
	# unusable.
	remove fd00::99; shell "echo 1 >/proc/sys/net/ipv6/conf/left/accept_dad"; ip addr add fd00::99/64 dev left
	add fd00::98 to left; restart() = 0; start both; start fd00::98
	for ip in 10.0.0.99 fd00::99 fd00::98: await STARTED of $ip; $ip answers
	not 10.0.0.99/32 on up0; 10.0.0.99 on left
	stop 10.0.0.99 fd00::99 fd00::98; not "ip -o addr show dev left" shows "10.0.0.99\\|fd00::9"

# ---- local and remote duplicates (rule G24) ----

condition it is $stray on $interface: is_stray(NET_LOCAL_DUP_$stray, "$interface")
condition it is not misplaced: is_stray(NET_LOCAL_DUP_NONE, "")

# Servers behind LVS have the floating IP as a non-ARP address, for direct routing or tunnels.
story a non-ARP address survives start, stop and cleanup, and does not count as served
	for ip,quiet in 10.0.0.99,10.0.0.99/32 fd00::99,fd00::99/128
		two hosts; add interface dummy0; ip link set dummy0 arp off
		ip addr add $quiet dev lo; ip addr add $quiet dev dummy0; wait 20ms
		take $ip; not has_address(); is_local(); clean(CONFIG) = 0
		start $ip unproven with check_ms=50; await STARTED of $ip
		$ip on left; $ip answers; has_address(); INTERFACE = "left"
		stop $ip; not $ip on left; $quiet on lo; $quiet on dummy0
		# An address on the configured interface may have been left behind by an earlier
		# daemon.
		take $ip with interface="dummy0"; clean(CONFIG) = 1; $quiet on lo; not $quiet on dummy0

story a local duplicate is removed, until another program has restored it too often
	for ip in 10.0.0.99 fd00::99
		two hosts; take $ip; it is not misplaced; not is_contended(); add $ip to left
		for time in 1..5: soon it is REMOVABLE on left; remove_stray() = 0; not $ip on left; add $ip to left
		soon it is RECURRING on left; is_contended()
		# The address on lo is legitimate, so it does not count as contended.
		ip addr add $ip dev lo; wait 20ms; not is_contended(); ip addr del $ip dev lo
		start $ip; it is not misplaced; stop $ip; remove_stray() = 0; it is not misplaced

story a node's own address is not removed if it is configured as a floating IP by mistake
	two hosts without addresses; add interface up0; add 10.6.0.1 to up0
	take 10.6.0.1; it is SOLE_ADDRESS on up0; remove_stray() = 0; clean(CONFIG) = 0; 10.6.0.1 on up0
	# The configured interface need not have another address.
	take 10.6.0.1 with interface="up0"; it is REMOVABLE on up0; remove_stray() = 0; not 10.6.0.1 on up0

story a non-ARP address stays, and the worst of several duplicates is reported
	two hosts; ip addr add 10.0.0.99/32 dev lo
	take 10.0.0.99; it is NOARP on lo; remove_stray() = 0; 10.0.0.99/32 on lo
	add 10.0.0.99 to left; it is REMOVABLE on left

story a duplicate on another interface is removed when the floating IP starts
	two hosts; add interface up0; add 10.6.0.1 to up0; ip addr add 10.0.0.99/32 dev up0
	start 10.0.0.99; await STARTED of 10.0.0.99; 10.0.0.99 on left; not 10.0.0.99/32 on up0

story a passive remote duplicate is detected, reported once, and cleared when it is gone
	for ip in 10.0.0.99 fd00::99
		two hosts; wait 50ms; start $ip with check_ms=100; await announcement 5 of $ip; not has_rival()
		the other host takes $ip; within 1s has_rival()
		await CONFLICT of $ip; EVENT.text = ("$ip is also claimed on left by " RIGHT_MAC)
		wait 1500ms; has_rival(); no CONFLICT of $ip number 2
		the other host drops $ip; soon not has_rival()
		the other host takes $ip; await CONFLICT of $ip number 2
		stop $ip; not has_rival()

story a daemon adopts the contended addresses of its predecessor (K17)
	two hosts; take 10.0.0.99; not is_contended(); call mark_contended; is_contended()

# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: root
# Floating IPs under a lease, on the real kernel. Only the BPF programs decide whether the lease is
# valid, and no step renews it while waiting. Requires root.
about bpf_datapath
use bpf_datapath

story the lease that the daemon writes decides whether addresses answer (K2)
	a daemon with floating IPs; both are silent
	lease 1; both are answered; ask().lease_valid
	lease 2 is none; both are silent; not ask().lease_valid
	a short lease 3; read_datapath_lease().valid; the short lease is over; both are silent
	lease 3; both are answered # the same lease, renewed
	# An address that is removed from the filter is reachable without a lease.
	call unprotect V4; lease 4 is none; 10.0.0.99 is answered; fd00::99 is silent

story a muted address is not resolved, even with a lease, until it is started or unmuted (K17)
	a daemon with floating IPs; lease 1
	for ip in 10.0.0.99 fd00::99
		# A muted address must stay muted when it is removed from the lease filter.
		$ip is found; mute("$ip") = 0; call unprotect "$ip"
		$ip is not found; $ip is reached
	protect(V4) = 0; 10.0.0.99 is found; fd00::99 is not found
	not is_muted(V4); is_muted(V6)
	call unmute V6; fd00::99 is found
	mute(V6) = 0; call unmute_all; lease 2 is none
	# Without a lease, the IPv4 address is blocked because it is still protected.
	10.0.0.99 is silent; fd00::99 is answered

story no packet is sent from a floating IP without a lease
	# The probes also fill the neighbour caches of both hosts.
	a daemon with floating IPs; probes are answered
	let before = datapath_counter(KERNEL_COUNT_DROPPED_OUT)
	send_out() = 0; datapath_counter(KERNEL_COUNT_DROPPED_OUT) = (before + 4)
	lease 1; send_out() = 4; datapath_counter(KERNEL_COUNT_DROPPED_OUT) = (before + 4)

# Sends a probe with a grant, and sets `leased` to whether the reply reports a valid lease.
define node 1 grants $time
	let token = ask().token; let leased = ask(.token=token, .lease_us=$time, .grant=yes).lease_valid

story two of three votes keep the lease until the daemon ends it (K3, K4)
	a daemon with floating IPs; a short lease 1; node 1 grants LONG_US; leased; datapath_counter(KERNEL_COUNT_GRANT) = 1
	the short lease is over; both are answered; read_datapath_lease().valid; read_datapath_lease().number = 1
	read_datapath_lease().until[1].us >= end; read_datapath_lease().until[1].us <= (now() + LONG_US); read_datapath_lease().until[2].us = 0
	read_datapath_lease().refused_epoch = 0; not refuses()
	lease 2 is none; both are silent
	node 1 grants LONG_US; not leased; datapath_counter(KERNEL_COUNT_LAPSED) = 1; both are silent

story grants expire, and a later grant does not start a new lease
	a daemon with floating IPs; a short lease 1; node 1 grants 600ms
	the short lease is over; while now() < read_datapath_lease().until[1].us: call doze
	both are silent; node 1 grants LONG_US; not leased; both are silent
	lease 2; both are answered # a new lease from the daemon takes effect at once

story a token of an earlier lease is no grant for the current one (K1, L7)
	a daemon with floating IPs; lease 1; node 1 grants LONG_US
	a short lease 2; call ask .token=token .lease_us=LONG_US .grant=yes; datapath_counter(KERNEL_COUNT_LAPSED) = 1
	the short lease is over; both are silent

story a refusal from a newer epoch ends the lease until the daemon has a still newer epoch
	a daemon with floating IPs; lease 1; node 1 grants LONG_US; both are answered
	ask(.excluded=yes).lease_valid # a refusal without a newer epoch is ignored
	# A refusal for the previous incarnation is ignored.
	ask(.excluded=yes, .installed=9, .to_incarnation=KW_INC - 1).lease_valid
	not ask(.excluded=yes, .installed=9).lease_valid; both are silent
	not read_datapath_lease().valid; read_datapath_lease().refused_epoch = 9; read_datapath_lease().refused_by = 1; refuses()
	# A daemon that is unaware of the refusal cannot renew the lease.
	call set_lease_duration 1 (2 * LONG_US); both are silent
	call lease 2 (now() + LONG_US) 10; both are answered; read_datapath_lease().refused_epoch = 0

story the kernel grants leases on behalf of the daemon (K8, K9)
	a daemon; not ask().grant; delegate_grants(5ms, 0).us = 0
	let before = now(); ask().grant; ask().lease_us = 5ms; let after = now()
	# The kernel grants nothing to a node without a delegation, or to a node without a lease.
	not ask_as(2, 0).grant; not ask(.lease_epoch=0).grant
	# The probe's lease epoch (3) is older than the delegation requires (4).
	call delegate_grants 5ms 4; not ask().grant
	let granted = delegate_grants(0, 0).us; granted >= before; granted <= after
	call delegate_grants 5ms 3; ask().grant; not ask(.incarnation=KW_PEER + 1).grant

story a dead daemon's addresses are blocked until its successor has a lease
	a daemon with floating IPs; a short lease 1; call end_agent; call close_local_sockets
	the short lease is over; neither is answered; ask().daemon_gone
	call start_datapath (KW_INC + 1); both are silent; lease 1; both are answered
	call start_datapath (KW_INC + 2); both are silent # a replaced daemon loses its lease immediately

story the daemon's absence is reported per link, because each link has its own socket
	a daemon; call close_socket 1; not ask().daemon_gone; ask_as(1, 1).daemon_gone
	call open_socket 1; not ask_as(1, 1).daemon_gone

story the number of protected addresses is limited
	a daemon; protect_no_ip() = -EAFNOSUPPORT; let i = 0
	while i < KERNEL_ADDRESSES_MAX: protect(many(i)) = 0; let i = (i + 1)
	protect(many(7)) = 0; protect("10.2.0.1") = -ENOSPC
	call unprotect "10.2.0.1"; call unprotect_no_ip # removing an absent entry succeeds
	# Removing one address makes room for another.
	call unprotect many(7); call add_fip "left" V4; 10.0.0.99 is silent
	while i > 0: let i = (i - 1); call unprotect many(i)
	10.0.0.99 is silent; call unprotect V4; 10.0.0.99 is answered
	while i < KERNEL_HINT_WORDS: hint(i) = 0; let i = (i + 1)

# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Two sites A and B, of which one is active, with or without a shared record in etcd
# (docs/design/sites.md). The fixture checks continuously that the two sites never serve at the same
# time. No scenario may leave both sites passive permanently.
about sites

# The site lease lasts 200 ms with etcd. Without etcd there is no site lease.
define sites with leases of $site_lease and $node_lease
	set record.active=NO_SITE
	for site in A B: call boot_site $site $site_lease $node_lease
define new sites: sites with leases of 200ms and 40ms
define A becomes active
	wait 2s; nobody serves; A requests PROMOTE -> ACCEPTED; A serves within 500ms; A serves for 1s
define A is active: new sites; A becomes active
define A is active without etcd: sites with leases of 0 and 40ms; A becomes active

define wait $time: call run $time
define $site is lost: for n in n0 n1: call switch_off $site $n
define $site comes back: for n in n0 n1: call start $site $n
define cut $site from etcd: set cut[$site][n0]=yes cut[$site][n1]=yes
define restore $site to etcd: clear cut[$site]

define $site requests $kind -> $answer: call enter $site REQUEST_SITE_$kind no; $site got $answer
define $site forces $kind -> $answer: call enter $site REQUEST_SITE_$kind yes; $site got $answer
define $from hands over to $to: $from requests DEMOTE -> ACCEPTED; $to serves within 1s

condition $site got $answer: cluster($site).last_answer = REPLY_$answer
condition $site serves: serving() = $site
condition nobody serves: serving() = NO_SITE
define $site serves within $time
	let end = (steps + $time / STEP_US)
	while not $site serves: steps < end; wait 1ms
define $site serves for $time
	let end = (steps + $time / STEP_US)
	while steps < end: $site serves; wait 1ms
# The role as one node of the site sees it.
condition $site is $role [at $n=n0]: look($site,$n).role = SITE_$role
condition $site knows who is active: look($site,n0).known

# ---- with etcd ----

story no site is active initially
	new sites; wait 3s; nobody serves; block_at(A) = GROUP_BLOCK_SITE

define switch there and back
	for from,to in A,B B,A A,B B,A
		$from hands over to $to; $to serves for 1s; $from is PASSIVE
		$from requests DEMOTE -> NOTHING_TO_DO

story a switch
	A is active; switch there and back

story a site is lost, and site.failover is off
	A is active; set apart=yes; A is lost; wait 20s; nobody serves
	B requests PROMOTE -> TARGET_DOWN; B forces PROMOTE -> ACCEPTED; B serves within 1s
	A comes back; B serves for 5s; set apart=no; B serves for 2s; A is PASSIVE

story a failover
	A is active; set apart=yes fails_over=yes; A is lost; B serves within 2s
	A comes back; B serves for 5s

story a site that cannot renew the record stops before another could start, and resumes
	A is active; set fails_over=yes silent=yes down=yes
	A serves for 100ms; nobody serves within 200ms; nobody serves for 3s
	not A knows who is active; role_name(A) = "active"; not B knows who is active
	set down=no; A serves within 100ms # the record has not changed, so there is no wait
	wait 200ms; B knows who is active; A serves for 2s

story a site that reaches neither etcd nor the other site is replaced
	A is active; set apart=yes fails_over=yes; cut A from etcd; B serves within 3s
	set apart=no; restore A to etcd; B serves for 3s; A is PASSIVE

story one node that reaches etcd is enough
	A is active; set fails_over=yes cut[A][n0]=yes; A serves for 3s
	set cut[A][n0]=no cut[A][n1]=yes; A serves for 3s

story a switch succeeds when etcd returns 500 but has applied the write
	A is active; set mute[A]=yes; A hands over to B; B serves for 1s
	set mute[A]=no; B serves for 1s; A is PASSIVE

story etcd is restored from a backup, which says that A is active
	A is active; set backup=record; A hands over to B; B serves for 1s
	set record=backup; B serves for 3s
	set down=yes silent=yes; nobody serves within 1s; wait 1s
	set record=backup down=no; B serves within 2s; B serves for 1s # both sites have kept their state

story a switch is undone when the other site is lost before it has all data
	A is active; set incomplete=yes; wait 1s
	A requests DEMOTE -> ACCEPTED; nobody serves within 1s
	B is lost; A serves within 12s; A serves for 1s
	cluster(A).last[EVENT_SITE_SWITCH_ABORTED].arg[0] = SITE_UNDO_AWAY

# The member's site lease is still valid during the handover, so the member tries to renew it.
story a member that misses the handover of the active role does not disturb it
	sites with leases of 200ms and 400ms; A becomes active; set incomplete=yes; wait 200ms
	A requests DEMOTE -> ACCEPTED; nobody serves within 1s; wait 200ms
	set cluster(A).lose[n0][n1]=yes incomplete=no; B serves within 200ms
	wait 200ms; A is LEAVING at n1
	set cluster(A).lose[n0][n1]=no; B serves for 1s; A is PASSIVE at n1

story a role that was never handed over is regained at once, even without etcd
	A is active; set incomplete=yes; wait 200ms
	A requests DEMOTE -> ACCEPTED; nobody serves within 1s
	set cut[A][n0]=yes; wait 1s; A requests PROMOTE -> ACCEPTED; A serves within 200ms
	set incomplete=no; A serves for 1s; restore A to etcd; A serves for 1s

story the role returns if the other site is lost just after the handover
	A is active; cut B from etcd; A requests DEMOTE -> ACCEPTED; wait 1s; A is PASSIVE
	# After the restart, site A no longer knows who requested the handover.
	B is lost; A is lost; A comes back
	wait 55s; nobody serves; A serves within 10s
	B comes back; restore B to etcd; A serves for 2s

story only the first of two sites that are promoted in succession becomes active
	new sites; wait 2s; set apart=yes; A requests PROMOTE -> ACCEPTED; A serves within 500ms
	B requests PROMOTE -> TARGET_UP; B is PASSIVE; A serves for 1s

story the lease holder rewrites an edited record, and until then the other site waits
	A is active
	set record.site.term=0 record.site.revision=(record.site.revision + 1) record.active=NO_SITE
	cut A from etcd; set silent=yes; wait 50ms
	not B knows who is active; B requests PROMOTE -> NOT_READY; A serves
	restore A to etcd; A serves for 1s; record.active = A; B knows who is active

story a cloned active cluster does not serve, and is reported
	A is active; call boot_site COPY 200ms 40ms
	for n in n0 n1: set cluster(COPY).disk[$n]=cluster(A).disk[$n] cluster(COPY).on_disk[$n]=yes
	COPY comes back; let told = no; let last = (steps + 3000)
	while steps < last: wait 1ms; A serves; let told = (told || look(COPY,n0).renewed_by_other)
	told; not COPY knows who is active
	A hands over to B; B serves for 1s

story a demotion is refused while an absent node cannot be confirmed down
	new sites; set cluster(A).config.takeover=TAKEOVER_FENCE; A comes back; wait 2s
	A requests PROMOTE -> ACCEPTED; A serves within 1s
	call switch_off A n1; wait 1s; A requests DEMOTE -> NOT_CONFIRMED_DOWN; A serves for 1s

story a correctly signed record with an implausible term is rewritten
	A is active; set record.site.term=(UINT32_MAX / 2) record.site.held=yes record.active=B
	set record.site.revision=(record.site.revision + 1)
	A serves for 1s; record.site.term < 10; record.active = A
	A hands over to B

# The sites can use different etcd clusters by mistake, or during a configuration change. No node
# then renews the record that B reads.
story site B learns that A is active even if A is configured with a different etcd
	A is active; set fails_over=yes second.active=NO_SITE strays=(A + 1); A serves for 5s
	set strays=0; wait 1s; A serves within 1s

# ---- the peer-site lease, while etcd does not answer (rule Z12) ----

story the active site continues on the peer-site lease, and no switch is possible
	A is active; set down=yes fails_over=yes; A serves for 5s
	look(A,n0).by_peer_lease; B knows who is active
	cluster(A).last[EVENT_SITE_PEER_LEASE].id = EVENT_SITE_PEER_LEASE
	A requests PROMOTE -> NOTHING_TO_DO; A requests DEMOTE -> NOT_READY
	B forces PROMOTE -> NOT_READY
	set down=no; A serves for 2s; not look(A,n0).by_peer_lease; A hands over to B

story a site stops without the peer-site lease and resumes with it, unless it restarted
	A is active; set down=yes; A serves for 1s
	set apart=yes; nobody serves within 400ms; wait 11s; A requests PROMOTE -> NOT_READY
	set apart=no; A serves within 1s
	A is lost; wait 200ms; A comes back; wait 3s; nobody serves
	A requests PROMOTE -> ACCEPTED; A serves within 1s; A serves for 1s

story the peer-site lease holds when only B reaches etcd and its nodes restart
	A is active; set fails_over=yes; cut A from etcd; A serves for 5s
	call switch_off B n1; A serves for 1s; call start B n1; A serves for 1s
	for after in 0..175ms/25ms
		B is lost; wait ($after / 4); set apart=($after % 50ms == 0); B comes back
		call enter B REQUEST_SITE_PROMOTE yes; wait 200ms; set apart=no; wait 1s
	set apart=yes; B serves within 3s
	restore A to etcd; set apart=no; B serves for 2s

story a member of B that has not yet learned of its activation does not revive A
	A is active; set fails_over=yes silent=yes; cut A from etcd; nobody serves within 400ms
	while B is PASSIVE: set cluster(B).lose[n0][n1]=(steps / 20 % 2 == 0); wait 1ms
	set silent=no through=(n1 + 1); B is PASSIVE at n1
	B serves within 40ms; B is PASSIVE at n1; B serves for 1s

condition the site lease of A lasts 100 to 150 ms
	look(A,n0).left_us >= 100ms and look(A,n0).left_us <= 150ms

story a peer-site lease counts from the request, minus the time that groups outlive a daemon
	A is active; set silent=yes down=yes; wait 100ms; let asked = cluster(A).now.us; wait 50ms
	call grant_site_lease 10s asked; the site lease of A lasts 100 to 150 ms
	call grant_site_lease 200ms cluster(A).now.us; the site lease of A lasts 100 to 150 ms
	nobody serves within 200ms

# ---- without etcd ----

story a switch without etcd
	A is active without etcd; switch there and back

story without etcd, only an administrator can declare a site lost
	A is active without etcd; set fails_over=yes; B forces PROMOTE -> TARGET_UP
	set apart=yes; A is lost; wait 15s; nobody serves
	B forces PROMOTE -> ACCEPTED; B serves within 1s
	set apart=no; A comes back; B serves for 5s; A is PASSIVE

story an implausibly high term is rejected, because it would block all later switches
	A is active without etcd; set lie[B]=(UINT32_MAX / 2); A serves for 1s
	look(A,n0).term_rejected; look(A,n0).term < 10
	set lie[B]=0; wait 1s; not look(A,n0).term_rejected
	A hands over to B; B serves for 1s; look(B,n0).term < 10

story pairing the sites again resets their terms
	A is active without etcd; for from,to in A,B B,A A,B B,A: $from hands over to $to
	set apart=yes; look(A,n0).term > 4; look(B,n0).term > 4
	for site in A B: call pair $site no
	A serves for 90s; look(A,n1).term = 1; look(B,n1).term = 0
	for site in A B: call pair $site yes
	set apart=no; A serves for 1s

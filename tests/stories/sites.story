# SPDX-License-Identifier: GPL-3.0-or-later
# Two sites A and B of which one is active, with a record in etcd between them or without one
# (docs/sites.md): never do both serve, which is looked at all the time, and never none for good.
about sites

# A site's lease lasts 200 ms with etcd, and there is none without.
define sites with leases of $site_lease and $node_lease
	set record.active=NO_SITE
	for site in A B: call boot_site $site $site_lease $node_lease
define new sites: sites with leases of 200ms and 40ms
define A becomes active
	wait 2s; nobody serves; A orders PROMOTE -> ACCEPTED; A serves within 500ms; A serves for 1s
define A is active: new sites; A becomes active
define A is active without etcd: sites with leases of 0 and 40ms; A becomes active

define wait $time: call run $time
define $site is lost: for n in n0 n1: call switch_off $site $n
define $site comes back: for n in n0 n1: call start $site $n
define cut $site from etcd: set cut[$site][n0]=yes cut[$site][n1]=yes
define mend $site to etcd: clear cut[$site]

define $site orders $kind -> $answer: call enter $site REQUEST_SITE_$kind no; $site got $answer
define $site forces $kind -> $answer: call enter $site REQUEST_SITE_$kind yes; $site got $answer
define $from hands over to $to: $from orders DEMOTE -> ACCEPTED; $to serves within 1s

condition $site got $answer: cluster($site).last_answer = REPLY_$answer
condition $site serves: serving() = $site
condition nobody serves: serving() = NO_SITE
define $site serves within $time
	let end = (steps + $time / STEP_US)
	while not $site serves: steps < end; wait 1ms
define $site serves for $time
	let end = (steps + $time / STEP_US)
	while steps < end: $site serves; wait 1ms
# As one of its nodes sees it.
condition $site is $role [at $n=n0]: look($site,$n).role = SITE_$role
condition $site knows who is active: look($site,n0).known

# ---- with etcd ----

story nobody is active at first
	new sites; wait 3s; nobody serves; block_at(A) = GROUP_BLOCK_SITE

define switch there and back
	for from,to in A,B B,A A,B B,A
		$from hands over to $to; $to serves for 1s; $from is PASSIVE
		$from orders DEMOTE -> NOTHING_TO_DO

story a switch
	A is active; switch there and back

story a site is lost, and site.failover is off
	A is active; set apart=yes; A is lost; wait 20s; nobody serves
	B orders PROMOTE -> TARGET_DOWN; B forces PROMOTE -> ACCEPTED; B serves within 1s
	A comes back; B serves for 5s; set apart=no; B serves for 2s; A is PASSIVE

story a failover
	A is active; set apart=yes fails_over=yes; A is lost; B serves within 2s
	A comes back; B serves for 5s

story the record is not renewed: the site stops before another one could begin, and begins again
	A is active; set fails_over=yes silent=yes down=yes
	A serves for 100ms; nobody serves within 200ms; nobody serves for 3s
	not A knows who is active; role_name(A) = "active"; not B knows who is active
	set down=no; A serves within 100ms # nobody has written since: there is nothing to wait for
	wait 200ms; B knows who is active; A serves for 2s

story a site is cut off from all
	A is active; set apart=yes fails_over=yes; cut A from etcd; B serves within 3s
	set apart=no; mend A to etcd; B serves for 3s; A is PASSIVE

story one node that reaches etcd is enough
	A is active; set fails_over=yes cut[A][n0]=yes; A serves for 3s
	set cut[A][n0]=no cut[A][n1]=yes; A serves for 3s

story etcd says 500 and has done it all the same
	A is active; set mute[A]=yes; A hands over to B; B serves for 1s
	set mute[A]=no; B serves for 1s; A is PASSIVE

story etcd is restored from a backup, which says that A is active
	A is active; set backup=record; A hands over to B; B serves for 1s
	set record=backup; B serves for 3s
	set down=yes silent=yes; nobody serves within 1s; wait 1s
	set record=backup down=no; B serves within 2s; B serves for 1s # both remember

story a switch is undone when the other site is lost before it has all data
	A is active; set incomplete=yes; wait 1s
	A orders DEMOTE -> ACCEPTED; nobody serves within 1s
	B is lost; A serves within 12s; A serves for 1s
	cluster(A).last[EVENT_SITE_UNDONE].arg[0] = SITE_UNDO_AWAY

# Meanwhile its right goes on, and seems to need another renewal.
story a member does not hear that its site has given the role away
	sites with leases of 200ms and 400ms; A becomes active; set incomplete=yes; wait 200ms
	A orders DEMOTE -> ACCEPTED; nobody serves within 1s; wait 200ms
	set cluster(A).lose[n0][n1]=yes incomplete=no; B serves within 200ms
	wait 200ms; A is LEAVING at n1
	set cluster(A).lose[n0][n1]=no; B serves for 1s; A is PASSIVE at n1

story what was never given away is back at once, whether etcd answers who decides or not
	A is active; set incomplete=yes; wait 200ms
	A orders DEMOTE -> ACCEPTED; nobody serves within 1s
	set cut[A][n0]=yes; wait 1s; A orders PROMOTE -> ACCEPTED; A serves within 200ms
	set incomplete=no; A serves for 1s; mend A to etcd; A serves for 1s

story the other site is lost just when it was given the role
	A is active; cut B from etcd; A orders DEMOTE -> ACCEPTED; wait 1s; A is PASSIVE
	B is lost; A is lost; A comes back # nor does anybody remember who gave it
	wait 55s; nobody serves; A serves within 10s
	B comes back; mend B to etcd; A serves for 2s

story both sites are told to be active, one right after the other
	new sites; wait 2s; set apart=yes; A orders PROMOTE -> ACCEPTED; A serves within 500ms
	B orders PROMOTE -> TARGET_UP; B is PASSIVE; A serves for 1s

story an edited record is written anew by who has the right; until then nobody else knows anything
	A is active
	set record.site.term=0 record.site.revision=(record.site.revision + 1) record.active=NO_SITE
	cut A from etcd; set silent=yes; wait 50ms
	not B knows who is active; B orders PROMOTE -> NOT_READY; A serves
	mend A to etcd; A serves for 1s; record.active = A; B knows who is active

story somebody has started a copy of the active cluster elsewhere, and an operator is told
	A is active; call boot_site COPY 200ms 40ms
	for n in n0 n1: set cluster(COPY).disk[$n]=cluster(A).disk[$n] cluster(COPY).on_disk[$n]=yes
	COPY comes back; let told = no; let last = (steps + 3000)
	while steps < last: wait 1ms; A serves; let told = (told || look(COPY,n0).renewed_by_other)
	told; not COPY knows who is active
	A hands over to B; B serves for 1s

story what stops could start nowhere: a node is away, and no device can show that it is off
	new sites; set cluster(A).config.takeover=TAKEOVER_FENCE; A comes back; wait 2s
	A orders PROMOTE -> ACCEPTED; A serves within 1s
	call switch_off A n1; wait 1s; A orders DEMOTE -> NOT_CONFIRMED_DOWN; A serves for 1s

story a record with a wrong number, which the other site can seal too, is written anew
	A is active; set record.site.term=(UINT32_MAX / 2) record.site.held=yes record.active=B
	set record.site.revision=(record.site.revision + 1)
	A serves for 1s; record.site.term < 10; record.active = A
	A hands over to B

# By mistake, or before the configuration of B does. Nobody renews the record that B reads.
story the configuration of A names another etcd, which works: B hears who is active
	A is active; set fails_over=yes second.active=NO_SITE strays=(A + 1); A serves for 5s
	set strays=0; wait 1s; A serves within 1s

# ---- while etcd does not answer, by the word of the other site (rule Z12) ----

story it goes on by the word of the other site, and nothing is switched
	A is active; set down=yes fails_over=yes; A serves for 5s
	look(A,n0).by_peer_lease; B knows who is active
	cluster(A).last[EVENT_SITE_BY_WORD].id = EVENT_SITE_BY_WORD
	A orders PROMOTE -> NOTHING_TO_DO; A orders DEMOTE -> NOT_READY
	B forces PROMOTE -> NOT_READY
	set down=no; A serves for 2s; not look(A,n0).by_peer_lease; A hands over to B

story without that word it stops, and serves again with it; a new life needs somebody who says so
	A is active; set down=yes; A serves for 1s
	set apart=yes; nobody serves within 400ms; wait 11s; A orders PROMOTE -> NOT_READY
	set apart=no; A serves within 1s
	A is lost; wait 200ms; A comes back; wait 3s; nobody serves
	A orders PROMOTE -> ACCEPTED; A serves within 1s; A serves for 1s

story etcd answers B alone, whose nodes fail one by one and all at once: their word stays true
	A is active; set fails_over=yes; cut A from etcd; A serves for 5s
	call switch_off B n1; A serves for 1s; call start B n1; A serves for 1s
	for after in 0..175ms/25ms
		B is lost; wait ($after / 4); set apart=($after % 50ms == 0); B comes back
		call enter B REQUEST_SITE_PROMOTE yes; wait 200ms; set apart=no; wait 1s
	set apart=yes; B serves within 3s
	mend A to etcd; set apart=no; B serves for 2s

story B begins to be active, and just then a member of it that has not heard of that is asked
	A is active; set fails_over=yes silent=yes; cut A from etcd; nobody serves within 400ms
	while B is PASSIVE: set cluster(B).lose[n0][n1]=(steps / 20 % 2 == 0); wait 1ms
	set silent=no through=(n1 + 1); B is PASSIVE at n1
	B serves within 40ms; B is PASSIVE at n1; B serves for 1s

condition the right of A lasts 100 to 150 ms
	look(A,n0).left_us >= 100ms and look(A,n0).left_us <= 150ms

story a word counts from when it was asked for, less what goes on here without an agent
	A is active; set silent=yes down=yes; wait 100ms; let asked = cluster(A).now.us; wait 50ms
	call pledge 10s asked; the right of A lasts 100 to 150 ms
	call pledge 200ms cluster(A).now.us; the right of A lasts 100 to 150 ms
	nobody serves within 200ms

# ---- without etcd ----

story a switch without etcd
	A is active without etcd; switch there and back

story only a person can know that a site is lost
	A is active without etcd; set fails_over=yes; B forces PROMOTE -> TARGET_UP
	set apart=yes; A is lost; wait 15s; nobody serves
	B forces PROMOTE -> ACCEPTED; B serves within 1s
	set apart=no; A comes back; B serves for 5s; A is PASSIVE

story one wrong number would end all switches, since they only grow: it is not taken
	A is active without etcd; set lie[B]=(UINT32_MAX / 2); A serves for 1s
	look(A,n0).term_rejected; look(A,n0).term < 10
	set lie[B]=0; wait 1s; not look(A,n0).term_rejected
	A hands over to B; B serves for 1s; look(B,n0).term < 10

story who is paired anew begins afresh
	A is active without etcd; for from,to in A,B B,A A,B B,A: $from hands over to $to
	set apart=yes; look(A,n0).term > 4; look(B,n0).term > 4
	for site in A B: call pair $site no
	A serves for 90s; look(A,n1).term = 1; look(B,n1).term = 0
	for site in A B: call pair $site yes
	set apart=no; A serves for 1s

# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# What a kernel grants in the name of its agent (docs/kernel.md, rules K8 to K10).
use kernels

condition the kernel of $n grants nothing to $peer
	kernels().node[$n].peer[$peer].grant_incarnation = 0

define the kernel of n1 keeps the lease of n0
	during 1500ms n0 holds the group
	# it counts as failed, and grants still: nobody else could have a lease
	during 1500ms n0 holds the group; n0 takes n1 for UNREACHABLE
	thaw n1; wait 500ms; during 500ms n0 holds the group; n0 takes n1 for MEMBER

story one of three is down and then one stalls: the third one keeps its lease
	3 nodes that may stall for 2s; wait 300ms; isolate n2; wait 300ms; freeze n1
	the kernel of n1 keeps the lease of n0

story one of three stalls and then one is down: the third one keeps its lease
	3 nodes that may stall for 2s; freeze n1; wait 300ms; isolate n2; wait 0
	the kernel of n1 keeps the lease of n0

story without a kernel path at the stalled one the lease is over as ever
	cluster of 3; call add_kernels; the kernel of n1 answers nothing
	for n,path in n0,yes n1,no n2,yes: configure kernel=$path stall_timeout_us=2s; boot $n
	within 5s g0 on n0; wait 300ms
	isolate n2; wait 300ms; n0 holds the group
	freeze n1; wait 60ms; not n0 holds the group

story a kernel may grant to the other members, and to one that was excluded only for new leases
	3 nodes that may stall for 2s; let before = delegation(n1).number; let life = n2.incarnation
	delegation(n1).incarnation[n0] = n0.incarnation; delegation(n1).incarnation[n2] = life
	delegation(n1).incarnation[n1] = 0; delegation(n1).lease_us = 40ms
	isolate n0; wait 200ms; delegation(n1).number > before
	delegation(n1).incarnation[n0] = 0; the kernel of n1 grants nothing to n0
	delegation(n1).incarnation[n2] = life
	reconnect n0; wait 1s; delegation(n1).incarnation[n0] = n0.incarnation
	let excluded = delegation(n1).excluded[n0]; excluded > 0; excluded < n1.view.epoch
	kernels().node[n1].peer[n0].grant_excluded = excluded

# ---- frozen between any two actions ----

define freeze $n after $count actions: set budget[$n]=$count

# Beats between n2, which has the group, and the others are lost, probes are not: its kernel path
# shows a healthy agent, and the others make a view without it. `heard`: n1 hears it all the while,
# and yet its view is without it. `unasked`: their probes are lost, so that it is not refused.
# Each step and probe of the world checks that nobody else holds the group while the lease of n2
# goes on by what the frozen one's kernel grants.
story there are never two owners, wherever an agent is frozen while the owner is excluded
	for n in n0 n1: for heard in no yes: for unasked in no yes
		let count = 0
		while count < 60
			cluster of 3; give g0 nodes=[n2,n1,n0]
			boot with kernels and a stall timeout of 10s; wait 3s; g0 on n2
			for other in n0 n1: lose beats from $other to n2
			lose beats from n2 to n0; if not $heard: lose beats from n2 to n1
			for other in n0 n1: set kernels().lose_probes[$other][n2]=$unasked
			wait 25ms; freeze $n after count actions; wait 300ms; frozen[$n]
			thaw $n; wait 1s; g0 on n0 or g0 on n1
			let count = (count + 1)

story the new owner may be frozen anywhere while it takes over, loses, or joins
	for count in 0..59
		3 nodes that may stall for 100ms
		isolate n0; freeze n1 after $count actions; wait 300ms
		reconnect n0; wait 300ms
		thaw n1; wait 2s; not g0 nowhere

# ---- taking back (K9) ----

story nothing is proven before the kernel has let go, by the node itself (Q1) or to others (L4)
	for n in n1 n2
		3 nodes that may stall for 10s; the kernel of $n is slow to take back
		isolate n0; wait 500ms; n1.view.members = {n1,n2}
		no event PROOF; g0 nowhere; $n.n0.down_confirmation = DOWN_UNCONFIRMED
		# the newest grant in its name was made right now, says the kernel
		set taken_back[$n].revoked.granted_at[n0]=now; the kernel of $n has taken back
		wait 42ms; no event PROOF; within 20ms g0 on n1

story only the answer to the delegation that left a node out, or to a later one, counts
	3 nodes that may stall for 10s; let old = delegation(n1).number
	the kernel of n1 is slow to take back; isolate n0; wait 300ms
	let unknown = (delegation(n1).number + 1)
	n1 gets DELEGATION_REVOKED number=old; n1 gets DELEGATION_REVOKED number=unknown; wait 300ms; g0 nowhere
	the kernel of n1 has taken back; within 10ms g0 on n1

story what others prove, that it was fenced or has left, waits for the kernel too, and no longer
	3 nodes that may stall for 10s; let life = n0.incarnation
	for n in n1 n2: the kernel of $n is slow to take back
	isolate n0; wait 300ms
	n1 gets FENCED node=n0 incarnation=life; wait 300ms; g0 nowhere
	the kernel of n1 has taken back; wait 0; g0 on n1

story others are told soon that the kernel has let go, not just by the next beat
	3 nodes that may stall for 10s; the kernel of n2 is slow to take back
	isolate n0; wait 500ms
	wait for a beat of n2 in steps of 100us; wait 2ms; g0 nowhere
	the kernel of n2 has taken back; within 2ms g0 on n1

story a new agent has the maps of the former one, and takes all back before anything (K10, L5)
	3 nodes that may stall for 10s; kill n1; the kernel of n1 finds no agent
	kernels().node[n1].peer[n0].grant_incarnation != 0
	wait 10ms; boot n1; not n1 is leased
	delegation(n1).incarnation[n0] = 0; the kernel of n1 grants nothing to n0
	# the others take back what they let be granted to the former one
	wait 15ms
	delegation(n0).incarnation[n1] = 0; delegation(n0).incarnation[n2] = n2.incarnation
	wait 1s; n0 holds the group; n0.n1.kernel_known
	delegation(n1).incarnation[n0] = n0.incarnation
	delegation(n0).incarnation[n1] = n1.incarnation

# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Lease grants that a kernel makes on behalf of its daemon (docs/design/kernel.md, rules K8 to K10).
use bpf_cluster

condition the kernel of $n grants nothing to $peer
	kernels().node[$n].peer[$peer].grant_incarnation = 0

define the kernel of n1 keeps the lease of n0
	during 1500ms n0 holds the group
	# n1 counts as failed, but its kernel keeps granting, because no other node could get a
	# lease.
	during 1500ms n0 holds the group; n0 takes n1 for UNREACHABLE
	thaw n1; wait 500ms; during 500ms n0 holds the group; n0 takes n1 for MEMBER

story the third node keeps its lease when one node is down and then another stalls
	3 nodes that may stall for 2s; wait 300ms; isolate n2; wait 300ms; freeze n1
	the kernel of n1 keeps the lease of n0

story the third node keeps its lease when one node stalls and then another is down
	3 nodes that may stall for 2s; freeze n1; wait 300ms; isolate n2; wait 0
	the kernel of n1 keeps the lease of n0

story the lease expires as usual if the stalled node has no BPF datapath
	cluster of 3; call add_kernels; the kernel of n1 answers nothing
	for n,path in n0,yes n1,no n2,yes: configure kernel=$path stall_timeout_us=2s; boot $n
	within 5s g0 on n0; wait 300ms
	isolate n2; wait 300ms; n0 holds the group
	freeze n1; wait 60ms; not n0 holds the group

story a kernel may grant to other members, but only new leases to a once excluded node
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

# Heartbeats between the owner n2 and the other nodes are lost, but probes are not. The kernel of n2
# therefore reports a healthy daemon, and the others form a view without n2. With `heard`, n1 keeps
# receiving n2's heartbeats but still excludes it from the view. With `unasked`, the others' probes
# are lost, so n2 receives no refusal. After each step and probe, the fixture checks that no other
# node holds the group while the frozen node's kernel keeps the lease of n2 alive.
story there are never two owners, wherever a daemon freezes while the owner is excluded
	for n in n0 n1: for heard in no yes: for unasked in no yes
		let count = 0
		while count < 60
			cluster of 3; give g0 nodes=[n2,n1,n0]
			boot with kernels and a stall timeout of 10s; wait 300ms; g0 on n2
			for other in n0 n1: drop heartbeats from $other to n2
			drop heartbeats from n2 to n0; if not $heard: drop heartbeats from n2 to n1
			for other in n0 n1: set kernels().lose_probes[$other][n2]=$unasked
			wait 25ms; freeze $n after count actions; wait 300ms; frozen[$n]
			thaw $n; wait 500ms; g0 on n0 or g0 on n1
			let count = (count + 1)

story the new owner may freeze at any point while it takes over, loses or joins
	for count in 0..59
		3 nodes that may stall for 100ms
		isolate n0; freeze n1 after $count actions; wait 300ms
		reconnect n0; wait 300ms
		thaw n1; wait 1s; not g0 nowhere

# ---- revocation (K9) ----

story no down confirmation before the kernel has revoked, locally (Q1) or to peers (L4)
	for n in n1 n2
		3 nodes that may stall for 10s; the kernel of $n is slow to revoke
		isolate n0; wait 500ms; n1.view.members = {n1,n2}
		no event TAKEOVER_SAFE; g0 nowhere; $n.n0.down_confirmation = DOWN_UNCONFIRMED
		# The kernel reports that it made its latest grant just now.
		set taken_back[$n].revoked.granted_at[n0]=now; the kernel of $n has revoked
		wait 42ms; no event TAKEOVER_SAFE; within 20ms g0 on n1

story only a reply to the delegation that dropped a node, or to a later one, counts
	3 nodes that may stall for 10s; let old = delegation(n1).number
	the kernel of n1 is slow to revoke; isolate n0; wait 300ms
	let unknown = (delegation(n1).number + 1)
	n1 gets DELEGATION_REVOKED number=old; n1 gets DELEGATION_REVOKED number=unknown; wait 300ms; g0 nowhere
	the kernel of n1 has revoked; within 10ms g0 on n1

story a fencing confirmation also waits for the kernel's revocation, but no longer
	3 nodes that may stall for 10s; let life = n0.incarnation
	for n in n1 n2: the kernel of $n is slow to revoke
	isolate n0; wait 300ms
	n1 gets FENCED node=n0 incarnation=life; wait 300ms; g0 nowhere
	the kernel of n1 has revoked; wait 0; g0 on n1

story peers learn of a revocation before the next regular heartbeat
	3 nodes that may stall for 10s; the kernel of n2 is slow to revoke
	isolate n0; wait 500ms
	wait for a heartbeat of n2 in steps of 100us; wait 2ms; g0 nowhere
	the kernel of n2 has revoked; within 2ms g0 on n1

story a new daemon inherits the BPF maps and first revokes all delegations (K10, L5)
	3 nodes that may stall for 10s; kill n1; the kernel of n1 finds no daemon
	kernels().node[n1].peer[n0].grant_incarnation != 0
	wait 10ms; boot n1; not n1 is leased
	delegation(n1).incarnation[n0] = 0; the kernel of n1 grants nothing to n0
	# The other nodes revoke their delegations for the previous incarnation.
	wait 15ms
	delegation(n0).incarnation[n1] = 0; delegation(n0).incarnation[n2] = n2.incarnation
	wait 1s; n0 holds the group; n0.n1.kernel_known
	delegation(n1).incarnation[n0] = n0.incarnation
	delegation(n0).incarnation[n1] = n1.incarnation

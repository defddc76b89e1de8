# SPDX-License-Identifier: GPL-3.0-or-later
# The configurations that the core accepts, and the allowed transitions between them (rules C4, J1,
# J2, J4, J8). reconfigure.story covers how a cluster applies an accepted configuration.
include tests/stories/configurations.h

condition no core starts with it: as_first() = -EINVAL
define the core rejects $settings...: cluster of 3; configure $settings; no core starts with it

story invalid configurations are rejected
	the core rejects n_nodes=0; the core rejects n_nodes=(NODES_MAX + 1); the core rejects self=n3
	the core rejects n0.votes=0 n1.votes=0 n2.votes=0
	the core rejects timeout_us=(3 * config.interval_us - 1)
	the core rejects lease_us=(config.timeout_us - 1); the core rejects flap_limit=9
	the core rejects n_groups=(GROUPS_MAX + 1); the core rejects n_exclusions=(EXCLUSIONS_MAX + 1)
	the core rejects g0.start_after=[g1]; the core rejects g0.n_stop_after=(GROUP_WAITS_MAX + 1)
	the core rejects g0.nodes[1]=n3; the core rejects r1.group=g1; the core rejects r1.deps=[r1]
	the core rejects r1.stop_final=FINAL_ACTION_COUNT_

story the limits of the stall timeout
	cluster of 2; configure stall_timeout_us=config.timeout_us; as_first() = 0
	configure stall_timeout_us=(config.timeout_us - 1); no core starts with it
	configure stall_timeout_us=(UINT64_MAX / 4); no core starts with it

story a volume is rejected together with an arbiter, or with a replica on an unknown node
	cluster of 2; configure r0.address=no n_volumes=1; give v0 name="db" replica_nodes={n0,n1} id=1
	configure arbiter=yes; no core starts with it
	configure arbiter=no v0.replica_nodes={n2}; no core starts with it

story paths are known once both of their ends are reachable
	cluster of 3; n0.r0 = RESOURCE_OFFLINE; paths(n1,n2) = 0
	within 500ms g0 on n0; wait 100ms; paths(n0,n1) = 1; paths(n1,n2) = 1

story a small cluster reads each heartbeat on arrival, even when idle
	cluster of 3; within 500ms g0 on n0; wait 2s; not is_calm()

story a large cluster counts as quiescent until its first view
	for count,calm in 8,no 9,yes
		cluster of 3; configure n_nodes=$count; for n in n3..n8: give $n name="$n" votes=1
		boot n0; wait 500ms; is_calm() = $calm

story nodes are persisted by name in records and as owner, target or origin (P5)
	cluster of 3; within 500ms g0 on n0; wait 200ms; disk[n0].desired_groups[g0].owner = n0
	for s in target=n1 request.incarnation=7 request.number=8 request.node=n0
		set disk[n0].desired_groups[g0].$s
	for s in version.epoch=1 version.counter=1 incarnation=5: set disk[n0].desired_nodes[n0].$s
	configure n0.name="n2" n1.name="new" n2.name="n0"; boot n0
	n0.g0.desired.owner = n2; n0.g0.desired.request.node = n2
	n0.g0.desired.target = nobody # the node was removed
	call write_state; next[n0].desired_nodes[n2].incarnation = 5; next[n0].node_names[n2] = "n0"

# From here on, `configure` edits the next configuration of n0.
define started: boot all; wait 2s; configure self=n0
define three nodes run
	cluster of 3; configure config_hash=0x100 objects_hash=0x100 r0.name="r0" r1.name="r1"
	started; g0 on n0
define $setting yields $error
	three nodes run; configure $setting; as_next() = -$error; wait 1s; g0 on n0

story an invalid transition is rejected, and the core keeps running
	n1.votes=3 yields EINVAL; n2.name="other" yields EINVAL; n2.hosts=no yields EINVAL
	n_nodes=2 yields EINVAL; self=n1 yields EINVAL; timeout_us=config.interval_us yields EINVAL
	# These changes are valid, but the other nodes have not agreed to them.
	n1.votes=2 yields EBUSY; takeover=TAKEOVER_FENCE yields EBUSY

define the votes are $votes...
	configure n_nodes=0
	for v in $votes
		configure nodes[config.n_nodes].votes=$v nodes[config.n_nodes].hosts=yes
		configure n_nodes=(config.n_nodes + 1)
define of $count nodes votes $now... before $next... give $result
	cluster of $count; the votes are $now; started; the votes are $next; check_member_change() = $result

story allowed vote changes while groups run (J1, J2)
	of 3 nodes votes 1 1 1 before 1 1 1 give 0
	of 3 nodes votes 1 1 1 before 1 1 1 1 give 1
	of 3 nodes votes 1 1 1 before 1 1 1 0 give 1
	# An old majority (2 of 3 votes) and a new one (3 of 5) need not overlap.
	of 3 nodes votes 1 1 1 before 1 1 1 2 give -EINVAL
	of 2 nodes votes 1 1 before 1 1 1 give 1
	of 3 nodes votes 1 1 1 before 2 1 1 give 1
	of 3 nodes votes 1 1 1 before 1 1 0 give 1
	of 3 nodes votes 1 1 1 before 2 2 1 give -EINVAL
	of 3 nodes votes 1 1 1 before 0 1 2 give -EINVAL
	# The first node was a majority by itself, so its old lease would never expire.
	of 3 nodes votes 3 1 1 before 3 1 2 give -EINVAL
	of 3 nodes votes 3 1 1 before 3 1 0 give 1
	of 3 nodes votes 1 1 1 before 1 1 give -EINVAL

# Only the daemon, not the core, knows the identity of the disk.
story a membership change must keep the quorum disk (J4)
	cluster of 2; configure disk_timeout_us=100ms stall_timeout_us=100ms; started
	configure takeover=TAKEOVER_FENCE; check_member_change() = 1
	configure takeover=TAKEOVER_LEASE; the votes are 1 1 1; check_member_change() = 1
	configure disk_timeout_us=0; check_member_change() = -EINVAL

story only a node known to run nothing is removed, and two nodes must remain (J8)
	three nodes run; configure config_hash=0x200 n2.removed=yes
	no core starts with it # a removed node must not have a vote
	configure n2.votes=0; check_member_change() = -EADDRINUSE
	power off n2; wait 5s; check_member_change() = 1
	give n1 removed=yes votes=0; check_member_change() = -EINVAL
	configure self=n1; no core starts with it # a removed node cannot run the configuration

story a node gets a new name only while it is known to be off (J10)
	three nodes run; power off n2; wait 5s; configure self=n0 config_hash=0x200 n2.name="new"
	check_member_change() = -EINVAL # an expired lease is not enough
	three nodes run; n2 leaves; wait 2s; power off n2; wait 2s
	configure self=n0 config_hash=0x200 n2.name="new"; check_member_change() = 1
	configure n2.votes=0; check_member_change() = -EINVAL
	configure n2.votes=1 n1.name="other"; check_member_change() = -EINVAL

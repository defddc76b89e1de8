# SPDX-License-Identifier: GPL-3.0-or-later
# State loss: nodes whose disk was replaced or restored from an old backup (rules P6, P7).
include tests/stories/state_loss.h

define $count nodes have settled
	cluster of $count; boot all; within 5s g0 on n0; wait 1s; clear events
condition all are in: each n in all: $n.view.members = all_nodes() and not disk[$n].lost_state
define switch off $nodes...: power off $nodes; wait 300ms
define restart $n: switch off $n; boot $n; within 2s all are in
define wipe $n: set on_disk[$n]=no
define replace the disk of $n: switch off $n; wipe $n; boot $n

story any node with a new disk, even the coordinator, rejoins above all its earlier promises
	for n in n0..n2
		# The restart gives the node an incarnation number that differs from its first one.
		3 nodes have settled; restart $n
		let life = $n.incarnation; let reserve = disk[$n].epoch_reserve; no event STATE_LOST
		replace the disk of $n; within 2s all are in
		$n.incarnation > life; disk[$n].epoch_reserve > reserve
		event STATE_LOST once; last STATE_LOST has arg[0] life
		wait 1s; not g0 nowhere

# The restored node reuses an earlier incarnation number. The timestamps that its peers hold for
# that incarnation are older than the node's start.
story a disk that was restored from an old backup is detected
	3 nodes have settled; call back_up n2; restart n2
	switch off n2; call restore n2; boot n2
	within 2s all are in; event STATE_LOST once

story the old machine does not come back after its replacement (P11)
	3 nodes have settled; call back_up n2
	replace the disk of n2; within 2s all are in; let life = n2.incarnation
	switch off n2; call restore n2; boot n2; wait 2s
	event NODE_SUPERSEDED once; n0.view.members = {n0,n1}; disk[n0].last_seen[n2] = life
	replace the disk of n2; within 2s all are in

story restarted peers detect a state loss from the incarnations on their own disks
	3 nodes have settled; restart n2
	switch off all; wipe n2; boot all
	within 2s all are in; event STATE_LOST once; n2.incarnation > 2

story a command survives when one acceptor loses its state and the other is absent (P7)
	3 nodes have settled; restart n1
	# Only n0 and n1 have stored the command.
	switch off n2; n0 submits GROUP_STOP; wait 300ms; reply ACCEPTED
	power off n0; replace the disk of n1; boot n2; wait 5s
	n1.view.epoch = 0; n2.view.epoch = 0
	boot n0; within 2s all are in; n2.g0.desired.target_state = TARGET_OFFLINE

story all disks can be replaced in turn, and each node learns the state from its peers
	3 nodes have settled; for n in all: restart $n
	for n in all: replace the disk of $n; within 2s all are in
	event STATE_LOST 3 times

# The node first receives the records from one peer. Only later does it reach the peers that knew
# its earlier incarnation.
story records learned from a peer that never knew the node do not hide its state loss
	4 nodes have settled; power off n3
	# n3 is off, so the new n2 learns nothing about it.
	replace the disk of n2; wait 2s; event STATE_LOST once
	switch off n0 n1 n2; wipe n3; boot n2 n3; wait 1s; event STATE_LOST once
	# n3 can send to n0 and n1 before it can receive from them.
	cut n0 to n3; cut n1 to n3; boot n0 n1; wait 50ms
	restore all; within 5s all are in; event STATE_LOST 2 times

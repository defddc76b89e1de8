# SPDX-License-Identifier: GPL-3.0-or-later
# Nodes that give up their votes, and forced quorum (docs/design/voters.md).
include tests/stories/state_loss.h

define started: cluster of 3 with 1 witness; boot all; within 5s g0 on n0; wait 1s; clear events
define the witness is dead: started; power off n2; wait 300ms
condition $n knows the voters $set
	$n.cluster.desired.voters = $set and $n.cluster.desired.next_voters = $set
condition all votes count: each n in all: $n knows the voters 0
define $n shuts down: $n leaves; within 1s $n.mode = NODE_MODE_STOPPED; wait 10ms; power off $n
define n0 is the last voter: the witness is dead; n1 shuts down; n0 knows the voters {n0}
define $n forces quorum -> $answer
	$n submits FORCE_QUORUM for $n with value=(1800000000+now.us/1ms); reply $answer

# ---- a node gives up its vote (V13) ----

story with the witness dead, the standby reboots without disturbing the owner (case last-1)
	the witness is dead; let before = starts; n1 leaves; during 1s g0 on n0
	n1.mode = NODE_MODE_STOPPED; event VOTERS_REDUCED once; n0.view.members = {n0}
	power off n1; during 1s g0 on n0
	boot n1; during 1s g0 on n0; event VOTERS_RESTORED once; n1 knows the voters 0
	no event LEASE_EXPIRED; starts = before

story a leaving node that loses its lease waits for the next view
	for delay in 0ms 50ms 100ms
		the witness is dead; n1 leaves; wait $delay; cut n0 n1; wait 60ms; event LEASE_EXPIRED
		restore all; within 1s n1.mode = NODE_MODE_STOPPED; wait 10ms; power off n1
		within 1s g0 on n0; n0 knows the voters {n0}

story so does a node that is told to leave between two views
	the witness is dead; cut n0 n1; wait 60ms; restore all; wait 15ms; not n1 is leased
	n1 shuts down; within 1s g0 on n0

story that wait has the same deadline, and a node that has been alone does not wait
	the witness is dead; n1 leaves; wait 10ms; power off n0
	within (config.request_timeout_us+50ms) n1.mode = NODE_MODE_STOPPED
	the witness is dead; power off n0; wait 100ms; n1 leaves; within 10ms n1.mode = NODE_MODE_STOPPED

story with the witness dead, the owner leaves and the standby continues alone
	the witness is dead; n0 requests NODE_STOP for n0 -> ACCEPTED; power off n0
	during 1s g0 on n1; n1 knows the voters {n1}

story five nodes shrink to one and return in another order
	cluster of 5; boot all; within 5s g0 on n0; wait 1s
	for n in n4 n3 n2 n1: $n leaves; during 500ms g0 on n0; power off $n
	n0 knows the voters {n0}
	boot n4; during 1s g0 on n0; n4 knows the voters {n0} # two nodes are no majority yet
	boot n2; during 1s g0 on n0; n0 knows the voters 0
	boot n1 n3; during 1s g0 on n0; power off n0; within 1s not g0 nowhere

story the last voter hands its vote to a node that has none
	cluster of 5; boot all; within 5s g0 on n0; wait 1s
	for n in n4 n3 n2 n1: $n shuts down; wait 300ms
	boot n1; wait 1s; n0 shuts down; during 1s g0 on n1; n1 knows the voters {n1}

story two nodes that leave together both give up their votes
	started; n1 leaves; n2 leaves; during 1s g0 on n0; n0 knows the voters {n0}

story the voters stay as they are while a majority remains
	started; n1 shuts down; wait 1s; no event VOTERS_REDUCED
	boot n1; wait 1s; power off n0; within 1s g0 on n1

story the voters stay as they are if no group would keep running
	the witness is dead; n0 requests GROUP_STOP -> ACCEPTED; n1 shuts down; no event VOTERS_REDUCED

story after the stop of the whole cluster, any majority can start
	for first,second in n0,n1 n0,n2 n1,n2
		started; n0 requests CLUSTER_STOP -> ACCEPTED; power off all
		boot $first $second; within 5s not g0 nowhere; no event VOTERS_REDUCED

story a shutdown that reaches the nodes one after the other reduces nothing
	started; n2 leaves; wait 100ms; n1 leaves; wait 100ms; n0 leaves; wait 1s
	no event VOTERS_REDUCED

story a cancelled stop restores the vote
	n0 is the last voter; boot n1; wait 1s
	n0 requests NODE_STOP for n1 -> ACCEPTED; n0 knows the voters {n0}
	n0 requests NODE_START for n1 -> ACCEPTED; wait 1s; n0 knows the voters 0; g0 on n0

story a node does not wait for ever if the others cannot store the change
	the witness is dead; set disk_slow[n0]=yes; n1 leaves; wait 1s; n1.mode = NODE_MODE_STOPPING
	within 60s n1.mode = NODE_MODE_STOPPED

story a node that is known to run version 0.10.0 prevents a reduction (V16)
	cluster of 3 with 1 witness; set previous_release[n2]=yes; boot all; within 5s g0 on n0
	power off n2; wait 300ms; n0 requests NODE_STOP for n1 -> NEEDED_FOR_QUORUM

# ---- a node that has left counts in no quorum (V11, V15) ----

story a node that has left forms no quorum with the returning witness
	n0 is the last voter; isolate n0; boot n1 n2
	during 5s g0 on n0; n1.view.epoch = 0; n2.view.epoch = 0
	reconnect n0; during 1s g0 on n0; all votes count

story nor does it with a new disk
	n0 is the last voter; set on_disk[n1]=no; isolate n0; boot n1 n2
	during 5s g0 on n0; n1.view.epoch = 0; n2.view.epoch = 0
	reconnect n0; during 2s g0 on n0; all votes count

story nor does it with a disk from an earlier run
	started; call back_up n1; n1 shuts down; boot n1; wait 1s; power off n2; wait 300ms
	n1 shuts down; call restore n1; isolate n0; boot n1 n2
	during 5s g0 on n0; n1.view.epoch = 0

story the last voter starts alone after a power cut, and the others do not
	n0 is the last voter; power off n0; boot n1 n2; during 5s g0 nowhere
	power off n1 n2; boot n0; within 5s g0 on n0

story a last voter that has lost its state waits for all nodes
	n0 is the last voter; power off n0; set on_disk[n0]=no; boot n0 n1; during 5s g0 nowhere
	boot n2; within 5s not g0 nowhere; within 1s all votes count

story the lease of the last voter can expire again once the others vote (V14)
	n0 is the last voter; boot n1 n2; within 2s all votes count
	isolate n0; within 1s g0 on n1; not n0 is leased

story a crash at any moment of a reduction leaves one owner
	for t in 245ms..275ms/1ms
		for victim in n0 n1
			the witness is dead; n1 leaves; wait $t; power off $victim; isolate n0
			wait 200ms; power off n1; boot n1 n2; wait 3s
			power off n0; reconnect n0; boot n0; within 5s not g0 nowhere
			within 2s all votes count

# ---- forced quorum (V17) ----

story after a blackout, the only node that returns is made to serve (case last-2)
	for n in n0 n1
		started; power off all; boot $n; during 1s g0 nowhere
		$n forces quorum -> ACCEPTED; event QUORUM_FORCED once; within 1s g0 on $n
		for other in all: if $other is down: boot $other
		during 2s g0 on $n; all votes count

story quorum is forced against a last voter that is gone
	n0 is the last voter; power off n0; boot n1 n2; wait 1s
	n1 forces quorum -> ACCEPTED; within 1s g0 on n1
	boot n0; during 2s g0 on n1; all votes count

story quorum is not forced without need, on a witness, or against a node that answers
	started; n0 forces quorum -> NOTHING_TO_DO
	power off n0 n1; wait 1s; n2 forces quorum -> BAD_TARGET
	started; power off n2; cut n0 to n1; wait 1s; n0 forces quorum -> TARGET_UP
	started; power off all; boot n0; n0 forces quorum -> BUSY

story if the administrator was wrong, the forced node wins when the nodes meet
	cluster of 3; boot all; within 5s g0 on n0; wait 1s
	isolate n2; n0 requests GROUP_STOP -> ACCEPTED
	n2 forces quorum -> ACCEPTED; within 1s g0 on n2
	reconnect n2; during 2s g0 on n2; all votes count

story of two nodes that were forced in turn, the later one wins
	for first,second in n0,n1 n1,n0
		started; power off all
		for n in $first $second: boot $n; wait 1s; $n forces quorum -> ACCEPTED; wait 1s; power off $n
		boot $second; within 5s g0 on $second; boot $first; during 2s g0 on $second

story nodes with other votes form no quorum beside a forced node
	cluster of 3; boot all; within 5s g0 on n0; wait 1s; power off all
	boot n2; wait 1s; n2 forces quorum -> ACCEPTED; within 1s g0 on n2
	configure safety_hash=77; boot n0 n1; during 3s g0 on n2; n0.view.epoch = 0

story the other nodes join a node that was forced with a new disk
	started; n1 shuts down; boot n1; wait 1s; power off all; wait 100ms; set on_disk[n1]=no
	boot n1; wait 1s; n1 forces quorum -> ACCEPTED; within 5s g0 on n1
	boot n0 n2; during 5s g0 on n1; n0.view.members = {n0,n1,n2}

story the other nodes join a node that was forced with a disk from an earlier run
	started; call back_up n1
	for i in 1 2: n1 shuts down; boot n1; wait 1s
	power off all; wait 100ms; call restore n1; boot n1; wait 1s; n1 forces quorum -> ACCEPTED
	within 5s g0 on n1; boot n0 n2; during 5s g0 on n1; n0.view.members = {n0,n1,n2}

story they also join a node whose lost disk had replaced another one
	started
	for i in 1 2: power off n1; wait 100ms; set on_disk[n1]=no; boot n1; wait 3s
	power off all; wait 100ms; set on_disk[n1]=no; boot n1; wait 1s; n1 forces quorum -> ACCEPTED
	within 5s g0 on n1; boot n0 n2; during 5s g0 on n1; n0.view.members = {n0,n1,n2}

story they also join a node with a new disk that has rebooted since it was forced
	started; n1 shuts down; boot n1; wait 1s; power off all; wait 100ms; set on_disk[n1]=no
	boot n1; wait 1s; n1 forces quorum -> ACCEPTED; within 5s g0 on n1; power off n1
	boot all; wait 5s; not g0 nowhere; n0.view.members = {n0,n1,n2}

story a forced node that reboots alone keeps its quorum
	started; power off all; boot n1; wait 1s; n1 forces quorum -> ACCEPTED; within 1s g0 on n1
	power off n1; boot n1; within 5s g0 on n1; boot n0 n2; during 2s g0 on n1; all votes count

story nodes with a newer configuration of the groups form no quorum beside a forced node
	started; power off all; boot n1; wait 1s; n1 forces quorum -> ACCEPTED; within 1s g0 on n1
	configure objects_hash=77 config_hash=78 config_generation=9; boot n0 n2; during 5s g0 on n1

story a node that has left and lost its state stays out across its restarts
	n0 is the last voter; set on_disk[n1]=no; isolate n0; boot n2
	for t in 1ms 5ms 20ms 100ms 1s 5s: boot n1; during $t g0 on n0; n1.view.epoch = 0; power off n1
	power off n2; boot n1 n2; during 5s g0 on n0; n1.view.epoch = 0

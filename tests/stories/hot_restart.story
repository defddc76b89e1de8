# SPDX-License-Identifier: GPL-3.0-or-later
# Hot restart: a new daemon resumes the core state of a killed one (rule K16).
use bpf_cluster
include tests/stories/hot_restart.h

# Kills the daemon, so that the remaining actions of its current step are never executed. The
# machine and the resources keep running.
define kill -9 $n
	kill $n; the kernel of $n finds no daemon; call drop_deferred_work $n
	set budget[$n]=-1 frozen[$n]=no
define resume $n: resume($n) = 0

story a daemon can be absent for two seconds on any node without any effect
	for n,other in n0,n1 n1,n0 n2,n0
		3 nodes that may stall for 5s; let life = $n.incarnation; let epoch = $n.view.epoch
		kill -9 $n; during 2s n0 holds the group; $other takes $n for UNRESPONSIVE
		resume $n; during 2s n0 holds the group; $other takes $n for MEMBER
		$n.incarnation = life; $n.view.epoch = epoch; starts = 0; n_stopped = 0
		no event NODE_UNREACHABLE VIEW_INSTALLED NODE_RESTARTED

story in manual mode, a daemon can be absent on the node without the vote too (V14)
	for n in n0 n1
		cluster of 2; configure manual_mode=yes; boot with kernels and a stall timeout of 5s
		settle; n1.cluster.desired.voters = {n0}; clear events
		kill -9 $n; wait 2s; resume $n; during 1s n0 holds the group; n1 is leased
		no event NODE_UNREACHABLE LEASE_EXPIRED

story the kernel ignores grants while a majority of the configured votes could lack a voter (V14)
	3 nodes that may stall for 5s; power off n2; the kernel of n2 answers nothing; wait 1s
	not (kernels().node[n0].votes_total & KERNEL_VOTES_IGNORED)
	n1 leaves; wait 1s; n0.cluster.desired.voters = {n0}
	(kernels().node[n0].votes_total & KERNEL_VOTES_IGNORED)

story in manual mode, the owner continues alone after a hot restart (V19)
	cluster of 2; configure manual_mode=yes; boot with kernels and a stall timeout of 5s
	settle; kill -9 n0
	resume n0; wait 1s; power off n1; the kernel of n1 answers nothing
	during 1s g0 on n0; n0.view.members = {n0}

story the pause of a hot restart is not reported as an overload, but a later stall is
	3 nodes that may stall for 5s; kill -9 n0; wait 2s
	resume n0; wait 1s; event LEASE_KEPT; no event AGENT_STALLED
	freeze n0; wait 2s; thaw n0; wait 100ms; event AGENT_STALLED

story the pause of a hot restart is reported if the lease has ended meanwhile
	3 nodes that may stall for 1s; kill -9 n0; within 2s g0 on n1
	resume n0; wait 100ms; event AGENT_STALLED

story a node whose daemon does not return fails exactly when the stall timeout expires
	3 nodes that may stall for 1s; kill -9 n0
	not within 900ms g0 on n1; no event NODE_UNREACHABLE
	within 300ms g0 on n1; event NODE_STALL_EXPIRED 2 times
	resume n0 # a real daemon would find no lease in the kernel, and would not resume
	wait 500ms; not n0 runs r0; g0 on n1

story a node whose lease was ended in the kernel is not waited for
	3 nodes that may stall for 10s; kill -9 n0; the lease of n0 is ended
	within 200ms g0 on n1; no event NODE_STALLED

story an interrupted start is stopped first, and does not count as a failure
	3 nodes that may stall for 5s; set slow_start[n1]={r1}
	n0 submits GROUP_MOVE of g0 to n1; wait 200ms; n1 runs r0; unanswered[n1][r1]
	kill -9 n1; wait 1s; set slow_start[n1]={}; clear starts n_stopped
	resume n1; wait 200ms; n_stopped = 1; stopped[0] = r1; starts = 1; g0 on n1
	no event GROUP_FAILED RESOURCE_START_FAILED

story an unacknowledged disk write is repeated with a higher generation
	3 nodes that may stall for 5s; set disk_slow[n1]=yes
	n0 submits GROUP_STOP of g0; wait 100ms; not reply ACCEPTED
	let generation = unwritten[n1]; generation != 0
	kill -9 n1; wait 300ms; set disk_slow[n1]=no
	resume n1; wait 100ms; disk[n1].generation > generation

# The scenario runs once for each action in two heartbeat intervals, and kills the daemon just
# before that action.
story the lost actions of an interrupted step are made up for
	for n in n0 n1: for actions in 0..29
		3 nodes that may stall for 5s; set budget[$n]=$actions
		n2 submits GROUP_MOVE of g0 to n1; let latest = (now.us + 100ms)
		while not frozen[$n] and now.us < latest: wait 1ms
		kill -9 $n; wait 500ms
		resume $n; within 1s g0 on n1; no event NODE_UNREACHABLE

define n0 refuses with $error if $field is $value
	let was = $field; set $field=$value; resume(n0) = -$error; set $field=was

story a core state that does not match the disk or the configuration is not resumed
	3 nodes that may stall for 5s; kill -9 n0
	n0 refuses with ESTALE if on_disk[n0] is no
	n0 refuses with ESTALE if disk[n0].incarnation is (disk[n0].incarnation + 1)
	n0 refuses with ESTALE if disk[n0].epoch_reserve is 0
	n0 refuses with EINVAL if config.config_hash is (config.config_hash + 1)
	n0 refuses with EINVAL if config.kernel is no
	resume n0

# The daemon was shutting down and was killed for taking too long. When an administrator starts the
# daemon again, the node must rejoin instead of continuing the shutdown.
story the core state of a daemon that was leaving is not resumed
	3 nodes that may stall for 5s; set slow[n0]={r0,r1}; n0 leaves; wait 100ms
	kill -9 n0; resume(n0) = -ESHUTDOWN

story a reboot command is completed even if the daemon is killed meanwhile
	3 nodes that may stall for 5s; set slow[n0]={r0,r1}
	n1 submits NODE_REBOOT for n0 with token=1; wait 100ms
	kill -9 n0; resume n0; set slow[n0]={}; wait 5s; power[n0] = FINAL_REBOOT

story the core state is position-independent
	3 nodes that may stall for 5s; call place_elsewhere n0; wait 1s
	g0 on n0; no event NODE_UNREACHABLE; n_stopped = 0

# ---- O4 ----

condition $n has stopped: $n.mode = NODE_MODE_STOPPED
condition $n takes part: $n.mode = NODE_MODE_ONLINE and $n.lease_valid

story a stopped node stays stopped until `node start`, even across daemon restarts
	3 nodes that may stall for 5s; not n0.service_stopped
	n1 submits NODE_STOP for n0; within 1s n0 has stopped
	for time in first second
		n0.service_stopped; power off n0; boot n0; n0 gets STAY_STOPPED
		not within 5s n0 takes part; n0 has stopped; g0 on n1
	n1 submits NODE_START for n0; within 5s n0 takes part; not n0.service_stopped

story a start command accepted for an incarnation that has just ended is not lost
	3 nodes that may stall for 5s
	n1 submits NODE_STOP for n0; within 1s n0 has stopped; wait 100ms
	power off n0; n1 submits NODE_START for n0; wait 200ms
	boot n0; n0 gets STAY_STOPPED; within 5s n0 takes part

# ---- membership changes with a keyless witness, which has no kernel grants (J12) ----

define $n restarts for $time into the new configuration
	$n is reconfigured; kill -9 $n; during $time n0 holds the group
	resume $n; during 200ms n0 holds the group
define $nodes... agree on it [without $removed={}]
	configure config_hash=2 safety_hash=2 config_generation=1
	for n in $nodes: $n gets CONFIG_READY hash=2 changes_members=yes removes=$removed
	wait 50ms; n0 submits CONFIG with value=2; wait 100ms; reply ACCEPTED
define $count of 4 nodes run, and n2 is a keyless witness
	cluster of 4; give r0 name="r0"; give r1 name="r1"; give g0 nodes=[n0,n1]
	give n2 keyless=yes hosts=no; set on_disk[n2]=no; set n=$count
	configure n_nodes=$count kernel=yes stall_timeout_us=5s; call add_kernels
	for n in n0..n3: if $n < $count: boot $n
	settle; wait 3s; clear events; clear starts n_stopped
define a pair with a witness switches to four voters
	3 of 4 nodes run, and n2 is a keyless witness; configure n_nodes=4; n0 n1 agree on it
	for n in n0 n1: $n restarts for 1s into the new configuration

story slow restarts end no lease while a pair with a witness gets a third node (J12)
	a pair with a witness switches to four voters; kernels().node[n0].votes_total = 3
	set n=4; boot n3; wait 3s; n0.view.members = {n0,n1,n2,n3}
	not n0.cluster.desired.changes_members; no event LEASE_EXPIRED; n_stopped = 0

story the former votes no longer count when the change is complete (J12)
	a pair with a witness switches to four voters
	set n=4; boot n3; wait 3s; kernels().node[n0].votes_total = 4
	power off n2; power off n3; the kernel of n3 answers nothing
	wait 200ms; not n0 is leased; not n1 is leased

story the next membership change waits until no lease rests on the former votes (J12)
	4 of 4 nodes run, and n2 is a keyless witness; call extend_by_former_votes n1 600ms
	for n in n0 n1 n3: $n gets CONFIG_READY hash=2 changes_members=yes
	wait 50ms; n0 submits CONFIG with value=2; wait 400ms; answered[REPLY_ACCEPTED] = 0
	wait 300ms; reply ACCEPTED

story the former votes begin no lease (J12)
	a pair with a witness switches to four voters
	power off n2; during 1s n0 holds the group
	isolate n0; wait 200ms; restore all; wait 1s
	not n0 is leased; kernels().node[n0].votes_total = 4

story slow restarts end no lease while three nodes with a witness become a pair (J12)
	4 of 4 nodes run, and n2 is a keyless witness
	power off n3; the kernel of n3 answers nothing; wait 1s; clear events
	give n3 removed=yes votes=0; n0 n1 agree on it without {n3}
	for n in n0 n1: $n restarts for 1s into the new configuration
	wait 1s; not n0.cluster.desired.changes_members; no event LEASE_EXPIRED; n_stopped = 0

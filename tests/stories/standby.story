# SPDX-License-Identifier: GPL-3.0-or-later
# Standby, and maintenance mode for one node or one group (rules O7 to O9).
use requests
use monitors

# ---- standby (O7) ----

story a node in standby gives up its groups and keeps its vote
	started; n1 requests NODE_STANDBY for n0 -> ACCEPTED; g0 on n1
	n1 requests NODE_STANDBY for n0 -> NOTHING_TO_DO
	n1 requests GROUP_MOVE to n0 -> TARGET_DOWN
	power off n1; within 1s g0 on n2; n2.view.members = {n0,n2}

story standby survives a stop command and reboots of the node and of the cluster
	cluster of 3; give g0 failback=yes; boot all; wait 2s
	n0 requests NODE_STANDBY for n0 -> ACCEPTED
	n1 requests NODE_STOP for n0 -> ACCEPTED; n1 requests NODE_START for n0 -> ACCEPTED
	reboot n0; during 2s g0 on n1
	reboot all; wait 5s; g0 on n1; n0.n0.standby
	n2 requests NODE_UNSTANDBY for n0 -> ACCEPTED; within 1s g0 on n0

story a node that is down can be put in standby
	started; power off n1; wait 1s; n0 requests NODE_STANDBY for n1 -> ACCEPTED
	boot n1; wait 1s; power off n0; within 1s g0 on n2

story the last node of a group goes into standby only by force
	started; for n in n0 n1: n0 requests NODE_STANDBY for $n -> ACCEPTED
	n0 requests NODE_STANDBY for n2 -> NO_TARGET; g0 on n2
	n0 requests NODE_STANDBY for n2 with ratio=1 -> ACCEPTED; g0 nowhere; g0 is blocked by STANDBY
	n0 requests NODE_UNSTANDBY for n1 -> ACCEPTED; g0 on n1

story a node is not stopped while the only other node of its group is out of service
	for mode in NODE_STANDBY NODE_SUSPEND
		cluster of 3 with 1 witness; wait 2s; n0 requests $mode for n1 -> ACCEPTED
		for kind in NODE_STOP NODE_REBOOT: n1 requests $kind for n0 -> NO_TARGET
		g0 on n0; n1 requests NODE_STOP for n0 with ratio=1 -> ACCEPTED; g0 nowhere

story the only node to which a moving group can go stays in service
	cluster of 3 with 1 witness; wait 2s; set slow[n0]={r1}
	n0 requests NODE_STANDBY for n0 -> ACCEPTED
	for kind in NODE_STANDBY NODE_SUSPEND: n1 requests $kind for n1 -> NO_TARGET
	r1 succeeds on n0; within 1s g0 on n1

story colocated groups and a group with manual failover leave a node in standby
	two plain groups; give g0 failover_manual=yes
	give g1 start_after=[g0] start_same_node=yes start_wait_us=10s; give g0 stop_wait_us=10s
	start all; n0 requests NODE_STANDBY for n0 -> ACCEPTED; g0 on n1; g1 on n1

story standby does not restart a node that a final action has stopped
	m0 watches r1 with restarts=0 failovers=0 final=FINAL_STOP_SERVICE
	m0 finds an error on n0; within 1s n0.mode = NODE_MODE_STOPPED; wait 1s
	for kind in NODE_STANDBY NODE_UNSTANDBY: n1 requests $kind for n0 -> ACCEPTED
	n0.mode = NODE_MODE_STOPPED

story a final action does not count on nodes in standby to take over
	m0 watches r1 with restarts=0 failovers=0 final=FINAL_STOP_SERVICE
	for n in n1 n2: n0 requests NODE_STANDBY for $n -> ACCEPTED
	m0 finds an error on n0; during 1s g0 on n0

# ---- maintenance mode (O8) ----

story maintenance mode suspends recovery and refuses commands until it ends
	for begin,end in GROUP_SUSPEND,GROUP_RESUME NODE_SUSPEND,NODE_RESUME
		m0 watches r1; n1 requests $begin for n0 -> ACCEPTED; clear n_stopped
		last GROUP_MAINTENANCE has arg[0] 1
		m0 finds an error on n0; r1 ends on n0; wait 1s; n_stopped = 0
		for kind in GROUP_STOP GROUP_MOVE RESOURCE_STOP NODE_STOP NODE_STANDBY
			n1 requests $kind for n0 -> SUSPENDED
		n1 requests $end for n0 -> ACCEPTED; last GROUP_MAINTENANCE has arg[0] 0; g0 on n0

story a group in maintenance mode does not fail over, but the other groups do
	two plain groups; start all; n1 requests GROUP_SUSPEND of g0 -> ACCEPTED
	power off n0; within 1s g1 on n1; during 1s g0 nowhere
	reboot all; wait 5s; g0 nowhere; g0 is blocked by SUSPENDED
	n1 requests GROUP_RESUME of g0 -> ACCEPTED; g0 on n0

story maintenance mode of a group covers the groups that are colocated with it
	two plain groups; give g1 start_after=[g0] start_same_node=yes start_wait_us=10s; start all
	n1 requests GROUP_SUSPEND of g1 -> ACCEPTED; n1 requests GROUP_MOVE of g0 -> SUSPENDED

story a monitor of the whole node does not restart a group in maintenance mode
	m0 watches r2 with recovery=RECOVER_NODE; n1 requests GROUP_SUSPEND of g0 -> ACCEPTED
	clear n_stopped; m0 finds an error on n0; n_stopped = 0

story a node in maintenance mode gets no groups, and loses its own only if it fails
	started; for n in n0 n1: n2 requests NODE_SUSPEND for $n -> ACCEPTED
	during 1s g0 on n0; isolate n0; within 1s g0 on n2; n0 runs none of r0 r1

story a group in maintenance mode still stops when the lease of its node ends (I1)
	started; n1 requests GROUP_SUSPEND -> ACCEPTED; isolate n0; wait 1s; n0 runs none of r0 r1
	n1 requests GROUP_RESUME -> ACCEPTED; g0 on n1

story a second instance is stopped even in maintenance mode (I1)
	for kind in GROUP_SUSPEND NODE_SUSPEND
		started; n0 requests $kind for n1 -> ACCEPTED; clear n_stopped
		n1 gets UNMANAGED resource=r1 unmanaged=UNMANAGED_RUNNING text="by hand"
		wait 1s; n_stopped = 1; g0 on n0

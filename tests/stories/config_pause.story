# SPDX-License-Identifier: GPL-3.0-or-later
# Groups that are paused for a configuration change (rule C7).
use requests

define all prepare the change: all have 0xbeef ready; wait 100ms
define all forget the change: all have 0 ready; wait 100ms
define $nodes... give|gives up the change: $nodes have 0xbeef ready with abandoned=yes
define the change is agreed on: n0 proposes 0xbeef -> ACCEPTED
define $n takes the change: configure config_hash=0xbeef; $n is reconfigured

# The group runs where a command or a failure has placed it, not on its first node.
define g0 was moved to n1 [with $settings...]
	cluster of 3; give g0 failback=no $settings; boot all; wait 2s
	n0 requests GROUP_MOVE to n1 -> ACCEPTED; g0 on n1
story the coordinator completes a restart whose node has died (G49)
	g0 was moved to n1; n1 requests GROUP_STOP with value=VALUE_RESTART -> ACCEPTED
	within 1s g0 nowhere; during 2s g0 nowhere; power off n1; within 2s g0 on n0

story the coordinator completes a restart whose start command never comes (G49)
	g0 was moved to n1; n2 requests GROUP_STOP with value=VALUE_RESTART -> ACCEPTED
	within 1s g0 nowhere; within 11s g0 on n1; event RESTART_RESUMED once

story a stop command cancels a restart (G49)
	g0 was moved to n1; n2 requests GROUP_STOP with value=VALUE_RESTART -> ACCEPTED
	within 1s g0 nowhere; wait 1s; n0 requests GROUP_STOP -> ACCEPTED; during 12s g0 nowhere

define g0 is paused on n1 [with $settings...=failback=no]
	g0 was moved to n1 with $settings
	all prepare the change; n0 requests GROUP_PAUSE -> ACCEPTED
	wait 5s; g0 nowhere; n0.g0.blocked = GROUP_BLOCK_CONFIG_CHANGE

story a paused group resumes on its node when the change is abandoned
	g0 is paused on n1 with failback=yes
	# If a single node abandons the change, the configuration can no longer be agreed on.
	n2 gives up the change; within 1s g0 on n1
	wait 5s; g0 on n1 # the group stays where the move command had put it (G9)

story a paused group resumes only when all nodes have the new configuration
	g0 is paused on n1; the change is agreed on
	for n in all: wait 1s; g0 nowhere; $n takes the change
	within 1s g0 on n1

story a new configuration may have new addresses, so a handover saves no probe for duplicates (G29)
	g0 was moved to n1; proven[n1]; all prepare the change
	n0 submits GROUP_PAUSE; within 100ms g0 nowhere; the change is agreed on
	for n in all: $n takes the change
	within 100ms g0 on n1; not proven[n1]

story a paused group resumes on its node although it also runs unmanaged on another (G22)
	cluster of 3; wait 2s; g0 on n0
	all prepare the change; n0 requests GROUP_PAUSE -> ACCEPTED; wait 1s; g0 nowhere
	for n in n0 n2: $n gets UNMANAGED resource=r1 unmanaged=UNMANAGED_RUNNING text=""
	clear n_stopped; wait 1s; n_stopped = 0
	n2 gives up the change; within 2s g0 on n0; n_stopped = 1

story if a paused group was started by hand on two nodes, one keeps it and the other stops
	cluster of 3; wait 2s; all prepare the change; n0 requests GROUP_PAUSE -> ACCEPTED
	clear n_stopped
	for n in n1 n2: $n gets UNMANAGED resource=r0 unmanaged=UNMANAGED_RUNNING text="why"
	wait 1s; n_stopped = 0 # the affected groups are not known yet
	n2 gives up the change; wait 5s; g0 on n1; n_stopped = 1

story a paused group does not wait forever for a node that cannot apply the change
	g0 is paused on n1; the change is agreed on
	wait 50s; g0 nowhere; within 15s g0 on n1

story all nodes apply a change that is abandoned just after it was agreed on
	g0 is paused on n1; the change is agreed on
	all give up the change; wait 100ms; g0 nowhere
	for n in all: applied[$n] > 0; $n takes the change
	within 1s g0 on n1

story a paused group resumes when the requesting node dies, or all nodes do
	g0 is paused on n1; power off n0; within 2s g0 on n1
	g0 is paused on n1; power off all; boot all; within 5s g0 on n1

story a group is paused only for a prepared change, and a stopped group stays stopped
	g0 was moved to n1; n2 requests GROUP_PAUSE -> NOT_READY; g0 on n1
	n2 requests GROUP_STOP -> ACCEPTED
	all prepare the change; n0 requests GROUP_PAUSE -> NOTHING_TO_DO
	all forget the change; wait 5s; g0 nowhere

story a command given during a pause applies both during and after it
	g0 is paused on n1; n2 requests GROUP_STOP -> ACCEPTED
	all forget the change; wait 5s; g0 nowhere
	n2 requests GROUP_START -> ACCEPTED; g0 on n0
	g0 is paused on n1; n2 requests GROUP_START on n2 -> ACCEPTED; g0 on n2

story a node that has missed a change gets no group until it has caught up (C2)
	cluster of 3; give g0 failback=yes; give r0 name="r0"; give r1 name="r1"
	boot all; wait 2s; let old = config.config_hash
	power off n0; within 2s g0 on n1; n1 n2 have 0xbeef ready; wait 100ms
	n1 proposes 0xbeef -> ACCEPTED; n1 takes the change; n2 takes the change
	configure config_hash=old; boot n0; during 20s g0 on n1
	n0 takes the change; within 20s g0 on n0

story a group that blocks an agreed configuration restarts with it (C2b)
	g0 was moved to n1; all have 0xbeef ready with affected_groups[0]=1; wait 100ms
	the change is agreed on; during 1s g0 on n1
	n1 gets CONFIG_BLOCKED; within 100ms g0 nowhere; last GROUP_STOPPING has arg[0] CAUSE_CONFIG_CHANGE
	during 1s g0 nowhere; for n in all: $n takes the change
	within 1s g0 on n1

story a blocked configuration stops no group that it leaves alone, or that is in maintenance mode
	g0 was moved to n1; all prepare the change; the change is agreed on
	n1 gets CONFIG_BLOCKED; during 1s g0 on n1
	g0 was moved to n1; n0 requests CLUSTER_SUSPEND -> ACCEPTED
	all have 0xbeef ready with affected_groups[0]=1; wait 100ms; the change is agreed on
	n1 gets CONFIG_BLOCKED; during 1s g0 on n1

# SPDX-License-Identifier: GPL-3.0-or-later
# Monitors that say where groups may be (rule M8), and where they are best (rule M9).
use monitors

# ---- a gate (M8) ----

# g1 has none. Nothing has been checked yet.
define g0 has a gate [and $settings...=failback=no]
	two plain groups; add monitor m0 with gate=LOCATION_REQUIRED gated_group=g0; give g0 $settings
	boot all; wait 1s
define the gate opens on $nodes...: m0 says NORMAL on $nodes; wait 1s
define the gate closes on $nodes...: m0 says ERROR on $nodes; wait 1s

story a group does not start before the first check of its gate
	g0 has a gate; g0 nowhere; n0 sees g0 blocked by UNCHECKED; no event GROUP_BLOCKED
	n0 runs r2 # the other group has no gate
	m0 says ERROR on n0; the gate opens on n1; g0 on n1

story it goes when the gate closes, and comes back when it opens
	g0 has a gate and failback=yes; the gate opens on all; g0 on n0
	the gate closes on n0; g0 on n1; n0.g0.desired.cause = CAUSE_GATE
	# it is not the group's fault: nothing is marked, nothing counted
	n0.g0.desired.failovers = 0; n0.g0.failed_on = {}
	n0 orders GROUP_MOVE of g0 to n0 -> MONITOR_ERROR
	the gate opens on n0; g0 on n0; n0.g0.desired.cause = CAUSE_FAILBACK
	# paused, it forbids nothing
	the gate closes on n0; n1 orders MONITOR_SUSPEND of m0 on n0 -> ACCEPTED; wait 1s; g0 on n0

story it runs nowhere while the gate is closed everywhere
	g0 has a gate; the gate opens on all
	the gate closes on all; g0 nowhere; n0 sees g0 blocked by MONITOR_ERROR
	the gate opens on n2; g0 on n2
	the gate opens on n0; g0 on n2 # failback is manual

# Nobody else is to have it by itself.
story with manual failover it waits for the node where it was
	g0 has a gate and failover_manual=yes; the gate opens on all
	the gate closes on n0; g0 nowhere; n0 sees g0 blocked by MANUAL
	the gate opens on n0; g0 on n0
	the gate closes on n0; n1 orders GROUP_START of g0 -> ACCEPTED; wait 1s; g0 on n1

story a restart of the whole cluster is more than a failover (G8)
	g0 has a gate and failover_manual=yes; the gate opens on all
	the gate closes on n0; g0 nowhere
	boot all; wait 500ms; m0 says ERROR on n0; the gate opens on n1; wait 1s; g0 on n1

story while the cluster is suspended it stays where it is (O1)
	g0 has a gate; the gate opens on all
	n0 orders CLUSTER_SUSPEND; the gate closes on n0; g0 on n0
	n0 orders CLUSTER_RESUME; wait 1s; g0 on n1

# ---- a preference (M9) ----

define g0 has two preferences [and $settings...]
	two plain groups; give g0 failover_limit=3 failover_window_us=30s $settings
	for m in m0 m1: add monitor $m with gate=LOCATION_PREFERRED gated_group=g0
	boot all; wait 1s
define $n has 0 errors: m0 says NORMAL on $n; m1 says NORMAL on $n
define $n has 1 errors: m0 says ERROR on $n; m1 says NORMAL on $n
define $n has 2 errors: m0 says ERROR on $n; m1 says ERROR on $n
define the nodes have $a $b $c errors: n0 has $a errors; n1 has $b errors; n2 has $c errors; wait 1s

story a group goes where the fewest checks fail, and runs in any case
	g0 has two preferences; g0 on n0 # before anything was checked
	the nodes have 0 0 0 errors
	the nodes have 1 0 0 errors; g0 on n1
	n0.g0.desired.cause = CAUSE_GATE; n0.g0.desired.failovers = 1
	n0 runs r2 # the other group does not care
	the nodes have 1 1 1 errors; g0 on n1; n0.g0.desired.failovers = 1 # nowhere better: it stays
	the nodes have 2 2 1 errors; g0 on n2
	the nodes have 2 2 2 errors; g0 on n2

story one that has not checked yet is neither a reason to go there nor to leave
	g0 has two preferences; n1 has 0 errors; wait 1s; g0 on n0
	m0 says ERROR on n1; wait 1s
	m1 says NORMAL on n0; m0 says ERROR on n0; wait 1s; g0 on n0 # n2 has said nothing
	n2 has 0 errors; wait 1s; g0 on n2

story checks that come and go move it as often as its limit says, and then leave it in peace
	g0 has two preferences and failback=yes; the nodes have 0 0 0 errors
	the nodes have 1 0 0 errors; g0 on n1; n0.g0.desired.failovers = 1
	the nodes have 0 0 0 errors; g0 on n0 # back at once
	the nodes have 1 0 0 errors; g0 on n1; n0.g0.desired.failovers = 2
	the nodes have 0 0 0 errors; g0 on n1 # not for now
	the nodes have 0 1 0 errors; g0 on n0
	the nodes have 1 0 0 errors; g0 on n0 # that would be a fourth one
	the nodes have 0 0 0 errors; wait 31s; n0.g0.desired.failovers = 0 # well for long enough
	the nodes have 1 0 0 errors; g0 on n1

story it stays if what fails here fails elsewhere too, a little later
	two plain groups; add monitor m0 with gate=LOCATION_PREFERRED gated_group=g0 lag_us=2s; start all
	m0 says NORMAL on all; wait 1s
	m0 says ERROR on n0; wait 1s; g0 on n0
	m0 says ERROR on n1 n2; wait 6s; g0 on n0; n0.g0.desired.failovers = 0
	m0 says NORMAL on n2; wait 1s; g0 on n0
	wait 2s; g0 on n2

story with manual failover it goes to a better node by command only
	g0 has two preferences and failover_manual=yes; the nodes have 0 0 0 errors
	the nodes have 1 0 0 errors; g0 on n0
	n1 orders GROUP_MOVE of g0 to n1 -> ACCEPTED; g0 on n1
	n1 orders GROUP_MOVE of g0 to n0 -> MONITOR_ERROR

story when the node where it is best is lost, it runs where it is not so good
	g0 has two preferences; the nodes have 0 1 2 errors; power off n0; wait 5s; g0 on n1

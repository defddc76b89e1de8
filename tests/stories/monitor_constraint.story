# SPDX-License-Identifier: GPL-3.0-or-later
# Monitors that ban a group from a node (rule M8) or express a preference for nodes (rule M9).
use monitors

# ---- a mandatory monitor, or "gate" (M8) ----

# Gives g0, but not g1, a mandatory monitor whose first check has not run yet.
define g0 has a gate [and $settings...=failback=no]
	two plain groups; add monitor m0 with gate=LOCATION_REQUIRED gated_group=g0; give g0 $settings
	boot all; wait 1s
define the gate opens on $nodes...: m0 reports NORMAL on $nodes; wait 1s
define the gate closes on $nodes...: m0 reports ERROR on $nodes; wait 1s

story a group does not start before the first check of its mandatory monitor
	g0 has a gate; g0 nowhere; n0 sees g0 blocked by UNCHECKED; no event GROUP_BLOCKED
	n0 runs r2 # the other group has no mandatory monitor
	m0 reports ERROR on n0; the gate opens on n1; g0 on n1

story a group leaves when its mandatory monitor fails, and fails back when it recovers
	g0 has a gate and failback=yes; the gate opens on all; g0 on n0
	the gate closes on n0; g0 on n1; n0.g0.desired.cause = CAUSE_GATE
	# The group itself has not failed, so no node is marked and no failover is counted.
	n0.g0.desired.failovers = 0; n0.g0.failed_on = {}
	n0 requests GROUP_MOVE of g0 to n0 -> MONITOR_ERROR
	the gate opens on n0; g0 on n0; n0.g0.desired.cause = CAUSE_FAILBACK
	# A suspended monitor does not ban the group from any node.
	the gate closes on n0; n1 requests MONITOR_SUSPEND of m0 on n0 -> ACCEPTED; wait 1s; g0 on n0

story a group runs nowhere while its mandatory monitor fails on all nodes
	g0 has a gate; the gate opens on all
	the gate closes on all; g0 nowhere; n0 sees g0 blocked by MONITOR_ERROR
	the gate opens on n2; g0 on n2
	the gate opens on n0; g0 on n2 # failback is manual

# The group must not move to another node automatically.
story a banned group with manual failover waits for its previous node
	g0 has a gate and failover_manual=yes; the gate opens on all
	the gate closes on n0; g0 nowhere; n0 sees g0 blocked by MANUAL
	the gate opens on n0; g0 on n0
	the gate closes on n0; n1 requests GROUP_START of g0 -> ACCEPTED; wait 1s; g0 on n1

story a cold start places a banned group despite manual failover (G8)
	g0 has a gate and failover_manual=yes; the gate opens on all
	the gate closes on n0; g0 nowhere
	boot all; wait 500ms; m0 reports ERROR on n0; the gate opens on n1; wait 1s; g0 on n1

story a banned group stays in place while the cluster is suspended (O1)
	g0 has a gate; the gate opens on all
	n0 requests CLUSTER_SUSPEND; the gate closes on n0; g0 on n0
	n0 requests CLUSTER_RESUME; wait 1s; g0 on n1

# ---- a preference (M9) ----

define g0 has two preferences [and $settings...]
	two plain groups; give g0 failover_limit=3 failover_window_us=30s $settings
	for m in m0 m1: add monitor $m with gate=LOCATION_PREFERRED gated_group=g0
	boot all; wait 1s
define g0 has priorities $a $b $c and weights $x $y with $settings...
	two plain groups; give g0 failover_limit=2 has_priorities=yes $settings
	give g0 priorities[0]=$a priorities[1]=$b priorities[2]=$c
	add monitor m0 with gate=LOCATION_PREFERRED gated_group=g0 weight=$x
	add monitor m1 with gate=LOCATION_PREFERRED gated_group=g0 weight=$y
	boot all; wait 1s; the nodes have 0 0 0 errors
define $n has 0 errors: m0 reports NORMAL on $n; m1 reports NORMAL on $n
define $n has 1 errors: m0 reports ERROR on $n; m1 reports NORMAL on $n
define $n has 2 errors: m0 reports ERROR on $n; m1 reports ERROR on $n
define the nodes have $a $b $c errors: n0 has $a errors; n1 has $b errors; n2 has $c errors; wait 1s

story a group moves to the node with the fewest failed checks, and always keeps running
	g0 has two preferences; g0 on n0 # the group starts before any check has run
	the nodes have 0 0 0 errors
	the nodes have 1 0 0 errors; g0 on n1
	n0.g0.desired.cause = CAUSE_GATE; n0.g0.desired.failovers = 1
	n0 runs r2 # the other group is unaffected
	# No node is better than the owner, so the group stays.
	the nodes have 1 1 1 errors; g0 on n1; n0.g0.desired.failovers = 1
	the nodes have 2 2 1 errors; g0 on n2
	the nodes have 2 2 2 errors; g0 on n2

story a monitor without a result neither attracts nor repels a group
	g0 has two preferences; n1 has 0 errors; wait 1s; g0 on n0
	m0 reports ERROR on n1; wait 1s
	m1 reports NORMAL on n0; m0 reports ERROR on n0; wait 1s; g0 on n0 # n2 has reported nothing
	n2 has 0 errors; wait 1s; g0 on n2

story flapping checks move a group only up to its failover limit
	g0 has two preferences and failback=yes; the nodes have 0 0 0 errors
	the nodes have 1 0 0 errors; g0 on n1; n0.g0.desired.failovers = 1
	the nodes have 0 0 0 errors; g0 on n0 # the group fails back immediately
	the nodes have 1 0 0 errors; g0 on n1; n0.g0.desired.failovers = 2
	the nodes have 0 0 0 errors; g0 on n1 # the second failback is postponed
	the nodes have 0 1 0 errors; g0 on n0
	the nodes have 1 0 0 errors; g0 on n0 # the failover limit prevents another move
	# The failover count is reset after a healthy period.
	the nodes have 0 0 0 errors; wait 31s; n0.g0.desired.failovers = 0
	the nodes have 1 0 0 errors; g0 on n1

story a group stays if the same check fails on the other nodes shortly afterwards
	two plain groups; add monitor m0 with gate=LOCATION_PREFERRED gated_group=g0 lag_us=2s; start all
	m0 reports NORMAL on all; wait 1s
	m0 reports ERROR on n0; wait 1s; g0 on n0
	m0 reports ERROR on n1 n2; wait 6s; g0 on n0; n0.g0.desired.failovers = 0
	m0 reports NORMAL on n2; wait 1s; g0 on n0
	wait 2s; g0 on n2

story a group with manual failover moves to a better node only by command
	g0 has two preferences and failover_manual=yes; the nodes have 0 0 0 errors
	the nodes have 1 0 0 errors; g0 on n0
	n1 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; g0 on n1
	n1 requests GROUP_MOVE of g0 to n0 -> MONITOR_ERROR

story the weights of failed checks add up
	g0 has priorities 0 0 0 and weights 5 2 with failback=no has_priorities=no
	m1 reports ERROR on n1; m0 reports ERROR on n0 n2; wait 1s; g0 on n1

story a group runs on a less preferred node when the best node is lost
	g0 has two preferences; the nodes have 0 1 2 errors; power off n0; wait 5s; g0 on n1

# ---- priorities (M10) ----

story a group follows the highest score, however often it changes
	g0 has priorities 100 150 90 and weights 30 30 with failback=yes; g0 on n1
	the nodes have 0 1 0 errors; g0 on n1 # 120 is still the highest score
	the nodes have 0 2 0 errors; g0 on n0
	the nodes have 0 1 0 errors; g0 on n1 # the group fails back despite a failed check
	the nodes have 2 2 1 errors; g0 on n1
	the nodes have 0 2 0 errors; g0 on n0
	the nodes have 1 2 0 errors; n0.g0.desired.owner != n0; n0.g0.desired.failovers = 0

story without automatic failback, scores matter only when the group needs a node
	g0 has priorities 150 100 90 and weights 60 60 with failback=no
	the nodes have 2 1 0 errors; wait 5s; g0 on n0
	power off n0; wait 5s; g0 on n2

story a group moves only if the gain exceeds its stickiness
	g0 has priorities 150 100 90 and weights 70 1 with failback=yes stickiness=20
	the nodes have 1 0 0 errors; wait 5s; g0 on n0
	the nodes have 2 0 0 errors; g0 on n1
	the nodes have 0 0 0 errors; g0 on n0

story a move command overrides the priorities, but not a failed check
	g0 has priorities 150 100 90 and weights 5 5 with failback=yes
	n1 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; wait 5s; g0 on n1
	the nodes have 0 1 0 errors; g0 on n0

# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# The timeout multiplier, or "ratio" (rules R1 to R6). The timeout is 30 ms and the lease 40 ms. For
# each heartbeat, the fixture checks that the announced lease duration is already on disk (P4).
# After each step, it checks that no group has two owners.
use requests

define $n sets ratio $ratio for $time: $n requests RATIO_SET with ratio=$ratio value=$time
define $n sets ratio $ratio for $time -> $answer: $n sets ratio $ratio for $time; reply $answer
define ratio $ratio is in force
	for n in all: if $n is up
		$n.cluster.timeout_us = (config.timeout_us * $ratio)
		$n.cluster.lease_us = (config.lease_us * $ratio)
		# The drivers must have received the ratio, unless it has always been 1.
		ratio[$n] = $ratio or ratio[$n] = 0 and $ratio = 1
define $n stalls for $time: freeze $n; wait $time; thaw $n
condition $n hears $other: $n.$other.state = PEER_MEMBER

story a ratio multiplies the timeout and the lease, and ends by itself
	started; let epoch = n0.view.epoch; ratio 1 is in force
	n1 sets ratio 10 for 1min -> ACCEPTED; ratio 10 is in force
	event RATIO_SET 3 times; last RATIO_SET has arg[0] 10
	# A stall of 200 ms is now tolerated.
	for n in all all all n0: $n stalls for 200ms; wait 100ms
	no event NODE_UNREACHABLE LEASE_EXPIRED; n2.view.epoch = epoch; g0 on n0
	# When the ratio expires, its record is reset too (R3).
	wait 1min; ratio 1 is in force; n2.cluster.desired.ratio = 1
	event RATIO_ENDED 3 times; last RATIO_ENDED has arg[0] 10; last RATIO_ENDED has arg[1] 0
	n1 stalls for 50ms; wait 1s; event NODE_UNREACHABLE

story a ratio and its time have limits
	started
	n1 sets ratio 0 for 1min -> BAD_VALUE; n1 sets ratio (RATIO_MAX + 1) for 1min -> BAD_VALUE
	n1 sets ratio 2 for 0 -> BAD_VALUE; n0 sets ratio 2 for (RATIO_TIME_MAX_US + 1) -> BAD_VALUE
	n1 sets ratio 1 for 1min -> NOTHING_TO_DO; n2 requests RATIO_RESET -> NOTHING_TO_DO
	n0.cluster.desired.version.epoch = 0
	n1 sets ratio RATIO_MAX for RATIO_TIME_MAX_US -> ACCEPTED; ratio RATIO_MAX is in force
	n2 sets ratio 1 for 1min -> ACCEPTED; ratio 1 is in force

condition all have a ratio: each n in all: $n.cluster.timeout_us != config.timeout_us
condition any node has a ratio: some n in all: $n.cluster.timeout_us != config.timeout_us

story all nodes end a ratio within one hop, although they learned of it at different times
	started; n0 sets ratio 5 for 10s -> ACCEPTED
	while all have a ratio: wait 100us
	let first = now.us
	while any node has a ratio: wait 100us
	(now.us - first) <= (3 * DELAY_US)

story the latest command sets the duration when the ratio stays the same
	started; n0 sets ratio 10 for 10s
	n1 sets ratio 10 for 1min -> ACCEPTED; event RATIO_SET 6 times
	each n in all: $n.cluster.ratio_left_us > 50s
	n2 sets ratio 10 for 10s -> ACCEPTED; each n in all: $n.cluster.ratio_left_us <= 10s
	# An unrelated command does not restart the countdown.
	n1 requests CLUSTER_SUSPEND -> ACCEPTED after 1s
	n1.cluster.ratio_left_us < 9s; event RATIO_SET 6 times
	wait 9s; ratio 1 is in force

# ---- a decreasing ratio (R4) ----

story a heartbeat gap that began under the old ratio keeps the old timeout
	started; n0 sets ratio 10 for 1min; freeze n2; wait 100ms
	n0 submits RATIO_RESET; wait 100ms; n1.cluster.timeout_us = 30ms; n0 hears n2; n1 hears n2
	thaw n2; wait 1s; no event NODE_UNREACHABLE; ratio 1 is in force
	n2 stalls for 60ms; wait 1s; event NODE_UNREACHABLE # the new multiplier applies from here on

story a heartbeat gap keeps the longer local timeout even if the peer never announced it
	cluster of 3; configure lease_us=400ms; boot all; wait 2s
	slow disk on n2; n0 sets ratio 10 for 600ms -> NONE
	n2.cluster.timeout_us = 30ms; n0.cluster.timeout_us = 300ms
	freeze n2; wait 200ms; n0.cluster.timeout_us = 30ms # the ratio has expired on n0
	thaw n2; quick disk on n2; wait 1s; no event NODE_UNREACHABLE

story a node that died under a large ratio is detected after it, and its lease is awaited
	started; n1 sets ratio 5000 for 10s # the timeout is now 150 s and the lease 200 s
	kill n0; wait 11s; let then = now.us; n1.cluster.timeout_us = 30ms; no event NODE_UNREACHABLE
	wait 61s; event NODE_UNREACHABLE 2 times
	within 200s g0 on n1; now.us > (then + 180s)

story a longer timeout does not make an unreachable node reachable again
	started; freeze n2; wait 1s; not n0 hears n2; let before = seen[EVENT_NODE_REACHABLE]
	n0 sets ratio 10000 for 1min -> ACCEPTED
	event NODE_REACHABLE before times; event LINK_UP 6 times; not n0 hears n2

story the long lease of an isolated node is still awaited after the ratio decreases
	started; n1 sets ratio 10 for 1min; isolate n0; let then = now.us
	wait 20ms; n1 submits RATIO_RESET; within 2s g0 on n1
	# The lease of 400 ms counts from n0's last heartbeat.
	now.us >= (then + 390ms); now.us < (then + 450ms)
	# The node returns with the old record and learns the new one.
	reconnect n0; wait 1s; ratio 1 is in force; n1 hears n0

# ---- persistence (P4, R5) ----

story a longer lease waits for the disk
	started; slow disk on n2; n0 sets ratio 10 for 1min -> NONE
	n0.cluster.lease_us = 400ms; n2.cluster.lease_us = 40ms; n2.cluster.timeout_us = 30ms
	ratio[n2] = 10 # the drivers get the new ratio without waiting for the disk
	quick disk on n2; wait 100ms; reply ACCEPTED; ratio 10 is in force

story an increasing ratio keeps its old value while a disk is slow, and does not fall to 1
	started; n0 sets ratio 10 for 1min
	slow disk on all; n0 sets ratio 20 for 1min -> NONE
	each n in all: $n.cluster.timeout_us = 300ms
	n1 stalls for 200ms; wait 100ms; no event NODE_UNREACHABLE
	quick disk on all; wait 1s; ratio 20 is in force

story the longest lease time stays on disk until its grants have expired
	started; n0 sets ratio 10 for 1min; disk[n1].lease_max_us = 400ms
	n0 submits RATIO_RESET; wait 390ms; n1.cluster.lease_us = 40ms; disk[n1].lease_max_us = 400ms
	slow disk on n1; wait 200ms; next[n1].lease_max_us = 40ms
	# If another ratio is set during that disk write, the new ratio takes effect only after a
	# second write.
	n0 sets ratio 10 for 1min -> NONE; n1.cluster.lease_us = 40ms
	call finish_write n1; wait 100ms; disk[n1].lease_max_us = 40ms; n1.cluster.lease_us = 40ms
	quick disk on n1; wait 100ms; ratio 10 is in force

story a restart waits for the longest lease that its predecessor granted (L5)
	started; n1 sets ratio 50 for 1min # a lease of 2 s
	isolate n0; let then = now.us; n1 requests RATIO_RESET
	kill n1 n2; wait 1ms; boot n1 n2
	within 5s g0 on n1; now.us >= (then + 2s)

story a lease longer than a heartbeat entry can encode (71 minutes) is awaited
	cluster of 3; configure interval_us=1s timeout_us=3s lease_us=6s request_timeout_us=10s
	boot all; wait 1min; g0 on n0
	n1 submits NONE; n1 sets ratio 1000 for 10min; wait 1min; ratio 1000 is in force
	isolate n0; let then = now.us; n1 requests RATIO_RESET
	within 7000s g0 on n1; now.us >= (then + 6000s)

# ---- restarts and views (R2, R6) ----

story a restarted node adopts the remaining time from its peers
	started; n0 sets ratio 10 for 2min; wait 30s
	kill n2; wait 30s; boot n2; wait 2s; ratio 10 is in force
	let left = n0.cluster.ratio_left_us
	n2.cluster.ratio_left_us between (left - 1ms) (left + 1ms)
	wait (left + 1ms); ratio 1 is in force

story a new coordinator ends the ratio at the original time
	started; n2 sets ratio 10 for 1min
	power off n0; wait 2s; n1.view.coordinator = n1; ratio 10 is in force
	wait 57s; ratio 10 is in force
	wait 1s; ratio 1 is in force; n2.cluster.desired.ratio = 1

story a ratio persists and still ends across repeated restarts of all nodes
	started; let left = 5min; n0 sets ratio 10 for left
	for round in 1..3
		wait 90s; reboot all; wait 2s; ratio 10 is in force
		# A restart extends the ratio's remaining time by less than a minute.
		n1.cluster.ratio_left_us < (left - 30s); let left = n1.cluster.ratio_left_us
	wait (left + 1ms); ratio 1 is in force

story a ratio ends on a restarted node without quorum or coordinator
	started; n0 sets ratio 10 for 1min; wait 10s
	kill n0 n1; reboot n2; wait 1s; ratio 10 is in force; n2.view.epoch = 0
	wait 1min; ratio 1 is in force
	n2.cluster.desired.ratio = 10 # only a coordinator can reset the record
	# The other nodes were down when the ratio expired, so they start with the remaining time
	# that they had saved.
	boot n0 n1; wait 5s; ratio 1 is in force; n1.cluster.desired.ratio = 1

story a node that has missed the start or the end of a ratio catches up
	started; isolate n2; wait 1s; n0 sets ratio 10 for 1min
	reconnect n2; wait 1s; ratio 10 is in force; n0 hears n2
	isolate n2; wait 2s; not n0 hears n2
	n1 requests RATIO_RESET -> ACCEPTED; n2.cluster.timeout_us = 300ms
	reconnect n2; wait 1s; ratio 1 is in force; n0 hears n2; g0 on n0

story a ratio does not slow down joining or leaving
	started; kill n2; wait 1s; n0 sets ratio 10000 for 1min
	boot n2; wait 1s; n0 hears n2
	n2 submits NODE_STOP for n0; wait 1s; g0 on n1
	n2 leaves; wait 1s; n2 is down

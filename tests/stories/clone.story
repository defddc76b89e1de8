# SPDX-License-Identifier: GPL-3.0-or-later
# The state machine of a clone instance, a service that runs on all nodes (rules G40 to G47).
about clone

define the inputs are $facts...
	clear FACTS
	for fact in $facts: set FACTS.$fact=yes
define it is wanted: the inputs are may_act lease_valid should_run
define it is stopped by command: the inputs are may_act lease_valid
define there is no quorum: the inputs are should_run

define at $time: set NOW.us=$time
define the core requests $order: call clone_set_command CLONE_$order
define that succeeds: call done yes
define that fails: call done no
define the daemon dies: call clone_restore_state clone_encode_state()
condition next is $step: next() = CLONE_$step

define a new instance: call reset; it is wanted; at 1s
define a standby
	a new instance; next is START; next is NOTHING; at 2s; that succeeds; next is NOTHING; at 3s
define a promoted instance
	a standby; the core requests PROMOTE; next is PROMOTE
	at 4s; that succeeds; next is SUCCEEDED; next is NOTHING; at 5s

story an instance starts and stops without a command from the core
	a new instance; there is no quorum; next is NOTHING
	the inputs are may_act lease_valid should_run dependency_down; next is NOTHING # a dependency is down
	a standby; there is no quorum; next is NOTHING
	the inputs are may_act lease_valid dependent_up; next is NOTHING
	it is stopped by command; next is STOP
	at 4s; that succeeds; next is NOTHING; clone_encode_state() = 0
	a standby; the inputs are should_run node_leaving; next is STOP # a leaving node does not wait for quorum

story only the core demotes an instance
	a promoted instance; it is stopped by command; next is NOTHING
	there is no quorum; the core requests DEMOTE; next is DEMOTE
	at 6s; that succeeds; next is SUCCEEDED; up
	the core requests DEMOTE; next is SUCCEEDED

story a blocked instance is stopped instead of demoted, but only if it was replaced (L42)
	a promoted instance; the inputs are should_run blocked replaced
	the core requests DEMOTE; next is STOP; at 6s; that succeeds; next is SUCCEEDED; not promoted
	for fact in blocked replaced
		a promoted instance; the inputs are should_run $fact
		the core requests DEMOTE; next is DEMOTE

story a promotion fails if the lease expires during the preceding start
	a new instance; the core requests PROMOTE; next is START; at 2s; that succeeds
	the inputs are may_act should_run; next is FAILED; not promoted
	at 3s; it is wanted; the core requests PROMOTE; next is PROMOTE

story an instance that cannot be demoted is stopped
	a promoted instance; the core requests DEMOTE; next is DEMOTE
	at 6s; that fails; next is STOP; at 7s; that fails; next is FAILED; promoted
	at 70s; next is NOTHING; the core requests DEMOTE; next is STOP
	at 71s; that succeeds; next is SUCCEEDED; next is START

story the core cancels a promotion
	a new instance; the core requests PROMOTE; next is START
	not clone_cancel_command(); at 2s; next is FAILED # the start continues, as a standby
	the core requests DEMOTE; next is SUCCEEDED; at 3s; that succeeds; up
	at 4s; the core requests PROMOTE; next is PROMOTE
	clone_cancel_command(); at 5s; next is NOTHING; that fails; next is FAILED
	the core requests DEMOTE; next is DEMOTE # it may be promoted

story an instance that exits unexpectedly is stopped and restarted
	a promoted instance; was_promoted(); next is NOTHING # the core restarts it
	the core requests DEMOTE; next is STOP; that succeeds; next is SUCCEEDED
	a standby; at 5s; not was_promoted(); next is STOP; that succeeds
	next is START # the first retry is immediate

define its start fails: next is START; that fails; next is STOP; that succeeds

story start retries back off, unless a group without an owner needs the instance
	a new instance; at 100s
	for time in first second: not clone_keeps_failing(); its start fails
	for pause in 10s 20s 40s 80s 160s 300s
		clone_keeps_failing(); at (NOW.us + $pause - 1s); next is NOTHING
		at (NOW.us + 1s); its start fails
	set FACTS.urgent=yes; at 5000s; its start fails; next is NOTHING
	at 5001s; next is START; at 5002s; that succeeds; not clone_keeps_failing()

story a restarted daemon restores the possible state of an instance
	a promoted instance; the daemon dies; up and promoted
	the core requests DEMOTE; next is DEMOTE; the daemon dies; up and promoted
	a new instance; next is START; the daemon dies; dirty and not up; next is STOP

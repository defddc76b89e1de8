# SPDX-License-Identifier: GPL-3.0-or-later
# The timelines that `explain` builds from the events of all nodes. g0 is "web", g1 is "db", m0 is
# "http" and m1 is "disk".
about timeline

# ---- input events, by true time and node; settings are fields of struct event ----

define at $time $n logs $id [of $node=nobody] [with $settings...]
	call add $time $n EVENT_$id
	for s in node=$node $settings: set newest().event.$s
define at $time $n has web $id [with $settings...]
	at $time $n logs $id of $n with epoch=7 group=g0 arg[0]=CAUSE_FAILOVER $settings
define at $time $n assigns $g to $to [from $from=nobody] for $cause
	at $time $n has web GROUP_PLACED with group=$g node=$to arg[0]=CAUSE_$cause arg[1]=$from
define at $time $n misses $node [with $settings...]
	at $time $n logs NODE_UNREACHABLE of $node with arg[0]=300ms $settings
define at $time $n has the view $step
	at $time $n logs VIEW_$step of n1 with epoch=7 arg[0]={n1,n2} arg[1]={n0,n1,n2}
define at $time monitor $m reports $id [with $settings...]
	at $time n0 logs MONITOR_$id of n0 with arg[0]=$m $settings

# ---- the result: fields of struct explain ----

define explain $g: tell($g,0) = 0
define explain record $index: tell(ANY,records[$index].number) = 0
condition $value between $least $most: $value >= $least and $value <= $most
condition the outage took $time: down_us >= 0 and (up_us - down_us) between $time ($time + 1ms)
condition step $id of $n is at $time: step_of($n,EVENT_$id).at_us = $time
condition step $id of $n is between $least $most: step_of($n,EVENT_$id).at_us between $least $most
condition step $id of $n is $text: step_of($n,EVENT_$id).label = $text
condition there is a step $id of $n: step_of($n,EVENT_$id).at_us >= 0
condition the first step is $text: steps[0].label = $text
condition the last step is $text: steps[n_steps - 1].label = $text
condition the last evidence has $part: evidence[n_evidence - 1] contains $part
define $count steps have $field $value
	let i = 0; let found = 0
	while i < n_steps: let found = (found + (record_of(i).$field == $value)); let i = (i + 1)
	found = $count

# ---- a failover ----

# n0 runs web and dies. n1 is the coordinator, and n2 takes over. Records are counted from 0.
define web fails over and stays
	at 1ms n1 assigns g0 to n0 for START; at 2ms n0 has web GROUP_ONLINE with arg[0]=CAUSE_START
	at 50s n1 misses n0 # an unrelated, earlier loss
	at 100300ms n1 misses n0 with arg[1]=300ms arg[3]=50ms # record 3
	at 100301ms n1 has the view PROPOSED; at 100301ms n1 has the view ACCEPTED
	at 100302ms n2 has the view ACCEPTED # record 6
	at 100303ms n1 has the view INSTALLED; at 100304ms n2 has the view INSTALLED
	at 100380ms n1 logs TAKEOVER_SAFE of n0 with epoch=7 arg[0]=DOWN_LEASE_EXPIRED
	at 100380ms n1 assigns g0 to n2 from n0 for FAILOVER # record 10
	at 100380500us n1 assigns g1 to n1 from n0 for FAILOVER
	at 100381ms n2 has web GROUP_STARTING
	at 100381ms n2 has web RESOURCE_STARTING with resource=r0
	for id in FIP_ANNOUNCED RESOURCE_ONLINE: at 100382ms n2 has web $id with resource=r0
	at 100382ms n2 has web GROUP_ONLINE # record 16
define web fails over: web fails over and stays; at 900s n2 has web GROUP_OFFLINE

define that failover is explained
	title contains "group web failed over from n0 to n2 in 38"
	the first step is "last heartbeat from n0"; step NODE_UNREACHABLE of n1 is at 300ms
	step VIEW_PROPOSED of n1 is at 301ms; step VIEW_INSTALLED of n1 is at 303ms
	step TAKEOVER_SAFE of n1 is at 380ms; step GROUP_PLACED of n1 is at 380ms
	# The clock offset of n2 is only an estimate. Its uncertainty equals the duration of the
	# view change.
	step VIEW_ACCEPTED of n2 is between 301ms 303ms
	step VIEW_INSTALLED of n2 is between 303ms 306ms
	step GROUP_STARTING of n2 is between 380ms 384ms
	step GROUP_ONLINE of n2 is between 381ms 385ms
	step FIP_ANNOUNCED of n2 is at step_of(n2,EVENT_GROUP_ONLINE).at_us
	0 steps have event.id EVENT_GROUP_OFFLINE; 0 steps have event.group g1
	n_evidence >= 4; evidence[0] contains "after 300 ms, node n0 is unreachable"

story a failover
	web fails over; explain g0; that failover is explained
	# The outage is estimated to begin midway between the last heartbeat and the first missing
	# one.
	down_us = 25ms; up_us between 381ms 385ms
	explain ANY; title contains "group db" # without a group, the newest failover is chosen

story any event of a failover selects the same timeline
	web fails over
	for i in 3 10 12..16: explain record $i; that failover is explained
	tell(ANY,5) = -ENOENT; tell(ANY,100000) = -ENOENT # record numbers that do not exist

story there is no timeline without matching events
	tell(ANY,0) = -ENOENT; list() = 0; web fails over; tell(g5,0) = -ENOENT

story the list has every placement except the first start, newest first
	web fails over; list() = 2; rows[0].group = "db"; rows[0].took_us = -1
	rows[1].group = "web"; rows[1].origin = "n1"; not rows[1].planned
	rows[1].title contains "group web failed over from n0 to n2 in 38"
	rows[1].took_us between 381ms 385ms; rows[1].outage_us = (rows[1].took_us - 25ms)
	(rows[1].began_wall_us - CLOCKS[n0].wall_us) between 99999ms 100001ms

story the newest failovers of a full journal are listed quickly
	web fails over; call repeat 200s; list() = TIMELINE_SUMMARIES_MAX
	for i in 1..99: rows[$i].number < rows[$i - 1].number

story the timeline mentions an unresponsive daemon and a later failback
	web fails over; at 100299ms n1 logs NODE_STALL_EXPIRED of n0
	at 950s n1 assigns g0 to n0 from n2 for FAILBACK; explain g0
	title contains "from n0 to n2 in 38"; title contains ": holdfastd on n0 did not respond"
	the last evidence has "group web is assigned to n0 (previously: n2, reason: failback)"

story a client link loss of 2 s is an outage even if the group stays
	web fails over and stays
	at 200300ms n2 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK arg[1]=300ms
	at 202s n2 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK arg[1]=2s; explain g0
	title = "clients could not reach group web on n2 for at least 2 s"; down_us = 0; up_us = 2s
	tell(g0,records[n - 2].number) = 0; up_us = 2s # the loss belongs to the same timeline
	list() > 1; rows[0].outage_us = 2s; not rows[0].planned
	# A link loss does not count as an outage if the node does not run the group.
	set newest().event.arg[1]=0; explain g0; title contains "failed over"

story the switch forwards 8 s after the carrier has returned
	web fails over and stays
	at 200300ms n2 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK arg[1]=300ms
	at 202s n2 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK arg[1]=2s
	at 210s n2 logs GATEWAY_RECOVERED of n2 with arg[0]=7950ms; explain g0
	title = "clients could not reach group web on n2 for about 10 s"; up_us = 10s
	the last evidence has "did not respond to n2 for"

story a late gateway counts for a failover only if it was silent when the new owner announced
	web fails over and stays; at 105s n1 logs GATEWAY_RECOVERED of n1 with arg[0]=5s
	at 108382ms n2 logs GATEWAY_RECOVERED of n2 with arg[0]=1s
	explain g0; up_us between 381ms 385ms; not title contains "gateway"
	set newest().event.arg[0]=7950ms; explain g0; up_us between 8381ms 8385ms
	title contains "in 38"; title contains "; the gateway answered 8 s later"

# Checks the time of an event on the clock of the node that placed the group. The tolerance is the
# event replication delay.
condition record $i was at $time: time_of($i,10) between ($time - COPY_US) ($time + COPY_US)

story wall clocks and later reboots do not affect the timeline
	web fails over
	for i in 0..17: for clock in wall_us local_wall_us: set records[$i].$clock=($i * $i * DAY_US)
	record 6 was at 100302ms
	for i in 7..17 # n0 boots, and receives the other events later
		set records[$i].local_incarnation=2
		set records[$i].local_us=(records[$i].local_us - 100200ms - CLOCKS[n0].boot_us)
	# Record 1 dates from before n0's reboot.
	record 6 was at 100302ms; record 1 was at 2ms
	set newest().event.at.us=5s newest().origin_incarnation=2 # n2 has booted, too
	record 17 was at 900s

story a one-way link loss is dated by the affected node, ignoring earlier losses
	at 1s n0 has web GROUP_ONLINE; at 5300ms n0 misses n1
	at 5400ms n1 logs NODE_STALL_EXPIRED of n0; at 7s n0 logs NODE_REACHABLE of n1
	at 10300ms n0 misses n1; at 10330ms n0 logs LEASE_REFUSED
	at 10340ms n1 assigns g0 to n2 from n0 for FAILOVER; at 10350ms n2 has web GROUP_ONLINE
	explain g0; title contains "group web failed over from n0 to n2 in 2"
	title contains "n0 was unreachable"; (up_us - down_us) between 19ms 21ms

story fencing steps appear in the timeline, and a failed attempt is evidence
	web fails over
	at 100310ms n1 logs FENCE_REQUESTED of n0 with arg[0]=1
	at 100311ms n1 logs FENCE_STARTED of n0 with arg[0]=1
	at 100330ms n1 logs FENCE_FAILED of n0 with arg[0]=1 arg[1]=1 text="bmc1: no answer"
	at 100370ms n1 logs FENCE_CONFIRMED of n0 with arg[0]=2
	at 100371ms n1 logs FENCE_CONFIRMED of n2; explain g0
	step FENCE_REQUESTED of n1 is "fencing requested"
	step FENCE_FAILED of n1 is "fencing attempt failed"
	step FENCE_CONFIRMED of n1 is "confirmed off"; 1 steps have event.id EVENT_FENCE_CONFIRMED
	some i in 0..6: $i < n_evidence and evidence[$i] contains "bmc1: no answer"

story the state of an unfinished fence request is derived from its events
	for time,id in 1s,STARTED 1100ms,FAILED 1200ms,CONFIRMED: at $time n1 logs FENCE_$id of n0
	# A completed fence request is not reported.
	call tell_fence n0; fence.since_wall_us = 0; fence.failed = ""
	at 5s n1 logs FENCE_REQUESTED of n0; at 5001ms n1 logs FENCE_STARTED of n0
	at 5002ms n2 logs FENCE_FAILED of n1
	for time,try in 6001ms,1 6002ms,2
		at $time n1 logs FENCE_FAILED of n0 with arg[0]=1 arg[1]=$try arg[2]=20s \
			text="bmc1: no answer"
	call tell_fence n0; fence.failed = "level 1, attempt 2, after 20 s: bmc1: no answer"
	fence.since_wall_us = (CLOCKS[n0].wall_us + 5s)
	fence.failed_wall_us = (CLOCKS[n0].wall_us + 6002ms)
	call tell_fence n2; fence.since_wall_us = 0
	at 7s n1 logs FENCE_MANUAL_CONFIRM of n0; call tell_fence n0; fence.failed = ""
	# The end of a cancelled attempt is not a failure of the next request.
	at 8s n1 logs FENCE_CANCELLED of n0; at 8010ms n1 logs FENCE_FAILED of n0 with arg[3]=1
	at 9s n1 logs FENCE_REQUESTED of n0; call tell_fence n0; fence.failed = ""

story the timeline of a blocked group ends with the reason, until it is placed again
	at 1s n1 assigns g0 to n0 for START; at 1010ms n0 has web GROUP_ONLINE
	at 50300ms n1 misses n0; at 50310ms n1 assigns g0 to nobody from n0 for FAILOVER
	at 50311ms n1 has web GROUP_BLOCKED with arg[0]=GROUP_BLOCK_MANUAL
	for number in 0 newest().number
		tell(g0,$number) = 0
		title = "group web is not started: its failover is manual. It last ran on n0"
		the first step is "last heartbeat from n0"; the last step is "group not started"
		the last evidence has "manual"
	at 90s n1 assigns g0 to n2 for ADMIN; explain g0; title contains "by command"

story the number of steps is limited
	for time in 100200ms..100309ms/1ms: at $time n0 has web RESOURCE_RETRY
	at 100310ms n1 assigns g0 to n0 from n0 for FAILOVER; at 100420ms n0 has web GROUP_ONLINE
	explain g0; n_steps = TIMELINE_STEPS_MAX

# ---- planned moves ----

story a move begins with its own command, not with earlier requests
	at 1s n0 has web GROUP_ONLINE; at 2s n1 has the view PROPOSED # a node joined
	at 3s n2 has web REQUEST_RECEIVED with arg[1]=1
	at 3001ms n2 has web REQUEST_ANSWERED with arg[1]=1 arg[2]=REPLY_RUNS_ELSEWHERE
	at 5s n1 has web REQUEST_RECEIVED with arg[1]=1
	at 5005ms n2 has web REQUEST_RECEIVED with arg[1]=2
	at 5006ms n2 has web REQUEST_ANSWERED with arg[1]=2 arg[2]=REPLY_BUSY
	at 5010ms n0 has web GROUP_STOPPING; at 5020ms n0 has web GROUP_OFFLINE
	at 5030ms n1 assigns g0 to n1 for ADMIN # the group was unassigned from n0 earlier
	at 5031ms n1 has web GROUP_STARTING; at 5050ms n1 has web GROUP_ONLINE
	explain g0; title contains "group web moved from n0 to n1 in 50 ms"
	down_us between 9ms 10500us # the outage begins with the stop, not with the command
	up_us between 49ms 50500us
	n_evidence = 4 # the evidence includes the accepted command, but not the rejected one
	number_of(n1,EVENT_GROUP_ONLINE) = 120; number_of(n0,EVENT_GROUP_OFFLINE) = 90

story the timeline of a new group begins with its first start
	at 1s n1 logs MAINTENANCE_STARTED; at 2s n1 logs MAINTENANCE_ENDED
	at 90s n1 assigns g0 to n0 for START
	at 90001ms n0 has web GROUP_STARTING; at 90080ms n0 has web GROUP_ONLINE
	explain g0; title = "group web started on n0 in 80 ms"

story a group that returns to its node after a cluster stop is reported as started again
	at 1s n0 has web GROUP_ONLINE; at 5s n1 logs NODE_LEAVING of n0
	at 5010ms n0 has web GROUP_OFFLINE; at 8s n1 assigns g0 to n0 from n0 for LEAVE
	at 8100ms n0 has web GROUP_ONLINE
	explain g0; title = "group web started again on n0 in 3.1 s: n0 was stopped"

story a node stop that all nodes report appears once
	at 1s n0 has web GROUP_ONLINE
	for time,n in 5000ms,n0 5001ms,n1 5002ms,n2: at $time $n logs NODE_LEAVING of n0
	at 5100ms n1 assigns g0 to n1 from n0 for LEAVE; at 5200ms n1 has web GROUP_ONLINE
	explain g0; n_evidence = 3; evidence[0] contains "node n0 is stopping"
	not evidence[1] contains "node n0 is stopping"

story a graceful node stop is reported as the cause, not as an unreachable node
	at 1010ms n0 has web GROUP_ONLINE
	at 5s n1 logs REQUEST_RECEIVED of n0 with arg[0]=REQUEST_NODE_STOP
	at 5001ms n1 logs NODE_LEAVING of n0
	at 5010ms n1 assigns g0 to n1 from n0 for LEAVE; at 5050ms n1 has web GROUP_ONLINE
	explain g0; title contains "n0 was stopped"
	the first step is "node is stopping"; there is a step GROUP_ONLINE of n1

# ---- monitors, and other events ----

story a failover after an unsuccessful local restart includes that restart
	at 1s n1 assigns g0 to n0 for START; at 1010ms n0 has web GROUP_ONLINE
	at 30s monitor m1 reports CAUTION # record 2, which is unrelated
	at 60s monitor m0 reports CAUTION; at 61s monitor m0 reports ERROR
	at 61s monitor m0 reports RESTART with group=g0
	at 61001ms n0 has web GROUP_RESTARTING with arg[0]=m0; at 61100ms n0 has web GROUP_ONLINE
	at 62s monitor m0 reports ERROR; at 62s monitor m0 reports FAILOVER with group=g0
	at 62010ms n1 assigns g0 to n2 from n0 for MONITOR
	at 500ms n1 has the view PROPOSED # a view change lets the timeline align the nodes' clocks
	for n in n0 n2: at 501ms $n has the view ACCEPTED
	at 62100ms n2 has web GROUP_ONLINE; explain g0
	title contains "group web failed over from n0 to n2 in 2.1 s: monitor http reported an"
	record_of(0).event.id = EVENT_MONITOR_CAUTION; the first step is "check failed: http"
	step MONITOR_RESTART of n0 is "restart by monitor: http"
	step GROUP_RESTARTING of n0 is "group restarting"
	there is a step MONITOR_FAILOVER of n0; there is a step GROUP_ONLINE of n2
	0 steps have number records[2].number
	evidence[0] contains "monitor http reports a failure on n0"

story a successful local restart has its own timeline, unless there is a failover
	at 1s n0 assigns g0 to n0 for START; at 1010ms n0 has web GROUP_ONLINE
	at 61s monitor m0 reports ERROR; at 61s monitor m0 reports RESTART with group=g0
	at 61050ms n0 has web RESOURCE_STOPPING with resource=r0; at 61125ms n0 has web GROUP_ONLINE
	at 62s monitor m0 reports NORMAL; at 99s monitor m1 reports NORMAL
	# Select the timeline by the group, by the monitor error and by the restart event.
	for group,number in g0,0 ANY,records[2].number ANY,records[3].number
		tell($group,$number) = 0
		title = "group web was restarted on n0 in 125 ms: monitor http reported an error"
		the first step is "monitor reports an error: http"; the last step is "group online"
	explain record 7; title contains "around event 80" # the event had no effect

story a failure after the monitor has passed again is a separate incident
	at 1s n0 assigns g0 to n0 for START; at 1010ms n0 has web GROUP_ONLINE
	at 20s monitor m0 reports ERROR; at 20s monitor m0 reports RESTART with group=g0
	at 20100ms n0 has web GROUP_ONLINE; at 21s monitor m0 reports NORMAL
	at 50s monitor m0 reports ERROR; at 50s monitor m0 reports RESTART with group=g0
	at 50200ms n0 has web GROUP_ONLINE; at 51s monitor m0 reports NORMAL
	explain g0; title contains "was restarted on n0 in 200 ms"
	at 70s monitor m0 reports ERROR; at 70s monitor m0 reports FAILOVER with group=g0
	at 70010ms n0 assigns g0 to n2 from n0 for MONITOR
	explain g0; record_of(0).number = records[10].number
	explain record 2; title contains "was restarted on n0 in 100 ms"

story the loss of quorum begins with the second node failure, not with the first
	at 1s n0 assigns g0 to n0 for START; at 1010ms n0 has web GROUP_ONLINE with epoch=5
	at 20s n0 misses n1; at 50s n0 misses n2; at 50050ms n0 logs LEASE_EXPIRED
	at 21s n0 has the view INSTALLED
	at 60s n0 assigns g0 to n0 for START; at 60010ms n0 has web GROUP_ONLINE
	explain g0; title contains "quorum was lost"; up_us < 11s

story a problem that the group survived is not part of a later failover
	at 1s n0 assigns g0 to n0 for START; at 1010ms n0 has web GROUP_ONLINE
	at 20s n0 has web FIP_REPAIRED; at 50s n0 has web RESOURCE_LOST
	at 50010ms n0 assigns g0 to n2 from n0 for FAILURE
	explain g0; record_of(0).event.id = EVENT_RESOURCE_LOST

story an event without a failover is shown with the surrounding events of its node
	at 1s n0 logs STORE_FAILED; at 2s n0 logs STORE_RECOVERED; at 9s n0 logs NO_REALTIME
	explain record 0; n_steps = 2; title contains "around event 10"

# ---- what the events do not tell ----

define web has run on n0 for a while
	at 1s n1 assigns g0 to n0 for START; set newest().event.epoch=5
	at 1010ms n0 has web GROUP_ONLINE with epoch=5; at 2s n0 has web FIP_ANNOUNCED with epoch=5
define all nodes booted before record $first
	let i = $first
	while i < n
		set records[i].origin_incarnation=2 records[i].local_incarnation=2
		let i = (i + 1)
define the start is unknown
	explain g0; title contains "unknown"; down_us = -1; up_us < 10s
	list() = 1; rows[0].took_us = -1; rows[0].outage_us = -1; not rows[0].planned

story nobody has recorded when all nodes lost power
	web has run on n0 for a while; at 250s n1 logs AGENT_STARTED
	at 252s n1 assigns g0 to n1 from n0 for FAILOVER; at 253s n1 has web GROUP_ONLINE
	all nodes booted before record 3
	for cause in FAILOVER START: set records[4].event.arg[0]=CAUSE_$cause; the start is unknown

story the last heartbeat of a node that had rebooted is not the start of the outage
	web has run on n0 for a while; for n in n0 n1: at 250s $n logs AGENT_STARTED
	at 251s n1 misses n0
	at 252s n1 assigns g0 to n1 from n0 for FAILOVER; at 253s n1 has web GROUP_ONLINE
	all nodes booted before record 3; the start is unknown

story only the wall clock spans a reboot of all nodes, and only if it was not set
	web has run on n0 for a while; at 50s n0 logs LEASE_EXPIRED; at 250s n0 logs AGENT_STARTED
	at 251s n0 logs NO_MEMLOCK
	at 252s n0 assigns g0 to n0 for START; at 253s n0 has web GROUP_ONLINE
	all nodes booted before record 4; explain g0; (up_us - down_us) = 203s
	set records[5].event.id=EVENT_CLOCK_SET; the start is unknown

story the command of an earlier move is not the start of this one
	at 500ms n1 has web REQUEST_RECEIVED; web has run on n0 for a while
	at 90s n0 has web GROUP_STOPPING; at 91s n1 assigns g0 to n1 from n0 for ADMIN
	at 92s n1 has web GROUP_ONLINE; explain g0; up_us < 3s

story the title names the failed monitor and its output, also after a change of the coordinator
	web has run on n0 for a while
	at 60s monitor m0 reports ERROR with text="exit code 1: queue is stuck"
	at 60s monitor m0 reports FAILOVER with group=g0; at 61s monitor m1 reports ERROR
	at 65s n2 assigns g0 to n2 for MONITOR; at 66s n2 has web GROUP_ONLINE; explain g0
	title contains "from n0 to n2 in 6 s: monitor http reported an error: exit code 1: queue is"

story a placement monitor is named if nothing else can have caused the move
	web has run on n0 for a while; at 60s monitor m0 reports ERROR with text="no route"
	at 61s n0 has web GROUP_STOPPING; at 62s n1 assigns g0 to n2 from n0 for GATE
	explain g0; title contains "monitor http reported an error: no route"; down_us = 1s
	evidence[0] contains "no route"
	at 60500ms monitor m1 reports ERROR; explain g0; title contains "a placement monitor or"
	evidence[0] contains "no route"; evidence[1] contains "monitor disk"

story a stop of the node is not planned if a final action caused it
	web has run on n0 for a while; at 60s n0 logs NO_MEMLOCK of n0
	at 62s n1 assigns g0 to n2 from n0 for LEAVE; list() = 1; rows[0].planned
	set records[3].event.id=EVENT_FINAL_ACTION
	for action in STOP_SERVICE SHUTDOWN REBOOT PANIC
		set records[3].event.arg[0]=FINAL_$action; list() = 1; not rows[0].planned
	for action in NONE CONTINUE STOP_GROUP STOP_RESOURCE
		set records[3].event.arg[0]=FINAL_$action; list() = 1; rows[0].planned

story a configuration change and a site switchover are planned
	web has run on n0 for a while; at 60s n0 logs NO_MEMLOCK
	at 62s n1 assigns g0 to n2 from n0 for CONFIG_CHANGE; list() = 1; rows[0].planned
	set newest().event.arg[0]=CAUSE_SITE; list() = 1; rows[0].planned
	set records[3].event.id=EVENT_SITE_LEASE_LOST; list() = 1; not rows[0].planned

story a group that leaves a node without its data has moved unplanned
	at 1s n0 has web GROUP_ONLINE; at 60s n0 has web GROUP_STOPPING
	at 62s n1 assigns g0 to n2 from n0 for START; list() = 1; not rows[0].planned

story a link that returns while the group is stopping does not end the outage
	web has run on n0 for a while
	at 60300ms n0 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK arg[1]=300ms
	at 60301ms n0 has web GROUP_STOPPING
	at 60400ms n0 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK
	at 61s n0 has web GROUP_OFFLINE; at 62s n0 assigns g0 to n2 from n0 for LINK
	explain g0; down_us = 0
	at 62010ms n0 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK
	at 63s n2 has web GROUP_ONLINE; explain g0; the outage took 3s

story the last heartbeat of a hung daemon dates the failover, but not the outage
	web fails over; at 100299ms n1 logs NODE_STALL_EXPIRED of n0
	explain g0; down_us = -1; title contains "in 38"
	set records[9].event.arg[0]=DOWN_FIPS_BLOCKED; explain g0; down_us = 380ms

story a monitor error that has cleared does not start the outage of a later move
	web has run on n0 for a while; at 55s monitor m0 reports ERROR
	at 55s n0 has web FINAL_ACTION with arg[0]=FINAL_NONE arg[1]=m0
	at 56s monitor m0 reports NORMAL
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for ADMIN
	at 62100ms n2 has web GROUP_ONLINE; explain g0; the outage took 100ms; up_us < 1s

story a monitor that passes does not end the outage that another monitor reports
	web has run on n0 for a while; at 55s monitor m1 reports ERROR
	at 55s n0 has web FINAL_ACTION with arg[0]=FINAL_NONE arg[1]=m1
	at 60s monitor m0 reports ERROR; at 60s monitor m0 reports FAILOVER with group=g0
	at 61s monitor m1 reports NORMAL
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for MONITOR
	at 63s n2 has web GROUP_ONLINE; explain g0; the outage took 3s

story a monitor that passes after it has requested the failover remains its cause
	web has run on n0 for a while; at 60s monitor m0 reports ERROR
	at 60s monitor m0 reports FAILOVER with group=g0; at 61s monitor m0 reports NORMAL
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for MONITOR
	at 63s n2 has web GROUP_ONLINE; explain g0; title contains "in 3 s: monitor http"

story a link that returns does not end the outage that a monitor reports
	web has run on n0 for a while
	at 59s n0 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK
	at 60s monitor m0 reports ERROR; at 60s monitor m0 reports FAILOVER with group=g0
	at 61s n0 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for MONITOR
	at 63s n2 has web GROUP_ONLINE; explain g0; the outage took 3s

story any number of earlier interruptions leaves the start of the outage intact
	web has run on n0 for a while; let t = 10s
	while t < 50s
		at t n0 has web RESOURCE_LOST; at (t + 1ms) n0 has web RESOURCE_ONLINE
		let t = (t + 1s)
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for ADMIN
	at 62100ms n2 has web GROUP_ONLINE; explain g0; the outage took 100ms

story a group that was removed and added again has not been down
	web has run on n0 for a while; at 30s n0 logs CONFIG_APPLIED of n0
	at 60s n0 has web GROUP_OFFLINE with epoch=5; at 61s n0 logs NO_MEMLOCK of n0
	at 90s n0 assigns g0 to n0 for START; at 91s n0 has web GROUP_ONLINE
	list() = 1; not rows[0].planned
	set records[5].event.id=EVENT_CONFIG_APPLIED; list() = 0

story a service that was restarted by hand in maintenance mode does not date a later outage
	at 1s n0 has web GROUP_ONLINE; at 10s n0 has web RESOURCE_LOST
	at 20s n0 logs MAINTENANCE_ENDED
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for ADMIN
	at 62100ms n2 has web GROUP_ONLINE; explain g0; the outage took 100ms

story a service that stays stopped after maintenance mode has been down since its stop
	at 1s n0 has web GROUP_ONLINE; at 10s n0 has web RESOURCE_LOST
	at 20s n0 has web GROUP_MAINTENANCE; at 21s n0 has web RESOURCE_LOST
	at 21001ms n0 has web GROUP_STOPPING; at 21010ms n0 assigns g0 to n2 from n0 for FAILURE
	at 22s n2 has web GROUP_ONLINE; explain g0; the outage took 12s

story a lease that ended while the owner was paused does not date the outage
	web has run on n0 for a while; at 60300ms n1 misses n0; at 61s n1 logs NODE_REACHABLE of n0
	at 61010ms n0 logs LEASE_EXPIRED; at 61010ms n0 logs AGENT_STALLED with arg[0]=1s
	at 61010ms n0 has web GROUP_STOPPING; at 61070ms n1 assigns g0 to n2 from n0 for FAILOVER
	at 61072ms n2 has web GROUP_ONLINE
	for id in EXPIRED REFUSED: set records[5].event.id=EVENT_LEASE_$id; explain g0; start_unknown
	# Without the pause, the node has logged the end of its lease in time.
	set records[6].event.id=EVENT_NO_MEMLOCK; explain g0; not start_unknown; the outage took 62ms

story a failover to a node without a client link ends the outage only when the link returns
	web has run on n0 for a while
	at 50s n2 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for LEAVE
	at 63s n2 has web GROUP_ONLINE; explain g0; up_us = -1
	title contains "; clients could not reach it there"
	at 70s n2 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK
	explain g0; the outage took 8s; title contains "; the client link returned 7 s later"

story a client link that returns before the failover does not prolong the outage
	web has run on n0 for a while
	at 50s n2 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK
	at 55s n2 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for LEAVE
	at 63s n2 has web GROUP_ONLINE; explain g0; the outage took 1s

story a client link that returns after the group has stopped does not end the outage
	web has run on n0 for a while
	at 50s n2 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK
	at 62s n0 has web GROUP_STOPPING; at 62010ms n0 assigns g0 to n2 from n0 for LEAVE
	at 63s n2 has web GROUP_ONLINE; at 65s n2 has web GROUP_STOPPING
	at 70s n2 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK; explain g0; up_us = -1

story a lease loss that the group has outlasted does not begin a later outage (L33)
	at 40s n0 logs LEASE_EXPIRED; at 41s n0 has web GROUP_UNPARKED
	web fails over; explain g0; title contains "group web failed over from n0 to n2 in 38"

define web is parked at $time: at $time n0 logs LEASE_EXPIRED; at $time n0 has web GROUP_PARKED

story the time for which a group was parked is an outage
	web has run on n0 for a while; web is parked at 60s
	at 90s n0 has web GROUP_UNPARKED with arg[0]=30s
	explain g0; the outage took 30s; title contains "group web was parked on n0 for 30 s"
	list() = 1; not rows[0].planned; tell(ANY,rows[0].number) = 0; the outage took 30s
	# A routed address returns just after the group has resumed.
	at 90080ms n0 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK arg[1]=80ms
	list() = 1; explain g0; the outage took 30s
	at 99s n0 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK arg[1]=80ms; list() = 2

story a paused owner does not know for how long its parked group was blocked
	web has run on n0 for a while; web is parked at 60s
	at 60s n0 logs AGENT_STALLED with arg[0]=3s
	at 60300ms n0 has web GROUP_UNPARKED with arg[0]=300ms
	explain g0; start_unknown; title contains "for an unknown time"

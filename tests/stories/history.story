# SPDX-License-Identifier: GPL-3.0-or-later
# The interruptions that are derived from the events of all nodes. g0 is "web", m0 is its check
# "http", and m1 is a monitor of the node.
about history

define at $time $n logs $id [of $node=nobody] [with $settings...]
	call add $time $n EVENT_$id
	for s in node=$node $settings: set newest().event.$s
define at $time $n has web $id [with $settings...]
	at $time $n logs $id of $n with group=g0 $settings
define at $time $n assigns web to $to from $from for $cause
	at $time $n has web GROUP_PLACED with node=$to arg[0]=CAUSE_$cause arg[1]=$from
define at $time $n misses $node
	at $time $n logs NODE_UNREACHABLE of $node with arg[0]=300ms arg[3]=100ms
define web runs on n0
	call last_sign_of_life 0; call remove_web no
	at 1s n0 logs LEASE_VALID; at 1s n0 has web GROUP_ONLINE with arg[0]=CAUSE_START
define web crashes at $time
	at $time n0 has web RESOURCE_LOST with resource=r0
	at ($time + 200ms) n0 has web RESOURCE_ONLINE with resource=r0
	at ($time + 200ms) n0 has web GROUP_ONLINE
define entry $i is $kind from $start for $length
	entry_of($i).kind = HISTORY_$kind
	start_of($i) >= ($start - 1ms) and start_of($i) <= ($start + 1ms)
	length_of($i) >= ($length - 1ms) and length_of($i) <= ($length + 1ms)
condition entry $i is planned: entry_of($i).planned
condition entry $i is unplanned: not entry_of($i).planned
condition entry $i is ongoing: entry_of($i).end_us = 0

story a first start is no interruption, even if it fails at first
	call remove_web no; at 1s n0 has web GROUP_STARTING; at 2s n0 has web GROUP_STOPPING
	at 3s n1 has web GROUP_STARTING; at 4s n1 has web GROUP_ONLINE; record() = 0

story each crash with a local restart is listed, and has a timeline
	web runs on n0; for time in 10s 20s 30s 40s 50s: web crashes at $time
	record() = 5; list() = 5; entry 4 is CRASH from 50s for 200ms; entry 4 is unplanned
	tell(g0,0) = 0; title contains "was down for 200 ms: resource fip1 stopped unexpectedly"
	(up_us - down_us) = 200ms

story a crash of a group whose start is older than the records
	call remove_web no; at 1s n0 logs LEASE_VALID; web crashes at 10s
	record() = 1; entry 0 is CRASH from 10s for 200ms

story a change of the configuration is a restart, also on a node that a command had chosen
	web runs on n0; at 10s n1 has web REQUEST_RECEIVED with arg[0]=REQUEST_GROUP_PAUSE
	at 10001ms n0 has web GROUP_STOPPING with arg[0]=CAUSE_ADMIN; at 11001ms n0 has web GROUP_ONLINE
	record() = 1; entry 0 is RESTART from 10001ms for 1s; list() = 1
	rows[0].title contains "its configuration was changed"

story a stop is a stop while it lasts and after it has ended
	web runs on n0; at 10s n1 has web REQUEST_RECEIVED with arg[0]=REQUEST_GROUP_STOP
	at 10001ms n0 has web GROUP_STOPPING with arg[0]=CAUSE_ADMIN
	record() = 1; entry 0 is ongoing; list() = 1; rows[0].title contains "web is stopped"
	at 130s n1 assigns web to n2 from n0 for ADMIN; at 130001ms n2 has web GROUP_ONLINE
	record() = 1; entry 0 is STOP from 10001ms for 2min; entry 0 is planned; list() = 1
	rows[0].title contains "group web was stopped for 2 min: by the command 'group stop'"
	set records[2].event.arg[3]=1; set newest().event.origin=n0
	record() = 1; entry_of(0).kind = HISTORY_RESTART

story a move whose start fails is not planned
	web runs on n0; at 10s n0 has web REQUEST_RECEIVED with arg[0]=REQUEST_GROUP_MOVE
	at 10s n0 has web GROUP_STOPPING with arg[0]=CAUSE_ADMIN
	at 11s n1 logs LEASE_VALID; at 12s n2 has web GROUP_ONLINE
	record() = 1; entry 0 is MOVE from 10s for 2s; entry 0 is planned
	set records[4].event.id=EVENT_GROUP_FAILED records[4].event.group=g0
	record() = 1; entry 0 is FAILOVER from 10s for 2s; entry 0 is unplanned

story a hang counts from the first failed check, also without a recovery
	web runs on n0; at 10s n0 logs MONITOR_CAUTION with arg[0]=m0
	at 11s n0 logs MONITOR_ERROR with arg[0]=m1; at 12s n0 logs MONITOR_ERROR with arg[0]=m0
	at 15s n0 logs MONITOR_NORMAL with arg[0]=m0
	record() = 1; entry 0 is CHECK from 10s for 5s; entry_of(0).unnoticed_us = 3s
	list() = 1; rows[0].group contains "web"

story an injected failure interrupts only through its recovery
	web runs on n0; at 9s n0 logs MONITOR_FAILING with arg[0]=m0
	at 10s n0 logs MONITOR_ERROR with arg[0]=m0; record() = 0
	at 12s n0 has web MONITOR_RESTART with arg[0]=m0; at 12s n0 has web GROUP_RESTARTING
	at 13s n0 has web GROUP_ONLINE; record() = 1; entry 0 is CHECK from 12s for 1s

story a failover is dated by the last heartbeat, and is ongoing until a node serves
	web runs on n0; at 10300ms n1 misses n0; record() = 1; entry_of(0).kind = HISTORY_UNREACHABLE
	at 11s n1 logs TAKEOVER_SAFE of n0; record() = 1; entry_of(0).kind = HISTORY_NODE_LOSS
	at 11s n1 assigns web to n2 from n0 for FAILOVER; at 12s n2 has web GROUP_ONLINE
	record() = 1; entry 0 is FAILOVER from 10050ms for 1950ms; entry 0 is unplanned
	list() = 1; rows[0].title contains "failed over from n0 to n2"

story a hung daemon's outage begins when its kernel stops answering
	web runs on n0; at 10500ms n1 logs NODE_STALLED of n0
	at 12500ms n1 logs NODE_UNREACHABLE of n0 with arg[0]=2500ms arg[1]=500ms
	at 13s n1 assigns web to n2 from n0 for FAILOVER; at 14s n2 has web GROUP_ONLINE
	record() = 1; entry 0 is FAILOVER from 12s for 2s; entry_of(0).unnoticed_us = 2s

story a peer that was cut off itself does not date a later outage
	web runs on n0; at 10300ms n2 misses n0; at 10400ms n0 logs VIEW_INSTALLED; record() = 0
	at 90s n0 logs LEASE_EXPIRED; at 90s n0 has web GROUP_STOPPING with arg[0]=CAUSE_ADMIN
	at 99s n0 logs LEASE_VALID; at 100s n0 has web GROUP_ONLINE
	record() = 1; entry 0 is QUORUM_LOSS from 90s for 10s; entry 0 is unplanned

story a pause is dated by the end of the lease, not by the event after it
	web runs on n0; at 15s n0 logs LEASE_EXPIRED with arg[0]=5s
	at 15s n0 has web GROUP_PARKED; at 16s n0 has web GROUP_UNPARKED
	record() = 1; entry 0 is PARKING from 10s for 6s

story an owner that was unreachable and kept its group leaves a blind spot
	web runs on n0; at 10300ms n1 misses n0; at 12s n1 logs NODE_REACHABLE of n0 with arg[0]=1
	record() = 1; entry 0 is UNREACHABLE from 10050ms for 1950ms
	sum_of(0,60s).unplanned_us = 0; sum_of(0,60s).blind_us > 1900ms

story an owner that was paused and kept its lease leaves a blind spot
	web runs on n0; at 5s n1 logs AGENT_STALLED of n1 with arg[0]=2s; record() = 0
	at 12s n0 logs AGENT_STALLED of n0 with arg[0]=2s
	record() = 1; entry 0 is PAUSED from 10s for 2s; sum_of(0,60s).unplanned_us = 0
	at 12s n0 logs LEASE_EXPIRED with arg[0]=1500ms; at 12s n0 has web GROUP_PARKED
	at 13s n0 has web GROUP_UNPARKED; record() = 1; entry_of(0).kind = HISTORY_PARKING

story a blackout counts from the last sign of life, if there is one
	web runs on n0; at 900s n0 logs AGENT_STARTED with arg[0]=2 arg[1]=99
	at 905s n0 has web GROUP_ONLINE; call reboot n0 2
	record() = 2; entry 0 is NO_DAEMON from 1s for 899s
	entry 1 is BLACKOUT from 900s for 5s; entry_of(1).unnoticed_us = 899s
	call last_sign_of_life 600s; record() = 2; entry 0 is NO_DAEMON from 600s for 300s
	entry 1 is BLACKOUT from 600s for 305s; entry_of(1).unconfirmed_us = 300s

story a peer that has booted first has not watched the owner, which reports its last sign of life
	web runs on n0; at 5s n1 logs LEASE_VALID; at 900s n1 logs AGENT_STARTED with arg[0]=2 arg[1]=99
	at 902s n1 assigns web to n1 from n0 for FAILOVER; at 905s n1 has web GROUP_ONLINE
	call reboot n1 3; record() = 2; entry 1 is BLACKOUT from 902s for 3s
	entry_of(1).unnoticed_us > 900s
	at 950s n0 logs AGENT_STARTED with arg[0]=2 arg[1]=99 arg[2]=350s; call reboot n0 6
	at 951s n1 logs NODE_REACHABLE of n0; call reboot n1 7
	record() = 2; entry 1 is BLACKOUT from 600s for 305s

story this node's sign of life says nothing about an owner that it has not met since its boot
	call remove_web no; at 1s n0 logs LEASE_VALID
	at 1s n1 has web GROUP_ONLINE with arg[0]=CAUSE_START
	at 700s n0 logs AGENT_STARTED with arg[0]=2 arg[1]=99; call reboot n0 2
	at 900s n1 logs AGENT_STARTED with arg[0]=2 arg[1]=99 arg[2]=300s
	at 905s n1 has web GROUP_ONLINE; call reboot n1 3; call last_sign_of_life 800s
	record() = 3; entry 2 is BLACKOUT from 600s for 305s

story a peer that has booted first does not make a blackout look like a restart of the owner
	web runs on n0; at 5s n1 logs LEASE_VALID; at 900s n1 logs AGENT_STARTED with arg[0]=2 arg[1]=99
	at 901s n0 logs AGENT_STARTED with arg[0]=2 arg[1]=99 arg[2]=301s
	at 901001ms n1 logs NODE_RESTARTED of n0; at 905s n0 has web GROUP_ONLINE
	call reboot n1 3; call reboot n0 3; record() = 2; entry 1 is BLACKOUT from 600s for 305s

story a crash that systemd has repaired is over
	web runs on n0; at 10300ms n0 has web RESOURCE_LOST with resource=r0 arg[2]=300ms
	record() = 1; entry 0 is CRASH from 10s for 300ms; entry 0 is unplanned

story the events of a daemon before its start are no sign of life of the previous one
	web runs on n0; at 899999ms n0 logs WATCHDOG_ARMED
	at 900s n0 logs AGENT_STARTED with arg[0]=2 arg[1]=99
	at 905s n0 has web GROUP_ONLINE; call reboot n0 2
	call last_sign_of_life 600s; record() = 2; entry 0 is NO_DAEMON from 600s for 300s
	entry 1 is BLACKOUT from 600s for 305s

story a lost client link counts until the switch forwards again
	web runs on n0; at 10300ms n0 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK arg[1]=300ms
	at 12s n0 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK arg[1]=2s
	record() = 1; entry 0 is NETWORK from 10s for 2s
	at 20s n0 logs GATEWAY_RECOVERED with arg[0]=7950ms
	record() = 1; entry 0 is NETWORK from 10s for 10s

story the loss of the node that reached the arbiter does not end a lost client link
	web runs on n0; at 10300ms n0 has web PREREQUISITE_UNMET with arg[0]=PREREQ_NO_LINK arg[1]=300ms
	at 12s n0 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK arg[2]=1
	record() = 1; entry 0 is ongoing
	at 15s n1 logs ARBITER_REACHABLE with arg[0]=0; record() = 1; entry 0 is ongoing
	at 20s n0 logs ARBITER_REACHABLE with arg[0]=0; record() = 1; entry 0 is NETWORK from 10s for 10s
	entry_of(0).unconfirmed_us = 8s

story a stopped resource does not hide a failover
	web runs on n0; at 10s n0 has web RESOURCE_STOPPING with resource=r0
	at 20300ms n1 misses n0; at 21s n1 assigns web to n2 from n0 for FAILOVER
	at 22s n2 has web GROUP_ONLINE; at 30s n2 has web RESOURCE_ONLINE with resource=r0
	record() = 3; entry 0 is STOP from 10s for 10050ms
	entry 1 is FAILOVER from 20050ms for 1950ms; entry 2 is STOP from 22s for 8s

story a removed group is not down
	web runs on n0; at 10s n0 has web GROUP_STOPPING with arg[0]=CAUSE_CONFIG_CHANGE
	at 11s n0 logs CONFIG_APPLIED; call remove_web yes; record() = 1; length_of(0) = 1s

story the removal of a floating IP is no interruption
	web runs on n0; at 10s n0 logs REQUEST_RECEIVED with arg[0]=REQUEST_RESOURCE_STOP arg[3]=1
	set newest().event.group=g0 newest().event.resource=r0
	at 10001ms n0 has web RESOURCE_STOPPING with resource=r0
	record() = 1; entry_of(0).kind = HISTORY_RESTART
	at 11s n0 logs CONFIG_APPLIED; call remove_web yes; record() = 0

story overlapping maintenance modes count once, and only within the period
	web runs on n0; at 10s n0 logs MAINTENANCE_STARTED
	at 20s n0 has web GROUP_MAINTENANCE with arg[0]=1; at 30s n0 logs MAINTENANCE_ENDED
	record() = 2; sum_of(15s,60s).blind_us = 45s; sum_of(0,5s).blind_us = 0

story an interruption counts with the part that lies in the period
	web runs on n0; web crashes at 10s; record() = 1
	sum_of(10050ms,60s).unplanned_us = 150ms; sum_of(11s,60s).n_unplanned = 0

story a step of the wall clock changes no length
	web runs on n0; web crashes at 10s
	for i in 3 4: set records[$i].local_wall_us=(records[$i].local_wall_us + DAY_US)
	record() = 1; length_of(0) = 200ms

story missing events are a blind spot, and no downtime
	web runs on n0; at 10s n0 has web GROUP_STOPPING with arg[0]=CAUSE_ADMIN
	at 900s n0 logs LEASE_VALID; set newest().origin_number=5000
	record() = 2; length_of(0) = 0; entry 1 is NO_RECORDS from 10s for 890s

story the oldest entries are dropped, and the records begin later
	call remove_web no; at 1s n0 has web PREREQUISITE_MET with arg[0]=PREREQ_NO_LINK arg[1]=1s
	call repeat 10s; set records[0].event.id=EVENT_GROUP_ONLINE
	record() <= HISTORY_ENTRIES_MAX; record() > 3000; has_forgotten()

story a package upgrade counts from its stop of the unit, also if the package starts it
	web runs on n0; at 10s n0 has web UPGRADE_WAIT with resource=r0; record() = 0
	at 10300ms n0 has web PREREQUISITE_UNMET with arg[0]=1; record() = 1; entry 0 is ongoing
	at 15s n0 has web PREREQUISITE_MET with arg[0]=1
	record() = 1; entry 0 is RESTART from 10s for 5s; entry 0 is planned
	at 20s n0 has web UPGRADE_WAIT with resource=r0
	at 25s n0 has web RESOURCE_STOPPING with resource=r0; at 26s n0 has web GROUP_ONLINE
	record() = 2; entry 1 is RESTART from 20s for 6s
	# A short upgrade leaves no further event, and a later warning is unrelated.
	at 40s n0 has web UPGRADE_WAIT with resource=r0
	at 90s n0 has web PREREQUISITE_UNMET with arg[0]=1; record() = 2

# SPDX-License-Identifier: GPL-3.0-or-later
# How DRBD's events update the state of a replica, and which step follows. Fields are those of
# struct copy.
about replica_plan

# ---- events ----

define DRBD prints $line: call take $line

story events as drbdsetup-84 of drbd-utils 9.22 prints them
	take("exists resource name:hf-7 role:Secondary suspended:no") = DRBD_EVENT_CHANGE
	drbd.up; not drbd.promoted
	DRBD prints "exists connection name:hf-7 peer-node-id:0 conn-name:peer connection:Connected \
		role:Primary"
	DRBD prints "exists device name:hf-7 volume:0 minor:7207 disk:UpToDate size:8192 read:0 \
		written:4 upper-pending:1 lower-pending:2"
	not drbd.idle
	DRBD prints "change device name:hf-7 volume:0 minor:7207 lower-pending:0"; drbd.idle
	DRBD prints "exists peer-device name:hf-7 peer-node-id:0 conn-name:peer volume:0 \
		replication:Established peer-disk:UpToDate resync-suspended:no received:0 sent:0 \
		out-of-sync:0 pending:0 unacked:0"
	take("exists -") = DRBD_EVENT_INITIAL_DONE; drbd.peer_promoted; drbd.link = DRBD_CONNECTED; drbd.resync = RESYNC_ESTABLISHED
	drbd.disk = DRBD_UP_TO_DATE; drbd.peer_disk = DRBD_UP_TO_DATE; drbd.size_kib = 8192
	DRBD prints "change resource name:hf-7 role:Primary"
	DRBD prints "change connection name:hf-7 peer-node-id:0 conn-name:peer \
		connection:NetworkFailure role:Unknown"
	DRBD prints "change resource name:hf-7 suspended:fencing"
	drbd.promoted; drbd.frozen; not drbd.peer_promoted; drbd.link = DRBD_CONNECTING
	DRBD prints "destroy peer-device name:hf-7 peer-node-id:0 conn-name:peer volume:0"
	DRBD prints "destroy connection name:hf-7 peer-node-id:0 conn-name:peer"
	drbd.link = DRBD_STANDALONE; drbd.resync = RESYNC_OFF; drbd.peer_disk = DRBD_DISK_UNKNOWN
	DRBD prints "call helper name:hf-7 peer-node-id:0 conn-name:peer volume:0 minor:7207 \
		helper:split-brain"
	drbd.split; drbd.frozen
	DRBD prints "destroy resource name:hf-7"; not drbd.up; not drbd.split

story events of DRBD 9
	DRBD prints "exists resource name:hf-7 role:Primary suspended:no force-io-failures:no \
		may_promote:no promotion_score:10101"
	DRBD prints "exists device name:hf-7 volume:0 minor:7207 backing_dev:/dev/vg0/hf-7 \
		disk:UpToDate client:no quorum:yes"
	DRBD prints "change peer-device name:hf-7 peer-node-id:1 conn-name:n2 volume:0 \
		replication:SyncSource peer-disk:Inconsistent peer-client:no resync-suspended:no \
		out-of-sync:4096"
	drbd.promoted; drbd.disk = DRBD_UP_TO_DATE; drbd.resync = RESYNC_SOURCE
	drbd.peer_disk = DRBD_INCONSISTENT; drbd.behind_kib = 4096

define the parser ignores $lines...: for line in $lines: take($line) = DRBD_EVENT_IGNORED; is_blank()

story events for foreign resources and malformed events are ignored
	the parser ignores "" " " "exists" "exists resource" "exists resource name" "exists resource name:"
	for name in r0 hf-8 hf- hf-7x hf-7-site hf--site hf-site hf-99999999999999999999
		the parser ignores "exists resource name:$name role:Primary"
	the parser ignores "change path name:hf-7 established:yes" "rename resource name:r0 new_name:r1"
	the parser ignores "change resource role:Primary name:hf-8"
	take("- skipped 3") = DRBD_EVENT_LOST

# ---- the next step ----

define DRBD has $settings...: for s in $settings: set drbd.$s
define the directive has $settings...: for s in $settings: set directive.$s
# A replica that is connected and in sync, as its directive allows.
define an idle replica
	call forget; set listed=yes ever_queried=yes queried=yes snapshots_listed=yes capacity=(8 * MIB) change=5
	set settings.id=7 settings.bytes=(8 * MIB)
	set settings.replica[0].name="n1" settings.replica[1].name="n2"
	DRBD has up=yes disk=DRBD_UP_TO_DATE peer_disk=DRBD_UP_TO_DATE link=DRBD_CONNECTED resync=RESYNC_ESTABLISHED
	DRBD has size_kib=8192; the directive has number=1 change=5 link=yes
condition next is $step: plan_next_replica_step() = STEP_$step
define it reports: set FORMER=TOLD; call plan_build_replica_report &TOLD

story the life cycle of a replica
	an idle replica; next is NONE; set queried=no; next is QUERY
	set queried=yes; clear drbd; DRBD has peer_disk=DRBD_DISK_UNKNOWN; next is UP
	DRBD has up=yes disk=DRBD_CONSISTENT; the directive has number=0
	next is NONE # the replica does not connect without a directive
	the directive has number=1; next is CONNECT
	DRBD has split=yes; next is NONE # only an administrator resolves a split brain
	an idle replica; DRBD has disk=DRBD_DISKLESS promoted=yes; next is UP # the disk has failed
	# The replica may lack data that only the peer has.
	DRBD has link=DRBD_CONNECTING; next is NONE
	an idle replica; set addresses_changed=yes; next is READDRESS
	the directive has link=no; next is FORCE_DISCONNECT; the directive has leaving=yes; next is DISCONNECT
	an idle replica; set settings.bytes=(16 * MIB); next is GROW
	an idle replica; set has_consistent_snapshot=yes; next is REMOVE_SNAPSHOT

story data may stem from an earlier replica, and the primary informs the departing one (U17)
	an idle replica; set settings.moved=5; it reports; TOLD.replica_state = REPLICA_UNKNOWN; next is UP
	set created_for_move=5; it reports; TOLD.replica_state = REPLICA_CONSISTENT; next is NONE
	an idle replica; set peer_removed=yes addresses_changed=yes; it reports; not TOLD.connected; not TOLD.in_sync
	next is READDRESS; DRBD has promoted=yes; next is DISCONNECT

story removal of a replica
	an idle replica; set settings.target_state=VOLUME_PURGED
	DRBD has promoted=yes; next is NONE # a replica that is in use is not removed
	DRBD has promoted=no; next is DOWN; DRBD has up=no; next is REMOVE
	set settings.target_state=VOLUME_KEPT; next is NONE
	set settings.target_state=VOLUME_PURGED listed=no
	next is NONE # a volume that the daemon does not list is never removed

story a replica resumes writes without its peer (U4)
	an idle replica
	DRBD has promoted=yes frozen=yes link=DRBD_CONNECTING resync=RESYNC_OFF peer_disk=DRBD_DISK_UNKNOWN
	next is NONE
	the directive has allow_standalone=yes; next is FORCE_DISCONNECT # prevents the peer from reconnecting meanwhile
	DRBD has link=DRBD_STANDALONE; next is RESUME_IO
	set change=6; next is CONNECT # the directive was for an older report
	set change=5; DRBD has promoted=no; next is CONNECT

story only one of two empty replicas declares itself up to date
	an idle replica; DRBD has disk=DRBD_INCONSISTENT peer_disk=DRBD_INCONSISTENT; next is NONE
	the directive has never_used=yes; next is SKIP_INITIAL_SYNC
	set settings.replica[0].name="n3"; next is NONE

# ---- reports ----

story a directive counts as applied when the kernel state matches and no older step is pending
	an idle replica; the directive has number=4 link=no; set executed_directive=3
	it reports; TOLD.directive = 3
	# The directive does not count as applied yet, because the running step may still connect.
	DRBD has link=DRBD_STANDALONE; set busy=yes; it reports; TOLD.directive = 3
	set busy=no; it reports; TOLD.directive = 4; not TOLD.connected; not TOLD.in_sync

define a disk that is $disk is reported as $copy
	DRBD has disk=DRBD_$disk; it reports; TOLD.replica_state = REPLICA_$copy

story the disk states of DRBD map to replica states
	an idle replica
	for disk,copy in UP_TO_DATE,CONSISTENT CONSISTENT,CONSISTENT OUTDATED,OUTDATED INCONSISTENT,PARTIAL DISKLESS,FAILED DISK_TRANSIENT,UNKNOWN
		a disk that is $disk is reported as $copy
	DRBD has split=yes; a disk that is OUTDATED is reported as OUTDATED; a disk that is CONSISTENT is reported as SPLIT_BRAIN

story resync progress is reported
	an idle replica; set resync_total_kib=1000; DRBD has resync=RESYNC_TARGET behind_kib=250
	it reports; TOLD.percent = 75; not TOLD.in_sync
	DRBD has behind_kib=200; it reports; news() = REPORT_PROGRESS; it reports; news() = REPORT_UNCHANGED
	DRBD has frozen=yes behind_kib=150; it reports; news() = REPORT_STATE_CHANGED

story the requested size is reported although LVM has rounded the device up
	an idle replica; DRBD has size_kib=(11 * 1024); it reports; TOLD.bytes = (8 * MIB)
	DRBD has promoted=yes; it reports; TOLD.bytes = (8 * MIB)

# ---- replication to another site ----

define the pair is to have $settings...: for s in $settings: set pair.desired.$s
define a replica in use with a site pair
	an idle replica; DRBD has promoted=yes; the pair is to have kind=VOLUME_MESSAGE_PAIR
	set pair.configured=yes pair.queried=yes pair.drbd.up=yes pair.drbd.disk=DRBD_UP_TO_DATE
condition the pair needs $step: plan_next_site_step() = STEP_$step
condition the pair is reported: plan_build_site_report(&PAIR)

story a snapshot rollback runs first, and again on the next node that uses the volume (U14a)
	set listed=yes; DRBD has up=yes promoted=yes disk=DRBD_UP_TO_DATE
	the pair is to have kind=VOLUME_MESSAGE_PAIR rollback="monday"; the pair needs SITE_CONFIGURE
	set pair.configured=yes; the pair needs ROLL_BACK; the pair is reported; not PAIR.rolled_back
	DRBD has frozen=yes; the pair needs NONE; DRBD has frozen=no
	set pair.rolled_back_to="sunday"; the pair needs ROLL_BACK; the pair is reported; not PAIR.rolled_back
	set pair.rolled_back_to="monday"; the pair needs NONE; the pair is reported; PAIR.rolled_back
	DRBD has promoted=no; the pair is reported; not PAIR.rolled_back

story a replica is not reported until it is known whether it was written standalone
	a replica in use with a site pair; not the pair is reported
	set pair.ahead_known=yes pair.ahead=yes; the pair is reported; PAIR.ahead; PAIR.written
	# A promoted replica may be written, but is not reported as written.
	set pair.drbd.promoted=yes pair.ahead_known=no; the pair is reported; PAIR.ahead; not PAIR.written

story the split-brain victim is demoted first and connects with the discard flag
	a replica in use with a site pair; the pair is to have link=yes serves=yes discard=yes
	# The demotion waits until the services that use the volume have stopped.
	set pair.drbd.promoted=yes; the pair needs NONE
	the pair is to have serves=no; set pair.drbd.promoted=no; the pair needs SITE_CONNECT
	set pair.discarding=yes pair.drbd.link=DRBD_CONNECTING; the pair needs NONE
	# If a connection attempt began without the discard flag, the helper must disconnect first.
	set pair.discarding=no; the pair needs SITE_DISCONNECT
	the pair is to have discard=no; the pair needs NONE
	the pair is to have discard=yes; set pair.drbd.link=DRBD_CONNECTED; the pair needs NONE
	the pair is to have link=no; the pair needs SITE_DISCONNECT

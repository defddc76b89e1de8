# SPDX-License-Identifier: GPL-3.0-or-later
# What DRBD's events say of a copy, and what is done next about it. Fields: struct copy.
about copy

# ---- events ----

define DRBD says $line: call take $line

story events as drbdsetup-84 of drbd-utils 9.22 prints them
	take("exists resource name:hf-7 role:Secondary suspended:no") = EVENTS_CHANGE
	drbd.up; not drbd.promoted
	DRBD says "exists connection name:hf-7 peer-node-id:0 conn-name:peer connection:Connected \
		role:Primary"
	DRBD says "exists device name:hf-7 volume:0 minor:7207 disk:UpToDate size:8192 read:0 \
		written:4 upper-pending:1 lower-pending:2"
	not drbd.idle
	DRBD says "change device name:hf-7 volume:0 minor:7207 lower-pending:0"; drbd.idle
	DRBD says "exists peer-device name:hf-7 peer-node-id:0 conn-name:peer volume:0 \
		replication:Established peer-disk:UpToDate resync-suspended:no received:0 sent:0 \
		out-of-sync:0 pending:0 unacked:0"
	take("exists -") = EVENTS_KNOWN; drbd.there; drbd.link = LINK_UP; drbd.resync = RESYNC_SAME
	drbd.disk = DISK_NEWEST; drbd.other_disk = DISK_NEWEST; drbd.size_kib = 8192
	DRBD says "change resource name:hf-7 role:Primary"
	DRBD says "change connection name:hf-7 peer-node-id:0 conn-name:peer \
		connection:NetworkFailure role:Unknown"
	DRBD says "change resource name:hf-7 suspended:fencing"
	drbd.promoted; drbd.frozen; not drbd.there; drbd.link = LINK_TRIES
	DRBD says "destroy peer-device name:hf-7 peer-node-id:0 conn-name:peer volume:0"
	DRBD says "destroy connection name:hf-7 peer-node-id:0 conn-name:peer"
	drbd.link = LINK_NONE; drbd.resync = RESYNC_OFF; drbd.other_disk = DISK_UNKNOWN
	DRBD says "call helper name:hf-7 peer-node-id:0 conn-name:peer volume:0 minor:7207 \
		helper:split-brain"
	drbd.split; drbd.frozen
	DRBD says "destroy resource name:hf-7"; not drbd.up; not drbd.split

story events of DRBD 9
	DRBD says "exists resource name:hf-7 role:Primary suspended:no force-io-failures:no \
		may_promote:no promotion_score:10101"
	DRBD says "exists device name:hf-7 volume:0 minor:7207 backing_dev:/dev/vg0/hf-7 \
		disk:UpToDate client:no quorum:yes"
	DRBD says "change peer-device name:hf-7 peer-node-id:1 conn-name:n2 volume:0 \
		replication:SyncSource peer-disk:Inconsistent peer-client:no resync-suspended:no \
		out-of-sync:4096"
	drbd.promoted; drbd.disk = DISK_NEWEST; drbd.resync = RESYNC_FROM_HERE
	drbd.other_disk = DISK_PARTIAL; drbd.behind_kib = 4096

define ignored are $lines...: for line in $lines: take($line) = EVENTS_NOTHING; is_blank()

story events that are none of ours, or none of DRBD's
	ignored are "" " " "exists" "exists resource" "exists resource name" "exists resource name:"
	for name in r0 hf-8 hf- hf-7x hf-7-site hf--site hf-site hf-99999999999999999999
		ignored are "exists resource name:$name role:Primary"
	ignored are "change path name:hf-7 established:yes" "rename resource name:r0 new_name:r1"
	ignored are "change resource role:Primary name:hf-8"
	take("- skipped 3") = EVENTS_LOST

# ---- the next step ----

define DRBD has $settings...: for s in $settings: set drbd.$s
define the clearance has $settings...: for s in $settings: set clearance.$s
# Connected, in sync, and allowed to be.
define a calm copy
	call forget; set listed=yes seen=yes asked=yes counted=yes made=(8 * MIB) change=5
	set settings.id=7 settings.bytes=(8 * MIB)
	set settings.copy[0].name="n1" settings.copy[1].name="n2"
	DRBD has up=yes disk=DISK_NEWEST other_disk=DISK_NEWEST link=LINK_UP resync=RESYNC_SAME
	DRBD has size_kib=8192; the clearance has number=1 change=5 link=yes
condition next is $step: plan_next() = STEP_$step
define it reports: set FORMER=TOLD; call plan_report &TOLD

story the life of a copy
	a calm copy; next is NONE; set asked=no; next is ASK
	set asked=yes; clear drbd; DRBD has other_disk=DISK_UNKNOWN; next is UP
	DRBD has up=yes disk=DISK_ALONE; the clearance has number=0
	next is NONE # it connects to nobody before it may
	the clearance has number=1; next is CONNECT
	DRBD has split=yes; next is NONE # a person decides
	a calm copy; DRBD has disk=DISK_NONE promoted=yes; next is UP # it has failed
	DRBD has link=LINK_TRIES; next is NONE # then it may lack what only the other one has
	a calm copy; set moved=yes; next is RENEW
	the clearance has link=no; next is CUT; the clearance has leaves=yes; next is LEAVE
	a calm copy; set settings.bytes=(16 * MIB); next is GROW
	a calm copy; set kept=yes; next is UNSNAP

story what is here may be of a former copy; who has the volume tells the one that goes (U17)
	a calm copy; set settings.moved=5; it reports; TOLD.copy = COPY_UNKNOWN; next is UP
	set begun=5; it reports; TOLD.copy = COPY_WHOLE; next is NONE
	a calm copy; set parted=yes moved=yes; it reports; not TOLD.connected; not TOLD.in_sync
	next is RENEW; DRBD has promoted=yes; next is LEAVE

story the end of a copy
	a calm copy; set settings.wanted=VOLUME_PURGED
	DRBD has promoted=yes; next is NONE # whoever uses it gives it up first
	DRBD has promoted=no; next is DOWN; DRBD has up=no; next is REMOVE
	set settings.wanted=VOLUME_KEPT; next is NONE
	set settings.wanted=VOLUME_PURGED listed=no
	next is NONE # what the agent does not name is never removed

story it goes on alone (U4)
	a calm copy
	DRBD has promoted=yes frozen=yes link=LINK_TRIES resync=RESYNC_OFF other_disk=DISK_UNKNOWN
	next is NONE
	the clearance has go_on=yes; next is CUT # so that the other one is not back meanwhile
	DRBD has link=LINK_NONE; next is GO_ON
	set change=6; next is CONNECT # the clearance was for something older
	set change=5; DRBD has promoted=no; next is CONNECT

story two empty copies, and one node of the two that says so
	a calm copy; DRBD has disk=DISK_PARTIAL other_disk=DISK_PARTIAL; next is NONE
	the clearance has fresh=yes; next is DECLARE
	set settings.copy[0].name="n3"; next is NONE

# ---- reports ----

story a clearance is carried out when the kernel is as it says, and nothing older is under way
	a calm copy; the clearance has number=4 link=no; set carried=3
	it reports; TOLD.clearance = 3
	DRBD has link=LINK_NONE; set busy=yes; it reports; TOLD.clearance = 3 # it may connect
	set busy=no; it reports; TOLD.clearance = 4; not TOLD.connected; not TOLD.in_sync

define a disk that is $disk is told as $copy
	DRBD has disk=DISK_$disk; it reports; TOLD.copy = COPY_$copy

story the state of a copy
	a calm copy
	for disk,copy in NEWEST,WHOLE ALONE,WHOLE OLD,OLD PARTIAL,PARTIAL NONE,FAILED BUSY,UNKNOWN
		a disk that is $disk is told as $copy
	DRBD has split=yes; a disk that is OLD is told as OLD; a disk that is ALONE is told as SPLIT

story progress
	a calm copy; set most_kib=1000; DRBD has resync=RESYNC_TO_HERE behind_kib=250
	it reports; TOLD.percent = 75; not TOLD.in_sync
	DRBD has behind_kib=200; it reports; news() = PLAN_PROGRESS; it reports; news() = PLAN_SAME
	DRBD has frozen=yes behind_kib=150; it reports; news() = PLAN_CHANGE

story LVM has rounded its device up; programs see what was ordered
	a calm copy; DRBD has size_kib=(11 * 1024); it reports; TOLD.bytes = (8 * MIB)
	DRBD has promoted=yes; it reports; TOLD.bytes = (8 * MIB)

# ---- with another site ----

define the pair is to have $settings...: for s in $settings: set pair.wanted.$s
define a copy in use with a pair
	a calm copy; DRBD has promoted=yes; the pair is to have kind=VOLUME_MESSAGE_PAIR
	set pair.arranged=yes pair.asked=yes pair.drbd.up=yes pair.drbd.disk=DISK_NEWEST
condition the pair needs $step: plan_pair() = STEP_$step
condition the pair is reported: plan_report_pair(&PAIR)

story the data of a snapshot come first, and again for whoever has the volume next (U14a)
	set listed=yes; DRBD has up=yes promoted=yes disk=DISK_NEWEST
	the pair is to have kind=VOLUME_MESSAGE_PAIR back="monday"; the pair needs ARRANGE
	set pair.arranged=yes; the pair needs BACK; the pair is reported; not PAIR.back
	DRBD has frozen=yes; the pair needs NONE; DRBD has frozen=no
	set pair.back="sunday"; the pair needs BACK; the pair is reported; not PAIR.back
	set pair.back="monday"; the pair needs NONE; the pair is reported; PAIR.back
	DRBD has promoted=no; the pair is reported; not PAIR.back

story a copy that was not looked at yet may have been written alone: nothing is said of it before
	a copy in use with a pair; not the pair is reported
	set pair.known=yes pair.ahead=yes; the pair is reported; PAIR.ahead; PAIR.written
	# who has it in use may write: it is not said that he has
	set pair.drbd.promoted=yes pair.known=no; the pair is reported; PAIR.ahead; not PAIR.written

story who is to give way after a split says so when it connects, and is not in use then
	a copy in use with a pair; the pair is to have link=yes serves=yes discard=yes
	set pair.drbd.promoted=yes; the pair needs NONE # programs that use it are being stopped
	the pair is to have serves=no; set pair.drbd.promoted=no; the pair needs JOIN
	set pair.gives_way=yes pair.drbd.link=LINK_TRIES; the pair needs NONE
	set pair.gives_way=no; the pair needs PART # it was connecting before
	the pair is to have discard=no; the pair needs NONE
	the pair is to have discard=yes; set pair.drbd.link=LINK_UP; the pair needs NONE
	the pair is to have link=no; the pair needs PART

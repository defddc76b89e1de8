/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What DRBD's events say of a copy, and what is done next about it. */
#include "volume/plan.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static struct drbd *find(uint32_t id, bool site, void *userdata)
{
	return id == 7 && !site ? userdata : NULL;
}

static enum events_news take(struct drbd *d, const char *text)
{
	char line[512];

	(void)snprintf(line, sizeof line, "%s", text);
	return events_take(line, find, d);
}

/* As drbdsetup-84 of drbd-utils 9.22 prints them. */
TEST(events_84)
{
	struct drbd d = {0};

	assert_int_equal(take(&d, "exists resource name:hf-7 role:Secondary suspended:no"),
			 EVENTS_CHANGE);
	assert_true(d.up && !d.promoted);
	(void)take(&d, "exists connection name:hf-7 peer-node-id:0 conn-name:peer "
		       "connection:Connected role:Primary");
	(void)take(&d, "exists device name:hf-7 volume:0 minor:7207 disk:UpToDate size:8192 "
		       "read:0 written:4 upper-pending:1 lower-pending:2");
	assert_false(d.idle);
	(void)take(&d, "change device name:hf-7 volume:0 minor:7207 lower-pending:0");
	assert_true(d.idle);
	(void)take(&d, "exists peer-device name:hf-7 peer-node-id:0 conn-name:peer volume:0 "
		       "replication:Established peer-disk:UpToDate resync-suspended:no "
		       "received:0 sent:0 out-of-sync:0 pending:0 unacked:0");
	assert_int_equal(take(&d, "exists -"), EVENTS_KNOWN);
	assert_true(d.there && d.link == LINK_UP && d.resync == RESYNC_SAME);
	assert_true(d.disk == DISK_NEWEST && d.other_disk == DISK_NEWEST && d.size_kib == 8192);

	(void)take(&d, "change resource name:hf-7 role:Primary");
	(void)take(&d, "change connection name:hf-7 peer-node-id:0 conn-name:peer "
		       "connection:NetworkFailure role:Unknown");
	(void)take(&d, "change resource name:hf-7 suspended:fencing");
	assert_true(d.promoted && d.frozen && !d.there && d.link == LINK_TRIES);
	(void)take(&d, "destroy peer-device name:hf-7 peer-node-id:0 conn-name:peer volume:0");
	(void)take(&d, "destroy connection name:hf-7 peer-node-id:0 conn-name:peer");
	assert_true(d.link == LINK_NONE && d.resync == RESYNC_OFF && d.other_disk == DISK_UNKNOWN);
	(void)take(&d, "call helper name:hf-7 peer-node-id:0 conn-name:peer volume:0 minor:7207 "
		       "helper:split-brain");
	assert_true(d.split && d.frozen);
	(void)take(&d, "destroy resource name:hf-7");
	assert_true(!d.up && !d.split);
}

TEST(events_9)
{
	struct drbd d = {0};

	(void)take(&d, "exists resource name:hf-7 role:Primary suspended:no "
		       "force-io-failures:no may_promote:no promotion_score:10101");
	(void)take(&d, "exists device name:hf-7 volume:0 minor:7207 backing_dev:/dev/vg0/hf-7 "
		       "disk:UpToDate client:no quorum:yes");
	(void)take(&d, "change peer-device name:hf-7 peer-node-id:1 conn-name:n2 volume:0 "
		       "replication:SyncSource peer-disk:Inconsistent peer-client:no "
		       "resync-suspended:no out-of-sync:4096");
	assert_true(d.promoted && d.disk == DISK_NEWEST && d.resync == RESYNC_FROM_HERE);
	assert_true(d.other_disk == DISK_PARTIAL && d.behind_kib == 4096);
}

/* As the module 8.4.11 prints it. */
TEST(file_84)
{
	static const char text[] =
		"version: 8.4.11 (api:1/proto:86-101)\nsrcversion: 38031647EEF756E2E7AF5CF \n\n"
		" 1: cs:Unconfigured\n"
		"7201: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n"
		"    ns:0 nr:46656 dw:46656 dr:0 al:0 bm:0 lo:0 pe:7 ua:0 ap:0 ep:1 wo:f oos:158\n"
		"\t[====>...............] sync'ed: 25.5% (158268/204800)K\n"
		"7202: cs:StandAlone ro:Secondary/Unknown ds:UpToDate/DUnknown   r-----\n"
		"    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n"
		"7203: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s-----\n"
		"7204: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
		"7205: cs:StartingSyncS ro:Secondary/Secondary ds:UpToDate/Outdated C r-----\n";
	struct drbd d = {0}, none = {0};

	assert_false(events_take_file(text, "1", &d));
	assert_false(events_take_file(text, "720", &d));
	assert_false(events_take_file("version: 9.2.0\n", "7201", &d));
	assert_false(events_take_file("\n7201: cs:StandAlone ro:Secondary", "7201", &d));
	assert_memory_equal(&d, &none, sizeof d);
	assert_true(events_take_file(text, "7201", &d));
	assert_true(d.up && !d.promoted && d.there && !d.frozen && d.link == LINK_UP);
	assert_true(d.disk == DISK_PARTIAL && d.other_disk == DISK_NEWEST);
	assert_int_equal(d.resync, RESYNC_TO_HERE);
	assert_true(events_take_file(text, "7202", &d));
	assert_true(d.up && !d.promoted && !d.there && !d.frozen && d.link == LINK_NONE);
	assert_true(d.disk == DISK_NEWEST && d.other_disk == DISK_UNKNOWN);
	assert_int_equal(d.resync, RESYNC_OFF);
	assert_true(events_take_file(text, "7203", &d));
	assert_true(d.promoted && d.frozen && d.link == LINK_TRIES);
	assert_true(events_take_file(text, "7204", &d));
	assert_true(d.promoted && !d.frozen && d.link == LINK_UP && d.resync == RESYNC_SAME);
	assert_true(events_take_file(text, "7205", &d)); /* a start may come just then (U11c) */
	assert_true(d.link == LINK_UP && d.resync == RESYNC_OTHER);
}

/* As `drbdsetup show` of 8.4 and 9 prints it. */
TEST(path)
{
	char old[] = "resource hf-7 {\n    options {\n    }\n    net {\n        cram-hmac-alg   \t"
		     "\"sha256\";\n        shared-secret   \t\"0123\";\n    }\n    _remote_host {\n"
		     "        address\t\t\tipv4 10.0.0.2:7507;\n    }\n    _this_host {\n"
		     "        address\t\t\tipv4 10.0.0.1:7507;\n        volume 0 {\n"
		     "            device\t\t\tminor 7207;\n        }\n    }\n}\n";
	char new[] = "resource \"hf-7\" {\n    _this_host {\n        node-id\t\t\t0;\n    }\n"
		     "    connection {\n        _peer_node_id 1;\n        path {\n"
		     "            _this_host ipv6 [fd00::1]:7507;\n"
		     "            _remote_host ipv6 [fd00::2]:7507;\n        }\n    }\n}\n";
	char none[] = "resource hf-7 {\n    _this_host {\n        volume 0 {\n    }\n}\n";
	struct drbd_path path;

	events_take_path(old, &path);
	assert_string_equal(path.here, "ipv4:10.0.0.1:7507");
	assert_string_equal(path.there, "ipv4:10.0.0.2:7507");
	assert_string_equal(path.secret, "0123");
	events_take_path(new, &path);
	assert_string_equal(path.here, "ipv6:[fd00::1]:7507");
	assert_string_equal(path.there, "ipv6:[fd00::2]:7507");
	assert_string_equal(path.secret, "");
	events_take_path(none, &path);
	assert_true(!*path.here && !*path.there);
}

/* What is none of ours, or none of DRBD's. */
TEST(events_of_others)
{
	static const char *const lines[] = {
		"",
		" ",
		"exists",
		"exists resource",
		"exists resource name",
		"exists resource name:",
		"exists resource name:r0 role:Primary",
		"exists resource name:hf-8 role:Primary",
		"exists resource name:hf- role:Primary",
		"exists resource name:hf-7x role:Primary",
		"exists resource name:hf-7-site role:Primary",
		"exists resource name:hf--site role:Primary",
		"exists resource name:hf-site role:Primary",
		"exists resource name:hf-99999999999999999999 role:Primary",
		"change path name:hf-7 established:yes",
		"rename resource name:r0 new_name:r1",
		"change resource role:Primary name:hf-8",
	};
	struct drbd d = {0}, none = {0};

	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		assert_int_equal(take(&d, lines[i]), EVENTS_NOTHING);
		assert_memory_equal(&d, &none, sizeof d);
	}
	assert_int_equal(take(&d, "- skipped 3"), EVENTS_LOST);
}

/* Connected, in sync, and allowed to be. */
static struct copy calm(void)
{
	return (struct copy){
		.settings = {.id = 7, .bytes = 8 << 20, .copy = {{.name = "n1"}, {.name = "n2"}}},
		.listed = true,
		.drbd = {.up = true,
			 .disk = DISK_NEWEST,
			 .other_disk = DISK_NEWEST,
			 .link = LINK_UP,
			 .resync = RESYNC_SAME,
			 .size_kib = 8 << 10},
		.seen = true,
		.asked = true,
		.counted = true,
		.made = 8 << 20,
		.leave = {.number = 1, .change = 5, .link = true},
		.change = 5,
	};
}

TEST(life)
{
	struct copy c = calm();

	assert_int_equal(plan_next(&c), STEP_NONE);
	c.asked = false;
	assert_int_equal(plan_next(&c), STEP_ASK);
	c.asked = true;
	c.drbd = (struct drbd){.other_disk = DISK_UNKNOWN};
	assert_int_equal(plan_next(&c), STEP_UP);
	c.drbd = (struct drbd){.up = true, .disk = DISK_ALONE, .other_disk = DISK_UNKNOWN};
	c.leave.number = 0;
	assert_int_equal(plan_next(&c), STEP_NONE); /* it connects to nobody before it may */
	c.leave.number = 1;
	assert_int_equal(plan_next(&c), STEP_CONNECT);
	c.drbd.split = true;
	assert_int_equal(plan_next(&c), STEP_NONE); /* a person decides */
	c = calm();
	c.drbd.disk = DISK_NONE; /* it has failed */
	c.drbd.promoted = true;
	assert_int_equal(plan_next(&c), STEP_UP);
	c.drbd.link = LINK_TRIES; /* then it may lack what only the other one has */
	assert_int_equal(plan_next(&c), STEP_NONE);
	c = calm();
	c.moved = true;
	assert_int_equal(plan_next(&c), STEP_RENEW);
	c.leave.link = false;
	assert_int_equal(plan_next(&c), STEP_CUT);
	c.leave.leaves = true;
	assert_int_equal(plan_next(&c), STEP_LEAVE);
	c = calm();
	c.settings.bytes *= 2;
	assert_int_equal(plan_next(&c), STEP_GROW);
	c = calm();
	c.kept = true;
	assert_int_equal(plan_next(&c), STEP_UNSNAP);
}

/* Rule U17: what is here may be of a former copy. Who has the volume tells the one that goes. */
TEST(moved)
{
	struct copy c = calm();
	struct volume_report r;

	c.settings.moved = 5;
	plan_report(&c, &r);
	assert_int_equal(r.copy, COPY_UNKNOWN);
	assert_int_equal(plan_next(&c), STEP_UP);
	c.begun = 5;
	plan_report(&c, &r);
	assert_int_equal(r.copy, COPY_WHOLE);
	assert_int_equal(plan_next(&c), STEP_NONE);
	c = calm();
	c.parted = c.moved = true;
	plan_report(&c, &r);
	assert_false(r.connected || r.in_sync);
	assert_int_equal(plan_next(&c), STEP_RENEW);
	c.drbd.promoted = true;
	assert_int_equal(plan_next(&c), STEP_LEAVE);
}

TEST(end)
{
	struct copy c = calm();

	c.settings.wanted = VOLUME_PURGED;
	c.drbd.promoted = true;
	assert_int_equal(plan_next(&c), STEP_NONE); /* whoever uses it gives it up first */
	c.drbd.promoted = false;
	assert_int_equal(plan_next(&c), STEP_DOWN);
	c.drbd.up = false;
	assert_int_equal(plan_next(&c), STEP_REMOVE);
	c.settings.wanted = VOLUME_KEPT;
	assert_int_equal(plan_next(&c), STEP_NONE);
	c.settings.wanted = VOLUME_PURGED;
	c.listed = false; /* what the agent does not name is never removed */
	assert_int_equal(plan_next(&c), STEP_NONE);
}

/* Rule U4. */
TEST(go_on)
{
	struct copy c = calm();

	c.drbd.promoted = c.drbd.frozen = true;
	c.drbd.link = LINK_TRIES;
	c.drbd.resync = RESYNC_OFF;
	c.drbd.other_disk = DISK_UNKNOWN;
	assert_int_equal(plan_next(&c), STEP_NONE);
	c.leave.go_on = true;
	assert_int_equal(plan_next(&c), STEP_CUT); /* so that the other one is not back meanwhile */
	c.drbd.link = LINK_NONE;
	assert_int_equal(plan_next(&c), STEP_GO_ON);
	c.change++;
	assert_int_equal(plan_next(&c), STEP_CONNECT); /* the leave was for something older */
	c.change--;
	c.drbd.promoted = false;
	assert_int_equal(plan_next(&c), STEP_CONNECT);
}

/* Two empty copies, and one node of the two that says so. */
TEST(empty)
{
	struct copy c = calm();

	c.drbd.disk = c.drbd.other_disk = DISK_PARTIAL;
	assert_int_equal(plan_next(&c), STEP_NONE);
	c.leave.fresh = true;
	assert_int_equal(plan_next(&c), STEP_DECLARE);
	strcpy(c.settings.copy[0].name, "n3");
	assert_int_equal(plan_next(&c), STEP_NONE);
}

/* A leave is carried out when the kernel is as it says, and nothing older is under way. */
TEST(carried_out)
{
	struct copy c = calm();
	struct volume_report r;

	c.leave = (struct volume_leave){.number = 4, .change = 5};
	c.carried = 3;
	plan_report(&c, &r);
	assert_int_equal(r.leave, 3);
	c.drbd.link = LINK_NONE;
	c.busy = true; /* it may be about to connect */
	plan_report(&c, &r);
	assert_int_equal(r.leave, 3);
	c.busy = false;
	plan_report(&c, &r);
	assert_int_equal(r.leave, 4);
	assert_false(r.connected || r.in_sync);
}

TEST(report)
{
	static const struct {
		enum disk disk;
		bool split;
		uint8_t copy;
	} rows[] = {
		{DISK_NEWEST, false, COPY_WHOLE},    {DISK_ALONE, false, COPY_WHOLE},
		{DISK_OLD, false, COPY_OLD},	     {DISK_OLD, true, COPY_OLD},
		{DISK_PARTIAL, false, COPY_PARTIAL}, {DISK_NONE, false, COPY_FAILED},
		{DISK_ALONE, true, COPY_SPLIT},	     {DISK_BUSY, false, COPY_UNKNOWN},
	};
	struct copy c = calm();
	struct volume_report a, b;

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		c.drbd.disk = rows[i].disk;
		c.drbd.split = rows[i].split;
		plan_report(&c, &a);
		assert_int_equal(a.copy, rows[i].copy);
	}
	c = calm();
	c.drbd.resync = RESYNC_TO_HERE;
	c.most_kib = 1000;
	c.drbd.behind_kib = 250;
	plan_report(&c, &a);
	assert_int_equal(a.percent, 75);
	assert_false(a.in_sync);
	c.drbd.behind_kib = 200;
	plan_report(&c, &b);
	assert_int_equal(plan_compare(&a, &b), PLAN_PROGRESS);
	assert_int_equal(plan_compare(&b, &b), PLAN_SAME);
	c.drbd.frozen = true;
	plan_report(&c, &b);
	assert_int_equal(plan_compare(&a, &b), PLAN_CHANGE);
	/* LVM has rounded its device up; programs see what was ordered */
	c = calm();
	c.drbd.size_kib += 3 << 10;
	plan_report(&c, &a);
	c.drbd.promoted = true;
	plan_report(&c, &b);
	assert_true(a.bytes == 8 << 20 && b.bytes == a.bytes);
}

/* ---- as real machines said it ---- */

static void describe(const struct drbd *d, char text[static 96])
{
	static const char *const links[] = {"cut", "connecting", "connected"};
	static const char *const resyncs[] = {"off", "same", "to-here", "from-here", "other"};
	static const char *const disks[] = {"none", "busy",    "failed", "partial",
					    "old",  "unknown", "alone",	 "newest"};

	if (!d->up) {
		(void)strcpy(text, "down\n");
		return;
	}
	(void)snprintf(text, 96, "%s%s%s%s %s %s %s\n", d->promoted ? "promoted " : "",
		       d->there ? "there " : "", d->frozen ? "frozen " : "", links[d->link],
		       resyncs[d->resync], disks[d->disk], disks[d->other_disk]);
}

static void replay(const char *path)
{
	char line[512], text[96];
	FILE *file = fopen(path, "re");
	struct drbd d = {0};

	assert_non_null(file);
	while (fgets(line, sizeof line, file)) {
		if (*line == '?') {
			describe(&d, text);
			assert_string_equal(text, line + 2);
		} else if (*line != '#') {
			line[strcspn(line, "\n")] = '\0';
			(void)events_take(line, find, &d);
		}
	}
	(void)fclose(file);
}

/* A copy that was not looked at yet may have been written alone: nothing is said of it before. */
/* Rule U14a: the data of a snapshot come first, and again for whoever has the volume next. */
TEST(back)
{
	struct copy c = {.listed = true,
			 .drbd = {.up = true, .promoted = true, .disk = DISK_NEWEST}};
	struct volume_pair_report report;

	c.pair.wanted = (struct volume_pair){.kind = VOLUME_MESSAGE_PAIR, .back = "monday"};
	assert_int_equal(plan_pair(&c), STEP_ARRANGE);
	c.pair.arranged = true;
	assert_int_equal(plan_pair(&c), STEP_BACK);
	assert_true(plan_report_pair(&c, &report) && !report.back);
	c.drbd.frozen = true;
	assert_int_equal(plan_pair(&c), STEP_NONE);
	c.drbd.frozen = false;
	(void)snprintf(c.pair.back, sizeof c.pair.back, "sunday");
	assert_int_equal(plan_pair(&c), STEP_BACK);
	assert_true(plan_report_pair(&c, &report) && !report.back);
	(void)snprintf(c.pair.back, sizeof c.pair.back, "monday");
	assert_int_equal(plan_pair(&c), STEP_NONE);
	assert_true(plan_report_pair(&c, &report) && report.back);
	c.drbd.promoted = false;
	assert_true(plan_report_pair(&c, &report) && !report.back);
}

TEST(pair_is_known)
{
	struct volume_pair_report report;
	struct copy c = calm();

	c.drbd.promoted = true;
	c.pair.wanted.kind = VOLUME_MESSAGE_PAIR;
	c.pair.arranged = true;
	c.pair.drbd = (struct drbd){.up = true, .disk = DISK_NEWEST};
	c.pair.asked = true; /* it is being looked at */
	assert_false(plan_report_pair(&c, &report));
	c.pair.known = c.pair.ahead = true;
	assert_true(plan_report_pair(&c, &report));
	assert_true(report.ahead && report.written);

	/* who has it in use may write: it is not said that he has */
	c.pair.drbd.promoted = true;
	c.pair.known = false;
	assert_true(plan_report_pair(&c, &report));
	assert_true(report.ahead && !report.written);
}

/* Who is to give way after a split says so when it connects, and is not in use then. */
TEST(giving_way)
{
	struct copy c = calm();
	struct copy_pair *p = &c.pair;

	c.drbd.promoted = true;
	p->wanted = (struct volume_pair){
		.kind = VOLUME_MESSAGE_PAIR, .link = true, .serves = true, .discard = true};
	p->arranged = p->asked = true;
	p->drbd = (struct drbd){.up = true, .disk = DISK_NEWEST, .promoted = true};
	assert_int_equal(plan_pair(&c), STEP_NONE); /* programs that use it are being stopped */
	p->wanted.serves = p->drbd.promoted = false;
	assert_int_equal(plan_pair(&c), STEP_JOIN);
	p->gives_way = true;
	p->drbd.link = LINK_TRIES;
	assert_int_equal(plan_pair(&c), STEP_NONE);

	p->gives_way = false; /* it was connecting before */
	assert_int_equal(plan_pair(&c), STEP_PART);
	p->wanted.discard = false;
	assert_int_equal(plan_pair(&c), STEP_NONE);
	p->wanted.discard = true;
	p->drbd.link = LINK_UP;
	assert_int_equal(plan_pair(&c), STEP_NONE);
	p->wanted.link = false;
	assert_int_equal(plan_pair(&c), STEP_PART);
}

TEST(recorded)
{
	replay("tests/volume/recorded/owner");
	replay("tests/volume/recorded/copy");
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests parsing complete DRBD output. Single events and the resulting steps are tested in
 * tests/stories/replica_plan.story.
 */
#include "disk/volume/plan.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static struct drbd_state *find_drbd_device(uint32_t id, bool site, void *userdata)
{
	return id == 7 && !site ? userdata : NULL;
}

/* The text is /proc/drbd as printed by version 8.4.11 of the module. */
TEST(parse_proc_drbd_of_8_4)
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
	struct drbd_state d = {0}, none = {0};

	assert_false(drbd_parse_proc_entry(text, "1", &d));
	assert_false(drbd_parse_proc_entry(text, "720", &d));
	assert_false(drbd_parse_proc_entry("version: 9.2.0\n", "7201", &d));
	assert_false(drbd_parse_proc_entry("\n7201: cs:StandAlone ro:Secondary", "7201", &d));
	assert_memory_equal(&d, &none, sizeof d);
	assert_true(drbd_parse_proc_entry(text, "7201", &d));
	assert_true(d.up && !d.promoted && d.peer_promoted && !d.frozen &&
		    d.link == DRBD_CONNECTED);
	assert_true(d.disk == DRBD_INCONSISTENT && d.peer_disk == DRBD_UP_TO_DATE);
	assert_int_equal(d.resync, RESYNC_TARGET);
	assert_true(drbd_parse_proc_entry(text, "7202", &d));
	assert_true(d.up && !d.promoted && !d.peer_promoted && !d.frozen &&
		    d.link == DRBD_STANDALONE);
	assert_true(d.disk == DRBD_UP_TO_DATE && d.peer_disk == DRBD_DISK_UNKNOWN);
	assert_int_equal(d.resync, RESYNC_OFF);
	assert_true(drbd_parse_proc_entry(text, "7203", &d));
	assert_true(d.promoted && d.frozen && d.link == DRBD_CONNECTING);
	assert_true(drbd_parse_proc_entry(text, "7204", &d));
	assert_true(d.promoted && !d.frozen && d.link == DRBD_CONNECTED &&
		    d.resync == RESYNC_ESTABLISHED);
	/* DRBD can be between two resync states when the volume starts (U11c). */
	assert_true(drbd_parse_proc_entry(text, "7205", &d));
	assert_true(d.link == DRBD_CONNECTED && d.resync == RESYNC_OTHER);
}

/* The test inputs are the output of `drbdsetup show` from DRBD 8.4 and 9. */
TEST(parse_addresses_from_drbdsetup_show)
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

	drbd_parse_show_addresses(old, &path);
	assert_string_equal(path.local, "ipv4:10.0.0.1:7507");
	assert_string_equal(path.remote, "ipv4:10.0.0.2:7507");
	assert_string_equal(path.secret, "0123");
	drbd_parse_show_addresses(new, &path);
	assert_string_equal(path.local, "ipv6:[fd00::1]:7507");
	assert_string_equal(path.remote, "ipv6:[fd00::2]:7507");
	assert_string_equal(path.secret, "");
	drbd_parse_show_addresses(none, &path);
	assert_true(!*path.local && !*path.remote);
}

/* ---- output recorded on real machines ---- */

static void format_drbd_state(const struct drbd_state *d, char text[static 96])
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
		       d->peer_promoted ? "there " : "", d->frozen ? "frozen " : "", links[d->link],
		       resyncs[d->resync], disks[d->disk], disks[d->peer_disk]);
}

static void replay_recording(const char *path)
{
	char line[512], text[96];
	FILE *file = fopen(path, "re");
	struct drbd_state d = {0};

	assert_non_null(file);
	while (fgets(line, sizeof line, file)) {
		if (*line == '?') {
			format_drbd_state(&d, text);
			assert_string_equal(text, line + 2);
		} else if (*line != '#') {
			line[strcspn(line, "\n")] = '\0';
			(void)drbd_apply_event_line(line, find_drbd_device, &d);
		}
	}
	(void)fclose(file);
}

TEST(recorded_events_give_expected_states)
{
	replay_recording("tests/volume/recorded/owner");
	replay_recording("tests/volume/recorded/copy");
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the conversion of in-memory state that a different build of the daemon has saved. The
 * conversion matches fields by name.
 */

#include "lib/startup/btf_migrate.h"
#include "lib/startup/hot_restart.h"
#include "include/core.h"
#include "tests/unit/test.h"
#include "lib/util/file.h"

#include <bpf/btf.h>
#include <errno.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define SCHEMA_FILE "tests/golden/core-state.txt"

/* The ways in which a build can differ from the original one. */
enum change {
	UNCHANGED,
	EXTENDED, /* fields and an enum value are added, and fields are reordered */
	RENAMED,
	WIDER,
	NARROWER,
	SIGNED,
	LONGER,
	SHORTER,
	NOT_AN_ARRAY,
	RENUMBERED,
	MOVED_IN_UNION,
	BIT_FIELD,
};

struct part {
	uint8_t a;
	uint32_t b;
};
struct original {
	struct part parts[3];
	uint16_t timer;
	union {
		uint32_t whole;
		struct {
			uint8_t low, high;
		} half;
	} u;
	void *pointer;
};

struct extended_part {
	uint32_t b;
	uint8_t added, a;
	uint32_t more;
};
struct extended {
	void *pointer;
	uint32_t u;
	struct {
		uint16_t timer, added;
	};
	struct extended_part parts[3];
};
_Static_assert(sizeof(struct extended) >= sizeof(struct original), "a buffer for both");

struct types {
	struct btf *btf;
	int u8, u16, s16, u32, pointer, in_union;
};

static void add_field(const struct types *t, const char *name, int type, size_t offset)
{
	assert_int_equal(btf__add_field(t->btf, name, type, (__u32)offset * 8, 0), 0);
}

static struct types build_common_types(enum change change)
{
	struct types t = {.btf = btf__new_empty()};
	int half;

	assert_non_null(t.btf);
	t.u8 = btf__add_typedef(t.btf, "uint8_t", btf__add_int(t.btf, "byte", 1, 0));
	t.u16 = btf__add_int(t.btf, "unsigned short", 2, 0);
	t.s16 = btf__add_int(t.btf, "short", 2, BTF_INT_SIGNED);
	t.u32 = btf__add_int(t.btf, "unsigned int", 4, 0);
	t.pointer = btf__add_ptr(t.btf, 0);
	assert_true(btf__add_enum(t.btf, "mode", 4) > 0);
	assert_int_equal(btf__add_enum_value(t.btf, "MODE_OFF", 0), 0);
	assert_int_equal(btf__add_enum_value(t.btf, "MODE_ON", change == RENUMBERED ? 2 : 1), 0);
	if (change == EXTENDED)
		assert_int_equal(btf__add_enum_value(t.btf, "MODE_NEW", 2), 0);
	assert_int_equal(btf__add_enum_value(t.btf, "MODE_COUNT_", change == EXTENDED ? 3 : 2), 0);
	half = btf__add_struct(t.btf, NULL, 2);
	add_field(&t, "low", t.u8, change == MOVED_IN_UNION);
	add_field(&t, "high", t.u8, change != MOVED_IN_UNION);
	t.in_union = btf__add_union(t.btf, NULL, 4);
	add_field(&t, "whole", t.u32, 0);
	add_field(&t, "half", half, 0);
	return t;
}

static struct btf *build_extended_types(void)
{
	struct types t = build_common_types(EXTENDED);
	int part = btf__add_struct(t.btf, "part", sizeof(struct extended_part)), parts, anonymous;

	add_field(&t, "b", t.u32, offsetof(struct extended_part, b));
	add_field(&t, "added", t.u8, offsetof(struct extended_part, added));
	add_field(&t, "a", t.u8, offsetof(struct extended_part, a));
	add_field(&t, "more", t.u32, offsetof(struct extended_part, more));
	parts = btf__add_array(t.btf, t.u32, part, 3);
	anonymous = btf__add_struct(t.btf, NULL, 4);
	add_field(&t, "timer", t.u16, 0);
	add_field(&t, "added", t.u16, 2);
	assert_true(btf__add_struct(t.btf, "state", sizeof(struct extended)) > 0);
	add_field(&t, "pointer", t.pointer, offsetof(struct extended, pointer));
	add_field(&t, "u", t.in_union, offsetof(struct extended, u));
	add_field(&t, NULL, anonymous, offsetof(struct extended, timer));
	add_field(&t, "parts", parts, offsetof(struct extended, parts));
	return t.btf;
}

static struct btf *build_original_types(enum change change)
{
	struct types t = build_common_types(change);
	int part = btf__add_struct(t.btf, "part", sizeof(struct part)), parts;
	int timer = change == WIDER	 ? t.u32
		    : change == NARROWER ? t.u8
		    : change == SIGNED	 ? t.s16
					 : t.u16;

	add_field(&t, "a", t.u8, offsetof(struct part, a));
	add_field(&t, "b", t.u32, offsetof(struct part, b));
	parts = btf__add_array(t.btf, t.u32, part, 3U + (change == LONGER) - (change == SHORTER));
	assert_true(btf__add_struct(t.btf, "state", sizeof(struct original)) > 0);
	add_field(&t, "parts", change == NOT_AN_ARRAY ? t.u32 : parts,
		  offsetof(struct original, parts));
	assert_int_equal(btf__add_field(t.btf, change == RENAMED ? "expiry" : "timer", timer,
					offsetof(struct original, timer) * 8, change == BIT_FIELD),
			 0);
	add_field(&t, "u", t.in_union, offsetof(struct original, u));
	add_field(&t, "pointer", t.pointer, offsetof(struct original, pointer));
	return t.btf;
}

static char error[LAYOUT_ERROR_SIZE];

/*
 * Converts the state `src` from the layout of build `from` to the layout of build `to`, and stores
 * the result in `dst`. `dst` must be large enough for a struct extended.
 */
static int migrate_state(enum change from, const void *src, enum change to, void *dst,
			 const char *const *dropped)
{
	const enum change changes[] = {from, to};
	struct struct_layout layouts[2];
	struct btf *btf[2];
	int r;

	for (int i = 0; i < 2; i++) {
		bool extended = changes[i] == EXTENDED;
		__u32 n;

		btf[i] = extended ? build_extended_types() : build_original_types(changes[i]);
		layouts[i] = (struct struct_layout){
			.name = "state",
			.types = btf__raw_data(btf[i], &n),
			.size = extended ? sizeof(struct extended) : sizeof(struct original),
			.dropped = dropped,
		};
		layouts[i].types_size = n;
	}
	memset(dst, 0, sizeof(struct extended));
	r = layout_migrate_struct(&layouts[0], src, &layouts[1], dst, error);
	btf__free(btf[0]);
	btf__free(btf[1]);
	return r;
}

TEST(added_and_reordered_fields)
{
	struct original from = {.parts = {{1, 2}, {3, UINT32_MAX}}, .timer = 200, .u.whole = 77777};
	struct extended to;

	from.pointer = &from;
	assert_int_equal(migrate_state(UNCHANGED, &from, EXTENDED, &to, NULL), 0);
	assert_true(to.timer == 200 && to.added == 0 && to.u == 77777 && !to.pointer);
	assert_true(to.parts[0].a == 1 && to.parts[0].b == 2 && to.parts[0].added == 0);
	assert_true(to.parts[1].a == 3 && to.parts[1].b == UINT32_MAX && to.parts[1].more == 0);
}

/*
 * Incompatible changes of a field's type are refused regardless of its value. All values here are 0
 * and would fit the new types.
 */
TEST(every_other_change_is_refused)
{
	static const struct {
		enum change from, to;
		const char *error;
	} cases[] = {
		{UNCHANGED, RENAMED, "timer no longer exists"},
		{UNCHANGED, WIDER, "timer changed from uint16 to uint32"},
		{UNCHANGED, NARROWER, "timer changed from uint16 to uint8"},
		{UNCHANGED, SIGNED, "timer changed from uint16 to int16"},
		{UNCHANGED, LONGER, "parts changed from array of 3 to array of 4"},
		{UNCHANGED, SHORTER, "parts changed from array of 3 to array of 2"},
		{UNCHANGED, NOT_AN_ARRAY, "parts changed from array of 3 to uint32"},
		{UNCHANGED, RENUMBERED, "enum mode.MODE_ON changed from 1 to 2"},
		{UNCHANGED, MOVED_IN_UNION,
		 "u.half.low changed from uint8 at union offset 0 to uint8 at union offset 1"},
		{EXTENDED, UNCHANGED, "added no longer exists"}, /* a downgrade */
	};
	const struct extended from = {0};
	struct extended to;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		assert_int_equal(migrate_state(cases[i].from, &from, cases[i].to, &to, NULL),
				 -ERANGE);
		assert_string_equal(error, cases[i].error);
	}
	assert_int_equal(migrate_state(UNCHANGED, &from, BIT_FIELD, &to, NULL), -EINVAL);
}

TEST(entries_listed_as_dropped_may_vanish)
{
	const char *dropped[] = {"added", "parts[].added", "parts[].more", NULL, NULL};
	const struct extended from = {.timer = 5, .added = 6, .parts[2] = {.a = 7, .more = 8}};
	union {
		struct original state;
		struct extended space;
	} to;

	assert_int_equal(migrate_state(EXTENDED, &from, UNCHANGED, &to, dropped), -ERANGE);
	assert_string_equal(error, "enum mode.MODE_NEW no longer exists");
	dropped[3] = "enum mode.MODE_NEW";
	assert_int_equal(migrate_state(EXTENDED, &from, UNCHANGED, &to, dropped), 0);
	assert_true(to.state.timer == 5 && to.state.parts[2].a == 7);

	dropped[0] = "lease";
	assert_int_equal(
		layout_check_compatible("lease.us: uint64\nlease[]: bool\n", "", dropped, error),
		0);
	assert_int_equal(layout_check_compatible("lease_until: uint64\n", "", dropped, error),
			 -ERANGE);
	assert_int_equal(
		layout_check_compatible("lease: uint64\n", "lease: bool\n", dropped, error),
		-ERANGE);
}

/* Every byte of the core state is copied, except for pointers. */
TEST(core_state_is_copied_completely)
{
	uint8_t *from = malloc(core_state_size()), *to = calloc(1, core_state_size());
	struct struct_layout core = hot_restart_core_layout();
	size_t differ = 0;

	assert_true(from && to);
	for (size_t i = 0; i < core_state_size(); i++)
		from[i] = (uint8_t)(i % 255 + 1);
	core.size = core_state_size() + 1;
	assert_int_equal(layout_migrate_struct(&core, from, &core, to, error), -EINVAL);
	core.size = core_state_size();
	assert_int_equal(layout_migrate_struct(&core, from, &core, to, error), 0);
	for (size_t i = 0; i < core_state_size(); i++)
		differ += from[i] != to[i];
	assert_in_range(differ, sizeof(void *), 256); /* pointers and adjacent padding */
	free(from);
	free(to);
}

TEST(damaged_type_info_is_rejected)
{
	const struct struct_layout none = {.name = "core", .types = "nothing", .types_size = 7};
	struct struct_layout core = hot_restart_core_layout();
	uint8_t from = 0, to = 0;

	assert_int_equal(layout_migrate_struct(&none, &from, &core, &to, error), -EINVAL);
	core.name = "none";
	assert_int_equal(layout_migrate_struct(&core, &from, &core, &to, error), -EINVAL);
	assert_string_equal(error, "unreadable type information");
}

static void write_schema(const char *version, const char *schema)
{
	FILE *file = fopen(SCHEMA_FILE, "we");

	assert_non_null(file);
	(void)fprintf(file,
		      "# SPDX-License-Identifier: GPL-3.0-or-later\n"
		      "# The state that a hot restart carries. Written by `make state-schema`.\n"
		      "%s%s",
		      version, schema);
	assert_int_equal(fclose(file), 0);
}

/*
 * The layout of the core's state matches the recorded schema. Setting GOLDEN_UPDATE adds new fields
 * to the recorded schema, but an incompatible change still fails the test.
 */
TEST(schema_matches_golden_file)
{
	const struct struct_layout core = hot_restart_core_layout();
	_cleanup_free_ char *recorded = NULL, *schema = NULL;
	char version[40];
	size_t n;

	(void)snprintf(version, sizeof version, "# STATE_VERSION %" PRIu64 "\n",
		       hot_restart_state_version());
	assert_int_equal(layout_format_schema(&core, &schema), 0);
	assert_non_null(strstr(schema, "\nenum group_state.GROUP_ONLINE: "));
	assert_int_equal(file_load(SCHEMA_FILE, 1 << 20, &recorded, &n, NULL), 0);
	if (strstr(recorded, version) &&
	    layout_check_compatible(recorded, schema, core.dropped, error) < 0)
		fail_msg("The core state changed incompatibly: %s. Every hot restart into this "
			 "build would be refused. Undo the change (append new enum values), or, in "
			 "lib/startup/hot_restart.c, list a removed entry in dropped[] or raise "
			 "STATE_VERSION. Then run: make state-schema",
			 error);
	if (getenv("GOLDEN_UPDATE"))
		write_schema(version, schema);
	else if (!strstr(recorded, version) ||
		 layout_check_compatible(schema, recorded, NULL, error) < 0)
		fail_msg(SCHEMA_FILE " lacks additions to the core state. Run: make state-schema");
}

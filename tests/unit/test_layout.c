/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What another build has left in memory, found by the names of its fields. */

#include "agent/layout.h"
#include "include/core.h"
#include "tests/unit/test.h"

#include <bpf/btf.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>

struct old_part {
	uint8_t a;
	uint32_t b;
};
struct old {
	struct old_part parts[3];
	uint16_t number;
	char name[4];
	void *pointer;
	uint8_t gone;
};

struct new_part {
	uint64_t b; /* before `a`, and wider */
	uint8_t fresh, a;
};
struct new
{
	char name[8];
	struct { /* without a name */
		uint8_t number;
		uint32_t added;
	};
	void *pointer;
	struct new_part parts[2];
};

struct made {
	struct btf *btf;
	int byte, number, word, dword, character, pointer, part;
};

static int array(const struct made *m, int element, unsigned int n)
{
	return btf__add_array(m->btf, m->dword, element, n);
}

static void field(const struct made *m, const char *name, int type, size_t offset)
{
	assert_int_equal(btf__add_field(m->btf, name, type, (__u32)offset * 8, 0), 0);
}

static struct made begin(void)
{
	struct made m = {.btf = btf__new_empty()};

	assert_non_null(m.btf);
	m.byte = btf__add_int(m.btf, "byte", 1, 0);
	m.number = btf__add_int(m.btf, "short", 2, 0);
	m.dword = btf__add_int(m.btf, "int", 4, 0);
	m.word = btf__add_int(m.btf, "long", 8, 0);
	m.character = btf__add_typedef(m.btf, "letter", btf__add_const(m.btf, m.byte));
	m.pointer = btf__add_ptr(m.btf, 0);
	return m;
}

static struct made old_types(void)
{
	struct made m = begin();
	int parts, name;

	m.part = btf__add_struct(m.btf, "part", sizeof(struct old_part));
	field(&m, "a", m.byte, offsetof(struct old_part, a));
	field(&m, "b", m.dword, offsetof(struct old_part, b));
	parts = array(&m, m.part, 3);
	name = array(&m, m.character, sizeof((struct old *)NULL)->name);
	assert_true(btf__add_struct(m.btf, "whole", sizeof(struct old)) > 0);
	field(&m, "parts", parts, offsetof(struct old, parts));
	field(&m, "number", m.number, offsetof(struct old, number));
	field(&m, "name", name, offsetof(struct old, name));
	field(&m, "pointer", m.pointer, offsetof(struct old, pointer));
	field(&m, "gone", m.byte, offsetof(struct old, gone));
	return m;
}

static struct made new_types(void)
{
	struct made m = begin();
	int parts, name, within;

	m.part = btf__add_struct(m.btf, "part", sizeof(struct new_part));
	field(&m, "b", m.word, offsetof(struct new_part, b));
	field(&m, "fresh", m.byte, offsetof(struct new_part, fresh));
	field(&m, "a", m.byte, offsetof(struct new_part, a));
	parts = array(&m, m.part, 2);
	name = array(&m, m.character, sizeof((struct new *)NULL)->name);
	within = btf__add_struct(m.btf, NULL, 8);
	field(&m, "number", m.byte, 0);
	field(&m, "added", m.dword, 4);
	assert_true(btf__add_struct(m.btf, "whole", sizeof(struct new)) > 0);
	field(&m, "name", name, offsetof(struct new, name));
	field(&m, NULL, within, offsetof(struct new, number));
	field(&m, "pointer", m.pointer, offsetof(struct new, pointer));
	field(&m, "parts", parts, offsetof(struct new, parts));
	return m;
}

static struct layout layout_of(const struct made *m, size_t size)
{
	__u32 n;
	const void *types = btf__raw_data(m->btf, &n);

	return (struct layout){types, n, size};
}

static const struct old left = {
	.parts = {{1, 2}, {3, UINT32_MAX}}, .number = 200, .name = "abc", .gone = 1};

static int translate(const struct old *from, struct new *to)
{
	struct made a = old_types(), b = new_types();
	const struct layout old = layout_of(&a, sizeof *from), new = layout_of(&b, sizeof *to);
	int r;

	memset(to, 0, sizeof *to);
	r = layout_copy("whole", &old, from, &new, to);
	btf__free(a.btf);
	btf__free(b.btf);
	return r;
}

TEST(by_name)
{
	struct old from = left;
	struct new to;

	from.pointer = &from;
	assert_int_equal(translate(&from, &to), 0);
	assert_string_equal(to.name, "abc");
	assert_true(to.number == 200 && to.added == 0 && !to.pointer);
	assert_true(to.parts[0].a == 1 && to.parts[0].b == 2 && to.parts[0].fresh == 0);
	assert_true(to.parts[1].a == 3 && to.parts[1].b == UINT32_MAX);
}

TEST(too_large)
{
	struct old number = left, list = left;
	struct new to;

	number.number = 256;
	assert_int_equal(translate(&number, &to), -ERANGE);
	list.parts[2].b = 1;
	assert_int_equal(translate(&list, &to), -ERANGE);
}

/* Each byte of it is reached, but for pointers. */
TEST(core)
{
	uint8_t *from = malloc(core_size()), *to = calloc(1, core_size());
	struct layout core = layout_of_core;
	size_t differ = 0;

	assert_true(from && to);
	for (size_t i = 0; i < core_size(); i++)
		from[i] = (uint8_t)(i % 255 + 1);
	core.size = core_size() + 1;
	assert_int_equal(layout_copy("core", &core, from, &core, to), -EINVAL);
	core.size = core_size();
	assert_int_equal(layout_copy("core", &core, from, &core, to), 0);
	for (size_t i = 0; i < core_size(); i++)
		differ += from[i] != to[i];
	assert_in_range(differ, sizeof(void *), 256); /* and holes beside them */
	free(from);
	free(to);
}

TEST(damaged)
{
	const struct layout none = {"nothing", 7, 0};
	struct old from = left;
	struct new to = {0};

	assert_int_equal(layout_copy("core", &none, &from, &layout_of_core, &to), -EINVAL);
	assert_int_equal(layout_copy("none", &layout_of_core, &from, &layout_of_core, &to),
			 -EINVAL);
}

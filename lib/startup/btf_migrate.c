/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Converts another build's state to this build's layout, using the BTF of both. */
#include "lib/startup/btf_migrate.h"

#include "lib/util/cleanup.h"
#include "lib/util/errmsg.h"

#include <bpf/btf.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_SIZE 160
#define DEPTH_MAX 32

/* A type ID in the old build and the corresponding one in this build. */
struct type_pair {
	__u32 from, to;
};

struct migration {
	const struct btf *from, *to;
	/*
	 * A cache of type comparisons, indexed by type ID in `to`. Each entry holds the type in
	 * `from` that was last compared, and whether the two types have the same layout.
	 */
	struct compare_result {
		__u32 from;
		bool same;
	} * cache;
};

static const struct btf_type *resolve_type(const struct btf *btf, __u32 *id)
{
	int bare = btf__resolve_type(btf, *id);

	*id = bare < 0 ? 0 : (__u32)bare;
	return btf__type_by_id(btf, *id);
}

static size_t type_size(const struct btf *btf, __u32 id)
{
	__s64 size = btf__resolve_size(btf, id);

	return size < 0 ? 0 : (size_t)size;
}

static const char *member_name(const struct btf *btf, const struct btf_member *m)
{
	const char *name = btf__name_by_offset(btf, m->name_off);

	return name ? name : "";
}

static struct btf *parse_layout_btf(const struct struct_layout *layout, __u32 *ret_id)
{
	struct btf *btf = btf__new(layout->types, (__u32)layout->types_size);
	__s32 id = btf ? btf__find_by_name_kind(btf, layout->name, BTF_KIND_STRUCT) : -EINVAL;

	if (id <= 0 || type_size(btf, (__u32)id) != layout->size) {
		btf__free(btf);
		return NULL;
	}
	*ret_id = (__u32)id;
	return btf;
}

/* ---- schema ---- */

struct field {
	char path[PATH_SIZE];
	__u32 type;
	unsigned int depth;
	/* Members of a union share their bytes, so their offsets in it are part of the schema. */
	bool in_union;
	size_t offset;
};

static int print_field_schema(FILE *out, const struct btf *btf, const struct field *field);

static int print_members_schema(FILE *out, const struct btf *btf, const struct field *field,
				const struct btf_type *type)
{
	const struct btf_member *m = btf_members(type);
	int r = 0;

	for (__u32 i = 0; r >= 0 && i < btf_vlen(type); i++) {
		const char *name = member_name(btf, &m[i]);
		struct field member = {
			.type = m[i].type,
			.depth = field->depth + 1,
			.in_union = field->in_union || btf_is_union(type),
			.offset = field->in_union ? field->offset + m[i].offset / 8 : 0,
		};

		if (btf_member_bitfield_size(type, i) ||
		    snprintf(member.path, PATH_SIZE, "%s%s%s", field->path,
			     *field->path && *name ? "." : "", name) >= PATH_SIZE)
			return -EINVAL;
		r = print_field_schema(out, btf, &member);
	}
	return r;
}

static int print_array_schema(FILE *out, const struct btf *btf, const struct field *field,
			      const struct btf_array *array)
{
	struct field element = *field;

	element.type = array->type;
	element.depth++;
	if (snprintf(element.path, PATH_SIZE, "%s[]", field->path) >= PATH_SIZE)
		return -EINVAL;
	(void)fprintf(out, "%s: array of %u", field->path, array->nelems);
	if (field->in_union)
		(void)fprintf(out, " in steps of %zu", type_size(btf, array->type));
	(void)fputc('\n', out);
	return print_field_schema(out, btf, &element);
}

static int print_scalar_schema(FILE *out, const struct btf *btf, const struct field *field,
			       const struct btf_type *type)
{
	const char *name = btf__name_by_offset(btf, type->name_off);

	(void)fprintf(out, "%s: ", field->path);
	if (btf_is_ptr(type))
		(void)fputs("pointer", out);
	else if (btf_is_any_enum(type))
		(void)fprintf(out, "enum%u", type->size * 8);
	else if (!btf_is_int(type))
		return -EINVAL;
	else if (btf_int_encoding(type) & BTF_INT_BOOL)
		(void)fputs("bool", out);
	/* plain char is signed on some CPUs and unsigned on others, so omit the signedness */
	else if (name && strcmp(name, "char") == 0)
		(void)fputs("char", out);
	else
		(void)fprintf(out, "%sint%u", btf_int_encoding(type) & BTF_INT_SIGNED ? "" : "u",
			      type->size * 8);
	if (field->in_union)
		(void)fprintf(out, " at union offset %zu", field->offset);
	(void)fputc('\n', out);
	return 0;
}

static int print_field_schema(FILE *out, const struct btf *btf, const struct field *field)
{
	__u32 id = field->type;
	const struct btf_type *type = resolve_type(btf, &id);

	if (field->depth > DEPTH_MAX)
		return -EINVAL;
	if (btf_is_composite(type))
		return print_members_schema(out, btf, field, type);
	if (btf_is_array(type))
		return print_array_schema(out, btf, field, btf_array(type));
	return print_scalar_schema(out, btf, field, type);
}

/*
 * Prints one schema line for each value of an enum. Names that end with an underscore, such as
 * TARGET_STATE_COUNT_, are skipped, because they only count the values and are never stored.
 */
static void print_enum_schema(FILE *out, const struct btf *btf, const struct btf_type *type)
{
	for (__u32 i = 0; i < btf_vlen(type); i++) {
		bool wide = btf_is_enum64(type);
		const char *name = btf__name_by_offset(btf, wide ? btf_enum64(type)[i].name_off
								 : btf_enum(type)[i].name_off);
		long long value = wide ? (long long)btf_enum64_value(&btf_enum64(type)[i])
				       : btf_enum(type)[i].val;

		if (name && *name && name[strlen(name) - 1] != '_')
			(void)fprintf(out, "enum %s.%s: %lld\n",
				      btf__name_by_offset(btf, type->name_off) ?: "", name, value);
	}
}

static int build_schema_text(const struct btf *btf, __u32 id, char **ret)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	int r;

	if (!out)
		return -ENOMEM;
	r = print_field_schema(out, btf, &(struct field){.type = id});
	for (__u32 i = 1; i < btf__type_cnt(btf); i++)
		if (btf_is_any_enum(btf__type_by_id(btf, i)))
			print_enum_schema(out, btf, btf__type_by_id(btf, i));
	if (ferror(out))
		r = -ENOMEM;
	if (fclose(out) != 0)
		r = -ENOMEM;
	if (r < 0)
		free(text);
	else
		*ret = text;
	return r;
}

int layout_format_schema(const struct struct_layout *layout, char **ret)
{
	__u32 id;
	struct btf *btf = parse_layout_btf(layout, &id);
	int r = btf ? build_schema_text(btf, id, ret) : -EINVAL;

	btf__free(btf);
	return r;
}

/* ---- compatibility ---- */

static const char *next_line(const char *line)
{
	line = strchrnul(line, '\n');
	return *line ? line + 1 : line;
}

/* Returns the line of `schema` that starts with the `n` bytes of `start`, or NULL. */
static const char *find_schema_line(const char *schema, const char *start, size_t n)
{
	for (const char *line = schema; *line; line = next_line(line))
		if (strncmp(line, start, n) == 0)
			return line;
	return NULL;
}

static bool is_dropped_entry(const char *entry, const char *const *dropped)
{
	for (; dropped && *dropped; dropped++) {
		size_t n = strlen(*dropped);

		if (strncmp(entry, *dropped, n) == 0 && entry[n] && strchr(":.[", entry[n]))
			return true;
	}
	return false;
}

int layout_check_compatible(const char *from, const char *to, const char *const *dropped,
			    char error[LAYOUT_ERROR_SIZE])
{
	for (const char *old = from; *old; old = next_line(old)) {
		size_t n = strcspn(old, "\n"), key = strcspn(old, ":\n");
		const char *new;

		if (n == 0 || *old == '#')
			continue;
		new = find_schema_line(to, old, key + 1);
		if (!new &&is_dropped_entry(old, dropped))
			continue;
		if (!new || key == n)
			return set_errmsg(error, LAYOUT_ERROR_SIZE, -ERANGE,
					  "%.*s no longer exists", (int)key, old);
		if (strcspn(new, "\n") != n || strncmp(old, new, n) != 0)
			return set_errmsg(error, LAYOUT_ERROR_SIZE, -ERANGE,
					  "%.*s changed from%.*s to%.*s", (int)key, old,
					  (int)(n - key - 1), old + key + 1,
					  (int)strcspn(new + key + 1, "\n"), new + key + 1);
	}
	return 0;
}

static int check_types_compatible(const struct migration *t, struct type_pair p,
				  const char *const *dropped, char error[LAYOUT_ERROR_SIZE])
{
	_cleanup_free_ char *from = NULL, *to = NULL;
	int r = build_schema_text(t->from, p.from, &from);

	if (r >= 0)
		r = build_schema_text(t->to, p.to, &to);
	return r < 0 ? r : layout_check_compatible(from, to, dropped, error);
}

/* ---- detecting unchanged types ---- */

static bool has_same_layout(struct migration *t, struct type_pair p);

static bool members_have_same_layout(struct migration *t, const struct btf_type *from,
				     const struct btf_type *to)
{
	const struct btf_member *a = btf_members(from), *b = btf_members(to);

	for (__u32 i = 0; i < btf_vlen(to); i++)
		if (a[i].offset != b[i].offset ||
		    strcmp(member_name(t->from, &a[i]), member_name(t->to, &b[i])) != 0 ||
		    !has_same_layout(t, (struct type_pair){a[i].type, b[i].type}))
			return false;
	return true;
}

static bool compare_type_layouts(struct migration *t, struct type_pair p)
{
	const struct btf_type *from = resolve_type(t->from, &p.from),
			      *to = resolve_type(t->to, &p.to);

	if (btf_kind(from) != btf_kind(to) || btf_is_ptr(to) ||
	    type_size(t->from, p.from) != type_size(t->to, p.to))
		return false;
	if (btf_is_array(to))
		return has_same_layout(
			t, (struct type_pair){btf_array(from)->type, btf_array(to)->type});
	if (btf_is_composite(to))
		return btf_vlen(from) == btf_vlen(to) && members_have_same_layout(t, from, to);
	return true;
}

static bool has_same_layout(struct migration *t, struct type_pair p)
{
	struct compare_result *cached = &t->cache[p.to];

	if (cached->from != p.from)
		*cached = (struct compare_result){p.from, compare_type_layouts(t, p)};
	return cached->same;
}

/* ---- copying changed types ---- */

static void migrate_value(struct migration *t, struct type_pair p, const uint8_t *src,
			  uint8_t *dst);

static void migrate_array(struct migration *t, const struct btf_array *from,
			  const struct btf_array *to, const uint8_t *src, uint8_t *dst)
{
	size_t old = type_size(t->from, from->type), new = type_size(t->to, to->type);

	for (size_t i = 0; i < to->nelems && i < from->nelems; i++)
		migrate_value(t, (struct type_pair){from->type, to->type}, src + i * old,
			      dst + i * new);
}

/* Returns the address of the member `name`, searching anonymous members too, or NULL. */
static const uint8_t *find_member_by_name(const struct btf *btf, __u32 id, const char *name,
					  const uint8_t *at, __u32 *ret_type)
{
	const struct btf_type *type = resolve_type(btf, &id);
	const struct btf_member *m = btf_members(type);

	for (__u32 i = 0; btf_is_composite(type) && i < btf_vlen(type); i++) {
		const char *candidate = member_name(btf, &m[i]);
		const uint8_t *there = at + m[i].offset / 8;

		*ret_type = m[i].type;
		if (*candidate && strcmp(candidate, name) == 0)
			return there;
		there = *candidate ? NULL
				   : find_member_by_name(btf, m[i].type, name, there, ret_type);
		if (there)
			return there;
	}
	return NULL;
}

static void migrate_members(struct migration *t, struct type_pair p, const uint8_t *src,
			    uint8_t *dst)
{
	const struct btf_type *to = resolve_type(t->to, &p.to);
	const struct btf_member *m = btf_members(to);

	for (__u32 i = 0; btf_is_composite(to) && i < btf_vlen(to); i++) {
		struct type_pair member = {p.from, m[i].type};
		const char *name = member_name(t->to, &m[i]);
		uint8_t *there = dst + m[i].offset / 8;
		const uint8_t *here;

		if (!*name) {
			migrate_members(t, member, src, there);
			continue;
		}
		here = find_member_by_name(t->from, p.from, name, src, &member.from);
		if (here)
			migrate_value(t, member, here, there);
	}
}

/*
 * Copies one value from its old layout at `src` to its new layout at `dst`. Only pointers and
 * dropped fields are skipped, because check_types_compatible() has rejected all other unsupported
 * cases.
 */
static void migrate_value(struct migration *t, struct type_pair p, const uint8_t *src, uint8_t *dst)
{
	const struct btf_type *from = resolve_type(t->from, &p.from),
			      *to = resolve_type(t->to, &p.to);

	if (has_same_layout(t, p))
		memcpy(dst, src, type_size(t->to, p.to));
	else if (btf_is_composite(from) && btf_is_composite(to))
		migrate_members(t, p, src, dst);
	else if (btf_is_array(from) && btf_is_array(to))
		migrate_array(t, btf_array(from), btf_array(to), src, dst);
}

int layout_migrate_struct(const struct struct_layout *from, const void *src,
			  const struct struct_layout *to, void *dst, char error[LAYOUT_ERROR_SIZE])
{
	struct type_pair p = {0};
	struct btf *old = parse_layout_btf(from, &p.from), *new = parse_layout_btf(to, &p.to);
	struct migration t = {.from = old, .to = new};
	int r = old && new ? check_types_compatible(&t, p, to->dropped, error) : -EINVAL;

	if (r >= 0) {
		t.cache = calloc(btf__type_cnt(new), sizeof *t.cache);
		r = t.cache ? 0 : -ENOMEM;
	}
	if (r >= 0)
		migrate_value(&t, p, src, dst);
	else if (r != -ERANGE)
		(void)snprintf(error, LAYOUT_ERROR_SIZE, "%s",
			       r == -ENOMEM ? "out of memory" : "unreadable type information");
	free(t.cache);
	btf__free(old);
	btf__free(new);
	return r;
}

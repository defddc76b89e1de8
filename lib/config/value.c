/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The basic value types: names, paths, numbers, durations and keywords. */
#include "lib/config/internal.h"

#include "lib/util/confwrite.h"
#include "lib/util/hostname.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <sys/un.h>

/* ---- validating and quoting strings ---- */

bool config_is_valid_text(const char *text, bool any_text)
{
	for (size_t n; *text; text += n) {
		n = utf8_printable_length(text, strnlen(text, 4));
		if (n == 0 && any_text && (*text == '\n' || *text == '\t'))
			n = 1;
		if (n == 0)
			return false;
	}
	return true;
}

void config_print_quoted(const char *text, FILE *out)
{
	confwrite_print(out, "\"%s\"", text);
}

/* ---- fields ---- */

/* Prints "key = " before the first output for a key. */
static void print_key_prefix(struct config_slot *slot)
{
	if (!slot->started && slot->depth >= 0)
		(void)fprintf(slot->out, "%.*s%s = ", slot->depth, "\t\t\t\t", slot->key->name);
	slot->started = true;
}

void config_put_text(struct config_slot *slot, const char *text)
{
	if (!text || !*text)
		return;
	print_key_prefix(slot);
	config_print_quoted(text, slot->out);
}

void config_put_unquoted(struct config_slot *slot, const char *format, ...)
{
	va_list args;

	print_key_prefix(slot);
	va_start(args, format);
	(void)vfprintf(slot->out, format, args);
	va_end(args);
}

void config_put_list_element(struct config_slot *slot, const char *text)
{
	print_key_prefix(slot);
	(void)fputs(slot->n++ ? ", " : "[ ", slot->out);
	config_print_quoted(text, slot->out);
}

void config_print_field(struct config_slot *slot)
{
	slot->key->type->print(slot);
	if (slot->n)
		(void)fputs(" ]", slot->out);
	if (slot->started && slot->depth >= 0)
		(void)fputs(";\n", slot->out);
}

void config_print_text(struct config_slot *slot)
{
	config_put_text(slot, *(char *const *)slot->field);
}

void config_print_secret_text(struct config_slot *slot)
{
	const char *text = *(char *const *)slot->field;

	config_put_text(slot, slot->hide_secrets && text ? REDACTED : text);
}

void config_print_string_list(struct config_slot *slot)
{
	char *const *words = *(char *const *const *)slot->field;

	for (size_t i = 0; words && words[i]; i++)
		config_put_list_element(slot, words[i]);
}

void *config_get_aux_field(const struct config_slot *slot)
{
	return (char *)slot->field - slot->key->offset + slot->key->aux_offset;
}

int config_set_text(const struct config_slot *slot, const char *text)
{
	char **field = slot->field, *copy = strdup(text);

	if (!copy)
		return -ENOMEM;
	free(*field);
	*field = copy;
	return 0;
}

int config_append_string(const struct config_slot *slot, const char *text)
{
	char ***field = slot->field, **more;
	size_t n = 0;

	while (*field && (*field)[n])
		n++;
	more = realloc(*field, (n + 2) * sizeof *more);
	if (!more)
		return -ENOMEM;
	*field = more;
	more[n + 1] = NULL;
	more[n] = strdup(text);
	return more[n] ? 0 : -ENOMEM;
}

void config_free_text(void *field)
{
	free(*(char **)field);
}

void config_free_string_list(void *field)
{
	char **words = *(char ***)field;

	for (size_t i = 0; words && words[i]; i++)
		free(words[i]);
	free(words);
}

#define PATH_LEN_MAX   1023
#define SOCKET_LEN_MAX (sizeof((struct sockaddr_un *)NULL)->sun_path - 1)

/* ---- text ---- */

static void print_char_array(struct config_slot *slot)
{
	config_put_text(slot, slot->field);
}

/*
 * Parses the name of a storage account. Storage clients choose these names, so the rules are less
 * strict than those for other object names.
 */
static int parse_storage_account_name(const struct config_slot *slot, const char *text,
				      struct config_errmsg *errmsg)
{
	if (!*text || strlen(text) >= ACCOUNT_SIZE)
		return config_set_errmsg(errmsg, "a name must have 1 to %d bytes",
					 ACCOUNT_SIZE - 1);
	(void)snprintf(slot->field, ACCOUNT_SIZE, "%s", text);
	return 0;
}

static int parse_name_value(const struct config_slot *slot, const char *text,
			    struct config_errmsg *errmsg)
{
	char name[HOSTNAME_SIZE];

	if (slot->section == CONFIG_NODE && strlen(text) >= NAME_SIZE && hostname_is_valid(text)) {
		(void)snprintf(name, sizeof name, "%s", text);
		hostname_to_node_name(name);
		return config_set_errmsg(errmsg,
					 "a node name has at most %d characters. Use \"%s\", "
					 "which holdfastd derives from this host name",
					 NAME_SIZE - 1, name);
	}
	if (parse_object_name(text) < 0)
		return config_set_errmsg(
			errmsg,
			"a name must be 1 to %d characters long, may contain only ASCII letters, "
			"digits, '_', '-' and '.', and must not begin with '-' or '.'",
			NAME_SIZE - 1);
	(void)snprintf(slot->field, NAME_SIZE, "%s", text);
	return 0;
}

static int parse_comment(const struct config_slot *slot, const char *text,
			 struct config_errmsg *errmsg)
{
	enum { SIZE = sizeof((struct group_config *)NULL)->comment };

	if (strlen(text) >= SIZE)
		return config_set_errmsg(errmsg,
					 "the text has %zu bytes, but at most %d are allowed",
					 strlen(text), SIZE - 1);
	(void)snprintf(slot->field, SIZE, "%s", text);
	return 0;
}

static int parse_path(const struct config_slot *slot, const char *text,
		      struct config_errmsg *errmsg)
{
	size_t max = slot->key->type == &config_type_socket ? SOCKET_LEN_MAX : PATH_LEN_MAX;

	if (text[0] != '/')
		return config_set_errmsg(errmsg, "must be a full path, beginning with /");
	if (strlen(text) > max)
		return config_set_errmsg(errmsg,
					 "the path has %zu bytes, but at most %zu are allowed",
					 strlen(text), max);
	return config_set_text(slot, text);
}

static int parse_system_account(const struct config_slot *slot, const char *text,
				struct config_errmsg *errmsg)
{
	if (parse_object_name(text) < 0)
		return config_set_errmsg(errmsg, "not a valid user or group name");
	return config_set_text(slot, text);
}

static int parse_disk_id(const struct config_slot *slot, const char *text,
			 struct config_errmsg *errmsg)
{
	if (strlen(text) != DISK_ID_SIZE - 1 ||
	    strspn(text, "0123456789abcdef") != DISK_ID_SIZE - 1)
		return config_set_errmsg(
			errmsg, "must be the 16-digit disk ID, as shown by 'holdfast disk init' or "
				"'holdfast disk status'");
	(void)snprintf(slot->field, DISK_ID_SIZE, "%s", text);
	return 0;
}

/* ---- numbers ---- */

static void store_slot_number(const struct config_slot *slot, uint64_t v)
{
	config_store_number(slot->field, slot->key->type->width, v);
}

static uint64_t load_slot_number(const struct config_slot *slot)
{
	return config_load_number(slot->field, slot->key->type->width);
}

static int parse_number(const struct config_slot *slot, const char *text,
			struct config_errmsg *errmsg)
{
	const struct config_key *key = slot->key;
	uint64_t v;

	if (parse_u64(text, key->min, key->max, &v) < 0)
		return config_set_errmsg(errmsg, "must be a number from %" PRIu64 " to %" PRIu64,
					 key->min, key->max);
	store_slot_number(slot, v);
	return 0;
}

static void print_number(struct config_slot *slot)
{
	config_put_unquoted(slot, "%" PRIu64, load_slot_number(slot));
}

static int parse_percent(const struct config_slot *slot, const char *text,
			 struct config_errmsg *errmsg)
{
	const struct config_key *key = slot->key;
	char digits[8];
	size_t n = strlen(text);
	uint64_t v;

	if (n && text[n - 1] == '%')
		n--;
	(void)snprintf(digits, sizeof digits, "%.*s", (int)n, text);
	if (n >= sizeof digits || parse_u64(digits, key->min, key->max, &v) < 0)
		return config_set_errmsg(
			errmsg, "must be a percentage from \"%" PRIu64 "%%\" to \"%" PRIu64 "%%\"",
			key->min, key->max);
	store_slot_number(slot, v);
	return 0;
}

static void print_percent(struct config_slot *slot)
{
	config_put_unquoted(slot, "\"%" PRIu64 "%%\"", load_slot_number(slot));
}

static int parse_duration(const struct config_slot *slot, const char *text,
			  struct config_errmsg *errmsg)
{
	const struct config_key *key = slot->key;
	char min[DURATION_STRLEN], max[DURATION_STRLEN];
	uint64_t us;
	int r = parse_duration_us(text, &us);

	if (r == -EINVAL && parse_explain_ambiguity(text))
		return config_set_errmsg(errmsg, "%s", parse_explain_ambiguity(text));
	if (r == -EINVAL)
		return config_set_errmsg(
			errmsg,
			"must be a number with a unit (us, ms, s, m, h, d), such as \"500ms\"");
	if (r < 0 || us < key->min || us > key->max)
		return config_set_errmsg(errmsg, "must be from \"%s\" to \"%s\"",
					 format_duration(min, key->min),
					 format_duration(max, key->max));
	if (us % key->type->unit)
		return config_set_errmsg(errmsg, "must be a whole number of %s",
					 key->type->unit == USEC_PER_SEC ? "seconds"
									 : "milliseconds");
	store_slot_number(slot, us / key->type->unit);
	return 0;
}

static void print_duration(struct config_slot *slot)
{
	char text[DURATION_STRLEN];

	config_put_text(slot,
			format_duration(text, load_slot_number(slot) * slot->key->type->unit));
}

static bool *get_auto_flag(const struct config_slot *slot)
{
	return (bool *)((char *)slot->object + slot->key->aux_offset);
}

/*
 * Version 0.11.0 omits its default from the hash of the settings, whether or not the file has it.
 * Nodes of both versions have to agree on that hash, so that value must equal "auto" (X43).
 */
static int parse_fence_time(const struct config_slot *slot, const char *text,
			    struct config_errmsg *errmsg)
{
	const uint64_t former_us = slot->key->type == &config_type_priority_delay
					   ? CONFIG_FORMER_PRIORITY_US
					   : CONFIG_FORMER_FENCE_TIMEOUT_US;
	const bool is_word = strcasecmp(text, "auto") == 0;
	int r = is_word ? 0 : parse_duration(slot, text, errmsg);

	if (r < 0)
		return r;
	*get_auto_flag(slot) = is_word || load_slot_number(slot) == former_us;
	if (*get_auto_flag(slot))
		store_slot_number(slot, CONFIG_FENCE_AUTO_US);
	return 0;
}

static void print_fence_time(struct config_slot *slot)
{
	if (*get_auto_flag(slot))
		config_put_text(slot, "auto");
	else
		print_duration(slot);
}

static void print_nonzero_duration(struct config_slot *slot)
{
	if (load_slot_number(slot))
		print_duration(slot);
}

static int parse_watchdog(const struct config_slot *slot, const char *text,
			  struct config_errmsg *errmsg)
{
	if (strcmp(text, "false") == 0 || strcmp(text, "off") == 0)
		return 0;
	if (strcmp(text, "true") == 0 || strcmp(text, "on") == 0)
		return config_set_text(slot, "/dev/watchdog");
	if (text[0] != '/')
		return config_set_errmsg(errmsg,
					 "must be true, false or the full path of a device");
	return parse_path(slot, text, errmsg);
}

static int parse_limit(const struct config_slot *slot, const char *text,
		       struct config_errmsg *errmsg)
{
	*(bool *)config_get_aux_field(slot) = true;
	return parse_number(slot, text, errmsg);
}

static void print_limit(struct config_slot *slot)
{
	if (*(const bool *)config_get_aux_field(slot))
		print_number(slot);
}

static int parse_failover_count(const struct config_slot *slot, const char *text,
				struct config_errmsg *errmsg)
{
	const struct config_key *key = slot->key;
	uint64_t v = FAILOVERS_NODES;

	if (strcmp(text, "nodes") != 0 && parse_u64(text, key->min, key->max, &v) < 0)
		return config_set_errmsg(errmsg,
					 "must be a number from %" PRIu64 " to %" PRIu64
					 ", or \"nodes\" to use the number of nodes in the group",
					 key->min, key->max);
	store_slot_number(slot, v);
	return 0;
}

static void print_failover_count(struct config_slot *slot)
{
	if (load_slot_number(slot) == FAILOVERS_NODES)
		config_put_text(slot, "nodes");
	else
		print_number(slot);
}

/* ---- booleans and keywords ---- */

static int parse_bool(const struct config_slot *slot, const char *text,
		      struct config_errmsg *errmsg)
{
	/* Parsing cannot fail, because the reader has verified that the value is a boolean. */
	(void)errmsg;
	*(bool *)slot->field = strcmp(text, "true") == 0;
	return 0;
}

static void print_nonzero_number(struct config_slot *slot)
{
	if (load_slot_number(slot))
		print_number(slot);
}

static void print_bool(struct config_slot *slot)
{
	config_put_unquoted(slot, "%s", *(const bool *)slot->field ? "true" : "false");
}

static const char *const gates[] = {
	[LOCATION_NONE] = "false",
	[LOCATION_REQUIRED] = "true",
	[LOCATION_PREFERRED] = "prefer",
};

static int parse_location_constraint(const struct config_slot *slot, const char *text,
				     struct config_errmsg *errmsg)
{
	for (size_t i = 0; i < sizeof gates / sizeof *gates; i++)
		if (strcmp(text, gates[i]) == 0) {
			store_slot_number(slot, i);
			return 0;
		}
	return config_set_errmsg(errmsg, "must be true, false or \"prefer\"");
}

static void print_location_constraint(struct config_slot *slot)
{
	uint64_t gate = load_slot_number(slot);

	if (gate == LOCATION_PREFERRED)
		config_put_text(slot, gates[gate]);
	else
		config_put_unquoted(slot, "%s", gates[gate]);
}

/* Returns the index of a keyword, or -EINVAL with the valid keywords listed in `errmsg`. */
static int find_keyword(const char *const *words, const char *text, struct config_errmsg *errmsg)
{
	char list[sizeof errmsg->text - 16] = "";
	size_t n = 0;

	for (int i = 0; words[i]; i++) {
		if (strcmp(words[i], text) == 0)
			return i;
		if (n < sizeof list)
			n += (size_t)snprintf(list + n, sizeof list - n, "%s\"%s\"",
					      i == 0	     ? ""
					      : words[i + 1] ? ", "
							     : " or ",
					      words[i]);
	}
	return config_set_errmsg(errmsg, "must be %s", list);
}

int config_parse_keyword(const struct config_slot *slot, const char *text,
			 struct config_errmsg *errmsg)
{
	int i = find_keyword(slot->key->type->choices, text, errmsg);

	if (i < 0)
		return i;
	store_slot_number(slot, (uint64_t)i);
	return 0;
}

void config_print_keyword(struct config_slot *slot)
{
	config_put_text(slot, slot->key->type->choices[load_slot_number(slot)]);
}

/*
 * Adds one keyword to a set of keywords. The i-th keyword of the type is stored as the bit 1 << i.
 */
static int parse_keyword_set(const struct config_slot *slot, const char *text,
			     struct config_errmsg *errmsg)
{
	int i = find_keyword(slot->key->type->choices, text, errmsg);

	if (i < 0)
		return i;
	if (load_slot_number(slot) & 1U << i)
		return config_set_errmsg(errmsg, "\"%s\" is listed twice", text);
	store_slot_number(slot, load_slot_number(slot) | 1U << i);
	return 0;
}

static void print_keyword_set(struct config_slot *slot)
{
	for (size_t i = 0; slot->key->type->choices[i]; i++)
		if (load_slot_number(slot) & 1U << i)
			config_put_list_element(slot, slot->key->type->choices[i]);
}

/* ---- final actions ---- */

/* Returns whether a key of this value type accepts `action` as its final action. */
static bool is_final_action_allowed(const struct config_type *type, enum final_action action)
{
	if (type == &config_type_quorum_loss)
		return action != FINAL_NONE && action != FINAL_CONTINUE &&
		       action != FINAL_STOP_RESOURCE && action != FINAL_WATCHDOG_PANIC &&
		       action != FINAL_IO_FENCE;
	if (action == FINAL_STOP_RESOURCE)
		return type == &config_type_monitor_final;
	if (action == FINAL_STOP_GROUP)
		return type != &config_type_stop_final;
	return action != FINAL_CONTINUE || type != &config_type_monitor_final;
}

static const char *final_action_keyword(const struct config_type *type, enum final_action action)
{
	return type == &config_type_quorum_loss && action == FINAL_STOP_GROUP
		       ? "stop-groups"
		       : final_action_to_string(action);
}

static int parse_final_action(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	const struct config_type *type = slot->key->type;
	char list[sizeof errmsg->text - 24] = "";
	size_t n = 0;

	for (enum final_action i = 0; i < FINAL_ACTION_COUNT_; i++) {
		const char *word = final_action_keyword(type, i);

		if (!is_final_action_allowed(type, i))
			continue;
		if (strcmp(word, text) == 0) {
			store_slot_number(slot, i);
			return 0;
		}
		if (n < sizeof list)
			n += (size_t)snprintf(list + n, sizeof list - n, "%s%s", n ? ", " : "",
					      word);
	}
	return config_set_errmsg(errmsg, "must be one of %s", list);
}

static void print_final_action(struct config_slot *slot)
{
	config_put_text(slot, final_action_keyword(slot->key->type,
						   (enum final_action)load_slot_number(slot)));
}

/* ---- types ---- */

#define NUMBER(w)                                                                \
	.expect = "a number without quotes", .kinds = KIND_NUMBER, .width = (w), \
	.parse = parse_number, .print = print_number
#define OPTIONAL_NUMBER(w)                                                       \
	.expect = "a number without quotes", .kinds = KIND_NUMBER, .width = (w), \
	.parse = parse_number, .print = print_nonzero_number
#define PERCENT(w)                                                                    \
	.expect = "a percentage such as \"80%\"", .kinds = KIND_STRING | KIND_NUMBER, \
	.width = (w), .parse = parse_percent, .print = print_percent
#define DURATION(w, u)                                                                           \
	.expect = "a duration in quotes, such as \"500ms\"", .kinds = KIND_STRING | KIND_NUMBER, \
	.width = (w), .unit = (u), .parse = parse_duration, .print = print_duration
#define WORD(w, ...)                                                             \
	STRING("a word in quotes"), .width = (w), .parse = config_parse_keyword, \
				    .print = config_print_keyword,               \
				    .choices = (const char *const[])             \
	{                                                                        \
		__VA_ARGS__, NULL                                                \
	}
#define FINAL                                                                                    \
	STRING("a word in quotes, such as \"reboot\""), .width = 1, .parse = parse_final_action, \
							.print = print_final_action

TYPE(name, STRING("a name in quotes"), .parse = parse_name_value, .print = print_char_array);
TYPE(account_name, STRING("a name in quotes"), .parse = parse_storage_account_name,
     .print = print_char_array);
TYPE(comment, STRING("a string in quotes"), .parse = parse_comment, .print = print_char_array);
TYPE(path, STRING("a path in quotes"), .parse = parse_path, TEXT);
TYPE(watchdog, .expect = "true, false or a path, such as \"/dev/watchdog\"",
     .kinds = KIND_BOOL | KIND_STRING, .parse = parse_watchdog, TEXT);
TYPE(socket, STRING("a path in quotes"), .parse = parse_path, TEXT);
TYPE(account, STRING("a name in quotes"), .parse = parse_system_account, TEXT);
TYPE(disk_id, STRING("a disk ID in quotes"), .parse = parse_disk_id, .print = print_char_array);
TYPE(number8, NUMBER(1));
TYPE(number16, NUMBER(2));
TYPE(number32, NUMBER(4));
TYPE(number64, NUMBER(8));
TYPE(stickiness, OPTIONAL_NUMBER(4));
TYPE(weight, OPTIONAL_NUMBER(1));
TYPE(limit, .expect = "a number without quotes", .kinds = KIND_NUMBER, .width = 1,
     .parse = parse_limit, .print = print_limit);
TYPE(percent, PERCENT(4));
TYPE(percent8, PERCENT(1));
TYPE(duration, DURATION(8, 1));
TYPE(optional_duration, .expect = "a duration in quotes, such as \"5m\"",
     .kinds = KIND_STRING | KIND_NUMBER, .width = 8, .unit = 1, .parse = parse_duration,
     .print = print_nonzero_duration);
#define FENCE_TIME                                                                            \
	.expect = "\"auto\", or a duration in quotes, such as \"10s\"",                       \
	.kinds = KIND_STRING | KIND_NUMBER, .width = 8, .unit = 1, .parse = parse_fence_time, \
	.print = print_fence_time
TYPE(priority_delay, FENCE_TIME);
TYPE(fence_timeout, FENCE_TIME);
TYPE(duration_ms, DURATION(4, 1000));
TYPE(duration_s, DURATION(4, 1000000));
TYPE(failovers, .expect = "a number, or \"nodes\"", .kinds = KIND_STRING | KIND_NUMBER, .width = 1,
     .parse = parse_failover_count, .print = print_failover_count);
TYPE(bool, .expect = "true or false, without quotes", .kinds = KIND_BOOL, .parse = parse_bool,
     .print = print_bool);
TYPE(gate, .expect = "true, false or \"prefer\"", .kinds = KIND_BOOL | KIND_STRING, .width = 1,
     .parse = parse_location_constraint, .print = print_location_constraint);
TYPE(takeover, WORD(sizeof(enum takeover), "fence", "lease"));
TYPE(failover, WORD(1, "auto", "manual"));
TYPE(failback, WORD(1, "manual", "auto"));
TYPE(kernel_support, WORD(1, "auto", "off"));
TYPE(group_site, WORD(1, "any", "active"));
TYPE(pair_mode, WORD(1, "Sync", "Async", "SnapshotsOnly"));
TYPE(token_role, WORD(1, "view", "operate", "configure"));
TYPE(fence_action, WORD(1, "reboot", "off"));
TYPE(cuts, WORD(1, "power", "storage"));
TYPE(timing, WORD(1, "always", "active"));
TYPE(wait_end, WORD(1, "cancel", "continue"));
TYPE(exclusion, WORD(1, "normal", "absolute"));
TYPE(method, WORD(sizeof(enum disk_method), "space", "read", "write"));
TYPE(stop_wait, .expect = "a list of the words \"cluster\", \"node\" and \"group\"",
     .kinds = KIND_LIST | KIND_STRING, .width = 1, .parse = parse_keyword_set,
     .print = print_keyword_set,
     .choices = (const char *const[]){"cluster", "node", "group", NULL});
TYPE(quorum_loss, FINAL);
TYPE(start_final, FINAL);
TYPE(stop_final, FINAL);
TYPE(monitor_final, FINAL);

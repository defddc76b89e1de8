/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_KEY_H
#define HF_INCLUDE_CONFIG_KEY_H

/*
 * How keys are described: by tables, a row each. One row is what the parser, the defaults, the
 * search for unknown keys, config_print(), comparisons and, by a test, the manual page know of a
 * key. For config/ itself and for types of resources, which bring their own (include/resource.h).
 */

#include "include/config.h"

#include <netinet/in.h>
#include <stddef.h>

/* How libconfig hands a value over. */
enum config_kind {
	KIND_STRING = 1,
	KIND_NUMBER = 2,
	KIND_BOOL = 4,
	KIND_LIST = 8,
	KIND_GROUP = 16
};

/* A field that is read or printed. */
struct config_slot {
	const struct config *config; /* for names */
	enum config_section section;
	const struct config_key *key;
	void *object; /* of the file, as in struct config */
	void *field;
	FILE *out;  /* the rest is of printing only */
	int depth;  /* tabs before the key; -1: the value alone */
	bool hide_secrets;  /* what may be a secret is not shown */
	bool started; /* there is something to print */
	size_t n;   /* elements so far */
};

/* What is wrong with a value, as the end of "key = value: ...". */
struct config_errmsg {
	char text[256];
};
/* Returns -EINVAL. */
_must_check_ int config_set_errmsg(struct config_errmsg *errmsg, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

struct config_type {
	const char *expect; /* "a duration such as \"500ms\"" */
	unsigned int kinds; /* enum config_kind, those it accepts */
	uint8_t width;	    /* of a number's field, in bytes */
	uint32_t unit;	    /* of a duration's field, in microseconds; of what is no duration 0 */
	bool any_text;	    /* line breaks and tabs are fine */
	bool hidden;	    /* what stands in the file may be a secret: errors do not show it */
	enum config_section section; /* of a name: where the object is */
	const char *const *choices;    /* the field holds the index of one; NULL-terminated */
	/* Reads one string, number or list element. 0, -EINVAL with `why`, -ENOMEM. */
	int (*parse)(const struct config_slot *slot, const char *text, struct config_errmsg *errmsg);
	/* By config_put_*(); nothing if the field is empty. */
	void (*print)(struct config_slot *slot);
	/* What else is to be said of a value: by the file alone, and (may wait for disks) on this
	 * machine. NULL: nothing. */
	void (*check)(const struct config_slot *slot, struct config_report *report);
	void (*check_local)(const struct config_slot *slot, struct config_report *report);
	void (*free)(void *field); /* NULL: nothing is allocated */
};

struct config_key {
	const char *name;		/* NULL: end of the table */
	const struct config_type *type; /* NULL: objects of `section`, with keys of their own */
	enum config_section section;
	size_t offset; /* of the field in its struct */
	/* ... and of what belongs to it there: the number of a list's elements, the parameters of
	 * secrets, the account that runs a program (0: root). */
	size_t aux_offset;
	bool in_priv;   /* the field is in resource_config.own */
	bool local; /* each node's own business: may differ, and is kept by each */
	bool live; /* how a resource is looked after, not what it is: it may change while it runs */
	bool needs_restart; /* a process that runs cannot take another value */
	bool required;
	uint64_t min, max;    /* numbers; durations in microseconds; lists: number of elements */
	const char *default_value; /* as it would stand in the file, without quotes; NULL: none */
	/* What it is, for the error that a required key is missing. Other keys are explained in
	 * holdfast.conf(5), but for those that agents write. */
	const char *help;
};

/* For tables. */
#define KEY(n, t)    .name = (n), .type = &config_type_##t
#define AT(s, f)     .offset = offsetof(struct s, f)
#define AUX_AT(s, f) .aux_offset = offsetof(struct s, f)
#define PRIV_AT(s, f)    .in_priv = true, .offset = offsetof(struct s, f)
#define MS(n)	     ((n)*USEC_PER_MSEC)
#define SECONDS(n)   ((n)*USEC_PER_SEC)
#define HOURS(n)     SECONDS((n)*3600)

/* Fields: char *, or NULL-terminated char ** where elements are spoken of; numbers and durations of
 * the width that the name tells, else 64 bits. */
extern const struct config_type config_type_path, config_type_account, config_type_interface,
	config_type_unit, config_type_unit_watched, config_type_process, config_type_address,
	config_type_url;
extern const struct config_type config_type_command, config_type_interfaces, config_type_addresses,
	config_type_parameters, config_type_secrets;
extern const struct config_type config_type_number8, config_type_number16, config_type_number32,
	config_type_number64, config_type_percent, config_type_percent8, config_type_bool,
	config_type_duration, config_type_duration_ms, config_type_duration_s;
/* uint8_t: the index of a volume that is not deleted, resource_config.volume */
extern const struct config_type config_type_volume;
/* char[NET_IFNAME_MAX] */
extern const struct config_type config_type_interface_name;

#define CONFIG_ARGV_MAX 64 /* words of a command */

/* ---- for types of values ---- */

/* What stands beside the field (config_key.beside). */
void *config_get_aux_field(const struct config_slot *slot);

/* Fields that are a char *, or a vector. -ENOMEM. */
_must_check_ int config_set_text(const struct config_slot *slot, const char *text);
_must_check_ int config_append_string(const struct config_slot *slot, const char *text);
void config_free_text(void *field);
void config_free_string_list(void *field);

/* A text, nothing if it is NULL or empty; anything without quotes; one more element of a list. */
void config_put_text(struct config_slot *slot, const char *text);
void config_put_unquoted(struct config_slot *slot, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void config_put_list_element(struct config_slot *slot, const char *text);
/* Fields that are a char *, or a vector. */
void config_print_text(struct config_slot *slot);
void config_print_string_list(struct config_slot *slot);

/* An address without prefix or zone. Returns its family or -EINVAL; *ret_useless: why no host can
 * have it for itself, or NULL. */
union config_address {
	struct in_addr v4;
	struct in6_addr v6;
};
_must_check_ int config_address_parse(const char *text, union config_address *ret,
				      const char **ret_problem);

/* For types that have `words`: the field holds the index of the word. */
_must_check_ int config_parse_keyword(const struct config_slot *slot, const char *text,
				   struct config_errmsg *errmsg);
void config_print_keyword(struct config_slot *slot);

/* ---- files that have keys only ---- */

struct config_plain {
	const char *label; /* whose settings these are, for errors */
	const char *manual;
	const struct config_key *keys;
};

/* Reads such a text into `object`, which is empty. -EINVAL: what is wrong is in `report`. `name`:
 * of the file. */
_must_check_ int config_plain_read(const struct config_plain *plain, const char *name,
				   const char *text, void *object, struct config_report *report);
/* Every key with its value, as it would stand in the file; the caller's. NULL: no memory. */
char *config_plain_print(const struct config_plain *plain, const void *object);
void config_plain_free(const struct config_plain *plain, void *object);

/* The text of a file; on failure `report` says why. */
_must_check_ int config_text_load(const char *path, char **ret_text, mode_t *ret_mode,
				  struct config_report *report);
/* As config_text_load(), but blocks until the writer of a pipe or FIFO closes it. */
_must_check_ int config_text_load_input(const char *path, char **ret_text, mode_t *ret_mode,
					struct config_report *report);

/* ---- for what writes or checks such files ---- */

/* As config_report_write(), but into the log, or as an array. */
void config_report_log(const struct config_report *report, const char *name);
json_t *config_report_to_json(const struct config_report *report);

/* UTF-8 without control characters; `any_text`: with line breaks and tabs. */
bool config_is_valid_text(const char *text, bool any_text);
bool config_is_valid_interface(const char *text);
/* In quotes. */
void config_print_quoted(const char *text, FILE *out);
#define CONFIG_ADDRESSES_MAX 16 /* of one ping monitor */

/* Where a resource mounts a file system, as far as its keys say; NULL. */
const char *config_get_mount_point(const struct resource_config *resource);

#endif

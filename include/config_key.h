/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_KEY_H
#define HF_INCLUDE_CONFIG_KEY_H

/*
 * Table-driven description of configuration keys. One entry per key drives parsing, defaults,
 * detection of unknown keys, config_print(), comparisons and the manual page. The entries are in
 * include/schema/.
 */

#include "include/config.h"

#include <netinet/in.h>
#include <stddef.h>

/* The kinds of value that libconfig delivers. */
enum config_kind {
	KIND_STRING = 1,
	KIND_NUMBER = 2,
	KIND_BOOL = 4,
	KIND_LIST = 8,
	KIND_GROUP = 16
};

/* A reference to the field of one key in one object, for parsing or printing. */
struct config_slot {
	const struct config *config; /* The configuration in which names are resolved. */
	enum config_section section;
	const struct config_key *key;
	void *object; /* The object within struct config. */
	void *field;
	FILE *out;	   /* This and the following members are used only for printing. */
	int depth;	   /* Indentation in tabs; -1 prints only the value. */
	bool hide_secrets; /* Hide values that may be secret. */
	bool started;	   /* Part of this key's output has already been printed. */
	size_t n;	   /* List elements printed so far. */
};

/* Why a value is invalid. The text completes the message "key = value: ...". */
struct config_errmsg {
	char text[256];
};
/* Formats the message and returns -EINVAL. */
_must_check_ int config_set_errmsg(struct config_errmsg *errmsg, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

struct config_type {
	/*
	 * Describes a valid value for error messages, for example "a duration such as \"500ms\"".
	 */
	const char *expect;
	unsigned int kinds; /* Mask of the accepted enum config_kind values. */
	uint8_t width;	    /* Size of a numeric field in bytes. */
	uint32_t unit;	    /* Unit of a duration field in microseconds; 0 for other types. */
	bool any_text;	    /* Newlines and tabs are allowed. */
	bool hidden;	    /* The value may be a secret, so error messages omit it. */
	bool secret;	    /* The value is a key, so lists of differences omit it too. */
	/* For references by name: the section of the referenced object. */
	enum config_section section;
	/*
	 * The allowed keywords, NULL-terminated. The field stores the index of the chosen keyword.
	 */
	const char *const *choices;
	/*
	 * Parses one string, number or list element. Returns 0, -EINVAL with `errmsg` set, or
	 * -ENOMEM.
	 */
	int (*parse)(const struct config_slot *slot, const char *text,
		     struct config_errmsg *errmsg);
	/* Prints the value with the config_put_*() functions, or nothing if the field is empty. */
	void (*print)(struct config_slot *slot);
	/*
	 * Optional further checks. `check` uses only the configuration; `check_local` examines this
	 * machine and may block on a disk.
	 */
	void (*check)(const struct config_slot *slot, struct config_report *report);
	void (*check_local)(const struct config_slot *slot, struct config_report *report);
	/* Frees the field's value. NULL if the type allocates nothing. */
	void (*free)(void *field);
};

struct config_key {
	const char *name;  /* the key's name; NULL terminates the table */
	const char *alias; /* a former name that is still accepted, or NULL */
	/*
	 * The type of the value. It is NULL if the key holds nested objects, whose kind is given by
	 * `section`.
	 */
	const struct config_type *type;
	enum config_section section;
	size_t offset; /* Offset of the field in its struct. */
	/*
	 * Offset of a related field: the length of a list, the parameters that go with secrets, or
	 * the user that runs a command (0 for root).
	 */
	size_t aux_offset;
	bool in_priv; /* The field is in resource_config.priv. */
	bool local;   /* Node-local: may differ between nodes, and each node keeps its own value. */
	/*
	 * The key affects only how a resource is managed, so it may change while the resource runs.
	 */
	bool live;
	bool needs_restart; /* A running process cannot apply a new value. */
	/*
	 * The configure role may change the key. No value of it may name a program, a unit or a
	 * file, or weaken the protection against split brain (docs/design/delegation.md).
	 */
	bool delegable;
	bool required;
	/* Range of a number, of a duration in microseconds, or of the length of a list. */
	uint64_t min, max;
	/* The default value in the syntax of the file, without quotes; NULL if there is none. */
	const char *default_value;
	/* One sentence for lists of keys, completion, error messages and holdfast.conf(5). */
	const char *help;
};

/* The rest of a key's entry in holdfast.conf(5). Only packaging/schema/key_manual.py sees it. */
#ifdef HF_KEY_MANUAL
#define MANUAL(text) .manual = text
#else
#define MANUAL(text)
#endif

/* Helpers for key tables. */
#define KEY(n, t)	    .name = (n), .type = &config_type_##t
#define DELEGABLE_KEY(n, t) KEY(n, t), .delegable = true
#define AT(s, f)	    .offset = offsetof(struct s, f)
#define AUX_AT(s, f)	    .aux_offset = offsetof(struct s, f)
#define PRIV_AT(s, f)	    .in_priv = true, .offset = offsetof(struct s, f)
#define MS(n)		    ((n)*USEC_PER_MSEC)
#define SECONDS(n)	    ((n)*USEC_PER_SEC)
#define HOURS(n)	    SECONDS((n)*3600)

/*
 * Value types. Strings are stored as char *, and lists as NULL-terminated char **. Numbers and
 * durations have the width given in the type's name, or else 64 bits.
 */
extern const struct config_type config_type_path, config_type_account, config_type_interface,
	config_type_unit, config_type_unit_watched, config_type_process, config_type_address,
	config_type_url, config_type_host_name;
extern const struct config_type config_type_command, config_type_interfaces, config_type_addresses,
	config_type_parameters, config_type_secrets;
extern const struct config_type config_type_number8, config_type_number16, config_type_number32,
	config_type_number64, config_type_percent, config_type_percent8, config_type_bool,
	config_type_duration, config_type_duration_ms, config_type_duration_s;
/* A duration or "auto". The bool at `aux_offset` tells which. */
extern const struct config_type config_type_priority_delay, config_type_fence_timeout;
/*
 * The value type for a volume name. It stores the volume's index in resource_config.volume
 * (uint8_t), and rejects deleted volumes.
 */
extern const struct config_type config_type_volume;
/* An interface name, stored in a char[NET_IFNAME_MAX]. */
extern const struct config_type config_type_interface_name;

#define CONFIG_ARGV_MAX 64 /* Maximum number of words in a command. */

/* ---- helpers for implementing value types ---- */

/* Returns the related field (config_key.aux_offset). */
void *config_get_aux_field(const struct config_slot *slot);

/*
 * config_set_text() stores a copy of `text` in a char * field. config_append_string() appends a
 * copy to a string vector. Both return 0 or -ENOMEM.
 */
_must_check_ int config_set_text(const struct config_slot *slot, const char *text);
_must_check_ int config_append_string(const struct config_slot *slot, const char *text);
void config_free_text(void *field);
void config_free_string_list(void *field);

/*
 * These functions print a quoted string, unquoted text and a list element, in that order.
 * config_put_text() prints nothing for a NULL or empty string.
 */
void config_put_text(struct config_slot *slot, const char *text);
void config_put_unquoted(struct config_slot *slot, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void config_put_list_element(struct config_slot *slot, const char *text);
/* Print functions for char * fields and string vectors. */
void config_print_text(struct config_slot *slot);
void config_print_string_list(struct config_slot *slot);

/*
 * config_address_parse() parses an address without prefix or zone, and returns its family or
 * -EINVAL. *ret_problem is NULL for a valid host address, and otherwise describes the problem.
 */
union config_address {
	struct in_addr v4;
	struct in6_addr v6;
};
_must_check_ int config_address_parse(const char *text, union config_address *ret,
				      const char **ret_problem);

/* Parse and print functions for types with `choices`. The field holds the index of the keyword. */
_must_check_ int config_parse_keyword(const struct config_slot *slot, const char *text,
				      struct config_errmsg *errmsg);
void config_print_keyword(struct config_slot *slot);

/* ---- flat files, which have keys but no sections ---- */

struct config_plain {
	const char *label; /* Names the settings in error messages. */
	const char *manual;
	const struct config_key *keys;
};

/*
 * Parses `text` into `object`, which must be empty. `name` is the file name. Returns -EINVAL with
 * the problems in `report`.
 */
_must_check_ int config_plain_read(const struct config_plain *plain, const char *name,
				   const char *text, void *object, struct config_report *report);
/*
 * Prints all keys and values in the syntax of the file. The caller frees the result; NULL if out of
 * memory.
 */
char *config_plain_print(const struct config_plain *plain, const void *object);
void config_plain_free(const struct config_plain *plain, void *object);

/*
 * Reads a file into *ret_text, which the caller frees. On failure returns -errno and adds the
 * reason to `report`.
 */
_must_check_ int config_text_load(const char *path, char **ret_text, mode_t *ret_mode,
				  struct config_report *report);
/* As config_text_load(), but blocks until the writer of a pipe or FIFO closes it. */
_must_check_ int config_text_load_input(const char *path, char **ret_text, mode_t *ret_mode,
					struct config_report *report);

/* ---- helpers for code that writes or checks configuration files ---- */

/* Like config_report_write(), but to the log or as a JSON array. */
void config_report_log(const struct config_report *report, const char *name);
json_t *config_report_to_json(const struct config_report *report);

/* Returns true for UTF-8 without control characters. `any_text` also allows newlines and tabs. */
bool config_is_valid_text(const char *text, bool any_text);
bool config_is_valid_interface(const char *text);
/* Prints a string with quotes and escapes. */
void config_print_quoted(const char *text, FILE *out);
#define CONFIG_ADDRESSES_MAX 16 /* Maximum number of addresses per ping monitor. */

/* Returns the `mount_point` of a resource, or NULL if it has none. */
const char *config_get_mount_point(const struct resource_config *resource);

#endif

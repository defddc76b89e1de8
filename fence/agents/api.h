/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_API_H
#define HF_FENCE_AGENTS_API_H

/*
 * What the driver programs share: the ClusterLabs fence agent interface (FenceAgentAPI.md).
 * A driver is a table of parameters and two calls, each of which opens a session of its own,
 * does one thing and closes it. Everything else (input, checks, metadata, the order of orders and
 * readings, the deadline, the exit code) is done here, once.
 */

#include "util/cleanup.h"
#include "util/time.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum fence_exit {
	FENCE_EXIT_OK = 0,
	FENCE_EXIT_FAILED = 1,
	FENCE_EXIT_STATUS_OFF = 2, /* of `status` only */
};

enum fence_power {
	FENCE_POWER_UNKNOWN, /* not read: never to be taken for off */
	FENCE_POWER_ON,
	FENCE_POWER_OFF,
};

/* The zero value is "not confirmed", whatever happened. */
enum fence_confirmation {
	FENCE_NOT_CONFIRMED = 0,
	FENCE_CONFIRMED_OFF = 1,
};

enum fence_action {
	FENCE_ACTION_NONE,
	FENCE_ACTION_METADATA,
	FENCE_ACTION_VALIDATE,
	FENCE_ACTION_STATUS,
	FENCE_ACTION_MONITOR,
	FENCE_ACTION_LIST,
	FENCE_ACTION_OFF,
	FENCE_ACTION_ON,
	FENCE_ACTION_REBOOT,
	FENCE_ACTION_RESET,
	FENCE_ACTION_CYCLE,
	FENCE_ACTION_DIAG,
	FENCE_ACTION_SOFT,
	FENCE_ACTION_IDENTIFY,
	FENCE_ACTION_CERTIFICATE,
	FENCE_ACTION_COUNT
};
#define FENCE_ACTION_BIT(a) (1U << (a))
/* What every driver has. */
#define FENCE_ACTIONS_ALWAYS                                                                 \
	(FENCE_ACTION_BIT(FENCE_ACTION_METADATA) | FENCE_ACTION_BIT(FENCE_ACTION_VALIDATE) | \
	 FENCE_ACTION_BIT(FENCE_ACTION_MONITOR))

/* One order to a device. */
enum fence_power_command {
	FENCE_CMD_OFF,
	FENCE_CMD_ON,
	FENCE_CMD_RESET,
	FENCE_CMD_CYCLE,
	FENCE_CMD_DIAG,
	FENCE_CMD_SOFT,
};

#define FENCE_ERROR_SIZE 384
struct fence_error {
	char text[FENCE_ERROR_SIZE]; /* one sentence, no secrets, no newline */
	bool final;		     /* trying again cannot help: wrong password, ... */
};
/* Writes the sentence and returns -EIO; `final` as given. */
int fence_set_error(struct fence_error *error, bool final, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

enum fence_kind {
	FENCE_KIND_STRING,
	FENCE_KIND_BOOLEAN,
	FENCE_KIND_INTEGER,
	FENCE_KIND_SECOND, /* seconds, up to three decimals */
	FENCE_KIND_SELECT,
};

struct fence_param {
	const char *name;
	const char *old_name; /* what fence agents called it before; NULL: none */
	char letter;	      /* short option; 0: none */
	enum fence_kind kind;
	bool secret;	      /* never on the command line; has NAME_file and is wiped */
	const char *default_value; /* NULL: none */
	const char *options;  /* of FENCE_KIND_SELECT: "a|b|c" */
	uint64_t min, max;    /* of FENCE_KIND_INTEGER */
	const char *text;
};

struct fence_args;

/* Values: those given, else the fallback. The name must be in the driver's table. */
const char *fence_args_get_string(const struct fence_args *args, const char *name); /* NULL: not given */
bool fence_args_is_set(const struct fence_args *args, const char *name);	   /* not its fallback */
bool fence_args_get_bool(const struct fence_args *args, const char *name);
uint64_t fence_args_get_integer(const struct fence_args *args, const char *name);
unsigned int fence_args_get_choice(const struct fence_args *args, const char *name); /* of its options */
uint64_t fence_args_get_duration_us(const struct fence_args *args, const char *name);
enum fence_action fence_args_get_action(const struct fence_args *args);

/* An action that prints lines to `out`. It gives up at `until`. */
typedef int fence_query_fn(void *device, ha_time until, FILE *out, struct fence_error *error);

struct fence_driver {
	const char *name;
	const char *short_text;
	const char *long_text;
	/* In addition to the common parameters. One with the same name replaces a common one. */
	const struct fence_param *params;
	size_t n_params;
	unsigned int actions; /* FENCE_ACTION_BIT() of those besides FENCE_ACTIONS_ALWAYS */
	size_t device_size;   /* of the driver's state: zeroed before `check`, wiped at the end */
	/* Cross-checks and keeps what it needs in `device`; no I/O. */
	int (*check)(const struct fence_args *args, void *device, struct fence_error *error);
	/*
	 * A fresh session each. `until`: give up by then. `read` sets *ret_power only when the
	 * device said so; a device that does not answer is an error, not a state.
	 */
	int (*read)(void *device, ha_time until, enum fence_power *ret_power,
		    struct fence_error *error);
	/* 1: to switch it on is needless, whatever a reading says. */
	int (*send_command)(void *device, enum fence_power_command order, ha_time until,
		     struct fence_error *error);
	/* The driver cuts a node off from storage, and that node gives itself `on` when it is
	 * back. */
	bool isolates;
	/* May be NULL. `list` prints NAME,ALIAS lines to `out`. */
	fence_query_fn *list;
	/*
	 * Required with FENCE_ACTION_IDENTIFY. Prints the lines uuid=TEXT, serial=TEXT and
	 * name=TEXT as the device reports them, and omits those that it does not have.
	 */
	fence_query_fn *identify;
	/* Required with FENCE_ACTION_CERTIFICATE. */
	fence_query_fn *certificate;
	/* May be NULL: `monitor` reads the power state then. */
	int (*monitor)(void *device, ha_time until, struct fence_error *error);
	/* May be NULL. In place of orders and readings, for devices whose word is all there is. */
	enum fence_confirmation (*off)(void *device, ha_time until, struct fence_error *error);
	/*
	 * May be NULL. True if the device reported "powering off" before its present "off". Such a
	 * device does not announce off early, so the second reading needs no pause by default.
	 */
	bool (*saw_transition)(const void *device);
	/* May be NULL. Releases what the device holds; called last, also if `check` failed. */
	void (*close)(void *device);
};

/* Each in a file of its name. */
extern const struct fence_driver fence_ipmi_driver, fence_modbus_driver, fence_redfish_driver,
	fence_scsi_driver, fence_script_driver;

/* The whole program. Returns its exit code. */
int fence_agent_main(const struct fence_driver *driver, int argc, char **argv);

#define FENCE_LENGTH(table) (sizeof(table) / sizeof((table)[0]))

#endif

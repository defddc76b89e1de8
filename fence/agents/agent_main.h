/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_AGENT_MAIN_H
#define HF_FENCE_AGENTS_AGENT_MAIN_H

/*
 * The framework of our fence agents, which implements the ClusterLabs fence agent interface
 * (FenceAgentAPI.md). A driver consists of a parameter table and two functions, each of which opens
 * a session, performs one operation and closes the session. The framework does the rest: input,
 * validation, metadata, the sequence of commands and readings, the deadline and the exit code.
 */

#include "lib/util/cleanup.h"
#include "lib/util/time.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum fence_exit {
	FENCE_EXIT_OK = 0,
	FENCE_EXIT_FAILED = 1,
	FENCE_EXIT_STATUS_OFF = 2, /* returned only by the actions `status` and `check` */
};

enum fence_power {
	FENCE_POWER_UNKNOWN, /* not read; must never be treated as off */
	FENCE_POWER_ON,
	FENCE_POWER_OFF,
};

/*
 * Whether a node is confirmed to be off. The value 0 means "not confirmed", so that is the default.
 */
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
	FENCE_ACTION_CHECK,
	FENCE_ACTION_SENSORS,
	FENCE_ACTION_COUNT
};
#define FENCE_ACTION_BIT(a) (1U << (a))
/* The actions that every driver supports. */
#define FENCE_ACTIONS_ALWAYS                                                                 \
	(FENCE_ACTION_BIT(FENCE_ACTION_METADATA) | FENCE_ACTION_BIT(FENCE_ACTION_VALIDATE) | \
	 FENCE_ACTION_BIT(FENCE_ACTION_MONITOR))

/* A command to a device. */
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
	bool final;		     /* retrying cannot help, as with a wrong password */
};
/* Fills in `error`, and returns -EIO. */
int fence_set_error(struct fence_error *error, bool final, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

enum fence_kind {
	FENCE_KIND_STRING,
	FENCE_KIND_BOOLEAN,
	FENCE_KIND_INTEGER,
	FENCE_KIND_SECOND, /* a number of seconds, with up to three decimals */
	FENCE_KIND_SELECT,
};

struct fence_param {
	const char *name;
	/* the parameter's obsolete name in the package fence-agents; NULL: none */
	const char *old_name;
	char letter; /* short option; 0: none */
	enum fence_kind kind;
	/*
	 * The value is wiped after use and is not allowed on the command line. It can be read from
	 * a file with the parameter NAME_file.
	 */
	bool secret;
	const char *default_value; /* NULL: none */
	const char *options;	   /* the choices for FENCE_KIND_SELECT, as "a|b|c" */
	uint64_t min, max;	   /* the valid range for FENCE_KIND_INTEGER */
	const char *text;
};

struct fence_args;
struct fence_faults;

/*
 * The following functions return the value that was passed for a parameter, or else its default.
 * `name` must be in the driver's parameter table.
 */
/* Returns NULL if the parameter has neither a value nor a default. */
const char *fence_args_get_string(const struct fence_args *args, const char *name);
/* Returns whether a value was passed for the parameter. */
bool fence_args_is_set(const struct fence_args *args, const char *name);
bool fence_args_get_bool(const struct fence_args *args, const char *name);
uint64_t fence_args_get_integer(const struct fence_args *args, const char *name);
/* Returns the index of the parameter's value in its list of options. */
unsigned int fence_args_get_choice(const struct fence_args *args, const char *name);
uint64_t fence_args_get_duration_us(const struct fence_args *args, const char *name);
enum fence_action fence_args_get_action(const struct fence_args *args);

/*
 * A driver function that queries the device and prints lines to `out`. It gives up at the time
 * `until`.
 */
typedef int fence_query_fn(void *device, ha_time until, FILE *out, struct fence_error *error);

struct fence_driver {
	const char *name;
	const char *short_text;
	const char *long_text;
	/*
	 * The driver's own parameters, in addition to the common parameters. A driver parameter
	 * overrides a common parameter of the same name.
	 */
	const struct fence_param *params;
	size_t n_params;
	/* the supported actions besides FENCE_ACTIONS_ALWAYS, as FENCE_ACTION_BIT() flags */
	unsigned int actions;
	/* Size of the driver's state, which is initially zeroed and is wiped at the end. */
	size_t device_size;
	/*
	 * Validates the parameters together, and stores the settings in `device`. Does no device
	 * I/O.
	 */
	int (*check)(const struct fence_args *args, void *device, struct fence_error *error);
	/*
	 * Reads the power state. It sets *ret_power only to a state that the device has reported; a
	 * missing reply is an error. Each call of this function and of `send_command` uses a new
	 * session, and gives up at the time `until`.
	 */
	int (*read)(void *device, ha_time until, enum fence_power *ret_power,
		    struct fence_error *error);
	/*
	 * Sends a power command. Returns 0 if it was accepted, -errno on failure, or 1 if a
	 * power-on is unnecessary regardless of the state that the device reports.
	 */
	int (*send_command)(void *device, enum fence_power_command order, ha_time until,
			    struct fence_error *error);
	/*
	 * Set if the driver cuts a node off from storage instead of powering it off. The fenced
	 * node then runs the action `on` itself when it returns.
	 */
	bool isolates;
	/*
	 * Set if the device cannot report "off" prematurely, as a hypervisor cannot. One reading
	 * then confirms a power-off.
	 */
	bool reads_exactly;
	/* Implements the action `list` by printing NAME,ALIAS lines. May be NULL. */
	fence_query_fn *list;
	/*
	 * Required with FENCE_ACTION_IDENTIFY. Prints the lines uuid=TEXT, serial=TEXT and
	 * name=TEXT as the device reports them. A line is omitted if the device does not provide
	 * the value.
	 */
	fence_query_fn *identify;
	/*
	 * Implements the action `certificate`. Required if the driver supports
	 * FENCE_ACTION_CERTIFICATE.
	 */
	fence_query_fn *certificate;
	/*
	 * Required with FENCE_ACTION_CHECK. Does the work of `monitor`, `read` and `identify` with
	 * one reading, for devices that log each request as a login.
	 */
	int (*inspect)(void *device, ha_time until, FILE *out, enum fence_power *ret_power,
		       struct fence_error *error);
	/* Required with FENCE_ACTION_SENSORS. Adds each fault that the device reports. */
	int (*sensors)(void *device, ha_time until, struct fence_faults *faults,
		       struct fence_error *error);
	/* Implements the action `monitor`. If this is NULL, that action reads the power state. */
	int (*monitor)(void *device, ha_time until, struct fence_error *error);
	/*
	 * Powers the node off and returns whether the power-off is confirmed. This callback
	 * replaces the usual sequence of commands and readings, for devices whose state cannot be
	 * read back. May be NULL.
	 */
	enum fence_confirmation (*off)(void *device, ha_time until, struct fence_error *error);
	/*
	 * Returns whether the device went through the state "powering off" before it reported
	 * "off". Such a device does not report "off" prematurely, so by default no pause is needed
	 * before the second, confirming reading. May be NULL.
	 */
	bool (*saw_transition)(const void *device);
	/*
	 * Releases the resources of the driver's state. It is called last, even if `check` has
	 * failed. May be NULL.
	 */
	void (*close)(void *device);
};

/* The drivers. Each is defined in the file named after it, such as ipmi.c. */
extern const struct fence_driver fence_ipmi_driver, fence_libvirt_driver, fence_modbus_driver,
	fence_proxmox_driver, fence_redfish_driver, fence_scsi_driver, fence_script_driver;

/* Runs the whole agent. Returns its exit code. */
int fence_agent_main(const struct fence_driver *driver, int argc, char **argv);

#define FENCE_LENGTH(table) (sizeof(table) / sizeof((table)[0]))

#endif

/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_SYSTEMD_INTERNAL_H
#define HF_LIB_RESOURCE_SYSTEMD_INTERNAL_H

/*
 * Shared by lib/resource/systemd.c, which starts and stops units,
 * lib/resource/systemd_isolate.c, which isolates them, and lib/resource/systemd_watch.c, which
 * detects their failure.
 */

#include "include/cluster.h"
#include "lib/resource/systemd.h"
#include "lib/util/time.h"

#include <systemd/sd-bus.h>

#define MANAGER_NAME	  "org.freedesktop.systemd1"
#define MANAGER_PATH	  "/org/freedesktop/systemd1"
#define MANAGER_INTERFACE MANAGER_NAME ".Manager"
#define UNIT_INTERFACE	  MANAGER_NAME ".Unit"
#define SERVICE_INTERFACE MANAGER_NAME ".Service"
#define UNIT_PREFIX	  MANAGER_PATH "/unit"

struct unit_watch;

#define PATH_SIZE   128 /* size of a job's D-Bus object path; ".../job/4294967295" needs far less */
#define RESULT_SIZE 32
#define UNITS_MAX   256

struct unit_operation {
	struct unit_operation *next;
	struct systemd *systemd;
	sd_bus_slot *call; /* the method call in progress */
	uint32_t number;
	bool stop;
	bool probe_only; /* only query the unit's state, without starting a systemd job */
	bool failed;	 /* units[0] is "failed" rather than "inactive" */
	/*
	 * The unit of the resource, followed by those that do work for it (G39). A stop or a probe
	 * handles them one after the other; `unit` is units[current].
	 */
	char *units[UNITS_MAX];
	unsigned int n_units, current;
	const char *unit;
	char *remaining_cgroup; /* of a stopped service that still has processes, or NULL */
	bool ignores_order;	/* the machine is shutting down; see systemd_order_shutdown() */
	char *program;		/* path of the BPF lease filter to attach (K18); NULL: none */
	bool reloaded;		/* systemd has read the drop-in that attaches the filter */
	bool best_effort;	/* the unit starts without that filter if necessary (K26) */
	bool rewritten; /* the drop-in was rewritten, so systemd may have an older version loaded */
	uint64_t reloads_before; /* systemd.reloads when the drop-in was written */
	char job[PATH_SIZE];	 /* D-Bus object path of the systemd job; "": not known yet */
	/* a job of this unit that ended before systemd replied to our request */
	char early_job[PATH_SIZE];
	char early_result[RESULT_SIZE]; /* the result of `early_job` */
	char result[RESULT_SIZE];	/* result of the systemd job; "": the job has not ended */
};

/* A unit that is known to have a server process (G39b). */
struct known_server {
	uint64_t unit_hash; /* of its name; 0: none */
	bool has_run;	    /* since Holdfast has last stopped it */
};

struct systemd {
	struct systemd_config config;
	sd_bus *bus; /* NULL: not connected */
	/* defers closing the bus until its handlers have returned */
	sd_event_source *disconnect_source;
	struct unit_operation *operations;
	size_t n_operations;
	uint64_t reloads; /* the number of reloads that were requested */
	struct unit_watch *watches;
	struct known_server servers[RESOURCES_MAX]; /* by the number of the watch */
	/* timer for reconnecting to systemd and resuming the unit watches */
	sd_event_source *reconnect_timer;
	/* While `bus` is systemd's own socket, this timer tries the system bus (G22c). */
	sd_event_source *return_timer;
	sd_bus *trial_bus;
	ha_time busy_at; /* when the last operation ended */
	/* the unit that failed most recently; `lost_at` is the time of the failure */
	char lost_unit[256];
	ha_time lost_at;
	const char *remaining_cgroup; /* see systemd_remaining_cgroup() */
};

_must_check_ int systemd_connect(struct systemd *systemd);
struct systemd_call {
	sd_bus_slot **slot;
	sd_bus_message_handler_t on_reply;
	void *userdata;
};

/* Requests a property of a unit asynchronously. Returns -errno if the request was not sent. */
int systemd_get_property(struct systemd *systemd, const char *unit, const char *interface,
			 const char *property, const struct systemd_call *call);
/*
 * Configures systemd to attach the BPF program to the unit's cgroup. The operation then continues
 * or fails asynchronously. Returns -errno if it could not begin.
 */
int systemd_prepare_isolation(struct unit_operation *op, const char *program, unsigned int flags);
void systemd_continue_operation(struct unit_operation *op);
/* Reports the operation as failed, and frees `op`. */
void systemd_fail_operation(struct unit_operation *op, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/*
 * Returns the string in a property reply, valid as long as the message is. Returns NULL if the
 * reply is an error or malformed.
 */
const char *systemd_read_string_reply(sd_bus_message *m);
/*
 * systemd_is_stopped() and systemd_is_running() classify a unit's ActiveState. If both return
 * false, the unit is starting or stopping.
 */
bool systemd_is_stopped(const char *state);
bool systemd_is_running(const char *state);
/* Handler for replies that carry no data. It only logs errors. */
int systemd_log_reply_error(sd_bus_message *m, void *userdata, sd_bus_error *error);
/* Returns whether an operation that Holdfast began on this unit is in progress. */
bool systemd_has_pending_operation(const struct systemd *systemd, const char *unit);
/*
 * Keeps systemd from stopping the running `unit` at shutdown before holdfastd has exited, so that
 * the daemon can stop its resources in order. A failure is only logged.
 */
void systemd_order_shutdown(struct systemd *systemd, const char *unit);
/* Schedules a reconnection to systemd, after which all units are watched and probed again. */
void systemd_schedule_reconnect(struct systemd *systemd);
/* Performs that reconnection now. */
void systemd_reconnect(struct systemd *systemd);
void systemd_unwatch_all(struct systemd *systemd);

/* ---- systemd_exit.c ---- */

enum unit_phase { PHASE_OTHER, PHASE_RUNNING, PHASE_EXITED };

/* The caller sets the fields up to `userdata`, and zeroes the others. */
struct exit_watch {
	struct systemd *systemd;
	const char *unit;
	uint16_t number;
	/*
	 * Called, possibly repeatedly, when the server has exited. It returns false to be called
	 * again later, and may otherwise free this object.
	 */
	bool (*on_exit)(void *userdata);
	void *userdata;
	sd_bus_slot *call, *type_call;
	sd_event_source *timer;
	enum unit_phase phase;
	bool has_lasted; /* `timer` has expired in this phase */
};

/* Call this whenever the state of the unit may have changed. */
void exit_watch_update(struct exit_watch *watch);
/* Cancels the pending calls and the timer. */
void exit_watch_cancel(struct exit_watch *watch);
/* Call this when Holdfast stops the unit. */
void exit_watch_note_stop(const struct exit_watch *watch);

#endif

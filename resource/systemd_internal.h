/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_SYSTEMD_INTERNAL_H
#define HF_RESOURCE_SYSTEMD_INTERNAL_H

/* Between systemd.c, which starts and stops units, and systemd_watch.c, which sees them end. */

#include "resource/systemd.h"
#include "util/time.h"

#include <systemd/sd-bus.h>

#define MANAGER_NAME	  "org.freedesktop.systemd1"
#define MANAGER_PATH	  "/org/freedesktop/systemd1"
#define MANAGER_INTERFACE MANAGER_NAME ".Manager"
#define UNIT_INTERFACE	  MANAGER_NAME ".Unit"
#define SERVICE_INTERFACE MANAGER_NAME ".Service"
#define UNIT_PREFIX	  MANAGER_PATH "/unit"

struct unit_watch;

#define PATH_SIZE   128 /* ".../job/4294967295" needs far less */
#define RESULT_SIZE 32

struct unit_operation {
	struct unit_operation *next;
	struct systemd *systemd;
	sd_bus_slot *call; /* in progress */
	uint32_t number;
	bool stop;
	bool probe_only;   /* there is no job */
	bool failed; /* the state of the stopped unit; else it is inactive */
	char *unit;
	char *program;		/* rule K18: what is to hold it; NULL: nothing */
	sd_event_source *retry_timer; /* it is not held yet */
	unsigned int filter_checks;
	bool reloaded;			/* systemd has read that it is to be held */
	bool rewritten;			/* systemd may have an older version of the drop-in */
	char job[PATH_SIZE];		/* "": not known yet */
	char early_job[PATH_SIZE];		/* a job of this unit that ended before the reply came, */
	char early_result[RESULT_SIZE]; /* and how */
	char result[RESULT_SIZE];	/* of the job; "": it has not ended */
};

struct systemd {
	struct systemd_config config;
	sd_bus *bus;	       /* NULL: not connected */
	sd_event_source *disconnect_source; /* to leave the bus's own handlers before it is closed */
	struct unit_operation *operations;
	size_t n_operations;
	struct unit_watch *watches;
	sd_event_source *reconnect_timer; /* timer: watches go on by a new connection */
	char lost_unit[256];	/* the unit that was lost last, and when */
	ha_time lost_at;
	const char *remaining_cgroup; /* see systemd_remaining_cgroup() */
};

_must_check_ int systemd_connect(struct systemd *systemd);
struct systemd_call {
	sd_bus_slot **slot;
	sd_bus_message_handler_t on_reply;
	void *userdata;
};

/* Asks for a property of a unit. -errno: it was not asked. */
int systemd_get_property(struct systemd *systemd, const char *unit, const char *interface,
		const char *property, const struct systemd_call *call);
/* Rule K18. The number of its main process, to be read by systemd_read_main(). -errno. */
int systemd_get_main_pid(struct systemd *systemd, const char *unit, const struct systemd_call *call);
/* 0: it has none, or there is no answer. */
uint32_t systemd_read_main_pid(sd_bus_message *m);
/* First of all systemd is told of the program that is to be at the cgroup of the unit. Then the
 * operation goes on, or has failed. -errno: it has not begun. */
int systemd_prepare_isolation(struct unit_operation *op, const char *program);
void systemd_continue_operation(struct unit_operation *op);
/* Answers; `op` is no more. */
void systemd_fail_operation(struct unit_operation *op, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* The answer, for as long as the message is there. NULL: an error, or it cannot be read. */
const char *systemd_read_string_reply(sd_bus_message *m);
/* By its ActiveState. What is neither is on its way, or fails. */
bool systemd_is_stopped(const char *state);
bool systemd_is_running(const char *state);
/* For replies that are of no use. */
int systemd_log_reply_error(sd_bus_message *m, void *userdata, sd_bus_error *error);
/* One of our operations on this unit goes on. */
bool systemd_has_pending_operation(const struct systemd *systemd, const char *unit);
/* Goes on with all watches by a new connection, soon. */
void systemd_schedule_reconnect(struct systemd *systemd);
void systemd_unwatch_all(struct systemd *systemd);

#endif

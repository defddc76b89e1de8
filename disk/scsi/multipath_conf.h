/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_SCSI_MULTIPATH_CONF_H
#define HF_DISK_SCSI_MULTIPATH_CONF_H

/* Parsers for the output of multipath-tools. They do no I/O and accept any NUL-terminated text. */

#include <stdbool.h>

enum multipath_key {
	MULTIPATH_KEY_NONE,
	MULTIPATH_KEY_FILE,  /* "reservation_key file", which reservations need (rule E9) */
	MULTIPATH_KEY_FIXED, /* reservation_key is set to a constant */
};

struct multipath_settings {
	enum multipath_key key;
	/* the key is set in the section "multipaths", which overrides "defaults" */
	bool key_is_per_map;
	unsigned int polling_interval_s; /* at least 1 */
};

/*
 * Finds the settings of the map `wwid` in the output of `multipath -t` (the files) or of
 * `multipathd show config` (the running daemon). Returns false if the text has no complete section
 * "defaults". In that case the text is an error message, and `ret` receives the built-in defaults.
 */
bool multipath_conf_parse(const char *text, const char *wwid, struct multipath_settings *ret);

/* The format for `multipathd show maps raw format` that multipath_queueing_parse() expects. */
#define MULTIPATH_MAPS_FORMAT "%d|%Q"

enum multipath_queueing {
	MULTIPATH_MAP_UNKNOWN,	 /* the map is not listed */
	MULTIPATH_QUEUE_NEVER,	 /* no_path_retry fail, or its retries are used up */
	MULTIPATH_QUEUE_LIMITED, /* no_path_retry N */
	MULTIPATH_QUEUE_FOREVER, /* no_path_retry queue */
};

/*
 * Returns what the multipath map `device` (such as "dm-3") does with I/O when it has no path.
 * *ret_checks receives the N of "no_path_retry N". The value is 0 if there is no such limit, or if
 * the map currently has no path, because multipathd then prints the remaining seconds instead.
 */
enum multipath_queueing multipath_queueing_parse(const char *text, const char *device,
						 unsigned int *ret_checks);

#endif

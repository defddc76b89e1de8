/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_APPLICATION_H
#define HF_AGENT_OPERATIONS_STEPS_APPLICATION_H

/*
 * What `holdfast service add` finds out about an application on one node
 * (docs/design/applications.md). This code runs as root in holdfast-tool, may block, and calls
 * step_fail() if systemd does not answer. Returned JSON values are new references. Returned
 * structs, which lib/service/fields.h describes, last until the process exits.
 */

#include "agent/operations/steps/steps.h"
#include "lib/service/message.h"
#include "lib/util/alloc.h"
#include "lib/util/unit_name.h"

#include <systemd/sd-bus.h>

/* ---- reply.c ---- */

/* Prints `reply`, of which it takes ownership, and returns the exit code. */
int step_reply(json_t *reply);
/* Replies to the step with {"failure": TEXT}, and exits. */
_Noreturn void step_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* ---- profile.c ---- */

#define PROFILE_SIZE_MAX    16384
#define PROFILE_ERRMSG_SIZE 200

/*
 * Parses the text of a profile (holdfast-profile(5)) into an object with the same keys. Returns
 * NULL, with "LINE: reason" in `ret_errmsg`, if the text is invalid.
 */
json_t *profile_parse(const char *text, char ret_errmsg[static PROFILE_ERRMSG_SIZE]);
/*
 * Parses the profile that lists `unit`, or with `by_name` the one whose file is named like the
 * unit. Returns NULL if there is none. Fails the step if a profile is invalid, or if another
 * account can change it.
 */
json_t *profile_load(const char *unit, bool by_name);
/* Likewise, for a short-lived process. All fields are empty if there is no profile. */
struct profile profile_find(const char *unit, bool by_name);
/* Returns whether all of the administrator's profiles can be parsed. */
bool profile_are_all_valid(void);

/* ---- unit.c ---- */

#define MANAGER_NAME	  "org.freedesktop.systemd1"
#define UNIT_INTERFACE	  MANAGER_NAME ".Unit"
#define SERVICE_INTERFACE MANAGER_NAME ".Service"

/* Return the connection to systemd and the object path of a unit. Both are never freed. */
sd_bus *unit_get_bus(void);
const char *unit_get_path(const char *unit);
/*
 * Return a property of a unit, or "" or an empty array if its type has no such property. The string
 * is never freed.
 */
const char *unit_get_string(const char *unit, const char *interface, const char *property);
json_t *unit_get_list(const char *unit, const char *interface, const char *property);
/* Returns a boolean property of a service, or false. */
bool unit_get_bool(const char *unit, const char *property);
/* Returns a message at the first element of an array property, or NULL. The caller frees it. */
sd_bus_message *unit_open_array(const char *unit, const char *interface, const char *property,
				const char *type);
/* Replaces %I in `text` with the unit's instance name, with slashes for its dashes. */
json_t *unit_insert_instance(const char *unit, const char *text);
bool unit_is_running(const char *unit);
/* Returns whether `systemctl disable` would keep the unit from starting at boot. */
bool unit_is_enabled(const char *unit);
/* Returns whether any word of the setting's command lines matches. An error counts as "yes". */
bool unit_has_command(const char *unit, const char *setting,
		      bool (*matches)(const char *program, const char *word));
/* Returns the words of ExecStart=. A shell script among them is split at its spaces. */
json_t *unit_list_start_words(const char *unit);
/* Returns the PIDs in the unit's cgroup and below it. */
json_t *unit_list_processes(const char *unit);
/* Returns the units that start `unit` at boot or on demand. */
json_t *unit_list_launchers(const char *unit);
/* Finds the units that do the work for the array `names`. Each follows those that it requires. */
struct resolution unit_resolve(const json_t *names);

/*
 * Runs a command as `user` (NULL: root), and returns whether it has succeeded. *ret_output, which
 * the caller frees, is its standard output, and with `with_errors` also its standard error.
 */
bool application_run(const json_t *command, const char *user, uint64_t timeout_us, bool with_errors,
		     char **ret_output);

/* ---- paths.c: a pattern or a directory also matches everything below it ---- */

/* `patterns` has shell wildcards, and ends with NULL. */
bool application_matches_any(const char *path, const char *const *patterns);
/* Likewise for an array of patterns, which may be NULL. */
bool application_is_listed(const char *path, const json_t *patterns);
/* The file system hierarchy standard says that such a file holds no data. */
bool application_is_log_or_runtime_file(const char *path);
/* The file describes the node itself, as the records of the package manager do. */
bool application_is_system_state(const char *path);
/* The name suggests a cache or a log, which proves nothing. */
bool application_looks_disposable(const char *path);
/* Returns whether this very directory is one that many programs share, such as /var/lib. */
bool application_is_common_directory(const char *path);
/*
 * Returns whether the account that owns this directory owns another one beside it. A service may
 * rename files between the two, which fails if only one is a mount point. False for root.
 */
bool application_has_twin_directory(const char *path);

/* ---- setting.c ---- */

/* Returns whether the unit's command or a line of its configuration has this number. */
bool setting_mentions_port(const char *unit, uint16_t port);

/* ---- data.c ---- */

/* Looks for the unit's data on this node. Leaves `restart_policy` empty. */
struct data_report application_find_data(const char *unit, const struct profile *profile,
					 const struct data_request *request);

bool application_is_mount_point(const char *path);
/* Ends the name of a directory whose data were moved to a volume. */
#define ORIGINAL_SUFFIX ".before-holdfast"
/* Runs a step that moves data (migrate.c). Returns NULL for any other step. */
json_t *migrate_run_step(const char *unit, const char *step, const json_t *input);

/* ---- disk.c ---- */

/*
 * Surveys what a disk on `mount_point`, which may be "", hides or would hide on this node. The
 * accounts also include the owners of the files in the array `paths`.
 */
struct file_survey application_survey_files(const char *unit, const char *mount_point,
					    const json_t *paths);
/* Returns an object with the number of each of those `accounts` that exist on this node. */
json_t *application_resolve_accounts(const json_t *accounts);
/*
 * Returns whether the device has any of the `files`. Unless a file system is mounted on
 * `mount_point`, the device is mounted read-only, and only for this process.
 */
bool application_search_disk(const char *mount_point, const char *device, const json_t *files);

/* Asks the disk whether it can be reserved (E38). */
struct reservation_report application_test_reservation(const struct reservation_request *request);

/* ---- durability.c ---- */

/* Runs the profile's script, which finds the settings that lose acknowledged writes. */
struct durability_report application_test_durability(const char *unit,
						     const struct profile *profile,
						     const struct durability_request *request);

/* ---- container.c ---- */

/* Returns whether the unit's ExecStart= itself starts containers with Docker, Podman or Compose. */
bool container_is_engine_unit(const char *unit);
/*
 * Stores the containers of the unit or of its Compose project that exist on this node, also if the
 * unit is inactive. Returns false, with none, if the engine does not answer within 20 s. A Docker
 * daemon that is stopped is not started, and counts as having no containers.
 */
bool container_find_all(const char *unit, struct container_list *ret);
enum containers_state { CONTAINERS_UNKNOWN, CONTAINERS_STOPPED, CONTAINERS_RUNNING };
/* Returns whether any of those containers has a process, if the engine answers. */
enum containers_state container_get_state(const char *unit);
/* Returns a phrase that names a restart policy of the unit's command or containers, or "". */
const char *container_find_restart_policy(const char *unit);
/* Returns whether the running unit can stay active after one of its containers has died. */
bool container_needs_monitor(const char *unit);

/* ---- settle.c ---- */

/*
 * Waits until the unit, which has just been started, is known to run or has exited (G49a). Returns
 * "exited" and systemd's "result".
 */
json_t *application_settle(const char *unit);

/* ---- answer.c ---- */

/* Returns whether a process of the unit listens on a TCP or UDP port. */
bool application_is_listening(const char *unit);

/* Returns whether the unit's configuration names the port. */
typedef bool port_test_fn(const char *unit, uint16_t port);

/* Looks for a health check that the unit passes now. */
struct check_report application_find_check(const char *unit, const struct profile *profile,
					   const struct check_request *request,
					   port_test_fn *is_configured);
struct listening_socket_list application_list_listeners(const char *unit);

#endif

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast restore`: rebuilds one node from a backup. All checks precede the first write. */
#include "cli/archive/archive.h"

#include "include/config_node_names.h"
#include "include/config_values.h"
#include "include/ipc/ocf.h"
#include "include/store.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/hostname.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <string.h>

#define PROBE_US (3 * USEC_PER_SEC)
/*
 * The cluster kept increasing its epoch and incarnation numbers after the backup was taken. These
 * margins are added on restore, so that no number is used twice (BK7).
 */
#define EPOCH_MARGIN	  (16 * STATE_RESET_EPOCHS)
#define EPOCHS_PER_SECOND 16
/*
 * The old machines must find the leap large (P11), even if they had replaced others since the
 * backup, or stem from an earlier restore of it.
 */
#define INCARNATION_MARGIN	10000000
#define INCARNATIONS_PER_SECOND 100
/*
 * The backup's age is capped at this value when the epoch is advanced. SCSI reservation keys
 * contain the epoch and are compared as 32-bit serial numbers, so the increase must stay below
 * 2^31.
 */
#define AGE_MAX_S ((1LL << 30) / EPOCHS_PER_SECOND)

struct restore {
	json_t *files;
	const json_t *manifest;
	const json_t *source; /* the manifest's entry from which this node is restored */
	const char *node, *state_directory, *config_path;
	struct config *config;
	json_t *plan;	   /* maps each resolved path that must be written to its manifest entry */
	json_t *forbidden; /* set of directories (as object keys) that need --allow */
	const char *replaced; /* an existing file that needs --force, or NULL */
	json_t *leftovers;    /* its keys are the files of clones in the run directory */
};

/* ---- reading the backup ---- */

static void load_archive(struct restore *r, const char *path)
{
	int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
	const char *problem = strerror(errno);
	json_t *files = fd < 0 ? NULL : tar_read(fd, &problem);
	json_t *manifest = files ? manifest_parse(archive_keep(files), &problem) : NULL;

	if (!manifest)
		archive_fail(EXIT_FAILURE, "BadArchive", "cannot restore from %s: %s", path,
			     problem);
	r->files = files;
	r->manifest = archive_keep(manifest);
}

static void load_config(struct restore *r, const json_t *source)
{
	static struct config_report report;

	r->source = source;
	r->config = config_free(r->config);
	if (config_load_text("backup",
			     field_get_string(r->files, field_get_string(r->source, "config")),
			     &r->config, &report) < 0 ||
	    !manifest_is_valid_path(r->config->state_directory)) {
		for (size_t i = 0; i < report.n; i++)
			archive_warn("line %u: %s", report.problem[i].line, report.problem[i].text);
		archive_fail(EXIT_FAILURE, "BadArchive",
			     "the configuration in the backup is invalid");
	}
}

static void select_node(struct restore *r)
{
	char host_name[HOSTNAME_SIZE];
	const char *names = "", *typed;
	const struct node_config *node;
	int n;

	typed = archive_get_option("node", hostname_get_node_name(host_name) < 0 ? "" : host_name);
	load_config(r, json_array_get(field_get_array(r->manifest, "nodes"), 0));
	for (size_t i = 0; (node = config_get_present_node(r->config, i)); i++)
		names = archive_format("%s%s%s", names, i ? ", " : "", node->name);
	n = config_match_object(r->config, CONFIG_NODE, typed);
	r->node = archive_format("%s", n < 0 ? typed : r->config->nodes[n].name);
	load_config(r, field_find_by_name(r->manifest, "nodes", r->node) ?: r->source);
	if (config_find_node(r->config, r->node) < 0)
		archive_fail(EXIT_FAILURE, "NoSuchNode",
			     "the backup has no node named %s. Set the host name to one of %s, "
			     "or use --node",
			     r->node, names);
	if (config_is_keyless(r->config, (uint8_t)config_find_node(r->config, r->node)))
		archive_fail(
			EXIT_FAILURE, "IsWitness",
			"node %s is a witness, which must not get the cluster key. Restore "
			"the other nodes, and then run on one of them: holdfast node replace %s",
			r->node, r->node);
	if (!field_equals(r->source, "name", r->node))
		archive_warn("node %s was not included in the backup, so the files of node %s are "
			     "used instead. Check the device paths and fencing passwords",
			     r->node, field_get_string(r->source, "name"));
}

/* Any token may have been revoked since the backup (BK12). */
static void revoke_tokens(struct restore *r)
{
	const char *member = field_get_string(r->source, "config");
	_cleanup_free_ char *text = NULL;

	if (r->config->n_tokens == 0)
		return;
	text = check_alloc(
		config_text_without_tokens(field_get_string(r->files, member), r->config));
	(void)json_object_set_new(r->files, member, check_alloc(json_string_nocheck(text)));
}

static bool must_stay_stopped(const struct restore *r, const struct group_config *group)
{
	return group->autostart &&
	       !string_array_contains(field_get_array(r->manifest, "running_groups"), group->name);
}

/* ---- refusing a running cluster (BK6) ---- */

static void refuse_local_daemon(const char *socket)
{
	struct varlink_client *client = NULL;
	int r = varlink_client_connect(socket, &client);

	(void)varlink_client_free(client);
	if (r >= 0)
		archive_fail(
			EXIT_FAILURE, "ClusterRunning",
			"holdfastd is running on this node. A backup can only be restored while "
			"holdfastd is stopped on all nodes. To change a running cluster, use: "
			"holdfast config apply");
}

static int start_probe(struct sockaddr_storage address, uint16_t port)
{
	int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (address.ss_family == AF_INET)
		((struct sockaddr_in *)&address)->sin_port = htons(port);
	else
		((struct sockaddr_in6 *)&address)->sin6_port = htons(port);
	if (fd >= 0) /* Errors are detected later, by finish_probe(). */
		(void)!connect(fd, (struct sockaddr *)&address, sizeof address);
	return fd;
}

/* Closes the socket, and returns whether it was connected. */
static bool finish_probe(int fd, ha_time deadline)
{
	struct pollfd probe = {.fd = fd, .events = POLLOUT};
	ha_time now = clock_boottime();

	if (fd < 0)
		return false;
	(void)poll(&probe, 1,
		   ha_time_reached(deadline, now)
			   ? 0
			   : (int)(ha_time_since(deadline, now) / USEC_PER_MSEC));
	(void)close(fd);
	return probe.revents == POLLOUT;
}

/*
 * Refuses the restore if a daemon answers at any configured address. This node's addresses are
 * probed too, because the original machine may still have them.
 */
static void refuse_remote_daemons(const struct config *config)
{
	ha_time deadline = ha_time_add(clock_boottime(), PROBE_US);
	const struct node_config *node;
	struct {
		const char *node;
		int fd;
	} probes[NODES_MAX * LINKS_MAX];
	size_t n = 0;

	for (size_t i = 0; (node = config_get_present_node(config, i)); i++)
		for (uint8_t link = 0; !node->keyless && link < node->n_links; link++) {
			probes[n].node = node->name;
			probes[n++].fd = start_probe(node->link[link], config->channel_port);
		}
	for (size_t i = 0; i < n; i++)
		if (finish_probe(probes[i].fd, deadline))
			archive_fail(
				EXIT_FAILURE, "ClusterRunning",
				"holdfastd is running on node %s. To rebuild one node of a running "
				"cluster, use holdfast node replace. To restore the whole cluster, "
				"first stop holdfastd on all nodes",
				probes[i].node);
}

/* ---- planning ---- */

static const json_t *get_content(const struct restore *r, const json_t *entry)
{
	return json_object_get(r->files, field_get_string(entry, "member"));
}

static bool do_paths_overlap(const char *a, const char *b)
{
	return collect_path_is_within(a, b) || collect_path_is_within(b, a);
}

static void refuse_conflicts(const struct restore *r, const char *path, const json_t *content)
{
	bool conflict = do_paths_overlap(path, r->state_directory);
	const char *other;
	json_t *entry;

	json_object_foreach (r->plan, other, entry)
		conflict |= strcmp(path, other) == 0 ? !json_equal(content, get_content(r, entry))
						     : do_paths_overlap(path, other);
	if (conflict)
		archive_fail(EXIT_FAILURE, "BadArchive",
			     "%s conflicts with the state directory or another file in the backup",
			     path);
}

static void plan_file(struct restore *r, const char *name, const json_t *entry, bool is_config)
{
	const char *path = destination_resolve(name), *parent = dirname(archive_format("%s", path));
	struct stat st;
	bool exists = lstat(path, &st) == 0, same, intact;

	refuse_conflicts(r, path, get_content(r, entry));
	if (exists && !S_ISREG(st.st_mode))
		archive_fail(EXIT_FAILURE, "FileExists", "%s exists and is not a regular file",
			     path);
	same = exists && (size_t)st.st_size == json_string_length(get_content(r, entry)) &&
	       destination_has_content(path, get_content(r, entry));
	intact = same && destination_has_permissions(&st, entry);
	archive_print("  %-9s  %s",
		      intact   ? "unchanged"
		      : same   ? "set mode"
		      : exists ? "replace"
			       : "create",
		      path);
	if (intact && !is_config)
		return;
	destination_check_directory(parent);
	if (!is_config && !destination_is_allowed(path))
		(void)json_object_set_new_nocheck(r->forbidden, parent, json_true());
	if (exists && !same)
		r->replaced = path;
	/* If the path is already in the plan, move it to the end. */
	(void)json_object_del(r->plan, path);
	(void)json_object_set_new_nocheck(r->plan, path, check_alloc(json_deep_copy(entry)));
}

/* Until the node reboots, it keeps old clone attributes that could override the restored values. */
static void plan_clone_leftovers(struct restore *r, const char *resource)
{
	static const char *const suffixes[] = {"reboot", "unsaved", "memory"};
	const char *run = r->config->run_directory;

	for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
		const char *path = archive_format("%s/ocf-%s.%s", run, resource, suffixes[i]);

		if (access(path, F_OK) < 0)
			continue;
		if (strcmp(run, "/run/holdfast") != 0 &&
		    !destination_is_allowed(destination_resolve(run)))
			(void)json_object_set_new_nocheck(r->forbidden, run, json_true());
		(void)json_object_set_new_nocheck(r->leftovers, path, json_true());
	}
}

static void plan_restore(struct restore *r)
{
	const char *state_file;
	const json_t *entry;

	r->plan = archive_keep(json_object());
	r->forbidden = archive_keep(json_object());
	r->leftovers = archive_keep(json_object());
	for (uint16_t i = 0; i < r->config->n_resources; i++)
		if (r->config->resources[i].replication != REPLICATION_NONE)
			plan_clone_leftovers(r, r->config->resources[i].name);
	r->state_directory = destination_resolve(r->config->state_directory);
	destination_check_directory(r->state_directory);
	if (!destination_is_allowed(r->state_directory))
		(void)json_object_set_new_nocheck(r->forbidden, r->state_directory, json_true());
	state_file = archive_format("%s/" STATE_FILE, r->state_directory);
	if (access(state_file, F_OK) == 0)
		r->replaced = state_file;
	archive_print("  %-9s  %s", r->replaced ? "replace" : "create", state_file);
	field_each (entry, r->source, "files")
		plan_file(r, field_get_string(entry, "path"), entry, false);
	/* Write the configuration last, so that holdfastd cannot start after a partial restore. */
	entry = archive_keep(json_pack("{s:s, s:i, s:s, s:s}", "member",
				       field_get_string(r->source, "config"), "mode", 0600, "user",
				       "root", "group", "root"));
	r->config_path = destination_resolve(archive_get_option("config", CONFIG_PATH));
	plan_file(r, r->config_path, entry, true);
}

static void require_consent(const struct restore *r)
{
	const char *directories = archive_get_option("allow", ""), *directory;
	json_t *unused;

	json_object_foreach (r->forbidden, directory, unused)
		if (strlen(directories) < PATH_MAX) /* The next attempt names the others. */
			directories = archive_format("%s%s%s", directories, *directories ? "," : "",
						     directory);
	if (json_object_size(r->forbidden))
		archive_fail(EXIT_FAILURE, "PathNotAllowed",
			     "nothing was restored: the backup has files outside " CONFIG_DIRECTORY
			     ". To restore these files, list their directories with --allow: %s",
			     directories);
	if (r->replaced && !archive_get_option("force", NULL))
		archive_fail(
			EXIT_FAILURE, "FileExists",
			"nothing was restored, because %s exists and may be newer than the backup. "
			"To replace existing files and keep a copy of each, use --force",
			r->replaced);
}

/* ---- writing ---- */

static struct state_reset_options choose_counters(const struct restore *r)
{
	json_int_t age_s = time(NULL) - field_get_int(r->manifest, "created_s");
	uint64_t epoch = (uint64_t)field_get_int(r->manifest, "epoch"), minimum;

	if (parse_u64(archive_get_option("epoch", "0"), 0, EPOCH_MAX / 2, &minimum) < 0)
		archive_fail(EX_USAGE, "Usage", "--epoch needs a decimal number");
	age_s = age_s < 0 ? 0 : age_s > AGE_MAX_S ? AGE_MAX_S : age_s;
	epoch += EPOCH_MARGIN + EPOCHS_PER_SECOND * (uint64_t)age_s;
	return (struct state_reset_options){
		.epoch = epoch > minimum ? epoch : minimum,
		.incarnation = (uint64_t)(field_get_int(r->manifest, "incarnation") +
					  INCARNATION_MARGIN + INCARNATIONS_PER_SECOND * age_s),
		.lease_max_us = r->config->timing.lease_us,
	};
}

/*
 * Marks every volume, database and promotable clone as holding data, with no replica known to be
 * in sync. This keeps a stale replica from being promoted automatically after the restore (BK8).
 */
static void mark_replicas_unverified(const struct config *config, struct durable_state *state)
{
	_cleanup_free_ struct core_config *core = check_alloc(calloc(1, sizeof *core));

	config_to_core(config, 0, core);
	state->n_volumes = core->n_volumes;
	for (uint16_t v = 0; v < core->n_volumes; v++) {
		memcpy(state->volumes[v].name, core->volumes[v].name,
		       strlen(core->volumes[v].name));
		state->volumes[v].id = core->volumes[v].id;
		state->volumes[v].desired = (struct volume_desired){
			.version.counter = 1,
			.report_seq = 1,
			.last_owner = NODE_NONE,
			.request.node = NODE_NONE,
		};
	}
}

/* These records have the epoch 0, so the first command for a group supersedes them (BK12). */
static void keep_groups_stopped(const struct restore *r, struct durable_state *state)
{
	for (uint16_t g = 0; g < r->config->n_groups; g++) {
		const struct group_config *group = &r->config->groups[g];

		if (!must_stay_stopped(r, group))
			continue;
		memcpy(state->group_names[state->n_groups], group->name, strlen(group->name));
		state->desired_groups[state->n_groups++] = (struct group_desired){
			.version.counter = 1,
			.target_state = TARGET_OFFLINE,
			.owner = NODE_NONE,
			.target = NODE_NONE,
			.attempt = 1,
			.request.node = NODE_NONE,
		};
	}
}

/*
 * Marks the promotable clones as restored. The record on a node that was not restored may still
 * name this node as in sync (BK8).
 */
static void mark_clones_unverified(const struct restore *r)
{
	const json_t *values = archive_keep(json_string(OCF_RESTORED_VALUES));
	const json_t *owner = archive_keep(
		json_pack("{s:i, s:s, s:s}", "mode", 0600, "user", "root", "group", "root"));
	const char *path;
	json_t *unused;

	json_object_foreach (r->leftovers, path, unused) {
		destination_move_aside(path);
	}
	for (uint16_t i = 0; i < r->config->n_resources; i++) {
		const struct resource_config *resource = &r->config->resources[i];

		if (resource->replication == REPLICATION_NONE)
			continue;
		path = archive_format("%s/ocf-%s.forever", r->state_directory, resource->name);
		destination_write_file(path, values, owner);
	}
}

static void write_node(const struct restore *r)
{
	/*
	 * Leftover state files to move aside. They would override the restored configuration, or
	 * hold fence device test results for the previous hardware.
	 */
	static const char *const outdated[] = {"config.applied", "config.managed", "config.pending",
					       "fence-verification"};
	_cleanup_free_ struct durable_state *state = check_alloc(calloc(1, sizeof *state));
	const struct state_reset_options counters = choose_counters(r);
	char error[STORE_ERROR_SIZE] = "";
	_cleanup_close_ int lock = -1;
	const char *path, *old_config;
	json_t *entry;

	state->lost_state = !archive_get_option("partial", NULL);
	mark_replicas_unverified(r->config, state);
	keep_groups_stopped(r, state);
	destination_create_directory(r->state_directory, 0750);
	/* Without a configuration, holdfastd cannot start if the restore is interrupted. */
	old_config = destination_move_aside(r->config_path);
	lock = state_replace(r->state_directory, &counters, state, error);
	if (lock == -EBUSY && old_config)
		(void)rename(old_config, r->config_path);
	if (lock < 0)
		archive_fail(EXIT_FAILURE, lock == -EBUSY ? "ClusterRunning" : "CannotWrite", "%s",
			     error);
	for (size_t i = 0; i < sizeof outdated / sizeof *outdated; i++)
		destination_move_aside(archive_format("%s/%s", r->state_directory, outdated[i]));
	mark_clones_unverified(r);
	json_object_foreach (r->plan, path, entry) {
		destination_write_file(path, get_content(r, entry), entry);
	}
	entry = json_object_get(r->plan, r->config_path);
	if (old_config && destination_has_content(old_config, get_content(r, entry)))
		(void)unlink(old_config);
}

static void print_origin(const struct restore *r)
{
	time_t created = (time_t)field_get_int(r->manifest, "created_s");
	const json_t *warning;
	char date[32];

	(void)strftime(date, sizeof date, "%F %T UTC", gmtime_r(&created, &(struct tm){0}));
	field_each (warning, r->manifest, "warnings")
		if (json_is_string(warning))
			archive_warn("%s", json_string_value(warning));
	archive_print("Backup of cluster %s from %s, files for node %s:", r->config->cluster_name,
		      date, r->node);
}

static void print_next_steps(const struct restore *r)
{
	archive_print("Restored node %s. Restore the other nodes, and then run on each of them:",
		      r->node);
	archive_print("  systemctl enable --now holdfast");
	for (uint16_t g = 0; g < r->config->n_groups; g++)
		if (must_stay_stopped(r, &r->config->groups[g]))
			archive_print(
				"Group %s stays stopped, because the backup does not say that "
				"it ran. To start it: holdfast group start %s",
				r->config->groups[g].name, r->config->groups[g].name);
	for (size_t i = 0; i < r->config->n_tokens; i++)
		archive_print("API token %s is not restored, because it may have been revoked. To "
			      "replace it: holdfast token create %s --role %s",
			      r->config->tokens[i].name, r->config->tokens[i].name,
			      config_token_role_to_string(r->config->tokens[i].role));
	if (r->config->n_volumes)
		archive_print("Volumes stay offline until their replicas are verified. See: "
			      "holdfast volume list");
	if (r->config->n_databases)
		archive_print("Databases stay offline until you choose a primary. See: holdfast "
			      "postgres promote --help");
	for (uint16_t i = 0; i < r->config->n_resources; i++)
		if (r->config->resources[i].replication != REPLICATION_NONE)
			archive_print("To choose a primary, run on the node with the newest data: "
				      "holdfast-ocf promote %s --accept-data-loss",
				      r->config->resources[i].name);
}

int archive_restore_main(int, char **argv)
{
	struct restore r = {0};
	bool dry_run;

	archive_init(argv);
	dry_run = archive_get_option("dry-run", NULL);
	if (geteuid() != 0)
		archive_fail(EX_NOPERM, "PermissionDenied", "only root can restore a backup");
	load_archive(&r, archive_get_option("file", ""));
	select_node(&r);
	revoke_tokens(&r);
	if (!dry_run) {
		refuse_local_daemon(archive_get_option("socket", VARLINK_SOCKET_PATH));
		refuse_local_daemon(r.config->socket_path);
		refuse_remote_daemons(r.config);
	}
	print_origin(&r);
	plan_restore(&r);
	if (dry_run) {
		archive_print("The backup is valid. Nothing was changed.");
	} else {
		require_consent(&r);
		write_node(&r);
		print_next_steps(&r);
	}
	archive_print_json(json_pack("{s:s, s:s, s:b, s:O}", "cluster", r.config->cluster_name,
				     "node", r.node, "restored", !dry_run, "files", r.plan));
	(void)config_free(r.config);
	return EXIT_SUCCESS;
}

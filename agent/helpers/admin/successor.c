/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Repeats the checks of the daemon's start while a daemon is running (P10). */
#include "agent/helpers/admin/admin.h"
#include "lib/startup/hot_restart.h"
#include "lib/startup/load_files.h"
#include "include/ipc/worker.h"
#include "lib/startup/node_name.h"
#include "lib/startup/path_perms.h"
#include "include/store.h"
#include "lib/util/log.h"

#include <stdio.h>
#include <string.h>

static bool has_same_name(const struct config *config, const char *path,
			  const struct daemon_identity *running)
{
	int n;

	if (!*running->node)
		return true;
	n = node_name_find(config, path, running->named_by_option ? running->node : NULL);
	if (n < 0)
		return false;
	if (strcmp(config->nodes[n].name, running->node) == 0)
		return true;
	log_err("the host name is that of node %s", config->nodes[n].name);
	return false;
}

static bool has_accepted_key(const struct config *config, const struct daemon_identity *running)
{
	bool accepted = !*running->node;
	struct hb_keys keys;

	if (agent_load_keys(config->key_file, &keys) < 0)
		return false;
	for (uint8_t i = 0; i < keys.n; i++)
		for (uint8_t k = 0; k < HB_KEYS_MAX; k++)
			accepted |= keys.id[i] == running->key_ids[k];
	hb_keys_wipe(&keys);
	if (!accepted)
		log_err("%s does not contain the key that is in use", config->key_file);
	return accepted;
}

bool successor_can_start(const struct config *config, const char *path,
			 const struct daemon_identity *running)
{
	char error[STORE_ERROR_SIZE] = "";

	if (state_check_directory(config->state_directory, error) < 0) {
		log_err("%s", error);
		return false;
	}
	return has_same_name(config, path, running) && path_perms_check_all(config, path) >= 0 &&
	       has_accepted_key(config, running);
}

/* During a configuration change, the file can be ahead of the daemon. */
static bool is_config_applied(const struct config *config, const char *path, uint64_t active)
{
	struct config_applied applied;

	if (!active || config->hash == active ||
	    (worker_read_applied_marker(config->state_directory, &applied) >= 0 &&
	     applied.hash == config->hash))
		return true;
	log_err("%s has changes that were not applied", path);
	return false;
}

static bool can_rejoin(const char *path, const char *run_directory)
{
	static struct config_report report;
	struct running_daemon_info running = {0};
	_cleanup_free_ char *text = NULL;
	struct config *config = NULL;
	bool ok;

	/* A cold start is good enough, so an obstacle to a hot restart is ignored. */
	(void)!hot_restart_inspect_daemon(run_directory, &running);
	ok = agent_load_config(path, true, &config, &report, &text) >= 0 &&
	     is_config_applied(config, path, running.config_hash) &&
	     successor_can_start(config, path, &running.identity);
	(void)config_free(config);
	return ok;
}

int successor_print_problem(const char *path, const char *run_directory)
{
	_cleanup_free_ char *errors = NULL;
	size_t n = 0;
	FILE *log = open_memstream(&errors, &n);
	const char *last;
	bool ok;

	if (!log)
		return AGENT_EXIT_FAILURE;
	log_set_level(LOG_LEVEL_ERR);
	log_set_output(log);
	ok = can_rejoin(path, run_directory);
	log_set_output(NULL);
	if (fclose(log) != 0 || ok || n == 0)
		return ok ? AGENT_EXIT_OK : AGENT_EXIT_FAILURE;
	/* Earlier lines may quote the configuration. Each line begins with the program's name. */
	errors[n - 1] = '\0';
	last = strchr(strrchr(errors, '\n') ?: errors, ' ');
	(void)fputs(last ? last + 1 : errors, stdout);
	return AGENT_EXIT_FAILURE;
}

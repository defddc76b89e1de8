/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-nfs: controls the kernel's NFS server for the resource type "nfs". */
#include "agent/drivers/nfs/notifier.h"
#include "agent/drivers/nfs/server.h"
#include "agent/drivers/nfs/state.h"
#include "lib/util/address.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>

/* The exit status of a check that the daemon reports as a warning. */
#define INCONCLUSIVE DISK_FAILED

static const char usage[] =
	"usage: " NFS_PROGRAM " start|stop|probe|check|inspect KEY=VALUE...\n"
	"       " NFS_PROGRAM " standby\n"
	"holdfastd runs this program for a resource of type \"nfs\"; see holdfast.conf(5).\n";

static const char *get_value(const char *argument, const char *key)
{
	size_t n = strlen(key);

	return strncmp(argument, key, n) == 0 && argument[n] == '=' ? argument + n + 1 : NULL;
}

static bool parse_seconds(const char *text, unsigned int *ret)
{
	uint64_t seconds;

	if (parse_u64(text, 1, UINT16_MAX, &seconds) < 0)
		return false;
	*ret = (unsigned int)seconds;
	return true;
}

static bool parse_argument(struct nfs_server *s, size_t *n_mounts, const char *argument)
{
	char errmsg[NFS_EXPORT_ERRMSG_SIZE];
	const char *value;

	if ((value = get_value(argument, "lease_time")))
		return parse_seconds(value, &s->lease_s);
	if ((value = get_value(argument, "grace_time")))
		return parse_seconds(value, &s->grace_s);
	if ((value = get_value(argument, "export")))
		return s->n_exports < NFS_EXPORTS_MAX &&
		       nfs_export_parse(value, &s->exports[s->n_exports++], errmsg) == 0;
	if ((value = get_value(argument, "address")))
		return s->n_addresses < NFS_ADDRESSES_MAX &&
		       address_parse(value, &s->addresses[s->n_addresses++]) == 0;
	if ((value = get_value(argument, "run_directory")))
		s->run_directory = value;
	else if ((value = get_value(argument, "state_directory")))
		s->state_directory = value;
	else if ((value = get_value(argument, "mount_point")))
		s->mount_points[(*n_mounts)++] = value;
	return value;
}

static bool parse_arguments(struct nfs_server *s, char **arguments)
{
	size_t n_mounts = 0;

	for (; *arguments; arguments++)
		if (!parse_argument(s, &n_mounts, *arguments))
			return false;
	return s->run_directory && s->state_directory && nfs_is_plain_path(s->state_directory) &&
	       s->lease_s && s->grace_s;
}

/* Returns an export's path if it is also exported outside the configuration, or NULL (NF4). */
static const char *find_foreign_export(const struct nfs_server *server)
{
	struct nfs_export_entries entries[NFS_EXPORTS_MAX] = {0};
	int r = nfs_load_export_entries(server, entries);

	for (size_t i = 0; r >= 0 && i < server->n_exports; i++)
		if (entries[i].foreign > 0)
			return server->exports[i].path;
	return NULL;
}

static int run_health_check(const struct nfs_server *server)
{
	char path[PATH_MAX], warning[200], errmsg[NFS_STATE_ERRMSG_SIZE];
	const char *foreign;

	/* The health check has its own timeout, and tolerates one check without an answer. */
	if (nfs_check_server(server, UINT_MAX) < 0)
		return DISK_GONE;
	/* The permissions are on the shared disk, so no node could start the server again (NF8). */
	if (nfs_state_is_exposed(server->state_directory, false, errmsg))
		return nfs_fail(INCONCLUSIVE, "%s", errmsg);
	(void)snprintf(path, sizeof path, NFS_WARNING_FORMAT, server->run_directory);
	if (file_read_line(path, warning, sizeof warning) && unlink(path) == 0)
		return nfs_fail(INCONCLUSIVE, "%s", warning);
	foreign = find_foreign_export(server);
	if (foreign)
		return nfs_fail(
			INCONCLUSIVE,
			"/etc/exports or a manual exportfs also exports %s, with other options",
			foreign);
	return EXIT_SUCCESS;
}

static int probe_server(void)
{
	int n = nfs_server_count_threads();

	if (n < 0)
		return nfs_fail(INCONCLUSIVE, "cannot count the threads of nfsd: %s", strerror(-n));
	return n > 0 ? EXIT_SUCCESS : nfs_fail(DISK_GONE, "nfsd is not running");
}

static int run_action(const char *action, const struct nfs_server *server)
{
	if (strcmp(action, "start") == 0)
		return nfs_server_start(server) < 0 ? DISK_FAILED : EXIT_SUCCESS;
	if (strcmp(action, "stop") == 0)
		return nfs_server_stop() < 0 ? DISK_FAILED : EXIT_SUCCESS;
	if (strcmp(action, "probe") == 0)
		return probe_server();
	if (strcmp(action, "check") == 0)
		return run_health_check(server);
	if (strcmp(action, "inspect") == 0) {
		nfs_check_node();
		(void)fflush(stdout); /* the next check reads the disk, which can hang */
		nfs_server_inspect_state(server);
		return EXIT_SUCCESS;
	}
	return EX_USAGE;
}

int main(int argc, char **argv)
{
	static struct nfs_server server;
	_cleanup_free_ const char **mount_points = calloc((size_t)argc + 1, sizeof *mount_points);
	const char *action = argc > 1 ? argv[1] : "";
	int status = EX_USAGE;

	(void)umask(022);
	server.mount_points = mount_points;
	if (strcmp(action, "--help") == 0)
		return fputs(usage, stdout) < 0;
	if (strcmp(action, "standby") == 0)
		return nfs_server_run_standby() < 0;
	if (argc > 2 && mount_points && parse_arguments(&server, argv + 2))
		status = run_action(action, &server);
	if (status == EX_USAGE)
		(void)fputs(usage, stderr);
	return status;
}

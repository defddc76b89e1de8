/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starts and stops the kernel's NFS server and its daemons. */
#include "agent/drivers/nfs/server.h"

#include "include/proc.h"
#include "agent/drivers/nfs/daemons.h"
#include "agent/drivers/nfs/notifier.h"
#include "agent/drivers/nfs/state.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <spawn.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define THREADS_FILE "/proc/fs/nfsd/threads"
/* The RuntimeDirectory of NFS_UNIT, which exists while the unit is active. */
#define UNIT_DIRECTORY "/run/holdfast-nfs"
/* The state directory of the rpc.statd that runs during a stop. */
#define STAND_IN_DIRECTORY "/run/holdfast-statd"
#define POLL_MS		   5
#define TRACKING_TRIES	   3
#define START_CHECK_S	   15

#define COMMAND(...) ((char *[]){__VA_ARGS__, NULL})

/* Runs a command, whose output goes to the journal. The daemon enforces the deadline. */
static int run(char *const argv[])
{
	int r = proc_run_command(&(struct proc_program){.argv = argv}, NULL);

	if (r == -ENOENT)
		return nfs_fail(r, "%s is not installed", argv[0]);
	return r == 0 ? 0 : nfs_fail(-EIO, "%s has failed; its message is in the journal", argv[0]);
}

static int write_kernel_file(const char *path, const char *text)
{
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CLOEXEC);

	return fd < 0 ? -errno : file_write_all(fd, text, strlen(text));
}

/* The server keeps running if /proc/fs/nfsd is unmounted, but its statistics still show it. */
static int count_threads_in_statistics(void)
{
	_cleanup_free_ char *text = NULL;
	const char *line;
	size_t n;
	int r = file_load("/proc/net/rpc/nfsd", 65536, &text, &n, NULL);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	line = strstr(text, "\nth ");
	return line ? (int)strtol(line + strlen("\nth "), NULL, 10) : -EIO;
}

int nfs_server_count_threads(void)
{
	char line[32];
	uint64_t n;

	if (access(THREADS_FILE, F_OK) < 0)
		return count_threads_in_statistics();
	if (!file_read_line(THREADS_FILE, line, sizeof line) || parse_u64(line, 0, INT_MAX, &n) < 0)
		return -EIO;
	return (int)n;
}

/* ---- stop ---- */

static int end_daemon(struct nfs_daemons *found, enum nfs_daemon daemon)
{
	int r = nfs_daemon_end(found, daemon);

	return r < 0 ? nfs_fail(r, "%s does not exit", nfs_daemon_name(daemon)) : 0;
}

static int start_statd(char *directory)
{
	return run(COMMAND("rpc.statd", "--no-notify", "--state-directory-path", directory));
}

/*
 * A lockd that shuts down calls rpc.statd for each client without a lock, and waits a minute if
 * there is none. This rpc.statd answers, but has no records to delete. A failure only costs time.
 */
static void start_stand_in_statd(void)
{
	static const char *const paths[] = {STAND_IN_DIRECTORY, STAND_IN_DIRECTORY "/sm"};
	const struct passwd *account = nfs_daemon_find_statd_account();

	/* rpc.statd runs as the owner of its directory. */
	for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
		if (mkdir(paths[i], 0700) == 0 && account)
			(void)!lchown(paths[i], account->pw_uid, account->pw_gid);
	(void)start_statd(STAND_IN_DIRECTORY);
}

/*
 * rpc.statd ends first, because a lockd that shuts down has it delete the records of the clients.
 * nfsdcld ends last, because nfsd threads wait for its replies (NF7).
 */
static int stop_threads_and_daemons(struct nfs_daemons *found)
{
	const bool stops_lockd = found->pid[NFS_LOCKD] && nfs_server_count_threads() > 0;
	int r = end_daemon(found, NFS_NOTIFIER);

	if (r >= 0)
		r = end_daemon(found, NFS_STATD);
	if (r < 0)
		return r;
	if (stops_lockd)
		start_stand_in_statd();
	if (write_kernel_file(THREADS_FILE, "0\n") < 0 && nfs_server_count_threads() != 0)
		(void)run(COMMAND("rpc.nfsd", "0")); /* mounts /proc/fs/nfsd first */
	if (nfs_server_count_threads() != 0)
		return nfs_fail(-EBUSY, "the threads of nfsd are still running");
	if (stops_lockd)
		*found = nfs_daemons_find();
	r = end_daemon(found, NFS_CLD);
	return r < 0 ? r : end_daemon(found, NFS_STATD);
}

int nfs_server_stop(void)
{
	struct nfs_daemons found = nfs_daemons_find();
	int r = stop_threads_and_daemons(&found);

	if (r < 0)
		return r;
	if (unlink(NFS_EXPORTS_FILE) < 0 && errno != ENOENT)
		return nfs_fail(-errno, "cannot remove " NFS_EXPORTS_FILE ": %m");
	/*
	 * This also empties the kernel's export cache, which keeps the file systems busy. The exit
	 * status depends on other files in /etc/exports.d, and the unmount proves the result.
	 */
	if (access(THREADS_FILE, F_OK) == 0)
		(void)!proc_run_command(&(struct proc_program){.argv = COMMAND("exportfs", "-r")},
					NULL);
	return 0;
}

/* ---- start ---- */

/* Returns the mount point of the innermost disk that contains `path`, or NULL. */
static const char *find_mount_point(const struct nfs_server *server, const char *path)
{
	const char *found = NULL;

	for (const char **point = server->mount_points; *point; point++)
		if (nfs_path_is_within(path, *point) && (!found || strlen(*point) > strlen(found)))
			found = *point;
	return found;
}

static bool is_mounted(const char *mount_point)
{
	struct statx st;

	return statx(AT_FDCWD, mount_point, 0, 0, &st) == 0 &&
	       (st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

void nfs_server_inspect_state(const struct nfs_server *server)
{
	const char *point = find_mount_point(server, server->state_directory);
	/* The disk will hide the owner and mode of the directory on which it is mounted. */
	bool unmounted = point && !is_mounted(point);
	char errmsg[NFS_STATE_ERRMSG_SIZE];

	if (nfs_state_is_exposed(unmounted ? point : server->state_directory, unmounted, errmsg))
		printf("the server will not start until you %s\n", errmsg);
}

/* Checks that a directory really is on its disk, and not on the root file system below it. */
static int check_directory(const char *path, const char *mount_point)
{
	char real[PATH_MAX];

	if (!mount_point || !is_mounted(mount_point))
		return nfs_fail(-ENODEV, "the file system of %s is not mounted", path);
	if (!realpath(path, real))
		return nfs_fail(-errno, "%s: %m. Create it on the group's disk", path);
	if (strcmp(real, path) != 0)
		return nfs_fail(-EXDEV, "%s contains a symbolic link. Use its real path", path);
	return 0;
}

static int check_directories(const struct nfs_server *server)
{
	const char *state = server->state_directory;
	char parent[PATH_MAX];
	int r;

	(void)snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(state, '/') - state), state);
	r = check_directory(parent, find_mount_point(server, state));
	for (size_t i = 0; r >= 0 && i < server->n_exports; i++)
		r = check_directory(server->exports[i].path,
				    find_mount_point(server, server->exports[i].path));
	return r;
}

static void force_export(const struct nfs_export *export, const char *mount_point)
{
	const char *at = export->clients;
	struct nfs_export_client client;
	char target[2 * NFS_EXPORT_SIZE + 4];

	while (nfs_export_next_client(export, mount_point, &at, &client)) {
		(void)snprintf(target, sizeof target,
			       strchr(client.name, ':') ? "[%s]:%s" : "%s:%s", client.name,
			       export->path);
		(void)!proc_run_command(
			&(struct proc_program){
				.argv = COMMAND("exportfs", "-i", "-o", client.options, target)},
			NULL);
	}
}

/*
 * For the same directory and client, exportfs prefers a line in /etc/exports to ours. The file
 * handles that clients have from another node would then be stale (NF4).
 */
static int override_local_exports(const struct nfs_server *server)
{
	struct nfs_export_entries entries[NFS_EXPORTS_MAX] = {0};
	int r = nfs_load_export_entries(server, entries);

	for (size_t i = 0; i < server->n_exports; i++)
		if (entries[i].foreign > 0)
			force_export(&server->exports[i],
				     find_mount_point(server, server->exports[i].path));
	return r;
}

/* The exports are in /etc/exports.d, so that an administrator's `exportfs -r` keeps them (NF4). */
static int export_directories(const struct nfs_server *server)
{
	FILE *out;
	int r;

	(void)mkdir(NFS_EXPORTS_DIRECTORY, 0755);
	out = fopen(NFS_EXPORTS_FILE, "we");
	if (!out)
		return nfs_fail(-errno, "cannot write " NFS_EXPORTS_FILE ": %m");
	(void)fputs("# Written by holdfast-nfs. Change the exports in holdfast.conf.\n", out);
	for (size_t i = 0; i < server->n_exports; i++)
		nfs_export_print(&server->exports[i],
				 find_mount_point(server, server->exports[i].path), out);
	(void)fprintf(out, "%s 127.0.0.1(ro,all_squash,no_subtree_check,mountpoint=%s,fsid=%d)\n",
		      server->state_directory, find_mount_point(server, server->state_directory),
		      NFS_CHECK_FSID);
	if (fclose(out) != 0)
		return nfs_fail(-errno, "cannot write " NFS_EXPORTS_FILE ": %m");
	/* One name that does not resolve makes exportfs fail, but must not stop the server. */
	r = proc_run_command(&(struct proc_program){.argv = COMMAND("exportfs", "-r")}, NULL);
	if (r < 0)
		return nfs_fail(r, "cannot run exportfs: %s", strerror(-r));
	r = override_local_exports(server);
	return r < 0 ? r : nfs_check_exports(server);
}

static int start_daemons(const struct nfs_server *server)
{
	char cld[PATH_MAX], statd[PATH_MAX];
	int r;

	(void)snprintf(cld, sizeof cld, "%s/" NFS_STATE_CLD, server->state_directory);
	(void)snprintf(statd, sizeof statd, "%s/" NFS_STATE_STATD, server->state_directory);
	r = run(COMMAND("nfsdcld", "--storagedir", cld));
	return r < 0 ? r : start_statd(statd);
}

/* nfsdcld detaches before it opens its database. It is ready once it watches for the pipe. */
static int wait_for_tracker(pid_t *ret_pid)
{
	for (;;) {
		pid_t pid = nfs_daemons_find().pid[NFS_CLD];

		if (!pid)
			return nfs_fail(-ESRCH, "nfsdcld has exited; see journalctl -t nfsdcld");
		*ret_pid = pid;
		for (int i = 0; i < 50; i++) {
			if (nfs_daemon_has_open(pid, "inotify"))
				return 0;
			(void)poll(NULL, 0, POLL_MS);
		}
	}
}

/*
 * The kernel takes the server scope from the host name of the process that starts the threads
 * (NF2). It waits one second for nfsdcld, and then silently uses local records or none (NF3).
 */
static int start_threads(const struct nfs_server *server, const char *scope)
{
	char lease[16], grace[16];
	pid_t tracker = 0;
	int r = wait_for_tracker(&tracker);

	if (r < 0)
		return r;
	if (unshare(CLONE_NEWUTS) < 0 || sethostname(scope, strlen(scope)) < 0)
		return nfs_fail(-errno, "cannot set the server scope: %m");
	(void)snprintf(lease, sizeof lease, "%u", server->lease_s);
	(void)snprintf(grace, sizeof grace, "%u", server->grace_s);
	for (int i = 0; i < TRACKING_TRIES; i++) {
		r = run(COMMAND("rpc.nfsd", "--port", "2049", "--lease-time", lease, "--grace-time",
				grace));
		if (r < 0 || nfs_daemon_has_open(tracker, NFS_CLD_PIPE))
			return r;
		if (write_kernel_file(THREADS_FILE, "0\n") < 0)
			break;
	}
	return nfs_fail(-ENOTCONN, "nfsd cannot reach nfsdcld; is rpc_pipefs mounted?");
}

/* A hung or late rpc.mountd is replaced once, because no other node may be left to take over. */
static int verify_start(const struct nfs_server *server)
{
	int r = nfs_check_server(server, START_CHECK_S);

	if (r >= 0)
		return 0;
	r = run(COMMAND("systemctl", "restart", NFS_UNIT));
	if (r >= 0)
		r = run(COMMAND("exportfs", "-f"));
	if (r >= 0)
		r = nfs_check_server(server, START_CHECK_S);
	if (r >= 0)
		(void)nfs_fail(0,
			       "restarted " NFS_UNIT ", because nfsd failed its check at startup");
	return r;
}

int nfs_server_start(const struct nfs_server *server)
{
	char scope[NFS_SCOPE_SIZE];
	struct nfs_daemons found;
	int r = check_directories(server);

	if (r >= 0 && access(UNIT_DIRECTORY, F_OK) < 0)
		r = run(COMMAND("systemctl", "start", NFS_UNIT));
	if (r < 0)
		return r;
	found = nfs_daemons_find();
	r = stop_threads_and_daemons(&found);
	if (r >= 0 && found.pid[NFS_LOCKD])
		found = nfs_daemons_find();
	if (r >= 0)
		r = nfs_state_prepare(server->state_directory, scope);
	if (r >= 0)
		r = start_daemons(server);
	if (r >= 0)
		r = export_directories(server);
	if (r >= 0)
		r = start_threads(server, scope);
	if (r >= 0)
		r = verify_start(server);
	if (r >= 0)
		r = nfs_notifier_start(server);
	/* Without NFSv3 clients, new locks need not wait for the grace period of lockd. */
	if (r == 0)
		(void)write_kernel_file("/proc/fs/lockd/nlm_end_grace", "Y");
	if (r > 0 && found.pid[NFS_LOCKD])
		(void)nfs_fail(0, "NFSv3 clients may lose locks, because an NFSv3 mount on this "
				  "node keeps lockd running");
	return r < 0 ? r : 0;
}

/* ---- the daemons that run on every node ---- */

int nfs_server_run_standby(void)
{
	char *const *commands[] = {COMMAND("rpc.mountd", "--foreground"),
				   COMMAND("rpc.idmapd", "-f", "-S")};
	pid_t pids[2], exited;

	for (size_t i = 0; i < 2; i++) {
		int r = posix_spawnp(&pids[i], commands[i][0], NULL, NULL, commands[i], environ);

		if (r != 0)
			return nfs_fail(-r, "cannot run %s: %s", commands[i][0], strerror(r));
	}
	exited = wait(NULL);
	return nfs_fail(-ECHILD, "%s has exited", commands[exited == pids[1]][0]);
}

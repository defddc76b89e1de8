/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The health check of a running NFS server (NF6), and the check of a node's settings. */
#include "agent/drivers/nfs/daemons.h"
#include "agent/drivers/nfs/rpc.h"
#include "agent/drivers/nfs/server.h"
#include "lib/util/clock.h"
#include "lib/util/distribution.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <mntent.h>
#include <netinet/in.h>
#include <poll.h>

#define EXPORT_TABLE  "/var/lib/nfs/etab"
#define TABLE_MAX     ((size_t)16 << 20)
#define RETRY_MS      500
#define LAST_FRAGMENT 0x80000000U
/* Privileged source ports, which an export requires by default. */
#define FIRST_PORT 665
#define LAST_PORT  1023

enum { NFS_DELAY = 10008, NFS4_MINOR_VERSION_MISMATCH = 10021 };

static struct sockaddr_in make_loopback_address(uint16_t port)
{
	return (struct sockaddr_in){.sin_family = AF_INET,
				    .sin_port = htons(port),
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static int connect_to_loopback(int type, uint16_t port)
{
	_cleanup_close_ int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
	struct sockaddr_in to = make_loopback_address(port);
	const struct linger reset = {.l_onoff = 1}; /* leaves no port in TIME_WAIT */

	if (fd < 0)
		return -errno;
	for (uint16_t source = LAST_PORT; type == SOCK_STREAM && source >= FIRST_PORT; source--) {
		struct sockaddr_in from = make_loopback_address(source);

		if (bind(fd, (struct sockaddr *)&from, sizeof from) == 0)
			break;
	}
	(void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
	return connect(fd, (struct sockaddr *)&to, sizeof to) < 0 ? -errno : TAKE_FD(fd);
}

static bool wait_for_reply(int fd, ha_time deadline)
{
	struct pollfd readable = {.fd = fd, .events = POLLIN};

	while (!ha_time_reached(deadline, clock_boottime()))
		if (poll(&readable, 1, RETRY_MS) > 0)
			return true;
	return false;
}

/* Makes one call to a port of this node. *ret_results points into *message, now the reply. */
static int call(int type, uint16_t port, struct rpc_message *message, ha_time deadline,
		struct codec *ret_results)
{
	_cleanup_close_ int fd = connect_to_loopback(type, port);
	struct codec header = codec_reader(message->data, message->n);
	uint32_t xid = codec_get_u32(&header), mark = htonl(LAST_FRAGMENT | (uint32_t)message->n);
	bool stream = type == SOCK_STREAM;
	ssize_t n;

	if (fd < 0)
		return fd;
	if ((stream && send(fd, &mark, sizeof mark, MSG_MORE | MSG_NOSIGNAL) < 0) ||
	    send(fd, message->data, message->n, MSG_NOSIGNAL) < 0)
		return -errno;
	if (!wait_for_reply(fd, deadline))
		return -ETIMEDOUT;
	if (stream && recv(fd, &mark, sizeof mark, MSG_WAITALL) != sizeof mark)
		return -EAGAIN; /* nfsd closes the connection if rpc.mountd is slow */
	mark = ntohl(mark) & ~LAST_FRAGMENT;
	n = recv(fd, message->data, stream && mark < RPC_MESSAGE_SIZE ? mark : RPC_MESSAGE_SIZE,
		 stream ? MSG_WAITALL : 0);
	if (n < 0)
		return -errno;
	message->n = (size_t)n;
	return rpc_decode_reply(message, xid, ret_results);
}

static uint32_t make_xid(void)
{
	return (uint32_t)clock_boottime().us;
}

/* Expires the kernel's cache entry for our address, so that the next request needs rpc.mountd. */
static void expire_own_authorization(void)
{
	_cleanup_close_ int fd = open("/proc/net/rpc/auth.unix.ip/channel", O_WRONLY | O_CLOEXEC);

	if (fd >= 0)
		(void)dprintf(fd, "nfsd 127.0.0.1 %llu\n", clock_wall_us() / USEC_PER_SEC - 2);
}

static int get_attributes(uint32_t version, ha_time deadline)
{
	for (;;) {
		struct rpc_message m = rpc_encode_getattr(make_xid(), version, NFS_CHECK_FSID);
		struct codec results = {0};
		int r = call(SOCK_STREAM, RPC_NFS_PORT, &m, deadline, &results);
		uint32_t status = r < 0 ? 0 : codec_get_u32(&results);

		if (r != -EAGAIN && status != NFS_DELAY)
			return r < 0 ? r : results.failed ? -EBADMSG : (int)(status & INT_MAX);
		if (ha_time_reached(deadline, clock_boottime()))
			return -ETIMEDOUT;
		(void)poll(NULL, 0, RETRY_MS);
	}
}

static int check_nfsd(ha_time deadline, bool *ret_has_v3)
{
	int r;

	expire_own_authorization();
	r = get_attributes(3, deadline);
	*ret_has_v3 = r != -EPROTONOSUPPORT;
	if (!*ret_has_v3)
		r = get_attributes(4, deadline);
	if (r == -EACCES)
		return nfs_fail(r, "nfsd denies access; check " NFS_UNIT);
	if (r < 0)
		return nfs_fail(r, "request to nfsd on 127.0.0.1:2049 failed: %s", strerror(-r));
	/* With only NFSv4.1 and later, a request without a session gets no further than this. */
	if (r > 0 && r != NFS4_MINOR_VERSION_MISMATCH)
		return nfs_fail(-EIO, "a test request to nfsd failed with NFS error %d", r);
	return 0;
}

/* Returns the UDP port of a program on this node. */
static int find_port(uint32_t program, const char *name, ha_time deadline)
{
	struct rpc_message m = rpc_encode_port_query(make_xid(), AF_INET, program);
	struct codec results = {0};
	int r = call(SOCK_DGRAM, RPC_PORTMAPPER_PORT, &m, deadline, &results);

	if (r < 0)
		return nfs_fail(r, "request to rpcbind failed: %s", strerror(-r));
	r = rpc_decode_port(&results, AF_INET);
	return r > 0 ? r : nfs_fail(-ENOENT, "%s is not registered with rpcbind", name);
}

static int check_locking(ha_time deadline)
{
	struct rpc_message m = rpc_encode_status_ping(make_xid());
	struct codec results = {0};
	int r = find_port(RPC_PROGRAM_NLM, "lockd", deadline);

	if (r >= 0)
		r = find_port(RPC_PROGRAM_STATUS, "rpc.statd", deadline);
	if (r < 0)
		return r;
	r = call(SOCK_DGRAM, (uint16_t)r, &m, deadline, &results);
	return r < 0 ? nfs_fail(r, "request to rpc.statd failed: %s", strerror(-r)) : 0;
}

static int check_client_tracking(void)
{
	struct nfs_daemons found = nfs_daemons_find();

	if (!found.pid[NFS_CLD] || found.is_stopped[NFS_CLD])
		return nfs_fail(
			-ESRCH,
			"nfsdcld is not running, so NFSv4 clients cannot reclaim their state "
			"after a failover");
	if (!nfs_daemon_has_open(found.pid[NFS_CLD], NFS_CLD_PIPE))
		return nfs_fail(-ENOTCONN, "nfsd is not using nfsdcld for NFSv4 client tracking");
	return 0;
}

int nfs_load_export_entries(const struct nfs_server *server,
			    struct nfs_export_entries ret[static NFS_EXPORTS_MAX])
{
	_cleanup_free_ char *table = NULL;
	size_t n;
	int r = file_load(EXPORT_TABLE, TABLE_MAX, &table, &n, NULL);

	if (r < 0)
		return nfs_fail(r, "cannot read " EXPORT_TABLE ": %s", strerror(-r));
	for (size_t i = 0; i < server->n_exports; i++)
		ret[i] = nfs_export_count_entries(&server->exports[i], table);
	return 0;
}

int nfs_check_exports(const struct nfs_server *server)
{
	struct nfs_export_entries entries[NFS_EXPORTS_MAX] = {0};
	int r = nfs_load_export_entries(server, entries);

	for (size_t i = 0; r >= 0 && i < server->n_exports; i++)
		if (entries[i].own == 0)
			r = nfs_fail(-ENOENT, "%s is not exported%s", server->exports[i].path,
				     entries[i].foreign ? " with the configured options" : "");
	return r;
}

int nfs_check_server(const struct nfs_server *server, unsigned int timeout_s)
{
	ha_time deadline = ha_time_add(clock_boottime(), timeout_s * USEC_PER_SEC);
	bool has_v3 = false;
	int r = nfs_server_count_threads() == 0 ? nfs_fail(-ESRCH, "nfsd is not running") : 0;

	if (r >= 0)
		r = nfs_check_exports(server);
	if (r >= 0)
		r = check_client_tracking();
	if (r >= 0)
		r = check_nfsd(deadline, &has_v3);
	return r >= 0 && has_v3 ? check_locking(deadline) : r;
}

/* ---- the settings of a node ---- */

static bool is_unit_enabled(const char *unit)
{
	char pattern[PATH_MAX];
	glob_t links;
	bool found;

	(void)snprintf(pattern, sizeof pattern, "/etc/systemd/system/*.wants/%s", unit);
	found = glob(pattern, 0, NULL, &links) == 0;
	globfree(&links);
	return found;
}

static bool is_unit_masked(const char *unit)
{
	char path[PATH_MAX], target[PATH_MAX];

	(void)snprintf(path, sizeof path, "/etc/systemd/system/%s", unit);
	return realpath(path, target) && strcmp(target, "/dev/null") == 0;
}

static bool has_export_lines(const char *path)
{
	_cleanup_free_ char *text = NULL;
	char *rest, *line;
	size_t n;

	if (file_load(path, TABLE_MAX, &text, &n, NULL) < 0)
		return false;
	for (rest = text; (line = strsep(&rest, "\n"));)
		if (!strchr("#", line[strspn(line, " \t")]))
			return true;
	return false;
}

static void check_local_exports(void)
{
	glob_t files;

	(void)glob("/etc/exports{,.d/*.exports}", GLOB_BRACE, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		if (strcmp(files.gl_pathv[i], NFS_EXPORTS_FILE) != 0 &&
		    has_export_lines(files.gl_pathv[i]))
			printf("the exports in %s are served only while the group runs on this "
			       "node, and exportfs lets them replace the resource's options. Move "
			       "them to the resource's exports\n",
			       files.gl_pathv[i]);
	globfree(&files);
}

static void check_client_mounts(void)
{
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	const struct mntent *m;

	while (mounts && (m = getmntent(mounts)))
		if (strcmp(m->mnt_type, "nfs") == 0 && !hasmntopt(m, "nolock"))
			printf("this node mounts %s with NFSv3, which keeps lockd running, so "
			       "NFSv3 clients could not reclaim their locks here. Mount it with "
			       "NFSv4 or with the option nolock\n",
			       m->mnt_dir);
	if (mounts)
		(void)endmntent(mounts);
}

void nfs_check_node(void)
{
	if (access(NFS_NFSD_PROGRAM, X_OK) < 0) {
		printf("the NFS server is not installed on this node. Run: %s\n",
		       INSTALL_COMMAND("nfs-kernel-server", "nfs-utils"));
		return;
	}
	if (!is_unit_masked("nfs-server.service"))
		puts("nfs-server.service could start or stop the NFS server outside the "
		     "cluster's control. Run on each node: systemctl mask --now nfs-server");
	if (!is_unit_enabled(NFS_UNIT))
		puts("the NFS daemons are not started at boot, so a failover to this node takes "
		     "longer. Run on each node: systemctl enable --now holdfast-nfs");
	check_local_exports();
	check_client_mounts();
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The TLS tunnel for joining a cluster. It runs as an unprivileged process because it parses data
 * from unauthenticated hosts. It speaks the same TLS as the node proxy, with a key that both sides
 * derive from the join code. The process is started with exec() so that its memory never holds
 * other secrets, such as the cluster key.
 */
#include "lib/proxy/proxy.h"
#include "cli/setup/internal.h"
#include "lib/util/digest.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define NOBODY	  65534
#define PARAMS_FD 3 /* Descriptor from which the process reads its parameters. */
#define CODE_USED_WARNING                                                         \
	"If someone else used the code, they may have the cluster key: see 'man " \
	"holdfast-security'"

/* Parameters of the tunnel process. */
struct tunnel_params {
	uint8_t key[PROXY_SECRET_BYTES];
	bool is_client;
	struct sockaddr_storage to;
};

struct tunnel {
	struct relay relay; /* Must be first, because find_tunnel_psk() casts back to the tunnel. */
	struct tls_key key;
};

/*
 * Builds the TLS pre-shared key and its identity string. The identity is derived from the key by a
 * one-way function. The peer can thus detect a key mismatch without the key being revealed.
 */
static void make_tunnel_psk(const uint8_t key[PROXY_SECRET_BYTES], struct tls_key *ret)
{
	static const char *const labels[] = {"identity", NULL};
	uint8_t name[DIGEST_BYTES];
	char hex[17];

	digest_derive_key(key, labels, name);
	hex_encode(name, 8, hex);
	*ret = (struct tls_key){.unknown = "unknown"};
	(void)snprintf(ret->identity, sizeof ret->identity, "hfj1:%s", hex);
	memcpy(ret->bytes, key, sizeof ret->bytes);
}

static int find_tunnel_psk(struct relay *relay, const char *identity, size_t n,
			   uint8_t ret[PROXY_SECRET_BYTES])
{
	const struct tls_key *key = &((struct tunnel *)relay)->key;

	if (n != strlen(key->identity) || memcmp(identity, key->identity, n) != 0) {
		(void)snprintf(relay->errmsg, sizeof relay->errmsg, "wrong join code");
		return -ENOENT;
	}
	memcpy(ret, key->bytes, sizeof key->bytes);
	return 0;
}

/* ---- Connecting to the first machine ---- */

static int connect_to_first_machine(struct tunnel *tunnel, const struct sockaddr_storage *to)
{
	struct relay *relay = &tunnel->relay;
	char address[PROXY_ADDRESS_SIZE], *port;
	int r = relay_connect_tcp(relay, NULL, to);

	proxy_format_address(to, address);
	port = strrchr(address, ':');
	*port++ = '\0';
	if (r == -ECONNREFUSED)
		relay_send_error(
			relay, "unreachable",
			"'holdfast setup' is not listening at %s. A join code can be used only "
			"once, and expires after 10 minutes. " CODE_USED_WARNING,
			address);
	else if (r < 0)
		relay_send_error(
			relay, "unreachable",
			"%s cannot be reached on TCP port %s: %s. If the address is right, open "
			"that port and UDP port %d in the firewalls of both machines",
			address, port, relay->errmsg, SETUP_HEARTBEAT_PORT);
	if (r < 0)
		return r;
	r = tls_connect(relay, &tunnel->key);
	if (r == -EKEYREJECTED)
		relay_send_error(
			relay, "denied",
			"%s rejected this code: it was mistyped, already used, or is older than "
			"10 minutes. Use the code currently shown on that "
			"machine. " CODE_USED_WARNING,
			address);
	else if (r < 0)
		relay_send_error(
			relay, "denied",
			"%s rejected this machine: %s. Check that 'holdfast setup' or 'holdfast "
			"node add' is running there",
			address, relay->errmsg);
	return r;
}

/* ---- The tunnel process ---- */

static bool drop_privileges(void)
{
	return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && setgroups(0, NULL) == 0 &&
	       setresgid(NOBODY, NOBODY, NOBODY) == 0 && setresuid(NOBODY, NOBODY, NOBODY) == 0 &&
	       prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
}

static void handshake_and_forward(struct tunnel *tunnel, const struct sockaddr_storage *to)
{
	struct relay *relay = &tunnel->relay;
	int r = to ? connect_to_first_machine(tunnel, to) : tls_accept(relay, find_tunnel_psk);

	if (r >= 0)
		relay_forward_until_closed(relay);
	else if (!to)
		relay_send_error(relay, "denied", "%s", relay->errmsg);
	endpoint_close(&relay->remote);
}

int tunnel_main(void)
{
	struct conn_slot slot = {.kind = RELAY_DIAL};
	struct tunnel tunnel = {.relay = {.slot = &slot, .local.fd = STDIN_FILENO}};
	struct tunnel_params task;

	if (!drop_privileges() || file_read(PARAMS_FD, (char *)&task, sizeof task) != sizeof task ||
	    close(PARAMS_FD) < 0)
		return EXIT_FAILURE;
	tunnel.relay.remote.fd = task.is_client ? -1 : STDOUT_FILENO;
	make_tunnel_psk(task.key, &tunnel.key);
	explicit_bzero(task.key, sizeof task.key);
	handshake_and_forward(&tunnel, task.is_client ? &task.to : NULL);
	return EXIT_SUCCESS;
}

/*
 * Executes the tunnel process in a forked child. Apart from standard error, only the two sockets
 * and the parameter file stay open.
 */
static _Noreturn void exec_tunnel_process(int local, int tcp, int task)
{
	char *argv[] = {(char *)"holdfast-setup", (char *)"tunnel", NULL};

	if (dup2(local, STDIN_FILENO) >= 0 && dup2(tcp < 0 ? local : tcp, STDOUT_FILENO) >= 0 &&
	    (task == PARAMS_FD ? fcntl(task, F_SETFD, 0) : dup2(task, PARAMS_FD)) >= 0 &&
	    close_range(PARAMS_FD + 1, ~0U, 0) >= 0)
		(void)execv("/proc/self/exe", argv);
	_exit(1);
}

int tunnel_spawn(int tcp, const struct sockaddr_storage *to, const uint8_t key[PROXY_SECRET_BYTES],
		 pid_t *ret_pid)
{
	_cleanup_close_ int ours = -1, theirs = -1, params_fd = -1;
	struct tunnel_params task = {.is_client = to};
	int pair[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	ours = pair[0];
	theirs = pair[1];
	memcpy(task.key, key, sizeof task.key);
	if (to)
		task.to = *to;
	params_fd = file_create_memfd("holdfast-tunnel", &task, sizeof task);
	explicit_bzero(&task, sizeof task);
	if (params_fd < 0)
		return params_fd;
	(void)fflush(NULL);
	pid = fork();
	if (pid == 0)
		exec_tunnel_process(theirs, tcp, params_fd);
	if (pid < 0)
		return -errno;
	*ret_pid = pid;
	return TAKE_FD(ours);
}

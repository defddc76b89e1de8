/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What strangers send is read by a process that is nobody and may do nothing. It speaks TLS as the
 * channel between agents does, with a key that both sides make of the code. It is executed anew, so
 * that its memory never had anything else that this program knows, such as the key of a cluster.
 */
#include "ctl/channel/internal.h"
#include "setup/internal.h"
#include "util/digest.h"
#include "util/file.h"
#include "util/hex.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define NOBODY 65534
#define TASK   3 /* its descriptor */
#define USED                                                                                \
	"If it was used, and not by you, a stranger may have the key of the cluster: 'man " \
	"holdfast-security' says what to do"

/* What the process gets to know. */
struct task {
	uint8_t key[CHANNEL_SECRET_BYTES];
	bool dials;
	struct sockaddr_storage to;
};

struct tunnel {
	struct relay relay; /* the first, for find_key() */
	struct tls_key key;
};

/* The name of a key tells nothing of it, but that one is another. */
static void make_key(const uint8_t key[CHANNEL_SECRET_BYTES], struct tls_key *ret)
{
	static const char *const words[] = {"identity", NULL};
	uint8_t name[DIGEST_BYTES];
	char hex[17];

	digest_expand(key, words, name);
	hex_write(name, 8, hex);
	*ret = (struct tls_key){.unknown = "unknown"};
	(void)snprintf(ret->identity, sizeof ret->identity, "hfj1:%s", hex);
	memcpy(ret->bytes, key, sizeof ret->bytes);
}

static int find_key(struct relay *relay, const char *identity, size_t n,
		    uint8_t ret[CHANNEL_SECRET_BYTES])
{
	const struct tls_key *key = &((struct tunnel *)relay)->key;

	if (n != strlen(key->identity) || memcmp(identity, key->identity, n) != 0) {
		(void)snprintf(relay->why, sizeof relay->why, "it has another code");
		return -ENOENT;
	}
	memcpy(ret, key->bytes, sizeof key->bytes);
	return 0;
}

/* ---- to the first machine ---- */

static int connect_first(struct tunnel *tunnel, const struct sockaddr_storage *to)
{
	struct relay *relay = &tunnel->relay;
	char address[CHANNEL_ADDRESS_SIZE], *port;
	int r = relay_connect(relay, NULL, to);

	channel_address_text(to, address);
	port = strrchr(address, ':');
	*port++ = '\0';
	if (r == -ECONNREFUSED)
		relay_refuse(relay, "unreachable",
			     "nobody waits for other nodes at %s: a code is valid once, and for 10 "
			     "minutes. " USED,
			     address);
	else if (r < 0)
		relay_refuse(
			relay, "unreachable",
			"%s cannot be reached on TCP port %s: %s. If the address is right, let "
			"that port and UDP port %d pass through the firewalls of both machines",
			address, port, relay->why, SETUP_HEARTBEATS);
	if (r < 0)
		return r;
	r = tls_connect(relay, &tunnel->key);
	if (r == -EKEYREJECTED)
		relay_refuse(relay, "denied",
			     "%s does not know this code: it was mistyped, used, or is older than "
			     "10 minutes. Use the one that is shown there now. " USED,
			     address);
	else if (r < 0)
		relay_refuse(relay, "denied",
			     "%s does not let this machine in: %s. If it is in a cluster already, "
			     "no 'holdfast setup' waits there",
			     address, relay->why);
	return r;
}

/* ---- the process ---- */

static bool give_up_rights(void)
{
	return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && setgroups(0, NULL) == 0 &&
	       setresgid(NOBODY, NOBODY, NOBODY) == 0 && setresuid(NOBODY, NOBODY, NOBODY) == 0 &&
	       prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
}

static void carry(struct tunnel *tunnel, const struct sockaddr_storage *to)
{
	struct relay *relay = &tunnel->relay;
	int r = to ? connect_first(tunnel, to) : tls_accept(relay, find_key);

	if (r >= 0)
		relay_carry(relay);
	else if (!to)
		relay_refuse(relay, "denied", "%s", relay->why);
	end_close(&relay->far);
}

int tunnel_main(void)
{
	struct place place = {.kind = RELAY_DIAL};
	struct tunnel tunnel = {.relay = {.place = &place, .near.fd = STDIN_FILENO}};
	struct task task;

	if (!give_up_rights() || file_read(TASK, (char *)&task, sizeof task) != sizeof task ||
	    close(TASK) < 0)
		return EXIT_FAILURE;
	tunnel.relay.far.fd = task.dials ? -1 : STDOUT_FILENO;
	make_key(task.key, &tunnel.key);
	explicit_bzero(task.key, sizeof task.key);
	carry(&tunnel, task.dials ? &task.to : NULL);
	return EXIT_SUCCESS;
}

/* Of what the other one has open it keeps two ends, and its task. */
static _Noreturn void run(int near, int tcp, int task)
{
	char *argv[] = {(char *)"holdfast-setup", (char *)"tunnel", NULL};

	if (dup2(near, STDIN_FILENO) >= 0 && dup2(tcp < 0 ? near : tcp, STDOUT_FILENO) >= 0 &&
	    (task == TASK ? fcntl(task, F_SETFD, 0) : dup2(task, TASK)) >= 0 &&
	    close_range(TASK + 1, ~0U, 0) >= 0)
		(void)execv("/proc/self/exe", argv);
	_exit(1);
}

int tunnel_open(int tcp, const struct sockaddr_storage *to, const uint8_t key[CHANNEL_SECRET_BYTES],
		pid_t *ret_pid)
{
	_cleanup_close_ int ours = -1, theirs = -1, about = -1;
	struct task task = {.dials = to};
	int pair[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	ours = pair[0];
	theirs = pair[1];
	memcpy(task.key, key, sizeof task.key);
	if (to)
		task.to = *to;
	about = file_in_memory("holdfast-tunnel", &task, sizeof task);
	explicit_bzero(&task, sizeof task);
	if (about < 0)
		return about;
	(void)fflush(NULL);
	pid = fork();
	if (pid == 0)
		run(theirs, tcp, about);
	if (pid < 0)
		return -errno;
	*ret_pid = pid;
	return TAKE_FD(ours);
}

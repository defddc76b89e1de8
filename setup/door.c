/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How a machine that is to be a node is invited, spoken to and sent away. */
#include "setup/internal.h"

#include "ctl/internal.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/port.h"
#include "util/why.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* Anybody may knock, also such who only want to keep others out: each is spoken to by a process of
 * its own, and the oldest of too many gives way. */

#define KNOCKS_MAX 16
#define ANSWER_US  (USEC_PER_SEC)

struct knock {
	int fd; /* -1: none */
	pid_t pid;
	char there[INET6_ADDRSTRLEN], here[INET6_ADDRSTRLEN];
};

struct lobby {
	const uint8_t *key;
	int door;
	unsigned int n; /* ever */
	struct knock knock[KNOCKS_MAX];
	struct log_ratelimit strangers;
};

/* ---- the port ---- */

static int open_door(int family, uint16_t port, int *ret)
{
	_cleanup_close_ int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_storage any = {.ss_family = (sa_family_t)family};
	const int on = 1, off = 0;

	address_set_port(&any, port);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
	    (family == AF_INET6 &&
	     setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) < 0) ||
	    bind(fd, (const struct sockaddr *)&any, address_size(&any)) < 0 ||
	    listen(fd, KNOCKS_MAX) < 0)
		return -errno;
	*ret = TAKE_FD(fd);
	return 0;
}

static int open_lobby(struct lobby *lobby, uint16_t port, char why[SETUP_WHY])
{
	struct sockaddr_storage any = {.ss_family = AF_INET};
	char who[PORT_TEXT_SIZE] = "another program";
	struct port_holder holder;
	int r = open_door(AF_INET6, port, &lobby->door);

	if (r == -EAFNOSUPPORT || r == -EADDRNOTAVAIL)
		r = open_door(AF_INET, port, &lobby->door);
	if (r >= 0)
		return 0;
	address_set_port(&any, port);
	if (r == -EADDRINUSE && port_find_holder(true, &any, &holder) >= 0)
		port_describe(&holder, who);
	return say_why(why, SETUP_WHY, r,
		       r == -EADDRINUSE ? "TCP port %d is in use by %s. End it, and run this again"
					: "cannot listen on TCP port %d, which %s may hold",
		       port, who);
}

/* ---- who knocks ---- */

static void end_knock(struct knock *knock)
{
	if (knock->fd < 0)
		return;
	(void)kill(knock->pid, SIGKILL);
	(void)waitpid(knock->pid, NULL, 0);
	cleanup_closep(&knock->fd);
	knock->fd = -1;
}

static void let_in(struct lobby *lobby)
{
	struct knock *knock = &lobby->knock[lobby->n % KNOCKS_MAX];
	struct sockaddr_storage there = {0}, here = {0};
	socklen_t n = sizeof there, m = sizeof here;
	_cleanup_close_ int tcp =
		accept4(lobby->door, (struct sockaddr *)&there, &n, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (tcp < 0 || getsockname(tcp, (struct sockaddr *)&here, &m) < 0)
		return;
	end_knock(knock);
	address_text_unmapped(&there, knock->there);
	address_text_unmapped(&here, knock->here);
	knock->fd = tunnel_open(tcp, NULL, lobby->key, &knock->pid);
	lobby->n++;
}

/* 1: this one has the key. */
static int hear(struct lobby *lobby, struct knock *knock, struct visitor *ret)
{
	char error[CTL_HOST_ERROR_SIZE] = "";
	unsigned int suppressed;

	if (ctl_client_take(TAKE_FD(knock->fd), ANSWER_US, error, &ret->client) >= 0) {
		memcpy(ret->there, knock->there, sizeof ret->there);
		memcpy(ret->here, knock->here, sizeof ret->here);
		return 1;
	}
	(void)waitpid(knock->pid, NULL, 0);
	if (log_ratelimit(&lobby->strangers, clock_boot().us, &suppressed))
		log_warning("%s was not let in: %s", knock->there,
			    *error ? error : "it closed the connection");
	return 0;
}

/* 1: `ret` has come. */
static int serve(struct lobby *lobby, ha_time until, struct visitor *ret)
{
	struct pollfd p[KNOCKS_MAX + 1];

	for (size_t i = 0; i < KNOCKS_MAX; i++)
		p[i] = (struct pollfd){.fd = lobby->knock[i].fd, .events = POLLIN};
	p[KNOCKS_MAX] = (struct pollfd){.fd = lobby->door, .events = POLLIN};
	if (poll(p, KNOCKS_MAX + 1, ha_time_poll_ms(until, clock_boot())) <= 0)
		return 0;
	for (size_t i = 0; i < KNOCKS_MAX; i++)
		if (p[i].revents && hear(lobby, &lobby->knock[i], ret))
			return 1;
	if (p[KNOCKS_MAX].revents)
		let_in(lobby);
	return 0;
}

/* The first who has the key. -ETIMEDOUT: nobody came; -errno: and why. */
static int lobby_wait(uint16_t port, const uint8_t key[CHANNEL_SECRET_BYTES], struct visitor *ret,
		      char why[SETUP_WHY])
{
	ha_time until = ha_time_add(clock_boot(), SETUP_CODE_US);
	struct lobby lobby = {.key = key, .door = -1};
	int r;

	for (size_t i = 0; i < KNOCKS_MAX; i++)
		lobby.knock[i].fd = -1;
	r = open_lobby(&lobby, port, why);
	while (r == 0 && !ha_time_reached(until, clock_boot()))
		r = serve(&lobby, until, ret);
	cleanup_closep(&lobby.door);
	for (size_t i = 0; i < KNOCKS_MAX; i++)
		end_knock(&lobby.knock[i]);
	if (r == 0)
		return say_why(
			why, SETUP_WHY, -ETIMEDOUT,
			"no node has joined within 10 minutes. Nothing was changed. For a new "
			"code run this again");
	return r < 0 ? r : 0;
}

/* ---- who is let in ---- */

#define CALL_US	 (30 * USEC_PER_SEC)
#define START_US (120 * USEC_PER_SEC)

int door_invite(const char *who, const char *address, uint16_t port, struct visitor *ret,
		char why[SETUP_WHY])
{
	uint8_t key[CHANNEL_SECRET_BYTES];
	char code[CODE_SIZE], suffix[8] = "";
	uint64_t random;
	int r;

	if (getrandom(&random, sizeof random, 0) != sizeof random)
		return say_why(why, SETUP_WHY, -EIO, "the system has no random numbers");
	code_write(random, code);
	code_key(code, key);
	if (port != SETUP_PORT)
		(void)snprintf(suffix, sizeof suffix, "/%u", port);
	(void)printf("\nOn %s, run this as root within 10 minutes:\n\n    holdfast join %s%s\n\n"
		     "It asks for this code: %s\n\n",
		     who, address, suffix, code);
	explicit_bzero(code, sizeof code);
	(void)fflush(stdout);
	r = lobby_wait(port, key, ret, why);
	explicit_bzero(key, sizeof key);
	return r;
}

int door_failed(const struct ctl_client *client, const char *name, int r, char why[SETUP_WHY])
{
	const char *text = NULL;

	if (r == -EREMOTEIO)
		text = json_string_value(
			json_object_get(ctl_client_error_parameters(client), "why"));
	return say_why(why, SETUP_WHY, r, "%s: %.500s", name,
		       text		 ? text
		       : r == -ETIMEDOUT ? "no answer in time"
					 : "the connection has ended");
}

int door_call(struct ctl_client *client, const char *method, json_t *parameters, json_t **ret)
{
	/* Before it describes itself a person there may have questions to answer. */
	uint64_t limit_us = strcmp(method, SETUP_INTERFACE "Describe") == 0 ? SETUP_CODE_US
			    : strcmp(method, SETUP_INTERFACE "Start") == 0  ? START_US
									    : CALL_US;

	return ctl_client_call(client, method, parameters, limit_us, ret);
}

void door_turn_away(struct ctl_client *client, const char *why)
{
	json_t *reply = NULL;

	(void)!ctl_client_call(client, SETUP_INTERFACE "Refuse", json_pack("{s:s}", "why", why),
			       USEC_PER_SEC, &reply); /* best effort: it sees the end, too */
	json_decref(reply);
}

static int check_machine(const struct machine *machine, const struct machine *self,
			 const char *version, char why[SETUP_WHY])
{
	if (machine_has(self, machine->there))
		return say_why(why, SETUP_WHY, -EINVAL,
			       "this is the machine that waits for others. Run 'holdfast join' on "
			       "another one");
	if (!version || strcmp(version, HOLDFAST_VERSION) != 0)
		return say_why(why, SETUP_WHY, -EINVAL,
			       "%s has version %.32s of Holdfast, %s has " HOLDFAST_VERSION
			       ". Install the same version on both",
			       machine->name, version ? version : "?", self->name);
	if (!machine_has(machine, machine->there))
		return say_why(why, SETUP_WHY, -EINVAL,
			       "%s comes from %s, which is none of its addresses. The nodes must "
			       "reach each other without address translation (NAT)",
			       machine->name, machine->there);
	return 0;
}

int door_describe(const struct visitor *visitor, json_t *about, const struct machine *self,
		  struct machine *ret, char why[SETUP_WHY])
{
	json_auto_t *reply = NULL;
	int r = door_call(visitor->client, SETUP_INTERFACE "Describe", about, &reply);

	if (r < 0)
		return door_failed(visitor->client, visitor->there, r, why);
	if (machine_parse(json_object_get(reply, "machine"), ret) < 0)
		return say_why(why, SETUP_WHY, -EBADMSG, "%s: it has another version of Holdfast",
			       visitor->there);
	memcpy(ret->there, visitor->there, sizeof ret->there);
	memcpy(ret->here, visitor->here, sizeof ret->here);
	ret->ahead_us = us_between((int64_t)clock_wall_us(),
				   json_integer_value(json_object_get(reply, "now_us")));
	return check_machine(ret, self, json_string_value(json_object_get(reply, "version")), why);
}

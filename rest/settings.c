/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "rest/settings.h"

#include "include/config_key.h"
#include "util/address.h"
#include "util/log.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <netinet/in.h>
#include <pwd.h>
#include <string.h>
#include <sys/socket.h>
#include <sysexits.h>

/* ---- the socket that clients connect to ---- */

#define BACKLOG 256

char *listen_name(const struct rest_config *config, uint32_t port, char buf[LISTEN_NAME_SIZE])
{
	bool v6 = strchr(config->address, ':') != NULL;

	(void)snprintf(buf, LISTEN_NAME_SIZE, "%s%s%s:%u", v6 ? "[" : "", config->address,
		       v6 ? "]" : "", port);
	return buf;
}

static struct sockaddr_storage place_of(const char *address, uint32_t port)
{
	struct sockaddr_storage place;

	(void)!address_parse(address, &place); /* the settings are checked */
	address_set_port(&place, (uint16_t)port);
	return place;
}

static int set(int fd, int level, int option, int value)
{
	return setsockopt(fd, level, option, &value, sizeof value) < 0 ? -errno : 0;
}

static int try_bind(int fd, const struct sockaddr_storage *place)
{
	return bind(fd, (const struct sockaddr *)place, address_size(place)) < 0 ? -errno : 0;
}

/* A floating IP is of this server today and of another one tomorrow. */
static int bind_to(int fd, const struct sockaddr_storage *place, const char *name)
{
	int r = try_bind(fd, place);

	if (r != -EADDRNOTAVAIL)
		return r;
	r = set(fd, IPPROTO_IP, IP_FREEBIND, 1);
	if (r >= 0)
		r = try_bind(fd, place);
	if (r >= 0)
		log_warning("no interface has the address of %s. Serving it as soon as one has",
			    name);
	return r;
}

static int open_place(const struct sockaddr_storage *place, int old, const char *name, int *ret)
{
	_cleanup_close_ int fd =
		socket(place->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int r;

	if (fd < 0)
		return -errno;
	r = set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
	if (r >= 0 && place->ss_family == AF_INET6)
		r = set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
	if (r >= 0)
		r = bind_to(fd, place, name);
	/* Sockets that share a port by this option must both have it: nobody else gets in between,
	 * as they lose it again. */
	if (r == -EADDRINUSE && old >= 0 && set(old, SOL_SOCKET, SO_REUSEPORT, 1) >= 0) {
		r = set(fd, SOL_SOCKET, SO_REUSEPORT, 1);
		if (r >= 0)
			r = bind_to(fd, place, name);
	}
	if (r >= 0 && listen(fd, BACKLOG) < 0)
		r = -errno;
	if (old >= 0)
		(void)set(old, SOL_SOCKET, SO_REUSEPORT, 0);
	(void)set(fd, SOL_SOCKET, SO_REUSEPORT, 0);
	if (r >= 0)
		*ret = TAKE_FD(fd);
	return r;
}

/*
 * *ret: listens on this port of the address of `config`, non-blocking. `old`: a socket of ours, or
 * -1, which may still listen on the same port of other addresses. -EADDRINUSE, -errno, logged.
 */
static int listen_open(const struct rest_config *config, uint32_t port, int old, int *ret)
{
	struct sockaddr_storage place = place_of(config->address, port);
	char name[LISTEN_NAME_SIZE];
	int r = open_place(&place, old, listen_name(config, port, name), ret);

	if (r == -EAFNOSUPPORT && strcmp(config->address, "::") == 0) { /* a kernel without IPv6 */
		place = place_of("0.0.0.0", port);
		r = open_place(&place, old, name, ret);
	}
	if (r == -EADDRINUSE)
		log_err("another program listens on port %u of %s already", port, config->address);
	else if (r < 0)
		log_err("cannot listen on %s: %s", name, strerror(-r));
	return r;
}

/* ---- all that a gateway is made of ---- */

int settings_exit_code(int r)
{
	static const struct {
		int r, code;
	} codes[] = {
		{-EBADMSG, EX_DATAERR},	    {-ENOENT, EX_NOINPUT}, {-ESRCH, EX_NOUSER},
		{-EACCES, EX_NOPERM},	    {-EPERM, EX_NOPERM},   {-EINVAL, EX_CONFIG},
		{-EADDRINUSE, EX_TEMPFAIL},
	};

	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
		if (r == codes[i].r)
			return codes[i].code;
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

struct settings *settings_free(struct settings *settings)
{
	if (!settings)
		return NULL;
	(void)rest_config_free(settings->config);
	certificate_done(&settings->certificate);
	for (size_t i = 0; i < REST_PORTS; i++)
		if (settings->listen_fd[i] >= 0)
			(void)close(settings->listen_fd[i]);
	free(settings->groups);
	free(settings);
	return NULL;
}

static void settings_freep(struct settings **settings)
{
	(void)settings_free(*settings);
}

static int read_config(const char *path, struct rest_config **ret)
{
	struct config_report report = {0};
	int r = rest_config_read(path, &report, ret);

	config_report_log(&report, path);
	return r;
}

static int read_groups(struct settings *s, const char *user)
{
	int n = 32;

	for (;;) {
		gid_t *groups = reallocarray(s->groups, (size_t)n, sizeof *groups);
		int max = n;

		if (!groups)
			return -ENOMEM;
		s->groups = groups;
		if (getgrouplist(user, s->gid, groups, &n) >= 0) {
			s->n_groups = n;
			return 0;
		}
		if (n <= max || n > NGROUPS_MAX)
			return -E2BIG;
	}
}

static int find_user(struct settings *s)
{
	const char *user = s->config->user;
	const struct passwd *account;

	errno = 0;
	account = getpwnam(user);
	if (!account) {
		log_err("there is no user \"%s\", as whom the gateway is to run%s%s: "
			"'systemd-sysusers holdfast.conf' makes those of the package",
			user, errno ? ": " : "", errno ? strerror(errno) : "");
		return -ESRCH;
	}
	if (account->pw_uid == 0) {
		log_err("user = \"%s\": the gateway must not run as root", user);
		return -EINVAL;
	}
	s->uid = account->pw_uid;
	s->gid = account->pw_gid;
	return read_groups(s, user);
}

/* A name that nobody has gives nobody a right, and no reply says why. */
static void warn_of_groups(const char *key, char *const *names)
{
	for (; names && *names; names++)
		if (!getgrnam(*names))
			log_warning("%s: there is no group \"%s\" on this node", key, *names);
}

static void warn_of_all_groups(const struct rest_config *config)
{
	warn_of_groups("read_groups", config->read_groups);
	warn_of_groups("operate_groups", config->operate_groups);
}

/* A shared socket refuses nobody while one gateway follows another. */
static int open_listener(struct settings *s, const struct settings *old, uint32_t port, int *ret)
{
	int ours = -1; /* that listens on this port */

	for (size_t i = 0; old && i < REST_PORTS; i++)
		if (rest_config_port(old->config, i) == port)
			ours = old->listen_fd[i];
	if (ours < 0 || strcmp(s->config->address, old->config->address) != 0)
		return listen_open(s->config, port, ours, ret);
	*ret = fcntl(ours, F_DUPFD_CLOEXEC, 3);
	return *ret < 0 ? -errno : 0;
}

static int open_listeners(struct settings *s, const struct settings *old)
{
	int r = 0;

	for (size_t i = 0; r >= 0 && i < REST_PORTS; i++) {
		uint32_t port = rest_config_port(s->config, i);

		if (port > 0)
			r = open_listener(s, old, port, &s->listen_fd[i]);
	}
	return r;
}

int settings_load(const char *path, const struct settings *old, struct settings **ret)
{
	_cleanup_(settings_freep) struct settings *s = calloc(1, sizeof *s);
	int r;

	if (!s)
		return -ENOMEM;
	memset(s->listen_fd, -1, sizeof s->listen_fd);
	r = read_config(path, &s->config);
	assert(r < 0 || s->config);
	if (r >= 0)
		r = find_user(s);
	if (r >= 0)
		r = certificate_load(s->config, &s->certificate);
	if (r >= 0)
		r = open_listeners(s, old);
	if (r >= 0)
		r = seal_key(s->config->cluster_key, s->seal_key);
	if (r < 0)
		return r;
	warn_of_all_groups(s->config);
	*ret = TAKE_PTR(s);
	return 0;
}

int settings_check(struct rest_config *config)
{
	struct settings s = {.config = config};
	int r = find_user(&s);

	free(s.groups);
	if (r >= 0)
		r = certificate_check(config);
	warn_of_all_groups(config);
	return r;
}

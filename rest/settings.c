/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loads everything that the API server needs to start. */
#include "rest/settings.h"

#include "include/config_key.h"
#include "lib/util/address.h"
#include "lib/util/log.h"
#include "rest/issuer.h"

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

/* ---- The listening socket ---- */

#define BACKLOG 256

char *settings_format_endpoint(const struct rest_config *config, uint32_t port,
			       char buf[LISTEN_NAME_SIZE])
{
	bool v6 = strchr(config->address, ':') != NULL;

	(void)snprintf(buf, LISTEN_NAME_SIZE, "%s%s%s:%u", v6 ? "[" : "", config->address,
		       v6 ? "]" : "", port);
	return buf;
}

static struct sockaddr_storage make_socket_address(const char *address, uint32_t port)
{
	struct sockaddr_storage endpoint;

	(void)!address_parse(address, &endpoint); /* The address has already been validated. */
	address_set_port(&endpoint, (uint16_t)port);
	return endpoint;
}

static int set_int_sockopt(int fd, int level, int option, int value)
{
	return setsockopt(fd, level, option, &value, sizeof value) < 0 ? -errno : 0;
}

static int try_bind(int fd, const struct sockaddr_storage *endpoint)
{
	return bind(fd, (const struct sockaddr *)endpoint, address_size(endpoint)) < 0 ? -errno : 0;
}

/*
 * Binds the socket, using IP_FREEBIND if no local interface has the address. The address may be a
 * floating IP that is currently on another node.
 */
static int bind_with_freebind(int fd, const struct sockaddr_storage *endpoint, const char *name)
{
	int r = try_bind(fd, endpoint);

	if (r != -EADDRNOTAVAIL)
		return r;
	r = set_int_sockopt(fd, IPPROTO_IP, IP_FREEBIND, 1);
	if (r >= 0)
		r = try_bind(fd, endpoint);
	if (r >= 0)
		log_warning("cannot accept connections on %s until this IP address is "
			    "assigned to an interface",
			    name);
	return r;
}

static int create_listen_socket(const struct sockaddr_storage *endpoint, int old, const char *name,
				int *ret)
{
	_cleanup_close_ int fd =
		socket(endpoint->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int r;

	if (fd < 0)
		return -errno;
	r = set_int_sockopt(fd, SOL_SOCKET, SO_REUSEADDR, 1);
	if (r >= 0 && endpoint->ss_family == AF_INET6)
		r = set_int_sockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
	if (r >= 0)
		r = bind_with_freebind(fd, endpoint, name);
	/*
	 * If our old socket still occupies the port, both sockets need SO_REUSEPORT to share it.
	 * The option is cleared again afterwards, so that no other process can bind to the port.
	 */
	if (r == -EADDRINUSE && old >= 0 &&
	    set_int_sockopt(old, SOL_SOCKET, SO_REUSEPORT, 1) >= 0) {
		r = set_int_sockopt(fd, SOL_SOCKET, SO_REUSEPORT, 1);
		if (r >= 0)
			r = bind_with_freebind(fd, endpoint, name);
	}
	if (r >= 0 && listen(fd, BACKLOG) < 0)
		r = -errno;
	if (old >= 0)
		(void)set_int_sockopt(old, SOL_SOCKET, SO_REUSEPORT, 0);
	(void)set_int_sockopt(fd, SOL_SOCKET, SO_REUSEPORT, 0);
	if (r >= 0)
		*ret = TAKE_FD(fd);
	return r;
}

/*
 * Opens a non-blocking listener on the configured address and this port. `old` is our previous
 * socket, which may still listen on the same port of another address, or -1. Errors such as
 * -EADDRINUSE are logged.
 */
static int listen_on_port(const struct rest_config *config, uint32_t port, int old, int *ret)
{
	struct sockaddr_storage endpoint = make_socket_address(config->address, port);
	char name[LISTEN_NAME_SIZE];
	int r = create_listen_socket(&endpoint, old, settings_format_endpoint(config, port, name),
				     ret);

	/* Fall back to IPv4 if the kernel has no IPv6 support. */
	if (r == -EAFNOSUPPORT && strcmp(config->address, "::") == 0) {
		endpoint = make_socket_address("0.0.0.0", port);
		r = create_listen_socket(&endpoint, old, name, ret);
	}
	if (r == -EADDRINUSE)
		log_err("another program is already listening on port %u of %s", port,
			config->address);
	else if (r < 0)
		log_err("cannot listen on %s: %s", name, strerror(-r));
	return r;
}

/* ---- Loading the settings ---- */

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
	certificate_cleanup(&settings->certificate);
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

/* An edit of the file takes effect only when the administrator reloads the server. */
static int copy_config(const struct rest_config *config, struct rest_config **ret)
{
	_cleanup_free_ char *text = rest_config_format(config);
	struct config_report report = {0};

	return text ? rest_config_parse(text, REST_CONFIG_PATH, &report, ret) : -ENOMEM;
}

static int load_user_groups(struct settings *s, const char *user)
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

static int resolve_gateway_user(struct settings *s)
{
	const char *user = s->config->user;
	const struct passwd *account;

	errno = 0;
	account = getpwnam(user);
	if (!account) {
		log_err("the API server's user \"%s\" does not exist%s%s: run 'systemd-sysusers "
			"holdfast.conf' to create the default users",
			user, errno ? ": " : "", errno ? strerror(errno) : "");
		return -ESRCH;
	}
	if (account->pw_uid == 0) {
		log_err("user = \"%s\": the API server must not run as root", user);
		return -EINVAL;
	}
	s->uid = account->pw_uid;
	s->gid = account->pw_gid;
	return load_user_groups(s, user);
}

/*
 * Warns about configured Unix groups that do not exist. Such a group grants no access, and the
 * error that clients get would not reveal the cause.
 */
static void warn_about_missing_groups(const char *key, char *const *names)
{
	for (; names && *names; names++)
		if (!getgrnam(*names))
			log_warning("%s: there is no group \"%s\" on this node", key, *names);
}

static void check_access_groups_exist(const struct rest_config *config)
{
	warn_about_missing_groups("read_groups", config->read_groups);
	warn_about_missing_groups("operate_groups", config->operate_groups);
	warn_about_missing_groups("configure_groups", config->configure_groups);
}

/*
 * Duplicates the old settings' listening socket if the address and port are unchanged, and
 * otherwise opens a new one. Sharing the socket ensures that no connection is refused while one
 * gateway replaces another.
 */
static int open_or_share_listener(struct settings *s, const struct settings *old, uint32_t port,
				  int *ret)
{
	int ours = -1; /* Our existing socket on this port, if any. */

	for (size_t i = 0; old && i < REST_PORTS; i++)
		if (rest_config_get_port(old->config, i) == port)
			ours = old->listen_fd[i];
	if (ours < 0 || strcmp(s->config->address, old->config->address) != 0)
		return listen_on_port(s->config, port, ours, ret);
	*ret = fcntl(ours, F_DUPFD_CLOEXEC, 3);
	return *ret < 0 ? -errno : 0;
}

static int open_listeners(struct settings *s, const struct settings *old)
{
	int r = 0;

	for (size_t i = 0; r >= 0 && i < REST_PORTS; i++) {
		uint32_t port = rest_config_get_port(s->config, i);

		if (port > 0)
			r = open_or_share_listener(s, old, port, &s->listen_fd[i]);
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
	assert(path || old);
	r = path ? read_config(path, &s->config) : copy_config(old->config, &s->config);
	assert(r < 0 || s->config);
	if (r >= 0)
		r = resolve_gateway_user(s);
	if (r >= 0 && path)
		s->is_certificate_incomplete = issuer_update_certificate(s->config).incomplete;
	if (r >= 0)
		r = certificate_load(s->config, &s->certificate);
	if (r >= 0)
		r = open_listeners(s, old);
	if (r >= 0 && path)
		r = token_derive_key(s->config->cluster_key, s->token_key);
	if (r < 0)
		return r;
	if (!path)
		memcpy(s->token_key, old->token_key, TOKEN_KEY_SIZE);
	check_access_groups_exist(s->config);
	*ret = TAKE_PTR(s);
	return 0;
}

int settings_check(struct rest_config *config)
{
	struct settings s = {.config = config};
	int r = resolve_gateway_user(&s);

	free(s.groups);
	if (r >= 0)
		r = certificate_check(config);
	check_access_groups_exist(config);
	return r;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The privileged parent process of the API server. It supervises the unprivileged child that serves
 * HTTP (the "gateway" process), and checks passwords with PAM on the child's behalf.
 */
#include "rest/settings.h"

#include "include/proc.h"
#include "rest/privsep_internal.h"
#include "rest/issuer.h"
#include "rest/login.h"
#include "lib/util/address.h"
#include "lib/util/backoff.h"
#include "lib/util/capability.h"
#include "lib/util/clock.h"
#include "lib/util/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <grp.h>
#include <libgen.h>
#include <linux/capability.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <systemd/sd-daemon.h>

/* ---- Common setup of child processes ---- */

static int redirect_stdio_to_null(void)
{
	_cleanup_close_ int fd = open("/dev/null", O_RDWR | O_CLOEXEC);

	if (fd < 0 || dup2(fd, STDIN_FILENO) < 0 || dup2(fd, STDOUT_FILENO) < 0)
		return -errno;
	return 0;
}

/* Sets the priority, standard streams and environment. Returns 0 or -errno. */
static int init_child_process(int niceness)
{
	(void)setpriority(PRIO_PROCESS, 0, niceness);
	(void)unsetenv("NOTIFY_SOCKET"); /* Only the parent reports to the service manager. */
	return redirect_stdio_to_null();
}

/* ---- Dropping privileges ---- */

/*
 * Verifies that the process has lost its privileges: it cannot regain root, has the configured user
 * and group, and holds no capabilities.
 */
static int verify_privileges_dropped(const struct settings *s)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct has[_LINUX_CAPABILITY_U32S_3] = {0};
	uid_t uid[3];
	gid_t gid[3];

	if (setresuid(0, 0, 0) >= 0 || setresgid(0, 0, 0) >= 0 || setgroups(0, NULL) >= 0)
		return -ENOTRECOVERABLE;
	if (getresuid(&uid[0], &uid[1], &uid[2]) < 0 || getresgid(&gid[0], &gid[1], &gid[2]) < 0 ||
	    syscall(SYS_capget, &header, has) < 0)
		return -errno;
	for (int i = 0; i < 3; i++)
		if (uid[i] != s->uid || gid[i] != s->gid)
			return -ENOTRECOVERABLE;
	for (int i = 0; i < _LINUX_CAPABILITY_U32S_3; i++)
		if (has[i].effective || has[i].permitted || has[i].inheritable)
			return -ENOTRECOVERABLE;
	return 0;
}

/*
 * Drops root and all capabilities irreversibly. If this returns -errno, the process may still be
 * privileged.
 */
static int drop_privileges(pid_t parent, const struct settings *s)
{
	const struct rlimit no_core = {0};
	int r = capability_limit_bounding_set(0);

	if (r < 0)
		return r;
	if (setgroups((size_t)s->n_groups, s->groups) < 0 ||
	    setresgid(s->gid, s->gid, s->gid) < 0 || setresuid(s->uid, s->uid, s->uid) < 0)
		return -errno;
	r = capability_drop_except(0);
	if (r < 0)
		return r;
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_DUMPABLE, 0) < 0 ||
	    setrlimit(RLIMIT_CORE, &no_core) < 0 || chdir("/") < 0)
		return -errno;
	(void)umask(077);
	/*
	 * Changing the user clears the parent-death signal, so set it again. Without its parent,
	 * this process could not check passwords, but would keep the port occupied.
	 */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
		return -errno;
	return getppid() == parent ? verify_privileges_dropped(s) : -ESRCH;
}

/* ---- Login checks, each in its own process ---- */

/*
 * Login checks run at normal priority, so that an administrator can still log in to an overloaded
 * node. Password guessing is restricted by limiting the number and rate of checks instead
 * (docs/design/rest.md, Rights).
 */
#define LOGIN_NICENESS 0
/*
 * Memory limit for a login check. It applies to data (RLIMIT_DATA) rather than address space,
 * because some runtimes reserve large address ranges that they never use. A PAM module that needs
 * more is broken and would endanger the agent on this machine.
 */
#define MEMORY_MAX (512UL * 1024 * 1024)

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define MEMORY_IS_SHADOWED 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define MEMORY_IS_SHADOWED 1
#endif
#endif
#ifndef MEMORY_IS_SHADOWED
#define MEMORY_IS_SHADOWED 0
#endif

static struct login *find_free_login_slot(struct privsep *privsep)
{
	for (size_t i = 0; i < PRIVSEP_LOGINS_MAX; i++)
		if (privsep->logins[i].pid == 0)
			return &privsep->logins[i];
	return NULL;
}

static bool has_free_login_slot(const struct privsep *privsep)
{
	for (size_t i = 0; i < PRIVSEP_LOGINS_MAX; i++)
		if (privsep->logins[i].pid == 0)
			return true;
	return false;
}

static void pause_or_resume_gateway_socket(struct gateway_process *g);

static void pause_or_resume_gateway_sockets(struct privsep *privsep)
{
	for (struct gateway_process *g = privsep->gateways; g; g = g->next)
		pause_or_resume_gateway_socket(g);
}

static void send_login_reply(const struct gateway_process *g, uint32_t id, uint32_t bits)
{
	const struct login_reply result = {id, bits};

	if (g && send(g->fd, &result, sizeof result, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		log_warning("cannot send a reply to API server %d: %s", (int)g->pid,
			    strerror(errno));
}

static void release_login_slot(struct login *login)
{
	sd_event_source_disable_unref(login->child);
	sd_event_source_disable_unref(login->deadline);
	*login = (struct login){0};
}

/* ---- Lockout ---- */

static void compute_lockout_hashes(struct login *login, const struct login_request *q)
{
	struct privsep *privsep = login->parent;
	struct sockaddr_storage address;
	char text[sizeof q->source + sizeof q->user + sizeof q->password];
	uint8_t digest[LOCKOUT_KEY_SIZE] = {0};
	int n;

	(void)!address_parse(q->source, &address); /* The address has already been validated. */
	login->source = client_source_from_address(&address);
	n = snprintf(text, sizeof text, "%s%c%s", q->user, 0, q->password);
	(void)gnutls_hmac_fast(GNUTLS_MAC_SHA256, privsep->lockout_key, sizeof privsep->lockout_key,
			       q->user, strlen(q->user), digest);
	memcpy(&login->user, digest, sizeof login->user);
	(void)gnutls_hmac_fast(GNUTLS_MAC_SHA256, privsep->lockout_key, sizeof privsep->lockout_key,
			       text, (size_t)n, digest);
	memcpy(&login->guess, digest, sizeof login->guess);
	explicit_bzero(text, sizeof text);
}

static bool is_locked_out(struct privsep *privsep, const struct login *login)
{
	const struct rest_config *config = privsep->settings->config;

	privsep->lockout.failures = config->lockout_failures;
	privsep->lockout.time_us = config->lockout_time_us;
	return lockout_is_active(&privsep->lockout, &login->source, login->user, clock_boottime());
}

static int on_login_process_exit(sd_event_source *, const siginfo_t *info, void *userdata)
{
	struct login *login = userdata;
	struct privsep *privsep = login->parent;
	uint32_t bits = LOGIN_UNKNOWN;

	if (info->si_code == CLD_EXITED)
		bits = login_from_exit_status(info->si_status);
	else if (!login->timed_out)
		log_warning("the PAM authentication process was killed by signal %d (%s)",
			    info->si_status, strsignal(info->si_status));
	if (bits == 0)
		(void)lockout_record_failure(&privsep->lockout, &login->source, login->user,
					     login->guess, clock_boottime());
	send_login_reply(login->gateway, login->id, bits);
	release_login_slot(login);
	pause_or_resume_gateway_sockets(privsep);
	return 0;
}

static int on_login_timeout(sd_event_source *, uint64_t, void *userdata)
{
	struct login *login = userdata;

	login->timed_out = true;
	log_warning(
		"PAM (service \"%s\") has not answered for %u s. A PAM module may be waiting for "
		"a remote server",
		login->parent->settings->config->pam_service,
		(unsigned int)(login->parent->options->login_us / USEC_PER_SEC));
	/*
	 * Kill all descendants, not just the process group, because a pam_exec script runs in its
	 * own session.
	 */
	proc_kill_tree(login->pid);
	return 0;
}

struct login_fork {
	const struct privsep *privsep;
	struct login_request *question;
};

/* Main function of the child process that checks one login. The result is its exit status. */
static void run_login_process(int fd, void *userdata)
{
	const struct login_fork *args = userdata;
	const struct rlimit memory = {MEMORY_MAX, MEMORY_MAX};
	uint32_t bits = LOGIN_UNKNOWN;
	int r = init_child_process(LOGIN_NICENESS);

	(void)close(fd);
	secret_harden_process();
	if (r >= 0 && !MEMORY_IS_SHADOWED && setrlimit(RLIMIT_DATA, &memory) < 0)
		r = -errno;
	if (r >= 0)
		bits = login_check_password(args->privsep->settings->config, args->question);
	else
		log_err("cannot check a login: %s", strerror(-r));
	explicit_bzero(args->question, sizeof *args->question);
	_exit(login_to_exit_status(bits));
}

static int arm_oneshot_timer(struct privsep *privsep, sd_event_source **source, uint64_t us,
			     sd_event_time_handler_t handler, void *userdata);

static int spawn_login_process(struct login *login, struct login_request *request)
{
	struct privsep *privsep = login->parent;
	struct login_fork args = {privsep, request};
	int fd, r;
	pid_t pid = proc_fork_helper(&(struct proc_child){.name = "rest-login",
							  .run = run_login_process,
							  .userdata = &args,
							  .reset_attributes = true,
							  .dies_with_parent = true},
				     &fd);

	if (pid < 0)
		return pid;
	(void)close(fd);
	login->pid = pid;
	r = sd_event_add_child(privsep->event, &login->child, pid, WEXITED, on_login_process_exit,
			       login);
	if (r >= 0)
		r = arm_oneshot_timer(privsep, &login->deadline, privsep->options->login_us,
				      on_login_timeout, login);
	if (r < 0) {
		proc_kill_tree(login->pid);
		(void)waitpid(pid, NULL, 0);
	}
	return r;
}

/*
 * Returns whether a login request is well-formed. The sender is the HTTP process, which is exposed
 * to the network and may be compromised.
 */
static bool is_valid_login_request(const struct login_request *q)
{
	return q->id != 0 && memchr(q->user, '\0', sizeof q->user) && *q->user &&
	       memchr(q->password, '\0', sizeof q->password) &&
	       memchr(q->source, '\0', sizeof q->source) &&
	       address_parse(q->source, &(struct sockaddr_storage){0}) >= 0;
}

void privsep_start_login_check(struct gateway_process *g, struct login_request *request)
{
	struct privsep *privsep = g->parent;
	struct login *login = find_free_login_slot(privsep);
	unsigned int suppressed;
	int r;

	if (!is_valid_login_request(request) || !login) {
		if (log_ratelimit(&privsep->malformed, clock_boottime().us, &suppressed))
			log_warning("API server %d sent an invalid request, which is ignored",
				    (int)g->pid);
		return;
	}
	*login = (struct login){.parent = privsep, .gateway = g, .id = request->id};
	compute_lockout_hashes(login, request);
	/* A locked-out user gets the same reply as for a wrong password. */
	if (is_locked_out(privsep, login)) {
		send_login_reply(g, login->id, 0);
		release_login_slot(login);
		return;
	}
	r = spawn_login_process(login, request);
	if (r < 0) {
		log_err("cannot check a login: %s", strerror(-r));
		send_login_reply(g, login->id, LOGIN_UNKNOWN);
		release_login_slot(login);
	}
	pause_or_resume_gateway_sockets(privsep);
}

void privsep_detach_logins_from_gateway(struct privsep *privsep, const struct gateway_process *g)
{
	for (size_t i = 0; i < PRIVSEP_LOGINS_MAX; i++)
		if (privsep->logins[i].gateway == g)
			privsep->logins[i].gateway = NULL;
}

static void kill_login_processes(struct privsep *privsep)
{
	for (size_t i = 0; i < PRIVSEP_LOGINS_MAX; i++) {
		struct login *login = &privsep->logins[i];

		if (login->pid == 0)
			continue;
		proc_kill_tree(login->pid);
		sd_event_source_disable_unref(TAKE_PTR(login->child));
		(void)waitpid(login->pid, NULL, 0);
		release_login_slot(login);
	}
}

/* ---- Gateway processes ---- */

/* The HTTP process runs at a lower priority, so that API load cannot delay heartbeats. */
#define GATEWAY_NICENESS 5
/* Descriptors needed besides one per client, mainly for connections to the agent. */
#define EXTRA_FDS 128

/* ---- Code that runs in the gateway process ---- */

static int set_descriptor_limit(uint32_t connections)
{
	const struct rlimit files = {connections + EXTRA_FDS, connections + EXTRA_FDS};

	return setrlimit(RLIMIT_NOFILE, &files) < 0 ? -errno : 0;
}

struct gateway_fork {
	const struct privsep *privsep;
	const struct settings *settings;
	pid_t parent;
};

static void run_gateway_process(int fd, void *userdata)
{
	const struct gateway_fork *args = userdata;
	const struct settings *s = args->settings;
	struct gateway_params start = {.config = s->config,
				       .parent_fd = fd,
				       .certificate = s->certificate.certificate,
				       .key = s->certificate.key,
				       .token_key = s->token_key};
	int r = init_child_process(GATEWAY_NICENESS);

	memcpy(start.listen_fd, s->listen_fd, sizeof start.listen_fd);
	(void)signal(SIGPIPE, SIG_IGN);
	if (r >= 0 && fcntl(fd, F_SETFL, O_NONBLOCK) < 0)
		r = -errno;
	if (r >= 0)
		r = set_descriptor_limit(s->config->connections);
	if (r >= 0)
		r = drop_privileges(args->parent, s);
	if (r < 0) {
		log_err("the API server cannot drop privileges: %s", strerror(-r));
		_exit(EXIT_FAILURE);
	}
	_exit(args->privsep->options->gateway(&start));
}

/* ---- Messages from a gateway ---- */

static void handle_gateway_ready(struct gateway_process *g);

static int on_gateway_message(sd_event_source *source, int fd, uint32_t, void *userdata)
{
	struct gateway_process *g = userdata;
	struct login_request message;
	ssize_t n = recv(fd, &message, sizeof message, MSG_DONTWAIT | MSG_TRUNC);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0) { /* The gateway is exiting. */
		g->requests = sd_event_source_disable_unref(source);
		return 0;
	}
	if (n == sizeof(struct login_reply) && message.id == 0) {
		/* Ignore the ready message if the gateway has been told to stop in the meantime. */
		if (g->state == GATEWAY_STARTING)
			handle_gateway_ready(g);
		return 0;
	}
	if (n != sizeof message)
		/* A message of the wrong size gets ID 0, so that it is rejected as invalid. */
		message.id = 0;
	privsep_start_login_check(g, &message);
	explicit_bzero(&message, sizeof message);
	return 0;
}

/*
 * Applies backpressure to an HTTP process: its socket is read only while another password check can
 * be started. A starting process is always read, so that its ready message arrives.
 */
static void pause_or_resume_gateway_socket(struct gateway_process *g)
{
	bool on = g->state == GATEWAY_STARTING || has_free_login_slot(g->parent);

	if (g->requests)
		(void)sd_event_source_set_enabled(g->requests, on ? SD_EVENT_ON : SD_EVENT_OFF);
}

/* ---- Life cycle of a gateway ---- */

static void free_gateway_process(struct gateway_process *g)
{
	struct gateway_process **link = &g->parent->gateways;

	while (*link && *link != g)
		link = &(*link)->next;
	if (*link)
		*link = g->next;
	privsep_detach_logins_from_gateway(g->parent, g);
	sd_event_source_disable_unref(g->requests);
	sd_event_source_disable_unref(g->child);
	sd_event_source_disable_unref(g->deadline);
	if (g->fd >= 0)
		(void)close(g->fd);
	free(g);
}

/*
 * Handles the exit of a gateway process. `code` is its exit status, or 128 plus the signal number.
 */
static void handle_gateway_exit(struct privsep *privsep, const struct gateway_process *was,
				int code);

static int on_gateway_exit(sd_event_source *, const siginfo_t *info, void *userdata)
{
	struct gateway_process *g = userdata;
	struct privsep *privsep = g->parent;
	const struct gateway_process was = *g;
	bool exited = info->si_code == CLD_EXITED;

	free_gateway_process(g);
	handle_gateway_exit(privsep, &was, exited ? info->si_status : 128 + info->si_status);
	return 0;
}

static int on_gateway_timeout(sd_event_source *, uint64_t, void *userdata)
{
	const struct gateway_process *g = userdata;

	log_warning("API server %d %s in time; killing it", (int)g->pid,
		    g->state == GATEWAY_STARTING ? "was not ready" : "did not exit");
	(void)kill(g->pid, SIGKILL);
	return 0;
}

/* Sends SIGTERM to an HTTP process, and SIGKILL if it is still running after drain_us. */
static void stop_gateway(struct gateway_process *g)
{
	if (g->state == GATEWAY_ENDING)
		return;
	g->state = GATEWAY_ENDING;
	(void)kill(g->pid, SIGTERM);
	if (arm_oneshot_timer(g->parent, &g->deadline, g->parent->options->drain_us,
			      on_gateway_timeout, g) < 0)
		(void)kill(g->pid, SIGKILL);
}

static int watch_gateway_process(struct gateway_process *g)
{
	struct privsep *privsep = g->parent;
	int r = sd_event_add_io(privsep->event, &g->requests, g->fd, EPOLLIN, on_gateway_message,
				g);

	if (r >= 0)
		r = sd_event_add_child(privsep->event, &g->child, g->pid, WEXITED, on_gateway_exit,
				       g);
	if (r >= 0)
		r = arm_oneshot_timer(privsep, &g->deadline, privsep->options->ready_us,
				      on_gateway_timeout, g);
	return r;
}

static int spawn_gateway(struct privsep *privsep, const struct settings *settings)
{
	struct gateway_process *g = calloc(1, sizeof *g);
	struct gateway_fork args = {privsep, settings, getpid()};
	struct proc_child child = {.name = "rest-gateway",
				   .run = run_gateway_process,
				   .userdata = &args,
				   .reset_attributes = true,
				   .dies_with_parent = true};
	int r;

	if (!g)
		return -ENOMEM;
	*g = (struct gateway_process){.parent = privsep, .next = privsep->gateways, .fd = -1};
	g->successor = settings == privsep->successor;
	g->started = clock_boottime();
	privsep->gateways = g;
	for (size_t i = 0; i < REST_PORTS; i++)
		child.keep_fds[i] = settings->listen_fd[i];
	r = g->pid = proc_fork_helper(&child, &g->fd);
	if (r >= 0)
		r = watch_gateway_process(g);
	if (r >= 0)
		return 0;
	if (g->pid > 0) {
		(void)kill(g->pid, SIGKILL);
		sd_event_source_disable_unref(TAKE_PTR(g->child));
		(void)waitpid(g->pid, NULL, 0);
	}
	free_gateway_process(g);
	return r;
}

/* ---- Supervision ---- */

static void start_reload(struct privsep *privsep);
static void schedule_gateway_restart(struct privsep *privsep);

#define DAY_US		     (24 * 3600 * USEC_PER_SEC)
#define CERTIFICATE_SOON_US  (500 * USEC_PER_MSEC)
#define CERTIFICATE_RETRY_US (3 * USEC_PER_SEC)

/* Replaces *source with a new one-shot timer. */
static int arm_oneshot_timer(struct privsep *privsep, sd_event_source **source, uint64_t us,
			     sd_event_time_handler_t handler, void *userdata)
{
	*source = sd_event_source_disable_unref(*source);
	return sd_event_add_time_relative(privsep->event, source, CLOCK_BOOTTIME, us, USEC_PER_MSEC,
					  handler, userdata);
}

static void notify_systemd_ready(const struct privsep *privsep)
{
	const struct rest_config *config = privsep->settings->config;
	char name[LISTEN_NAME_SIZE];

	(void)sd_notifyf(0, "READY=1\nSTATUS=Serving %s on %s", config->https ? "https" : "http",
			 settings_format_endpoint(config, config->port, name));
}

static bool has_active_gateway(const struct privsep *privsep)
{
	for (const struct gateway_process *g = privsep->gateways; g; g = g->next)
		if (g->state != GATEWAY_ENDING)
			return true;
	return false;
}

/* ---- reload ---- */

static void finish_reload(struct privsep *privsep)
{
	privsep->successor = settings_free(privsep->successor);
	notify_systemd_ready(privsep);
	if (privsep->reload)
		start_reload(privsep);
}

/* `path` is as for settings_load(). */
static void start_successor(struct privsep *privsep, const char *path)
{
	int r = settings_load(path, privsep->settings, &privsep->successor);

	if (r >= 0)
		r = spawn_gateway(privsep, privsep->successor);
	if (r >= 0)
		return;
	log_err("cannot reload the settings: %s. The previous settings remain in effect",
		strerror(-r));
	finish_reload(privsep);
}

static void start_reload(struct privsep *privsep)
{
	privsep->reload = !privsep->ready || privsep->successor;
	if (privsep->reload || privsep->stopping)
		return;
	(void)sd_notify(0, "RELOADING=1\nSTATUS=Reading the settings");
	start_successor(privsep, privsep->options->config_path);
}

/* ---- The certificate ---- */

static int on_certificate_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct privsep *privsep = userdata;
	struct issuer_result result = {.incomplete = true};

	if (!privsep->successor && !privsep->stopping)
		result = issuer_update_certificate(privsep->settings->config);
	if (result.replaced)
		start_successor(privsep, NULL);
	else if (!result.incomplete)
		certificate_check_expiry(privsep->settings->config,
					 &privsep->settings->certificate);
	return arm_oneshot_timer(privsep, &privsep->certificate_timer,
				 result.incomplete ? CERTIFICATE_RETRY_US : DAY_US,
				 on_certificate_timer, privsep);
}

static int on_directory_change(sd_event_source *, const struct inotify_event *, void *userdata)
{
	struct privsep *privsep = userdata;

	return arm_oneshot_timer(privsep, &privsep->certificate_timer, CERTIFICATE_SOON_US,
				 on_certificate_timer, privsep);
}

/* The authority and the configuration with the floating IPs lie beside the cluster key. */
static void watch_certificate(struct privsep *privsep)
{
	_cleanup_free_ char *path = strdup(privsep->settings->config->cluster_key);
	sd_event_source *old = TAKE_PTR(privsep->directory_watch);
	int r = path ? sd_event_add_inotify(privsep->event, &privsep->directory_watch,
					    dirname(path), IN_MOVED_TO | IN_CLOSE_WRITE,
					    on_directory_change, privsep)
		     : -ENOMEM;

	sd_event_source_disable_unref(old);
	if (r < 0 && r != -ENOENT)
		log_warning("cannot watch the directory of the cluster key: %s. After adding a "
			    "floating IP, run: systemctl reload holdfast-rest",
			    strerror(-r));
	/* The directory may have changed while the settings were loaded. */
	if (!old || privsep->settings->is_certificate_incomplete)
		(void)on_directory_change(NULL, NULL, privsep);
}

/* ---- Gateway startup and exit ---- */

static void switch_to_new_gateway(struct privsep *privsep, struct gateway_process *successor)
{
	for (struct gateway_process *g = privsep->gateways; g; g = g->next)
		if (g != successor)
			stop_gateway(g);
	(void)settings_free(privsep->settings);
	privsep->settings = TAKE_PTR(privsep->successor);
	successor->successor = false;
}

static void handle_gateway_ready(struct gateway_process *g)
{
	struct privsep *privsep = g->parent;
	char name[LISTEN_NAME_SIZE];

	g->state = GATEWAY_SERVING;
	g->deadline = sd_event_source_disable_unref(g->deadline);
	privsep->restart = sd_event_source_disable_unref(privsep->restart);
	if (g->successor)
		switch_to_new_gateway(privsep, g);
	pause_or_resume_gateway_socket(g);
	log_info("serving %s on %s", privsep->settings->config->https ? "https" : "http",
		 settings_format_endpoint(privsep->settings->config,
					  privsep->settings->config->port, name));
	privsep->ready = true;
	watch_certificate(privsep);
	finish_reload(privsep);
}

static int on_restart_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct privsep *privsep = userdata;
	int r;

	privsep->restart = sd_event_source_disable_unref(privsep->restart);
	r = has_active_gateway(privsep) ? 0 : spawn_gateway(privsep, privsep->settings);
	if (r < 0) {
		log_err("cannot start the API server: %s", strerror(-r));
		schedule_gateway_restart(privsep);
	}
	return 0;
}

static void schedule_gateway_restart(struct privsep *privsep)
{
	const struct privsep_options *o = privsep->options;

	privsep->backoff_us =
		backoff_next_us(privsep->backoff_us, o->backoff_min_us, o->backoff_max_us);
	(void)sd_notify(0, "STATUS=The API server exited and is being restarted");
	if (arm_oneshot_timer(privsep, &privsep->restart, privsep->backoff_us, on_restart_timer,
			      privsep) < 0)
		(void)sd_event_exit(privsep->event, EXIT_FAILURE);
}

static void log_gateway_death(const struct gateway_process *was, int code)
{
	const char *when = was->state == GATEWAY_STARTING ? " before it was ready" : "";

	if (code > 128)
		log_err("API server %d was killed by signal %d (%s)%s", (int)was->pid, code - 128,
			strsignal(code - 128), when);
	else
		log_err("API server %d exited with status %d%s", (int)was->pid, code, when);
}

static void handle_gateway_exit(struct privsep *privsep, const struct gateway_process *was,
				int code)
{
	if (was->state != GATEWAY_ENDING)
		log_gateway_death(was, code);
	if (privsep->stopping) {
		if (!privsep->gateways)
			(void)sd_event_exit(privsep->event, EXIT_SUCCESS);
		return;
	}
	if (!privsep->ready) { /* Exit so that the service manager sees the failed start. */
		(void)sd_event_exit(privsep->event, code > 0 && code < 128 ? code : EXIT_FAILURE);
		return;
	}
	if (was->successor) {
		log_err("cannot reload the settings. The previous settings remain in effect. "
			"To find the cause, run: holdfast-rest --check");
		finish_reload(privsep);
	}
	if (ha_time_since(clock_boottime(), was->started) >= privsep->options->backoff_max_us)
		privsep->backoff_us = 0;
	if (!has_active_gateway(privsep) && !privsep->restart)
		schedule_gateway_restart(privsep);
}

/* ---- signals ---- */

static int on_reload_signal(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	start_reload(userdata);
	return 0;
}

/*
 * Closes the parent's copies of the listening sockets, which keep listening while any process has
 * them open. Each gateway closes its own copies.
 */
static void close_listen_sockets(struct settings *settings)
{
	for (size_t i = 0; settings && i < REST_PORTS; i++)
		if (settings->listen_fd[i] >= 0)
			(void)close(TAKE_FD(settings->listen_fd[i]));
}

/*
 * Asks all gateways to finish their requests and exit. A second signal kills them without waiting.
 */
static int on_stop_signal(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct privsep *privsep = userdata;

	if (!privsep->stopping)
		(void)sd_notify(0, "STOPPING=1\nSTATUS=Finishing open requests");
	for (struct gateway_process *g = privsep->gateways; g; g = g->next) {
		if (privsep->stopping)
			(void)kill(g->pid, SIGKILL);
		stop_gateway(g);
	}
	privsep->stopping = true;
	close_listen_sockets(privsep->settings);
	close_listen_sockets(privsep->successor);
	privsep->restart = sd_event_source_disable_unref(privsep->restart);
	return privsep->gateways ? 0 : sd_event_exit(privsep->event, EXIT_SUCCESS);
}

static int setup_signal_handlers(struct privsep *privsep)
{
	static const struct {
		int signal;
		sd_event_signal_handler_t handler;
	} handlers[PRIVSEP_SIGNALS] = {
		{SIGTERM, on_stop_signal}, {SIGINT, on_stop_signal}, {SIGHUP, on_reload_signal}};
	sigset_t blocked;
	int r = 0;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)sigemptyset(&blocked);
	(void)sigaddset(&blocked, SIGCHLD);
	for (size_t i = 0; i < PRIVSEP_SIGNALS; i++)
		(void)sigaddset(&blocked, handlers[i].signal);
	if (sigprocmask(SIG_BLOCK, &blocked, NULL) < 0)
		return -errno;
	for (size_t i = 0; i < PRIVSEP_SIGNALS && r >= 0; i++)
		r = sd_event_add_signal(privsep->event, &privsep->signals[i], handlers[i].signal,
					handlers[i].handler, privsep);
	return r;
}

/* ---- Main loop ---- */

static int run_event_loop(struct privsep *privsep)
{
	/* Do not use the default event loop, which a forked gateway could otherwise inherit. */
	int r = sd_event_new(&privsep->event);

	if (r >= 0)
		r = setup_signal_handlers(privsep);
	if (r >= 0)
		r = spawn_gateway(privsep, privsep->settings);
	if (r >= 0)
		r = sd_event_loop(privsep->event);
	if (r < 0)
		log_err("exiting: %s", strerror(-r));
	return r < 0 ? EXIT_FAILURE : r;
}

static void cleanup_privsep(struct privsep *privsep)
{
	/* Gateway processes are still running at this point only if the event loop has failed. */
	for (struct gateway_process *g = privsep->gateways, *next; g; g = next) {
		next = g->next;
		(void)kill(g->pid, SIGKILL);
		sd_event_source_disable_unref(g->requests);
		sd_event_source_disable_unref(g->child);
		sd_event_source_disable_unref(g->deadline);
		(void)waitpid(g->pid, NULL, 0);
		(void)close(g->fd);
		free(g);
	}
	kill_login_processes(privsep);
	for (size_t i = 0; i < PRIVSEP_SIGNALS; i++)
		sd_event_source_disable_unref(privsep->signals[i]);
	sd_event_source_disable_unref(privsep->restart);
	sd_event_source_disable_unref(privsep->certificate_timer);
	sd_event_source_disable_unref(privsep->directory_watch);
	sd_event_unref(privsep->event);
	(void)settings_free(privsep->settings);
	(void)settings_free(privsep->successor);
}

int privsep_run_with_options(const struct privsep_options *options)
{
	struct privsep privsep = {.options = options};
	int r, code;

	if (geteuid() != 0) {
		log_err("must be started as root to authenticate users and read the TLS key");
		return EX_NOPERM;
	}
	if (getrandom(privsep.lockout_key, sizeof privsep.lockout_key, 0) !=
	    sizeof privsep.lockout_key)
		return EX_OSERR;
	r = settings_load(options->config_path, NULL, &privsep.settings);
	if (r < 0)
		return settings_exit_code(r);
	code = run_event_loop(&privsep);
	cleanup_privsep(&privsep);
	return code;
}

int privsep_main(const char *config_path, int (*gateway)(const struct gateway_params *start))
{
	const struct privsep_options options = {
		.config_path = config_path,
		.gateway = gateway,
		.ready_us = 30 * USEC_PER_SEC,
		/* Slightly longer than DRAIN_US, so that the HTTP process can exit by itself. */
		.drain_us = 35 * USEC_PER_SEC,
		.backoff_min_us = USEC_PER_SEC,
		.backoff_max_us = 60 * USEC_PER_SEC,
		.login_us = PRIVSEP_LOGIN_US,
	};

	return privsep_run_with_options(&options);
}

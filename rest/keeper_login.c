/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Questions of gateways about users: one process each. */
#include "rest/keeper_internal.h"

#include "rest/login.h"
#include "include/proc.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/secret.h"

#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/crypto.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* Normal: else nobody could log in to an overloaded node, to end the overload. Guessers are held
 * back by their number and pace (docs/rest.md, Rights). */
#define NICENESS 0
/* Of data, since address space is reserved freely by some runtimes. A module that needs more is out
 * of its mind, and the agent lives on this machine, too. */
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

static struct login *find_free(struct keeper *k)
{
	for (size_t i = 0; i < KEEPER_LOGINS_MAX; i++)
		if (k->logins[i].pid == 0)
			return &k->logins[i];
	return NULL;
}

bool logins_free(const struct keeper *k)
{
	for (size_t i = 0; i < KEEPER_LOGINS_MAX; i++)
		if (k->logins[i].pid == 0)
			return true;
	return false;
}

static void listen_to_all(struct keeper *k)
{
	for (struct gateway_process *g = k->gateways; g; g = g->next)
		keeper_hear_gateway(g);
}

static void reply(const struct gateway_process *g, uint32_t id, uint32_t bits)
{
	const struct login_answer answer = {id, bits};

	if (g && send(g->fd, &answer, sizeof answer, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		log_warning("an answer to gateway %d is lost: %s", (int)g->pid, strerror(errno));
}

static void release(struct login *login)
{
	sd_event_source_disable_unref(login->child);
	sd_event_source_disable_unref(login->deadline);
	*login = (struct login){0};
}

/* ---- who guesses ---- */

static void prepare_count(struct login *login, const struct login_question *q)
{
	struct keeper *k = login->keeper;
	struct sockaddr_storage address;
	char text[sizeof q->source + sizeof q->user + sizeof q->password];
	uint8_t digest[LOCKOUT_KEY_SIZE] = {0};
	int n;

	(void)!address_parse(q->source, &address); /* it was checked */
	login->source = source_of(&address);
	n = snprintf(text, sizeof text, "%s%c%s", q->user, 0, q->password);
	(void)gnutls_hmac_fast(GNUTLS_MAC_SHA256, k->lockout_key, sizeof k->lockout_key, q->user,
			       strlen(q->user), digest);
	memcpy(&login->user, digest, sizeof login->user);
	(void)gnutls_hmac_fast(GNUTLS_MAC_SHA256, k->lockout_key, sizeof k->lockout_key, text,
			       (size_t)n, digest);
	memcpy(&login->guess, digest, sizeof login->guess);
	explicit_bzero(text, sizeof text);
}

static bool is_locked_out(struct keeper *k, const struct login *login)
{
	const struct rest_config *config = k->settings->config;

	k->lockout.failures = config->lockout_failures;
	k->lockout.time_us = config->lockout_time_us;
	return lockout_holds(&k->lockout, &login->source, login->user, clock_boot());
}

static int on_login_ended(sd_event_source *, const siginfo_t *info, void *userdata)
{
	struct login *login = userdata;
	struct keeper *k = login->keeper;
	uint32_t bits = LOGIN_UNKNOWN;

	if (info->si_code == CLD_EXITED)
		bits = login_from_status(info->si_status);
	else if (!login->late)
		log_warning("the process that checks a login was ended by signal %d (%s)",
			    info->si_status, strsignal(info->si_status));
	if (bits == 0)
		(void)lockout_failed(&k->lockout, &login->source, login->user, login->guess,
				     clock_boot());
	reply(login->gateway, login->id, bits);
	release(login);
	listen_to_all(k);
	return 0;
}

static int on_login_late(sd_event_source *, uint64_t, void *userdata)
{
	struct login *login = userdata;

	login->late = true;
	log_warning("PAM (service \"%s\") has not answered for %u s: is a module of it waiting for "
		    "a server?",
		    login->keeper->settings->config->pam_service,
		    (unsigned int)(login->keeper->options->login_us / USEC_PER_SEC));
	proc_kill_tree(login->pid); /* a script of pam_exec is in a session of its own */
	return 0;
}

struct begin {
	const struct keeper *keeper;
	struct login_question *question;
};

/* The exit status of this process is the answer. */
static void run(int fd, void *userdata)
{
	const struct begin *begin = userdata;
	const struct rlimit memory = {MEMORY_MAX, MEMORY_MAX};
	uint32_t bits = LOGIN_UNKNOWN;
	int r = child_begin(NICENESS);

	(void)close(fd);
	secret_guard_process();
	if (r >= 0 && !MEMORY_IS_SHADOWED && setrlimit(RLIMIT_DATA, &memory) < 0)
		r = -errno;
	if (r >= 0)
		bits = login_check(begin->keeper->settings->config, begin->question);
	else
		log_err("cannot check a login: %s", strerror(-r));
	explicit_bzero(begin->question, sizeof *begin->question);
	_exit(login_to_status(bits));
}

static int start(struct login *login, struct login_question *question)
{
	struct keeper *k = login->keeper;
	struct begin begin = {k, question};
	int fd, r;
	pid_t pid = proc_fork(&(struct proc_child){.name = "rest-login",
						   .run = run,
						   .userdata = &begin,
						   .plain = true,
						   .ends_with_us = true},
			      &fd);

	if (pid < 0)
		return pid;
	(void)close(fd);
	login->pid = pid;
	r = sd_event_add_child(k->event, &login->child, pid, WEXITED, on_login_ended, login);
	if (r >= 0)
		r = keeper_arm(k, &login->deadline, k->options->login_us, on_login_late, login);
	if (r < 0) {
		proc_kill_tree(login->pid);
		(void)waitpid(pid, NULL, 0);
	}
	return r;
}

/* The gateway is exposed: it may have become somebody else's. */
static bool is_valid(const struct login_question *q)
{
	return q->id != 0 && memchr(q->user, '\0', sizeof q->user) && *q->user &&
	       memchr(q->password, '\0', sizeof q->password) &&
	       memchr(q->source, '\0', sizeof q->source) &&
	       address_parse(q->source, &(struct sockaddr_storage){0}) >= 0;
}

void login_ask(struct gateway_process *g, struct login_question *question)
{
	struct keeper *k = g->keeper;
	struct login *login = find_free(k);
	unsigned int suppressed;
	int r;

	if (!is_valid(question) || !login) {
		if (log_ratelimit(&k->malformed, clock_boot().us, &suppressed))
			log_warning("gateway %d sent an invalid request, which is ignored",
				    (int)g->pid);
		return;
	}
	*login = (struct login){.keeper = k, .gateway = g, .id = question->id};
	prepare_count(login, question);
	if (is_locked_out(k, login)) { /* the answer is that of a wrong password */
		reply(g, login->id, 0);
		release(login);
		return;
	}
	r = start(login, question);
	if (r < 0) {
		log_err("cannot check a login: %s", strerror(-r));
		reply(g, login->id, LOGIN_UNKNOWN);
		release(login);
	}
	listen_to_all(k);
}

void logins_forget(struct keeper *k, const struct gateway_process *g)
{
	for (size_t i = 0; i < KEEPER_LOGINS_MAX; i++)
		if (k->logins[i].gateway == g)
			k->logins[i].gateway = NULL;
}

void logins_kill(struct keeper *k)
{
	for (size_t i = 0; i < KEEPER_LOGINS_MAX; i++) {
		struct login *login = &k->logins[i];

		if (login->pid == 0)
			continue;
		proc_kill_tree(login->pid);
		sd_event_source_disable_unref(TAKE_PTR(login->child));
		(void)waitpid(login->pid, NULL, 0);
		release(login);
	}
}

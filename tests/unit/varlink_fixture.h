/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_VARLINK_FIXTURE_H
#define HF_TESTS_UNIT_VARLINK_FIXTURE_H

/*
 * Fixture for the control socket, with real sockets and a real event loop. The server runs in this
 * process and raw clients share its loop. The blocking client, and clients that need a different
 * user ID, run in child processes.
 */
#include "lib/varlink/internal.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#define TEST_TIMEOUT_US 20000000ULL
#define NOBODY		65534

static char directory[] = "/tmp/test_ctl.XXXXXX";
static char path[128];

struct fixture {
	sd_event *event;
	struct varlink_server *server;
	struct varlink_call *kept;
	const void *noted; /* The client that last called io.test.Note. */
	unsigned int gone, shouts;
	json_t *big;
};

/* ---- methods of the server under test ---- */

static inline void method_echo(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)userdata;
	varlink_reply(call, json_incref(parameters));
}

static inline void method_keep(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct fixture *f = userdata;

	(void)parameters;
	assert_null(f->kept);
	f->kept = call;
}

static inline void method_record_client(struct varlink_call *call, json_t *parameters,
					void *userdata)
{
	struct fixture *f = userdata;

	(void)parameters;
	f->noted = varlink_call_client(call);
	varlink_reply(call, NULL);
}

static inline void method_count(struct varlink_call *call, json_t *parameters, void *userdata)
{
	json_int_t n = json_integer_value(json_object_get(parameters, "n"));

	(void)userdata;
	if (n <= 0) {
		varlink_reply_invalid_param(call, "n");
		return;
	}
	for (json_int_t i = 1; i < n; i++)
		if (!varlink_reply_more(call, json_pack("{s:I}", "i", i)))
			break;
	varlink_reply(call, json_pack("{s:I}", "i", n));
}

static inline void method_shout(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct fixture *f = userdata;

	(void)parameters;
	f->shouts++;
	varlink_reply(call, NULL);
}

static inline void method_fail(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	varlink_reply_error(call, "io.test.Broken", json_pack("{s:s}", "what", "it"));
}

static inline void method_big(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct fixture *f = userdata;

	(void)parameters;
	varlink_reply(call, json_incref(f->big));
}

static inline void method_identify_caller(struct varlink_call *call, json_t *parameters,
					  void *userdata)
{
	char requester[VARLINK_REQUESTER_SIZE];

	(void)parameters;
	(void)userdata;
	varlink_reply(call,
		      json_pack("{s:s*, s:i, s:i, s:b, s:s*, s:s}", "access",
				varlink_access_to_string(varlink_call_access(call)), "uid",
				(int)varlink_call_uid(call), "pid", (int)varlink_call_pid(call),
				"more", varlink_call_wants_more(call), "origin",
				varlink_call_origin(call), "giver",
				varlink_call_format_requester(call, requester)));
}

static const struct varlink_method methods[] = {
	{"io.test.Echo", VARLINK_ACCESS_NONE, method_echo},
	{"io.test.Keep", VARLINK_ACCESS_NONE, method_keep},
	{"io.test.Note", VARLINK_ACCESS_NONE, method_record_client},
	{"io.test.Count", VARLINK_ACCESS_NONE, method_count},
	{"io.test.Shout", VARLINK_ACCESS_NONE, method_shout},
	{"io.test.Fail", VARLINK_ACCESS_NONE, method_fail},
	{"io.test.Big", VARLINK_ACCESS_NONE, method_big},
	{"io.test.Who", VARLINK_ACCESS_NONE, method_identify_caller},
	{"io.test.View", VARLINK_ACCESS_VIEW, method_echo},
	{"io.test.Operate", VARLINK_ACCESS_OPERATE, method_echo},
	{"io.test.Admin", VARLINK_ACCESS_ADMIN, method_echo},
	{"io.test.Lower", VARLINK_ACCESS_NONE, varlink_handle_lower_access},
	{"io.test.Introduce", VARLINK_ACCESS_NONE, varlink_handle_introduce},
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

static inline void on_call_gone(struct varlink_call *call, void *userdata)
{
	struct fixture *f = userdata;

	assert_ptr_equal(call, f->kept);
	f->kept = NULL;
	f->gone++;
}

static inline void on_client_gone(const void *client, void *userdata)
{
	struct fixture *f = userdata;

	if (f->noted == client)
		f->noted = NULL;
}

#define DESCRIPTION                                                    \
	"# comment\n\ninterface io.test\n# method Commented() -> ()\n" \
	"method Echo() -> ()\nmethod Planned (a: int) -> ()\n"

/* Groups that exist on every Debian system and have no members. */
#define OPERATE_GROUP "daemon"
#define ADMIN_GROUP   "sys"
#define VIEW_GROUP    "bin"

static inline struct varlink_server_config test_config(struct fixture *f)
{
	return (struct varlink_server_config){
		.path = path,
		.interface_description = DESCRIPTION,
		.group = {NULL, VIEW_GROUP, OPERATE_GROUP, ADMIN_GROUP},
		.methods = methods,
		.userdata = f,
		.on_call_aborted = on_call_gone,
		.on_disconnect = on_client_gone};
}

static inline int server_setup(void **state)
{
	struct fixture *f = calloc(1, sizeof(*f));
	struct varlink_server_config config = test_config(f);

	assert_non_null(f);
	assert_true(sd_event_new(&f->event) >= 0);
	assert_int_equal(varlink_server_new(f->event, &config, &f->server), 0);
	*state = f;
	return 0;
}

static inline int server_teardown(void **state)
{
	struct fixture *f = *state;

	f->server = varlink_server_free(f->server);
	assert_null(f->kept);
	assert_int_equal(access(path, F_OK), -1);
	sd_event_unref(f->event);
	json_decref(f->big);
	free(f);
	return 0;
}

/* ---- raw client ---- */

struct raw {
	int fd;
	char *data;
	size_t n;
	bool ended;
};

static inline struct raw raw_connect(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct raw raw = {.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};

	assert_true(raw.fd >= 0);
	strcpy(address.sun_path, path);
	assert_int_equal(connect(raw.fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(fcntl(raw.fd, F_SETFL, O_NONBLOCK), 0);
	return raw;
}

static inline void raw_close(struct raw *raw)
{
	close(raw->fd);
	free(raw->data);
}

static inline void raw_read(struct raw *raw)
{
	char buf[65536];
	ssize_t n;

	while ((n = recv(raw->fd, buf, sizeof(buf), 0)) > 0) {
		raw->data = realloc(raw->data, raw->n + (size_t)n);
		assert_non_null(raw->data);
		memcpy(raw->data + raw->n, buf, (size_t)n);
		raw->n += (size_t)n;
	}
	if (n == 0 || (n < 0 && errno != EAGAIN))
		raw->ended = true;
}

static inline void run_once(struct fixture *f)
{
	assert_true(sd_event_run(f->event, 1000) >= 0);
}

/* Sends all of the data, running the server's loop in between. */
static inline void raw_send(struct fixture *f, struct raw *raw, const char *data, size_t n)
{
	ha_time deadline = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (n > 0 && ha_time_before(clock_boottime(), deadline)) {
		ssize_t sent = send(raw->fd, data, n, MSG_NOSIGNAL);

		if (sent < 0 && errno == EPIPE)
			return;
		if (sent > 0) {
			data += sent;
			n -= (size_t)sent;
		}
		run_once(f);
	}
	assert_int_equal(n, 0);
}

#define raw_send_text(f, raw, text) raw_send(f, raw, text, strlen(text) + 1)

/* Returns the next reply, or NULL if the server has closed the connection. */
static inline json_t *raw_next_reply(struct fixture *f, struct raw *raw)
{
	ha_time deadline = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (ha_time_before(clock_boottime(), deadline)) {
		const char *nul = raw->n ? memchr(raw->data, 0, raw->n) : NULL;

		if (nul) {
			size_t n = (size_t)(nul - raw->data) + 1;
			json_t *json = json_loadb(raw->data, n - 1, 0, NULL);

			assert_non_null(json);
			memmove(raw->data, raw->data + n, raw->n - n);
			raw->n -= n;
			return json;
		}
		if (raw->ended)
			return NULL;
		run_once(f);
		raw_read(raw);
	}
	fail_msg("no reply in time");
	return NULL;
}

static inline void expect_reply(struct fixture *f, struct raw *raw, const char *expected)
{
	json_t *want = json_loads(expected, 0, NULL);
	json_t *got = raw_next_reply(f, raw);

	assert_non_null(want);
	assert_non_null(got);
	if (!json_equal(want, got)) {
		char *text = json_dumps(got, JSON_SORT_KEYS);

		fail_msg("got %s\nexpected %s", text, expected);
	}
	json_decref(want);
	json_decref(got);
}

static inline void expect_disconnect(struct fixture *f, struct raw *raw)
{
	assert_null(raw_next_reply(f, raw));
}

static inline void run_until_clients(struct fixture *f, size_t n)
{
	ha_time deadline = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (varlink_server_client_count(f->server) != n &&
	       ha_time_before(clock_boottime(), deadline))
		run_once(f);
	assert_int_equal(varlink_server_client_count(f->server), n);
}

static inline json_t *big_object(size_t n)
{
	char *text = malloc(n + 1);
	json_t *json;

	assert_non_null(text);
	memset(text, 'b', n);
	text[n] = '\0';
	json = json_pack("{s:s}", "big", text);
	free(text);
	return json;
}

/*
 * Runs `child` in a child process as `uid` with the groups `gids`, and serves its calls meanwhile.
 */
static inline int run_as(struct fixture *f, uid_t uid, const gid_t *gids, size_t n_gids,
			 int (*child)(void))
{
	ha_time deadline = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	pid_t pid = fork();
	int status;

	assert_true(pid >= 0);
	if (pid == 0) {
		if (uid == geteuid() && n_gids == 1 && gids[0] == getegid())
			_exit(child()); /* setgroups() would need privileges. */
		if (setgroups(n_gids - 1, gids + 1) < 0 ||
		    setresgid(gids[0], gids[0], gids[0]) < 0 || setresuid(uid, uid, uid) < 0)
			_exit(99);
		_exit(child());
	}
	while (waitpid(pid, &status, WNOHANG) == 0) {
		run_once(f);
		if (!ha_time_before(clock_boottime(), deadline))
			kill(pid, SIGKILL);
	}
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static inline int make_directory(void **state)
{
	(void)state;
	log_set_level(LOG_LEVEL_ERR);
	if (!mkdtemp(directory) || chmod(directory, 0755) < 0)
		return -1;
	snprintf(path, sizeof(path), "%s/agent.sock", directory);
	return 0;
}

static inline int remove_directory(void **state)
{
	(void)state;
	return rmdir(directory);
}

#endif

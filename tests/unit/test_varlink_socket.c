/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the handling of socket files, and the blocking client. */
#include "tests/unit/varlink_fixture.h"

#include <poll.h>

/* ---- the socket file ---- */

TEST(only_stale_socket_is_replaced, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct varlink_server_config config = test_config(f);
	struct varlink_server *second = NULL;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct stat st;
	int fd;

	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0666);
	assert_false(varlink_server_groups(f->server)->by_access[VARLINK_ACCESS_NONE].exists);
	assert_int_equal(varlink_server_new(f->event, &config, &second), -EADDRINUSE);
	assert_null(second);
	assert_int_equal(access(path, F_OK), 0); /* The running server's socket still exists. */

	/* A dead server leaves a socket file on which no process listens. */
	f->server = varlink_server_free(f->server);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	strcpy(address.sun_path, path);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 1), 0);
	assert_int_equal(varlink_server_new(f->event, &config, &second), -EADDRINUSE);
	close(fd);
	assert_int_equal(access(path, F_OK), 0);
	assert_int_equal(varlink_server_new(f->event, &config, &f->server), 0);

	/* If another file has replaced the socket, the server does not remove it on exit. */
	assert_int_equal(unlink(path), 0);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	assert_true(fd >= 0);
	close(fd);
	f->server = varlink_server_free(f->server);
	assert_int_equal(access(path, F_OK), 0);
	assert_int_equal(varlink_server_new(f->event, &config, &second), -ENOTSOCK);
	assert_int_equal(access(path, F_OK), 0);
	assert_int_equal(unlink(path), 0);
}

TEST(bad_socket_paths_are_rejected, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct varlink_server_config config = test_config(f);
	struct varlink_server *second = NULL;
	struct varlink_client *client = NULL;
	char long_path[200];

	memset(long_path, 'p', sizeof(long_path) - 1);
	long_path[0] = '/';
	long_path[sizeof(long_path) - 1] = '\0';
	config.path = long_path;
	assert_int_equal(varlink_server_new(f->event, &config, &second), -ENAMETOOLONG);
	assert_int_equal(varlink_client_connect(long_path, &client), -ENAMETOOLONG);
	config.path = "/no/such/directory/socket";
	assert_int_equal(varlink_server_new(f->event, &config, &second), -ENOENT);
	assert_int_equal(varlink_client_connect(config.path, &client), -ENOENT);
	config.path = "";
	assert_int_equal(varlink_server_new(f->event, &config, &second), -EINVAL);
	assert_int_equal(varlink_client_connect("", &client), -EINVAL);
}

/* The listeners of other programs handle socket files and peer permissions in the same way. */
TEST(listener_helpers, server_setup, server_teardown)
{
	struct varlink_listener listener, second;
	struct varlink_close_timer hurry;
	struct varlink_groups groups = {0};
	struct sockaddr_un address, peer_address;
	struct varlink_peer peer;
	int fd, other;

	assert_int_equal(varlink_proxy_address(path, &peer_address), 0);
	assert_int_equal(strncmp(peer_address.sun_path, path, strlen(directory)), 0);
	assert_string_equal(strrchr(peer_address.sun_path, '/'), "/" VARLINK_PEER_SOCKET);
	hurry = varlink_close_timer_start(true);
	assert_int_equal(poll(NULL, 0, 60000), -1); /* Blocking calls are interrupted. */
	varlink_close_timer_stop(&hurry);
	assert_int_equal(poll(NULL, 0, 5), 0);
	assert_int_equal(varlink_status_address("agent.sock", &address), 0);
	assert_string_equal(address.sun_path, "agent.sock.status");
	assert_null(varlink_read_cached_status(path));
	assert_int_equal(varlink_proxy_address("agent.sock", &address), 0);
	assert_string_equal(address.sun_path, VARLINK_PEER_SOCKET);
	assert_int_equal(varlink_listener_open(&listener, peer_address.sun_path), 0);
	assert_int_equal(varlink_listener_open(&second, peer_address.sun_path), -EADDRINUSE);
	assert_int_equal(varlink_make_address(peer_address.sun_path, &address), 0);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
	/*
	 * The second varlink_listener_open() has also connected, to test whether the socket is in
	 * use.
	 */
	for (int i = 0; i < 2; i++) {
		other = accept(listener.fd, NULL, NULL);
		assert_true(other >= 0);
		assert_int_equal(varlink_read_peer_creds(other, &groups, &peer), 0);
		assert_int_equal(peer.uid, geteuid());
		assert_int_equal(peer.pid, getpid());
		assert_int_equal(peer.access,
				 geteuid() == 0 ? VARLINK_ACCESS_ADMIN : VARLINK_ACCESS_NONE);
		(void)close(other);
	}
	(void)close(fd);
	varlink_listener_close(&listener);
	assert_int_equal(access(peer_address.sun_path, F_OK), -1);
}

/* ---- the blocking client ---- */

#define CHECK(condition)                                                                \
	do {                                                                            \
		if (!(condition)) {                                                     \
			fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, #condition); \
			_exit(1);                                                       \
		}                                                                       \
	} while (0)

static json_int_t get_int(const json_t *reply, const char *key)
{
	return json_integer_value(json_object_get(reply, key));
}

static int child_client(void)
{
	struct varlink_client *client;
	json_t *reply = NULL;

	CHECK(varlink_client_connect(path, &client) == 0);
	CHECK(varlink_client_call(client, "io.test.Who", NULL, TEST_TIMEOUT_US, &reply) == 0);
	CHECK(get_int(reply, "uid") == geteuid() && get_int(reply, "pid") == getpid());
	CHECK(json_is_false(json_object_get(reply, "more")));
	json_decref(reply);
	CHECK(varlink_client_call(client, "io.test.Fail", NULL, TEST_TIMEOUT_US, &reply) ==
	      -EREMOTEIO);
	CHECK(strcmp(varlink_client_error(client), "io.test.Broken") == 0);
	CHECK(json_is_string(json_object_get(varlink_client_error_parameters(client), "what")));

	CHECK(varlink_client_next_reply(client, 0, &reply) == 0);
	CHECK(varlink_client_call_more(client, "io.test.Count", json_pack("{s:i}", "n", 300)) == 0);
	CHECK(varlink_client_call(client, "io.test.Echo", NULL, 0, &reply) == -EBUSY);
	for (int i = 1; i <= 300; i++) {
		CHECK(varlink_client_next_reply(client, TEST_TIMEOUT_US, &reply) == 1);
		CHECK(get_int(reply, "i") == i);
		json_decref(reply);
	}
	CHECK(varlink_client_next_reply(client, 0, &reply) == 0);
	CHECK(varlink_client_call_more(client, "io.test.Fail", NULL) == 0);
	CHECK(varlink_client_next_reply(client, TEST_TIMEOUT_US, &reply) == -EREMOTEIO);
	CHECK(varlink_client_next_reply(client, 0, &reply) == 0);

	CHECK(varlink_client_call(client, "io.test.Echo", big_object(VARLINK_MESSAGE_MAX),
				  TEST_TIMEOUT_US, &reply) == -EMSGSIZE);
	CHECK(varlink_client_call(client, "io.test.Big", NULL, TEST_TIMEOUT_US, &reply) == 0);
	json_decref(reply);
	/*
	 * After a timeout the connection is unusable, because a late reply would be mistaken for
	 * the reply to the next call.
	 */
	CHECK(varlink_client_call(client, "io.test.Keep", NULL, 50000, &reply) == -ETIMEDOUT);
	CHECK(varlink_client_call(client, "io.test.Echo", NULL, TEST_TIMEOUT_US, &reply) ==
	      -ETIMEDOUT);
	varlink_client_free(client);
	CHECK(varlink_client_free(NULL) == NULL);
	return 0;
}

TEST(blocking_client, server_setup, server_teardown)
{
	struct fixture *f = *state;

	f->big = big_object(VARLINK_QUEUE_MAX - 1000);
	assert_int_equal(run_as(f, geteuid(), (gid_t[]){getegid()}, 1, child_client), 0);
	run_until_clients(f, 0);
	assert_int_equal(f->gone, 1);
}

/*
 * Tests the client against a server that does not speak Varlink or that stops in the middle of a
 * reply.
 */
TEST(client_handles_broken_server, server_setup, server_teardown)
{
	static const struct {
		const char *bytes;
		size_t n;
		int result;
	} cases[] = {
		{"", 0, -ECONNRESET},
		{"{\"parameters\":{}}", 17, -ECONNRESET},
		{"garbage", 8, -EBADMSG},
		{"[]", 3, -EBADMSG},
		{"{\"parameters\":[]}", 18, -EBADMSG},
		{"{\"error\":5}", 12, -EBADMSG},
		{"{\"parameters\":{},\"continues\":true}", 35, -EBADMSG},
		{"{\"error\":\"a.B\"}", 16, -EREMOTEIO},
		{"{\"error\":\"a.B\",\"parameters\":7}", 31, -EREMOTEIO},
		{"{}", 3, 0},
	};
	struct fixture *f = *state;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd;

	f->server = varlink_server_free(f->server);
	strcpy(address.sun_path, path);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 4), 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct varlink_client *client;
		json_t *reply = NULL;
		int peer;

		assert_int_equal(varlink_client_connect(path, &client), 0);
		peer = accept(fd, NULL, NULL);
		assert_true(peer >= 0);
		assert_int_equal(send(peer, cases[i].bytes, cases[i].n, 0), (ssize_t)cases[i].n);
		close(peer); /* The client must read the reply even though its send fails. */
		assert_int_equal(varlink_client_call(client, "a.B", NULL, TEST_TIMEOUT_US, &reply),
				 cases[i].result);
		if (cases[i].result == -EREMOTEIO)
			assert_true(json_is_object(varlink_client_error_parameters(client)));
		json_decref(reply);
		varlink_client_free(client);
	}
	close(fd);
	{
		struct varlink_client *client;

		assert_int_equal(varlink_client_connect(path, &client), -ECONNREFUSED);
	}
	assert_int_equal(unlink(path), 0);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The files of sockets, and the client that blocks. */
#include "tests/unit/ctl_world.h"

#include <poll.h>

/* ---- the socket file ---- */

TEST(socket_file, setup, teardown)
{
	struct fixture *f = *state;
	struct ctl_server_config config = test_config(f);
	struct ctl_server *second = NULL;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct stat st;
	int fd;

	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0666);
	assert_false(ctl_server_groups(f->server)->of[CTL_ACCESS_NONE].known);
	assert_int_equal(ctl_server_new(f->event, &config, &second), -EADDRINUSE);
	assert_null(second);
	assert_int_equal(access(path, F_OK), 0); /* the living one's is still there */

	/* Of a dead one: the file stays, nobody listens. */
	f->server = ctl_server_free(f->server);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	strcpy(address.sun_path, path);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 1), 0);
	assert_int_equal(ctl_server_new(f->event, &config, &second), -EADDRINUSE);
	close(fd);
	assert_int_equal(access(path, F_OK), 0);
	assert_int_equal(ctl_server_new(f->event, &config, &f->server), 0);

	/* Somebody else's file that took its place is not removed at the end. */
	assert_int_equal(unlink(path), 0);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	assert_true(fd >= 0);
	close(fd);
	f->server = ctl_server_free(f->server);
	assert_int_equal(access(path, F_OK), 0);
	assert_int_equal(ctl_server_new(f->event, &config, &second), -ENOTSOCK);
	assert_int_equal(access(path, F_OK), 0);
	assert_int_equal(unlink(path), 0);
}

TEST(bad_paths, setup, teardown)
{
	struct fixture *f = *state;
	struct ctl_server_config config = test_config(f);
	struct ctl_server *second = NULL;
	struct ctl_client *client = NULL;
	char long_path[200];

	memset(long_path, 'p', sizeof(long_path) - 1);
	long_path[0] = '/';
	long_path[sizeof(long_path) - 1] = '\0';
	config.path = long_path;
	assert_int_equal(ctl_server_new(f->event, &config, &second), -ENAMETOOLONG);
	assert_int_equal(ctl_client_connect(long_path, &client), -ENAMETOOLONG);
	config.path = "/no/such/directory/socket";
	assert_int_equal(ctl_server_new(f->event, &config, &second), -ENOENT);
	assert_int_equal(ctl_client_connect(config.path, &client), -ENOENT);
	config.path = "";
	assert_int_equal(ctl_server_new(f->event, &config, &second), -EINVAL);
	assert_int_equal(ctl_client_connect("", &client), -EINVAL);
}

/* Sockets of other programs: the same files, and the same rights for who connects. */
TEST(local_sockets, setup, teardown)
{
	struct ctl_listener listener, second;
	struct ctl_hurry hurry;
	struct ctl_groups groups = {0};
	struct sockaddr_un address, beside;
	struct ctl_peer peer;
	int fd, other;

	assert_int_equal(ctl_peer_path(path, &beside), 0);
	assert_int_equal(strncmp(beside.sun_path, path, strlen(directory)), 0);
	assert_string_equal(strrchr(beside.sun_path, '/'), "/" CTL_PEER_SOCKET);
	hurry = ctl_hurry_begin(true);
	assert_int_equal(poll(NULL, 0, 60000), -1); /* no wait lasts */
	ctl_hurry_end(&hurry);
	assert_int_equal(poll(NULL, 0, 5), 0);
	assert_int_equal(ctl_shortcut_path("agent.sock", &address), 0);
	assert_string_equal(address.sun_path, "agent.sock.status");
	assert_null(ctl_client_shortcut(path));
	assert_int_equal(ctl_peer_path("agent.sock", &address), 0);
	assert_string_equal(address.sun_path, CTL_PEER_SOCKET);
	assert_int_equal(ctl_listener_open(&listener, beside.sun_path), 0);
	assert_int_equal(ctl_listener_open(&second, beside.sun_path), -EADDRINUSE);
	assert_int_equal(ctl_address(beside.sun_path, &address), 0);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
	/* the one above has knocked, too, to see whether somebody is there */
	for (int i = 0; i < 2; i++) {
		other = accept(listener.fd, NULL, NULL);
		assert_true(other >= 0);
		assert_int_equal(ctl_peer_read(other, &groups, &peer), 0);
		assert_int_equal(peer.uid, geteuid());
		assert_int_equal(peer.pid, getpid());
		assert_int_equal(peer.access, geteuid() == 0 ? CTL_ACCESS_ADMIN : CTL_ACCESS_NONE);
		(void)close(other);
	}
	(void)close(fd);
	ctl_listener_close(&listener);
	assert_int_equal(access(beside.sun_path, F_OK), -1);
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
	struct ctl_client *client;
	json_t *reply = NULL;

	CHECK(ctl_client_connect(path, &client) == 0);
	CHECK(ctl_client_call(client, "io.test.Who", NULL, GENEROUS_US, &reply) == 0);
	CHECK(get_int(reply, "uid") == geteuid() && get_int(reply, "pid") == getpid());
	CHECK(json_is_false(json_object_get(reply, "more")));
	json_decref(reply);
	CHECK(ctl_client_call(client, "io.test.Fail", NULL, GENEROUS_US, &reply) == -EREMOTEIO);
	CHECK(strcmp(ctl_client_error(client), "io.test.Broken") == 0);
	CHECK(json_is_string(json_object_get(ctl_client_error_parameters(client), "what")));

	CHECK(ctl_client_next(client, 0, &reply) == 0);
	CHECK(ctl_client_call_more(client, "io.test.Count", json_pack("{s:i}", "n", 300)) == 0);
	CHECK(ctl_client_call(client, "io.test.Echo", NULL, 0, &reply) == -EBUSY);
	for (int i = 1; i <= 300; i++) {
		CHECK(ctl_client_next(client, GENEROUS_US, &reply) == 1);
		CHECK(get_int(reply, "i") == i);
		json_decref(reply);
	}
	CHECK(ctl_client_next(client, 0, &reply) == 0);
	CHECK(ctl_client_call_more(client, "io.test.Fail", NULL) == 0);
	CHECK(ctl_client_next(client, GENEROUS_US, &reply) == -EREMOTEIO);
	CHECK(ctl_client_next(client, 0, &reply) == 0);

	CHECK(ctl_client_call(client, "io.test.Echo", big_object(CTL_MESSAGE_MAX), GENEROUS_US,
			      &reply) == -EMSGSIZE);
	CHECK(ctl_client_call(client, "io.test.Big", NULL, GENEROUS_US, &reply) == 0);
	json_decref(reply);
	/* After a timeout the connection is of no use: a late reply would be the next call's. */
	CHECK(ctl_client_call(client, "io.test.Keep", NULL, 50000, &reply) == -ETIMEDOUT);
	CHECK(ctl_client_call(client, "io.test.Echo", NULL, GENEROUS_US, &reply) == -ETIMEDOUT);
	ctl_client_free(client);
	CHECK(ctl_client_free(NULL) == NULL);
	return 0;
}

TEST(client, setup, teardown)
{
	struct fixture *f = *state;

	f->big = big_object(CTL_QUEUE_MAX - 1000);
	assert_int_equal(run_as(f, geteuid(), (gid_t[]){getegid()}, 1, child_client), 0);
	run_until_clients(f, 0);
	assert_int_equal(f->gone, 1);
}

/* What a client makes of a server that does not speak Varlink, or stops in the middle. */
TEST(client_bad_server, setup, teardown)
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

	f->server = ctl_server_free(f->server);
	strcpy(address.sun_path, path);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 4), 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct ctl_client *client;
		json_t *reply = NULL;
		int peer;

		assert_int_equal(ctl_client_connect(path, &client), 0);
		peer = accept(fd, NULL, NULL);
		assert_true(peer >= 0);
		assert_int_equal(send(peer, cases[i].bytes, cases[i].n, 0), (ssize_t)cases[i].n);
		close(peer); /* before the call is sent: what it said must still be heard */
		assert_int_equal(ctl_client_call(client, "a.B", NULL, GENEROUS_US, &reply),
				 cases[i].result);
		if (cases[i].result == -EREMOTEIO)
			assert_true(json_is_object(ctl_client_error_parameters(client)));
		json_decref(reply);
		ctl_client_free(client);
	}
	close(fd);
	{
		struct ctl_client *client;

		assert_int_equal(ctl_client_connect(path, &client), -ECONNREFUSED);
	}
	assert_int_equal(unlink(path), 0);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests a configuration transaction against one fake daemon, a thread that gives scripted replies.
 * The config-* scenarios in tests/e2e test whole clusters.
 */
#include "include/config_client.h"
#include "tests/unit/support.h"

#include <pthread.h>
#include <sys/un.h>

#define OLD	 "{'parameters':{'hash':'old','generation':4,'problem':'','stopped':false}}"
#define NEW	 "{'parameters':{'hash':'new','generation':5,'problem':'','stopped':false}}"
#define DONE	 "{'parameters':{}}"
#define READY(x) "{'parameters':{'hash':'new'," x "}}"
#define REFUSED(answer)                                                            \
	"{'error':'" VARLINK_INTERFACE "Refused','parameters':{'outcome':'" answer \
	"','message':'no'}}"

static struct {
	struct sockaddr_un address;
	const char *const *script; /* pairs of method and reply, NULL-terminated */
	int socket;
} agent = {.address.sun_family = AF_UNIX};

static void *serve_scripted_replies(void *fd)
{
	FILE *from = fdopen((int)(intptr_t)fd, "r");
	_cleanup_free_ char *call = NULL;
	size_t size = 0;

	while (getdelim(&call, &size, '\0', from) > 0 && *agent.script &&
	       strstr(call, *agent.script)) {
		_cleanup_free_ char *reply = strdup(agent.script[1]);

		for (char *quote = reply; (quote = strchr(quote, '\''));)
			*quote = '"';
		agent.script += 2;
		(void)!write(fileno(from), reply, strlen(reply) + 1);
	}
	fclose(from);
	return NULL;
}

static void *accept_connections(void *)
{
	pthread_t thread;

	for (int fd; (fd = accept(agent.socket, NULL, NULL)) >= 0; pthread_detach(thread))
		pthread_create(&thread, NULL, serve_scripted_replies, (void *)(intptr_t)fd);
	return NULL;
}

#define START_TRANSACTION(...) start_transaction((const char *const[]){__VA_ARGS__, NULL})
static struct transaction start_transaction(const char *const *script)
{
	pthread_t thread;

	agent.script = script;
	if (!agent.socket) {
		strcpy(agent.address.sun_path, in_scratch("agent.sock"));
		agent.socket = socket(AF_UNIX, SOCK_STREAM, 0);
		assert_int_equal(bind(agent.socket, (void *)&agent.address, sizeof agent.address),
				 0);
		assert_int_equal(listen(agent.socket, 4), 0);
		pthread_create(&thread, NULL, accept_connections, NULL);
	}
	return (struct transaction){
		.socket = agent.address.sun_path,
		.text = "text",
		.status = json_pack("{s:[{s:s, s:b}]}", "nodes", "name", "n1", "self", 1)};
}

static void finish_transaction(struct transaction *t)
{
	config_txn_cleanup(t);
	assert_null(*agent.script);
}

#define PREPARE_CALLS "ConfigState", OLD, "ConfigReserve", DONE, "ConfigPut", DONE, "ConfigPrepare"

TEST(commit_waits_until_config_is_active)
{
	struct transaction t = START_TRANSACTION(
		PREPARE_CALLS, READY("'restart':[]"), "ConfigCommit", REFUSED("not-ready"),
		"ConfigCommit", DONE, "ConfigState", OLD, "ConfigState", NEW);

	assert_int_equal(config_txn_prepare(&t), 0);
	assert_false(config_txn_is_noop(&t));
	assert_int_equal(config_txn_check_restart(&t), 0);
	assert_int_equal(config_txn_commit(&t), 0);
	finish_transaction(&t);
}

TEST(offline_change_is_discarded_while_running)
{
	struct transaction t = START_TRANSACTION(PREPARE_CALLS, READY("'restart':['port']"),
						 "ConfigState", OLD, "ConfigForget", DONE);

	assert_int_equal(config_txn_prepare(&t), 0);
	assert_int_equal(config_txn_check_restart(&t), -EBUSY);
	assert_true(t.permanent_error && strstr(t.errmsg, "(port)"));
	finish_transaction(&t);
}

TEST(only_permanent_rejection_is_final)
{
	for (int final = 0; final < 2; final++) {
		struct transaction t = START_TRANSACTION(PREPARE_CALLS, final ? REFUSED("bad-value")
									      : REFUSED("busy"));

		assert_int_equal(config_txn_prepare(&t), -EINVAL);
		assert_string_equal(t.errmsg, "n1: no");
		assert_int_equal(t.permanent_error, final);
		finish_transaction(&t);
	}
}

TEST(failed_dry_run_does_not_fall_back_to_staging)
{
	struct transaction t = START_TRANSACTION("ConfigState", OLD, "ConfigCheck",
						 "{'error':'org.varlink.service.MethodNotFound'}");

	assert_int_equal(config_txn_check(&t), -EINVAL);
	assert_true(t.permanent_error);
	finish_transaction(&t);
}

int main(void)
{
	return tests_run(scratch_new, scratch_remove);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A transaction with one agent, which is a thread here and replies as a table says. Whole clusters:
 * the scenarios config-* of tests/e2e. */
#include "include/transaction.h"
#include "tests/unit/support.h"

#include <pthread.h>
#include <sys/un.h>

#define OLD	 "{'parameters':{'hash':'old','generation':4,'problem':'','stopped':false}}"
#define NEW	 "{'parameters':{'hash':'new','generation':5,'problem':'','stopped':false}}"
#define DONE	 "{'parameters':{}}"
#define READY(x) "{'parameters':{'hash':'new'," x "}}"
#define REFUSED(answer) \
	"{'error':'" CTL_INTERFACE "Refused','parameters':{'answer':'" answer "','message':'no'}}"

static struct {
	struct sockaddr_un address;
	const char *const *talk; /* a method and its reply, in turn; NULL ends it */
	int socket;
} agent = {.address.sun_family = AF_UNIX};

static void *serve(void *fd)
{
	FILE *from = fdopen((int)(intptr_t)fd, "r");
	_cleanup_free_ char *call = NULL;
	size_t size = 0;

	while (getdelim(&call, &size, '\0', from) > 0 && *agent.talk && strstr(call, *agent.talk)) {
		_cleanup_free_ char *reply = strdup(agent.talk[1]);

		for (char *quote = reply; (quote = strchr(quote, '\''));)
			*quote = '"';
		agent.talk += 2;
		(void)!write(fileno(from), reply, strlen(reply) + 1);
	}
	fclose(from);
	return NULL;
}

static void *listen_on(void *)
{
	pthread_t thread;

	for (int fd; (fd = accept(agent.socket, NULL, NULL)) >= 0; pthread_detach(thread))
		pthread_create(&thread, NULL, serve, (void *)(intptr_t)fd);
	return NULL;
}

#define BEGIN(...) begin((const char *const[]){__VA_ARGS__, NULL})
static struct transaction begin(const char *const *talk)
{
	pthread_t thread;

	agent.talk = talk;
	if (!agent.socket) {
		strcpy(agent.address.sun_path, in_scratch("agent.sock"));
		agent.socket = socket(AF_UNIX, SOCK_STREAM, 0);
		assert_int_equal(bind(agent.socket, (void *)&agent.address, sizeof agent.address),
				 0);
		assert_int_equal(listen(agent.socket, 4), 0);
		pthread_create(&thread, NULL, listen_on, NULL);
	}
	return (struct transaction){
		.socket = agent.address.sun_path,
		.text = "text",
		.status = json_pack("{s:[{s:s, s:b}]}", "servers", "name", "n1", "self", 1)};
}

static void end(struct transaction *t)
{
	transaction_done(t);
	assert_null(*agent.talk);
}

#define ASKED "ConfigState", OLD, "ConfigReserve", DONE, "ConfigPut", DONE, "ConfigPrepare"

TEST(it_is_over_when_the_node_works_by_it)
{
	struct transaction t =
		BEGIN(ASKED, READY("'restart':[]"), "ConfigCommit", REFUSED("not-ready"),
		      "ConfigCommit", DONE, "ConfigState", OLD, "ConfigState", NEW);

	assert_int_equal(transaction_prepare(&t), 0);
	assert_false(transaction_is_needless(&t));
	assert_int_equal(transaction_check(&t), 0);
	assert_int_equal(transaction_commit(&t), 0);
	end(&t);
}

TEST(what_needs_a_stopped_cluster_is_forgotten_while_it_runs)
{
	struct transaction t =
		BEGIN(ASKED, READY("'restart':['port']"), "ConfigState", OLD, "ConfigForget", DONE);

	assert_int_equal(transaction_prepare(&t), 0);
	assert_int_equal(transaction_check(&t), -EBUSY);
	assert_true(t.refused && strstr(t.why, "(port)"));
	end(&t);
}

TEST(only_a_refusal_that_would_come_again_is_final)
{
	for (int final = 0; final < 2; final++) {
		struct transaction t = BEGIN(ASKED, final ? REFUSED("bad-value") : REFUSED("busy"));

		assert_int_equal(transaction_prepare(&t), -EINVAL);
		assert_string_equal(t.why, "n1: no");
		assert_int_equal(t.refused, final);
		end(&t);
	}
}

int main(void)
{
	return tests_run(scratch_new, scratch_remove);
}

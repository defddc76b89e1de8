/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the Varlink protocol of the control socket: requests, replies and rejected input. */
#include "tests/unit/varlink_fixture.h"

static const struct {
	const char *request, *reply;
} conversations[] = {
	{"{\"method\":\"io.test.Echo\",\"parameters\":{\"a\":[1,{\"b\":null}]}}",
	 "{\"parameters\":{\"a\":[1,{\"b\":null}]}}"},
	{"{\"method\":\"io.test.Echo\"}", "{\"parameters\":{}}"},
	{"{\"method\":\"io.test.Echo\",\"parameters\":null,\"more\":null}", "{\"parameters\":{}}"},
	{"{\"method\":\"io.test.Fail\"}",
	 "{\"error\":\"io.test.Broken\",\"parameters\":{\"what\":\"it\"}}"},
	{"{\"method\":\"io.test.Count\"}", "{\"error\":\"org.varlink.service.InvalidParameter\","
					   "\"parameters\":{\"parameter\":\"n\"}}"},
	/* Only a caller that sets "more" gets several replies. */
	{"{\"method\":\"io.test.Count\",\"parameters\":{\"n\":5}}", "{\"parameters\":{\"i\":5}}"},
	{"{\"method\":\"io.test.Echo\",\"upgrade\":true}",
	 "{\"error\":\"org.varlink.service.InvalidParameter\","
	 "\"parameters\":{\"parameter\":\"upgrade\"}}"},
	{"{\"method\":\"io.test.Nope\"}", "{\"error\":\"org.varlink.service.MethodNotFound\","
					  "\"parameters\":{\"method\":\"io.test.Nope\"}}"},
	{"{\"method\":\"io.test.Commented\"}",
	 "{\"error\":\"org.varlink.service.MethodNotFound\","
	 "\"parameters\":{\"method\":\"io.test.Commented\"}}"},
	{"{\"method\":\"io.test.Planned\"}",
	 "{\"error\":\"org.varlink.service.MethodNotImplemented\","
	 "\"parameters\":{\"method\":\"io.test.Planned\"}}"},
	{"{\"method\":\"io.test.\"}", "{\"error\":\"org.varlink.service.MethodNotFound\","
				      "\"parameters\":{\"method\":\"io.test.\"}}"},
	{"{\"method\":\"io.other.Echo\"}", "{\"error\":\"org.varlink.service.InterfaceNotFound\","
					   "\"parameters\":{\"interface\":\"io.other\"}}"},
	{"{\"method\":\"io.test.sub.Echo\"}",
	 "{\"error\":\"org.varlink.service.InterfaceNotFound\","
	 "\"parameters\":{\"interface\":\"io.test.sub\"}}"},
	{"{\"method\":\"\"}",
	 "{\"error\":\"org.varlink.service.MethodNotFound\",\"parameters\":{\"method\":\"\"}}"},
	{"{\"method\":\"org.varlink.service.Nope\"}",
	 "{\"error\":\"org.varlink.service.MethodNotFound\","
	 "\"parameters\":{\"method\":\"org.varlink.service.Nope\"}}"},
	{"{\"method\":\"org.varlink.service.GetInterfaceDescription\"}",
	 "{\"error\":\"org.varlink.service.InvalidParameter\","
	 "\"parameters\":{\"parameter\":\"interface\"}}"},
	{"{\"method\":\"org.varlink.service.GetInterfaceDescription\","
	 "\"parameters\":{\"interface\":\"io.nope\"}}",
	 "{\"error\":\"org.varlink.service.InterfaceNotFound\","
	 "\"parameters\":{\"interface\":\"io.nope\"}}"},
	{"{\"method\":\"org.varlink.service.GetInfo\"}",
	 "{\"parameters\":{\"vendor\":\"Holdfast\",\"product\":\"Holdfast agent\","
	 "\"version\":\"" HOLDFAST_VERSION "\",\"url\":\"man:holdfastd(8)\","
	 "\"interfaces\":[\"org.varlink.service\",\"io.test\"]}}"},
};

/* All requests share one connection, because an error reply must not close it. */
TEST(replies_to_single_requests, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	for (size_t i = 0; i < sizeof(conversations) / sizeof(*conversations); i++) {
		raw_send_text(f, &raw, conversations[i].request);
		expect_reply(f, &raw, conversations[i].reply);
	}
	raw_close(&raw);
	run_until_clients(f, 0);
}

/*
 * A process other than the server can send the reply to a call, by writing directly to the client's
 * connection.
 */
TEST(reply_sent_by_another_process, server_setup, server_teardown)
{
	static const char reply[] = "{\"parameters\":{\"by\":\"another\"}}";
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\"}");
	raw_send_text(f, &raw, "{\"method\":\"io.test.Echo\"}"); /* Queued behind the first call. */
	while (!f->kept)
		assert_true(sd_event_run(f->event, TEST_TIMEOUT_US) > 0);
	assert_false(varlink_call_is_oneway(f->kept));
	assert_int_equal(send(varlink_call_get_socket(f->kept), reply, sizeof reply, 0),
			 sizeof reply);
	varlink_finish_delegated_call(TAKE_PTR(f->kept), true);
	expect_reply(f, &raw, reply);
	expect_reply(f, &raw, "{\"parameters\":{}}");

	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\"}");
	while (!f->kept)
		assert_true(sd_event_run(f->event, TEST_TIMEOUT_US) > 0);
	varlink_finish_delegated_call(TAKE_PTR(f->kept), false);
	run_until_clients(f, 0);
	raw_close(&raw);
}

static json_t *get_interface_description(struct fixture *f, struct raw *raw, const char *interface)
{
	char request[256];
	json_t *reply, *text;

	snprintf(request, sizeof(request),
		 "{\"method\":\"org.varlink.service.GetInterfaceDescription\","
		 "\"parameters\":{\"interface\":\"%s\"}}",
		 interface);
	raw_send_text(f, raw, request);
	reply = raw_next_reply(f, raw);
	text = json_incref(json_object_get(json_object_get(reply, "parameters"), "description"));
	assert_true(json_is_string(text));
	json_decref(reply);
	return text;
}

TEST(interface_descriptions, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct varlink_server_config config = test_config(f);
	struct raw raw = raw_connect();
	json_t *text = get_interface_description(f, &raw, "io.test");

	assert_string_equal(json_string_value(text), DESCRIPTION);
	json_decref(text);
	text = get_interface_description(f, &raw, "org.varlink.service");
	assert_non_null(strstr(json_string_value(text), "interface org.varlink.service\n"));
	json_decref(text);
	raw_close(&raw);

	/* The built-in description is the complete interface file. */
	f->server = varlink_server_free(f->server);
	config.interface_description = NULL;
	assert_int_equal(varlink_server_new(f->event, &config, &f->server), 0);
	raw = raw_connect();
	text = get_interface_description(f, &raw, "io.holdfast.Agent");
	assert_non_null(strstr(json_string_value(text), "\ninterface io.holdfast.Agent\n"));
	assert_non_null(strstr(json_string_value(text), "error InvalidMessage (reason: string)\n"));
	json_decref(text);
	raw_close(&raw);

	f->server = varlink_server_free(f->server);
	config.interface_description = "# no interface\ntype X (a: int)\n";
	assert_int_equal(varlink_server_new(f->event, &config, &f->server), -EINVAL);
}

/*
 * An unknown parameter is rejected. If a misspelt "node" parameter were ignored, the cluster
 * would choose the node itself.
 */
TEST(unknown_parameter_is_detected)
{
	static const struct varlink_server_config config = {0};
	static const char *const right[] = {"group", "node"}, *const wrong[] = {"sever", "string",
										""};
	struct varlink_service service;

	assert_int_equal(varlink_service_init(&service, &config), 0);
	for (size_t i = 0; i < 5; i++) {
		const char *name = i < 2 ? right[i] : wrong[i - 2];
		json_t *parameters = json_pack("{s:s}", name, "x");
		const char *unknown = varlink_find_unknown_parameter(
			&service, "io.holdfast.Agent.GroupMove", parameters);

		assert_int_equal(unknown != NULL, i >= 2);
		if (unknown)
			assert_string_equal(unknown, name);
		json_decref(parameters);
	}
}

TEST(partial_writes, server_setup, server_teardown)
{
	static const char request[] = "{\"method\":\"io.test.Echo\",\"parameters\":{\"x\":7}}";
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	for (size_t i = 0; i < sizeof(request); i++)
		raw_send(f, &raw, request + i, 1);
	/* One request that is split across two writes. */
	raw_send(f, &raw, request, 20);
	raw_send(f, &raw, request + 20, sizeof(request) - 20);
	for (int i = 0; i < 2; i++)
		expect_reply(f, &raw, "{\"parameters\":{\"x\":7}}");
	raw_close(&raw);
}

TEST(pipelining, server_setup, server_teardown)
{
	enum { N = 500 };
	struct fixture *f = *state;
	struct raw raw = raw_connect();
	char text[128];

	for (int i = 0; i < N; i++) {
		int n = snprintf(text, sizeof(text),
				 "{\"method\":\"io.test.Echo\",\"parameters\":{\"i\":%d}}", i);

		raw_send(f, &raw, text, (size_t)n + 1);
	}
	for (int i = 0; i < N; i++) {
		snprintf(text, sizeof(text), "{\"parameters\":{\"i\":%d}}", i);
		expect_reply(f, &raw, text);
	}
	raw_close(&raw);
}

/* A client keeps its identity across calls, until its connection closes. */
TEST(client_identity_lasts_per_connection, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect(), other = raw_connect();
	const void *noted;

	raw_send_text(f, &raw, "{\"method\":\"io.test.Note\"}");
	expect_reply(f, &raw, "{\"parameters\":{}}");
	noted = f->noted;
	assert_non_null(noted);
	raw_send_text(f, &other, "{\"method\":\"io.test.Echo\"}");
	expect_reply(f, &other, "{\"parameters\":{}}");
	raw_close(&other);
	run_until_clients(f, 1);
	assert_ptr_equal(f->noted, noted);
	raw_send_text(f, &raw, "{\"method\":\"io.test.Note\"}");
	expect_reply(f, &raw, "{\"parameters\":{}}");
	assert_ptr_equal(f->noted, noted);
	raw_close(&raw);
	run_until_clients(f, 0);
	assert_null(f->noted);
}

/* A deferred call blocks the later calls of the same client, but not those of other clients. */
TEST(one_call_at_a_time, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect(), other = raw_connect();

	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\"}");
	raw_send_text(f, &raw, "{\"method\":\"io.test.Shout\"}");
	raw_send_text(f, &other, "{\"method\":\"io.test.Echo\"}");
	expect_reply(f, &other, "{\"parameters\":{}}");
	for (int i = 0; i < 20; i++)
		run_once(f);
	assert_non_null(f->kept);
	assert_int_equal(f->shouts, 0);
	varlink_reply(TAKE_PTR(f->kept), json_pack("{s:s}", "late", "yes"));
	expect_reply(f, &raw, "{\"parameters\":{\"late\":\"yes\"}}");
	expect_reply(f, &raw, "{\"parameters\":{}}");
	assert_int_equal(f->shouts, 1);
	raw_close(&raw);
	raw_close(&other);
}

TEST(streamed_replies, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	raw_send_text(f, &raw,
		      "{\"method\":\"io.test.Count\",\"more\":true,\"parameters\":{\"n\":3}}");
	expect_reply(f, &raw, "{\"parameters\":{\"i\":1},\"continues\":true}");
	expect_reply(f, &raw, "{\"parameters\":{\"i\":2},\"continues\":true}");
	expect_reply(f, &raw, "{\"parameters\":{\"i\":3}}");

	/* Replies that are sent later, one at a time, as for a subscription. */
	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\",\"more\":true}");
	while (!f->kept)
		run_once(f);
	for (int i = 0; i < 3; i++) {
		assert_true(varlink_reply_more(f->kept, NULL));
		expect_reply(f, &raw, "{\"parameters\":{},\"continues\":true}");
	}
	varlink_reply_error(TAKE_PTR(f->kept), "io.test.Over", NULL);
	expect_reply(f, &raw, "{\"error\":\"io.test.Over\",\"parameters\":{}}");
	raw_close(&raw);
}

TEST(oneway_calls_get_no_reply, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	raw_send_text(f, &raw, "{\"method\":\"io.test.Shout\",\"oneway\":true}");
	raw_send_text(f, &raw, "{\"method\":\"io.test.Fail\",\"oneway\":true}");
	raw_send_text(f, &raw,
		      "{\"method\":\"io.test.Count\",\"oneway\":true,"
		      "\"parameters\":{\"n\":3}}");
	raw_send_text(f, &raw, "{\"method\":\"io.test.Echo\",\"more\":true,\"oneway\":true}");
	raw_send_text(f, &raw, "{\"method\":\"io.test.Echo\",\"parameters\":{\"last\":1}}");
	expect_reply(f, &raw, "{\"parameters\":{\"last\":1}}");
	assert_int_equal(f->shouts, 1);
	/* A one-way call is executed even if the client disconnects right after sending it. */
	assert_true(send(raw.fd, "{\"method\":\"io.test.Shout\",\"oneway\":true}", 41, 0) == 41);
	assert_true(send(raw.fd, "", 1, 0) == 1);
	raw_close(&raw);
	run_until_clients(f, 0);
	assert_int_equal(f->shouts, 2);
}

TEST(half_closed_client_gets_replies, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\"}");
	raw_send_text(f, &raw, "{\"method\":\"io.test.Echo\"}");
	assert_int_equal(shutdown(raw.fd, SHUT_WR), 0);
	for (int i = 0; i < 20; i++)
		run_once(f);
	assert_non_null(f->kept);
	varlink_reply(TAKE_PTR(f->kept), json_pack("{s:i}", "a", 1));
	expect_reply(f, &raw, "{\"parameters\":{\"a\":1}}");
	expect_reply(f, &raw, "{\"parameters\":{}}");
	expect_disconnect(f, &raw);
	raw_close(&raw);
}

/* ---- bad input ---- */

static void expect_invalid_message(struct fixture *f, const char *data, size_t n,
				   const char *reason)
{
	struct raw raw = raw_connect();
	char reply[256];

	raw_send(f, &raw, data, n);
	/* The server must ignore everything after the invalid message. */
	raw_send_text(f, &raw, "{\"method\":\"io.test.Shout\"}");
	snprintf(reply, sizeof(reply),
		 "{\"error\":\"io.holdfast.Agent.InvalidMessage\","
		 "\"parameters\":{\"reason\":\"%s\"}}",
		 reason);
	expect_reply(f, &raw, reply);
	expect_disconnect(f, &raw);
	raw_close(&raw);
	run_until_clients(f, 0);
	assert_int_equal(f->shouts, 0);
}

TEST(invalid_messages_close_connection, server_setup, server_teardown)
{
	static const struct {
		const char *text, *reason;
	} cases[] = {
		{"", "the message is not JSON, or nested too deeply"},
		{"hello", "the message is not JSON, or nested too deeply"},
		{"GET / HTTP/1.1\r\n\r\n", "the message is not JSON, or nested too deeply"},
		{"{\"method\":\"io.test.Echo\"", "the message is not JSON, or nested too deeply"},
		{"{\"method\":\"io.test.Echo\"} x",
		 "the message is not JSON, or nested too deeply"},
		{"{\"method\":\"a.B\",\"method\":\"io.test.Echo\"}",
		 "the message is not JSON, or nested too deeply"},
		{"{\"method\":\"\xff\"}", "the message is not JSON, or nested too deeply"},
		{"[1]", "the message is not a JSON object"},
		{"{}", "'method' is missing or not a string"},
		{"{\"method\":5}", "'method' is missing or not a string"},
		{"{\"method\":\"io.test.Echo\",\"parameters\":[]}",
		 "'parameters' is not an object"},
		{"{\"method\":\"io.test.Echo\",\"more\":1}",
		 "'more', 'oneway' or 'upgrade' is not a boolean"},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		expect_invalid_message(f, cases[i].text, strlen(cases[i].text) + 1,
				       cases[i].reason);
}

TEST(deep_nesting_is_rejected, server_setup, server_teardown)
{
	enum { DEPTH = 20000 };
	static const char head[] = "{\"method\":\"io.test.Echo\",\"parameters\":{\"a\":";
	char *text = calloc(1, sizeof(head) + 2 * DEPTH + 3);

	assert_non_null(text);
	strcpy(text, head);
	memset(text + strlen(text), '[', DEPTH);
	memset(text + strlen(text), ']', DEPTH);
	strcat(text, "}}");
	expect_invalid_message(*state, text, strlen(text) + 1,
			       "the message is not JSON, or nested too deeply");
	free(text);
}

/* Tests the largest permitted message, and one that is a byte longer. */
TEST(message_size_limit, server_setup, server_teardown)
{
	static const char head[] = "{\"method\":\"io.test.Shout\",\"parameters\":{\"a\":\"";
	struct fixture *f = *state;
	char *text = malloc(VARLINK_MESSAGE_MAX + 1);
	struct raw raw = raw_connect();

	assert_non_null(text);
	memset(text, 'x', VARLINK_MESSAGE_MAX + 1);
	memcpy(text, head, sizeof(head) - 1);
	memcpy(text + VARLINK_MESSAGE_MAX - 4, "\"}}", 4);
	raw_send(f, &raw, text, VARLINK_MESSAGE_MAX);
	expect_reply(f, &raw, "{\"parameters\":{}}");
	assert_int_equal(f->shouts, 1);
	f->shouts = 0;
	raw_close(&raw);
	run_until_clients(f, 0);

	memset(text + VARLINK_MESSAGE_MAX - 4, 'x', 5);
	expect_invalid_message(f, text, VARLINK_MESSAGE_MAX + 1, "the message is too long");
	free(text);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}

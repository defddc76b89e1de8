/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Questions that go through the agent's socket to a real manager, which replies to the client: what
 * it tells, and what becomes of the client when it is not there, hangs or dies.
 */
#include "agent/api/internal.h"
#include "include/manager.h"
#include "manage/question.h"
#include "report/names.h"
#include "tests/unit/ctl_world.h"

struct world {
	struct fixture f;
	struct api api;
	struct host host;
	struct raw client;
	pid_t manager;
	uint64_t first; /* number of the first event */
};

/* ---- the agent ---- */

static void get_waits(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *group = json_string_value(json_object_get(parameters, "group"));

	(void)userdata;
	if (group && strcmp(group, "empty") != 0)
		ctl_reply_error(call, "io.holdfast.Agent.NoSuchGroup",
				json_pack("{s:s}", "group", group));
	else
		ctl_reply(call,
			  json_pack("{s:[s], s:[s]}", "waits", "n2 is away", "fencing", "n2"));
}

static const struct ctl_method agent_methods[] = {
	{"io.holdfast.Agent.GetEvents", CTL_ACCESS_VIEW, ctl_ask_manager},
	{"io.holdfast.Agent.Explain", CTL_ACCESS_VIEW, ctl_ask_manager},
	{"io.holdfast.Agent.GetFailovers", CTL_ACCESS_VIEW, ctl_ask_manager},
	{"io.holdfast.Agent.GetWaits", CTL_ACCESS_VIEW, get_waits},
	{"io.holdfast.Agent.GetConfig", CTL_ACCESS_VIEW, ctl_ask_manager},
	{"io.holdfast.Agent.GetSettings", CTL_ACCESS_VIEW, ctl_ask_manager},
	{"io.holdfast.Agent.Lower", CTL_ACCESS_NONE, ctl_lower},
	{NULL, CTL_ACCESS_NONE, NULL},
};

static void call_gone(struct ctl_call *call, void *userdata)
{
	assert_true(manager_gone(userdata, call));
}

static char config_text[2048];

static struct config *make_config(void)
{
	struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;

	(void)snprintf(
		config_text, sizeof config_text,
		"cluster = { name = \"c\"; };\n"
		"agent = { run_directory = \"%s\"; socket = \"%s\"; };\n"
		"nodes = ( { name = \"n1\"; links = [ \"192.0.2.1\" ]; },\n"
		"	{ name = \"n2\"; links = [ \"192.0.2.2\" ]; },\n"
		"	{ name = \"n3\"; links = [ \"192.0.2.3\" ]; } );\n"
		"groups = ( { name = \"empty\"; }, { name = \"web\";\n"
		"	accept_split_brain_risk = true; resources = (\n"
		"	{ type = \"ocf\"; name = \"r1\"; agent = \"heartbeat:redis\";\n"
		"	  parameters = { note = \"hush1\"; }; },\n"
		"	{ type = \"exec\"; name = \"r3\"; start = [ \"/bin/a\", \"hush2\" ];\n"
		"	  stop = [ \"/bin/a\", \"hush3\" ]; } ); } );\n"
		"monitors = ( { name = \"u\"; type = \"http\";\n"
		"	  url = \"http://192.0.2.9/?a=hush4\"; },\n"
		"	{ name = \"s\"; type = \"script\"; command = [ \"/bin/a\", \"hush5\" ];\n"
		"	  before_final = [ \"/bin/a\", \"hush6\" ]; } );\n",
		directory, path);
	assert_non_null(report);
	assert_int_equal(config_load_text("test", config_text, &config, report), 0);
	free(report);
	return config;
}

static void happen(struct world *w, const struct event *event)
{
	const struct event_names names = names_of(w->host.config);
	struct event_record record = {.event = *event,
				      .origin_incarnation = 1,
				      .wall_us = event->at.us,
				      .here_wall_us = event->at.us};

	names_keep(&record, &names);
	(void)store_append_event(w->api.store, &record);
}

static const char *const volume_name = "data";

static const char *name_of_volume(void *userdata, enum names_kind kind, uint16_t index)
{
	(void)userdata, (void)index;
	return kind == NAMED_VOLUME ? volume_name : NULL;
}

/* n2 falls silent and web fails over; a volume that is long gone is spoken of, too. */
static void make_history(struct world *w)
{
	const struct event_names names = {.name = name_of_volume};
	struct event_record volume = {.event = {.id = EVENT_VOLUME_COMPLETE,
						.group = UINT16_MAX,
						.resource = UINT16_MAX,
						.at = {1000000}}};

	names_keep(&volume, &names);
	(void)store_append_event(w->api.store, &volume);
	happen(w, &(struct event){.id = EVENT_NODE_SILENT,
				  .node = 1,
				  .group = UINT16_MAX,
				  .resource = UINT16_MAX,
				  .at = {2000000}});
	happen(w, &(struct event){.id = EVENT_FENCE_STARTED,
				  .node = 1,
				  .group = UINT16_MAX,
				  .resource = UINT16_MAX,
				  .at = {2100000}});
	happen(w, &(struct event){.id = EVENT_GROUP_PLACED,
				  .node = 2,
				  .group = 1,
				  .resource = UINT16_MAX,
				  .at = {2300000},
				  .arg = {CAUSE_FAILOVER, 1}});
}

/* ---- the manager ---- */

static bool listens(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), r;

	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s/" MANAGER_SOCKET, directory);
	r = connect(fd, (struct sockaddr *)&address, sizeof address);
	(void)close(fd);
	return r == 0;
}

static void start_manager(struct world *w)
{
	w->manager = fork();
	assert_true(w->manager >= 0);
	if (w->manager == 0)
		_exit(manager_serve(directory) < 0);
	while (!listens())
		(void)usleep(1000);
}

/* A process that it had just begun has its socket for a moment longer. */
static void end_manager(struct world *w)
{
	if (w->manager > 0) {
		assert_int_equal(kill(w->manager, SIGKILL), 0);
		assert_int_equal(waitpid(w->manager, NULL, 0), w->manager);
		while (listens())
			(void)usleep(1000);
	}
	w->manager = 0;
}

/* One that a test plays itself. */
static int play_manager(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s/" MANAGER_SOCKET, directory);
	(void)unlink(address.sun_path);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(fd, 1), 0);
	return fd;
}

/* ---- fixture ---- */

static int begin(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct durable_state *durable = calloc(1, sizeof *durable);
	struct ctl_server_config config = {.path = path,
					   .methods = agent_methods,
					   .userdata = &w->api,
					   .call_gone = call_gone};
	char error[STORE_ERROR_SIZE];

	assert_non_null(w);
	assert_non_null(durable);
	w->host.config = make_config();
	w->host.text = config_text;
	w->api.host = &w->host;
	if (store_new(&(struct store_config){.directory = directory, .ring_records = 256},
		      &w->api.store, durable, error) < 0)
		fail_msg("%s", error);
	free(durable);
	assert_true(sd_event_new(&w->f.event) >= 0);
	w->host.event = w->f.event;
	assert_int_equal(ctl_server_new(w->f.event, &config, &w->f.server), 0);
	w->first = store_next_number(w->api.store);
	make_history(w);
	w->client = raw_connect();
	*state = w;
	return 0;
}

static int end(void **state)
{
	static const char *const files[] = {MANAGER_SOCKET, EVENTS_FILE, STORE_LOCK_FILE,
					    STATE_FILE};
	struct world *w = *state;

	raw_close(&w->client);
	w->f.server = ctl_server_free(w->f.server);
	assert_null(w->api.asked);
	manager_done(&w->api);
	end_manager(w);
	w->api.store = store_free(w->api.store, GENEROUS_US);
	sd_event_unref(w->f.event);
	(void)config_free(w->host.config);
	free(w);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		char file[200];

		(void)snprintf(file, sizeof file, "%s/%s", directory, files[i]);
		(void)unlink(file);
	}
	return 0;
}

/* The reply as text, which holds all of `parts`. */
static void ask(struct world *w, const char *question, const char *const parts[])
{
	json_t *reply;
	char *text;

	raw_send_text(&w->f, &w->client, question);
	reply = raw_next(&w->f, &w->client);
	text = json_dumps(reply, JSON_COMPACT);
	assert_non_null(text);
	for (; *parts; parts++)
		if (!strstr(text, *parts))
			fail_msg("%s\nhas no %s", text, *parts);
	free(text);
	json_decref(reply);
}

#define EXPLAIN		      "{\"method\":\"io.holdfast.Agent.Explain\",\"parameters\":"
#define ASK(w, question, ...) ask(w, question, (const char *const[]){__VA_ARGS__, NULL})

/* ---- tests ---- */

TEST(manager_answers, begin, end)
{
	struct world *w = *state;

	start_manager(w);
	ASK(w, EXPLAIN "{\"group\":\"web\"}}", "\"title\":\"group web failed over from n2 to n3",
	    "\"waits\":[\"n2 is away\",\"fencing of node n2 began ", "\"name\":\"group-placed\"");
	ASK(w, EXPLAIN "{}}", "group web failed over");
	ASK(w, EXPLAIN "{\"group\":\"empty\"}}", "there was no failover yet", "n2 is away");
	ASK(w, EXPLAIN "{\"group\":\"none\"}}", "io.holdfast.Agent.NoSuchGroup", "\"none\"");
	ASK(w, EXPLAIN "{\"group\":\"\"}}", "io.holdfast.Agent.NoSuchGroup");
	ASK(w, EXPLAIN "{\"group\":1}}", "org.varlink.service.InvalidParameter", "group");
	ASK(w, EXPLAIN "{\"number\":-1}}", "org.varlink.service.InvalidParameter", "number");
	ASK(w, EXPLAIN "{\"number\":99}}", "io.holdfast.Agent.NoSuchEvent", "99");
	ASK(w, "{\"method\":\"io.holdfast.Agent.GetFailovers\"}", "\"failovers\":[{",
	    "\"group\":\"web\",\"planned\":false", "\"origin\":\"n1\"");
}

/* The numbers of the next reply's events, "1 2 3", "older" if some are left out. */
static void expect_events(struct world *w, struct raw *client, const char *wanted)
{
	json_t *reply = raw_next(&w->f, client), *parameters = json_object_get(reply, "parameters");
	json_t *events = json_object_get(parameters, "events"), *event;
	char said[256] = "";
	size_t i, n = 0;

	json_array_foreach (events, i, event)
		n += (size_t)snprintf(said + n, sizeof said - n, "%s%d", n ? " " : "",
				      (int)json_integer_value(json_object_get(event, "number")) -
					      (int)w->first);
	if (json_is_true(json_object_get(parameters, "left_out")))
		(void)snprintf(said + n, sizeof said - n, " and others");
	assert_string_equal(said, wanted);
	json_decref(reply);
}

static void ask_events(struct world *w, struct raw *client, const char *parameters, bool more)
{
	char text[512];

	(void)snprintf(text, sizeof text,
		       "{\"method\":\"io.holdfast.Agent.GetEvents\",\"parameters\":{%s}%s}",
		       parameters, more ? ",\"more\":true" : "");
	raw_send_text(&w->f, client, text);
}

TEST(events, begin, end)
{
	static const struct {
		unsigned int limit;
		const char *from; /* NULL: the newest */
		int number;
		const char *wanted;
	} cases[] = {
		{9, NULL, 0, "0 1 2 3"},	 {2, NULL, 0, "2 3 and others"},
		{0, NULL, 0, " and others"},	 {2, "before", 3, "1 2 and others"},
		{2, "before", 2, "0 1"},	 {9, "before", 0, ""},
		{9, "since", -1, "0 1 2 3"},	 {9, "since", 1, "2 3"},
		{1, "since", 0, "1 and others"}, {9, "since", 3, ""},
		{9, "since", 1000000, ""},
	};
	struct world *w = *state;
	char text[100];

	start_manager(w);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		int n = snprintf(text, sizeof text, "\"limit\":%u", cases[i].limit);

		if (cases[i].from)
			(void)snprintf(text + n, sizeof text - (size_t)n, ",\"%s\":%d",
				       cases[i].from, (int)w->first + cases[i].number);
		ask_events(w, &w->client, text, false);
		expect_events(w, &w->client, cases[i].wanted);
	}
	ASK(w, "{\"method\":\"io.holdfast.Agent.GetEvents\",\"parameters\":{\"follow\":true}}",
	    "InvalidParameter", "follow");
	ASK(w, "{\"method\":\"io.holdfast.Agent.GetEvents\",\"parameters\":{\"limit\":-1}}",
	    "InvalidParameter", "limit");
}

/* Who follows takes no place of other questions, and hears of events although the manager has been
 * killed. His process ends with him. */
TEST(followers, begin, end)
{
	struct raw followers[2 * QUESTIONS_MAX];
	struct world *w = *state;

	start_manager(w);
	for (unsigned int i = 0; i < 2 * QUESTIONS_MAX; i++) {
		followers[i] = raw_connect();
		ask_events(w, &followers[i], "\"follow\":true,\"limit\":1", true);
		expect_events(w, &followers[i], "3");
	}
	ASK(w, EXPLAIN "{}}", "group web failed over");
	end_manager(w);
	make_history(w);
	store_call_readers(w->api.store);
	for (unsigned int i = 0; i < 2 * QUESTIONS_MAX; i++) {
		expect_events(w, &followers[i], "4 5 6 7");
		raw_close(&followers[i]);
	}
	run_until_clients(&w->f, 1);
}

#define SETTINGS "{\"method\":\"io.holdfast.Agent.GetSettings\",\"parameters\":"

TEST(settings, begin, end)
{
	struct world *w = *state;

	start_manager(w);
	ASK(w, SETTINGS "{\"kind\":\"monitor\"}}", "\"name\":\"u\"", "\"name\":\"s\"", "hush4");
	ASK(w, SETTINGS "{\"kind\":\"group\",\"name\":\"web\"}}", "[{\"name\":\"web\"", "failback");
	ASK(w, SETTINGS "{\"kind\":\"cluster\",\"name\":\"x\"}}", "\"objects\":[{");
	ASK(w, SETTINGS "{\"kind\":\"group\",\"name\":\"x\"}}", "NoSuchGroup", "\"group\":\"x\"");
	ASK(w, SETTINGS "{\"kind\":\"group\",\"name\":1}}", "InvalidParameter", "name");
	ASK(w, SETTINGS "{\"kind\":\"x\"}}", "InvalidParameter", "kind");
}

/* The text of GetConfig, and whether something is hidden in it. */
static char *get_config(struct world *w, bool *ret_hidden)
{
	json_t *reply, *parameters;
	char *text;

	raw_send_text(&w->f, &w->client, "{\"method\":\"io.holdfast.Agent.GetConfig\"}");
	reply = raw_next(&w->f, &w->client);
	parameters = json_object_get(reply, "parameters");
	*ret_hidden = json_is_true(json_object_get(parameters, "hidden"));
	text = strdup(json_string_value(json_object_get(parameters, "text")));
	assert_non_null(text);
	json_decref(reply);
	return text;
}

/* Who may not change the configuration is shown no value that may be a secret. What he gets is a
 * configuration all the same: `holdfast simulate` reads it. */
TEST(hidden, begin, end)
{
	struct world *w = *state;
	struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *whole = config_print(w->host.config), *all = NULL, *rest = NULL;
	_cleanup_free_ char *text = NULL;
	struct config *again = NULL;
	json_t *reply;
	bool hidden;

	assert_non_null(report);
	start_manager(w);
	all = get_config(w, &hidden);
	assert_false(hidden);
	assert_string_equal(all, whole);
	for (char c = '1'; c <= '6'; c++)
		assert_non_null(strstr(all, (char[]){'h', 'u', 's', 'h', c, '\0'}));
	ASK(w,
	    "{\"method\":\"io.holdfast.Agent.Lower\",\"parameters\":"
	    "{\"access\":\"operate\",\"origin\":\"n9\",\"uid\":7}}",
	    "{}");
	rest = get_config(w, &hidden);
	assert_true(hidden);
	assert_null(strstr(rest, "hush"));
	assert_int_equal(config_load_text("again", rest, &again, report), 0);
	(void)config_free(again);
	free(report);
	raw_send_text(&w->f, &w->client, SETTINGS "{\"kind\":\"resource\"}}");
	reply = raw_next(&w->f, &w->client);
	text = json_dumps(reply, JSON_COMPACT);
	assert_non_null(strstr(text, "r3"));
	assert_null(strstr(text, "hush"));
	json_decref(reply);
}

/* Replies that nobody reads wait for themselves alone. */
TEST(slow_clients, begin, end)
{
	struct world *w = *state;
	struct raw slow[2 * QUESTIONS_MAX];

	start_manager(w);
	for (unsigned int i = 0; i < 2 * QUESTIONS_MAX; i++) {
		slow[i] = raw_connect();
		for (unsigned int k = 0; k < 300; k++)
			raw_send_text(&w->f, &slow[i], EXPLAIN "{}}");
	}
	ASK(w, EXPLAIN "{}}", "group web failed over");
	for (unsigned int i = 0; i < 2 * QUESTIONS_MAX; i++)
		raw_close(&slow[i]);
	run_until_clients(&w->f, 1);
}

TEST(oneway_question, begin, end)
{
	struct world *w = *state;

	start_manager(w);
	raw_send_text(&w->f, &w->client,
		      "{\"method\":\"io.holdfast.Agent.GetFailovers\",\"oneway\":true}");
	ASK(w, EXPLAIN "{}}", "group web failed over");
}

TEST(no_manager, begin, end)
{
	struct world *w = *state;

	ASK(w, EXPLAIN "{}}", "does not run on n1", "systemctl restart holdfast-manager");
	start_manager(w);
	ASK(w, EXPLAIN "{}}", "group web failed over");
	end_manager(w);
	ASK(w, EXPLAIN "{}}", "does not run on n1");
	start_manager(w); /* its socket is still there */
	ASK(w, EXPLAIN "{}}", "group web failed over");
}

/* It hangs with a question in hand, and is killed then. The client is told, and goes on. */
TEST(manager_dies, begin, end)
{
	struct world *w = *state;

	start_manager(w);
	assert_int_equal(kill(w->manager, SIGSTOP), 0);
	raw_send_text(&w->f, &w->client, EXPLAIN "{}}");
	while (!w->api.asked)
		run_once(&w->f);
	end_manager(w);
	ASK(w, EXPLAIN "{}}", "could not answer");
	assert_non_null(raw_next(&w->f, &w->client));
	start_manager(w);
	ASK(w, EXPLAIN "{}}", "group web failed over");
}

/* A client that may have got half a reply gets no other one. */
TEST(half_a_reply, begin, end)
{
	struct world *w = *state;
	int listener = play_manager(), line;

	raw_send_text(&w->f, &w->client, EXPLAIN "{}}");
	while (!w->api.asked)
		run_once(&w->f);
	line = accept(listener, NULL, NULL);
	assert_int_equal(send(line, MANAGER_BEGINS, 1, 0), 1);
	(void)close(line);
	expect_end(&w->f, &w->client);
	(void)close(listener);
}

TEST(client_gone, begin, end)
{
	struct world *w = *state;
	int listener = play_manager();

	raw_send_text(&w->f, &w->client, EXPLAIN "{}}");
	while (!w->api.asked)
		run_once(&w->f);
	raw_close(&w->client);
	w->client = (struct raw){.fd = -1};
	run_until_clients(&w->f, 0);
	assert_null(w->api.asked);
	(void)close(listener);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}

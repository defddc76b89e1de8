/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The commands that can destroy data or create a second owner send no more than the administrator
 * has asked for and confirmed. The fake daemon records each such call and refuses it.
 */
#include "tests/unit/as_root.h"
#include "tests/unit/support.h"

#include "tests/unit/cli_fixture.h"

#include <fcntl.h>

#define AGENT "io.holdfast.Agent."

static int calls[2]; /* a pipe from the fake daemon */
static const char *const *snapshots;

static void record_and_refuse(struct varlink_call *call, json_t *parameters, void *)
{
	(void)json_dumpfd(parameters, calls[1], JSON_SORT_KEYS | JSON_COMPACT);
	varlink_reply_error(call, AGENT "Refused",
			    json_pack("{s:s, s:s}", "outcome", "busy", "message", "recorded"));
}

static void list_snapshots(struct varlink_call *call, json_t *, void *)
{
	json_t *list = json_array();

	for (const char *const *name = snapshots; name && *name; name++)
		json_array_append_new(list, json_pack("{s:s, s:s}", "volume", "db", "name", *name));
	varlink_reply(call, json_pack("{s:o}", "snapshots", list));
}

static const struct varlink_method recording_methods[] = {
	{AGENT "GetStatus", VARLINK_ACCESS_VIEW, get_status},
	{AGENT "VolumeSnapshots", VARLINK_ACCESS_VIEW, list_snapshots},
	{AGENT "VolumeSnapshot", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "VolumeDelete", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "VolumeRestore", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "VolumeMove", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "VolumeHeal", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "VolumePromote", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "PairSwitch", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "PairRemove", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "SitePromote", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{AGENT "SiteRemove", VARLINK_ACCESS_OPERATE, record_and_refuse},
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

/* Starts the fake daemon on beta. It shows alpha in `state`, not confirmed as down. */
static void start_recorder(const char *state, const char *const *snapshot_names)
{
	const struct varlink_server_config config = {.path = path, .methods = recording_methods};
	struct varlink_server *server;
	sd_event *event;
	char ready;

	agent_stop();
	assert_int_equal(pipe2(calls, O_CLOEXEC), 0);
	agent = fork();
	assert_true(agent >= 0);
	if (agent == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		snapshots = snapshot_names;
		agent_status = json_load_file("tests/golden/cli/node-down.json", 0, NULL);
		json_object_set_new(json_array_get(json_object_get(agent_status, "nodes"), 0),
				    "state", json_string(state));
		_exit(sd_event_new(&event) < 0 || varlink_server_new(event, &config, &server) < 0 ||
		      write(calls[1], "", 1) != 1 || sd_event_loop(event) < 0);
	}
	close(calls[1]);
	assert_int_equal(read(calls[0], &ready, 1), 1);
	assert_int_equal(fcntl(calls[0], F_SETFL, O_NONBLOCK), 0);
}

static int stop_recorder(void **)
{
	agent_stop();
	return close(calls[0]);
}

/* Runs a command that must fail with `error`. Returns the parameters of the recorded calls. */
static const char *record(const char *line, enum cli_exit code, const char *error)
{
	static char text[1024];
	ssize_t n;

	expect_cli(line, code, "", error);
	n = read(calls[0], text, sizeof text - 1);
	text[n > 0 ? n : 0] = '\0';
	return text;
}

static const char *record_calls(const char *line)
{
	return record(line, CLI_FAILED, "recorded");
}

TEST(destructive_commands_need_confirmation, NULL, stop_recorder)
{
	static const char *const names[] = {"before", NULL};
	static const char *const lines[] = {
		"volume delete db",	     "volume delete db --purge", "volume restore db before",
		"volume move db beta gamma", "volume unpair db",	 "site remove far",
	};
	char confirmed[128];

	start_recorder("unreachable", names);
	EACH (line, lines) {
		assert_string_equal(record(*line, CLI_USAGE, "requires confirmation"), "");
		snprintf(confirmed, sizeof confirmed, "%s --yes", *line);
		assert_string_not_equal(record_calls(confirmed), "");
	}
}

TEST(data_loss_is_accepted_only_with_the_option, NULL, stop_recorder)
{
	static const char *const lines[] = {"volume heal db --keep beta", "volume promote db beta",
					    "volume switch db", "site promote"};
	char accepted[128];

	start_recorder("unreachable", NULL);
	EACH (line, lines) {
		assert_has(record_calls(*line), "\"accept_data_loss\":false");
		snprintf(accepted, sizeof accepted, "%s --accept-data-loss", *line);
		assert_has(record_calls(accepted), "\"accept_data_loss\":true");
	}
}

TEST(volume_is_erased_only_with_purge, NULL, stop_recorder)
{
	start_recorder("unreachable", NULL);
	assert_has(record_calls("volume delete db --yes"), "\"purge\":false");
	assert_has(record_calls("volume delete db --yes --purge"), "\"purge\":true");
}

/* The first refusal ends the deletions, so the snapshots that must stay are listed first. */
static void check_rotation_deletes_only_2001(const char *const *names)
{
	start_recorder("unreachable", names);
	assert_string_equal(record_calls("volume snapshot db --keep-for 1d"),
			    "{\"delete\":true,\"name\":\"20010101-000000\",\"volume\":\"db\"}"
			    "{\"delete\":false,\"volume\":\"db\"}");
}

TEST(rotation_keeps_named_and_recent_snapshots, NULL, stop_recorder)
{
	static const char *const names[] = {"1-before-upgrade", "29980101-000000",
					    "29990101-000000", "20010101-000000", NULL};

	check_rotation_deletes_only_2001(names);
}

TEST(rotation_keeps_the_last_snapshot_until_a_new_one_exists, NULL, stop_recorder)
{
	static const char *const names[] = {"20020101-000000", "20010101-000000", NULL};

	check_rotation_deletes_only_2001(names);
}

int main(void)
{
	return tests_run(cli_group_setup, cli_group_teardown);
}

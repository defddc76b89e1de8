/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The conversion of the messages that the `service` commands exchange with the nodes. */
#include "lib/service/message.h"
#include "tests/unit/action_log.h"
#include "tests/unit/test.h"

TEST(missing_and_mistyped_fields_are_empty)
{
	json_auto_t *json = parse_json("{'listeners': 1, 'reachable': 'yes', 'at_us': '1', "
				       "'check': {'command': 'a', 'port': 80}, 'alive': []}");
	const struct check_report report = message_decode(check_report, json);

	assert_true(report.present && report.check.present);
	assert_string_equal(report.listeners, "");
	assert_string_equal(report.error, "");
	assert_false(report.reachable || report.at_us || report.alive.present);
	assert_null(report.check.command);
	assert_int_equal(report.check.port, 80);
	assert_string_equal(report.alive.type, "");
	assert_false(message_empty(check_report).present);
}

/* Version 0.10.0 takes the presence of such a key for a finding. */
TEST(empty_texts_and_absent_messages_are_not_encoded)
{
	json_auto_t *data = message_json(data_report, .restart_policy = "");
	json_auto_t *request = message_json(check_request, .address = "a");

	assert_string_equal(format_json(data), "{'runs_as_root': false}");
	assert_string_equal(format_json(request),
			    "{'address': 'a', 'last_resort': false, 'no_trial': false}");
}

TEST(lists_keep_their_items_and_order)
{
	struct resolution sent = {0}, received;
	json_auto_t *json = NULL;

	for (int i = 0; i < 20; i++)
		list_append(sent.units,
			    (struct service_unit){.unit = message_format("u%d", i), .argument = i});
	json = message_encode(resolution, &sent);
	received = message_decode(resolution, json);
	list_append(received.units, (struct service_unit){.unit = "u20", .argument = 20});
	assert_int_equal(received.units.n, 21);
	each_item (entry, received.units) {
		assert_int_equal(entry->argument, entry - received.units.items);
		assert_string_equal(entry->unit, message_format("u%d", (int)entry->argument));
	}
}

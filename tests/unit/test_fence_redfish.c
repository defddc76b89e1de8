/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the parameters and the reply parsers of the Redfish driver. */
#include "fence/agents/api_internal.h"
#include "fence/agents/redfish.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <string.h>

#define HOST   "bmc:443"
#define SYSTEM "/redfish/v1/Systems/1"
#define TYPE   "'@odata.type':'#ComputerSystem.v1_5_0.ComputerSystem'"
#define LOGIN  "action=off\nusername=u\npassword=p\n"
#define PIN    "sha256//47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="

#define assert_contains(text, part) assert_non_null(strstr(text, part))

static struct fence_error error;
static struct fence_args args;
static struct redfish_settings settings;
static struct redfish_system parsed_system;

/* Parses the driver's parameters. Returns the error message, or "" if they are valid. */
static const char *parse_settings(const char *text)
{
	static const struct fence_driver driver = {.name = "redfish",
						   .params = fence_redfish_params,
						   .n_params = FENCE_REDFISH_PARAMS,
						   .actions = ~0U};
	static char input[1024];

	strcpy(input, text);
	assert_int_equal(fence_args_init(&args, &driver, &error), 0);
	assert_int_equal(fence_args_parse_stdin(&args, input, strlen(input), &error), 0);
	assert_int_equal(fence_args_validate(&args, &error), 0);
	return redfish_parse_settings(&args, &settings, &error) < 0 ? error.text : "";
}

/*
 * Parses JSON in which single quotes stand for double quotes. The result is valid until the next
 * call.
 */
static const json_t *parse_quoted_json(const char *text)
{
	static json_t *json;
	char body[1024];

	strcpy(body, text);
	for (char *at = body; (at = strchr(at, '\''));)
		*at = '"';
	json_decref(json);
	json = redfish_parse_body(body, strlen(body));
	return json;
}

/* Parses a Redfish system resource. Returns the error message, or "" if it is valid. */
static const char *parse_system(const char *text)
{
	parsed_system = (struct redfish_system){0};
	return redfish_system_parse(parse_quoted_json(text), HOST, SYSTEM, &parsed_system, &error) <
			       0
		       ? error.text
		       : "";
}

static enum redfish_state parse_power_state(const char *properties)
{
	char text[512];

	snprintf(text, sizeof text, "{" TYPE ",%s}", properties);
	parse_system(text);
	return parsed_system.state;
}

TEST(host_address_forms)
{
	static const char *const good[][2] = {
		{LOGIN "ip=bmc-1.example", "bmc-1.example:443"},
		{LOGIN "ipaddr=10.0.0.1\nipport=8443", "10.0.0.1:8443"},
		{LOGIN "ip=fd00::1", "[fd00::1]:443"},
		{LOGIN "ip=[fd00::1]", "[fd00::1]:443"},
		{LOGIN "ip=fe80::1%eth0", "[fe80::1%25eth0]:443"},
	};
	static const char *const bad[] = {LOGIN "ip=a@b",	LOGIN "ip=a/b",	 LOGIN "ip=a:443",
					  LOGIN "ip=[::1]:443", LOGIN "ip=::1%", LOGIN "ip=[::1"};

	for (size_t i = 0; i < FENCE_LENGTH(good); i++) {
		assert_string_equal(parse_settings(good[i][0]), "");
		assert_string_equal(settings.host, good[i][1]);
	}
	for (size_t i = 0; i < FENCE_LENGTH(bad); i++)
		assert_contains(parse_settings(bad[i]), "is not an address");
	assert_contains(parse_settings(LOGIN), "ip is missing");
}

TEST(settings_are_validated)
{
	assert_string_equal(parse_settings(LOGIN "ip=b\nssl_pin=" PIN ";" PIN), "");
	/* This driver's reply timeout differs from the default of the other drivers. */
	assert_int_equal(settings.reply_us, 10 * USEC_PER_SEC);
	assert_contains(parse_settings(LOGIN "ip=b\nssl_pin=/etc/key.pem"), "not of the form");
	assert_contains(parse_settings(LOGIN "ip=b\nssl_pin=" PIN ";"), "not of the form");
	assert_contains(parse_settings(LOGIN "ip=b\nssl_insecure=1\nssl_pin=" PIN), "together");
	assert_contains(parse_settings(LOGIN "ip=b\nsystems_uri=1"), "systems_uri=1 is not a path");
	assert_contains(parse_settings(LOGIN "ip=b\nsystems_uri=/"), "is not a path");
	assert_contains(parse_settings(LOGIN "ip=b\nsystems_uri=" SYSTEM "/../2"), "is not a path");
	assert_contains(parse_settings("action=status\nip=b\nusername=u"), "password is missing");
	assert_string_equal(parse_settings("action=certificate\nip=b"), "");
}

TEST(links_must_stay_on_same_host)
{
	static const char *const own[] = {"/a", "https://bmc/a", "HTTPS://BMC:443/a", "//bmc/a"};
	static const char *const foreign[] = {"http://bmc/a",	   "https://bmc:44/a",
					      "https://bm/a",	   "https://bmc:443@other/a",
					      "https://bmc.net/a", "//other/a"};
	static const char *const bad[] = {NULL,	  "",	     "a",	  "@other/a",
					  "/a b", "/a\r\nb", "/a/%2E%2E", "https://bmc"};
	char path[REDFISH_PATH_SIZE];

	for (size_t i = 0; i < FENCE_LENGTH(own); i++) {
		assert_int_equal(redfish_link_to_path(HOST, own[i], path), 0);
		assert_string_equal(path, "/a");
	}
	for (size_t i = 0; i < FENCE_LENGTH(foreign); i++)
		assert_int_equal(redfish_link_to_path(HOST, foreign[i], path), -EXDEV);
	for (size_t i = 0; i < FENCE_LENGTH(bad); i++)
		assert_int_equal(redfish_link_to_path(HOST, bad[i], path), -EINVAL);
	assert_int_equal(redfish_link_to_path("bmc:8443", "https://bmc/a", path), -EXDEV);

	assert_false(redfish_is_other_system(SYSTEM "/", "/redfish/v1/systems/1/Actions/Reset"));
	assert_false(redfish_is_other_system(SYSTEM, "/redfish/v1/Actions/Reset"));
	assert_true(redfish_is_other_system(SYSTEM, SYSTEM "0/Actions/Reset"));
	assert_true(redfish_is_other_system(SYSTEM "0", SYSTEM));
}

TEST(only_exact_off_counts_as_off)
{
	static const char *const unknown[] = {
		"'PowerState':null",
		"'PowerState':0",
		"'PowerState':''",
		"'PowerState':'Offline'",
		"'PowerState':'Off\\u0000line'",
		"'PowerState':['Off']",
		"'Oem':{'PowerState':'Off'}",
		"'PowerState':'On','PowerState':'Off'",
		"'PowerState':'On','Power\\u0053tate':'Off'",
		"'PowerState':'Off','Status':{'State':'UnavailableOffline'}",
		"'PowerState':'Off','Status':{'State':'Absent'}",
	};

	for (size_t i = 0; i < FENCE_LENGTH(unknown); i++)
		assert_int_equal(parse_power_state(unknown[i]), REDFISH_STATE_UNKNOWN);
	assert_int_equal(parse_power_state("'PowerState':'PoweringOff'"),
			 REDFISH_STATE_POWERING_OFF);
	assert_int_equal(parse_power_state("'PowerState':'Off','Status':{'State':'Disabled'}"),
			 REDFISH_STATE_OFF);
	/* Defects elsewhere in the resource do not prevent fencing. */
	assert_int_equal(parse_power_state("'PowerState':'Off','Model':'\xff','Model':'a\\u0000'"),
			 REDFISH_STATE_OFF);
}

TEST(wrong_resource_is_rejected)
{
	assert_contains(parse_system("{'PowerState':'Off'}"), "not a computer system");
	assert_contains(parse_system("{'@odata.type':'#Manager.v1_0_0.Manager'}"), "#Manager");
	assert_contains(parse_system("{" TYPE ",'@odata.id':'" SYSTEM "0'}"), "Systems/10");
	assert_true(error.final);
	assert_string_equal(parse_system("{" TYPE ",'@odata.id':'/redfish/v1/systems/1/'}"), "");
}

TEST(reset_action_is_parsed)
{
	parse_power_state("'Actions':{'#ComputerSystem.Reset':{'target':'" SYSTEM "/R'}}");
	assert_string_equal(parsed_system.reset, SYSTEM "/R");
	assert_true(parsed_system.resets & 1U << REDFISH_RESET_FORCE_OFF);
	parse_power_state("'Actions':{'#ComputerSystem.Reset':{'target':'" SYSTEM "2/R',"
			  "'ResetType@Redfish.AllowableValues':[7,'Nmi','PushPowerButton']}}");
	assert_string_equal(parsed_system.reset, "");
	assert_int_equal(parsed_system.resets, 1U << REDFISH_RESET_NMI);
}

TEST(identity_is_parsed)
{
	parse_power_state(
		"'UUID':null,'SerialNumber':'S1\\u0000\\u0000','SKU':'K','HostName':'a\\nuuid=1'");
	assert_string_equal(parsed_system.uuid, "");
	assert_string_equal(parsed_system.serial, "S1");
	assert_string_equal(parsed_system.name, "a?uuid=1");
	parse_power_state("'Manufacturer':'Dell Inc.','SerialNumber':'CN7475','SKU':'7XK2B13'");
	assert_string_equal(parsed_system.serial, "7XK2B13");
}

TEST(collection_needs_exactly_one_member)
{
	static const char *const refused[] = {
		"{}",
		"{'Members':[]}",
		"{'Members':[{'@odata.id':'/a'},{'@odata.id':'/b'}]}",
		"{'Members':[{'@odata.id':'/a'}],'Members@odata.count':2}",
		"{'Members':[{'@odata.id':'/a'}],'Members@odata.nextLink':'/more'}",
		"{'Members':[{'@odata.id':'https://other/a'}]}",
	};
	char path[REDFISH_PATH_SIZE] = "";

	for (size_t i = 0; i < FENCE_LENGTH(refused); i++) {
		assert_true(redfish_get_only_system(parse_quoted_json(refused[i]), HOST, path,
						    &error) < 0);
		assert_string_equal(path, "");
	}
	assert_int_equal(
		redfish_get_only_system(parse_quoted_json("{'Members':[{'@odata.id':'/a'}]}"), HOST,
					path, &error),
		0);
	assert_string_equal(path, "/a");
}

TEST(errors_and_tasks)
{
	const json_t *json =
		parse_quoted_json("{'error':{'message':'general','@Message.ExtendedInfo':"
				  "[{'MessageId':'IDRAC.2.4.RAC0218'}]}}");
	char text[REDFISH_TEXT_SIZE];

	redfish_extract_message(json, text);
	assert_string_equal(text, "IDRAC.2.4.RAC0218");
	assert_true(redfish_is_session_limit(json));
	json = parse_quoted_json(
		"{'TaskState':'Exception','Messages':[{'Message':'a'},{'Message':'b'}]}");
	redfish_extract_message(json, text);
	assert_string_equal(text, "b");
	assert_false(redfish_is_session_limit(json));
	assert_true(redfish_task_failed(200, json));
	assert_false(redfish_task_failed(202, parse_quoted_json("{'TaskState':'Running'}")));
	assert_false(redfish_task_failed(404, NULL));
}

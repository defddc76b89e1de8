/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests how the IPMI and Modbus drivers interpret their parameters. */
#include "fence/agents/api_internal.h"
#include "fence/agents/ipmi.h"
#include "fence/agents/modbus.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

/*
 * Drivers that consist only of their parameter tables, because the real drivers would need their
 * libraries.
 */
static const struct fence_driver ipmi = {
	.name = "ipmi",
	.params = fence_ipmi_params,
	.n_params = FENCE_IPMI_PARAMS,
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_STATUS) | FENCE_ACTION_BIT(FENCE_ACTION_OFF) |
		   FENCE_ACTION_BIT(FENCE_ACTION_REBOOT),
};
static const struct fence_driver modbus = {
	.name = "modbus",
	.params = fence_modbus_params,
	.n_params = FENCE_MODBUS_PARAMS,
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_STATUS) | FENCE_ACTION_BIT(FENCE_ACTION_OFF),
};

static struct fence_args args;
static char buffer[4096];
static struct fence_error error;

/*
 * Parses the input for a driver. Returns false if the validation common to all drivers rejects it.
 */
static bool parse_driver_input(const struct fence_driver *driver, const char *text)
{
	error.text[0] = '\0';
	strcpy(buffer, text);
	assert_int_equal(fence_args_init(&args, driver, &error), 0);
	return fence_args_parse_stdin(&args, buffer, strlen(text), &error) == 0 &&
	       fence_args_validate(&args, &error) == 0;
}

static const char *ipmi_settings_error(const char *text, struct fence_ipmi_settings *s)
{
	return parse_driver_input(&ipmi, text) && fence_ipmi_parse_settings(&args, s, &error) == 0
		       ? ""
		       : error.text;
}

static const char *modbus_settings_error(const char *text, struct fence_modbus_settings *s)
{
	return parse_driver_input(&modbus, text) &&
			       fence_modbus_parse_settings(&args, s, &error) == 0
		       ? ""
		       : error.text;
}

TEST(valid_ipmi_settings)
{
	struct fence_ipmi_settings s;

	assert_string_equal(ipmi_settings_error("action=off\nip=10.0.0.1\n", &s), "");
	assert_string_equal(s.host, "10.0.0.1:623");
	assert_true(s.interface == FENCE_IPMI_LAN_2_0 && s.cipher == -1 && s.privilege == 3);
	assert_true(!s.username && !s.password && s.kg_bytes == 0);
	assert_string_equal(
		ipmi_settings_error(
			"action=off\nip=fe80::1%eth0\nipport=6230\ncipher=17\n"
			"username=u\npassword=p\nprivlvl=operator\n"
			"hexadecimal_kg=0x00fF10\nworkaround_flags=opensesspriv,authcap\n",
			&s),
		"");
	assert_string_equal(s.host, "[fe80::1%eth0]:6230");
	assert_true(s.cipher == 17 && s.privilege == 3 && s.kg_bytes == 3);
	assert_memory_equal(s.kg, "\x00\xff\x10", 3); /* A zero byte is part of the key. */
	assert_true(s.workarounds == (0x10 | 0x01));
	assert_string_equal(ipmi_settings_error("action=off\nip=[::1]\n", &s), "");
	assert_string_equal(s.host, "[::1]:623");
	assert_string_equal(
		ipmi_settings_error(
			"action=off\nip=b\nlanplus=0\nauth=md2\nworkaround_flags=idzero\n", &s),
		"");
	assert_true(s.interface == FENCE_IPMI_LAN_1_5 && s.authentication == 1 &&
		    s.workarounds == 2);
	assert_string_equal(ipmi_settings_error("action=off\ninband=1\n", &s), "");
	assert_true(s.interface == FENCE_IPMI_IN_BAND);
	assert_string_equal(s.host, "/dev/ipmi0");
	assert_string_equal(
		ipmi_settings_error("action=status\nip=b\nprivlvl=user\nworkaround_flags=none\n",
				    &s),
		"");
	assert_true(s.privilege == 2 && s.workarounds == 0);
}

TEST(invalid_ipmi_settings)
{
	static const struct {
		const char *text, *complaint;
	} rows[] = {
		{"action=off\n", "ip is missing"},
		{"action=off\nip=a b\n", "ip=a b is not an address"},
		{"action=off\nip=-x;y\n", "not an address"},
		{"action=off\nip=b\ncipher=0\n", "cipher=0 is refused"},
		{"action=off\nip=b\ncipher=4\n", "cipher=4 must be auto"},
		{"action=off\nip=b\ncipher=best\n", "cipher=best must be auto"},
		{"action=off\nip=b\nprivlvl=user\n", "privlvl=user may not switch power"},
		{"action=off\nip=b\nprivlvl=callback\n", "privlvl=callback is not one of"},
		{"action=off\nip=b\nhexadecimal_kg=abc\n", "hexadecimal_kg must be"},
		{"action=off\nip=b\nhexadecimal_kg=zz\n", "hexadecimal_kg has an invalid digit"},
		{"action=off\nip=b\nhexadecimal_kg=000102030405060708090a0b0c0d0e0f1011121314\n",
		 "hexadecimal_kg must be"},
		{"action=off\nip=b\nlanplus=0\nhexadecimal_kg=00\n", "requires IPMI 2.0"},
		{"action=off\nip=b\nworkaround_flags=magic\n",
		 "workaround_flags: magic is not known"},
		{"action=off\nip=b\nworkaround_flags=authcap,\n", ""},
		{"action=off\nip=b\nworkaround_flags=idzero\n", "idzero does not apply"},
		{"action=off\nip=b\nlanplus=0\nworkaround_flags=opensesspriv\n", "does not apply"},
		{"action=off\nip=b\ninband=1\n", "are mutually exclusive"},
		{"action=off\ninband=1\ndevice=ipmi0\n", "device=ipmi0 is not an absolute path"},
		{"action=reboot\ninband=1\n", "cannot power itself on again"},
		{"action=off\nip=b\nusername=01234567890123456\n", "username is longer than 16"},
		{"action=off\nip=b\npassword=012345678901234567890\n",
		 "password is longer than 20"},
		{"action=off\nip=b\nlanplus=0\npassword=01234567890123456\n", "longer than 16"},
	};

	for (size_t i = 0; i < FENCE_LENGTH(rows); i++) {
		struct fence_ipmi_settings s;
		const char *message = ipmi_settings_error(rows[i].text, &s);

		if (!strstr(message, rows[i].complaint) || (!rows[i].complaint[0] && message[0]))
			fail_msg("%s: said \"%s\"", rows[i].text, message);
	}
}

TEST(valid_modbus_settings)
{
	struct fence_modbus_settings s;
	const char *names;
	char line[64];

	assert_string_equal(modbus_settings_error(
				    "action=off\nip=10.0.0.1\nplug=0,7/107\nread_offset=100\n", &s),
			    "");
	assert_true(s.n == 2 && s.outlets[0].write == 0 && s.outlets[0].read == 100 &&
		    s.outlets[1].write == 7 && s.outlets[1].read == 107);
	assert_true(s.unit == 1 && s.write_on == 1 && s.write_off == 0 && s.read_on == 1);
	assert_string_equal(
		modbus_settings_error(
			"action=off\nip=b\nport=n2\noutlets=n1:0+1,n2:2+3/103,n22:4\n", &s),
		"");
	assert_true(s.n == 2 && s.outlets[0].write == 2 && s.outlets[1].write == 3 &&
		    s.outlets[1].read == 103);
	names = s.names;
	assert_true(fence_modbus_next_outlet_name(&names, line, sizeof line));
	assert_string_equal(line, "n1,0+1");
	assert_true(fence_modbus_next_outlet_name(&names, line, sizeof line));
	assert_true(fence_modbus_next_outlet_name(&names, line, sizeof line));
	assert_string_equal(line, "n22,4");
	assert_false(fence_modbus_next_outlet_name(&names, line, sizeof line));
	assert_string_equal(
		modbus_settings_error(
			"action=off\ndevice=/dev/ttyS0\nbaud=9600\nparity=none\nunit=9\n"
			"table=holding\non_value=2\noff_value=1\nread_table=input\n"
			"read_on_value=512\nread_off_value=0\nread_mask=512\nplug=5\n",
			&s),
		"");
	assert_true(s.serial && s.baud == 9600 && s.parity == 'N' && s.unit == 9);
	assert_true(s.write_table == FENCE_MODBUS_HOLDING && s.read_table == FENCE_MODBUS_INPUT);
	assert_int_equal(fence_modbus_value_to_power(&s, 0x0200), FENCE_POWER_ON);
	assert_int_equal(fence_modbus_value_to_power(&s, 0xfdff), FENCE_POWER_OFF);
	s.read_mask = 0xffff;
	assert_int_equal(fence_modbus_value_to_power(&s, 7), FENCE_POWER_UNKNOWN);
}

TEST(invalid_modbus_settings)
{
	static const struct {
		const char *text, *complaint;
	} rows[] = {
		{"action=off\nplug=0\n", "ip is missing: specify ip for Modbus TCP"},
		{"action=off\nip=b\ndevice=/dev/ttyS0\nplug=0\n", "are mutually exclusive"},
		{"action=off\ndevice=ttyS0\nplug=0\n", "not an absolute path"},
		{"action=off\nip=b\n", "plug is missing"},
		{"action=off\nip=b\nplug=x\n", "no outlet is named x"},
		{"action=off\nip=b\nplug=1x\n", "is not an outlet"},
		{"action=off\nip=b\nplug=70000\n", "is not an outlet"},
		{"action=off\nip=b\nplug=65535\nread_offset=1\n", "is not an outlet"},
		{"action=off\nip=b\nplug=1/\n", "is not an outlet"},
		{"action=off\nip=b\nplug=1,\n", "plug ends with a comma"},
		{"action=off\nip=b\nplug=1,,2\n", "is not an outlet"},
		{"action=off\nip=b\nplug=1,1\n", "outlet 1 is listed twice"},
		{"action=off\nip=b\nplug=n1,0\noutlets=n1:0\n", "outlet 0 is listed twice"},
		{"action=off\nip=b\nplug=n1\noutlets=n1\n", "outlets: n1 is not NAME:OUTLET"},
		{"action=off\nip=b\nplug=n1\noutlets=n1:0+\n", "is not an outlet"},
		{"action=off\nip=b\nplug=0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16\n", "at most 16"},
		{"action=off\nip=b\nplug=0\non_value=0\n", "the same"},
		{"action=off\nip=b\nplug=0\non_value=2\n",
		 "a coil accepts only the values 0 and 1"},
		{"action=off\nip=b\nplug=0\ntable=holding\nread_mask=2\n",
		 "the same after read_mask"},
		{"action=off\nip=b\nplug=0\nread_on_value=3\n", "can report only 0 or 1"},
		{"action=off\nip=b\nplug=0\ntable=discrete\n", "table=discrete is not one of"},
		{"action=off\ndevice=/dev/x\nplug=0\nunit=0\n",
		 "must be 1 to 247 on a serial line"},
	};

	for (size_t i = 0; i < FENCE_LENGTH(rows); i++) {
		struct fence_modbus_settings s;
		const char *message = modbus_settings_error(rows[i].text, &s);

		if (!strstr(message, rows[i].complaint))
			fail_msg("%s: said \"%s\"", rows[i].text, message);
	}
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The parameters of the Modbus driver. This file does no I/O.
 *
 * An outlet is given as WRITE[/READ]: the 0-based address that switches the outlet, and optionally
 * the address from which its state is read. The parameter `plug` is a list of outlets and names.
 * The parameter `outlets` defines the names, as a comma-separated list of NAME:OUTLET[+OUTLET...].
 */
#include "fence/agents/modbus.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* clang-format off */
const struct fence_param fence_modbus_params[FENCE_MODBUS_PARAMS] = {
	{.name = "ip", .old_name = "ipaddr", .letter = 'a',
	 .text = "IPv4 address, IPv6 address or hostname of the device (Modbus TCP)"},
	{.name = "ipport", .letter = 'u', .kind = FENCE_KIND_INTEGER, .default_value = "502",
	 .min = 1, .max = 65535, .text = "TCP port of the device"},
	{.name = "device", .text = "Serial device for Modbus RTU, used instead of ip"},
	{.name = "baud", .kind = FENCE_KIND_SELECT, .default_value = "19200",
	 .options = "1200|2400|4800|9600|19200|38400|57600|115200",
	 .text = "Baud rate of the serial line"},
	{.name = "parity", .kind = FENCE_KIND_SELECT, .default_value = "even",
	 .options = "even|odd|none", .text = "Parity of the line"},
	{.name = "data_bits", .kind = FENCE_KIND_INTEGER, .default_value = "8", .min = 7, .max = 8,
	 .text = "Data bits of the serial line"},
	{.name = "stop_bits", .kind = FENCE_KIND_INTEGER, .default_value = "1", .min = 1, .max = 2,
	 .text = "Stop bits of the serial line"},
	{.name = "unit", .kind = FENCE_KIND_INTEGER, .default_value = "1", .max = 255,
	 .text = "Unit ID (1 to 247 on a serial line)"},
	{.name = "plug", .old_name = "port", .letter = 'n',
	 .text = "Comma-separated outlets of the node; each is a zero-based address, a pair of "
		 "write and read addresses (WRITE/READ), or a name defined in outlets"},
	{.name = "outlets", .text = "Names for plug: NAME:OUTLET[+OUTLET...],..."},
	{.name = "table", .kind = FENCE_KIND_SELECT, .default_value = "coil",
	 .options = "coil|holding", .text = "Modbus table to write: coils or holding registers"},
	{.name = "on_value", .kind = FENCE_KIND_INTEGER, .default_value = "1", .max = 65535,
	 .text = "Value that switches an outlet on"},
	{.name = "off_value", .kind = FENCE_KIND_INTEGER, .default_value = "0", .max = 65535,
	 .text = "Value that switches an outlet off"},
	{.name = "read_table", .kind = FENCE_KIND_SELECT, .options = "coil|discrete|holding|input",
	 .text = "Modbus table to read the state from (default: the table that is written)"},
	{.name = "read_offset", .kind = FENCE_KIND_INTEGER, .default_value = "0", .max = 65535,
	 .text = "Offset from an outlet's write address to its read address; not used for outlets "
		 "that are given as WRITE/READ"},
	{.name = "read_on_value", .kind = FENCE_KIND_INTEGER, .max = 65535,
	 .text = "Value that the device reports for an outlet that is on (default: on_value)"},
	{.name = "read_off_value", .kind = FENCE_KIND_INTEGER, .max = 65535,
	 .text = "Value that the device reports for an outlet that is off (default: off_value)"},
	{.name = "read_mask", .kind = FENCE_KIND_INTEGER, .default_value = "65535", .min = 1,
	 .max = 65535, .text = "Bit mask applied to the value read back"},
	{.name = "method", .letter = 'm', .kind = FENCE_KIND_SELECT, .default_value = "onoff",
	 .options = "onoff", .text = "Reboot method: power off and then on"},
};
/* clang-format on */

/* Parses a decimal number that ends at one of `ends` or at the end of the text. */
static int parse_register_address(const char **at, const char *ends, uint32_t *ret)
{
	char *end;
	unsigned long v = strtoul(*at, &end, 10);

	if (!isdigit((unsigned char)**at) || (*end && !strchr(ends, *end)))
		return -EINVAL;
	if (v > UINT16_MAX)
		return -ERANGE;
	*at = end;
	*ret = (uint32_t)v;
	return 0;
}

/* Parses an outlet of the form WRITE[/READ], up to one of the characters in `ends`. */
static int parse_outlet(const char **at, const char *ends, uint32_t offset,
			struct fence_modbus_outlet *ret)
{
	char or_slash[8];
	uint32_t write, read;
	int r;

	(void)snprintf(or_slash, sizeof or_slash, "/%s", ends);
	r = parse_register_address(at, or_slash, &write);
	if (r < 0)
		return r;
	read = write + offset;
	if (**at == '/') {
		(*at)++;
		r = parse_register_address(at, ends, &read);
		if (r < 0)
			return r;
	}
	if (read > UINT16_MAX)
		return -ERANGE;
	*ret = (struct fence_modbus_outlet){.write = (uint16_t)write, .read = (uint16_t)read};
	return 0;
}

/* Parses OUTLET[+OUTLET...], up to ',' or the end. */
static int parse_outlet_list(struct fence_modbus_settings *s, const char **at, uint32_t offset,
			     struct fence_error *error)
{
	for (;;) {
		struct fence_modbus_outlet outlet;
		int r = parse_outlet(at, "+,", offset, &outlet);

		if (r < 0)
			return fence_set_error(error, true,
					       "%.40s is not an outlet: use an address from 0 to "
					       "65535, or a pair of write and read addresses "
					       "(WRITE/READ)",
					       *at);
		for (size_t i = 0; i < s->n; i++) {
			if (s->outlets[i].write == outlet.write)
				return fence_set_error(error, true, "outlet %u is listed twice",
						       outlet.write);
		}
		if (s->n == FENCE_MODBUS_OUTLETS)
			return fence_set_error(error, true, "a node can have at most %d outlets",
					       FENCE_MODBUS_OUTLETS);
		s->outlets[s->n++] = outlet;
		if (**at != '+')
			return 0;
		(*at)++;
	}
}

/* Returns where the outlets of a name begin in `names`, or NULL. */
static const char *find_named_outlets(const char *names, const char *name, size_t n)
{
	while (names && *names) {
		size_t length = strcspn(names, ":,");

		if (names[length] == ':' && length == n && strncmp(names, name, n) == 0)
			return names + length + 1;
		names += strcspn(names, ",");
		names += *names == ',';
	}
	return NULL;
}

static int parse_plug_parameter(struct fence_modbus_settings *s, const char *plug, uint32_t offset,
				struct fence_error *error)
{
	while (*plug) {
		size_t n = strcspn(plug, ",");
		const char *known = find_named_outlets(s->names, plug, n),
			   *at = known ? known : plug;
		int r;

		if (!known && n > 0 && !isdigit((unsigned char)plug[0]))
			return fence_set_error(error, true, "plug: no outlet is named %.*s",
					       (int)(n > 40 ? 40 : n), plug);
		r = parse_outlet_list(s, &at, offset, error);
		if (r < 0)
			return r;
		plug += n;
		if (*plug == ',' && plug[1] == '\0')
			return fence_set_error(error, true, "plug ends with a comma");
		plug += *plug == ',';
	}
	return 0;
}

/* Validates the whole parameter `outlets`, including the names that `plug` does not use. */
static int check_outlet_names(const char *names, uint32_t offset, struct fence_error *error)
{
	while (names && *names) {
		struct fence_modbus_settings scratch = {0};
		size_t n = strcspn(names, ":,");
		int r;

		if (names[n] != ':' || n == 0 || n > 63)
			return fence_set_error(error, true,
					       "outlets: %.40s is not NAME:OUTLET[+OUTLET]", names);
		names += n + 1;
		r = parse_outlet_list(&scratch, &names, offset, error);
		if (r < 0)
			return r;
		names += *names == ',';
	}
	return 0;
}

bool fence_modbus_next_outlet_name(const char **names, char *line, size_t size)
{
	size_t n, name;

	if (!*names || !**names)
		return false;
	n = strcspn(*names, ",");
	name = strcspn(*names, ":,");
	(void)snprintf(line, size, "%.*s,%.*s", (int)name, *names,
		       (int)(n > name ? n - name - 1 : 0), *names + (n > name ? name + 1 : n));
	*names += n + ((*names)[n] == ',');
	return true;
}

enum fence_power fence_modbus_value_to_power(const struct fence_modbus_settings *s, uint16_t value)
{
	uint16_t seen = value & s->read_mask;

	if (seen == (s->read_off & s->read_mask))
		return FENCE_POWER_OFF;
	return seen == (s->read_on & s->read_mask) ? FENCE_POWER_ON : FENCE_POWER_UNKNOWN;
}

static uint16_t get_value_or_default(const struct fence_args *args, const char *name,
				     uint16_t otherwise)
{
	return fence_args_get_string(args, name) ? (uint16_t)fence_args_get_integer(args, name)
						 : otherwise;
}

static int parse_on_off_values(const struct fence_args *args, struct fence_modbus_settings *s,
			       struct fence_error *error)
{
	bool bits;

	s->write_table =
		fence_args_get_choice(args, "table") ? FENCE_MODBUS_HOLDING : FENCE_MODBUS_COIL;
	s->read_table = fence_args_get_string(args, "read_table")
				? (enum fence_modbus_table)fence_args_get_choice(args, "read_table")
				: s->write_table;
	s->write_on = (uint16_t)fence_args_get_integer(args, "on_value");
	s->write_off = (uint16_t)fence_args_get_integer(args, "off_value");
	s->read_on = get_value_or_default(args, "read_on_value", s->write_on);
	s->read_off = get_value_or_default(args, "read_off_value", s->write_off);
	s->read_mask = (uint16_t)fence_args_get_integer(args, "read_mask");
	if (s->write_on == s->write_off)
		return fence_set_error(error, true, "on_value and off_value are the same");
	if (fence_modbus_value_to_power(s, s->read_on) != FENCE_POWER_ON)
		return fence_set_error(
			error, true,
			"read_on_value and read_off_value are the same after read_mask is applied");
	if (s->write_table == FENCE_MODBUS_COIL && (s->write_on > 1 || s->write_off > 1))
		return fence_set_error(error, true, "a coil accepts only the values 0 and 1");
	bits = s->read_table == FENCE_MODBUS_COIL || s->read_table == FENCE_MODBUS_DISCRETE;
	if (bits && (s->read_on > 1 || s->read_off > 1 || !(s->read_mask & 1)))
		return fence_set_error(error, true,
				       "a coil or discrete input can report only 0 or 1");
	return 0;
}

static int parse_transport(const struct fence_args *args, struct fence_modbus_settings *s,
			   struct fence_error *error)
{
	s->ip = fence_args_get_string(args, "ip");
	s->serial = fence_args_get_string(args, "device");
	if (!s->ip == !s->serial)
		return fence_set_error(error, true,
				       s->ip ? "ip and device are mutually exclusive"
					     : "ip is missing: specify ip for Modbus TCP, or "
					       "device for Modbus RTU");
	if (s->serial && s->serial[0] != '/')
		return fence_set_error(error, true, "device=%.64s is not an absolute path",
				       s->serial);
	(void)snprintf(s->port, sizeof s->port, "%s", fence_args_get_string(args, "ipport"));
	s->baud = (int)fence_args_get_integer(args, "baud");
	s->parity = (char)toupper((unsigned char)fence_args_get_string(args, "parity")[0]);
	s->data_bits = (int)fence_args_get_integer(args, "data_bits");
	s->stop_bits = (int)fence_args_get_integer(args, "stop_bits");
	s->unit = (int)fence_args_get_integer(args, "unit");
	/* Unit 0 is not allowed, because it is the broadcast address, which gets no reply. */
	if (s->serial && (s->unit < 1 || s->unit > 247))
		return fence_set_error(error, true, "unit=%d: must be 1 to 247 on a serial line",
				       s->unit);
	return 0;
}

int fence_modbus_parse_settings(const struct fence_args *args, struct fence_modbus_settings *ret,
				struct fence_error *error)
{
	struct fence_modbus_settings s = {.names = fence_args_get_string(args, "outlets")};
	uint32_t offset = (uint32_t)fence_args_get_integer(args, "read_offset");
	enum fence_action action = fence_args_get_action(args);
	const char *plug = fence_args_get_string(args, "plug");
	int r = parse_transport(args, &s, error);

	if (r >= 0)
		r = parse_on_off_values(args, &s, error);
	if (r >= 0)
		r = check_outlet_names(s.names, offset, error);
	if (r >= 0 && plug)
		r = parse_plug_parameter(&s, plug, offset, error);
	if (r < 0)
		return r;
	if (s.n == 0 && action != FENCE_ACTION_MONITOR && action != FENCE_ACTION_LIST &&
	    action != FENCE_ACTION_VALIDATE)
		return fence_set_error(error, true,
				       "plug is missing: specify the outlets of the node");
	s.login_us = fence_args_get_duration_us(args, "login_timeout");
	s.shell_us = fence_args_get_duration_us(args, "shell_timeout");
	*ret = s;
	return 0;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* fence_holdfast_modbus controls PDUs and relays, using libmodbus. */
#include "fence/agents/modbus.h"

#include "fence/agents/deadline.h"

#include <modbus/modbus.h>

#include <errno.h>
#include <string.h>

struct modbus {
	struct fence_modbus_settings settings;
	bool reply_pending; /* a reply that timed out may still arrive */
};

static int modbus_init_settings(const struct fence_args *args, void *device,
				struct fence_error *error)
{
	return fence_modbus_parse_settings(args, &((struct modbus *)device)->settings, error);
}

static const char *get_device_address(const struct modbus *m)
{
	return m->settings.ip ? m->settings.ip : m->settings.serial;
}

static void close_session(modbus_t **ctx)
{
	if (!*ctx)
		return;
	modbus_close(*ctx);
	modbus_free(*ctx);
	*ctx = NULL;
}

/* Sets the response timeout to `us`, or to the time left until `until` if that is shorter. */
static void set_response_timeout(modbus_t *ctx, ha_time until, uint64_t us)
{
	uint64_t left = fence_remaining_us(until, us);

	(void)modbus_set_response_timeout(ctx, (uint32_t)(left / USEC_PER_SEC),
					  (uint32_t)(left % USEC_PER_SEC));
}

static int open_session(struct modbus *m, ha_time until, modbus_t **ret, struct fence_error *error)
{
	const struct fence_modbus_settings *s = &m->settings;
	_cleanup_(close_session) modbus_t *ctx = NULL;

	if (s->ip)
		ctx = modbus_new_tcp_pi(s->ip, s->port);
	else
		ctx = modbus_new_rtu(s->serial, s->baud, s->parity, s->data_bits, s->stop_bits);
	if (!ctx)
		return fence_set_error(error, true, "%.100s: %s", get_device_address(m),
				       modbus_strerror(errno));
	if (modbus_set_slave(ctx, s->unit) < 0)
		return fence_set_error(error, true, "unit=%d: %s", s->unit, modbus_strerror(errno));
	set_response_timeout(ctx, until, s->login_us);
	if (modbus_connect(ctx) < 0)
		return fence_set_error(error, false, "no connection with %.100s%s%s: %s",
				       get_device_address(m), s->ip ? " port " : "",
				       s->ip ? s->port : "", modbus_strerror(errno));
	/*
	 * Replies on a serial line have no sequence number, so a late reply would be mistaken for
	 * the reply about the next outlet. After a timeout, wait and then flush the line.
	 */
	if (!s->ip && m->reply_pending)
		fence_sleep_us(m->settings.shell_us);
	(void)modbus_flush(ctx);
	m->reply_pending = false;
	*ret = TAKE_PTR(ctx);
	return 0;
}

/*
 * Records the failure to read or write an outlet. The error is permanent if the device has rejected
 * the request with a Modbus exception.
 */
static int fail_outlet_access(struct modbus *m, const char *what, unsigned int address,
			      struct fence_error *error)
{
	int e = errno;

	m->reply_pending = true;
	return fence_set_error(error, e == EMBXILFUN || e == EMBXILADD || e == EMBXILVAL,
			       "%.100s, unit %d: cannot %s address %u: %s", get_device_address(m),
			       m->settings.unit, what, address, modbus_strerror(e));
}

static int read_outlet(struct modbus *m, modbus_t *ctx, unsigned int address, uint16_t *ret_value,
		       struct fence_error *error)
{
	uint8_t bit = 0;
	uint16_t word = 0;
	int n = -1;

	switch (m->settings.read_table) {
	case FENCE_MODBUS_COIL:
		n = modbus_read_bits(ctx, (int)address, 1, &bit);
		break;
	case FENCE_MODBUS_DISCRETE:
		n = modbus_read_input_bits(ctx, (int)address, 1, &bit);
		break;
	case FENCE_MODBUS_HOLDING:
		n = modbus_read_registers(ctx, (int)address, 1, &word);
		break;
	case FENCE_MODBUS_INPUT:
		n = modbus_read_input_registers(ctx, (int)address, 1, &word);
		break;
	}
	if (n != 1)
		return fail_outlet_access(m, "read", address, error);
	*ret_value = bit ? bit : word;
	return 0;
}

/*
 * Reads the power state of the node's outlets. It is off only if every outlet is off. A value that
 * is neither on nor off is an error.
 */
static int modbus_read_power_state(void *device, ha_time until, enum fence_power *ret_power,
				   struct fence_error *error)
{
	struct modbus *m = device;
	_cleanup_(close_session) modbus_t *ctx = NULL;
	enum fence_power all = FENCE_POWER_UNKNOWN;
	int r = open_session(m, until, &ctx, error);

	if (r < 0)
		return r;
	for (size_t i = 0; i < m->settings.n; i++) {
		unsigned int address = m->settings.outlets[i].read;
		enum fence_power power;
		/* initialized to on, so that a missed read never counts as off */
		uint16_t value = m->settings.read_on;

		set_response_timeout(ctx, until, m->settings.shell_us);
		r = read_outlet(m, ctx, address, &value, error);
		if (r < 0)
			return r;
		power = fence_modbus_value_to_power(&m->settings, value);
		if (power == FENCE_POWER_UNKNOWN)
			return fence_set_error(
				error, false,
				"%.100s: address %u has the value %u, which is neither on (%u) "
				"nor off (%u)",
				get_device_address(m), address, value, m->settings.read_on,
				m->settings.read_off);
		if (all != FENCE_POWER_ON)
			all = power;
	}
	*ret_power = all;
	return 0;
}

/*
 * Switches all of the node's outlets, and continues if one of them fails. The first failure is
 * reported.
 */
static int modbus_switch_outlets(void *device, enum fence_power_command command, ha_time until,
				 struct fence_error *error)
{
	struct modbus *m = device;
	_cleanup_(close_session) modbus_t *ctx = NULL;
	uint16_t value = command == FENCE_CMD_ON ? m->settings.write_on : m->settings.write_off;
	int first = open_session(m, until, &ctx, error);

	if (first < 0)
		return first;
	if (command != FENCE_CMD_ON && command != FENCE_CMD_OFF)
		return fence_set_error(error, true, "an outlet supports only on and off");
	for (size_t i = 0; i < m->settings.n; i++) {
		int address = m->settings.outlets[i].write, n;
		struct fence_error failure = {0};
		int r;

		set_response_timeout(ctx, until, m->settings.shell_us);
		n = m->settings.write_table == FENCE_MODBUS_COIL
			    ? modbus_write_bit(ctx, address, value)
			    : modbus_write_register(ctx, address, value);
		if (n == 1)
			continue;
		r = fail_outlet_access(m, "write", (unsigned int)address, &failure);
		if (first >= 0) {
			first = r;
			*error = failure;
		}
		/* the session's state is unknown, so use a new one for the other outlets */
		close_session(&ctx);
		r = open_session(m, until, &ctx, &failure);
		if (r < 0)
			break;
	}
	return first;
}

static int modbus_list_outlets(void *device, ha_time, FILE *out, struct fence_error *)
{
	const struct modbus *m = device;
	const char *names = m->settings.names;
	char line[256];

	while (fence_modbus_next_outlet_name(&names, line, sizeof line))
		(void)fprintf(out, "%s\n", line);
	for (size_t i = 0; i < m->settings.n && !m->settings.names; i++)
		(void)fprintf(out, "%u,%u\n", m->settings.outlets[i].write,
			      m->settings.outlets[i].write);
	return 0;
}

/*
 * Checks that the device is reachable by reading the configured outlets. If no outlets are
 * configured, any Modbus response counts as success.
 */
static int modbus_check_reachable(void *device, ha_time until, struct fence_error *error)
{
	struct modbus *m = device;
	_cleanup_(close_session) modbus_t *ctx = NULL;
	enum fence_power power;
	uint16_t value;
	int r;

	if (m->settings.n > 0)
		return modbus_read_power_state(device, until, &power, error);
	r = open_session(m, until, &ctx, error);
	if (r < 0)
		return r;
	set_response_timeout(ctx, until, m->settings.shell_us);
	r = read_outlet(m, ctx, 0, &value, error);
	/* the exception "illegal address" also shows that the device responds */
	return r < 0 && error->final ? 0 : r;
}

const struct fence_driver fence_modbus_driver = {
	.name = "fence_holdfast_modbus",
	.short_text = "Fence agent for Modbus PDUs and relays",
	.long_text =
		"Switches outlets of a PDU or relay board through Modbus TCP or RTU. The off "
		"action succeeds only after the device has reported all outlets of the node as "
		"off twice; reboot waits for this confirmation before it restores power.",
	.params = fence_modbus_params,
	.n_params = FENCE_MODBUS_PARAMS,
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_STATUS) | FENCE_ACTION_BIT(FENCE_ACTION_LIST) |
		   FENCE_ACTION_BIT(FENCE_ACTION_OFF) | FENCE_ACTION_BIT(FENCE_ACTION_ON) |
		   FENCE_ACTION_BIT(FENCE_ACTION_REBOOT),
	.device_size = sizeof(struct modbus),
	.check = modbus_init_settings,
	.read = modbus_read_power_state,
	.send_command = modbus_switch_outlets,
	.list = modbus_list_outlets,
	.monitor = modbus_check_reachable,
};

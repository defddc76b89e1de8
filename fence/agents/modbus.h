/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_MODBUS_H
#define HF_FENCE_AGENTS_MODBUS_H

#include "fence/agents/agent_main.h"

/* maximum number of outlets of one node; the parameter `outlets` may name more */
#define FENCE_MODBUS_OUTLETS 16

enum fence_modbus_table {
	FENCE_MODBUS_COIL,
	FENCE_MODBUS_DISCRETE,
	FENCE_MODBUS_HOLDING,
	FENCE_MODBUS_INPUT,
};

struct fence_modbus_outlet {
	uint16_t write;
	uint16_t read;
};

struct fence_modbus_settings {
	const char *ip; /* address of the device; NULL: it is on a serial line */
	char port[8];
	const char *serial;
	int baud, data_bits, stop_bits, unit;
	char parity;
	enum fence_modbus_table write_table, read_table;
	uint16_t write_on, write_off;
	uint16_t read_on, read_off, read_mask;
	struct fence_modbus_outlet outlets[FENCE_MODBUS_OUTLETS];
	size_t n; /* number of outlets; 0 is allowed for the actions `monitor` and `list` */
	const char *names; /* the parameter `outlets`, or NULL */
	uint64_t login_us, shell_us;
};

#define FENCE_MODBUS_PARAMS 19
extern const struct fence_param fence_modbus_params[FENCE_MODBUS_PARAMS];

/* Parses and validates the parameters, without any I/O. `ret` keeps pointers into `args`. */
_must_check_ int fence_modbus_parse_settings(const struct fence_args *args,
					     struct fence_modbus_settings *ret,
					     struct fence_error *error);
/*
 * Formats the line NAME,ADDRESSES for the next named outlet in *names, and advances *names past it.
 * Returns false at the end of the list.
 */
bool fence_modbus_next_outlet_name(const char **names, char *line, size_t size);
/* Translates the value that was read from one outlet to on, off or unknown. */
enum fence_power fence_modbus_value_to_power(const struct fence_modbus_settings *s, uint16_t value);

#endif

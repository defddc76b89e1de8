/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Chooses the order in which the units of a service start. Each of these rules applies unless it
 * contradicts an earlier one:
 *
 *   1. A unit starts after the units in its After=.
 *   2. A unit starts after the units that it requires or wants.
 *   3. The unit that clients reach starts after the units of the command's other arguments.
 *   4. A timer starts after the other units.
 */
#include "agent/operations/steps/start.h"
#include "lib/util/address.h"

#include <string.h>

#define ORDERED_MAX 32 /* the bits of a set; the plan refuses far fewer units */

struct ordered_unit {
	const char *name;
	json_int_t argument;
	bool is_timer, optional;
	uint32_t depends; /* the set of the units that start directly before this one */
	uint32_t follows; /* likewise, and those that start before them */
};

struct order {
	struct ordered_unit units[ORDERED_MAX];
	size_t n;
};

static bool follows(const struct order *o, size_t later, size_t earlier)
{
	return later == earlier || o->units[later].follows & 1U << earlier;
}

static void start_after(struct order *o, size_t later, size_t earlier)
{
	if (follows(o, earlier, later) || follows(o, later, earlier))
		return;
	o->units[later].depends |= 1U << earlier;
	for (size_t i = 0; i < o->n; i++)
		if (follows(o, i, later))
			o->units[i].follows |= o->units[earlier].follows | 1U << earlier;
}

static void start_after_names(struct order *o, size_t later, const json_t *names)
{
	for (size_t i = 0; i < o->n; i++)
		if (string_array_contains(names, o->units[i].name))
			start_after(o, later, i);
}

static bool listens_on(const char *unit, const char *address)
{
	const struct listening_socket_list listeners = application_list_listeners(unit);
	struct sockaddr_storage fip, bound;

	if (address_parse(address, &fip) < 0)
		return false;
	each_item (l, listeners) {
		if (strcmp(l->address, "0.0.0.0") == 0 || strcmp(l->address, "::") == 0)
			return true;
		if (address_parse(l->address, &bound) >= 0 && address_equal(&bound, &fip))
			return true;
	}
	return false;
}

/*
 * Returns the last listener of the first argument that has one, or o->n. Without an `address`, each
 * unit but a timer counts as a listener.
 */
static size_t find_front(const struct order *o, const char *address)
{
	size_t front = o->n;

	for (size_t i = 0; i < o->n; i++) {
		if (front < o->n && o->units[i].argument != o->units[front].argument)
			break;
		if (!o->units[i].is_timer && (!address || listens_on(o->units[i].name, address)))
			front = i;
	}
	return front;
}

static struct service_unit describe_unit(const struct order *o, const struct ordered_unit *unit)
{
	json_t *depends = message_keep(json_array());

	for (size_t i = 0; i < o->n; i++)
		if (unit->depends & 1U << i)
			strings_append(depends, o->units[i].name);
	return (struct service_unit){
		.unit = unit->name, .depends = depends, .optional = unit->optional};
}

/* A unit follows more units than any unit that it follows, so that number gives a valid order. */
static void store_order(const struct order *o, struct service_unit *ret)
{
	for (int count = 0; count < ORDERED_MAX; count++)
		for (size_t i = 0; i < o->n; i++)
			if (__builtin_popcount(o->units[i].follows) == count)
				*ret++ = describe_unit(o, &o->units[i]);
}

bool unit_order_starts(struct service_unit_list *units, const char *address)
{
	struct order o = {.n = units->n};
	size_t listener, front;

	if (o.n < 2 || o.n > ORDERED_MAX)
		return false;
	for (size_t i = 0; i < o.n; i++) {
		o.units[i].name = units->items[i].unit;
		o.units[i].argument = units->items[i].argument;
		o.units[i].optional = units->items[i].optional;
		o.units[i].is_timer = unit_name_has_type(o.units[i].name, ".timer");
	}
	for (size_t i = 0; i < o.n; i++) {
		json_auto_t *after = unit_get_list(o.units[i].name, UNIT_INTERFACE, "After");

		start_after_names(&o, i, after);
	}
	for (size_t i = 0; i < o.n; i++)
		start_after_names(&o, i, units->items[i].depends);
	listener = find_front(&o, address);
	front = listener < o.n ? listener : find_front(&o, NULL);
	for (size_t i = 0; front < o.n && i < o.n; i++)
		if (!o.units[i].is_timer && o.units[i].argument != o.units[front].argument)
			start_after(&o, front, i);
	for (size_t timer = 0; timer < o.n; timer++)
		for (size_t i = 0; o.units[timer].is_timer && i < o.n; i++)
			if (!o.units[i].is_timer)
				start_after(&o, timer, i);
	store_order(&o, units->items);
	return listener < o.n;
}

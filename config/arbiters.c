/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether the arbiters answer this machine. Waits for them. */
#include "config/internal.h"

#include "include/deciders.h"
#include "util/address.h"
#include "util/address.h"
#include "util/echo.h"

#include <ifaddrs.h>

/* As often as two nodes ask (agent/peers/arbiter.c). */
static unsigned int every_ms(const struct config *config)
{
	uint64_t ms = config->timing.timeout_us / USEC_PER_MSEC / 10;

	return ms < 1 ? 1 : ms > 50 ? 50 : (unsigned int)ms;
}

static bool is_own(const struct sockaddr_storage *to)
{
	struct ifaddrs *all = NULL;
	bool own = false;

	if (getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *i = all; i && !own; i = i->ifa_next)
		own = i->ifa_addr && address_equal(i->ifa_addr, to);
	freeifaddrs(all);
	return own;
}

void config_try_arbiters(const struct config *config, bool must_answer,
			 struct config_report *report)
{
	bool any = false;

	for (char *const *a = config->arbiters; config_has_arbiter(config) && *a; a++) {
		struct sockaddr_storage to;
		unsigned int percent;

		if (address_parse(*a, &to) < 0)
			continue; /* it was checked */
		percent = is_own(&to) ? 0 : echo_percent(&to, every_ms(config));
		any |= percent > 0;
		if (is_own(&to))
			config_report_warning(
				report, 0,
				"cluster: arbiter = \"%s\" is an address of this machine. "
				"If this machine is a node, name an address outside both nodes",
				*a);
		else if (percent == 0)
			config_report_warning(
				report, 0,
				"cluster: arbiter = \"%s\" does not answer this machine. "
				"If this machine is a node, its groups stop when it loses "
				"the other node. Test it: ping %s",
				*a, *a);
		else if (percent < ECHO_GOOD_PERCENT)
			config_report_warning(
				report, 0,
				"cluster: arbiter = \"%s\" answers only %u %% of pings. Add a "
				"second address outside both nodes, such as a switch or a name "
				"server",
				*a, percent);
	}
	if (must_answer && config_has_arbiter(config) && !any)
		config_report_error(report, config_key_line(config, "arbiter"),
				    "cluster: no arbiter answers the pings of this node, so "
				    "its groups would stop when the other node fails. Correct "
				    "the address in arbiter");
}

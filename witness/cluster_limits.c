/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Limits what one cluster can take of the service and of its log. */
#include "witness/service.h"

/* Each rate is several times what a sound cluster needs (docs/design/witness-service.md). */
static const struct budget_rate budget_rates[BUDGET_COUNT_] = {
	[BUDGET_HEARTBEATS_IN] = {.per_second = 4000, .burst = 1000},
	[BUDGET_HEARTBEATS_OUT] = {.per_second = 4000, .burst = 1000},
	[BUDGET_CHUNKS_IN] = {.per_second = 4000, .burst = 8 * WITNESS_CHUNKS_MAX},
	[BUDGET_CHUNKS_OUT] = {.per_second = 500, .burst = 4 * WITNESS_CHUNKS_MAX},
	[BUDGET_UNKNOWN_PEERS] = {.per_second = 40, .burst = 20},
	[BUDGET_OFFERS] = {.per_second = 200, .burst = 100},
	[BUDGET_NEW_ROUTES] = {.per_second = 20, .burst = 2 * NODES_MAX},
	[BUDGET_WRITES] = {.per_second = 25, .burst = 50},
};

bool witness_cluster_spend(struct witness_cluster *cluster, enum witness_budget budget, uint32_t n)
{
	if (budget_spend(&cluster->budgets[budget], budget_rates[budget], n, cluster->service->now))
		return true;
	cluster->n_throttled++;
	return false;
}

void witness_cluster_charge(struct witness_cluster *cluster, enum witness_budget budget, uint32_t n)
{
	budget_charge(&cluster->budgets[budget], budget_rates[budget], n, cluster->service->now);
}

ha_time witness_cluster_available_at(const struct witness_cluster *cluster,
				     enum witness_budget budget)
{
	return budget_available_at(&cluster->budgets[budget], budget_rates[budget], 1);
}

void witness_cluster_log(struct witness_cluster *cluster, enum log_level level, const char *format,
			 ...)
{
	unsigned int suppressed;
	char text[512];
	va_list arguments;

	if (!log_ratelimit(&cluster->log_limit, cluster->service->now.us, &suppressed))
		return;
	if (suppressed > 0)
		log_notice("cluster %s: %u messages were suppressed", cluster->id, suppressed);
	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	log_at_level(level, "cluster %s: %s", cluster->id, text);
}

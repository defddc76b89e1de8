/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Owners of volumes, for clients that know such: names with a number, and no more. */
#include "agent/api/order.h"

#include "util/utf8.h"

#include <stdio.h>
#include <string.h>

static int add(struct order *order, struct config *config)
{
	const char *name = json_string_value(json_object_get(order->parameters, "name"));
	struct account_config *account = &config->accounts[config->n_accounts];

	if (!name || !*name || strlen(name) >= ACCOUNT_SIZE || !utf8_is_printable(name))
		return order_refuse(order, "bad-value",
				    "the name of an account has 1 to %d printable characters",
				    ACCOUNT_SIZE - 1);
	for (uint8_t i = 0; i < config->n_accounts; i++)
		if (strcmp(config->accounts[i].name, name) == 0)
			return config->accounts[i].id == order->id
				       ? 0
				       : order_refuse(order, "exists",
						      "there is an account %s already", name);
	if (config->n_accounts == ACCOUNTS_MAX)
		return order_refuse(order, "too-long", "a cluster has at most %d accounts",
				    ACCOUNTS_MAX);
	*account = (struct account_config){.line = 1, .id = order_new_id(config)};
	(void)snprintf(account->name, sizeof account->name, "%s", name);
	order->id = account->id;
	config->n_accounts++;
	return 0;
}

/* Volumes may keep the id of a removed account: nothing else ever gets that id. */
static int drop(struct order *order, struct config *config)
{
	json_int_t id = json_integer_value(json_object_get(order->parameters, "id"));
	uint8_t i = 0;

	while (i < config->n_accounts && config->accounts[i].id != id)
		i++;
	if (i == config->n_accounts) /* or the answer of the first try was lost */
		return order->id ? 0
				 : order_refuse(order, "bad-target", "there is no such account");
	order->id = config->accounts[i].id;
	config->n_accounts--;
	memmove(&config->accounts[i], &config->accounts[i + 1],
		(size_t)(config->n_accounts - i) * sizeof config->accounts[i]);
	return 0;
}

static json_t *reply_id(const struct order *order, uint64_t)
{
	return json_pack("{s:I}", "id", (json_int_t)order->id);
}

void ctl_account_add(struct ctl_call *call, json_t *parameters, void *userdata)
{
	order_enter(userdata, call, parameters, &(struct order){.edit = add, .reply = reply_id});
}

void ctl_account_remove(struct ctl_call *call, json_t *parameters, void *userdata)
{
	order_enter(userdata, call, parameters, &(struct order){.edit = drop, .reply = reply_id});
}

void ctl_account_list(struct ctl_call *call, json_t *, void *userdata)
{
	const struct api *api = userdata;
	const struct config *config = api->host->config;
	json_t *accounts = json_array();

	for (uint8_t i = 0; i < config->n_accounts; i++)
		(void)json_array_append_new(accounts, json_pack("{s:I, s:s}", "id",
								(json_int_t)config->accounts[i].id,
								"name", config->accounts[i].name));
	ctl_reply_checked(call, json_pack("{s:o}", "accounts", accounts));
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Owners of volumes, for clients that know such: names with a number, and no more. */
#include "manage/order.h"

#include "util/utf8.h"

#include <stdio.h>
#include <string.h>

static void add(struct order *order, struct config *config)
{
	const char *name = order_text(order, "name");
	struct account_config *account = &config->accounts[config->n_accounts];

	if (!name || !*name || strlen(name) >= ACCOUNT_SIZE || !utf8_is_printable(name))
		refuse("bad-value", "the name of an account has 1 to %d printable characters",
		       ACCOUNT_SIZE - 1);
	for (uint8_t i = 0; i < config->n_accounts; i++) {
		if (config->accounts[i].id == order->id &&
		    strcmp(config->accounts[i].name, name) == 0)
			return; /* by the first try */
		if (strcmp(config->accounts[i].name, name) == 0)
			refuse("exists", "there is an account %s already", name);
	}
	if (config->n_accounts == ACCOUNTS_MAX)
		refuse("too-long", "a cluster has at most %d accounts", ACCOUNTS_MAX);
	*account = (struct account_config){.line = 1, .id = order_new_id(config)};
	(void)snprintf(account->name, sizeof account->name, "%s", name);
	order->id = account->id;
	config->n_accounts++;
}

/* Volumes may keep the id of a removed account: nothing else ever gets that id. */
static void drop(struct order *order, struct config *config)
{
	for (uint8_t i = 0; i < config->n_accounts; i++) {
		if (config->accounts[i].id != field_integer(order->q->parameters, "id"))
			continue;
		order->id = config->accounts[i].id;
		ORDER_REMOVE(config->accounts, config->n_accounts, &config->accounts[i]);
		return;
	}
	if (!order->id) /* else the answer of the first try was lost */
		refuse("bad-target", "there is no such account");
}

static json_t *change(struct question *q, order_edit *edit)
{
	struct order order = {0};

	order_carry_out(q, &order, edit);
	return json_pack("{s:I}", "id", (json_int_t)order.id);
}

json_t *account_add(struct question *q)
{
	return change(q, add);
}

json_t *account_remove(struct question *q)
{
	return change(q, drop);
}

json_t *answer_account_list(struct question *q)
{
	const struct config *config = q->config;
	json_t *accounts = json_array();

	for (uint8_t i = 0; i < config->n_accounts; i++)
		(void)json_array_append_new(accounts, json_pack("{s:I, s:s}", "id",
								(json_int_t)config->accounts[i].id,
								"name", config->accounts[i].name));
	return json_pack("{s:o}", "accounts", accounts);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who answers which question, and the parameters that it was given. */
#include "manage/order.h"

#include "report/kind.h"

#include <string.h>
#include <sys/resource.h>

#define NICE 10 /* whoever may read can have it done again and again */

static const struct {
	const char *method;
	question_fn *answer;
	order_edit *edit; /* in its place: all that there is to an order of holdfastd */
} answers[] = {
	/* of clients */
	{"GetStatus", .answer = answer_status},
	{"RatioGet", .answer = answer_ratio},
	{"FenceStatus", .answer = answer_fence_status},
	{"GetEvents", .answer = answer_events},
	{"GetConfig", .answer = answer_config},
	{"GetSettings", .answer = answer_settings},
	{"Explain", .answer = answer_explain},
	{"GetFailovers", .answer = answer_failovers},
	{"JobGet", .answer = answer_job},
	{"JobList", .answer = answer_job_list},
	{"VolumeList", .answer = answer_volume_list},
	{"VolumeSnapshots", .answer = answer_snapshots},
	{"VolumeCreate", .answer = volume_create},
	{"VolumeModify", .answer = volume_modify},
	{"VolumeDelete", .answer = volume_delete},
	{"VolumeRestore", .answer = volume_restore},
	{"VolumeMove", .answer = volume_move},
	{"VolumeSnapshot", .answer = volume_snapshot},
	{"VolumeHeal", .answer = volume_heal},
	{"PairStart", .answer = pair_start},
	{"PairComplete", .answer = pair_complete},
	{"PairModify", .answer = pair_modify},
	{"PairSwitch", .answer = pair_switch},
	{"PairRemove", .answer = pair_remove},
	{"SiteList", .answer = answer_site_list},
	{"SiteRemove", .answer = site_remove},
	{"AccountList", .answer = answer_account_list},
	{"AccountAdd", .answer = account_add},
	{"AccountRemove", .answer = account_remove},
	/* of clients, when holdfastd has done its part */
	{"command", .answer = answer_command},
	{"site-offer", .answer = site_offer},
	{"site-complete", .answer = site_complete},
	/* of holdfastd */
	{"round", .answer = make_round},
	{"volume-keep", .answer = volume_keep},
	{"volume-back", .edit = volume_is_back},
	{"site-seal", .edit = site_seal_anew},
	{"site-update", .edit = site_update},
	{"pair-take", .answer = pair_take},
	{"pair-switch", .answer = pair_switch_along},
	{"pair-bind", .edit = pair_bind},
	{"pair-end", .edit = pair_end},
	{"pair-stay", .edit = pair_stay},
	{"pair-step", .edit = pair_take_step},
	{"pair-mode", .edit = pair_adopt_mode},
	{"pair-keep", .edit = pair_keep},
	{"pair-settle", .edit = pair_settle},
};

void question_answer(struct question *q, int line, int client)
{
	size_t i = 0, n = sizeof answers / sizeof *answers;

	line_begin(line, client);
	if (q->lane == LANE_LONG)
		(void)setpriority(PRIO_PROCESS, 0, NICE);
	while (i < n && strcmp(answers[i].method, q->method) != 0)
		i++;
	if (i == n || !q->parameters)
		refuse("failed", MANAGER_PROGRAM " cannot answer %s", q->method);
	look(q);
	if (answers[i].edit)
		order_own(q, answers[i].edit);
	else
		reply(answers[i].answer(q));
	_exit(EXIT_SUCCESS);
}

/* ---- parameters ---- */

const json_t *given(const struct question *q, const char *name)
{
	const json_t *value = json_object_get(q->parameters, name);

	return json_is_null(value) ? NULL : value;
}

const char *given_text(const struct question *q, const char *name)
{
	return given(q, name) ? needed_text(q, name) : NULL;
}

const char *needed_text(const struct question *q, const char *name)
{
	const char *text = json_string_value(given(q, name));

	if (!text)
		refuse_invalid(name);
	return text;
}

uint64_t given_number(const struct question *q, const char *name, uint64_t fallback)
{
	const json_t *value = given(q, name);

	if (value && (!json_is_integer(value) || json_integer_value(value) < 0))
		refuse_invalid(name);
	return value ? (uint64_t)json_integer_value(value) : fallback;
}

bool given_flag(const struct question *q, const char *name)
{
	const json_t *value = given(q, name);

	if (value && !json_is_boolean(value))
		refuse_invalid(name);
	return json_is_true(value);
}

uint16_t needed_object(const struct question *q, const char *name, const char *kind)
{
	enum config_section section = kind_find(kind)->section;
	const char *text = needed_text(q, name);
	int i = section == CONFIG_VOLUME ? config_find_volume(q->config, text) /* also by its id */
					 : config_find(q->config, section, text);

	if (i < 0)
		refuse_no_such(kind, text);
	return (uint16_t)i;
}

const struct volume_config *needed_volume(const struct question *q)
{
	return &q->config->volumes[needed_object(q, "volume", "volume")];
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who answers which question, and the parameters that it was given. */
#include "manage/order.h"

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
	{"SiteRemove", .answer = site_unpair},
	{"AccountList", .answer = answer_account_list},
	{"AccountAdd", .answer = account_add},
	{"AccountRemove", .answer = account_remove},
	/* of clients, before holdfastd does its part */
	{"idle", .answer = check_idle},
	{"site-key", .answer = site_check_key},
	/* of clients, when holdfastd has done its part */
	{"command", .answer = answer_command},
	{"site-offer", .answer = site_offer},
	{"site-refused", .answer = site_refused},
	{"site-complete", .answer = site_complete},
	/* of holdfastd */
	{"round", .answer = make_round},
	{"reach", .answer = try_reach},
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

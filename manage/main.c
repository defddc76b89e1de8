/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-manager(8): how a question gets to the function that answers it. The process that lasts
 * does no more than start one for each question, so that nothing in a question can harm it.
 */
#include "manage/order.h"

#include "util/capability.h"
#include "util/file.h"
#include "util/log.h"

#include <errno.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sysexits.h>

#define NICE 10 /* whoever may read can have it done again and again */

static const char usage[] = "holdfastd starts holdfast-manager, which has no options. "
			    "See holdfast-manager(8).\n";

/* ---- the process of a question ---- */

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

/* Works on the question until it is answered. `client` -1: nobody waits. */
static _Noreturn void answer(struct question *q, int line, int client)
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

/* ---- the process that lasts ---- */

/* It stays root for the socket of holdfastd, and has to find that in anybody's folder. */
static int confine(void)
{
	const uint64_t kept = CAPABILITY(CAP_DAC_READ_SEARCH);
	int r = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? -errno : capability_bound(kept);

	return r < 0 ? r : capability_drop(kept);
}

/* holdfastd asks again if the line ends without a word, as it does if there is no process. */
static void begin(struct question *q, const char *message, size_t n, struct file_parcel parcel)
{
	look_ahead(q);
	if (n < sizeof(struct asking) || parcel.n == 0 || fork() != 0)
		return;
	(void)setsid(); /* it goes on if this process is ended */
	(void)signal(SIGCHLD, SIG_DFL);
	shortcut_disown();
	(void)dup2(STDERR_FILENO, STDIN_FILENO); /* the socket is the manager's alone */
	memcpy(q, message, sizeof(struct asking));
	q->parameters =
		json_loadb(message + sizeof(struct asking), n - sizeof(struct asking), 0, NULL);
	answer(q, parcel.fd[0], parcel.n > 1 ? parcel.fd[1] : -1);
}

static int serve(void)
{
	static char message[sizeof(struct asking) + 2 * CTL_MESSAGE_MAX];
	struct question question = {0};
	struct file_parcel parcel;
	ssize_t n = file_receive(STDIN_FILENO, message, sizeof message, 0, &parcel);
	int r = n < 0 ? -errno : parcel.n == MANAGER_MEMORIES ? confine() : -EBADMSG;

	if (r >= 0)
		r = look_open(&question, parcel.fd);
	if (r < 0)
		return r;
	(void)signal(SIGCHLD, SIG_IGN);
	if (write(STDIN_FILENO, &(char){MANAGER_READY}, 1) < 0)
		return -errno;
	look_ahead(&question);
	for (;;) {
		shortcut_open(&question);
		shortcut_serve(&question);
		n = file_receive(STDIN_FILENO, message, sizeof message, 0, &parcel);
		if (n <= 0)
			break;
		begin(&question, message, (size_t)n, parcel);
		while (parcel.n > 0)
			let_go(parcel.fd[--parcel.n]);
	}
	shortcut_close();
	return 0;
}

int main(int argc, char **argv)
{
	bool help = argc == 2 && strcmp(argv[1], "--help") == 0;
	int r;

	log_set_name(MANAGER_PROGRAM);
	(void)prctl(PR_SET_NAME, MANAGER_PROGRAM); /* it may have been started by a descriptor */
	if (argc == 2 && strcmp(argv[1], "--version") == 0)
		return printf(MANAGER_PROGRAM " %s\n", HOLDFAST_VERSION) < 0;
	r = argc > 1 ? -ENOTSOCK : serve();
	if (r == -ENOTSOCK) {
		(void)fputs(usage, help ? stdout : stderr);
		return help ? EXIT_SUCCESS : EX_USAGE;
	}
	if (r < 0)
		log_err("cannot work for holdfastd: %s",
			r == -EBADMSG ? "it is of another version" : strerror(-r));
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

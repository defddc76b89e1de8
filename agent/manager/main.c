/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-manager(8): dispatches requests to their handlers. Each request runs in a forked child,
 * so a request that crashes or hangs does not affect the main process.
 */
#include "agent/manager/changes.h"
#include "agent/manager/config_job.h"
#include "agent/manager/maintenance.h"

#include "lib/util/capability.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sysexits.h>

/*
 * The nice value for expensive queries. They run at low priority because any user with read access
 * can issue them repeatedly.
 */
#define NICE 10

static const char usage[] = "holdfast-manager is started by holdfastd and has no options. See "
			    "holdfast-manager(8).\n";

/* ---- the child process that handles one request ---- */

static const struct {
	const char *method;
	manager_handler_fn *handle;
	/* used instead of `handle` for an internal job that only edits the configuration */
	config_edit_fn *edit;
} handlers[] = {
	/* Requests of clients. */
	{"GetStatus", .handle = handle_get_status},
	{"RatioGet", .handle = handle_ratio_get},
	{"FenceStatus", .handle = handle_fence_status},
	{"GetEvents", .handle = handle_get_events},
	{"GetConfig", .handle = handle_get_config},
	{"GetPrediction", .handle = handle_get_prediction},
	{"GetQuorumPlan", .handle = handle_get_quorum_plan},
	{"GetSettings", .handle = handle_get_settings},
	{"Explain", .handle = handle_explain},
	{"GetFailovers", .handle = handle_get_failovers},
	{"GetAvailability", .handle = handle_get_availability},
	{"GetReport", .handle = handle_get_report},
	{"GetBackup", .handle = handle_get_backup},
	{"GroupRestart", .handle = handle_group_restart},
	{"ResourceRestart", .handle = handle_resource_restart},
	{"JobGet", .handle = handle_job_get},
	{"JobList", .handle = handle_job_list},
	{"VolumeList", .handle = handle_volume_list},
	{"VolumeSnapshots", .handle = handle_volume_snapshots},
	{"VolumeCreate", .handle = handle_volume_create},
	{"VolumeModify", .handle = handle_volume_modify},
	{"VolumeDelete", .handle = handle_volume_delete},
	{"VolumeRestore", .handle = handle_volume_restore},
	{"VolumeMove", .handle = handle_volume_move},
	{"VolumeSnapshot", .handle = handle_volume_snapshot},
	{"VolumeHeal", .handle = handle_volume_heal},
	{"PairStart", .handle = handle_pair_start},
	{"PairComplete", .handle = handle_pair_complete},
	{"PairModify", .handle = handle_pair_modify},
	{"PairSwitch", .handle = handle_pair_switch},
	{"PairRemove", .handle = handle_pair_remove},
	{"SiteList", .handle = handle_site_list},
	{"SiteRemove", .handle = handle_site_remove},
	{"AccountList", .handle = handle_account_list},
	{"AccountAdd", .handle = handle_account_add},
	{"AccountRemove", .handle = handle_account_remove},
	{"OperationPlan", .handle = handle_operation_plan},
	{"OperationStart", .handle = handle_operation_start},
	{"OperationGet", .handle = handle_operation_get},
	{"JournalPut", .handle = handle_journal_put},
	{"GetJournal", .handle = handle_get_journal},
	{"SecretPut", .handle = handle_secret_put},
	{"GetConfigLog", .handle = handle_get_config_log},
	{"GetConfigVersion", .handle = handle_get_config_version},
	{"MaintenanceExchange", .handle = handle_maintenance_exchange},
	{"GetKeys", .handle = handle_get_keys},
	{"UnitList", .handle = handle_unit_list},
	{"TokenCreate", .handle = handle_token_create},
	{"TokenRevoke", .handle = handle_token_revoke},
	{"TokenList", .handle = handle_token_list},
	{"AuthorityGet", .handle = handle_authority_get},
	{"AuthorityPut", .handle = handle_authority_put},
	{"SessionEnd", .handle = handle_session_end},
	{"SessionList", .handle = handle_session_list},
	/* Client requests that the manager validates before holdfastd executes them. */
	{"idle", .handle = handle_idle_check},
	{"site-key", .handle = handle_site_check_key},
	/* Client requests that the manager completes after holdfastd has executed its part. */
	{"command", .handle = handle_command_result},
	{"site-offer", .handle = handle_site_offer},
	{"site-refused", .handle = handle_site_pairing_failed},
	{"site-complete", .handle = handle_site_complete},
	/* Internal requests of holdfastd. */
	{"round", .handle = handle_periodic_cycle},
	{"history", .handle = handle_history_update},
	{"reach", .handle = handle_peer_check},
	{"sessions", .handle = handle_session_exchange},
	{"volume-keep", .handle = handle_snapshot_received_data},
	{"volume-back", .edit = volume_edit_snapshot_restored},
	{"site-seal", .edit = site_edit_replace_secret},
	{"site-update", .edit = site_edit_update_identity},
	{"pair-take", .handle = handle_pair_auto_takeover},
	{"pair-switch", .handle = handle_pair_auto_switch},
	{"pair-bind", .edit = pair_edit_bind_to_site},
	{"pair-end", .edit = pair_edit_drop_ended},
	{"pair-stay", .edit = pair_edit_abort_switch},
	{"pair-step", .edit = pair_edit_advance_switch},
	{"pair-mode", .edit = pair_edit_adopt_remote_mode},
	{"pair-keep", .edit = pair_edit_snapshot_synced},
	{"pair-settle", .edit = pair_edit_clear_recovery_flags},
};

/*
 * Runs the handler for the request and exits. `client` is the client's socket, or -1 if no client
 * waits for a reply.
 */
static _Noreturn void run_request_and_exit(struct request_context *req, int control_fd, int client)
{
	size_t i = 0, n = sizeof handlers / sizeof *handlers;

	agent_conn_init(control_fd, client);
	agent_conn_show_output(req->admin);
	varlink_set_audit_context(req->requester, req->typed);
	if (req->queue == QUEUE_LONG || req->queue == QUEUE_HISTORY)
		(void)setpriority(PRIO_PROCESS, 0, NICE);
	while (i < n && strcmp(handlers[i].method, req->method) != 0)
		i++;
	if (i == n || !req->parameters)
		fail_exit("failed", MANAGER_PROGRAM " cannot answer %s", req->method);
	state_copy_refresh(req);
	if (handlers[i].edit)
		config_job_apply_internal(req, handlers[i].edit);
	else
		agent_conn_reply_to_client(handlers[i].handle(req));
	_exit(EXIT_SUCCESS);
}

/* ---- the main process ---- */

/*
 * Drops all capabilities except CAP_DAC_READ_SEARCH. The manager keeps the root user ID, which
 * gives it access to the socket of holdfastd. The capability is needed in case that socket is in
 * another user's directory.
 */
static int drop_privileges(void)
{
	const uint64_t kept = CAPABILITY(CAP_DAC_READ_SEARCH);
	int r = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? -errno
							   : capability_limit_bounding_set(kept);

	return r < 0 ? r : capability_drop_except(kept);
}

/*
 * Forks the process that handles one request. If fork() fails, the control socket closes without a
 * message, and holdfastd retries the request.
 */
static void fork_request_process(struct request_context *req, const char *message, size_t n,
				 struct passed_fds fds)
{
	state_copy_preload_config(req);
	if (n < sizeof(struct manager_request) || fds.n == 0 || fork() != 0)
		return;
	(void)setsid(); /* let the request survive the termination of the main process */
	(void)signal(SIGCHLD, SIG_DFL);
	status_socket_close_in_child();
	/* close the socket to holdfastd, which only the main process may use */
	(void)dup2(STDERR_FILENO, STDIN_FILENO);
	memcpy(req, message, sizeof(struct manager_request));
	req->parameters = json_loadb(message + sizeof(struct manager_request),
				     n - sizeof(struct manager_request), 0, NULL);
	run_request_and_exit(req, fds.fd[0], fds.n > 1 ? fds.fd[1] : -1);
}

static int serve_requests(void)
{
	static char message[sizeof(struct manager_request) + 2 * VARLINK_MESSAGE_MAX];
	struct request_context request = {0};
	struct passed_fds fds;
	ssize_t n = file_receive_with_fds(STDIN_FILENO, message, sizeof message, 0, &fds);
	int r = n < 0 ? -errno : fds.n == MANAGER_SHM_COUNT ? drop_privileges() : -EBADMSG;

	if (r >= 0)
		r = state_copy_open(&request, fds.fd);
	if (r < 0)
		return r;
	(void)signal(SIGCHLD, SIG_IGN);
	if (write(STDIN_FILENO, &(char){MANAGER_READY}, 1) < 0)
		return -errno;
	state_copy_preload_config(&request);
	for (;;) {
		status_socket_open(&request);
		status_socket_serve(&request);
		n = file_receive_with_fds(STDIN_FILENO, message, sizeof message, 0, &fds);
		if (n <= 0)
			break;
		fork_request_process(&request, message, (size_t)n, fds);
		while (fds.n > 0)
			close_client_with_timeout(fds.fd[--fds.n]);
	}
	status_socket_close();
	return 0;
}

int main(int argc, char **argv)
{
	bool help = argc == 2 && strcmp(argv[1], "--help") == 0;
	int r;

	log_set_name(MANAGER_PROGRAM);
	/*
	 * set the process name, which is wrong if the program was executed through a file
	 * descriptor
	 */
	(void)prctl(PR_SET_NAME, MANAGER_PROGRAM);
	if (argc == 2 && strcmp(argv[1], "--version") == 0)
		return printf(MANAGER_PROGRAM " %s\n", HOLDFAST_VERSION) < 0;
	r = argc > 1 ? -ENOTSOCK : serve_requests();
	if (r == -ENOTSOCK) {
		(void)fputs(usage, help ? stdout : stderr);
		return help ? EXIT_SUCCESS : EX_USAGE;
	}
	if (r < 0)
		log_err("cannot attach to holdfastd: %s",
			r == -EBADMSG ? "version mismatch" : strerror(-r));
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_INTERNAL_H
#define HF_AGENT_API_INTERNAL_H

/* What the files of this folder know of each other, by file. README.md says what each is for. */

#include "agent/api/api.h"
#include "include/status.h"
#include "report/command.h"
#include "report/kind.h"

/* ---- the methods that holdfastd answers itself, or begins to ---- */

ctl_handler ctl_command, ctl_ratio_set, ctl_volume_step;
ctl_handler ctl_fence_history, ctl_fence_order, ctl_ocf_look, ctl_ocf_exchange;
ctl_handler ctl_config_state;
ctl_handler ctl_config_put, ctl_config_prepare, ctl_config_reserve, ctl_config_forget;
ctl_handler ctl_config_commit, ctl_config_install, ctl_config_get;
ctl_handler ctl_site_start, ctl_site_complete, ctl_site_status, ctl_site_order, ctl_site_failover;
ctl_handler ctl_peer_talk, ctl_peer_pair, ctl_peer_hello, ctl_peer_demote, ctl_peer_term;

/* ---- manager.c ---- */

_must_check_ int manager_new(struct api *api, struct manager **ret);
struct manager *manager_free(struct manager *manager);
ha_time manager_deadline(const struct manager *manager);
void manager_dispatch(struct manager *manager, ha_time now);
/* Has the manager answer. Of `asking` method, lane, id and command count. `call` NULL: nobody has
 * asked. `parameters` are taken over; NULL: none. */
void manager_ask(struct manager *manager, struct ctl_call *call, const struct asking *asking,
		 json_t *parameters);
/* The same, but the manager only refuses, or hands the call back to `go_on` with what it has found.
 * A command goes on also if no manager answers: then `word` is NULL. `parameters` stay the
 * caller's. */
typedef void manager_checked_fn(struct api *api, struct ctl_call *call, json_t *parameters,
				const struct word *word);
void manager_check(struct manager *manager, struct ctl_call *call, const struct asking *asking,
		   json_t *parameters, manager_checked_fn *go_on);
/* An order of this agent about the volume or site `id`: a name of the table in
 * manage/main.c. */
void manager_order(struct manager *manager, const char *order, uint32_t id, json_t *parameters);
/* An order that changes the configuration is in hand. */
bool manager_is_changing(const struct manager *manager);
bool manager_works_in(const struct manager *manager, enum lane lane);
/* The client has gone. False: it waits for none of these. So are all others of this name. */
bool manager_gone(struct manager *manager, const struct ctl_call *call);

/* ---- board.c, jobs.c ---- */

_must_check_ int board_open(struct api *api);
void board_close(struct api *api);
/* `changing`: an order changes the configuration just now. */
void board_write(struct api *api, bool changing);
/* The same for the manager's shortcut, which may go by it for a second, or until board_spoil(). */
void board_refresh(struct api *api, bool changing);
bool board_is_in_turn(const struct board *board);
void board_config_changed(struct api *api);
/* `why` commands do not reach the node; "": they do. */
void board_note_reach(struct board *board, uint8_t node, const char *why);

void jobs_heard(struct api *api, const struct event *event, const struct event_record *record);
/* Returns the number of the job. */
uint64_t jobs_begin(struct api *api, const struct asking *who, const struct word *what);
/* Ends a job that still runs: failed for the reason `why`, or done if that is "". */
void jobs_end(struct api *api, uint64_t number, const char *why);
/* The process that began the job has ended. */
void jobs_let_go(struct api *api, uint64_t number);
void jobs_say_grown(struct api *api, uint32_t id, uint64_t bytes);

/* ---- command.c, trial.c ---- */

/* Hands a command to the core. Its answer goes to the manager, which tells the client. */
void command_enter(struct api *api, struct ctl_call *call, struct command command);
/* Has the manager tell the client of the command's `code`, and follow it if he waits. */
void command_tell(struct api *api, struct ctl_call *call, const struct command *command);
void commands_gone(struct api *api, const struct ctl_call *call);

/* Hands the command that makes a fault to the core, as command_enter() does. */
void trial_enter(struct api *api, struct ctl_call *call, const struct command *command);
/* If `command` ends the fault of a trial, that trial is forgotten: nothing is left to undo. */
void trials_ended(struct api *api, const struct command *command);
void trials_client_gone(struct api *api, const void *client);
void trials_progress(struct api *api, ha_time now);

/* ---- site.c, peer.c, active.c ---- */

/* The answer to the key that somebody here uses (PeerPair), or why there is none. */
void site_answered(struct api *api, const json_t *parameters);
void sites_progress(struct api *api, ha_time now);
bool sites_gone(struct api *api, const struct ctl_call *call);
/* The site that asks, as holdfast-site has found by its key. `prefix`: "site-" if it has to be
 * paired, "first-" if it is about to be. -1: it is no such site, and the call has been answered. */
int site_caller(const struct api *api, struct ctl_call *call, const char *prefix);

/* Adds what this cluster is to what it says of itself; takes in what the other one says. */
void active_tell(struct api *api, const struct site_config *site, json_t *say);
/* How long until it is to say that again. */
unsigned int active_pause_ms(const struct api *api);
/* The core hears the other site at once: another configuration may be in force afterwards. */
void active_heard(struct api *api, const struct site_config *site, const json_t *said);
/* What PeerDemote is to be called with now, for an order of here; NULL: nothing. */
json_t *active_say(struct api *api, const struct site_config *site);
/* Takes the other site's answer to PeerDemote. False: no such answer is awaited. */
bool active_answered(struct api *api, const struct site_config *site, const json_t *parameters);
void active_progress(struct api *api, ha_time now);
bool active_gone(struct api *api, const struct ctl_call *call);
/* Asks the other site for a promotion that, as the core has found, only it can carry out. False:
 * the command is no such one. */
bool active_pass_on(struct api *api, struct ctl_call *call, const struct command *command);

/* ---- pair.c, pair_told.c, pair_step.c: volumes that are paired with those of other sites ---- */

/* What is known of the pair of volume `id`; a new entry if there is none. Never NULL. */
struct pair_live *pair_live(struct api *api, uint32_t id);
/* What is heard of the site `id`; a new entry if there is none. Never NULL. */
struct site_heard *site_heard(struct api *api, uint32_t id);
/* What is heard of the pair's site; NULL: it has none. */
const struct site_heard *pair_site(struct api *api, const struct pair_config *pair);
/* The newest that is known of its term at the other site. */
struct pair_term pair_newest(struct api *api, const struct pair_config *pair);
/* As far as this node knows. */
enum pair_state pair_state(struct api *api, const struct pair_config *pair);
/* Whether both sites have written without each other. An end that is in use may be written at any
 * time, so until it is compared, or has been stopped, a split is possible and no more. */
enum pair_split { PAIR_SPLIT_NONE, PAIR_SPLIT_POSSIBLE, PAIR_SPLIT_CERTAIN };
enum pair_split pair_split(const struct pair_live *live, const struct volume_pair_report *report,
			   const struct pair_own *own);
/* On the node that has the volume: keeps how far the copy is, and says to all nodes, by an event,
 * that the state has changed. */
void pair_watch(struct api *api, uint8_t volume, const struct pair_config *pair,
		const struct pair_own *own, ha_time now);
/* Keeps what the node that has a paired volume says of the pair. */
void pairs_heard(struct api *api, const struct event *event, const struct event_record *record);
void pair_write_board(struct api *api, uint32_t id, struct board_pair *to);

/* What a site says of a pair. False: it is nothing useful. */
bool pair_read(const json_t *said, struct pair_told *ret);
void pairs_hear(struct site_heard *heard, const json_t *list, ha_time now);
/* What is told to any node of that site: its pairs, and keys that are not used. NULL: we do not
 * know whether they are still so. */
json_t *pairs_tell(const struct api *api, const struct site_config *site);
/* PeerTalk about one volume, with the node that has it there. */
void pair_talk(struct api *api, struct ctl_call *call, uint32_t id, const json_t *parameters);
/* At the coordinator: keys that were used, pairs that were ended there, switches that were not
 * possible. */
void pairs_follow(struct api *api, ha_time now);
/* The volume is to be in use `here`, or at the other site, since its group is only to run at the
 * active one (docs/sites.md, Z10): asks for that, or takes it if the other site is away. */
void pair_follow(struct api *api, const struct volume_config *volume, bool here);

/* This node's side of the pair. False: it does not have the volume, or does not know yet. */
bool pair_own(struct api *api, const struct pair_config *pair, struct pair_own *ret);
/* What volumes may do, by their pairs; and the next step of each pair. */
void pairs_progress(struct api *api, ha_time now);

/* ---- fence.c, ocf.c, config.c ---- */

bool ctl_fence_gone(struct api *api, const struct ctl_call *call);
bool exchanges_gone(struct api *api, const struct ctl_call *call);
void exchanges_done(struct api *api);
void ctl_config_done(struct ctl_config *config);
bool ctl_config_gone(struct api *api, const struct ctl_call *call);
void ctl_config_client_gone(struct api *api, const void *client);

/* ---- parameter.c ---- */

/* A reply for which there was no memory: the client is told so, the agent goes on. */
void ctl_reply_checked(struct ctl_call *call, json_t *parameters);
/* Refused: a stable word, and a sentence. */
void ctl_refuse(struct ctl_call *call, const char *answer, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Tells the client as much of a command as is known without the manager. */
void command_reply_alone(struct ctl_call *call, const struct command *command);
/* Optional parameters. False: one has another type, and the call has been answered. */
bool ctl_get_number(struct ctl_call *call, const json_t *parameters, const char *name,
		    uint64_t fallback, uint64_t *ret);
bool ctl_get_flag(struct ctl_call *call, const json_t *parameters, const char *name, bool *ret);
void ctl_reply_no_such(struct ctl_call *call, const struct kind *kind, const char *name);
/* The index of what `name` names, a "group", "resource", "monitor" or "server"; -1: there is none,
 * and the call has been answered. */
int ctl_get_object(const struct config *config, struct ctl_call *call, const json_t *parameters,
		   const char *name);
/* The server, if there is one, else NODE_NONE. False: the call has been answered. */
bool ctl_get_place(const struct config *config, struct ctl_call *call, const json_t *parameters,
		   uint8_t *ret);

#endif

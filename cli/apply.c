/* SPDX-License-Identifier: GPL-3.0-or-later */
/* config apply: reads the file, shows what is going to happen, and asks. What happens then is in
 * include/transaction.h. */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "include/transaction.h"
#include "util/file.h"
#include "util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* ---- the file ---- */

/* Line of the first byte that is no UTF-8, 0: all is. */
static unsigned int bad_line(const char *text, size_t n)
{
	unsigned int line = 1;
	uint32_t code;

	for (size_t at = 0, step; at < n; at += step) {
		step = utf8_next(text + at, n - at, &code);
		if (step == 0)
			return line;
		line += code == '\n';
	}
	return 0;
}

static char *read_file(struct cli *cli, const char *path)
{
	char *text = NULL;
	size_t n = 0;
	int r = file_load_input(path, CONFIG_TEXT_MAX + 1, &text, &n, NULL);

	if (r >= 0 && n > CONFIG_TEXT_MAX)
		cli_fail(cli, CLI_FAILED, "TooLong", "%s: over 1 MiB", path);
	if (r < 0 || !text)
		cli_fail(cli, CLI_FAILED, "NoFile", "%s: %s", path, strerror(-r));
	if (memchr(text, '\0', n))
		cli_fail(cli, CLI_FAILED, "NoText",
			 "%s: there is a NUL byte in it: this is no text file", path);
	if (bad_line(text, n))
		cli_fail(cli, CLI_FAILED, "NoText", "%s:%u: this line is not UTF-8", path,
			 bad_line(text, n));
	return text;
}

/* ---- what is going to happen ---- */

/* "n2: file:12: error: ..." */
static void show_problems(const struct cli *cli, const struct transaction *t, const char *file)
{
	const json_t *problem;

	for (size_t i = 0; (problem = json_array_get(t->problems, i)); i++) {
		char line[24] = "";

		if (field_integer(problem, "line"))
			snprintf(line, sizeof line, ":%lld", field_integer(problem, "line"));
		text_print(cli->err, "%s: %s%s: %s: %s\n", field_string(problem, "server"), file,
			   line, field_bool(problem, "warning") ? "warning" : "error",
			   field_string(problem, "text"));
	}
}

static void show_plan(const struct cli *cli, const struct transaction *t, const json_t *differences)
{
	bool differs = json_array_size(differences) > 0;
	FILE *out = cli->out;

	if (cli->json)
		return;
	fputs(differs ? "  " : "", out);
	text_put_names(out, differences, "\n  ");
	fputs(differs ? "\n" : "", out);
	if (json_array_size(t->affected)) {
		fputs("groups that must be restarted: ", out);
		text_put_names(out, t->affected, ", ");
		fputc('\n', out);
	}
	for (size_t i = 0; i < t->n; i++)
		if (!t->of[i].client)
			text_print(out,
				   "%s is unreachable: it will get the new configuration when it "
				   "returns\n",
				   t->of[i].name);
	fflush(out);
}

static enum cli_exit confirm_plan(struct cli *cli, const struct transaction *t,
				  const struct cli_args *args)
{
	bool stops = json_array_size(t->running) > 0;

	if (stops && !cli_has(args, "stop-groups"))
		return confirm_ask(cli, "--stop-groups",
				   "Stop these groups, apply it and start them again");
	if (cli_has(args, "yes") || (stops && !cli->interactive))
		return CLI_OK;
	return confirm_ask(cli, "--yes", "Apply it");
}

/* ---- who gives up ---- */

static volatile sig_atomic_t *interrupted;

static void on_signal(int)
{
	*interrupted = 1;
}

/* Says what becomes of the groups that were stopped. A second signal ends this program. */
static void catch_signals(struct transaction *t)
{
	static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction once = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
	struct sigaction former;

	interrupted = &t->interrupted;
	(void)signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		if (sigaction(signals[i], NULL, &former) == 0 && former.sa_handler != SIG_IGN)
			(void)sigaction(signals[i], &once, NULL);
}

/* ---- the end ---- */

static enum cli_exit fail(struct cli *cli, const struct transaction *t, int r, const char *file)
{
	bool told = false;

	if (!t->word)
		return call_failed(cli, t->client, r == -EREMOTEIO && !t->client ? -ECONNRESET : r);
	for (const struct party *party = t->of; party < t->of + t->n; party++) {
		if (party->failed)
			(void)cli_trouble(cli, CLI_FAILED, t->word, "%s: %s", party->name,
					  party->error);
		told |= party->failed;
	}
	if (strcmp(t->word, "NotPrepared") == 0)
		return cli_trouble(cli, CLI_FAILED, t->word,
				   "nothing was changed: not every node accepts %s", file);
	return told ? CLI_FAILED
		    : cli_trouble(cli, r == -ETIMEDOUT ? CLI_TIMEOUT : CLI_FAILED, t->word, "%s",
				  t->why);
}

static const char *outcome(const struct transaction *t, const struct party *party)
{
	if (!party->client)
		return "away";
	if (!t->ordered)
		return "unchanged";
	if (field_bool(party->prepared, "removed"))
		return "removed";
	if (t->started_again)
		return "restarted";
	return field_is(party->state, "hash", t->hash) ? "applied" : "behind";
}

static enum cli_exit report(struct cli *cli, const struct transaction *t, json_t *differences,
			    const char *said)
{
	json_t *servers;

	if (!cli->json) {
		fputs(said, cli->out);
		return CLI_OK;
	}
	servers = json_array();
	for (size_t i = 0; i < t->n; i++)
		(void)json_array_append_new(servers, json_pack("{s:s, s:s}", "name", t->of[i].name,
							       "result", outcome(t, &t->of[i])));
	return cli_print_json(cli, json_pack("{s:s, s:b, s:o, s:O, s:O, s:O, s:O}", "hash", t->hash,
					     "applied", t->ordered, "servers", servers,
					     "differences", differences, "affected", t->affected,
					     "restart", t->restart, "problems", t->problems));
}

/* They are only shown. A file in force that this version cannot read must still be replaceable. */
static json_t *find_differences(const struct cli *cli, const struct transaction *t)
{
	struct cli quiet = cli_quietly(cli);
	bool same = field_is(t->status, "config_hash", t->hash);
	json_t *lines = same ? NULL : config_compare_prepared(&quiet, t->hash);

	if (!same && !lines)
		text_print(cli->err, "cannot show the differences to the configuration in force\n");
	return lines ? lines : json_array();
}

static enum cli_exit apply(struct cli *cli, struct transaction *t, const struct cli_args *args)
{
	_cleanup_json_ json_t *differences = NULL;
	int r = transaction_prepare(t);
	enum cli_exit code;

	show_problems(cli, t, args->arg[0]);
	if (r < 0)
		return fail(cli, t, r, args->arg[0]);
	differences = find_differences(cli, t);
	if (transaction_is_needless(t))
		return report(cli, t, differences,
			      "nothing to change: all nodes use this configuration already\n");
	show_plan(cli, t, differences);
	if (cli_has(args, "dry-run"))
		return report(cli, t, differences, "");
	r = transaction_check(t);
	if (r < 0)
		return fail(cli, t, r, args->arg[0]);
	code = confirm_plan(cli, t, args);
	if (code != CLI_OK)
		return code;
	if (json_array_size(t->restart) == 0)
		catch_signals(t);
	r = transaction_commit(t);
	return r < 0 ? fail(cli, t, r, args->arg[0])
		     : report(cli, t, differences, "applied on all nodes\n");
}

static _Noreturn void apply_offline(struct cli *cli, const struct cli_args *args)
{
	char *argv[] = {(char *)TOOL, (char *)"install", tool_file(cli, args->arg[0]),
			(char *)cli_value(args, "config"), NULL};

	tool_exec(cli, argv, NULL);
}

enum cli_exit cli_config_apply(struct cli *cli, const struct cli_args *args)
{
	static struct transaction t; /* the handler of signals knows it */
	enum cli_exit code;

	if (cli_has(args, "offline"))
		apply_offline(cli, args);
	if (cli_has(args, "config"))
		cli_usage(cli, "--config goes with --offline");
	t = (struct transaction){.socket = cli->socket,
				 .text = read_file(cli, args->arg[0]),
				 .leave_running = cli_has(args, "leave-running")};
	call_member(cli, cli->err);
	t.host = cli->host;
	t.status = call_status(cli);
	cli->goes_on = true; /* to the end of the transaction */
	code = apply(cli, &t, args);
	transaction_done(&t);
	return code;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Determines which guests a resource stops (G34a). The time of a guest's start is no evidence on a
 * shared host, so a guest counts only if an agent's parameters or a stop command name it.
 *
 * The reader of shell scripts knows simple commands, and variables with a single value. It never
 * guesses: a name that it cannot resolve makes the stop unverifiable.
 */
#include "lib/resource/guest.h"

#include "lib/util/file.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define SCRIPT_MAX    ((size_t)256 << 10)
#define WORD_SIZE     256
#define WORDS_MAX     48
#define VARIABLES_MAX 256
#define NESTING_MAX   4	  /* of variables that refer to variables */
#define UNKNOWN	      "$" /* stands for text that is known only when the script runs */
#define IDENTIFIER    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

static const struct client {
	const char *program, *verbs; /* patterns; without verbs, the program always stops a guest */
	const char *engine;	     /* NULL: guest.c cannot find its guests */
} clients[] = {
	{"docker", "stop|kill|rm", "docker"},
	{"podman", "stop|kill|rm", "podman"},
	{"docker-compose", "down|stop|kill", "compose"},
	{"virsh", "shutdown|destroy|managedsave|save", "libvirt"},
	{"machinectl", "poweroff|stop|terminate", "machine"},
	{"lxc-stop", NULL, "lxc"},
	{"podman-compose|podman-remote|nerdctl|incus|lxc|qm|pct|vzctl|xl",
	 "down|stop|shutdown|destroy", NULL},
	{"kubectl", "delete|scale", NULL},
	{"VBoxManage|vboxmanage", "controlvm", NULL},
};

struct command {
	size_t n;
	char word[WORDS_MAX][WORD_SIZE];
};

struct script {
	struct guest_claims *claims;
	char **arguments;
	size_t n_variables;
	struct variable {
		char name[64], value[WORD_SIZE];
	} variables[VARIABLES_MAX];
	bool shifts; /* The positional parameters change. */
	/* The remaining fields describe the position in the text. */
	unsigned int section; /* counts the functions and the branches of `case` */
	bool in_function, handles_stop;
	char directory[WORD_SIZE];
};

static bool matches(const char *word, const char *alternatives)
{
	char pattern[160];

	(void)snprintf(pattern, sizeof pattern, "@(%s)", alternatives);
	return fnmatch(pattern, word, FNM_EXTMATCH) == 0;
}

static void set_unverifiable(struct guest_claims *claims, const char *program)
{
	(void)snprintf(claims->unverifiable, sizeof claims->unverifiable, "%.31s", program);
}

/* Returns NULL if the claim does not fit. */
static struct guest_claim *add_claim(struct guest_claims *claims, const char *engine,
				     const char *name, enum guest_evidence evidence)
{
	struct guest_claim *claim = &claims->list[claims->n];

	if (claims->n == GUEST_CLAIMS_MAX ||
	    snprintf(claim->key, sizeof claim->key, "%s%s%s", engine,
		     *name == '/' || !*engine ? "" : "/", name) >= (int)sizeof claim->key)
		return NULL;
	claim->evidence = evidence;
	claims->n++;
	return claim;
}

/* ---- words ---- */

static void append(char word[static WORD_SIZE], const char *text, size_t n)
{
	size_t used = strlen(word);

	if (used + n < WORD_SIZE)
		(void)snprintf(word + used, WORD_SIZE - used, "%.*s", (int)n, text);
	else
		memcpy(word, UNKNOWN, sizeof UNKNOWN);
}

/* The last word of a command that is too long is unknown. */
static char *add_word(struct command *command)
{
	if (command->n == WORDS_MAX)
		return memcpy(command->word[WORDS_MAX - 1], UNKNOWN, sizeof UNKNOWN);
	return memset(command->word[command->n++], 0, 1);
}

/*
 * Reads one simple command without its quotes, and returns the position of the character that ends
 * it. A quotation ends with its line, because here documents contain single apostrophes.
 */
static const char *read_command(const char *at, struct command *ret)
{
	char quote = 0, *word = NULL;

	for (ret->n = 0; *at && *at != '\n' && (quote || !strchr(";&|()`", *at)); at++) {
		if (*at == '#' && !word)
			return strchrnul(at, '\n');
		if ((!quote && isspace((unsigned char)*at)) || (*at == '\\' && at[1] == '\n')) {
			at += *at == '\\';
			word = NULL;
			continue;
		}
		word = word ?: add_word(ret);
		if (*at == quote)
			quote = 0;
		else if (!quote && (*at == '"' || *at == '\''))
			quote = *at;
		else
			append(word, *at == '`' ? UNKNOWN : at, 1);
	}
	if (*at == '`')
		append(word ?: add_word(ret), UNKNOWN, 1);
	return at;
}

/* ---- variables ---- */

static struct variable *find_variable(struct script *s, const char *name, size_t n)
{
	for (struct variable *v = s->variables; v < s->variables + s->n_variables; v++)
		if (strlen(v->name) == n && strncmp(v->name, name, n) == 0)
			return v;
	return NULL;
}

/* Notes `word` if it is an assignment. A variable with two different values is unknown. */
static void assign(struct script *s, const char *word)
{
	size_t n = strspn(word, IDENTIFIER);
	struct variable *v = find_variable(s, word, n);
	const char *value = word + n + 1;

	if (n == 0 || (word[n] != '=' && strncmp(word + n, "+=", 2) != 0))
		return;
	if (word[n] == '+' || strlen(value) >= WORD_SIZE ||
	    (s->in_function && matches(value, "*$?({)[0-9]*")))
		value = UNKNOWN;
	if (v && strcmp(v->value, value) != 0) {
		(void)strcpy(v->value, UNKNOWN);
	} else if (!v && s->n_variables < VARIABLES_MAX && n < sizeof v->name) {
		v = &s->variables[s->n_variables++];
		(void)snprintf(v->name, sizeof v->name, "%.*s", (int)n, word);
		(void)snprintf(v->value, sizeof v->value, "%s", value);
	}
}

static const char *get_value(struct script *s, const char *name, size_t n, int depth)
{
	const struct variable *v = find_variable(s, name, n);

	if (n != 1 || !isdigit((unsigned char)*name))
		return v ? v->value : NULL;
	/* A function has its own arguments, but assign() keeps them out of variables. */
	for (int i = 0; (!s->in_function || depth > 0) && !s->shifts && s->arguments[i]; i++)
		if (i + 1 == *name - '0')
			return s->arguments[i];
	return NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static void expand(struct script *s, const char *text, int depth, char ret[static WORD_SIZE])
{
	while (*text) {
		bool braces = text[0] == '$' && text[1] == '{';
		const char *name = text + 1 + braces;
		size_t n = *text == '$' ? strspn(name, IDENTIFIER) : 0;
		const char *value =
			n && (!braces || name[n] == '}') ? get_value(s, name, n, depth) : NULL;

		if (value && depth < NESTING_MAX) {
			expand(s, value, depth + 1, ret);
			text = name + n + braces;
		} else {
			append(ret, text++, 1);
		}
		if (strchr(ret, '$')) /* The rest cannot make the word known. */
			return;
	}
}

/* Expands the words, and omits redirections and whatever precedes the program. */
static void expand_command(struct script *s, const struct command *command, struct command *ret)
{
	ret->n = 0;
	for (size_t i = 0; i < command->n && !strpbrk(command->word[i], "<>"); i++) {
		char text[WORD_SIZE] = "", *save = NULL;

		if (ret->n == 0 && matches(command->word[i], "+([A-Za-z0-9_])=*"))
			continue;
		expand(s, command->word[i], 0, text);
		for (char *w = strtok_r(text, " ", &save); w; w = strtok_r(NULL, " ", &save))
			if (ret->n > 0 ||
			    !matches(basename(w),
				     "if|then|else|elif|do|!|{|exec|command|env|sudo|xargs|"
				     "timeout|ocf_run|-*|[0-9]*"))
				append(add_word(ret), w, strlen(w));
	}
}

/* ---- the commands of the engines' clients ---- */

static const struct client *find_client(const char *program)
{
	for (size_t i = 0; i < sizeof clients / sizeof *clients; i++)
		if (matches(program, clients[i].program))
			return &clients[i];
	return NULL;
}

bool guest_is_remote_control(const char *program)
{
	return find_client(program) && strcmp(program, "podman") != 0;
}

/* Returns the value of the first of these options before word `end`, or NULL. */
static const char *get_option_value(const struct command *c, size_t end, const char *options)
{
	for (size_t i = 1; i < end; i++) {
		const char *equals = strchrnul(c->word[i], '=');
		char name[WORD_SIZE] = "";

		append(name, c->word[i], (size_t)(equals - c->word[i]));
		if (matches(name, options))
			return *equals ? equals + 1 : i + 1 < c->n ? c->word[i + 1] : "";
	}
	return NULL;
}

struct call {
	const struct command *command;
	const struct client *client;
	size_t verb; /* the index of the verb */
	bool starts; /* The verb starts the guest. */
	bool opaque; /* The guest is on another host, or is no single container. */
};

/* Returns false if the command neither stops nor starts a guest. */
static bool parse_call(const struct command *c, struct call *ret)
{
	const char *uri;

	*ret = (struct call){.command = c, .client = find_client(basename(c->word[0]))};
	while (ret->client && ret->client->verbs) {
		const char *word = c->word[++ret->verb % WORDS_MAX];

		if (ret->verb == c->n)
			return false;
		ret->starts = matches(word, "start|up|run");
		if (ret->starts || matches(word, ret->client->verbs))
			break;
		if (strcmp(word, "compose") == 0)
			ret->client =
				find_client(matches(c->word[0], "*docker") ? "docker-compose"
									   : "podman-compose");
		else if (strcmp(word, "pod") == 0)
			ret->opaque = true;
		else if (!matches(word, "-*|container|*$*") && c->word[ret->verb - 1][0] != '-')
			return false;
	}
	uri = get_option_value(c, ret->verb, "-c|--connect|-H|--host|--context|--remote|--url");
	ret->opaque |= uri && !matches(uri, "qemu:///system|lxc:///*");
	/* `kill -s HUP` only reloads a container, and `rm` alone does not touch a running one. */
	return ret->client &&
	       !(matches(c->word[ret->verb], "kill") &&
		 get_option_value(c, c->n, "-s*|--signal")) &&
	       !(matches(c->word[ret->verb], "rm") &&
		 !get_option_value(c, c->n, "-*([a-z])f*([a-z])|--force"));
}

/* A guest that is started again in the same section is only restarted, as a shared proxy may be. */
static void note_guest(struct script *s, const struct call *call, const char *engine,
		       const char *name)
{
	struct guest_claims *claims = s->claims;
	struct guest_claim *claim =
		engine && !call->opaque && !strchr(name, '$')
			? add_claim(claims, engine, name,
				    s->handles_stop ? GUEST_STOPPED : GUEST_MENTIONED)
			: NULL;

	if (!claim) {
		if (!call->starts)
			set_unverifiable(claims, basename(call->command->word[0]));
		return;
	}
	claim->section = s->section;
	for (struct guest_claim *old = claims->list; call->starts && old < claim; old++)
		if (old->section == s->section && strcmp(old->key, claim->key) == 0)
			old->evidence = GUEST_MENTIONED;
	claims->n -= call->starts;
}

static void note_compose_project(struct script *s, const struct call *call)
{
	const struct command *c = call->command;
	const char *project = get_option_value(c, call->verb, "-p|--project-name");
	const char *file = get_option_value(c, call->verb, "-f|--file") ?: "";
	char path[2 * WORD_SIZE];

	if (project) {
		note_guest(s, call, "project", project);
		return;
	}
	file += strncmp(file, "./", 2) == 0 ? 2 : 0;
	(void)snprintf(path, sizeof path, "%s/%s", *file == '/' ? "" : s->directory,
		       file + (*file == '/'));
	note_guest(s, call, "compose",
		   (*file == '/' || *s->directory == '/') &&
				   !get_option_value(c, call->verb, "--project-directory")
			   ? path
			   : UNKNOWN);
}

static void read_call(struct script *s, const struct command *c)
{
	struct call call;
	size_t names = 0;
	bool compose;

	if (!parse_call(c, &call))
		return;
	compose = call.client->engine && strcmp(call.client->engine, "compose") == 0;
	if (call.starts && get_option_value(c, c->n, "--name"))
		note_guest(s, &call, call.client->engine, get_option_value(c, c->n, "--name"));
	for (size_t i = call.verb + 1; i < c->n; i++) {
		if (matches(c->word[i - 1], "-t|--time|--timeout|--mode|--rmi|-P") ||
		    matches(c->word[i], "-*|*/*"))
			continue;
		names++;
		/* The operands of Compose select a part of the project. */
		note_guest(s, &call, compose ? NULL : call.client->engine, c->word[i]);
	}
	if (names == 0 && compose)
		note_compose_project(s, &call);
	else if (names == 0)
		note_guest(s, &call, NULL, "");
}

/* ---- scripts ---- */

/* `name` is that of a function or the pattern of a branch, or "" between them. */
static void begin_section(struct script *s, const char *name)
{
	const char *action = s->arguments[0], *suffix = strrchr(name, '_');

	s->section++;
	s->handles_stop = action ? strcmp(suffix ? suffix + 1 : name, action) == 0
				 : !*name && !s->in_function;
}

/* Returns whether the command, which ends at `end`, only delimits a section. */
static bool follow_sections(struct script *s, const struct command *c, const char *end,
			    unsigned int *parentheses)
{
	if (c->n > 0 && end[0] == '(' && end[1] == ')') {
		s->in_function = true;
		begin_section(s, c->word[c->n - 1]);
	} else if (c->n > 0 && *end == ')' && *parentheses == 0) {
		begin_section(s, c->word[c->n - 1]);
		return true;
	} else if (c->n == 1 && matches(c->word[0], "}|esac")) {
		s->in_function &= c->word[0][0] != '}';
		begin_section(s, "");
	}
	*parentheses =
		*end == '\n' ? 0 : *parentheses + (*end == '(') - (*end == ')' && *parentheses);
	return false;
}

static void collect_variables(struct script *s, const struct command *c)
{
	char loop[WORD_SIZE + 2];
	size_t first = c->n > 0 && strcmp(c->word[0], "then") == 0;

	/* A file such as /etc/default/NAME may override the values that precede it. */
	if (c->n > first && matches(c->word[first], ".|source"))
		for (struct variable *v = s->variables; v < s->variables + s->n_variables; v++)
			if (!matches(v->name, "OCF_*"))
				(void)strcpy(v->value, UNKNOWN);
	for (size_t i = 0; i < c->n; i++) {
		assign(s, c->word[i]);
		s->shifts |= !s->in_function && strcmp(c->word[i], "shift") == 0;
		(void)snprintf(loop, sizeof loop, "%s=" UNKNOWN, c->word[i]);
		if (i > 0 && matches(c->word[i - 1], "for|read|-r"))
			assign(s, loop);
	}
}

static void run_command(struct script *s, const struct command *raw)
{
	struct command c;

	expand_command(s, raw, &c);
	if (c.n == 2 && strcmp(c.word[0], "cd") == 0) {
		memcpy(s->directory, c.word[1], sizeof s->directory);
		for (size_t n = strlen(s->directory); n > 1 && s->directory[n - 1] == '/'; n--)
			s->directory[n - 1] = '\0';
	} else if (c.n > 0) {
		read_call(s, &c);
	}
}

/* Variables come first, because a script often assigns them below the functions that use them. */
static void read_script(struct script *s, const char *text)
{
	void (*const passes[])(struct script *, const struct command *) = {collect_variables,
									   run_command};
	struct command c;

	for (size_t pass = 0; pass < 2; pass++) {
		unsigned int parentheses = 0;

		s->in_function = false;
		begin_section(s, "");
		for (const char *at = text; *at; at += *at != '\0') {
			at = read_command(at, &c);
			if (!follow_sections(s, &c, at, &parentheses))
				passes[pass](s, &c);
		}
	}
}

void guest_claim_from_script(const char *text, char **arguments, struct guest_claims *claims)
{
	struct script s = {.claims = claims, .arguments = arguments};

	read_script(&s, text);
}

static const char *get_value_of(const char *option, const char *name)
{
	return strncmp(option, name, strlen(name)) == 0 ? option + strlen(name) : NULL;
}

void guest_claim_stopped(char **options, const char *resource, struct guest_claims *claims)
{
	char *argv[WORDS_MAX + 1] = {NULL}, variable[2 * WORD_SIZE];
	struct script s = {.claims = claims, .arguments = argv + WORDS_MAX, .handles_stop = true};
	_cleanup_free_ char *text = NULL;
	struct command c = {0};
	size_t size, file;

	for (char **at = options; *at; at++) {
		if (get_value_of(*at, "stop=") && c.n < WORDS_MAX) {
			argv[c.n] = *at + strlen("stop=");
			append(add_word(&c), *at + strlen("stop="), strlen(*at + strlen("stop=")));
		} else if (get_value_of(*at, "word=")) {
			(void)snprintf(variable, sizeof variable, "OCF_RESKEY_%s",
				       get_value_of(*at, "word="));
			assign(&s, variable);
		}
	}
	if (!argv[0])
		return;
	(void)snprintf(variable, sizeof variable, "OCF_RESOURCE_INSTANCE=%s", resource);
	assign(&s, variable);
	run_command(&s, &c);
	file = argv[1] && matches(basename(argv[0]), "sh|bash|dash");
	if (file && argv[2] && matches(argv[1], "-*c")) {
		read_script(&s, argv[2]);
	} else if (!find_client(basename(argv[file])) &&
		   file_load(argv[file], SCRIPT_MAX, &text, &size, NULL) >= 0 &&
		   strlen(text) == size) {
		s.arguments = argv + file + 1;
		read_script(&s, text);
	}
}

/* ---- the parameters of agents ---- */

/* The name of a domain is the first element <name> of its definition. */
static void claim_domain(const char *path, struct guest_claims *claims)
{
	_cleanup_free_ char *text = NULL;
	char *name = NULL;
	size_t size;

	for (char *at = file_load(path, SCRIPT_MAX, &text, &size, NULL) < 0 ? NULL : text;
	     at && !name && (at = strchr(at, '<'));
	     at = get_value_of(at, "<!--") ? strstr(at, "-->") : at + 1)
		name = get_value_of(at, "<name>") ? at + strlen("<name>") : NULL;
	if (name) {
		*strchrnul(name, '<') = '\0';
		(void)add_claim(claims, "libvirt", name, GUEST_DECLARED);
	}
}

void guest_claim_declared(char **options, struct guest_claims *claims)
{
	const char *value;

	for (char **at = options; *at; at++)
		if ((value = get_value_of(*at, "guest=")))
			(void)add_claim(claims, "", value, GUEST_DECLARED);
		else if ((value = get_value_of(*at, "domain=")))
			claim_domain(value, claims);
		else if ((value = get_value_of(*at, "unverifiable=")))
			set_unverifiable(claims, value);
}

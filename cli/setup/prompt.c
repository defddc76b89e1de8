/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the answers for setup from options or from the terminal. */
#include "cli/setup/internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>

const char *setup_get_option(const struct setup_options *options, const char *name)
{
	size_t n = strlen(name);

	for (char *const *a = options->argv; *a; a++)
		if (strncmp(*a, name, n) == 0 && (*a)[n] == '=')
			return *a + n + 1;
	return NULL;
}

int prompt_read_line(const char *text, bool hidden, char ret[SETUP_ANSWER_SIZE])
{
	struct termios shown, quiet;
	const char *line;

	hidden = hidden && tcgetattr(STDIN_FILENO, &shown) == 0;
	(void)fprintf(stderr, "%s: ", text);
	if (hidden) {
		quiet = shown;
		quiet.c_lflag &= ~(tcflag_t)ECHO;
		(void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet);
	}
	line = fgets(ret, SETUP_ANSWER_SIZE, stdin);
	if (hidden) {
		(void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown);
		(void)fputc('\n', stderr);
	}
	if (!line)
		return -ENODATA;
	ret[strcspn(ret, "\r\n")] = '\0';
	return 0;
}

bool prompt_confirm(const struct setup_options *options, const char *question, bool usual)
{
	char text[SETUP_ERRMSG_SIZE], line[SETUP_ANSWER_SIZE];

	if (!options->interactive)
		return usual;
	(void)fflush(stdout);
	(void)snprintf(text, sizeof text, "%s %s", question, usual ? "[Y/n]" : "[y/N]");
	if (prompt_read_line(text, false, line) < 0)
		return false;
	return *line ? *line == 'y' || *line == 'Y' : usual;
}

int prompt_until_valid(const struct setup_options *options, const struct setup_prompt *prompt,
		       struct cluster_plan *plan, char errmsg[SETUP_ERRMSG_SIZE])
{
	const char *option = setup_get_option(options, prompt->option);
	const char *preset = option ? option : prompt->preset;
	char line[SETUP_ANSWER_SIZE] = "", text[2 * SETUP_ANSWER_SIZE];
	int r;

	(void)snprintf(text, sizeof text, *prompt->default_answer ? "%s [%s]" : "%s", prompt->text,
		       prompt->default_answer);
	for (;;) {
		r = preset || !options->interactive ? 0 : prompt_read_line(text, false, line);
		if (r < 0)
			return r;
		r = prompt->parse(plan,
				  preset  ? preset
				  : *line ? line
					  : prompt->default_answer,
				  errmsg);
		if (r >= 0 || preset || !options->interactive)
			return r;
		(void)fprintf(stderr, "%s\n", errmsg);
	}
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The conversation with the client (include/ipc/operation.h). */
#include "agent/operations/internal.h"

#include <err.h>
#include <stdarg.h>
#include <string.h>
#include <sysexits.h>

void *operation_require(void *memory)
{
	if (!memory)
		errx(EX_OSERR, "cannot allocate memory");
	return memory;
}

/* ---- the request ---- */

static json_t *read_message(void)
{
	return json_loadf(stdin, JSON_DISABLE_EOF_CHECK, NULL);
}

bool client_read_request(struct operation *ret)
{
	const json_t *request = read_message();

	*ret = (struct operation){.name = field_get_string(request, "operation"),
				  .socket = field_get_string(request, "socket"),
				  .host = json_string_value(json_object_get(request, "host")),
				  .arguments = field_get_array(request, "arguments"),
				  .options = field_get_object(request, "options"),
				  .input = field_get_object(request, "input"),
				  .is_interactive = field_get_bool(request, "interactive"),
				  .notes = operation_require(json_object()),
				  .result = operation_require(json_object())};
	/* The operation must reach its end even if its client has died. */
	(void)signal(SIGPIPE, SIG_IGN);
	return *ret->name && *ret->socket;
}

const char *operation_get_argument(const struct operation *op, size_t i)
{
	return json_string_value(json_array_get(op->arguments, i));
}

const char *operation_get_option(const struct operation *op, const char *name)
{
	return json_string_value(json_object_get(op->options, name));
}

uint64_t operation_get_timeout_us(const struct operation *op, uint64_t default_us)
{
	const json_t *timeout = json_object_get(op->options, "timeout");

	return timeout ? (uint64_t)json_integer_value(timeout) : default_us;
}

/* ---- messages ---- */

void operation_send(const struct operation *op, enum operation_message kind, json_t *fields)
{
	json_auto_t *message = operation_require(fields);
	_cleanup_free_ char *text = NULL;

	if (op->is_resumed)
		return;
	(void)json_object_set_new(message, "kind", json_integer(kind));
	if (kind == OPERATION_PROGRESS && op->journal)
		(void)json_object_update_new(
			message, json_pack("{s:O*, s:I, s:I}", "step",
					   json_object_get(json_array_get(op->journal->steps,
									  op->journal->position),
							   "type"),
					   "position", (json_int_t)op->journal->position, "total",
					   (json_int_t)json_array_size(op->journal->steps)));
	text = operation_require(json_dumps(message, JSON_COMPACT));
	(void)dprintf(STDIN_FILENO, "%s", text);
}

/* A message may quote a file name, which need not be UTF-8. */
static json_t *__attribute__((format(printf, 1, 0))) format_text(const char *format, va_list list)
{
	_cleanup_free_ char *text = NULL;

	if (vasprintf(&text, format, list) < 0)
		text = NULL;
	return operation_require(status_string_to_json(operation_require(text)));
}

void operation_say(const struct operation *op, enum operation_message kind, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	operation_send(op, kind, json_pack("{s:o}", "text", format_text(format, arguments)));
	va_end(arguments);
}

void plan_add_line(json_t *lines, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)json_array_append_new(lines, format_text(format, arguments));
	va_end(arguments);
}

void operation_ask(struct operation *op, const char *option, const char *question)
{
	json_auto_t *answer = NULL;

	if (operation_has_option(op, option))
		return;
	operation_send(op, OPERATION_QUESTION,
		       json_pack("{s:s, s:s}", "text", question, "option", option));
	answer = read_message();
	if (field_get_bool(answer, "yes"))
		return;
	/* The client has reported the refusal. */
	if (op->release)
		op->release();
	_exit(OPERATION_FAILED);
}

/* ---- the end ---- */

bool operation_fail(struct operation *op, enum operation_exit code, const char *name,
		    const char *format, ...)
{
	va_list arguments;

	/* The former failure is not freed, because the new text may quote it. */
	va_start(arguments, format);
	op->failure = operation_require(json_pack("{s:i, s:s, s:o}", "exit", code, "name", name,
						  "text", format_text(format, arguments)));
	va_end(arguments);
	return false;
}

const char *operation_get_cause(const struct operation *op)
{
	return field_get_string(op->failure, "text");
}

void operation_exit(struct operation *op)
{
	int code = op->failure ? (int)field_get_int(op->failure, "exit") : OPERATION_OK;

	if (op->release)
		op->release();
	if (op->failure && *field_get_string(op->failure, "name"))
		operation_send(op, OPERATION_ERROR, op->failure);
	/* A failure without a name has been explained already, and still has a result. */
	else
		operation_send(op, OPERATION_END,
			       json_pack("{s:i, s:O}", "exit", code, "result", op->result));
	_exit(code);
}

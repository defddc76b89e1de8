/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_OPERATION_H
#define HF_IPC_OPERATION_H

/*
 * Between a client and holdfast-operation, which plans and runs a change (docs/design/changes.md).
 * Each message is one JSON object on the program's standard input, which is a socket.
 *
 * The client sends the request: {operation, socket, host, interactive, arguments, options, input}.
 * `options` maps the name of each given option to its text, and "timeout" to microseconds. `input`
 * has what only the client can read, such as a file or a password. SIGINT asks the program to give
 * up.
 *
 * The program sends messages with a "kind" from the following list, and a "text".
 */

#define OPERATION_PROGRAM "holdfast-operation"

enum operation_message {
	OPERATION_PLAN,	    /* a line of the plan, which the result repeats as fields */
	OPERATION_PROGRESS, /* with "failed", and "step", "position" and "total" in a step */
	OPERATION_NOTICE,   /* a warning or an explanation, for standard error */
	/* "option" confirms it without a terminal. The client replies {"yes": true}, or leaves. */
	OPERATION_QUESTION,
	/*
	 * With "name". For a failed call, "errno", "error" and "parameters" replace both.
	 * A failed transaction has a "detail", and "is_in_doubt" if it may still take effect.
	 */
	OPERATION_ERROR,
	OPERATION_END, /* with "exit", which is enum operation_exit, and possibly "result" */
};

/* These are exit codes of holdfast(8). */
enum operation_exit {
	OPERATION_OK = 0,
	OPERATION_FAILED = 1,
	OPERATION_NO_QUORUM = 2,
	OPERATION_NO_AGENT = 3,
	OPERATION_USAGE = 64,
	OPERATION_DENIED = 77,
	OPERATION_TIMEOUT = 124,
};

/* ---- journals ---- */

/* In the state directory. It has ID.open for each journal, which finally becomes ID.ended. */
#define JOURNAL_DIRECTORY "operations"
/* Follows the path of the daemon's socket. A runner locks the file ID in it while it lives. */
#define JOURNAL_LOCKS_SUFFIX ".operations"
#define JOURNAL_ID_LENGTH    32

#endif

/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PROC_WORDS_H
#define HF_PROC_WORDS_H

/*
 * What a program says on standard error, where the reason of a failure is looked for. It is a file
 * in memory: whoever writes there never waits for a reader, nor gets a signal when there is none
 * any more, as a daemon that the program leaves would by a pipe. It cannot have its size from the
 * start: gawk makes all who share it append.
 */

#include "include/proc.h"

/* To be the standard error of a program. -errno. */
_must_check_ int words_open(void);
/* Once it is full, or at the `last` call, it takes no more. To be called each WORDS_LOOK_MS. */
void words_limit(int fd, bool last);
#define WORDS_LOOK_MS 50
/*
 * The program has ended: the rest of the last line that begins with `mark`, "" if there is none. A
 * process that may wait hands all that was said on to the journal, as `name`.
 */
void words_take(int fd, const char *mark, const char *name, char ret[static PROC_TEXT_SIZE]);

#endif

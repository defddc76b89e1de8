/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_OCF_JUDGE_H
#define HF_OCF_JUDGE_H

/* What follows from the values and the status of holdfastd (rules G72, G76, G77). Pure. */

#include "ocf/values.h"

#define SCORE_PREFIX "master-" /* before the name of the resource */

struct scene {
	const char *resource;
	const json_t *status; /* from OcfLook; NULL: holdfastd does not answer */
	const json_t *values;
};

/* 0: there is no view, or no lease. */
json_int_t scene_epoch(const struct scene *s);
bool scene_is_member(const struct scene *s, const char *node);
const json_t *scene_group(const struct scene *s);
/* Where the promotion is complete; "": nowhere. */
const char *scene_promoted(const struct scene *s);
bool scene_is_demoting(const struct scene *s, const char *node);
/* Its instance runs, in whatever role. */
bool scene_is_active(const struct scene *s, const char *node);

/* Rule G72, of the merged values of all members. `knowing`: the names of those whose own had been
 * current at some time. The status may have "disk_epoch" of OcfExchange. */
bool judge_current(const struct scene *s, const json_t *knowing);
/* They were found to be so in this very view. */
bool judge_still_current(const struct scene *s);

enum fitness { FIT, UNFIT_BANNED, UNFIT_STOPPED, UNFIT_BEHIND, UNFIT_NO_SCORE, UNFIT_SCORE };
/* Rule G76, of current values. */
enum fitness judge_fitness(const struct scene *s, const char *node);
bool judge_has_word(const struct scene *s, const char *node);
/* Rule G77: another one that is to be promoted rather than `node`; NULL: none. `fell`: it was
 * promoted, and has failed. `patient`: also one that has an obstacle, which may be about to go. */
const char *judge_better(const struct scene *s, const char *node, bool fell, bool patient);

#endif

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/node/hardware_verdict.h"

#include <string.h>

#define READINGS_TO_CONFIRM 3
/* After this time, the node stops asking, so that an administrator can put groups back. */
#define HAND_OVER_TICKS 60
/* Heat that follows the load must not send the groups back and forth. */
#define EPISODE_TICKS (24 * 3600)

static enum hardware_source get_source(unsigned int condition)
{
	return condition < BMC_CONDITIONS ? SOURCE_BMC : SOURCE_KERNEL;
}

bool hardware_is_critical(enum hardware_condition condition)
{
	return condition == CONDITION_OVERHEATING || condition == CONDITION_MEMORY_ERRORS;
}

/* A node that has only lost redundancy is still a better place than one that is about to stop. */
static bool rules_out_a_move_here(enum hardware_condition condition)
{
	return condition != CONDITION_POWER_SUPPLY && condition != CONDITION_FAN &&
	       condition != CONDITION_DISK_FILLING;
}

void hardware_verdict_add(struct hardware_verdict *v, enum hardware_source source,
			  const struct hardware_findings *findings)
{
	v->is_current[source] = findings;
	for (unsigned int i = 0; i < CONDITION_COUNT_; i++) {
		if (get_source(i) != source)
			continue;
		if (!findings || !findings->text[i][0] == !v->faults.text[i][0]) {
			v->contradictions[i] = 0;
		} else if (++v->contradictions[i] == READINGS_TO_CONFIRM) {
			memcpy(v->faults.text[i], findings->text[i], EVENT_TEXT_SIZE);
			v->contradictions[i] = 0;
		}
	}
}

bool hardware_verdict_is_unsettled(const struct hardware_verdict *v, enum hardware_source source)
{
	for (unsigned int i = 0; i < CONDITION_COUNT_; i++)
		if (get_source(i) == source && v->contradictions[i])
			return true;
	return false;
}

static enum hardware_state judge_condition(const struct hardware_verdict *v, unsigned int i)
{
	const bool confirmed = v->faults.text[i][0], contradicted = v->contradictions[i];

	if (!confirmed && !contradicted)
		return HARDWARE_SOUND;
	if (!hardware_is_critical(i))
		return rules_out_a_move_here(i) ? HARDWARE_SUSPECT : HARDWARE_SOUND;
	if (!confirmed)
		return HARDWARE_ALARMED;
	return !contradicted && v->is_current[get_source(i)] ? HARDWARE_FAILING : HARDWARE_SUSPECT;
}

enum hardware_state hardware_verdict_tick(struct hardware_verdict *v)
{
	enum hardware_state worst = HARDWARE_SOUND;

	for (unsigned int i = 0; i < CONDITION_COUNT_; i++)
		if (judge_condition(v, i) > worst)
			worst = judge_condition(v, i);
	if (worst == HARDWARE_FAILING)
		v->suspect_ticks = EPISODE_TICKS;
	else if (v->suspect_ticks > 0 && --v->suspect_ticks == 0)
		v->hand_over_ticks = 0;
	if (v->hand_over_ticks > 0 && v->hand_over_ticks < HAND_OVER_TICKS)
		v->hand_over_ticks++;
	if (worst == HARDWARE_FAILING && v->hand_over_ticks == HAND_OVER_TICKS)
		return HARDWARE_SUSPECT;
	if (worst != HARDWARE_SOUND)
		return worst;
	if (v->suspect_ticks > 0 && v->hand_over_ticks > 0)
		return HARDWARE_SUSPECT;
	if (!v->is_current[SOURCE_BMC] || !v->is_current[SOURCE_KERNEL])
		return v->has_handed_over ? HARDWARE_SUSPECT : HARDWARE_UNKNOWN;
	return v->has_handed_over ? HARDWARE_RECOVERED : HARDWARE_SOUND;
}

void hardware_verdict_resume(struct hardware_verdict *v, enum hardware_state state)
{
	if (state < HARDWARE_SUSPECT || !v->has_handed_over)
		return;
	v->suspect_ticks = EPISODE_TICKS;
	v->hand_over_ticks = HAND_OVER_TICKS;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STATUS_AVAILABILITY_H
#define HF_LIB_STATUS_AVAILABILITY_H

/* Exports the reply of GetAvailability, for the command line and the API server. */

#include <jansson.h>
#include <stdio.h>

/* The totals of a service, or of a group that has none. */
struct availability_row {
	const char *group, *service;
	const json_t *totals;
};
typedef void availability_row_fn(FILE *out, const struct availability_row *row,
				 const void *userdata);

/* Calls `print` for each row. */
void availability_print_rows(FILE *out, const json_t *reply, availability_row_fn *print,
			     const void *userdata);
/* Returns the share of the recorded time without a known interruption, or -1 without records. */
double availability_get_share(const json_t *totals);

/* holdfast(8) describes the columns and the metrics. */
void availability_print_csv_totals(FILE *out, const json_t *reply);
void availability_print_csv_interruptions(FILE *out, const json_t *reply);
void availability_print_metrics(FILE *out, const json_t *reply);

#endif

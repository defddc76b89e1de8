/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A preload library that raises libpq's connect_timeout. Version 0.9.0 sets it to 2 s, which is too
 * short for a login to an emulated machine. In libpq, later options override earlier ones.
 */
#include <dlfcn.h>
#include <stddef.h>

#define OPTIONS_MAX 64

void *PQconnectdb(const char *conninfo);
void *PQconnectdbParams(const char *const *keys, const char *const *values, int expand);

void *PQconnectdbParams(const char *const *keys, const char *const *values, int expand)
{
	typeof(PQconnectdbParams) *next = dlsym(RTLD_NEXT, "PQconnectdbParams");
	const char *all_keys[OPTIONS_MAX + 2] = {0}, *all_values[OPTIONS_MAX + 2] = {0};
	size_t n;

	for (n = 0; n < OPTIONS_MAX && keys[n]; n++) {
		all_keys[n] = keys[n];
		all_values[n] = values[n];
	}
	all_keys[n] = "connect_timeout";
	all_values[n] = "10";
	return next(all_keys, all_values, expand);
}

void *PQconnectdb(const char *conninfo)
{
	return PQconnectdbParams((const char *[]){"dbname", NULL}, &conninfo, 1);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The sanitizers' options for the product's programs. They are linked in, because helpers run with
 * an empty environment. Leaks are not checked, because commands leave their memory to exit().
 */
#define OPTIONS "log_path=/tmp/holdfast-sanitizer:log_exe_name=1:abort_on_error=1"

const char *__asan_default_options(void);
const char *__ubsan_default_options(void);

const char *__asan_default_options(void)
{
	return OPTIONS ":detect_leaks=0:quarantine_size_mb=16";
}

const char *__ubsan_default_options(void)
{
	return OPTIONS ":print_stacktrace=1";
}

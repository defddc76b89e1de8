/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_FAKE_H
#define HF_TESTS_UNIT_FAKE_H

/*
 * FAKE(type, name)(parameters) { ... } replaces one function of a source file whose other functions
 * the test needs. A plain definition would be a duplicate symbol.
 *
 * tests/tests.mk passes --wrap to the linker for each fake. Calls from other files then reach the
 * fake, but calls within the file that defines the real function do not.
 */
#define FAKE(type, name)                \
	__typeof__(name) __wrap_##name; \
	type __wrap_##name

#endif

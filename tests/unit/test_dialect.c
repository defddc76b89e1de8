/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks what the code expects from the compiler beyond ISO C (docs/decisions/070-c23.md). The
 * kernel rejects a union bpf_attr whose unused bytes are not zero.
 */
#include "tests/unit/test.h"

union message {
	char kind;
	long words[4];
};

__attribute__((noinline)) static void fill_stack(void)
{
	volatile char bytes[1024];

	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = 0x55;
}

__attribute__((noinline)) static size_t count_nonzero_bytes(const void *object, size_t size)
{
	const volatile char *bytes = object;
	size_t count = 0;

	for (size_t i = 0; i < size; i++)
		count += bytes[i] != 0;
	return count;
}

__attribute__((noinline)) static size_t initialize_union(void)
{
	union message message = {.kind = 1};

	return count_nonzero_bytes(&message, sizeof message);
}

TEST(initializer_clears_the_rest_of_a_union)
{
	fill_stack();
	assert_int_equal(initialize_union(), 1);
}

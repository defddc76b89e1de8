/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Stories about the kernel path run twice with this: with tcx, and as on kernels without it. */
int main(void)
{
	return bpf_tests_allowed() ? run_with_and_without_tcx() : 77;
}

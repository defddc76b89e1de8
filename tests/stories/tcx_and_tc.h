/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the scenarios about the BPF datapath twice: with tcx, and as on kernels without it. */
int main(void)
{
	return bpf_tests_allowed() ? run_with_and_without_tcx() : 77;
}

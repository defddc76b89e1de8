# SPDX-License-Identifier: GPL-3.0-or-later
# Test targets. `check` runs every kind of test, and each part can also be run alone.

# The modules that the wire and disk formats need. They contain no eBPF program.
FORMAT_LIBS := $(call lib,hb/wire disk/quorum lib/store $(CONFIG) lib/proc lib/net lib/varlink $(CORE) lib/util)
TEST_LIBS := $(LIBS) $(B)/lib/libtest.a
$(B)/lib/libtest.a: $(B)/obj/tests/unit/core_fixture.o
	$(call say,AR,$@)mkdir -p $(@D); rm -f $@; $(AR) rcs $@ $^
# Optimize the only test code that has hot loops of its own.
$(patsubst %,$(B)/obj/tests/unit/%.o,core_fixture test_store_anomaly test_bpf_lease test_site_terms): OPT := -O2 -g
# Strip debug information, which more than doubles the link time. DEBUG=1 and sanitizer builds keep
# it.
$(B)/test/%: private ALL_LDFLAGS += $(if $(SAN)$(DEBUG),,-Wl$(comma)--strip-debug)

# Most tests wait for timeouts, so there are more workers than processors.
JOBS ?= $(shell n=$$((2 + 4 * $$(nproc))); echo $$((n < 20 ? n : 20)))
# $(call pytest,ARGUMENTS): runs the tests that ARGUMENTS select. PYTEST_ARGS adds options.
pytest = $(Q)$(2) PYTHONDONTWRITEBYTECODE= BUILD=$(B) CC=$(CC) tests/run-in-namespace /usr/bin/python3 -m pytest -q $(1) $(PYTEST_ARGS)
# $(call pytest_with,VARIABLES,TEST): runs one long test without a time limit and shows its output.
pytest_with = $(call pytest,-s --timeout=0 $(2),$(1))

# Unit tests: tests/unit/test_X.c is one cmocka program; it may link any module.
$(patsubst %.c,$(B)/obj/%.o,$(wildcard tests/unit/*.c tests/bench/*.c)): | cmocka
cmocka: libraries
	$(Q)pkg-config --exists cmocka || packaging/install-deps check
UNIT_TESTS := $(patsubst tests/unit/%.c,$(B)/test/%,$(wildcard tests/unit/test_*.c))
# Each tests/stories/X.story also becomes a cmocka program, test_story_X.
STORIES := $(patsubst tests/stories/%.story,test_story_%,$(wildcard tests/stories/*.story))
UNIT_TESTS += $(STORIES:%=$(B)/test/%)
$(STORIES:%=$(B)/obj/tests/unit/%.c): $(B)/obj/tests/unit/test_story_%.c: tests/stories/%.story tests/stories/translate $(wildcard tests/stories/*.words) | cmocka
	$(call say,GEN,$@)mkdir -p $(@D); tests/stories/translate $< >$@
$(STORIES:%=$(B)/obj/tests/unit/%.o): WARN += -Wno-conversion -Wno-sign-conversion -Wno-override-init -Wno-shadow -Wno-parentheses
$(STORIES:%=$(B)/obj/tests/unit/%.o): %.o: %.c | cmocka
	$(call say,CC,$<)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -MMD -MP -c -o $@ $<
# The linker options for each FAKE() in a rule's first prerequisite (tests/unit/fake.h).
wrap_fakes = $$(nm $< | sed -n 's/.* T __wrap_/-Wl,--wrap=/p')
$(B)/test/test_%: $(B)/obj/tests/unit/test_%.o $(B)/obj/tests/unit/test.o $(TEST_LIBS)
	$(call link,$(wrap_fakes) -lcmocka $(EXPAT_LIBS) $(REST_LIBS) $(DISK_LIBS) $(CURL_LIBS) $(PQ_LIBS))
$(B)/test/test_config_man: | man
$(B)/test/test_manager: | $(B)/bin/holdfast-manager
$(B)/test/test_monitor: | $(B)/bin/holdfast-work
check-unit: $(UNIT_TESTS) $(PROGRAMS) ## unit tests (cmocka) and golden files
	$(needs) check
	$(call pytest,-n $(JOBS) -m "not root and not netns" tests/unit tests/stories tests/golden)

state-schema: $(B)/test/test_btf_migrate ## record additions to the core state in tests/golden/core-state.txt
	$(Q)GOLDEN_UPDATE=1 $< '*schema_matches_golden_file'

# The compatibility snapshots (tests/compat/README.md).
COMPAT_TESTS := $(B)/test/compat_formats $(B)/test/compat_tables
$(B)/test/compat_formats: $(B)/obj/tests/compat/formats.o $(FORMAT_LIBS)
	$(call link,$(EXPAT_LIBS))
$(B)/test/compat_tables: $(B)/obj/tests/compat/tables.o $(call lib,$(CLI) rest $(HB)) $(FORMAT_LIBS)
	$(call link,$(EXPAT_LIBS))
check-compat: $(PROGRAMS) $(COMPAT_TESTS) ## the compatibility snapshots, and a rolling upgrade and rollback (root)
	$(needs) check
	$(call pytest,tests/compat tests/e2e/test_json_output.py tests/e2e/test_rolling_upgrade.py)
compat-snapshot: $(PROGRAMS) $(COMPAT_TESTS) ## regenerate tests/golden/compat, and print the incompatible changes (root)
	$(needs) check
	$(call pytest_with,GOLDEN_UPDATE=1,tests/compat/test_compatibility.py tests/e2e/test_json_output.py)
check-rhel9: ## build and run the unit tests with the compiler and C library versions of RHEL 9 [TESTS=FILES] (root, micromamba)
check-arm64: ## cross-build for arm64, and run the unit tests under qemu-user [TESTS=FILES] (root)
check-big-endian: ## the wire and disk formats on s390x, under qemu-user (root)
check-rhel9 check-arm64 check-big-endian: check-%:
	$(needs) check
	+$(Q)tests/portability/run $(subst big-endian,s390x,$*) $(TESTS)
.PHONY: check-compat compat-snapshot check-rhel9 check-arm64 check-big-endian

$(B)/test/ocf-sim: $(patsubst %.c,$(B)/obj/%.o,$(wildcard tests/sim/ocf/*.c)) $(call lib,agent/drivers/ocf lib/varlink lib/util)
	$(call own_link,$(call pkg,--libs jansson))
$(B)/test/protection-matrix: $(patsubst %.c,$(B)/obj/%.o,$(filter-out tests/sim/main.c,$(wildcard tests/sim/*.c tests/sim/matrix/*.c)) agent/drivers/postgres/primary.c) \
  $(call lib,$(MANAGER) $(addprefix lib/,collect net proc site status store util varlink) $(CONFIG) $(HB) $(CORE))
	$(call link,$(EXPAT_LIBS))
check-sim: $(B)/bin/holdfast-sim $(B)/test/ocf-sim $(B)/test/protection-matrix $(TEST_LIBS) ## cluster simulation and its mutants
	$(needs) check
	$(call pytest,-n auto tests/sim)
sim: $(B)/bin/holdfast-sim ## longer simulation: make sim RUNS=1000000 [SEED=1]
	$(Q)$(B)/bin/holdfast-sim --runs $(or $(RUNS),100000) --seed $(or $(SEED),1)

check-model: ## verify the Promela models and their mutants with spin
	$(needs) check
	$(call pytest,-n auto tests/model)

# Fuzzing: tests/fuzz/fuzz_X.c has LLVMFuzzerTestOneInput; its corpus is tests/fuzz/corpus/X/.
FUZZ_TARGETS := $(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c))
FUZZ_REPLAY  := $(FUZZ_TARGETS:%=$(B)/test/replay_%)
$(B)/test/replay_%: $(B)/obj/tests/fuzz/fuzz_%.o $(B)/obj/tests/fuzz/replay.o $(TEST_LIBS)
	$(call link,$(wrap_fakes) $(EXPAT_LIBS) $(ZLIB_LIBS) $(REST_LIBS) $(PQ_LIBS))
check-fuzz: $(FUZZ_REPLAY) ## replay the fuzz corpora, and fuzz each target for a few seconds
	$(needs) check
	$(call pytest,-n auto tests/fuzz)
fuzz: ## fuzz with libFuzzer: make fuzz [T=wire] [SECONDS=60] [SEED=N]
	$(needs) fuzz
	$(Q)BUILD=$(B) tests/fuzz/libfuzzer "$(or $(T),$(FUZZ_TARGETS))" $(or $(SECONDS),60)

check-net: $(PROGRAMS) $(UNIT_TESTS) ## the cmocka tests that need the kernel: namespaces, eBPF, loop devices, cgroups, other users (root)
	$(needs) check
	$(call pytest,-n $(JOBS) -m "root or netns" tests/unit tests/stories)

# The emulated devices for the tests of the fence agents: a Modbus PDU and the kernel's IPMI driver.
$(B)/test/fence_pdu: $(B)/obj/tests/fence/fence_pdu.o
	$(call own_link,$(FENCE_MODBUS_LIBS))
$(B)/test/fence_ipmi_kernel.so: tests/fence/ipmi_kernel.c
	$(call say,LD,$@)mkdir -p $(@D); $(CC) $(DIALECT) -O2 -Wall -Wextra -D_GNU_SOURCE -shared -fPIC -o $@ $<
FENCE_TESTS := $(filter $(B)/bin/fence_%,$(PROGRAMS)) $(B)/test/fence_pdu $(B)/test/fence_ipmi_kernel.so
check-fence: $(FENCE_TESTS) ## test the fence agents against device simulators and servers
	$(needs) check
	$(call pytest,-n 8 tests/fence)

$(B)/test/witness-pairs: $(patsubst %.c,$(B)/obj/%.o,$(wildcard tests/witness/*.c)) $(call lib,hb/wire lib/store $(CORE) lib/util)
	$(call own_link,$(call pkg,--libs jansson nettle))
check-witness: $(B)/bin/holdfast-witness $(B)/bin/holdfast $(B)/test/witness-pairs ## the witness service with simulated pairs
	$(needs) check
	$(call pytest,-n $(JOBS) tests/witness)
.PHONY: check-witness

check-rest: $(PROGRAMS) ## the API server on three nodes: documented examples, invalid and hostile clients (root)
	$(needs) check
	$(needs) tools page || [ $$? = 75 ]
	$(call pytest,-n $(JOBS) tests/rest)

check-volume: $(PROGRAMS) ## replicated volumes on two nodes, with fake DRBD and LVM (root)
	$(needs) check
	$(call pytest,-n 4 tests/volume)

check-e2e: $(PROGRAMS) $(B)/test/fence_pdu ## end-to-end tests with real daemons in network namespaces (root)
	$(needs) check
	$(call pytest,-n $(JOBS) tests/e2e)
check-guides: JOBS = $(shell echo $$((2 * $$(nproc))))
check-guides: $(PROGRAMS) $(B)/test/fence_pdu ## the manual and the packages on containers with unmodified Debian: make check-guides [RELEASE=13] (root)
	$(needs) check
	$(Q)BUILD=$(B) /usr/bin/python3 tests/e2e/stock.py
	$(call pytest,-n $(JOBS) -m "stock and not apps" tests/e2e --ignore=tests/e2e/test_rhel_like.py)
check-rpm: $(PROGRAMS) $(B)/test/fence_pdu ## the RPMs, built with RHEL's flags, on containers with dnf, firewalld and NetworkManager (root)
	$(needs) check repository
	$(call pytest,-m stock --timeout=2400 tests/e2e/test_rhel_like.py)
check-apps: JOBS = $(shell echo $$((2 * $$(nproc))))
check-apps: $(PROGRAMS) ## `service add` with Debian's server packages: make check-apps [RELEASE=13] (root)
	$(needs) check
	$(Q)BUILD=$(B) /usr/bin/python3 tests/e2e/stock.py
	$(call pytest,-n $(JOBS) -m apps tests/e2e)
DEMO := $(addprefix $(B)/bin/,holdfastd holdfast-work holdfast-once holdfast-manager holdfast holdfast-channel holdfast-tcp holdfast-tool holdfast-operation $(if $(filter 1,$(KEEP)),holdfast-rest))
demo: ##! show a failover in a cluster on this machine; KEEP=1 leaves the cluster running
	$(needs) demo
	+$(Q)tests/build $(DEMO)
	$(Q)BUILD=$(B) KEEP=$(KEEP) tests/demo/demo

quick: ##! build, lint and test the changed parts: make quick [BASE=main]
	$(needs) check lint
	$(Q)BUILD=$(B) BASE=$(BASE) tests/quick

check-findings: ## check that other software still behaves as tests/findings records (root)
	$(Q)failed=; for script in tests/findings/*.sh; do echo "== $$script"; timeout 10m $$script </dev/null || failed="$$failed $$script"; done; \
	  for script in $$failed; do echo "FAILED $$script"; done; [ -z "$$failed" ]
.PHONY: check-findings

check-clean-install: ## make demo and make check on clean Debian 12 and 13, as root, as a user and in a container [RELEASES=13] (root)
	$(Q)tests/clean-install $(RELEASES)

coverage: ## line coverage of the unit tests and a short simulation, by directory
	$(needs) check
	$(Q)$(MAKE) --no-print-directory COV=1 B=build/flavour-cov check-unit build/flavour-cov/bin/holdfast-sim
	$(Q)build/flavour-cov/bin/holdfast-sim --runs 100
	$(Q)tests/lint/coverage build/flavour-cov

# Compiles the Python tests once, beside the build. Otherwise every worker would compile all of them.
test-bytecode:
	$(Q)PYTHONDONTWRITEBYTECODE= /usr/bin/python3 -m pytest --collect-only >/dev/null 2>&1 || true # the run reports errors
.PHONY: test-bytecode

# $(call check_suite,EXCLUDED): builds the tests and runs all but those with the EXCLUDED markers.
define check_suite
	$(needs) || [ $$? = 75 ] # tests that lack an optional part are reported as skipped
	+$(Q)tests/build test-bytecode build-tests
	$(call pytest,-n $(JOBS) --junitxml=$(B)/junit-$@.xml -m "not (vm or stock or stress$(if $(1), or $(1)))")
endef
check: ##! run every kind of test, in about 5 minutes; for one kind: make check-unit, ...
	$(Q)rm -f $(B)/seen-states
	$(call check_suite,slow)
check-all: ##! all tests that need no virtual or stock machine, in about two hours on two cores
	$(needs) lint || [ $$? = 77 ] # the tests of the lint tools are skipped without them
	$(Q)rm -f $(B)/seen-states
	$(call check_suite)
check-slow: ## the tests that check-all adds to check; run it after check
	$(needs) lint || [ $$? = 77 ]
	$(call check_suite,not slow)
check-sanitizers: ## make check with ASan and UBSan; a report from any process fails the run
	+$(Q)tests/sanitizers/run $(MAKE) --no-print-directory SAN=address,undefined JOBS=$$((2 + 2 * $$(nproc))) check
.PHONY: check-sanitizers
ifneq ($(SAN),)
$(PROGRAMS): $(B)/obj/tests/sanitizers/options.o
# gcc's shared libubsan ignores log_path if libasan is loaded too.
ALL_LDFLAGS += $(if $(findstring clang,$(CC)),,-static-libasan -static-libubsan)
endif
build-tests: $(PROGRAMS) $(UNIT_TESTS) $(FUZZ_REPLAY) $(FENCE_TESTS) $(B)/bin/holdfast-sim $(B)/test/ocf-sim $(B)/test/protection-matrix
build-tests: $(COMPAT_TESTS) $(B)/test/witness-pairs

.PHONY: state-schema
.PHONY: check-apps check-rpm check-guides check-clean-install cmocka quick check build-tests coverage check-unit check-sim sim check-model check-fuzz fuzz check-net check-fence check-volume check-rest check-e2e check-all check-slow demo
.SECONDARY:

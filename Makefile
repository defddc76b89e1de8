# SPDX-License-Identifier: GPL-3.0-or-later
# A single non-recursive Makefile. `make help` lists the targets.
#   make SAN=address,undefined check-unit    builds with sanitizers, in a separate directory
#   make CC=clang                            builds with clang, in a separate directory
#   make NO_MODBUS=1                         leaves out the fence agent that needs libmodbus
SHELL := /bin/bash
.DELETE_ON_ERROR:
.SUFFIXES:
.DEFAULT_GOAL := all

# Lets git work in a checkout that is owned by another user than the one who runs make.
export GIT_CONFIG_COUNT := 1
export GIT_CONFIG_KEY_0 := safe.directory
export GIT_CONFIG_VALUE_0 := $(CURDIR)

include packaging/project.mk
CC       := gcc
SAN      :=
PREFIX   := /usr
DESTDIR  :=
V        := 0
Q        := $(if $(filter 1,$(V)),,@)
say       = $(if $(filter 1,$(V)),,@printf '  %-7s %s\n' $(1) $(2);)

empty    :=
space    := $(empty) $(empty)
comma    := ,
FLAVOUR  := $(if $(filter gcc,$(CC)),,-$(CC))$(if $(SAN),-$(subst $(comma),-,$(SAN)))$(if $(COV),-cov)
B        := build$(if $(FLAVOUR),/flavour$(FLAVOUR))

# Libraries are looked up lazily, when the first file is compiled, because an earlier step of the
# same run may install them.
PKGS     := libsystemd libnl-3.0 libconfig jansson nettle libbpf
pkg       = $(call once,pkg$(subst $(space),,$(1)),$(1))
once      = $(if $(filter undefined,$(origin $(1))),$(eval $(1) := $(shell pkg-config $(2) 2>/dev/null)))$($(1))
PKG_CFLAGS = $(call pkg,--cflags $(PKGS)) $(patsubst -I%,-isystem %,$(call pkg,--cflags libpq))
PKG_LIBS   = $(call pkg,--libs $(PKGS))
FENCE_IPMI_LIBS   = $(call pkg,--libs libfreeipmi) # fence agents only
FENCE_MODBUS_LIBS = $(call pkg,--libs libmodbus)
CURL_LIBS  = $(call pkg,--libs libcurl) # holdfast-etcd, holdfast-https and two fence agents
DISK_LIBS  = $(call pkg,--libs mount blkid) -lsgutils2 # holdfast-disk
TLS_LIBS   = $(call pkg,--libs gnutls) # the TLS proxies and the API server
REST_LIBS  = $(call pkg,--libs libmicrohttpd) $(TLS_LIBS) -lpam # API server only
# Sanitizers intercept crypt() at start-up, before the PAM modules would load libcrypt.
REST_LIBS  += $(if $(SAN),-Wl$(comma)--no-as-needed -lcrypt)
PQ_LIBS    = $(call pkg,--libs libpq) # holdfast-postgres only
EXPAT_LIBS = $(call pkg,--libs expat) # holdfast-tool
ZLIB_LIBS  = $(call pkg,--libs zlib) # holdfast-tool only
# Goals that only build report missing packages. All other goals install them.
TELL      := $(if $(filter-out all shipped install build/%,$(MAKECMDGOALS)),,--tell)
libraries:
	$(Q)pkg-config --exists $(PKGS) mount blkid gnutls libfreeipmi $(if $(NO_MODBUS),,libmodbus) libmicrohttpd expat libcurl libpq zlib 2>/dev/null && \
	  type clang llvm-strip python3 >/dev/null 2>&1 && [ -e /usr/include/scsi/sg_cmds_extra.h ] || packaging/install-deps $(TELL) build
	$(Q)packaging/check-dependencies '$(CC)'
# Installs the packages of a component that is listed in packaging/install-deps. Use it as the first
# line of a recipe.
needs     = $(Q)packaging/install-deps

# CPPFLAGS, CFLAGS and LDFLAGS belong to the user or the distribution, and may come from the
# environment or the command line. They follow our own flags, so they take precedence.
ALL_CPPFLAGS = -I. -D_GNU_SOURCE -DHOLDFAST_VERSION='"$(VERSION)"' $(PKG_CFLAGS) $(CPPFLAGS)
WARN     := -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wconversion \
            -Wswitch-enum -Wvla -Wformat=2 -Wundef $(if $(findstring clang,$(CC)),-Wno-microsoft-anon-tag) \
            -Werror=implicit-function-declaration -Werror=missing-prototypes $(if $(WERROR),-Werror)
OPT      := $(if $(SAN),-O1 -g1,-O2 -g)
# A second definition of _FORTIFY_SOURCE would cause a warning, and so would its use with -O0.
FORTIFY  := $(if $(SAN)$(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS))$(filter -O0,$(OPT) $(CFLAGS)),,-D_FORTIFY_SOURCE=2)
HARDEN   := $(FORTIFY) -fstack-protector-strong -fPIE
# The pattern turns an uninitialized pointer or flag into an invalid one. The instrumented code
# causes false conversion warnings.
SAN_CFLAGS = -fsanitize=$(SAN) -fno-sanitize-recover=all -fno-omit-frame-pointer -ftrivial-auto-var-init=pattern \
            -Wno-conversion -Wno-sign-conversion
# The compiler is asked once, when the first file is compiled, like pkg-config.
DIALECT   = $(eval DIALECT := $(shell packaging/c-dialect '$(CC)'))$(DIALECT)
ALL_CFLAGS = $(DIALECT) $(OPT) $(WARN) $(HARDEN) $(if $(SAN),$(SAN_CFLAGS)) \
            $(if $(COV),--coverage -DHF_COVERAGE) $(CFLAGS)
# Test code compiles up to four times faster without optimization. _FORTIFY_SOURCE requires
# optimization, so it is turned off as well.
$(B)/obj/tests/unit/%.o: OPT := -O0 -g
$(B)/obj/tests/unit/%.o: HARDEN := $(filter-out -D_FORTIFY_SOURCE=%,$(HARDEN))
$(B)/obj/tests/fuzz/%.o: OPT := -O1 -g # halves the compile time; fuzz targets have no hot loops
ALL_LDFLAGS = -pie -Wl,-z,relro,-z,now $(if $(SAN),-fsanitize=$(SAN)) $(if $(COV),--coverage) $(LDFLAGS)

# ---- modules: one archive for each directory, from every .c file except main.c and main_*.c ----
archive   = $(B)/lib/lib$(subst /,-,$(1:lib/%=%)).a
CORE     := agent/core $(addprefix agent/core/,fence group membership placement quorum replica site witness) lib/events
DAEMON   := agent/daemon $(addprefix agent/daemon/,api fence node peer resource site storage trace)
MANAGER  := agent/manager agent/manager/report
OPERATIONS := agent/operations $(addprefix agent/operations/,postgres service settings)
DRIVERS  := $(addprefix agent/drivers/,bgp nfs ocf postgres postgres/admin)
HELPERS  := $(addprefix agent/helpers/,admin channel etcd monitor site tcp worker)
HB       := hb/loader hb/udp hb/wire
DISK     := disk/fs disk/quorum disk/scsi
CONFIG   := lib/config lib/config/resource
RESOURCE := lib/resource lib/resource/inspect
CLI      := cli cli/commands cli/render lib/service lib/status
TOOL     := cli/tool agent/operations/steps agent/helpers/observer cli/simulate cli/archive
MODULES  := $(addprefix lib/,collect ipc net proc proxy site startup store util varlink x509) $(CONFIG) $(RESOURCE) \
            $(CORE) $(DAEMON) $(MANAGER) $(OPERATIONS) $(DRIVERS) $(HELPERS) $(HB) $(DISK) disk/volume fence/agents fence/run \
            $(CLI) $(TOOL) cli/compat cli/setup rest witness
sources   = $(filter-out $(if $(NO_MODBUS),%modbus.c),$(wildcard $(1)))
module_src = $(filter-out $(1)/main.c $(1)/main_%.c,$(call sources,$(1)/*.c))
module_obj = $(patsubst %.c,$(B)/obj/%.o,$(call module_src,$(1)))
LIBS     := $(foreach m,$(MODULES),$(if $(call module_src,$(m)),$(call archive,$(m))))

define module
$(call archive,$(1)): $(call module_obj,$(1))
	$$(call say,AR,$$@)mkdir -p $$(@D); rm -f $$@; $(AR) rcs $$@ $$^
endef
$(foreach m,$(MODULES),$(eval $(call module,$(m))))
lib       = $(filter $(foreach m,$(1),$(call archive,$(m))),$(LIBS))

$(B)/obj/%.o: %.c | libraries
	$(call say,CC,$<)mkdir -p $(@D); $(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -MMD -MP -c -o $@ $<

# Text files that are embedded in programs, each as a C array.
text_array = $(call say,GEN,$@)mkdir -p $(@D); packaging/embed-file text $< $(1) >$@
$(B)/obj/lib/varlink/io.holdfast.Agent.varlink.c: build/schema/io.holdfast.Agent.varlink
	$(call text_array,agent_varlink)
$(B)/obj/lib/varlink/org.varlink.service.varlink.c: lib/varlink/org.varlink.service.varlink
	$(call text_array,service_varlink)
$(B)/obj/rest/openapi.json.c: build/schema/openapi.json
	$(call text_array,rest_openapi_json)
PAGE := $(wildcard rest/page/*.html rest/page/*.css rest/page/*.js rest/page/*.svg) build/schema/fields.js
$(PAGE:%=$(B)/obj/%.c): $(B)/obj/%.c: %
	$(call text_array,page_$(subst .,_,$(notdir $<)))
TEXTS := $(B)/obj/lib/varlink/io.holdfast.Agent.varlink.o $(B)/obj/lib/varlink/org.varlink.service.varlink.o $(B)/obj/rest/openapi.json.o $(PAGE:%=$(B)/obj/%.o)
$(TEXTS): %.o: %.c | libraries
	$(call say,CC,$<)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -c -o $@ $<
$(B)/lib/libvarlink.a: $(B)/obj/lib/varlink/io.holdfast.Agent.varlink.o $(B)/obj/lib/varlink/org.varlink.service.varlink.o
$(B)/lib/librest.a: $(B)/obj/rest/openapi.json.o $(PAGE:%=$(B)/obj/%.o)

# The BPF programs. Each object file, including its BTF, is embedded in its program as a byte array.
BPF_CC   := clang
BPF_STRIP := llvm-strip
# In a cross build, the options with which clang sees the types of the target machine.
BTF_FLAGS :=
# The BTF names the source files. Relative names keep the build reproducible in any directory.
BPF_CFLAGS = -target bpf -mcpu=v3 -O2 -g -fdebug-compilation-dir=. -Wall -Wextra $(if $(WERROR),-Werror) -I. \
            -idirafter /usr/include/$(shell gcc -print-multiarch 2>/dev/null) $(call pkg,--cflags libbpf)
$(B)/obj/%.bpf.o: %.bpf.c | libraries
	$(call say,BPF,$<)mkdir -p $(@D); $(BPF_CC) $(BPF_CFLAGS) -MMD -MP -c -o $@ $< && $(BPF_STRIP) -g $@
$(B)/obj/hb/bpf/object.c: $(B)/obj/hb/bpf/holdfast.bpf.o
	$(call say,GEN,$@)packaging/embed-file bpf $< hb_bpf_object >$@
OBSERVER_BPF := $(B)/obj/agent/helpers/observer/bpf
$(OBSERVER_BPF)/object.c: $(OBSERVER_BPF)/writes.bpf.o
	$(call say,GEN,$@)packaging/embed-file bpf $< writes_bpf_object >$@
$(B)/obj/hb/bpf/object.o $(OBSERVER_BPF)/object.o: %.o: %.c
	$(call say,CC,$<)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -c -o $@ $<
$(B)/lib/libhb-loader.a: $(B)/obj/hb/bpf/object.o
$(B)/lib/libagent-helpers-observer.a: $(OBSERVER_BPF)/object.o

# Type information for the core state, which lets a daemon of a different build read that state in a
# hot restart (lib/startup/btf_migrate.h). The types must be those of the host, with its C library headers,
# which clang does not read when it targets BPF. But only the BPF back end emits BTF, so the source
# is compiled to LLVM IR for the host first.
$(B)/obj/agent/core.btf: agent/core/state.h packaging/declare-core-types | libraries
	$(call say,BTF,$@)mkdir -p $(@D); set -o pipefail; \
	$(BPF_CC) $(BTF_FLAGS) $(ALL_CPPFLAGS) -w -E $< | packaging/declare-core-types | \
	$(BPF_CC) $(BTF_FLAGS) $(ALL_CPPFLAGS) $$(packaging/c-dialect $(BPF_CC)) -O2 -g -w -MMD -MP -MF $@.d -MT $@ -emit-llvm -x c -c -o $@.bc - && \
	$(BPF_CC) -target bpf -g -Wno-override-module -x ir -c -o $@.o $@.bc && llvm-objcopy --dump-section .BTF=$@ $@.o /dev/null
$(B)/obj/agent/core_layout.c: $(B)/obj/agent/core.btf
	$(call say,GEN,$@)packaging/embed-file btf $< >$@
$(B)/obj/agent/core_layout.o: $(B)/obj/agent/core_layout.c lib/startup/btf_migrate.h
	$(call say,CC,$<)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -c -o $@ $<
$(B)/lib/libstartup.a: $(B)/obj/agent/core_layout.o

# The ABI hash of the messages between holdfastd and its worker process (include/ipc/worker.h).
$(B)/obj/agent/work_form.c: lib/proc/helper.h $(addprefix include/,proc.h ipc/monitor.h ipc/worker.h event.h cluster.h)
	$(call say,GEN,$@)mkdir -p $(@D); printf '#include "include/ipc/worker.h"\nchar work_form[] = "$(VERSION)-%s";\n' $$(cat $^ | cksum | cut -d' ' -f1) >$@
$(B)/obj/agent/work_form.o: $(B)/obj/agent/work_form.c include/ipc/worker.h | libraries
	$(call say,CC,$<)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -c -o $@ $<
$(B)/lib/libipc.a: $(B)/obj/agent/work_form.o

# ---- what follows from include/schema; it is the same for all flavours ----
GENERATORS := $(wildcard packaging/schema/*.py)
generate = $(call say,GEN,$@)mkdir -p $(@D); python3 -B packaging/schema/$(1) >$@.$$$$ && mv $@.$$$$ $@
INTERFACES := $(GENERATORS) include/schema/status.h lib/varlink/io.holdfast.Agent.varlink
build/schema/io.holdfast.Agent.varlink: $(INTERFACES) | libraries
	$(call generate,interfaces.py varlink)
build/schema/openapi.json: rest/openapi.json $(INTERFACES) | libraries
	$(call generate,interfaces.py openapi)
build/schema/fields.js: $(INTERFACES) | libraries
	$(call generate,interfaces.py page)
man: build/man/holdfast.conf.5 ## generate holdfast.conf(5) with its keys, into build/man
build/man/holdfast.conf.5: docs/man/holdfast.conf.5 $(GENERATORS) $(wildcard include/*.h include/schema/*.h $(CONFIG:%=%/*.[ch])) | libraries
	$(call generate,key_manual.py $< $(CC) $(ALL_CPPFLAGS))

# ---- programs ----
PROGRAMS := $(addprefix $(B)/bin/,holdfastd holdfast \
              $(addprefix holdfast-,work https once manager operation ocf channel tcp site etcd tool import connections shutdown nfs postgres \
                replication-redis replication-mariadb hook-mariadb hook-redis \
                bgp setup compat rest clients disk volume drbd witness) \
              $(patsubst fence/agents/main_%.c,fence_holdfast_%,$(call sources,fence/agents/main_*.c)) \
              $(if $(wildcard tests/sim/main.c),holdfast-sim))
all: $(PROGRAMS) man ##! build the programs (default), into build/bin

link      = $(call say,LD,$@)mkdir -p $(@D); $(CC) $(ALL_CFLAGS) $(ALL_LDFLAGS) -o $@ $(filter %.o,$^) \
            -Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(PKG_LIBS) $(1)
$(B)/bin/holdfastd: $(B)/obj/agent/daemon/main.o $(call lib,$(DAEMON) $(addprefix lib/,ipc net proc resource site startup status store util varlink) $(CONFIG) fence/run $(HB) $(CORE)) | $(B)/bin/holdfast-work $(B)/bin/holdfast-once
	$(call link,$(EXPAT_LIBS))
$(B)/bin/holdfast-once: $(B)/obj/agent/helpers/admin/main.o $(call lib,agent/helpers/admin $(addprefix lib/,ipc net proc resource startup store util varlink) $(CONFIG) fence/run $(HB) $(CORE))
	$(call link,$(EXPAT_LIBS))
$(B)/bin/holdfast-work: $(B)/obj/agent/helpers/worker/main.o $(call lib,agent/helpers/worker agent/helpers/monitor $(addprefix lib/,ipc net proc util varlink) $(CONFIG) $(RESOURCE) $(CORE))
	$(call own_link,$(call pkg,--libs libsystemd libnl-3.0 libconfig jansson nettle) $(EXPAT_LIBS))
$(B)/bin/holdfast-manager: $(B)/obj/agent/manager/main.o $(call lib,$(MANAGER) $(addprefix lib/,collect net proc site status store util varlink) $(CONFIG) hb/wire $(CORE))
	$(call own_link,$(call pkg,--libs libsystemd libnl-3.0 libconfig jansson nettle) $(EXPAT_LIBS))
PACEMAKER_TOOLS := attrd_updater cibadmin crm_attribute crm_master crm_mon crm_node crm_resource pacemakerd
$(B)/bin/holdfast-ocf: $(B)/obj/agent/drivers/ocf/main.o $(call lib,agent/drivers/ocf lib/varlink lib/proc lib/util)
	$(Q)mkdir -p $(@D)/pacemaker; for tool in $(PACEMAKER_TOOLS); do ln -sfn ../$(@F) $(@D)/pacemaker/$$tool; done
	$(call own_link,$(call pkg,--libs libsystemd jansson))
$(B)/bin/holdfast-tool: $(B)/obj/cli/tool/main.o $(call lib,$(TOOL) lib/service $(addprefix lib/,collect net proc store util varlink) $(CONFIG) $(RESOURCE) fence/run hb/wire $(CORE))
	$(call own_link,$(call pkg,--libs libsystemd libnl-3.0 libconfig jansson nettle libbpf) $(EXPAT_LIBS) $(ZLIB_LIBS))
$(B)/bin/holdfast-operation: $(B)/obj/agent/operations/main.o $(call lib,$(OPERATIONS) $(addprefix lib/,net proc service util varlink) $(CONFIG) fence/run hb/wire $(CORE))
	$(call own_link,$(call pkg,--libs libsystemd libnl-3.0 libconfig jansson nettle) $(EXPAT_LIBS))
$(B)/bin/holdfast-import: cli/import/holdfast-import # loads its modules from its own directory
	$(call say,LN,$@)mkdir -p $(@D); ln -sfn $(abspath $<) $@
$(B)/bin/holdfast-setup: $(B)/obj/cli/setup/main.o $(call lib,cli/setup lib/x509 lib/proxy lib/varlink $(CONFIG) fence/run lib/proc lib/net $(HB) $(CORE) lib/util)
	$(call own_link,$(PKG_LIBS) $(TLS_LIBS) $(EXPAT_LIBS))
$(B)/bin/holdfast-channel: $(B)/obj/agent/helpers/channel/main.o $(call lib,agent/helpers/channel lib/ipc lib/proxy lib/varlink lib/util)
	$(call link,$(TLS_LIBS))
$(B)/bin/holdfast-tcp: $(B)/obj/agent/helpers/tcp/main.o $(call lib,agent/helpers/tcp lib/net lib/varlink lib/util)
	$(call own_link)
$(B)/bin/holdfast-site: $(B)/obj/agent/helpers/site/main.o $(call lib,agent/helpers/site lib/proxy lib/site lib/varlink lib/util)
	$(call link,$(TLS_LIBS))
$(B)/bin/holdfast-etcd: $(B)/obj/agent/helpers/etcd/main.o $(call lib,agent/helpers/etcd lib/proxy lib/varlink lib/util)
	$(call own_link,$(call pkg,--libs libsystemd jansson nettle) $(CURL_LIBS))
$(B)/bin/holdfast-bgp: $(B)/obj/agent/drivers/bgp/main.o $(call lib,agent/drivers/bgp hb/loader lib/net lib/proc lib/util)
	$(call own_link,$(call pkg,--libs libsystemd libnl-3.0 jansson))
$(B)/bin/holdfast-https: $(B)/obj/agent/helpers/monitor/main_https.o $(call lib,lib/util)
	$(call own_link,$(CURL_LIBS))
$(B)/bin/holdfast: $(B)/obj/cli/main.o $(call lib,$(CLI) lib/varlink $(HB) $(CORE) lib/util)
	$(call link)
$(B)/bin/holdfast-compat: $(B)/obj/cli/compat/main.o $(call lib,cli/compat $(CLI) lib/varlink $(HB) $(CORE) lib/util)
	$(call link)
# Programs other than the daemon link only the libraries that they use. This matters for fence
# agents, which are started once for each action.
own_link = $(call say,LD,$@)mkdir -p $(@D); $(CC) $(ALL_CFLAGS) $(ALL_LDFLAGS) -o $@ $(filter %.o,$^) \
            -Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(1)
$(B)/bin/holdfast-rest: $(B)/obj/rest/main.o $(call lib,rest lib/x509 lib/config lib/status lib/varlink lib/proc lib/events lib/util)
	$(call own_link,$(call pkg,--libs libsystemd libconfig jansson) $(REST_LIBS))
$(B)/bin/holdfast-witness: $(B)/obj/witness/main.o $(call lib,witness hb/udp hb/wire lib/store $(CORE) lib/util)
	$(call own_link,$(call pkg,--libs jansson nettle) -pthread)
$(B)/bin/holdfast-replication-%: agent/drivers/ocf/holdfast-replication-%
	$(call say,LN,$@)mkdir -p $(@D); ln -sfn $(abspath $<) $@
$(B)/bin/holdfast-hook-%: agent/drivers/ocf/holdfast-hook-%
	$(call say,LN,$@)mkdir -p $(@D); ln -sfn $(abspath $<) $@
$(B)/bin/holdfast-connections: agent/drivers/holdfast-connections
	$(call say,LN,$@)mkdir -p $(@D); ln -sfn $(abspath $<) $@
$(B)/bin/holdfast-shutdown: packaging/holdfast-shutdown
	$(call say,LN,$@)mkdir -p $(@D); ln -sfn $(abspath $<) $@
$(B)/bin/holdfast-clients: rest/compat/holdfast-clients # loads its modules from its own directory
	$(call say,LN,$@)mkdir -p $(@D); ln -sfn $(abspath $<) $@
$(B)/bin/holdfast-disk: $(B)/obj/disk/main.o $(call lib,$(DISK) lib/store lib/proc lib/util)
	$(call own_link,$(DISK_LIBS) $(call pkg,--libs jansson libconfig))
$(B)/bin/holdfast-volume: $(B)/obj/disk/volume/main.o $(call lib,disk/volume lib/proc lib/util)
	$(call own_link,$(call pkg,--libs libnl-3.0))
$(B)/bin/holdfast-postgres: $(B)/obj/agent/drivers/postgres/main.o $(call lib,agent/drivers/postgres/admin agent/drivers/postgres lib/ipc lib/varlink lib/proc lib/util)
	$(call own_link,$(PQ_LIBS) $(call pkg,--libs jansson))
$(B)/bin/holdfast-nfs: $(B)/obj/agent/drivers/nfs/main.o $(B)/obj/lib/config/resource/nfs_export.o $(call lib,agent/drivers/nfs lib/proc lib/util)
	$(call own_link)
$(B)/bin/holdfast-drbd: $(B)/obj/disk/volume/main_drbd.o $(call lib,disk/volume lib/proc lib/util)
	$(call own_link)
$(B)/bin/fence_holdfast_ipmi: $(B)/obj/fence/agents/main_ipmi.o $(call lib,fence/agents lib/proc lib/util)
	$(call own_link,$(FENCE_IPMI_LIBS))
$(B)/bin/fence_holdfast_libvirt: $(B)/obj/fence/agents/main_libvirt.o $(call lib,fence/agents lib/proc lib/util)
	$(call own_link)
$(B)/bin/fence_holdfast_proxmox: $(B)/obj/fence/agents/main_proxmox.o $(call lib,fence/agents lib/proc lib/util)
	$(call own_link,$(CURL_LIBS) $(call pkg,--libs jansson))
$(B)/bin/fence_holdfast_modbus: $(B)/obj/fence/agents/main_modbus.o $(call lib,fence/agents lib/proc lib/util)
	$(call own_link,$(FENCE_MODBUS_LIBS))
$(B)/bin/fence_holdfast_redfish: $(B)/obj/fence/agents/main_redfish.o $(call lib,fence/agents lib/proc lib/util)
	$(call own_link,$(CURL_LIBS) $(TLS_LIBS) $(call pkg,--libs jansson))
$(B)/bin/fence_holdfast_scsi: $(B)/obj/fence/agents/main_scsi.o $(call lib,fence/agents $(DISK) lib/proc lib/util)
	$(call own_link,-lsgutils2)
$(B)/bin/fence_holdfast_script: $(B)/obj/fence/agents/main_script.o $(call lib,fence/agents lib/proc lib/util)
	$(call own_link)
$(B)/bin/holdfast-sim: $(patsubst %.c,$(B)/obj/%.o,$(wildcard tests/sim/*.c) agent/drivers/postgres/primary.c) $(call lib,$(HB) $(CORE) lib/util)
	$(call link)

# ---- tests ----
include tests/tests.mk tests/long.mk

# ---- style and tools ----
SOURCES  := $(wildcard $(foreach d,$(MODULES) disk hb include include/ipc include/schema,$(d)/*.[ch]) hb/bpf/*.[ch] agent/helpers/observer/bpf/*.[ch] tests/*/*.[ch])
# The compiler's dependency files do not cover the version, which comes from the command line.
$(patsubst %.c,$(B)/obj/%.o,$(shell grep -l HOLDFAST_VERSION $(filter %.c,$(SOURCES)) /dev/null)) \
  $(B)/obj/agent/work_form.c: packaging/project.mk
lint: ## run static analysis on changed files: make lint [QUICK=1] [FULL=1] [BASE=commit] [DEEP=1]
	$(needs) lint javascript || [ $$? = 75 ] # lint then reports the missing tools
	$(Q)tests/lint/run $(if $(filter 1,$(QUICK)),--quick) $(if $(filter 1,$(FULL)),--full) $(if $(filter 1,$(DEEP)),--deep) $(if $(BASE),--base '$(BASE)')
docs: ##! build the searchable manual into build/docs
	$(needs) docs
	$(Q)/usr/bin/python3 -B -m mkdocs build --strict --site-dir $(abspath $(B))/docs
	@echo "Open $(B)/docs/index.html in a browser."
application-page: ## regenerate docs/applications.md after changing a profile
	$(Q)docs/site/applications.py >docs/applications.md
rule-index: ## regenerate docs/design/rules.md after adding or renaming a rule
	$(Q)tests/lint/run --write-index
format: ## format all C sources with clang-format
	$(needs) lint
	$(Q)clang-format -i $(SOURCES)

include packaging/install.mk

clean: ## remove build/
	rm -rf build
help: ## list the targets
	@list() { grep -hE "^[a-z0-9%-]+:.*$$1 " Makefile tests/tests.mk tests/long.mk packaging/install.mk | sed "s/:.*$$1 /\t/" | expand -t 20; }; \
	  list '##!'; printf '\nOther targets:\n'; list '##'

.PHONY: all man libraries docs application-page lint rule-index format clean help
-include $(shell find $(B)/obj -name '*.d' 2>/dev/null)

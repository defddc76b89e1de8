# SPDX-License-Identifier: GPL-3.0-or-later
# Tests in virtual machines, soak tests and benchmarks. `make lab T=NAME` runs the rule lab/NAME, and
# likewise `make soak` and `make bench`.

lab: ## run a test in virtual machines, or list them: make lab [T=NAME] (root)
soak: ## run a soak test, or list them: make soak [T=NAME] [SHORT=1] [SEED=N] (root)
bench: ## run a benchmark, or list them: make bench [T=NAME]
LONG_TESTS := $(shell grep -oE '^(lab|soak|bench)/[a-z0-9-]+' tests/long.mk)
# $(call selected,KIND): the rule that T names, if it exists.
selected = $(if $(word 2,$(T)),,$(filter $(1)/$(T),$(LONG_TESTS)))
lab: $(call selected,lab)
soak: $(call selected,soak)
bench: $(call selected,bench)
lab soak bench:
	@$(if $(call selected,$@),exit;) sed -n 's|^$@/\([^:]*\):.*## |\1\t|p' tests/long.mk | sort | expand -t 16; \
	  [ -z '$(T)' ] || { echo 'make $@: T=$(T) is not one of these names' >&2; exit 64; }
.PHONY: lab soak bench $(LONG_TESTS)

# ---- tests in virtual machines ----
LAB_TESTS := $(addprefix $(B)/test/test_,bpf_prog bpf_filter netns_bpf netns_bpf_prog story_netns_bpf_coexistence netns_bpf_lifecycle)
# $(call pytest_vm,MODULES[,MARKERS]): KEEP=1 reuses running machines and leaves them running.
pytest_vm = $(call pytest,-v -rs --durations=0 -m "vm$(if $(2), and $(2))" $(1:%=tests/lab/test_vm_%.py))
lab/kernel: $(PROGRAMS) deb $(LAB_TESTS) ## eBPF programs, watchdogs, DRBD and aborted journals in virtual machines (root, 25 min)
	$(needs) check
	$(call pytest_vm,bpf watchdog drbd bond journal)
lab/short: deb rpm ## the packages under systemd; power cuts of virtual machines with shared disks and a replicated volume (root, 7 min)
	$(needs) check
	$(call pytest_vm,package failover,not slow)
lab/failover: deb rpm ## the packages, and all faults of shared disks and volumes, with two Debian releases (root, 35 min)
	$(needs) check
	$(Q)packaging/make-packages $(B)/packages others || [ $$? = 77 ] # the test that needs these packages is then skipped
	$(call pytest_vm,package failover)
lab/replicate: deb ## stock MariaDB and Samba on real DRBD, with outages and with damaged, hung and dead disks (root, 40 min)
	$(needs) check
	$(call pytest_vm,volume continuity)
lab/volume-life: deb ## stock MariaDB on real DRBD: snapshots, a full volume and the way out (root, 12 min)
	$(needs) check
	$(call pytest_vm,volume_life)
lab/manual-mode: deb ## stock MariaDB on real DRBD and two machines, through power cuts, a split and blackouts (root, 7 min)
	$(needs) check
	$(call pytest_vm,manual_mode)
lab/upgrade: deb ## upgrade from the previous release's packages and roll back, in virtual machines under client load (root, 10 to 30 min)
	$(needs) check
	$(call pytest_vm,upgrade) -rP
lab/week: deb ## a week in the life of the README's cluster and of a single server, in virtual machines (root, 1 h)
	$(needs) check
	$(Q)packaging/make-packages $(B)/packages 13
	$(call pytest_vm,week) -rP
lab/selinux: deb ## the quick start and a replicated service in virtual machines with SELinux enforcing [POLICY=TARBALL] (root, 10 min)
	$(needs) check
	$(call pytest_vm,selinux)
lab/ansible: deb ## create, reconfigure and upgrade a cluster of virtual machines with Ansible, with rolling reboots (root, 10 min)
	$(needs) check
	$(call pytest_vm,ansible)
lab/release: ## install build/release on virtual machines; power cut, upgrade, rollback and purge (root, after make release; 11 min)
	$(needs) check
	$(call pytest_vm,release)
lab/nfs: $(PROGRAMS) ## the NFS server with kernel clients in virtual machines [FAULTS=30] (root, 30 min)
	$(needs) check
	$(call pytest_vm,nfs)
lab/setup: deb ## create a cluster on new virtual machines, then add, change and remove nodes under client load (root, 4 min)
	$(needs) check
	$(call pytest_vm,setup)
lab/sites: deb ## DRBD replication between two sites of two virtual machines each, including the loss of a site (root, 8 min)
	$(needs) check
	$(call pytest_vm,sites)
lab/postgres: deb ## a PostgreSQL pair in virtual machines, through power cuts [POWER_CUTS=N] (root)
	$(needs) check
	$(call pytest_vm,postgres)
lab/paused-owner: deb ## the owner of a shared disk is paused, and returns after its successor has written [TRIALS=4] (root)
	$(needs) check
	$(call pytest_vm,paused_owner)
lab/rollback: deb ## a replica whose disk is rolled back, and a power cut that must not look like that (root)
	$(needs) check
	$(call pytest_vm,rollback)

# ---- soak tests ----
# Each of them needs a line in .ci/stages. The nightly run sets SHORT=1 and a new SEED.
short = $(filter 1,$(SHORT))
# $(call size,VARIABLE,FULL,SHORT): the value of the variable, or else its default for this form.
size = $(or $($(1)),$(if $(short),$(3),$(2)))

soak/rest: $(PROGRAMS) ## endurance test of the API server [REQUESTS=100000]
	$(needs) check
	$(Q)BUILD=$(B) REQUESTS=$(call size,REQUESTS,100000,20000) tests/rest/soak
soak/manager: $(PROGRAMS) $(B)/test/fence_pdu ## check-e2e while managers are killed, frozen and starved at random [SEED=1]
	$(needs) check
	$(call pytest,-n $(JOBS) $(if $(short),$(patsubst %,tests/e2e/test_%.py,scenarios groups),tests/e2e),TROUBLE=$(or $(SEED),1))
soak/partitions: $(PROGRAMS) $(B)/test/fence_pdu ## every one-way partition of three nodes, 6 min [SAMPLE=N] [CASES="lease:n2:12"] [FIREWALL=1]
	$(needs) check
	$(call pytest,-n 3 -m stress tests/e2e/test_partitions.py,SAMPLE=$(call size,SAMPLE,,60))
soak/two-node: $(PROGRAMS) ## random faults of two nodes with an arbiter, under load [RUNS=200] [CASES="frozen:n1 cut:n2"]
	$(needs) check
	$(call pytest,-n 3 -rP -m stress tests/e2e/test_arbiter.py,RUNS=$(call size,RUNS,200,30))
soak/cutover: $(PROGRAMS) ## kills the cutover from keepalived and from Pacemaker at each step (root)
	$(needs) check
	$(call pytest,-m root tests/e2e/test_cutover.py -k killed_at_each_step)
soak/explain: $(PROGRAMS) ## compares explain with a client's measurement in random faults [FAULTS=300] [SEED=1]
	$(needs) check
	$(call pytest_with,FAULTS=$(call size,FAULTS,300,30),tests/e2e/test_explain.py::test_timeline_matches_client)
soak/simulate: $(PROGRAMS) ## compares simulate with the effect of random commands [ORDERS=300] [SEED=1]
	$(needs) check
	$(call pytest_with,ORDERS=$(call size,ORDERS,300,60),tests/e2e/test_simulate.py)
soak/redis: ## planned switchovers of Redis amid faults [ROUNDS=50] [SEED=1]
soak/mariadb: ## planned switchovers of MariaDB amid faults [ROUNDS=50] [SEED=1]
soak/redis soak/mariadb: soak/%: $(PROGRAMS)
	$(needs) check databases
	$(call pytest_with,ROUNDS=$(call size,ROUNDS,50,8),tests/e2e/test_ocf_replication.py -k 'test_soak and $*')
soak/postgres: $(PROGRAMS) $(B)/test/fence_pdu ## PostgreSQL in five configurations, in random faults, outages, pauses and routine work [ROUNDS=300] [SEED=1]
	$(needs) check databases
	$(call pytest_with,ROUNDS=$(call size,ROUNDS,300,25),-m stress tests/e2e/test_postgres_soak.py)
soak/endurance: $(PROGRAMS) ## endurance test with real daemons [MINUTES=10] [FLAPS=200]
	$(needs) check
	$(Q)BUILD=$(B) MINUTES=$(call size,MINUTES,10,2) FLAPS=$(call size,FLAPS,200,40) tests/e2e/soak
soak/faults: $(PROGRAMS) $(B)/test/fence_pdu ## random faults, faulty fence devices and maintenance on two and three nodes (root) [ROUNDS=500] [SEED=0] [CLUSTERS=10] [REPLAY=SEED]
	$(needs) check
	$(Q)BUILD=$(B) tests/soak/run --rounds $(call size,ROUNDS,500,100) --seed $(or $(SEED),0) --jobs $(or $(CLUSTERS),10) $(if $(REPLAY),--replay $(REPLAY))
soak/admin: $(PROGRAMS) $(B)/test/fence_pdu ## a random administrator on containers that boot systemd (root) [STEPS=1000] [SEED=0] [TREE=DIR] [COMMIT=ID]
	$(needs) check tools
	$(Q)BUILD=$(B) tests/soak/admin --steps $(call size,STEPS,1000,180) $(if $(short),--length 20 --shorten 0) $(SEED:%=--seed %) $(TREE:%=--tree %) $(COMMIT:%=--commit %)
soak/isolation: $(PROGRAMS) $(B)/test/fence_pdu ## faults against isolated services, watched by clients and a database (root) [FAULTS=200] [SEED=0] [RIG=unprotected]
	$(needs) check tools
	$(Q)steps=$$(($(call size,FAULTS,200,40) + 1)); BUILD=$(B) tests/soak/admin --rig $(or $(RIG),parking) --kinds=service,exec,ocf \
		--only disrupt --only lose-network --only pause-node \
		--steps $$steps --length $$steps --shorten 0 $(SEED:%=--seed %) --logs $(B)/soak-isolation
soak/volume: deb ## a database on a replicated volume, in virtual machines with random faults [CLUSTER=readme] [FAULTS=50] [SEED=N] [SKIP=N]
	$(Q)BUILD=$(B) LAB=$(or $(LAB),/tmp/lab)-$(if $(filter readme,$(CLUSTER)),volume,postgres) MORE="postgresql-15 thin-provisioning-tools" MACHINES=$(or $(MACHINES),3) tests/lab/soak-volume $(call size,FAULTS,50,15)
# $(call san_lab,PROGRAM): TREE=DIRECTORY tests the build in another source tree.
san_lab = $(Q)BUILD=$(B) LAB=$(or $(LAB),/tmp/lab)-san REPS=$(REPS) tests/lab/$(1) $(TREE:%=--tree %)
soak/san: build-shipped ## storage maintenance and faults on iSCSI with multipath and LVM, in virtual machines [ROUNDS=60] [SEED=N] [POLICY=queue] [ONLY=NAME] [TREE=DIR]
	$(call san_lab,soak-san) --rounds $(call size,ROUNDS,60,5) $(SEED:%=--seed %) $(POLICY:%=--policy %) $(ONLY)
soak/sbd: deb ## the migration from Pacemaker with sbd, on virtual machines with one watchdog each
	$(Q)BUILD=$(B) tests/lab/soak-sbd
soak/commands: deb ## volume commands in a loop, on virtual machines with one processor [MINUTES=60]
	$(Q)BUILD=$(B) tests/lab/soak-commands $(call size,MINUTES,60,10)

# ---- benchmarks ----
$(B)/test/bench_least: $(B)/obj/tests/bench/least.o
	$(call own_link,$(TLS_LIBS))
$(B)/test/bench_probe $(B)/test/bench_beats $(B)/test/bench_small_files: $(B)/test/bench_%: $(B)/obj/tests/bench/%.o
	$(call own_link)
$(B)/test/bench_%: $(B)/obj/tests/bench/%.o $(B)/obj/tests/unit/test.o $(TEST_LIBS)
	$(call link,-lcmocka $(EXPAT_LIBS) $(REST_LIBS) $(DISK_LIBS))

bench/fence: $(FENCE_TESTS) ## time to a confirmed power-off, compared with fence_ipmilan and ipmitool
	$(needs) check
	$(Q)BUILD=$(B) tests/bench/fence
bench/redfish: $(B)/bin/fence_holdfast_redfish ## time to a confirmed power-off, compared with fence_redfish [REPS=5] [PUBLISH=1]
	$(needs) check
	$(Q)BUILD=$(B) tests/bench/redfish $(REPS)
bench/fence-race: $(PROGRAMS) $(B)/test/fence_pdu ## fence race of two nodes whose interconnect is cut [REPS=100]
	$(needs) check
	$(call pytest_with,REPS=$(or $(REPS),100),tests/e2e/test_fencing.py::test_fence_race)
bench/rest: $(PROGRAMS) $(B)/test/bench_least ## the API server compared with Node.js, and heartbeat timing under a request flood
	$(needs) check bench
	$(Q)BUILD=$(B) tests/bench/rest
bench/postgres: $(PROGRAMS) $(B)/test/fence_pdu ## a PostgreSQL pair beside Patroni: a lost primary, a planned switch [REPS=5]
	$(needs) check databases patroni tools
	$(Q)BUILD=$(B) REPS=$(or $(REPS),5) tests/bench/postgres
bench/replicas: $(PROGRAMS) $(B)/test/fence_pdu ## outages when a database server hangs or loses power [REPS=3] [OTHER=DIR]
	$(needs) check databases
	$(Q)BUILD=$(B) REPS=$(or $(REPS),3) tests/bench/replicas
bench/overview: $(PROGRAMS) $(B)/test/bench_probe $(B)/test/bench_beats $(B)/test/bench_least ## compare Holdfast with keepalived and Node.js, 25 min; PUBLISH=1 also writes docs/benchmarks.md (root)
	$(needs) check bench
	$(Q)BUILD=$(B) tests/bench/run
bench/outage: $(PROGRAMS) $(B)/test/bench_probe ## the shortest outage, compared with keepalived and bfdd [REPS=200]
	$(needs) check bench
	$(Q)BUILD=$(B) tests/bench/cut
# The parts run one after another even with `make -j`, because each needs an idle machine.
CLIENT_PARTS := $(or $(PARTS),tcp cost bgp nfs)
bench/clients: $(PROGRAMS) ## time until real TCP, BGP and NFS clients work again, compared with keepalived and Pacemaker (root) [PARTS="tcp cost bgp nfs"] [REPS=3] [ONLY=NAME]
	$(needs) check $(if $(filter tcp,$(CLIENT_PARTS)),databases portblock) $(if $(filter nfs,$(CLIENT_PARTS)),lab)
	$(Q)set -e; export BUILD=$(B); for part in $(CLIENT_PARTS); do case $$part in \
	  nfs) tests/lab/bench-nfs;; bgp) tests/bench/bgp;; *) tests/bench/clients $$part;; esac; done
bench/service: $(PROGRAMS) $(B)/test/fence_pdu ## failover of nginx with isolation, with a watchdog and under Pacemaker with sbd (root) [REPS=5] [ONLY=NAME] [PUBLISH=1]
	$(needs) check bench-service
	$(Q)BUILD=$(B) tests/bench/service
	$(Q)BUILD=$(B) tests/bench/publish service isolation
bench/disturbances: $(PROGRAMS) $(B)/test/fence_pdu $(if $(filter volume,$(or $(CLUSTERS),volume)),deb) ## outages from network failures, pauses, upgrades and hangs in each kind of cluster, compared with the previous release, Pacemaker and a single server (root) [CLUSTERS=NAME] [REPS=5] [ONLY=NAME] [FAULTS=...] [SERVICES=...]
	$(needs) check stock
	$(Q)BUILD=$(B) tests/bench/disturbances
bench/overload: $(PROGRAMS) ## behaviour under overload, with and without the BPF datapath [REPS=1]
	$(needs) check
	$(Q)BUILD=$(B) REPS=$(or $(REPS),1) tests/bench/overload
bench/false-failover: $(PROGRAMS) ## count false failovers during an hour of load and packet loss [MINUTES=60] [PAIR=yes] [BURST=150] [LOOPS=64]
	$(needs) check
	$(Q)BUILD=$(B) tests/bench/needless $(MINUTES)
bench/witness: $(PROGRAMS) $(B)/test/witness-pairs ## one witness for 100 pairs under a flood: false failovers, memory and CPU time, beside corosync-qnetd (root) [MINUTES=30] [PAIRS=100]
	$(needs) check qnetd
	$(Q)BUILD=$(B) tests/bench/witness $(MINUTES)
bench/scale: $(PROGRAMS) ## start-up time, CPU, packets and config apply with 8, 16 and 32 nodes (root) [NODES=32]
	$(needs) check
	$(Q)BUILD=$(B) tests/bench/many $(NODES)
bench/compare: $(PROGRAMS) ## compare two builds: outage, CPU, memory, status from 8 clients on 32 nodes (root) OTHER=../old/build/bin
	$(needs) check
	$(Q)BUILD=$(B) tests/bench/builds $(OTHER)
bench/quorum: $(PROGRAMS) ## quorum disk: heartbeat timing while it hangs; I/O and CPU time with 2 and 32 nodes (root)
	$(needs) check
	$(Q)BUILD=$(B) unshare --mount tests/bench/quorum $(SECONDS)
bench/filter: $(B)/test/bench_filter ## overhead of the BPF datapath for other traffic (root) [ROUNDS=30]
	$(needs) check
	$(Q)$(B)/test/bench_filter
bench/observer: $(PROGRAMS) $(B)/test/bench_small_files $(B)/test/fence_pdu ## what the observation of writes costs nginx and a program that creates small files (root) [ROUNDS=100]
	$(needs) check bench-service
	$(Q)BUILD=$(B) tests/bench/observer
bench/churn: $(PROGRAMS) ## CPU cost of creating and deleting veth pairs, for the host and holdfastd (root) [PAIRS=20]
	$(needs) check
	$(Q)BUILD=$(B) tests/bench/churn $(PAIRS)
bench/watch: $(B)/test/bench_watch ## cost of 5,000 resource checks a minute, compared with resource agents
	$(needs) check
	$(Q)$(B)/test/bench_watch
bench/san: build-shipped ## path failures and storage maintenance on a SAN, compared with Pacemaker and sbd, in virtual machines [REPS=3] [ONLY=PART] [TREE=DIR]
	$(call san_lab,bench-san) $(ONLY)
bench/volume: deb ## write speed and failover of ext4 on a replicated volume, compared with plain DRBD and Pacemaker, in virtual machines [REPS=3]
	$(Q)BUILD=$(B) REPS=$(REPS) tests/lab/bench-volume
bench/database: deb ## failover of PostgreSQL on a replicated volume after a power cut, with and without the watchdog wait, in virtual machines [REPS=3]
	$(Q)LAB=$(or $(LAB),/tmp/lab)-postgres MORE="postgresql-15 thin-provisioning-tools" tests/lab/lab build --if-needed
	$(Q)BUILD=$(B) LAB=$(or $(LAB),/tmp/lab)-postgres REPS=$(REPS) tests/lab/bench-database
bench/disk: deb ## failover of a service on a shared disk, compared with Pacemaker and sbd, in virtual machines [REPS=3]
	$(Q)BUILD=$(B) REPS=$(REPS) tests/lab/bench-disk
bench/libvirt: deb ## a pair under libvirt whose owner is destroyed, paused, saved and cut off, compared with Pacemaker and fence_virsh, in virtual machines [REPS=5] [ONLY=NAME]
	$(needs) libvirt
	$(Q)BUILD=$(B) REPS=$(or $(REPS),5) tests/lab/bench-libvirt $(ONLY)

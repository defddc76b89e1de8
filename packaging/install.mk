# SPDX-License-Identifier: GPL-3.0-or-later
# All programs except the simulator are installed. tests/build compiles on all processors.
shipped: $(filter-out %/holdfast-sim,$(PROGRAMS)) man
build-shipped: libraries
	+$(Q)tests/build shipped
install: shipped ## install into DESTDIR and PREFIX
	$(Q)DESTDIR=$(DESTDIR) PREFIX=$(PREFIX) BUILD=$(B) packaging/install-files
deb: build-shipped ##! build the Debian packages, into build/
	$(needs) packages
	$(Q)BUILD=$(B) packaging/make-deb
rpm: build-shipped ## build the RHEL packages, into build/
	$(needs) packages
	$(Q)BUILD=$(B) packaging/make-rpm
packages: ## build an APT repository for Debian 12 and 13, each in a root of its release: make packages [KEY=ID] [RELEASES=13] (root, 5 min a release)
	$(Q)KEY=$(KEY) packaging/make-packages $(B)/packages $(RELEASES)
dist: ## build the reproducible source tarball, into build/
	$(Q)packaging/make-dist $(B)
release: ## build the tarball, all packages, checksums and signed repositories, into build/release: make release [KEY=ID | CANDIDATE=1] [PREVIOUS=DIR] [RPMS=DIR] (root)
	$(Q)KEY=$(KEY) CANDIDATE=$(CANDIDATE) PREVIOUS=$(PREVIOUS) RPMS=$(RPMS) packaging/make-release $(B)/release $(RELEASES)
publish: ## verify build/release and copy it to the download site: make publish TO=HOST:DIR
	$(Q)packaging/publish $(B)/release $(TO)
check-packages: ## build the packages twice from the tarball and compare them; lintian, autopkgtest: make check-packages [RELEASES=13] (root)
	$(Q)tests/lab/source-packages $(RELEASES)
.PHONY: dist release publish check-packages shipped build-shipped install deb rpm packages

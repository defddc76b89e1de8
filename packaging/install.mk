# SPDX-License-Identifier: GPL-3.0-or-later
# All programs except the simulator are installed. tests/build compiles on all processors.
shipped: $(filter-out %/holdfast-sim,$(PROGRAMS))
build-shipped: libraries
	+$(Q)tests/build shipped
install: all ## install into DESTDIR and PREFIX
	$(Q)DESTDIR=$(DESTDIR) PREFIX=$(PREFIX) BUILD=$(B) packaging/install-files
deb: build-shipped ##! build the Debian packages, into build/
	$(needs) packages
	$(Q)BUILD=$(B) packaging/make-deb $(VERSION)
rpm: build-shipped ## build the RHEL packages, into build/
	$(needs) packages
	$(Q)BUILD=$(B) packaging/make-rpm $(VERSION)
packages: ## build an APT repository for Debian 12 and 13, each in a root of its release: make packages [KEY=ID] [RELEASES=13] (root, 5 min a release)
	$(Q)KEY=$(KEY) packaging/make-packages $(B)/packages $(RELEASES)
.PHONY: shipped build-shipped install deb rpm packages

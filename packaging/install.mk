# SPDX-License-Identifier: GPL-3.0-or-later
# All programs except the simulator are installed. tests/build compiles on all processors.
shipped: $(filter-out %/holdfast-sim,$(PROGRAMS))
build-shipped: libraries
	+$(Q)tests/build shipped
install: all ## install below DESTDIR and PREFIX
	$(Q)DESTDIR=$(DESTDIR) PREFIX=$(PREFIX) BUILD=$(B) packaging/install-files
deb: build-shipped ##! pack the Debian packages into build/
	$(needs) packages
	$(Q)BUILD=$(B) packaging/make-deb $(VERSION)
rpm: build-shipped ## pack the packages for RHEL into build/
	$(needs) packages
	$(Q)BUILD=$(B) packaging/make-rpm $(VERSION)
packages: ## the packages for Debian 12 and 13, each made there, as an archive for apt: make packages [KEY=ID] [RELEASES=13] (root, 5 min a release)
	$(Q)KEY=$(KEY) packaging/make-packages $(B)/packages $(RELEASES)
.PHONY: shipped build-shipped install deb rpm packages

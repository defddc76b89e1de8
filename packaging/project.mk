# SPDX-License-Identifier: GPL-3.0-or-later
# The identity of the project and of this release. No other file repeats these values.
# packaging/project also reads this file, so each value must be a literal on one line.
VERSION := 0.11.0
# The date of the release, which is also the time stamp of every file in the tarball and packages.
RELEASE_DATE := 2027-01-09
# These two values are placeholders, and `make publish` refuses them (docs/releasing.md).
MAINTAINER := The Holdfast team <holdfast@holdfast.invalid>
URL := https://holdfast.invalid/

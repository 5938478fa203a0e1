#!/bin/sh
# Prints each package's statement coverage by the tests that need no CLI. The tests of all given
# packages count for each of them, because much of the lower layers is tested through the resources.
# go tool cover -html=bin/cover.out then shows the uncovered lines.
# Usage: scripts/cover.sh PACKAGE...
set -eu

module=$(go list -m)
profile=bin/cover.out
packages=$(go list "$@")
covered=$(printf '%s\n' "$packages" | grep -Ev '/(acctest|suites|pvetest)(/|$)' | paste -s -d , -)

mkdir -p bin
# The log names every covered package on each line, so only a failure prints it.
TF_ACC='' go test -vet=off -skip '^Test(Histories|Contract)$' -timeout 1h -coverpkg="$covered" -coverprofile="$profile" "$@" >"$profile.log" 2>&1 || {
	sed 's/coverage: .*//' "$profile.log"
	exit 1
}

# A line is file:block statements times, once for each package whose tests may run
# the block.
awk -v module="$module/" '
	$1 == "mode:" { next }
	{ size[$1] = $2; ran[$1] += $3 }
	END {
		for (block in size) {
			if (!size[block]) continue
			package = block
			sub(/\/[^\/]*$/, "", package)
			all[package] += size[block]
			if (ran[block]) covered[package] += size[block]
		}
		for (package in all)
			printf "%-44s %6d statements %6.1f %%\n", "./" substr(package, length(module) + 1), all[package], 100 * covered[package] / all[package]
	}' "$profile" | sort

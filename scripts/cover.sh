#!/bin/sh
# Measures each package's statement coverage by the tests that need no CLI. It fails
# below 90 % for the client, lifecycle, fencing and privileges, by their own tests, and
# below 80 % for the packages built on them. The profiles stay in bin/cover:
# go tool cover -html=bin/cover/kinds.out shows the uncovered lines.
set -eu

module=$(go list -m)
profiles=bin/cover
client="./internal/proxmox ./internal/proxmox/wire ./internal/proxmox/apierrors ./internal/proxmox/codec ./internal/proxmox/records ./internal/proxmox/guestconfig ./internal/proxmox/limiter ./internal/proxmox/vmids ./internal/proxmox/sharedread ./internal/lifecycle/... ./internal/fencing ./internal/privileges"
kinds="./internal/tfbase/... ./internal/engine/... ./internal/server/... ./internal/seedconfig/... ./internal/fenceconfig/... ./internal/storagefiles/... ./internal/resources/... ./internal/datasources/... ./internal/actions/..."

# run NAME COVERED TESTS...
run() {
	profile=$profiles/$1.out covered=$(printf '%s' "$2" | tr ' ' ',')
	shift 2
	TF_ACC='' go test -short -coverpkg="$covered" -coverprofile="$profile" "$@" >"$profile.log" 2>&1 || {
		cat "$profile.log"
		exit 1
	}
}

mkdir -p "$profiles"
# shellcheck disable=SC2086 # Word splitting is intended.
run client "$client" $client
# shellcheck disable=SC2086 # Word splitting is intended.
run kinds "$kinds" $kinds ./internal/provider

# A line is file:block statements times, once for each package whose tests may run
# the block.
awk -v client="^$module/internal/(proxmox|lifecycle|fencing|privileges)(/|$)" -v module="$module/" '
	$1 == "mode:" { next }
	{ size[$1] = $2; ran[$1] += $3 }
	END {
		for (block in size) {
			package = block
			sub(/\/[^\/]*$/, "", package)
			all[package] += size[block]
			if (ran[block]) covered[package] += size[block]
		}
		for (package in all) {
			percent = 100 * covered[package] / all[package]
			bar = package ~ client ? 90 : 80
			name = substr(package, length(module) + 1)
			printf "%-36s %6d statements %6.1f %%%s\n", name, all[package], percent, percent < bar ? "  below " bar " %" : ""
		}
	}' "$profiles/client.out" "$profiles/kinds.out" | sort >"$profiles/table.txt"

cat "$profiles/table.txt"
! grep -q below "$profiles/table.txt"

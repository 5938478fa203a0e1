# shellcheck shell=bash
# What .ci/run and .ci/full share.

# CI runs on the lab, also in a shell that is set up for a real cluster.
unset "${!PROXMOX_@}" TF_ACC PVE_TEST_VERSION

# The same flags as in make, to share Go's build cache with it.
GOFLAGS=$(scripts/go-flags.sh)
export GOFLAGS CGO_ENABLED=0

# Compiler, tests and CLIs are short-lived, so less garbage collection saves CPU time.
export GOGC=${GOGC:-400}
TIMEFORMAT='== %0R s of wall time; %0U s of user and %0S s of system CPU time'

fail() {
	echo "$*" >&2
	exit 1
}

# step COMMAND... prints a command, runs it, and prints its times.
step() {
	printf '\n== %s\n' "$*"
	time "$@"
}

# With micromamba, pin_clis puts the pinned Terraform and OpenTofu on PATH, from the user's cache directory.
pin_clis() {
	command -v micromamba >/dev/null || return 0
	local directory
	if directory=$(scripts/conda-clis.sh); then
		PATH=$directory:$PATH
	else
		echo "Terraform and OpenTofu could not be installed from conda-forge, so those on PATH are used." >&2
	fi
}

# report NAME COMMAND... runs a command that prints the events of go test -json, and keeps them in
# bin/tests/NAME.json. It fails if a package has run no test, or if a test was skipped for lack of a program.
report() {
	local name=$1 events=bin/tests/$1.json
	shift
	mkdir -p bin/tests
	go tool -modfile=tools/go.mod gotestsum --format pkgname --format-icons text --format-hide-empty-pkg \
		--hide-summary skipped --jsonfile "$events" --raw-command -- "$@" || return
	grep -q '"Action":"pass".*"Test":' "$events" || fail "$name ran no test."
	if grep -F '[no tests to run]' "$events"; then
		fail "$name ran no test in these packages."
	fi
	if grep -E '\.go:[0-9]+: [^ ]+ is not installed' "$events"; then
		fail "$name skipped tests for lack of a program. Install it, and run this again."
	fi
}

# tests NAME ARGUMENT... runs go test without a CLI.
tests() {
	report "$1" go test -json -vet=off -count=1 -timeout 2h -p $(($(getconf _NPROCESSORS_ONLN) + 2)) -parallel 4 "${@:2}"
}

# acceptance NAME PATTERN PACKAGE... runs tests with a real CLI. ACC_FLAGS is passed to go test.
acceptance() {
	report "$1" make --silent --no-print-directory acc TESTFLAGS="-json ${ACC_FLAGS:-}" TIMEOUT=2h ACC_RUN="$2" PKG="${*:3}"
}

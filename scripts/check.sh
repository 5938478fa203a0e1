#!/bin/sh
# Checks what the changes since a revision can affect, whether they are committed or not.
# Usage: make check [BASE=main] [CHECK_SECONDS=240]
#
# go vet checks all affected packages, and the linters those with a changed file. Tests start with
# the quick suite of the changed packages and their other tests, and go on in the same way with the
# packages further away. None starts after the time is up; the commands that run those are printed.
set -eu
cd "$(dirname -- "$0")/.."

# xargs calls the script again for each suite of each package.
if [ "$1" = --run ]; then
	suite=$2 package=$3
	if [ "$(date +%s)" -ge "$CHECK_DEADLINE" ]; then
		echo "$package" >>"$CHECK_WORK/$suite"
	elif ! go test -vet=off -count=1 -timeout 1h -parallel 4 -toolexec="'$PWD/scripts/link-once.sh'" \
		"$(head -n 1 "$CHECK_WORK/$suite.all")" "$package"; then
		echo "make $suite PKG=$package" >>"$CHECK_WORK/failed"
	fi
	exit
fi

base=$(git merge-base "$1" HEAD)
CHECK_DEADLINE=$(($(date +%s) + $2))
CHECK_WORK=$(mktemp -d)
export CHECK_DEADLINE CHECK_WORK TEST_BINARIES="$CHECK_WORK"
trap 'rm -rf "$CHECK_WORK"' EXIT
trap 'exit 130' INT TERM

files=$(git diff --name-only --no-renames "$base" && git ls-files --others --exclude-standard)
if [ -z "$files" ]; then
	echo "Nothing has changed since $1. Name an earlier revision, as in: make check BASE=HEAD~1"
	exit
fi
distances=$(printf '%s\n' "$files" | scripts/affected.sh)
affected=$(printf '%s\n' "$distances" | cut -d ' ' -f 2 | xargs)
changed=$(printf '%s\n' "$distances" | sed -n 's/^0 //p' | xargs)

has_changed() { printf '%s\n' "$files" | grep -Eq "$1"; }

step() {
	printf '== %s\n' "$1"
	shift
	"$@" || echo "$*" >>"$CHECK_WORK/failed"
}

echo "== go vet"
# shellcheck disable=SC2086 # Word splitting is intended.
go vet $affected # Nothing else is worth running if a package does not compile.
if has_changed '^(\.golangci\.yml|tools/go\.mod)$'; then
	step "lint" make -s lint PKG=./...
elif [ -n "$changed" ]; then
	step "lint" make -s lint PKG="$changed"
fi
if has_changed '^go\.(mod|sum)$'; then
	step "go mod tidy" go mod tidy -diff
fi
if has_changed '^(docs|templates|examples)/' || printf '%s\n' "$distances" | grep -q ' \./internal/docgen$'; then
	step "docs" make -s docs-check
fi

echo "== tests"
module=$(go list -m)
for suite in test test-all; do
	scripts/suite.sh $suite ./... >"$CHECK_WORK/$suite.all"
	printf '%s\n' "$distances" | while read -r distance package; do
		# Beyond the changed packages, the whole quick suite comes before test-all.
		rank=$distance
		[ $suite = test ] || [ "$distance" = 0 ] || rank=$((distance + 100))
		! grep -qxF "$module${package#.}" "$CHECK_WORK/$suite.all" || echo "$rank $suite $package"
	done
done >"$CHECK_WORK/queue"
sort -k1,1n -k2,2 -k3 "$CHECK_WORK/queue" | cut -d ' ' -f 2- |
	TF_ACC=1 scripts/with-cli.sh scripts/with-provider.sh xargs -n 2 -P "$(($(getconf _NPROCESSORS_ONLN) + 1))" scripts/check.sh --run

echo "== left out"
for suite in test test-all; do
	[ ! -e "$CHECK_WORK/$suite" ] || echo "For lack of time: make $suite PKG='$(xargs <"$CHECK_WORK/$suite")'"
done
echo "Only in .ci/run: the race detector, the boot test, the 32-bit build, make install, the demo and OpenTofu."
if [ -e "$CHECK_WORK/failed" ]; then
	echo "== failed"
	cat "$CHECK_WORK/failed"
	exit 1
fi

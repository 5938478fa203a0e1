#!/bin/sh
# Keeps the test binaries that go test links in the directory TEST_BINARIES. Go does not cache them,
# so a package with tests in both suites would be linked twice, for two seconds each time.
# Usage: go test -toolexec=$PWD/scripts/link-once.sh
set -eu

case $1 in
*/link) ;;
*) exec "$@" ;;
esac

id='' output='' previous=''
for argument; do
	[ "$previous" != -o ] || output=$argument
	case $argument in -buildid=*) id=${argument#*=} ;; esac
	previous=$argument
done
[ -n "$id" ] || exec "$@" # Go asks for the version.

# The id starts with a hash of all of the linker's inputs and flags.
kept=$TEST_BINARIES/${id%%/*}
[ ! -e "$kept" ] || exec cp "$kept" "$output"
GOGC=off GOMAXPROCS=1 "$@" # Tests keep the other cores busy, and a collection would free little.
cp "$output" "$kept.$$"
mv "$kept.$$" "$kept"

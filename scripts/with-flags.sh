#!/bin/sh
# Runs a command with the build flags that tests, linters, tools and make install share, so that
# each package is compiled once for all of them.
# Usage: scripts/with-flags.sh go test ./internal/rolling
set -eu

# With -trimpath, all checkouts share Go's build cache. Debugging information would take a tenth of
# the compiler's time, and the linker drops it anyway.
shared='-trimpath -gcflags=all=-dwarf=false'
GOFLAGS=$(go env GOFLAGS)
case $GOFLAGS in
*"$shared"*) ;;
*) GOFLAGS="$shared $GOFLAGS" ;;
esac
export GOFLAGS

export CGO_ENABLED="${CGO_ENABLED:-0}"
# Compiler, tests and CLIs are short-lived, so less garbage collection saves CPU time.
export GOGC="${GOGC:-400}"

exec "$@"

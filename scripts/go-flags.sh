#!/bin/sh
# Prints the GOFLAGS of make, install.sh and the scripts in .ci, which also turn cgo off. Go's build cache
# keeps a package once for each set of flags, so equal flags let all of them share one compilation.
# -trimpath makes the result the same in any directory. Debug information costs time, and Delve
# compiles with its own flags.
set -eu

printf '%s -trimpath -gcflags=all=-dwarf=false\n' "$(go env GOFLAGS)"

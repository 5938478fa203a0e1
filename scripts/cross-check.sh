#!/bin/sh
# Compiles the programs for the other systems of a release, and runs go vet for Windows and macOS.
# Usage: .ci/full cross
set -eu
cd "$(dirname -- "$0")/.."

# Nothing that is compiled here runs, so the compiler need not optimize.
unoptimized='-gcflags=all=-dwarf=false -N -l'

# dependent_packages lists the packages that differ between systems: they have files for certain
# systems, or they or their tests make system calls. In the others go vet would find what it finds on
# Linux, after minutes of compiling their tests.
dependent_packages() {
	go list -f '{{.ImportPath}} {{if .IgnoredGoFiles}}constrained{{end}} {{.GoFiles}} {{.TestGoFiles}} {{.XTestGoFiles}} {{.Imports}} {{.TestImports}} {{.XTestImports}}' ./... |
		awk -v goos="$GOOS" '/ constrained |[[ ](syscall|log\/syslog|golang\.org\/x\/sys\/[a-z]+)[] ]/ || $0 ~ "_" goos "[._]" { print $1 }'
}

# On 32-bit ARM, a large constant overflows int.
for platform in windows/amd64 darwin/arm64 linux/arm; do
	export CGO_ENABLED=0 GOOS="${platform%/*}" GOARCH="${platform#*/}" GOARM=6
	echo "Compiling for $platform."
	go build "$unoptimized" . ./cmd/...
	if [ "$GOOS" != linux ]; then
		packages=$(dependent_packages)
		echo "Running go vet for $platform on $(echo "$packages" | grep -c .) packages."
		echo "$packages" | xargs go vet "$unoptimized"
	fi
done

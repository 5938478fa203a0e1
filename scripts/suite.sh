#!/bin/sh
# Prints the arguments of go test for a suite, one on each line: suite.sh test|test-all PACKAGE...
#
# Acceptance tests are in test-all, and the others in test. A line //make:test or //make:test-all
# changes that for the test below it or, above a package clause, for the package's tests.
# One suite runs the names that the other skips, so each test is in exactly one. A name that is in
# test-all is so in every package.
set -eu

suite=$1
shift

files=$(go list -f '{{range .TestGoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}
{{end}}{{range .XTestGoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}
{{end}}' "$@")

printf '%s\n' "$files" | awk -v suite="$suite" '
	function fail(message) { print message | "cat >&2"; failed = 1; exit 1 }
	NF {
		package = $1
		file = substr($0, length(package) + 2)
		mark = ""
		while ((getline line <file) > 0) {
			if (line ~ /^\/\/make:/) {
				mark = substr(line, 8)
				if (mark != "test" && mark != "test-all") fail(file ": " line " names no suite: use test or test-all")
				continue
			}
			if (line ~ /^func (Test|Fuzz|Example)/ && line !~ /^func TestMain\(/) {
				names[++count] = substr(line, 6, index(line, "(") - 6)
				packages[count] = package
				marks[count] = mark
			} else if (mark != "") {
				if (line !~ /^package /) fail(file ": //make:" mark " must be directly above a test or the package clause")
				defaults[package] = mark
			}
			mark = ""
		}
		close(file)
	}
	END {
		if (failed) exit 1
		if (!count) fail("these packages have no tests")
		for (i = 1; i <= count; i++) {
			mark = marks[i] != "" ? marks[i] : defaults[packages[i]]
			if (mark == "test-all" || mark == "" && names[i] ~ /^TestAcc[^a-z]/) {
				rest[names[i]] = 1
				pattern = pattern (pattern == "" ? "" : "|") names[i]
			}
		}
		print (suite == "test" ? "-skip" : "-run") "=^(" pattern ")$"
		# Linking takes seconds, so a package without a test of this suite is left out.
		for (i = 1; i <= count; i++)
			if ((names[i] in rest) != (suite == "test") && !printed[packages[i]]++) print packages[i]
	}'

#!/bin/sh
# Reads the names of changed files, and prints the directories of the packages that they can affect,
# nearest first. Each line starts with the distance: 0 for a package with a changed file, 1 for one
# that imports it, and so on.
# Usage: git diff --name-only main | scripts/affected.sh
set -eu
cd "$(dirname -- "$0")/.."

changed=$(cat)
[ -n "$changed" ] || exit 0
packages=$(go list -e -f 'package {{.ImportPath}} {{join .Imports " "}}
tests {{.ImportPath}} {{join .TestImports " "}} {{join .XTestImports " "}}' ./...)

{
	printf '%s\n' "$packages"
	printf '%s\n' "$changed" | sed 's/^/changed /'
	# Tests also read guides, examples and scripts, by a relative path or through the package checkout.
	git grep --untracked -lE '"\.\.[/"]|checkout\.' -- '*.go' | sed 's/^/reader /'
} | awk -v module="$(go list -m)" '
	function parent(path) { return sub(/\/[^\/]*$/, "", path) ? path : "." }
	function directory(path) { return path == module ? "." : substr(path, length(module) + 2) }
	function reach(distances, package, distance) {
		if (package in distances && distances[package] <= distance) return 0
		distances[package] = distance
		return 1
	}
	# No other package imports tests or their data, so a change of those does not spread.
	function touch(package, file, distance) {
		reach(affected, package, distance)
		if (file !~ /_test\.go$|\/testdata\/|\.md$/) reach(spreads, package, distance)
	}

	$1 == "package" { packages[directory($2)] = 1 }
	$1 == "package" || $1 == "tests" {
		for (i = 3; i <= NF; i++)
			if (index($i, module "/") == 1) imports[$1, directory($2), directory($i)] = 1
	}
	$1 == "changed" {
		file = substr($0, 9)
		for (package = parent(file); package != "." && !(package in packages); ) package = parent(package)
		if (file ~ /^go\.(mod|sum)$/) for (each in packages) reach(affected, each, 1)
		if (package != "." || file ~ /^[^\/]*\.go$/) touch(package, file, 0)
		if (package == "." || package == "scripts") {
			sub(/\/.*/, "", file)
			outside[file] = 1
		}
	}
	$1 == "reader" {
		while ((getline line <$2) > 0)
			for (name in outside)
				if (index(line, "\"" name) || index(line, "/" name)) touch(parent($2), $2, 1)
		close($2)
	}

	END {
		reach(affected, "internal/suites/tree", 1) # It reads all files.
		do {
			grown = 0
			for (each in imports) {
				split(each, edge, SUBSEP)
				if (!(edge[3] in spreads)) continue
				reach(affected, edge[2], spreads[edge[3]] + 1)
				if (edge[1] == "package") grown += reach(spreads, edge[2], spreads[edge[3]] + 1)
			}
		} while (grown)
		for (package in affected)
			if (package in packages) print affected[package], (package == "." ? "." : "./" package)
	}' | sort -k1,1n -k2

#!/bin/sh
# Prints the size of the Go code of a commit (default HEAD), without tests.
set -eu

git grep -c '' "${1:-HEAD}" -- '*.go' ':!*_test.go' | awk -F: '
	{
		package = $2
		if (!sub("/[^/]*$", "", package)) package = "."
		if (!files[package]++) packages++
	}
	package ~ /pvelab/ { lab += $3; next }
	{ rest += $3 }
	files[package] > most { most = files[package]; largest = package }
	END {
		printf "packages                %d\n", packages
		printf "most files in one       %d (%s; the lab apart)\n", most, largest
		printf "lines outside the lab   %d\n", rest
		printf "lines of the lab        %d\n", lab
	}'

#!/bin/sh
# Prints the tag of the release that is checked out, or nothing.
set -eu
cd "$(dirname -- "$0")/.."

[ -e .git ] || exit 0
git tag --points-at HEAD --list 'v[0-9]*' | head -n 1

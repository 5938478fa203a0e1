#!/bin/sh
# Records a released tag or commit in internal/suites/releases/testdata: builds its provider, and
# applies its examples to the lab of this tree. Recording a release again replaces it.
set -eu
cd "$(dirname -- "$0")/.."

rev=${1:-}
if ! git rev-parse --quiet --verify "$rev^{commit}" >/dev/null || [ "$rev" != "${rev##*/}" ]; then
	echo "Name the release's tag or commit: make add-release REV=v1.0.0" >&2
	echo "The tags are not on main, so a pull omits them. To get them, run: git fetch --tags" >&2
	exit 1
fi

source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git archive "$rev" | tar -x -C "$source"
(cd "$source" && go build -buildvcs=false -o bin/ .)

TF_ACC=1 PROXMOX_ENDPOINT='' scripts/with-cli.sh go test -count=1 -timeout 30m -parallel 4 ./internal/suites/releases \
	-run '^TestRecord(Release|Scenarios|DeletedLines)$' -release "$rev" -source "$source"
echo "Recorded in internal/suites/releases/testdata/$rev."

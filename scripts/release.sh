#!/bin/sh
# Tags a release: one commit on top of main, in which the links of docs/ work in the registries.
# It moves no branch, changes no file of this checkout, and pushes nothing. See RELEASING.md.
# Usage: make release TAG=v1.2.3
set -eu

die() {
	printf 'release: %s\n' "$*" >&2
	exit 1
}

cd "$(dirname -- "$0")/.."
tag=${1:-}
[ -n "$tag" ] || die "name the tag: make release TAG=v1.2.3"
[ "$(git branch --show-current)" = main ] || die "a release starts from main: run git switch main"
git diff --quiet HEAD || die "the release would lack your uncommitted changes: commit or stash them"
scripts/release-notes.sh "$tag" >/dev/null
[ -z "$(git tag --list "$tag")" ] || die "the tag $tag exists: choose another version, or if it was never pushed, run git tag -d $tag"

work=$(mktemp -d)
git worktree add --quiet --detach "$work"
trap 'git worktree remove --force "$work"' EXIT
trap 'exit 1' INT TERM
(cd "$work" && go run ./internal/docgen/links -tag "$tag" docs) || die "correct the links, run make docs, and commit"
git -C "$work" commit --quiet --all -m "Release $tag" -m "The registries need absolute links. Do not merge this commit."
git -C "$work" tag -m "Release $tag" "$tag"
echo "Tagged $tag. To publish it, run: git push origin main $tag"

#!/bin/sh
# Builds a release in dist/ without publishing it, and checks it. The checksums are
# signed with a throwaway key, or not at all without gpg. The key is RSA, because the
# Terraform Registry accepts no elliptic curves.
# GORELEASER names an installed GoReleaser, which saves building the pinned one.
set -eu

cd "$(dirname "$0")/.."
${GORELEASER:-go tool -modfile=tools/release/go.mod goreleaser} release --snapshot --clean --timeout 3h
scripts/release-files.sh

if command -v gpg >/dev/null; then
	GNUPGHOME=$(mktemp -d)
	export GNUPGHOME
	trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT
	gpg --batch --quiet --no-auto-check-trustdb --passphrase '' --quick-generate-key 'Snapshot <snapshot@example.invalid>' rsa3072 sign 1d
	for sums in dist/release/files/*_SHA256SUMS dist/release/files/*_checksums.txt; do
		gpg --batch --output "$sums.sig" --detach-sign "$sums"
		gpg --batch --quiet --verify "$sums.sig" "$sums"
	done
else
	echo "gpg is not installed: the checksums are not signed." >&2
fi
ls -l dist/release/files

for cli in terraform tofu; do
	TF_CLI=$cli scripts/with-cli.sh scripts/install-release.sh dist/release/files
done

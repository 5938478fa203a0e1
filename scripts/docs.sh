#!/bin/sh
# Generates docs/, or the given directory, from the provider's schema, templates/
# and examples/. No CLI is needed, and nothing is downloaded. Links are relative, except
# in the checkout of a release's tag: see RELEASING.md.
set -eu

website=${1:-docs}
cd "$(dirname -- "$0")/.."

# tfplugindocs reads templates only from inside the provider's directory.
work=bin/docgen
rm -rf "$work"
mkdir -p "$work"
trap 'rm -rf "$work"' EXIT

# tfplugindocs copies the pictures, but removes none.
rm -rf "$website/images"
go run ./internal/docgen templates examples "$work"
go tool -modfile=tools/go.mod tfplugindocs generate \
	--provider-name proxmox --rendered-provider-name 'Proxmox VE' \
	--providers-schema "$work/schema.json" --website-source-dir "$work/templates" --rendered-website-dir "$website"
go run ./internal/docgen/links -tag "$(scripts/release-tag.sh)" "$website"

# Check the registry's rules: front matter, sizes, names, and one page for each resource.
report=$(go tool -modfile=tools/go.mod tfplugindocs validate --provider-name proxmox --providers-schema "$work/schema.json" 2>&1) || {
	printf '%s\n' "$report" >&2
	exit 1
}

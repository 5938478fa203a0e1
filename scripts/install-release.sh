#!/bin/sh
# Follows the README with the files of a release alone: installs the provider from the zips as a filesystem mirror,
# and creates and destroys the README's first VM on the release's pvelab, in a directory outside the checkout.
# Usage: scripts/with-cli.sh scripts/install-release.sh DIST
set -eu

dist=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

die() {
	printf 'install-release: %s\n' "$*" >&2
	cat "$work/output" >&2
	exit 1
}

mirror=$work/mirror/$TF_ACC_PROVIDER_HOST/holdfast/proxmox
mkdir -p "$mirror" "$work/configuration"
cp "$dist"/terraform-provider-proxmox_*.zip "$mirror"
tar -x -z -C "$work" -f "$dist"/pvelab_*_"$(go env GOHOSTOS)_$(go env GOHOSTARCH)".tar.gz pvelab

cat >"$work/cli.rc" <<EOF
provider_installation {
  filesystem_mirror {
    path = "$work/mirror"
  }
}
EOF
export TF_CLI_CONFIG_FILE="$work/cli.rc" TF_CLI_ARGS=-no-color

# Without a version the CLI ignores prereleases, such as snapshots.
zip=$(basename "$mirror"/*_linux_amd64.zip _linux_amd64.zip)
version=${zip#terraform-provider-proxmox_}
awk '/^```hcl/ { inside = 1; next } inside && /^```/ { exit } inside' "$(dirname -- "$0")/../README.md" |
	sed "s|source = \"holdfast/proxmox\"|&, version = \"$version\"|" >"$work/configuration/main.tf"

cd "$work/configuration"
"$TF_CLI_PATH" init -input=false >../output 2>&1 || die "init failed"
cat >../first-vm.sh <<'EOF'
"$TF_CLI_PATH" apply -auto-approve
"$TF_CLI_PATH" plan -detailed-exitcode
"$TF_CLI_PATH" destroy -auto-approve
EOF
../pvelab run --speed 200 -- sh -e ../first-vm.sh >../output 2>&1 || die "the first VM failed"
grep -q '1 destroyed' ../output || die "the first VM was not created and destroyed"
! grep -q Warning ../output || die "the first VM causes a warning"
echo "Version $version creates the README's first VM with $TF_CLI_PATH."

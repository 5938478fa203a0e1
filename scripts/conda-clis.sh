#!/bin/sh
# Installs pinned Terraform and OpenTofu from conda-forge with micromamba, once per user, and
# prints their directory. The workflows in .github/workflows have the same versions.
set -eu

terraform=1.15.5
opentofu=1.11.5

prefix=${XDG_CACHE_HOME:-$HOME/.cache}/terraform-provider-proxmox/terraform-$terraform-opentofu-$opentofu
if [ ! -e "$prefix/installed" ]; then
	rm -rf "$prefix" # Left over from an interrupted installation.
	micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
		"terraform==$terraform" "opentofu==$opentofu" >&2
	touch "$prefix/installed"
fi
printf '%s\n' "$prefix/bin"

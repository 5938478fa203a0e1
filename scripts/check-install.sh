#!/bin/sh
# Runs `make install` into a temporary directory, and checks that the CLI then finds the provider
# without init. Your own installation stays as it is.
# Usage: scripts/with-cli.sh scripts/check-install.sh
set -eu
cd "$(dirname -- "$0")/.."

directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
trap 'exit 130' INT TERM

GOBIN=$directory/bin DEV_TFRC=$directory/dev.tfrc make install
cd "$directory"
ls bin/pvelab bin/pveconvert

cat >main.tf <<'EOF'
terraform {
  required_providers {
    proxmox = { source = "holdfast/proxmox" }
  }
}

resource "proxmox_vm" "web" {
  name     = "web"
  template = 9000
}
EOF
TF_CLI_CONFIG_FILE=$directory/dev.tfrc "$TF_CLI_PATH" validate -no-color

#!/bin/sh
# Follows the README with an empty home directory: make install, init, and the life of its first VM on
# the lab. Then checks an upgrade, a teammate's build, the override file and make uninstall. It works on
# a copy of the source tree, and your own installation stays as it is. It runs on Linux, on macOS, and
# in Git Bash on Windows.
# Usage: scripts/with-cli.sh scripts/check-install.sh
set -eu
cd "$(dirname -- "$0")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

die() {
	printf 'check-install: %s\n' "$*" >&2
	cat "$work/output" >&2
	exit 1
}

# expect TEXT COMMAND... fails unless the command succeeds and prints the text.
expect() {
	text=$1
	shift
	"$@" >"$work/output" 2>&1 || die "failed: $*"
	grep -qF "$text" "$work/output" || die "$* does not print: $text"
}

# run_make CLONE TARGET does what the guide says for this system.
run_make() {
	if $on_windows; then "$1/scripts/install.sh" "$2"; else make -C "$1" "$2"; fi
}

flags_of() { go version -m "$1" | grep -E 'build.(-gcflags|-trimpath|CGO_ENABLED)='; }

commit() { git -C "$work/source" -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m "$1"; }

on_windows=false plugins="$work/my home/.terraform.d/plugins"
if [ "$(go env GOOS)" = windows ]; then
	# The CLIs ask Windows for their directory, so no variable gives them an empty one.
	on_windows=true plugins=$(cygpath -m "$APPDATA")/terraform.d/plugins work=$(cygpath -m "$work")
	for existing in "$plugins" "$APPDATA/terraform.rc" "$APPDATA/tofu.rc"; do
		[ ! -e "$existing" ] || { echo "check-install: on Windows this needs an account without $existing." >&2 && exit 1; }
	done
	trap 'cd / && rm -rf "$work" "$plugins"' EXIT # Windows cannot remove a working directory.
fi

GOCACHE=$(go env GOCACHE) GOMODCACHE=$(go env GOMODCACHE) GOPATH=$(go env GOPATH) GOENV=$(go env GOENV)
mkdir "$work/source" "$work/configuration" "$work/my home"
git ls-files -z --cached --others --exclude-standard | tar -c -f - --null -T - | (cd "$work/source" && tar -x -f -)
HOME="$work/my home" GOBIN=$work/bin TF_CLI_ARGS=-no-color
export GOCACHE GOMODCACHE GOPATH GOENV HOME GOBIN TF_CLI_ARGS
unset TF_CLI_CONFIG_FILE TF_PLUGIN_CACHE_DIR XDG_CONFIG_HOME XDG_DATA_HOME DEV_TFRC
git init -q "$work/source"
git -C "$work/source" add -A
commit first
awk '/^```hcl/ { inside = 1; next } inside && /^```/ { exit } inside' README.md >"$work/configuration/main.tf"
cd "$work/configuration"

expect 'Installed holdfast/proxmox 0.0.1' run_make ../source install
if ! $on_windows; then
	expect 'go build' make -C ../source build
	[ "$(flags_of ../source/bin/pvelab)" = "$(flags_of "$GOBIN/pvelab")" ] || die "make build and make install do not share the build cache"
fi
expect v0.0.1 "$TF_CLI_PATH" init
cat >../first-vm.sh <<'EOF'
"$TF_CLI_PATH" apply -auto-approve
"$TF_CLI_PATH" plan -detailed-exitcode
"$TF_CLI_PATH" destroy -auto-approve
EOF
expect '1 destroyed' "$GOBIN/pvelab" run --speed 200 -- sh -e ../first-vm.sh
! grep -q Warning "$work/output" || die "the first VM causes a warning"

# The lock file keeps the old build until init -upgrade.
commit second
expect 'Installed holdfast/proxmox 0.0.2' run_make ../source install
expect v0.0.1 "$TF_CLI_PATH" init
expect v0.0.2 "$TF_CLI_PATH" init -upgrade

expect 'development overrides' env TF_CLI_CONFIG_FILE="$work/source/bin/dev.tfrc" "$TF_CLI_PATH" validate
expect Removed run_make ../source uninstall
[ -z "$(find "$GOBIN" "$plugins" -type f)" ] || die "make uninstall leaves files"

# A build from another clone fits the lock file, here with the advice for a CLI configuration that hides it.
git clone -q ../source ../teammate
rm -r .terraform
if $on_windows; then export TF_CLI_CONFIG_FILE="$HOME/.terraformrc"; fi
printf 'provider_installation {\n  direct {}\n}\n' >"$HOME/.terraformrc"
expect 'hides the plugin directory' run_make ../teammate install
printf 'provider_installation {\n%s\ndirect {\n%s\n}\n}\n' "$(grep filesystem_mirror ../output)" "$(grep 'exclude =' ../output)" >"$HOME/.terraformrc"
expect v0.0.2 "$TF_CLI_PATH" init -lockfile=readonly
! grep -q Warning "$work/output" || die "init warns although there is a lock file"
echo "The installation works with $TF_CLI_PATH."

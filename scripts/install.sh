#!/bin/sh
# Installs the provider into the local plugin directory of Terraform and OpenTofu, and the programs
# into Go's bin directory, or removes them. It edits no other file.
# Usage: make install, or make uninstall. In Git Bash, which has no make: scripts/install.sh install
set -eu
cd "$(dirname -- "$0")/.."

source=holdfast/proxmox
# An address without a host stands for another registry in each CLI.
registries='registry.terraform.io registry.opentofu.org'
exe=$(go env GOEXE)
provider=terraform-provider-proxmox$exe
programs="$provider pvelab$exe pveconvert$exe"
bin=$(go env GOBIN)
gopath=$(go env GOPATH)

# Both CLIs search both of these directories.
usual=$HOME/.terraform.d/plugins
case $(go env GOOS) in
windows)
	# The paths go into CLI configurations, in which a backslash starts an escape sequence.
	usual=$(cygpath -m "$APPDATA")/terraform.d/plugins
	other=$usual
	bin=$(cygpath -m "${bin:-${gopath%%;*}/bin}")
	;;
darwin) other="$HOME/Library/Application Support/io.terraform/plugins" ;;
*) other=${XDG_DATA_HOME:-$HOME/.local/share}/terraform/plugins ;;
esac
bin=${bin:-${gopath%%:*}/bin}

# Once ~/.terraform.d exists, OpenTofu no longer finds credentials and plugins in its XDG directories.
plugins=$usual
if [ ! -d "$HOME/.terraform.d" ] && { [ -d "${XDG_CONFIG_HOME:-}/opentofu" ] || [ -d "${XDG_DATA_HOME:-}/opentofu" ]; }; then
	plugins=$other
fi

# build sets the version, and builds into bin/. A lock file has the provider's checksum, so the
# same commit and version of Go give the same bytes in any directory.
build() {
	version=0.0.1 commit=unknown
	if [ -e .git ]; then
		# A release's commit changes only links, and would take the number of main's next commit.
		built=HEAD
		[ -z "$(scripts/release-tag.sh)" ] || built=$(git rev-parse --quiet --verify HEAD^ || echo HEAD)
		version=0.0.$(git rev-list --count "$built")
		commit=$(git rev-parse "$built" | cut -c 1-8)$(git diff --quiet HEAD -- '*.go' || echo .dirty)
	fi
	if [ ! -e .git ] || [ "$(git rev-parse --is-shallow-repository)" = true ]; then
		echo "The version counts the commits, but this copy lacks their history. To share a lock file or to upgrade,"
		echo "use a full clone, or run: git fetch --unshallow"
	fi
	echo "Building version $version. The first build takes a few minutes."
	CGO_ENABLED=0 GOFLAGS=$(scripts/go-flags.sh) go build -buildvcs=false \
		-ldflags "-s -w -X main.version=$version+$commit" -o bin/ . ./cmd/pvelab ./cmd/pveconvert
}

# copy PROGRAM DIRECTORY never leaves half a program, and can replace one that is running.
copy() {
	mkdir -p "$2"
	cp "bin/$1" "$2/.$1.new"
	mv -f "$2/.$1.new" "$2/$1"
}

install_plugin() {
	is_new_build=true
	for registry in $registries; do
		directory=$plugins/$registry/$source/$version/$(go env GOOS)_$(go env GOARCH)
		[ -e "$directory/$provider" ] || copy "$provider" "$directory"
		cmp -s "bin/$provider" "$directory/$provider" || is_new_build=false
	done
	if $is_new_build; then
		echo "Installed $source $version into $plugins."
		echo "Run \"terraform init\" or \"tofu init\" in your configuration, with -upgrade if it has an earlier version."
	else
		echo "Another build of $source $version is in $plugins."
		echo "It was not replaced, because lock files have its checksum. To use this build, commit your changes and"
		echo "run \"make install\" again, or use the override file that CONTRIBUTING.md describes."
	fi
}

# A provider_installation block turns the search of the local plugin directory off.
warn_of_cli_configuration() {
	set -- "$HOME/.terraformrc" "$HOME/.tofurc" "${XDG_CONFIG_HOME:-}/opentofu/tofurc" "${usual%/*}"/*.tfrc "${APPDATA:-}/terraform.rc" "${APPDATA:-}/tofu.rc"
	[ -z "${TF_CLI_CONFIG_FILE:-}" ] || set -- "$TF_CLI_CONFIG_FILE"
	for file in "$@"; do
		[ -f "$file" ] || continue
		case $(grep -Ev '^[[:space:]]*(#|//)' "$file" || true) in
		*dev_overrides*"$source\""[\ =]*)
			echo
			echo "$file has a development override for $source, which the CLI uses instead of this version."
			echo "To use init, remove its provider_installation block${TF_CLI_CONFIG_FILE:+, or unset TF_CLI_CONFIG_FILE}."
			;;
		*"$plugins"*) ;;
		*provider_installation*)
			cat <<-EOF

				$file has a provider_installation block, which hides the plugin directory from init.
				Add this line to the block:
				  filesystem_mirror { path = "$plugins" }
				and this one to each direct or network_mirror block in it:
				  exclude = ["$source"]
			EOF
			;;
		esac
	done
}

install_all() {
	build
	for program in $programs; do
		copy "$program" "$bin"
	done
	scripts/dev-overrides.sh "$bin"
	echo "Installed pvelab and pveconvert into $bin."
	command -v pvelab >/dev/null || echo "That directory is not on your PATH: add it, or run them by their full names."
	install_plugin
	warn_of_cli_configuration
}

# Numbered releases in the plugin directory do not come from here, and stay.
uninstall_all() {
	for registry in $registries; do
		for directory in "$usual/$registry/$source" "$other/$registry/$source"; do
			rm -rf "$directory"/0.0.*
			rmdir "$directory" "${directory%/*}" 2>/dev/null || true
		done
	done
	for program in $programs; do
		rm -f "$bin/$program"
	done
	echo "Removed the versions 0.0.* of $source from $plugins, and the programs from $bin."
}

case ${1:-} in
install | uninstall) "$1_all" ;;
*)
	echo "usage: $0 install|uninstall" >&2
	exit 2
	;;
esac

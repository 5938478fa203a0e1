#!/bin/sh
# Builds Debian root file systems with cloud-init for the boot test, and prints their directory.
# Debian 12 and 13 each get one for ifupdown, NetworkManager and netplan. They are kept in the user's
# cache directory. It needs root, apt and mmdebstrap, and installs nothing on this machine.
# MIRROR selects another mirror than the system's.
set -eu

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
	echo "debian-roots: run this as root on a system with apt." >&2
	exit 1
fi
export DEBIAN_FRONTEND=noninteractive

roots=${XDG_CACHE_HOME:-$HOME/.cache}/terraform-provider-proxmox/roots-$(cksum <"$0" | cut -d' ' -f1)

# build VERSION SUITE installs a release once. Its hooks copy the system, and then exchange the network stack.
# shellcheck disable=SC2016 # apt and the hooks expand the variables.
build() {
	[ ! -f "$roots/$1/complete" ] || return 0
	mirror=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)}
	rm -rf --one-file-system "${roots:?}/$1"
	mkdir -p "$roots/$1"
	install='APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -qq -y -o DPkg::Chroot-Directory="$1" install --purge >/dev/null'
	ROOTS=$roots/$1 mmdebstrap --quiet --variant=essential --dpkgopt=force-unsafe-io \
		--dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
		--include=systemd-sysv,dbus,iproute2,cloud-init,openssh-server,sudo,ifupdown,resolvconf \
		--customize-hook='rm -f "$1"/var/cache/apt/archives/*.deb && cp -ax "$1" "$ROOTS/ifupdown"' \
		--customize-hook="$install network-manager ifupdown- resolvconf-" \
		--customize-hook='cp -ax "$1" "$ROOTS/networkmanager"' \
		--customize-hook="$install netplan.io systemd-resolved network-manager-" \
		"$2" "$roots/$1/netplan" "${mirror:-http://deb.debian.org/debian}" >&2
	touch "$roots/$1/complete"
}

build 13 trixie
build 12 bookworm
echo "$roots"

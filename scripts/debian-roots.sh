#!/bin/sh
# Builds two Debian root file systems with cloud-init for the boot test, and prints their directory.
# One configures its network with netplan, the other with ifupdown. They are kept in the user's
# cache directory. The script installs the tools that it and the test need from the system's packages.
# Without root or apt it prints why, and no directory, so that the test is skipped.
# SUITE selects the release, and MIRROR another mirror than the system's.
set -eu

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
	echo "debian-roots: the boot test is skipped: it needs root on a system with apt" >&2
	exit 0
fi
export DEBIAN_FRONTEND=noninteractive

tools="mmdebstrap debian-archive-keyring systemd-container iproute2 dnsmasq-base openssh-client"
# shellcheck disable=SC2086 # Word splitting is intended.
if dpkg-query -W -f '${db:Status-Status}\n' $tools 2>&1 | grep -qvx installed; then
	apt-get -qq update >&2 || true # One unreachable source must not keep the others from being used.
	apt-get -qq -y install --no-install-recommends $tools >/dev/null
fi

suite=${SUITE:-trixie}
roots=${XDG_CACHE_HOME:-$HOME/.cache}/terraform-provider-proxmox/roots-$suite-$(cksum <"$0" | cut -d' ' -f1)
if [ ! -f "$roots/complete" ]; then
	# shellcheck disable=SC2016 # apt expands it.
	mirror=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)}
	rm -rf --one-file-system "$roots"
	mkdir -p "$roots"
	# The hooks copy the system with ifupdown, and then change it to netplan.
	# shellcheck disable=SC2016 # The hooks expand them.
	ROOTS=$roots mmdebstrap --quiet --variant=essential --dpkgopt=force-unsafe-io \
		--dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
		--include=systemd-sysv,dbus,iproute2,cloud-init,openssh-server,sudo,ifupdown,resolvconf \
		--customize-hook='cp -ax "$1" "$ROOTS/ifupdown"' \
		--customize-hook='APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -qq -y -o DPkg::Chroot-Directory="$1" install --purge netplan.io systemd-resolved ifupdown- resolvconf- >/dev/null' \
		"$suite" "$roots/netplan" "${mirror:-http://deb.debian.org/debian}" >&2
	touch "$roots/complete"
fi
echo "$roots"

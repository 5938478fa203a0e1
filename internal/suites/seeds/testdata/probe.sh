#!/bin/sh
# Runs in the guest after cloud-init, and prints a line name=value for each name in /test/wanted.

words() { sort -u | xargs; }

addresses() { ip -o address show scope global | awk '{ print $4 }' | words; }
holders() { ip -o address show scope global | awk '{ print $2 }' | words; }
devices() { ip -o link show up | awk -F '[:@ ]+' '$2 != "lo" { print $2 ":" $6 }' | words; }
gateways() { { ip -4 route show default && ip -6 route show default; } | sed -n 's/.*via \([^ ]*\).*/\1/p' | grep -v ^fe80 | words; }
resolver() { cat /run/systemd/resolve/resolv.conf 2>/dev/null || cat /etc/resolv.conf; }
servers() { resolver | sed -n 's/^nameserver //p' | words; }
search() { resolver | sed -n 's/^search //p'; }
lookup() { getent ahostsv4 mirror.example.test | cut -d' ' -f1 | words; }
name() { hostname; }
fqdn() { hostname -f; }
runs() { xargs </var/runs; }
instance() { cat /var/lib/cloud/data/instance-id; }
hostkey() { cut -d' ' -f2 /etc/ssh/ssh_host_ed25519_key.pub; }
errors() { tr -d ' \n' </run/cloud-init/result.json | sed 's/.*"errors":\[\([^]]*\)\].*/\1/'; }

# What the guest's administrator types.
typed() { sh /test/typed >&2 && echo done; }

accounts() { echo root && ls /home; }

# Each user:key that can log in and become root.
logins() {
	for user in $(accounts); do
		for key in one two hand; do
			id=$(ssh -nq -i /test/$key -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
				-o KexAlgorithms=curve25519-sha256 "$user@127.0.0.1" sudo -n id -u)
			[ "$id" != 0 ] || echo "$user:$key"
		done
	done | words
}

# Each user:password that PAM's helper accepts.
passwords() {
	for user in $(accounts); do
		for password in first second; do
			if printf '%s\0' $password | unix_chkpwd "$user" nonull; then echo "$user:$password"; fi
		done
	done | words
}

# Leases and routes may come after cloud-init has finished.
tries=100
while IFS='=' read -r fact wanted; do
	case $fact in addresses | gateways | servers)
		while [ "$($fact)" != "$wanted" ] && [ $((tries -= 1)) -gt 0 ]; do sleep 0.3; done
		;;
	esac
	echo "$fact=$($fact)"
done </test/wanted

#!/bin/sh
# Boots a container once with a command as its first process: boot.sh ROOT DIRECTORY COMMAND...
# The directory keeps the changes to ROOT in upper/. Once the container reports a result, its
# addresses go to the file interfaces there, and it is killed. This runs in namespaces of its own,
# from which nothing else can be reached.
set -eu

if [ $$ != 1 ]; then
	exec unshare --net --mount --pid --fork --kill-child --mount-proc sh "$0" "$@"
fi
lower=$1
cd "$2"
shift 2
echo '[]' >interfaces

mount -t tmpfs run /run
mount -t cgroup2 cgroup2 /sys/fs/cgroup
parent=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)
group=$(mktemp -d "$parent/boot-test.XXXXXX")
chmod 755 "$group"
finish() {
	kill -KILL -1 2>/dev/null || true # As the first process of its namespace, this reaches only that.
	until find "$group" -depth -type d -delete 2>/dev/null; do sleep 1; done
}
trap finish EXIT

mkdir -p upper work root
mount -t overlay overlay -o "lowerdir=$lower,upperdir=upper,workdir=work" root
ip link add eth0 up type veth peer name peer
ip address add fd00::100/64 dev eth0 nodad
ip address add 10.1.0.100/24 dev peer

# The command starts with SIGPIPE ignored, as it does under the systemd unit of a container in Proxmox VE.
# shellcheck disable=SC2016 # The inner shell expands them.
sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" timeout -k 10 300 \
	systemd-nspawn --quiet --directory=root --machine=image --register=no --keep-unit --console=read-only \
	--capability=CAP_NET_ADMIN --resolv-conf=off --timezone=off --link-journal=no -- \
	/bin/sh -c 'trap "" PIPE && exec "$@"' sh "$@" &
container=$!

while kill -0 $container 2>/dev/null; do
	sleep 1
	if ip address show dev lo | grep -q 127.83; then
		ip --json address >interfaces
		break
	fi
	# The last address comes late, as that of a slow DHCP server.
	if grep -qs 'waiting for an address' root/var/log/terraform-setup.log; then
		sleep 1
		ip address replace 10.0.0.100/24 dev eth0
	fi
done

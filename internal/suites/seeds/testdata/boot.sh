#!/bin/sh
# Boots a guest once: boot.sh ROOT DIRECTORY MAC...
# The directory has the files of the seed in drive/, and keeps the guest's changes to ROOT. probe.sh
# writes what it finds to test/facts there. This runs in namespaces of its own, in which it is the
# guest's router, DHCP server and name server. Nothing else can be reached from them.
set -eu

if [ $$ != 1 ]; then
	exec unshare --net --mount --pid --fork --kill-child --mount-proc sh "$0" "$@"
fi
here=$(cd "$(dirname "$0")" && pwd)
lower=$1
cd "$2"
shift 2

mount -t tmpfs run /run
mount -t cgroup2 cgroup2 /sys/fs/cgroup
parent=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)
group=$(mktemp -d "$parent/boot-test.XXXXXX")
chmod 755 "$group"
trap 'find "$group" -depth -type d -delete' EXIT

ip link set lo up
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
ip link add lan up type bridge mcast_snooping 0
for address in 10.0.0.1/24 10.0.0.2/24 10.0.0.53/24 10.0.0.54/24 198.51.100.1/32 2001:db8::1/64 2001:db8::2/64; do
	ip address add $address dev lan
done
ip route add default dev lan
ip netns add guest
number=18
for mac; do
	ip link add port$number master lan up type veth peer name ens$number address "$mac" netns guest
	number=$((number + 1))
done
advertise=
[ ! -e advertise ] || advertise='--enable-ra --dhcp-range=2001:db8::100,2001:db8::100,slaac'
# shellcheck disable=SC2086 # Word splitting is intended.
dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --leasefile-ro --no-ping --dhcp-ignore-names --dhcp-authoritative --local=/#/ \
	--host-record=mirror.example.test,192.0.2.80 --dhcp-range=10.0.0.100,10.0.0.100 $advertise

mkdir -p upper work root /run/drive
mount -t overlay overlay -o "lowerdir=$lower,upperdir=upper,workdir=work" root
[ -e root/etc/systemd/system/probe.service ] || (cd root && sh "$here/prepare.sh")
cp "$here/probe.sh" test
# cloud-init reads a device that is already mounted where it is, so the kernel needs no ISO 9660.
mount -t tmpfs /dev/sr0 /run/drive
[ ! -d drive ] || cp drive/* /run/drive

export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network # dhcpcd changes settings of the guest's own devices.
# The guest's /sys lists the devices of the namespace in which systemd-nspawn starts.
# shellcheck disable=SC2016 # The inner shell expands them.
sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" timeout -k 10 300 nsenter --net=/run/netns/guest \
	systemd-nspawn --quiet --boot --directory=root --machine=image --register=no --keep-unit --console=read-only \
	--network-namespace-path=/run/netns/guest --capability=CAP_NET_ADMIN --resolv-conf=off --timezone=off --link-journal=no \
	--bind-ro=/run/drive:/media/drive --bind="$PWD/test:/test" systemd.show_status=error

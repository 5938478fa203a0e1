#!/bin/sh
# Turns the root file system in the current directory into a cloud image that boots in a container.
set -eu

# Nothing stays of the machine that built it.
echo image >etc/hostname
echo '127.0.0.1 localhost' >etc/hosts
rm -f etc/ssh/ssh_host_* etc/resolvconf/resolv.conf.d/original etc/resolvconf/resolv.conf.d/tail
if [ -e usr/sbin/netplan ]; then
	ln -sf ../run/systemd/resolve/stub-resolv.conf etc/resolv.conf
	systemctl --root="$PWD" --quiet enable systemd-networkd
	# The guest must find its name without the help of systemd-resolved.
	mkdir -p etc/systemd/system/systemd-resolved.service.d etc/systemd/system/systemd-networkd.service.d
	printf '[Service]\nEnvironment=SYSTEMD_RESOLVED_SYNTHESIZE_HOSTNAME=0\n' >etc/systemd/system/systemd-resolved.service.d/test.conf
	printf '[Resolve]\nFallbackDNS=\nLLMNR=no\n' >etc/systemd/resolved.conf
	# A veth device has no permanent MAC address.
	printf '[Service]\nExecStartPre=-+sh -c "sed -i s/PermanentMAC/MAC/ /run/systemd/network/*"\n' >etc/systemd/system/systemd-networkd.service.d/test.conf
	ln -s /dev/null etc/systemd/system/systemd-networkd-wait-online.service
elif [ -e usr/sbin/NetworkManager ]; then
	# As on Red Hat's servers, it writes resolv.conf, and leaves a device without a profile alone.
	rm -f etc/resolv.conf
	printf '[main]\nrc-manager=file\nno-auto-default=*\n' >etc/NetworkManager/conf.d/test.conf
	echo 'system_info: {network: {renderers: [network-manager], activators: [network-manager]}}' >etc/cloud/cloud.cfg.d/98_test.cfg
	ln -s /dev/null etc/systemd/system/NetworkManager-wait-online.service
	# There it also starts before cloud-init's second stage. Debian 13 keeps its own order.
	unit=lib/systemd/system/cloud-init.service
	[ ! -f $unit ] || sed 's/^Before=sysinit.target/After=NetworkManager.service/' $unit >etc/systemd/system/cloud-init.service
else
	ln -sf ../run/resolvconf/resolv.conf etc/resolv.conf
	printf 'noarp\nnodelay\n' >>etc/dhcpcd.conf
fi

# probe.sh tries each key with each account, and a recent SSH server blocks a client after a few failures.
! grep -qi PerSourcePenalties usr/sbin/sshd || echo 'PerSourcePenalties no' >etc/ssh/sshd_config.d/test.conf

cat >etc/cloud/cloud.cfg.d/99_test.cfg <<'END'
datasource_list: [NoCloud]
ssh_genkeytypes: [ed25519]
resize_rootfs: false
growpart: {mode: "off"}
locale: false
disable_root_opts: command="exit 142" # The default waits ten seconds first.
apt: {preserve_sources_list: true}
END

cat >usr/local/sbin/blkid <<'END'
#!/bin/sh
[ -s /test/label ] || exit 2
case "$*" in
*TYPE=iso9660* | *"LABEL=$(cat /test/label)"*) echo /dev/sr0 ;;
*) exit 2 ;;
esac
END
chmod +x usr/local/sbin/blkid

# A container has no udev. Without cloud-init, that names the first device by the files that cloud-init has left.
cat >usr/local/sbin/rename-device <<'END'
#!/bin/sh
for file in $(grep -ils "$(cat /sys/class/net/ens18/address)" /run/systemd/network/*.link /etc/udev/rules.d/*); do
	exec ip link set ens18 name "$(sed -n 's/^Name=//p; s/.*NAME="\(.*\)"/\1/p' "$file")"
done
END
cat >etc/systemd/system/rename-device.service <<'END'
[Unit]
ConditionPathExists=/etc/cloud/cloud-init.disabled
DefaultDependencies=no
Wants=network-pre.target
Before=network-pre.target

[Service]
Type=oneshot
ExecStart=sh /usr/local/sbin/rename-device
END
ln -s ../rename-device.service etc/systemd/system/multi-user.target.wants/

cat >etc/systemd/system/probe.service <<'END'
[Unit]
After=cloud-final.service ssh.service
DefaultDependencies=no
SuccessAction=exit-force
FailureAction=exit-force

[Service]
Type=oneshot
ExecStart=sh /test/probe.sh
StandardOutput=truncate:/test/facts
StandardError=tty
END
ln -s ../probe.service etc/systemd/system/multi-user.target.wants/
for unit in timers.target ldconfig.service systemd-journal-catalog-update.service systemd-logind.service console-getty.service sshd-keygen.service; do
	ln -s /dev/null etc/systemd/system/$unit
done
sed -i '/pam_motd\|pam_systemd/d' etc/pam.d/*

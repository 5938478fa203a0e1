package seed

// ProfileCleanup is a part of vendor data for a guest whose interfaces have changed their names. cloud-init deletes no
// profile of NetworkManager, and an earlier one for the same device wins against the new one.
//
// The script acts only in a boot in which cloud-init has written profiles, and deletes the others that cloud-init once
// wrote. It is a boothook, since a bootcmd would be lost beside that of the user data.
const ProfileCleanup = `#cloud-boothook
#!/bin/sh
began=/run/cloud-init/sem/apply_network_config.once
[ -e $began ] && cd /etc/NetworkManager/system-connections 2>/dev/null || exit 0
old= new=
for profile in cloud-init-*.nmconnection; do
	if [ $began -nt "$profile" ]; then old="$old $profile"; else new=yes; fi
done
[ -n "$old" ] && [ -n "$new" ] || exit 0
rm -f $old
[ ! -d /run/NetworkManager ] || nmcli connection reload || true
`

package remedies

import "testing"

func TestAReinstallKeepsAVolumeThatIsMountedTwiceInOneSlot(t *testing.T) {
	t.Parallel()
	const volid = "local-zfs:subvol-20000-disk-1"
	for _, power := range []string{"running", "stopped"} {
		isMountedTwice := do(
			applied("power", power, "reinstall.trigger", "1", "mount_points.mp0", object{"path": "/a", "size_gib": 1, "storage": "local-zfs"}),
			applied("mount_points.mp1", object{"path": "/b", "volume": volid}), set("reinstall.trigger", "2"))
		keepsOne, keepsBoth := set("reinstall.keep", []any{"mp0"}), set("reinstall.keep", []any{"mp0", "mp1"})
		bySize := set("mount_points.mp1", object{"path": "/b", "size_gib": 1, "storage": "local-zfs"})
		isAnnounced := planSays("but its data is kept in mp0")
		advice, removes := "Remove mp1 from mount_points", either(do(keepsOne, omit("mount_points.mp1"), isAnnounced))
		follow(t, container, []remedy{
			{advice, do(isMountedTwice, keepsOne), removes},
			{advice, do(isMountedTwice, keepsBoth), removes},
			{advice, do(isMountedTwice, keepsBoth, bySize), removes},
		})
		story(t, container, isMountedTwice, keepsOne, bySize, set("reinstall.erase", []any{"mp1"}), isAnnounced, keepsDataIn([]string{"mp0"}, apply), isSettled)
	}
}

package remedies

import (
	"net/http"
	"testing"
)

const dataVolume = "local-zfs:subvol-20000-disk-1"

var (
	withData = set("mount_points.mp0", object{"storage": "local-zfs", "size_gib": 2, "path": "/srv", "backup": true})
	// dataIsLeaving has a mount point whose removal is pending, and whose entry is back in the configuration.
	dataIsLeaving = do(withData, apply, omit("mount_points"), planSays("put the entry back"), apply, has("devices.mp0_until_reboot", dataVolume), withData)
)

// keepsData checks that the container has its first volume after a reboot, and that no other was created or detached.
func keepsData(u *user) {
	do(isSettled, inPVE(http.MethodPost, "status/stop", nil), inPVE(http.MethodPost, "status/start", nil), has("devices.mp0", dataVolume))(u)
	if devices := u.managed.State.Get(u.t, "devices").(object); len(devices) != 3 {
		u.t.Errorf("want the root volume, mp0 and net0, got %v", devices)
	}
}

func TestPuttingAMountPointBackKeepsItsVolume(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]action{
		"as it was":      do(planIsSilent, apply, has("reboot_required", "[]")),
		"with a reboot":  do(set("reboot", "auto"), planIsSilent, apply),
		"by its volume":  do(set("mount_points.mp0.volume", dataVolume), omit("mount_points.mp0.storage"), omit("mount_points.mp0.size_gib"), planIsSilent, apply),
		"without a size": do(omit("mount_points.mp0.storage"), omit("mount_points.mp0.size_gib"), planIsSilent, apply),
		"larger":         do(applied("mount_points.mp0.size_gib", 3), has("devices.mp0", "size=3G")),
		"smaller":        applied("mount_points.mp0.size_gib", 1),
		"trailing slash": applied("mount_points.mp0.path", "/srv/"),
		"other options":  applied("mount_points.mp0.read_only", true),
		"and stopped":    do(applied("power", "stopped"), isSettled, applied("power", "running")),
		"unknown size": func(u *user) {
			u.next.Unknown = []string{"mount_points.mp0.size_gib"}
			apply(u)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, container, dataIsLeaving, edit, keepsData)
		})
	}
}

func TestAnotherMountPointInTheSlotGetsANewVolume(t *testing.T) {
	t.Parallel()
	const says = "first apply the entry with its former path"
	other := set("mount_points.mp0.path", "/logs")
	story(t, container, dataIsLeaving, other, planSays(says), apply, has("devices.mp0_until_reboot", dataVolume), isSettled)
	story(t, container, dataIsLeaving, other, planSays(says), withData, apply, keepsData)
	story(t, container, dataIsLeaving, other, apply, withData, planIsSilent, apply, has("reboot_required", "[]"), keepsData)
	story(t, container, dataIsLeaving, other, apply, withData, applied("reboot", "auto"), keepsData)
	story(t, container, dataIsLeaving, other, apply, withData, stopped, apply, has("devices.mp0", dataVolume), isSettled)
	story(t, container, dataIsLeaving, other, apply, omit("mount_points"), apply, withData, apply, keepsData)
}

func TestPendingRemovalLeavesNoEmptyMountPoint(t *testing.T) {
	t.Parallel()
	story(t, container, dataIsLeaving, set("mount_points.mp0.storage", "local-lvm"), planFails("has another storage"), omit("mount_points.mp0.storage"), apply, keepsData)
	story(t, container, dataIsLeaving, set("node", "pve2", "reboot", "auto"), planFails("together with a reinstall, a restore or a migration"), omit("node"), apply, keepsData)
}

package destroying

import "testing"

func TestRefilledMountPointKeepsTheOldVolume(t *testing.T) {
	t.Parallel()
	d, running, rebooting := withDrives["container"], object{"power": "running"}, object{"power": "running", "reboot": "auto"}
	for power, then := range map[string]object{"stopped": {"power": "stopped"}, "running": rebooting} {
		t.Run(power, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, d.resource, with(d.having(object{d.first: d.volume(d.first, 1, destroyed)}), running))
			volid := d.volumeIn(t, lab, d.first)
			run(t, r, step{Config: with(d.config, running)})
			// Another path, because the former one would take back the removal.
			refilled := with(d.having(object{d.first: d.volume("logs", 3, object{"storage": "local-zfs"})}), object{"power": power})
			run(t, r, step{Config: refilled}).Planning.WantContains(t, "("+volid+") as an unused volume")

			moved := step{Config: with(d.having(object{d.first: d.volume("logs", 3, object{"storage": "local-lvm"})}), then)}
			run(t, r, moved)
			r.WantSettled(t, moved)
			if !exists(t, lab, volid) {
				t.Errorf("%s was deleted", volid)
			}
		})
	}
}

package vm_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const windowsPassword = "Example-Passw0rd"

func withPassword(osType string, version int, power string) block {
	return config(block{
		"os_type": osType, "power": power,
		"cloud_init": block{"user": "Administrator", "password_wo": windowsPassword, "password_wo_version": version},
	})
}

func (d *device) wantPlainPassword(t *testing.T, want bool) {
	t.Helper()
	var userData string
	protocol.Must(t, d.lab.Hand.Call(t.Context(), "GET", "/nodes/pve1/qemu/20000/cloudinit/dump", byhand.Params{"type": "user"}, &userData))
	if plain, hashed := strings.Contains(userData, windowsPassword), strings.Contains(userData, "password: $5$"); plain != want || hashed == want {
		t.Errorf("the password is as given: %t, and hashed: %t; want as given: %t", plain, hashed, want)
	}
}

func TestWindowsGetsItsPasswordAsGiven(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.run(t, protocol.Step{Config: withPassword("win11", 1, "stopped")})
	d.wantPlainPassword(t, true)
	d.run(t, protocol.Step{Config: withPassword("l26", 2, "running")})
	d.wantPlainPassword(t, false)

	// The OS type of a running VM stays pending.
	d.wantPlanError(t, withPassword("win11", 3, "running"), "hash", `power = "stopped"`)
	d.run(t, protocol.Step{Config: withPassword("win11", 2, "running")}).Planning.WantContains(t, "Windows cannot use the stored cloud-init password")
	d.wantPlanError(t, withPassword("win11", 3, "running"), "hash")
	d.run(t, protocol.Step{Config: withPassword("win11", 3, "stopped")})
	d.wantPlainPassword(t, true)
}

func TestWindowsPasswordIsNotHashedAfterAManualStart(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.run(t, protocol.Step{Config: withPassword("l26", 1, "stopped")})
	saved := d.Save(t, protocol.Step{Config: withPassword("win11", 2, "stopped")})
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "start"))
	saved.Apply(t).WantContains(t, "would store a hash")
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "stop"))
	d.run(t, protocol.Step{Config: withPassword("win11", 2, "stopped")})
	d.wantPlainPassword(t, true)
}

func TestPasswordOfASeedIsNotForWindows(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.template(t, 9500, byhand.Params{"ostype": "win11"})
	login := block{"user": "Administrator", "password_wo": windowsPassword, "password_wo_version": 1}
	for _, c := range []struct {
		seed, more block
		warns      bool
	}{
		{login, block{"os_type": "win11"}, true},
		{login, block{"template": 9500}, true},
		{login, block{"template": 9500, "os_type": "l26"}, false},
		{block{}, block{"os_type": "win11"}, false},
	} {
		if plan, said := d.Plan(t, seeded(c.seed, c.more)); plan == nil || said.Contains("Windows cannot use the password") != c.warns {
			t.Errorf("%v: got %s, want a warning: %t", c.more, said, c.warns)
		}
	}
}

package vm_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// wantPredicted applies a step, and checks that the plan knew the attributes as a refresh then finds them.
func (d *device) wantPredicted(t *testing.T, config block, names ...string) {
	t.Helper()
	saved := d.run(t, protocol.Step{Config: config})
	d.refreshed(t)
	for _, name := range names {
		if planned, actual := fmt.Sprint(saved.After[name]), fmt.Sprint(d.State[name]); planned != actual {
			t.Errorf("%s is planned as\n%s, and is then\n%s", name, planned, actual)
		}
	}
}

func withIPv4(address block) block { return block{"net0": block{"ipv4": address}} }

func TestPlanPredictsTheDevicesOfCloudInit(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(nil))
	for _, cloudInit := range []any{
		block{"user": "one", "interfaces": withIPv4(block{"address": "192.0.2.7/24", "gateway": "192.0.2.1"})},
		block{"user": "two", "ssh_keys": []any{"# Mine\n" + vmKey(1) + "\n\n" + vmKey(2) + "\n"}, "interfaces": withIPv4(block{"method": "dhcp"})},
		block{"upgrade": false, "dns": block{"servers": []any{"192.0.2.53"}}, "interfaces": block{"net0": block{"ipv6": block{"method": "auto"}}}},
		block{"type": "nocloud", "ssh_keys": []any{}, "dns": block{"domain": "example.org"}, "interfaces": block{"net0": block{}}},
		nil,
	} {
		d.wantPredicted(t, config(block{"cloud_init": cloudInit, "on_ssh_key_removal": "warn"}), "devices")
	}
}

func vmKey(n int) string {
	return fmt.Sprintf("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4%d key", n)
}

func TestOtherDevicesStayKnown(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	nic := block{"bridge": "vmbr0"}
	d.apply(t, config(block{"network": block{"net0": nic}, "disks": block{"scsi1": block{"size_gib": 1}}}))
	protocol.Must(t, d.applyWithoutErrors(t, config(block{"network": block{"net0": nic}})))
	unused := d.unusedSlot(t)

	disks := block{"scsi0": block{"size_gib": 30}}
	added := d.run(t, protocol.Step{Config: config(block{"network": block{"net0": nic, "net1": nic}, "disks": disks})})
	want := []string{"addresses.net1", "devices.net1", "devices.scsi0"}
	var got []string
	for _, name := range []string{"addresses", "devices"} {
		before, after := added.Before.At(t, name), added.After.At(t, name)
		for _, slot := range []string{"net0", "net1", "scsi0", unused} {
			if fmt.Sprint(before[slot]) != fmt.Sprint(after[slot]) {
				got = append(got, name+"."+slot)
			}
		}
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("the plan changes %v, want %v", got, want)
	}
	d.wantPredicted(t, config(block{"network": block{"net0": nic}, "disks": disks}), "addresses", "devices")
}

func TestDevicesStayKnownWhenASeedReplacesCloudInit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seed           block
		power, changes string
		unknown        []string
	}{
		"running":           {power: "running", changes: "ide2"},
		"stopped":           {power: "stopped", changes: "ide2", unknown: []string{"seed.user_data"}},
		"another slot":      {seed: block{"slot": "sata1"}, power: "running", changes: "sata1"},
		"only recorded":     {seed: block{"replace_on_change": true}, power: "stopped"},
		"possibly recorded": {seed: block{"replace_on_change": true}, power: "stopped", changes: "ide2", unknown: []string{"seed.replace_on_change"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, config(block{"power": c.power, "cloud_init": block{"user": "one"}}))
			step := protocol.Step{Config: seeded(c.seed, block{"power": c.power})}
			for _, undecided := range []string{"seed", "seed.slot", "cdrom"} {
				d.Save(t, protocol.Step{Config: step.Config, Unknown: []string{undecided}}).After.Want(t, block{"devices": protocol.Unknown})
			}
			step.Unknown = c.unknown
			saved := d.run(t, step)
			applied := d.State["devices"]
			d.refreshed(t)
			d.State.Want(t, block{"devices": applied})
			want := maps.Clone(d.State.At(t, "devices"))
			if c.changes != "" {
				want[c.changes] = protocol.Unknown
			}
			if planned := saved.After["devices"]; fmt.Sprint(planned) != fmt.Sprint(want) {
				t.Errorf("devices is planned as\n%v, want\n%v", planned, want)
			}
		})
	}
}

func TestSeedWithUnknownValuesMayTurnOutOnlyRecorded(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"cloud_init": block{"user": "one"}}))
	for _, name := range []string{"slot", "instance_id", "storage", "replace_on_change"} {
		d.run(t, protocol.Step{Config: seeded(block{"replace_on_change": true}, block{"description": name}), Unknown: []string{"seed." + name}})
		d.State.At(t, "seed").Want(t, block{"volume_id": nil})
	}
}

package container_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	noBackup = "No backup includes some mount points"
	// These patterns match a mount point with and without backup=1.
	inBackup, outsideBackup = ".*backup=1.*", "[^,]*(,(mp|size)=[^,]*|,backup=0)*"
)

// bare returns a container with a mount point, and without options.
func bare(extra object) object {
	config := placed(extra)
	config["node"], config["mount_points"] = "pve1", object{"mp0": data(object{"backup": nil})}
	return config
}

func TestNewContainerIsLikeTheWebInterfaces(t *testing.T) {
	t.Parallel()
	lab, _ := labWithContainer(t, bare(nil))
	values := configOf(t, lab, 20000)
	// These are the values of lxc/CreateWizard.js in pve-manager 9.3.1.
	for _, wizard := range []struct{ key, value, whyNot string }{
		{"unprivileged", "1", ""},
		{"features", "nesting=1", ""},
		{"memory", "512", ""},
		{"swap", "512", ""},
		{"mp0", "backup=1", ""},
		{"cores", "1", "without a limit, the container can use all cores of its node"},
		{"net0", "firewall=1", "a firewall is turned on together with its rules, and would otherwise only add a bridge"},
	} {
		if differs := !strings.Contains(values[wizard.key], wizard.value); differs != (wizard.whyNot != "") {
			t.Errorf("%s is %q, and has %s in the web interface; the reason for a difference is %q", wizard.key, values[wizard.key], wizard.value, wizard.whyNot)
		}
	}
}

func TestDeletedLinesReturnToTheInitialValues(t *testing.T) {
	t.Parallel()
	config := bare(object{"power": "stopped"})
	off := config.With(t, "features.nesting", false).With(t, "mount_points.mp0.backup", false)
	lab, guest := labWithContainer(t, off)
	wantStored(t, lab, map[string]string{"features": "(nesting=0)?", "mp0": outsideBackup})
	for _, before := range []object{off, off.With(t, "features.nesting", true).With(t, "mount_points.mp0.backup", true)} {
		run(t, guest, protocol.Step{Config: before})
		run(t, guest, protocol.Step{Config: config})
		wantStored(t, lab, map[string]string{"features": "nesting=1", "mp0": inBackup})
	}
}

func TestPrivilegedContainersAndBindMountsGetNoInitialValues(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	lab.LoginAsRoot(t)
	guest := lab.Manage(t, "proxmox_container")
	config := bare(object{"unprivileged": false, "power": "stopped"}).With(t, "mount_points.mp1", object{"volume": "/srv", "path": "/srv"})
	want := map[string]string{"features": "", "mp0": inBackup, "mp1": "/srv,mp=/srv"}
	run(t, guest, protocol.Step{Config: config})
	wantStored(t, lab, want)
	run(t, guest, protocol.Step{Config: config.With(t, "features.nesting", true).With(t, "mount_points.mp1.backup", false)})
	run(t, guest, protocol.Step{Config: config})
	wantStored(t, lab, want)
}

func TestCopyKeepsTheValuesOfItsSource(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"clone_from", "restore_from"} {
		lab := protocolLab(t, object{"node": "pve1", "storage": "local-lvm"})
		original(t, lab, 9100, byhand.Params{"mp0": "local-lvm:1,mp=/data"})
		config := object{"hostname": "db", "power": "stopped", "clone_from": 9100, "mount_points": object{"mp1": object{"size_gib": 1.0, "path": "/new"}}}
		want := map[string]string{"features": "", "mp0": outsideBackup, "mp1": inBackup}
		if source == "restore_from" {
			do(t, lab, http.MethodPost, "/nodes/pve1/vzdump", "vmid", "9100", "storage", "local")
			for _, volume := range lab.Volumes() {
				if volume.Content == "backup" {
					config = config.With(t, "clone_from", nil).With(t, source, volume.ID)
				}
			}
		}
		run(t, lab.Manage(t, "proxmox_container"), protocol.Step{Config: config})
		wantStored(t, lab, want)
	}
}

// Nothing records the initial values, so a container without them is like one that an earlier release has created.
func TestExistingContainerGetsNoInitialValues(t *testing.T) {
	t.Parallel()
	config := bare(object{"power": "stopped", "reinstall": object{"trigger": "1", "erase": []any{"mp1"}}}).
		With(t, "mount_points.mp1", data(object{"backup": nil, "path": "/cache"}))
	lab, guest := labWithContainer(t, config)
	values := configOf(t, lab, 20000)
	do(t, lab, http.MethodPut, guestPath+"/config", "delete", "features",
		"mp0", strings.Replace(values["mp0"], ",backup=1", "", 1), "mp1", strings.Replace(values["mp1"], ",backup=1", "", 1))
	refresh(t, lab, guest)
	wantPlans(t, lab, guest, planCases{
		"unchanged":    {config: config, verb: protocol.NoOp, says: "without the data of mp0, mp1."},
		"another edit": {config: config.With(t, "description", "new"), verb: protocol.Update, says: noBackup},
		"one decided":  {config: config.With(t, "mount_points.mp1.backup", false), verb: protocol.Update, says: "without the data of mp0."},
	})
	for _, edited := range []object{config.With(t, "description", "new"), config.With(t, "reinstall.trigger", "2")} {
		if said := guest.Run(t, protocol.Step{Config: edited}).Diagnostics().Errors(); len(said) != 0 {
			t.Fatal(said)
		}
		wantStored(t, lab, map[string]string{"features": "", "mp0": outsideBackup, "mp1": outsideBackup})
	}
	runQuietly(t, guest, config.With(t, "reinstall.trigger", "2").With(t, "mount_points.mp0.backup", true).With(t, "mount_points.mp1.backup", false))
	wantStored(t, lab, map[string]string{"mp0": inBackup, "mp1": outsideBackup})
}

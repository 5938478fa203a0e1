package container_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// original manually creates a clone source on pve1.
func original(t *testing.T, lab *protocol.Lab, vmid int, extra byhand.Params) {
	t.Helper()
	params := byhand.Params{
		"vmid": vmid, "hostname": "original", "ostemplate": oldTemplate, "unprivileged": 1, "description": "as it was", "memory": 256,
		"rootfs": "local-lvm:1", "mp0": "local-lvm:1,mp=/data,backup=1", "net0": "name=eth0,bridge=vmbr1",
	}
	maps.Copy(params, extra)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", params))
}

func cloned(extra object) object {
	config := object{"hostname": "db", "clone_from": 9100}
	maps.Copy(config, extra)
	return config
}

// A clone has its source's data and settings, except for what is configured. The source is
// unchanged.
func TestCloneInheritsFromSource(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithVersion(t, version)
		labtest.MakeVLANAware(t, lab.Lab)
		original(t, lab, 9100, nil)
		source, held := configOf(t, lab, 9100), lab.Contents(9100)
		guest := lab.Manage(t, "proxmox_container")
		config := cloned(object{
			"cpu": object{"cores": 2}, "network": object{"net0": object{"vlan": 7}}, "root_volume": object{"storage": "shared-nfs", "size_gib": 2},
			"mount_points": object{"mp0": object{"path": "/data", "storage": "local-lvm"}, "mp1": data(object{"path": "/more"})},
		})
		apply(t, guest, config)
		real := configOf(t, lab, 20000)
		for key, part := range map[string]string{
			"hostname": "db", "memory": "256", "cores": "2", "net0": "bridge=vmbr1", "rootfs": "shared-nfs:", "mp0": "local-lvm:", "mp1": "mp=/more", "description": "as it was\n\nterraform-proxmox-uid=",
		} {
			if !strings.Contains(real[key], part) {
				t.Errorf("%s is %q, want it to contain %q", key, real[key], part)
			}
		}
		if !strings.Contains(real["net0"], "tag=7") || !strings.Contains(real["rootfs"], "size=2G") || strings.Contains(real["description"], "creating") {
			t.Errorf("configuration is %v, want tag=7, size=2G and a finished marker", real)
		}
		if after := lab.Contents(20000); after["rootfs"] != held["rootfs"] || after["mp0"] != held["mp0"] {
			t.Errorf("the clone contains %v, want the source's data %v", after, held)
		}
		wantEmpty(t, lab, guest, config)
		if now := configOf(t, lab, 9100); !maps.Equal(now, source) {
			t.Errorf("the source changed from %v to %v", source, now)
		}
		if plan, diagnostics := guest.Plan(t, cloned(object{"clone_from": 9101, "replace": "auto"})); plan == nil || len(plan.Replace) != 1 {
			t.Errorf("changing clone_from does not force replacement: %s", diagnostics)
		}
		if plan, diagnostics := guest.Plan(t, placed(object{"node": "pve1", "replace": "auto"})); plan == nil || len(plan.Replace) != 1 {
			t.Errorf("changing from clone_from to template does not force replacement: %s", diagnostics)
		}
	})
}

// A container without a template to unpack is not destroyed.
func TestReinstallOfCloneRequiresTemplate(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, cloned(nil))
	with := func(trigger string, template any) object {
		return cloned(object{"clone_from": nil, "template": template, "reinstall": object{"trigger": trigger}})
	}
	apply(t, guest, with("1", nil))
	wantRefused(t, guest, with("2", nil), "template", "There is no template to reinstall the container from")
	plan, diagnostics := guest.Plan(t, with("1", oldTemplate))
	if plan == nil || len(plan.Replace) != 0 {
		t.Fatalf("setting template does not plan an in-place reinstall: %s", diagnostics)
	}
	if diagnostics := plan.Apply(t).Errors(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if guest.State["template"] != oldTemplate || guest.State["clone_from"] != nil || configOf(t, lab, 20000)["mp0"] == "" {
		t.Errorf("configuration is %v, want a container reinstalled from the template, with the inherited mp0", configOf(t, lab, 20000))
	}
}

// A clone is created on its source's node, and migrated before it starts.
func TestCloneOnAnotherNode(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	protocol.Must(t, lab.Hand.MakeContainerTemplate(t.Context(), "pve1", 9100))
	guest := lab.Manage(t, "proxmox_container")
	plan, diagnostics := guest.Plan(t, cloned(object{"node": "pve2"}))
	if plan == nil || diagnostics.Contains("migrated") {
		t.Fatal(diagnostics)
	}
	if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if node, err := lab.Hand.Node(t.Context(), 20000); err != nil || node != "pve2" || guest.State["status"] != "running" {
		t.Errorf("the container is %v on %s (%v), want running on pve2", guest.State["status"], node, err)
	}
	wantEmpty(t, lab, guest, cloned(object{"node": "pve2"}))
}

// The plan warns about waiting for an address if none is configured.
func TestWaitWithoutAddressWarns(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	original(t, lab, 9101, byhand.Params{"net0": "name=eth0,bridge=vmbr1,ip=dhcp"})
	leased := object{"net0": object{"bridge": "vmbr0", "ipv4": object{"method": "dhcp"}}}
	for name, test := range map[string]struct {
		given object
		warns bool
	}{
		"no address":                  {object{}, true},
		"no address, from a template": {object{"clone_from": nil, "template": oldTemplate, "network": object{"net0": object{"bridge": "vmbr0"}}}, true},
		"DHCP":                        {object{"network": leased}, false},
		"DHCP from the source":        {object{"clone_from": 9101}, false},
		"not started":                 {object{"power": "stopped"}, false},
		"not waited for":              {object{"wait_for": nil}, false},
		"unknown network":             {object{"network": protocol.Unknown}, false},
	} {
		given := cloned(object{"node": "pve1", "wait_for": "addresses", "root_volume": object{"storage": "local-lvm"}})
		maps.Copy(given, test.given)
		plan, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, given)
		if plan == nil || strings.Contains(diagnostics.String(), "Cannot wait for an address") != test.warns {
			t.Errorf("%s: want a warning: %t, got: %s", name, test.warns, diagnostics)
		}
	}
}

// The plan rejects sources that cannot be cloned, and settings that a clone cannot have.
func TestInvalidCloneIsRejected(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	original(t, lab, 20050, nil)
	original(t, lab, 9101, nil)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc/9101/status/start", nil))
	for name, test := range map[string]struct {
		config   object
		at, says string
	}{
		"missing source":           {object{"clone_from": 9109}, "clone_from", "there is no guest 9109"},
		"source is a VM":           {object{"clone_from": 9000}, "clone_from", "guest 9000 is a VM"},
		"running source":           {object{"clone_from": 9101}, "clone_from", "cannot clone a running container"},
		"source inside vmid_range": {object{"clone_from": 20050}, "clone_from", "is inside vmid_range"},
		"with template":            {object{"template": oldTemplate}, "clone_from", "template and clone_from are mutually exclusive"},
		"with ssh_keys":            {object{"ssh_keys": []any{sshKey(1)}}, "ssh_keys", "cannot set ssh_keys"},
		"with reinstall": {
			object{"reinstall": object{"keep": []any{"mp0"}}}, "reinstall", "Cannot use reinstall with clone_from",
		},
		"privileged clone":    {object{"unprivileged": false}, "unprivileged", "Cannot change unprivileged when cloning container 9100"},
		"smaller root volume": {object{"root_volume": object{"size_gib": 0.5}}, "root_volume.size_gib", "rootfs cannot shrink"},
	} {
		t.Run(name, func(t *testing.T) {
			lab.NextRun(t)
			wantRefused(t, lab.Manage(t, "proxmox_container"), cloned(test.config), test.at, test.says)
		})
	}
}

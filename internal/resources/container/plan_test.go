package container_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// object abbreviates protocol.Object.
type object = protocol.Object

// wantRefused expects the plan to fail at an attribute, with an error that contains says.
func wantRefused(t *testing.T, guest *protocol.Resource, config object, at, want string) {
	t.Helper()
	plan, diagnostics := guest.Plan(t, config)
	if plan != nil {
		t.Errorf("the plan succeeded, want an error with %q", want)
		return
	}
	for _, each := range diagnostics.Errors() {
		if protocol.Path(each) == at && strings.Contains(protocol.Diagnostics{each}.String(), want) {
			return
		}
	}
	t.Errorf("no error at %s contains %q", at, want)
	for _, each := range diagnostics {
		t.Errorf("at %q: %s: %s", protocol.Path(each), each.Summary, each.Detail)
	}
}

// data returns a mount point on local-lvm with backup set.
func data(extra object) object {
	mount := object{"storage": "local-lvm", "size_gib": 1.0, "path": "/data", "backup": true}
	maps.Copy(mount, extra)
	return mount
}

func mounted(extra object) object { return object{"mount_points": object{"mp0": data(extra)}} }

// The plan rejects invalid configurations at the attribute, with the reason, and makes no mutating
// call.
func TestInvalidConfigIsRejectedAtPlan(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	before := lab.Counters().Snapshot()
	for name, test := range map[string]struct {
		config   object
		at, says string
	}{
		"a boot order":             {object{"boot_order": "net0"}, "boot_order", "Containers do not support boot_order"},
		"firmware":                 {object{"bios": "ovmf"}, "bios", "it shares the node's kernel"},
		"cloud-init":               {object{"cloud_init": "x"}, "cloud_init", "Containers do not support cloud_init"},
		"paused":                   {object{"power": "paused"}, "power", "Containers cannot be paused"},
		"invalid power":            {object{"power": "on"}, "power", "running"},
		"a bind mount":             {object{"mount_points": object{"mp0": object{"volume": "/srv", "path": "/srv"}}}, "mount_points.mp0.volume", "Only root@pam can set mount_points"},
		"a bind mount's backup":    {object{"mount_points": object{"mp0": object{"volume": "/srv", "path": "/srv", "backup": true}}}, "mount_points.mp0.backup", "mp0 cannot be backed up"},
		"a device":                 {object{"passthrough": object{"dev0": object{"path": "/dev/null"}}}, "passthrough.dev0.path", "Only root@pam can set passthrough"},
		"a feature":                {object{"features": object{"keyctl": true}}, "features.keyctl", "Only root@pam can set features.keyctl"},
		"a hook script":            {object{"hook_script": "local:snippets/x.pl"}, "hook_script", "Only root@pam can set hook_script"},
		"no template":              {object{"template": nil}, "template", "No template is configured"},
		"an unknown template":      {object{"template": "local:vztmpl/none.tar.zst"}, "template", "There is no template local:vztmpl/none.tar.zst"},
		"an ISO as a template":     {object{"template": "local:iso/debian-13.1.0-amd64-netinst.iso"}, "template", "is not a container template"},
		"unknown template storage": {object{"template": "nowhere:vztmpl/none.tar.zst"}, "template", `There is no storage "nowhere"`},
		"storage without rootdir":  {mounted(object{"storage": "seeds"}), "mount_points.mp0", "rootdir"},
		"option in a path":         {mounted(object{"path": "/data,backup=1,ro=1"}), "mount_points.mp0.path", "cannot store this text"},
		"option in a volume":       {mounted(object{"volume": "local-lvm:x,ro=1", "storage": nil, "size_gib": nil}), "mount_points.mp0.volume", "cannot store this text"},
		"option as a volume":       {mounted(object{"volume": "backup=1", "storage": nil, "size_gib": nil}), "mount_points.mp0.volume", "cannot store this text"},
		"option in an id map":      {mounted(object{"id_map": "passthrough,quota=1"}), "mount_points.mp0.id_map", "cannot store this text"},
		"option in a mount option": {mounted(object{"mount_options": []any{"nodev,ro=1"}}), "mount_points.mp0.mount_options", "cannot store this text"},
		"option in a feature":      {object{"features": object{"mount": []any{"nfs,nesting=1"}}}, "features.mount", "cannot store this text"},
		"option in a device":       {object{"passthrough": object{"dev0": object{"path": "/dev/null,mode=0666"}}}, "passthrough.dev0.path", "cannot store this text"},
		"line break in a path":     {mounted(object{"path": "/data\nlxc.x"}), "mount_points.mp0.path", "cannot store this text"},
		"option in a bridge":       {object{"network": object{"net0": object{"bridge": "vmbr0,tag=1"}}}, "network.net0.bridge", "cannot store this text"},
		"no such bridge":           {object{"network": object{"net0": object{"bridge": "vmbr99"}}}, "network.net0.bridge", `There is no bridge "vmbr99"`},
		"quota in unprivileged":    {mounted(object{"quota": true}), "mount_points.mp0.quota", "cannot use quotas"},
		"a volume without size":    {mounted(object{"size_gib": nil}), "mount_points.mp0.size_gib", "needs a size"},
		"a volume without storage": {mounted(object{"storage": nil}), "mount_points.mp0.storage", "needs a storage"},
		"rootfs without storage":   {object{"root_volume": nil}, "root_volume", "No storage is configured for the root volume"},
		"rootfs with only a size":  {object{"root_volume": object{"size_gib": 2}}, "root_volume", "No storage is configured for the root volume"},
		"no node":                  {object{"node": nil}, "node", "No node is configured"},
		"no such node":             {object{"node": "pve9"}, "node", "There is no node pve9"},
		"vmid out of range":        {object{"vmid": 100}, "vmid", "vmid 100 is outside the provider's VMID range"},
	} {
		t.Run(name, func(t *testing.T) {
			config := placed(object{"node": "pve1"})
			maps.Copy(config, test.config)
			wantRefused(t, lab.Manage(t, "proxmox_container"), config, test.at, test.says)
		})
	}
	for call, count := range lab.Counters().Snapshot().Sub(before).Requests {
		if !strings.HasPrefix(call, "GET ") && count > 0 {
			t.Errorf("a plan called %s", call)
		}
	}
}

// A template that cannot be looked up is not assumed to exist.
func TestTemplateLookupErrorFailsPlan(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"/nodes/pve1/storage/local/content.*": "look up the template",
		"/nodes/pve1/storage":                 "no answer",
	} {
		lab := labWithVersion(t, "9.2")
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusInternalServerError, Text: "no answer", Times: -1})
		plan, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, placed(object{"node": "pve1"}))
		if plan != nil {
			t.Error("the plan succeeded, want an error")
		}
		diagnostics.WantContains(t, want, "no answer")
	}
}

// The plans of a run share one list of the OS templates.
func TestTemplatesAreListedOnce(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	before := lab.Counters().Snapshot()
	for _, name := range []string{"one", "two", "three"} {
		if plan, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, placed(object{"hostname": name, "node": "pve1"})); plan == nil {
			t.Fatal(diagnostics)
		}
	}
	if lists := lab.Counters().Snapshot().Sub(before).Requests["GET /nodes/{node}/storage/{storage}/content"]; lists != 1 {
		t.Errorf("got %d lists of the storage's files, want 1", lists)
	}
}

// Without a configured node, the first allowed node is planned.
func TestAllowedNodeIsPlanned(t *testing.T) {
	t.Parallel()
	plan, diagnostics := labWithVersion(t, "9.2").Manage(t, "proxmox_container").Plan(t, placed(object{"allowed_nodes": []any{"pve3", "pve2"}}))
	if plan == nil || plan.After["node"] != "pve2" {
		t.Errorf("got plan %v, want node pve2: %s", plan, diagnostics)
	}
}

// keeping returns the configuration of a stopped container that keeps mp0 in a reinstall.
func keeping(extra object) object {
	config := placed(object{
		"node": "pve1", "power": "stopped", "reinstall": object{"keep": []any{"mp0"}, "erase": []any{"mp1"}},
		"mount_points": object{"mp0": data(nil), "mp1": data(object{"path": "/cache", "backup": false})},
	})
	maps.Copy(config, extra)
	return config
}

// The plan rejects a reinstall that would lose anything that cannot be restored.
func TestReinstallRefusedAtPlan(t *testing.T) {
	t.Parallel()
	const config = "/nodes/pve1/lxc/20000/config"
	for name, test := range map[string]struct {
		byRoot   bool
		changes  byhand.Params
		rest     object
		at, says string
	}{
		"protection":              {false, byhand.Params{"protection": 1}, nil, "protection", "Cannot reinstall the container: it is protected"},
		"a bind mount":            {true, byhand.Params{"mp8": "/srv,mp=/srv"}, nil, "reinstall", "mp8 (bind mount or device)"},
		"features":                {true, byhand.Params{"features": "nesting=1,keyctl=1"}, nil, "reinstall", "would lack them: features"},
		"keep rootfs":             {false, nil, object{"reinstall": object{"keep": []any{"rootfs"}}}, "reinstall.keep", "Cannot keep the root volume"},
		"keep a network slot":     {false, nil, object{"reinstall": object{"keep": []any{"net0"}}}, "reinstall.keep", "net0 in reinstall.keep is not a mount point"},
		"keep unconfigured slot":  {false, nil, object{"reinstall": object{"keep": []any{"mp5"}}}, "reinstall.keep", "mp5 is not in mount_points"},
		"keep a missing volume":   {false, nil, object{"reinstall": object{"keep": []any{"mp4"}}, "mount_points": object{"mp4": data(nil)}}, "reinstall.keep", "mp4 in reinstall.keep does not exist"},
		"keep a volume set by id": {false, nil, mounted(object{"volume": "local-lvm:vm-20000-disk-1", "storage": nil, "size_gib": nil}), "mount_points.mp0.volume", "mp0 names one of its own volumes"},
		"erase unconfigured slot": {false, nil, object{"reinstall": object{"erase": []any{"mp5"}}}, "reinstall.erase", "mp5 is not in mount_points"},
		"erase a network slot":    {false, nil, object{"reinstall": object{"erase": []any{"net0"}}}, "reinstall.erase", "net0 in reinstall.erase is not a mount point"},
		"keep and erase":          {false, nil, object{"reinstall": object{"keep": []any{"mp0"}, "erase": []any{"mp0"}}}, "reinstall.erase", "mp0 is in both"},
		"shrink a kept volume":    {false, nil, mounted(object{"size_gib": 0.5}), "mount_points.mp0.size_gib", "mp0 cannot shrink"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			guest := lab.Manage(t, "proxmox_container")
			apply(t, guest, keeping(nil))
			before := lab.Contents(20000)
			hand := lab.Hand
			if test.byRoot {
				var err error
				hand, err = byhand.Login(t.Context(), lab.URL(), "root@pam", lab.RootPassword(), lab.CAPEM())
				protocol.Must(t, err)
			}
			if test.changes != nil {
				protocol.Must(t, hand.Call(t.Context(), http.MethodPut, config, test.changes, nil))
			}
			lab.NextRun(t)
			if diagnostics := guest.Refresh(t); len(diagnostics.Errors()) != 0 {
				t.Fatal(diagnostics)
			}
			changed := keeping(object{"template": newTemplate})
			maps.Copy(changed, test.rest)
			wantRefused(t, guest, changed, test.at, test.says)
			for slot, content := range before {
				if lab.Contents(20000)[slot] != content {
					t.Errorf("%s was changed", slot)
				}
			}
		})
	}
}

// The plan rejects or warns about what an in-place update cannot do: volumes neither shrink nor
// come back empty, SSH keys stay, and with replace = "auto" a changed template forces replacement.
func TestLimitsOfInPlaceUpdate(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	config := keeping(object{"reinstall": nil})
	apply(t, guest, config)
	wantRefused(t, guest, keeping(object{"reinstall": nil, "root_volume": object{"storage": "local-lvm", "size_gib": 0.5}}), "root_volume.size_gib", "rootfs cannot shrink")

	plan, diagnostics := guest.Plan(t, keeping(object{"reinstall": nil, "ssh_keys": []any{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEGhmjZRhwJ4XvXtEJ4HZmBHsyr6gvz6Yx4xYtK7sEzk me"}}))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	diagnostics.Warnings().WantContains(t, "does not update the keys inside the container")
	plan, diagnostics = guest.Plan(t, keeping(object{"reinstall": nil, "template": newTemplate, "replace": "auto"}))
	if plan == nil || len(plan.Replace) != 1 || !strings.Contains(plan.Replace[0], "template") {
		t.Errorf("got plan %v, want template to force replacement: %s", plan, diagnostics)
	}

	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/lxc/20000/config", byhand.Params{"delete": "mp0"}, nil))
	lab.NextRun(t)
	if diagnostics := guest.Refresh(t); len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	wantRefused(t, guest, config, "mount_points.mp0", "Cannot put mp0 back")
}

// A container is not migrated to a node that cannot take its volumes.
func TestMoveRefused(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, placed(object{"node": "pve1", "power": "stopped"}))
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/storage/local-lvm", byhand.Params{"nodes": "pve1"}, nil))
	lab.NextRun(t)
	plan, diagnostics := guest.Plan(t, placed(object{"node": "pve2", "power": "stopped"}))
	if plan != nil {
		t.Error("the migration was planned, want an error")
	}
	diagnostics.WantContains(t, "the target node has no storage local-lvm for container volumes")
	plan, diagnostics = guest.Plan(t, placed(object{"node": "pve1", "power": "stopped"}))
	if plan == nil || !plan.Empty() {
		t.Errorf("the plan for the current node is not empty: %s", diagnostics)
	}
}

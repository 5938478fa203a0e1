package vm

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// has is the guest's configuration in PVE.
var has = map[string]string{
	"name": "web", "memory": "512", "agent": "1", "smbios1": "uuid=0b9a9d5c-5f0e-4c0f-8f55-2f1d6b1c7a11", "scsi0": "local-lvm:vm-20001-disk-0,size=4G", "scsi5": "local-lvm:vm-20001-disk-1,size=2G",
	"net0": "virtio=BC:24:11:00:00:01,bridge=vmbr0", "ide2": "none,media=cdrom",
}

// finished returns the state of a fully created, stopped guest.
func finished(changes o) o {
	state := o{
		"name": "web", "node": "pve1", "vmid": 20001, "uid": uid, "template": 9000,
		"provisioned": true, "status": "stopped", "reboot_required": []string{}, "marked": true,
		"addresses":    o{"net0": o{"mac": "BC:24:11:00:00:01", "ipv4": []string{"10.0.0.5"}, "ipv6": []string{}}},
		"ipv4_address": "10.0.0.5", "addresses_stale": false,
		"devices": o{"scsi0": has["scsi0"], "scsi5": has["scsi5"], "net0": has["net0"], "ide2": has["ide2"]},
	}
	maps.Copy(state, changes)
	return state
}

// drafting is a plan without a cluster.
type drafting struct {
	Config, State, Plan settings.Document
	Replaces            path.Paths
	req                 resource.ModifyPlanRequest
}

// imports marks the guest as imported, so its state contains all its settings.
func imports(t *testing.T, d *drafting) {
	guests.PrivateImported.Set(t.Context(), d.req.Private, true, &diag.Diagnostics{})
	d.State.Put(vmmodel.Kind.AllSettings(has))
	for _, g := range vmmodel.Kind.Table.Groups {
		if !g.IsComputed() && settings.IsNull(d.Config.Values[g.Name]) {
			d.State.SetNullAt(g.Name) // The plan would show it as removed.
		}
	}
	vmmodel.ClearHeld(d.State, "scsi0")
	vmmodel.ClearHeld(d.State, "scsi5")
	d.State.Values["template"] = types.Int64Value(0)
	d.State.Values[settings.AppliedName] = settings.Bookkeeping{Known: proxmox.KnownVolumes{Slots: []string{"scsi0", "scsi5"}}}.Value()
}

// allocate sets a pointer to a type that the framework does not export.
func allocate[T any](to **T) { *to = new(T) }

// drafted computes a plan without a cluster.
func drafted(t *testing.T, config, state o, change func(*testing.T, *drafting)) (*drafting, diag.Diagnostics) {
	t.Helper()
	var resp resource.ModifyPlanResponse
	d := &drafting{Config: documentOf(t, config), State: documentOf(t, state)}
	allocate(&d.req.Private)
	if change != nil {
		change(t, d)
	}
	schema := resourceSchema(t).Schema
	null := tftypes.NewValue(schema.Type().TerraformType(t.Context()), nil)
	d.req.Config, d.req.State = tfsdk.Config{Schema: schema, Raw: null}, tfsdk.State{Schema: schema, Raw: null}
	d.Config.Save(t.Context(), &d.req.Config.Raw, &resp.Diagnostics)
	if d.State.Exists() {
		d.State.Save(t.Context(), &d.req.State.Raw, &resp.Diagnostics)
	}
	d.req.Plan = tfsdk.Plan(d.req.Config)
	resp.Plan, resp.Private = d.req.Plan, d.req.Private
	New().ModifyPlan(t.Context(), d.req, &resp)
	d.Plan, d.Replaces = settings.Load(t.Context(), resp.Plan, &resp.Diagnostics), resp.RequiresReplace
	return d, resp.Diagnostics
}

// changed returns the values that a plan changes, except the provider's bookkeeping.
func changed(t *testing.T, d *drafting) o {
	t.Helper()
	result := o{}
	for name, planned := range d.Plan.Values {
		if name != settings.AppliedName && !planned.Equal(d.State.Values[name]) {
			result[name] = plain(t, planned)
		}
	}
	return result
}

// devicesBut returns the guest's devices in the state, with the given ones unknown. A map that is
// unknown as a whole would look as if every device were removed.
func devicesBut(changed ...string) o {
	devices := o{"scsi0": has["scsi0"], "scsi5": has["scsi5"], "net0": has["net0"], "ide2": has["ide2"]}
	for _, slot := range changed {
		devices[slot] = "?"
	}
	return devices
}

func TestDraftChanges(t *testing.T) {
	t.Parallel()
	destroysAll := o{"unknown_disks": "destroy"}
	tests := map[string]struct {
		config, state o
		change        func(*testing.T, *drafting)
		want          o
		replace       string
	}{
		"only name and template": {config: o{"name": "web", "template": 9000}, want: o{}},
		"the configuration matches the state": {
			config: o{"name": "web", "cpu": o{"cores": 1}, "disks": o{"scsi0": o{"size_gib": 4}}, "power": "stopped"},
			state:  finished(o{"cpu": o{"cores": 1}, "disks": o{"scsi0": o{"size_gib": 4}}, "power": "stopped"}), want: o{},
		},
		"cores": {
			config: o{"name": "web", "cpu": o{"cores": 2}},
			want:   o{"cpu": o{"cores": num("2")}},
		},
		"cores of a running guest": {
			config: o{"name": "web", "cpu": o{"cores": 2}}, state: finished(o{"status": "running"}),
			want: o{"cpu": o{"cores": num("2")}, "reboot_required": "?"},
		},
		"a bridge keeps the addresses": {
			config: o{"name": "web", "network": o{"net0": o{"bridge": "vmbr1"}}},
			want:   o{"network": o{"net0": o{"bridge": "vmbr1"}}, "devices": devicesBut("net0")},
		},
		"another MAC address": {
			config: o{"name": "web", "network": o{"net0": o{"mac_address": "BC:24:11:00:00:02"}}},
			want: o{
				"network": o{"net0": o{"mac_address": "BC:24:11:00:00:02"}}, "devices": devicesBut("net0"),
				"addresses": o{"net0": o{"mac": "?", "interface": "?", "ipv4": "?", "ipv6": "?"}}, "addresses_stale": "?", "ipv4_address": "?", "ipv6_address": "?",
			},
		},
		"a local setting changes nothing else": {config: o{"name": "web", "on_wait_timeout": "fail"}, want: o{"on_wait_timeout": "fail"}},
		"a local default that an earlier release stored": {
			config: o{"name": "web"}, state: finished(o{"wait_for": "none", "stop": o{"shutdown_timeout": "60s", "force": true}}), want: o{},
		},
		"a newly configured existing disk": {
			config: o{"name": "web", "disks": o{"scsi5": o{"discard": true}}},
			want:   o{"disks": o{"scsi5": o{"discard": true}}, "devices": devicesBut("scsi5")},
		},
		"another template": {
			config: o{"name": "web", "template": 9001, "on_destroy": destroysAll, "replace": "auto"}, state: finished(o{"on_destroy": destroysAll, "replace": "auto"}), want: o{"template": num("9001")}, replace: "template",
		},
		"a linked clone instead": {
			config: o{"name": "web", "linked_clone": true, "on_destroy": destroysAll, "replace": "auto"}, state: finished(o{"on_destroy": destroysAll, "replace": "auto"}), want: o{"linked_clone": true}, replace: "linked_clone",
		},
		"linked_clone = false for a full clone": {config: o{"name": "web", "linked_clone": false}, want: o{"linked_clone": false}},
		"linked_clone omitted":                  {config: o{"name": "web"}, state: finished(o{"linked_clone": true}), want: o{}},
		"another vmid": {
			config: o{"name": "web", "vmid": 20002, "on_destroy": destroysAll, "replace": "auto"}, state: finished(o{"on_destroy": destroysAll, "replace": "auto"}), want: o{"vmid": num("20002")}, replace: "vmid",
		},
		"an unknown template":            {config: o{"name": "web", "template": unknown{}, "vmid": unknown{}}, want: o{}},
		"an unknown node":                {config: o{"name": "web", "node": unknown{}}, want: o{"node": "?", "devices": devicesBut("scsi0", "scsi5"), "status": "?"}},
		"power running is removed":       {config: o{"name": "web"}, state: finished(o{"power": "running"}), want: o{}},
		"power stopped is removed":       {config: o{"name": "web"}, state: finished(o{"power": "stopped"}), want: o{"power": nil}},
		"a moved guest is migrated back": {config: o{"name": "web", "node": "pve2"}, want: o{"node": "pve2", "devices": devicesBut("scsi0", "scsi5"), "status": "?"}},
		"a moved guest stays on allowed nodes": {
			config: o{"name": "web", "node": "pve2", "allowed_nodes": []string{"pve1", "pve2"}}, state: finished(o{"allowed_nodes": []string{"pve1", "pve2"}}), want: o{},
		},
		"a guest outside allowed_nodes": {
			config: o{"name": "web", "allowed_nodes": []string{"pve3", "pve2"}}, want: o{"node": "pve2", "allowed_nodes": strings.Replace(list("pve3", "pve2"), "List", "Set", 1), "devices": devicesBut("scsi0", "scsi5"), "status": "?"},
		},
		"power is enforced": {
			config: o{"name": "web", "power": "running", "enforce_power": true}, state: finished(o{"power": "running", "enforce_power": true}),
			want: o{
				"status": "?", "reboot_required": "?", "addresses_stale": "?", "ipv4_address": "?", "ipv6_address": "?",
				"addresses": o{"net0": o{"mac": "BC:24:11:00:00:01", "interface": "?", "ipv4": "?", "ipv6": "?"}},
			},
		},
		"power is not enforced":                {config: o{"name": "web", "power": "running"}, state: finished(o{"power": "running"}), want: o{}},
		"a lost marker without restore_marker": {config: o{"name": "web"}, state: finished(o{"marked": false}), want: o{}},
		"a lost marker with restore_marker": {
			config: o{"name": "web", "restore_marker": true}, state: finished(o{"marked": false}), want: o{"marked": true, "restore_marker": true},
		},
		"an adoption": {
			config: o{"name": "web"}, state: finished(o{"marked": false, "uid": nil}),
			change: func(t *testing.T, d *drafting) {
				guests.PrivateImported.Set(t.Context(), d.req.Private, true, &diag.Diagnostics{})
				guests.PrivateAdopting.Set(t.Context(), d.req.Private, "0b9a9d5c-5f0e-4c0f-8f55-2f1d6b1c7a11", &diag.Diagnostics{})
			},
			want: o{"marked": true, "uid": "0b9a9d5c-5f0e-4c0f-8f55-2f1d6b1c7a11"},
		},
		"a storage that an import stored": {config: o{"name": "web"}, state: finished(o{"storage": "local-lvm"}), want: o{}},
		"another storage":                 {config: o{"name": "web", "storage": "other"}, state: finished(o{"storage": "local-lvm"}), want: o{"storage": "other"}},
		"an unfinished creation is resumed": {
			config: o{"name": "web"}, state: finished(o{"provisioned": false, "status": nil, "devices": nil, "addresses": nil}),
			want: o{
				"provisioned": "?", "status": "?", "reboot_required": "?", "marked": "?", "devices": "?",
				"addresses": "?", "addresses_stale": "?", "ipv4_address": "?", "ipv6_address": "?",
			},
		},
		"an import without a source changes nothing": {
			config: o{
				"name": "web", "wait_for": "agent", "stop": o{"shutdown_timeout": "5m"}, "reboot": "auto",
				"disks": o{"scsi0": o{"on_removal": "destroy"}, "scsi5": o{}}, "network": o{"net0": o{}},
			},
			change: imports,
			want:   o{},
		},
		"the first change after an import records the rest": {
			config: o{"name": "web", "template": 9000, "reboot": "auto", "on_boot": true, "disks": o{"scsi0": o{}, "scsi5": o{}}},
			change: imports,
			want:   o{"template": num("9000"), "reboot": "auto", "on_boot": true},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			state := test.state
			if state == nil {
				state = finished(nil)
			}
			d, diags := drafted(t, test.config, state, test.change)
			if diags.HasError() {
				t.Fatal(diags)
			}
			got := changed(t, d)
			delete(got, "id") // The states of these cases were never refreshed.
			if diff := cmp.Diff(any(test.want), named(got, test.want)); diff != "" {
				t.Error(diff)
			}
			if len(got) != len(test.want) && d.State.Provisioned() {
				t.Errorf("the plan changes %v, want %v", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(test.want)))
			}
			replaced := ""
			if len(d.Replaces) > 0 {
				replaced = d.Replaces[0].String()
			}
			if replaced != test.replace {
				t.Errorf("replaced because of %q, want %q", replaced, test.replace)
			}
		})
	}
}

func TestDraftCreates(t *testing.T) {
	t.Parallel()
	d, diags := drafted(t, o{"name": "web", "template": 9000, "pool": "mine", "node": "pve2"}, nil, nil)
	if diags.HasError() {
		t.Fatal(diags)
	}
	got := changed(t, d)
	wanted := o{"node": "pve2", "storage": "?", "pool": "mine", "power": nil, "vmid": "?", "provisioned": "?", "disks": nil, "timeouts": nil}
	for name, want := range wanted {
		if diff := cmp.Diff(want, got[name]); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestDraftRejectsInvalidConfig(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		config, state o
		creates       bool
		want          string
	}{
		"a linked clone with a storage":     {config: o{"name": "web", "template": 9000, "linked_clone": true, "storage": "local-lvm"}, creates: true, want: "storage cannot be set for a linked clone"},
		"shrink":                            {config: o{"name": "web", "disks": o{"scsi0": o{"size_gib": 3.5}}}, want: "scsi0 is larger than configured"},
		"shrink of a newly configured disk": {config: o{"name": "web", "disks": o{"scsi0": o{}, "scsi5": o{"size_gib": 1}}}, want: "scsi5 is larger than configured"},
		"a disk in a CD-ROM drive's slot":   {config: o{"name": "web", "disks": o{"scsi0": o{}, "ide2": o{"size_gib": 1}}}, want: "ide2 for a disk: it is a CD-ROM drive"},
		"a disk without size":               {config: o{"name": "web", "disks": o{"scsi0": o{}, "scsi1": o{}}}, want: "needs a size"},
		"another version of the TPM":        {config: o{"name": "web", "tpm": o{"version": "v2.0"}}, state: o{"tpm": o{"version": "v1.2"}}, want: "tpm.version cannot be changed"},
		"a burst without its base limit":    {config: o{"name": "web", "disks": o{"scsi0": o{"limits": o{"iops_read_max": 5}}}}, want: "iops_read_max needs iops_read"},
		"combined and separate limits":      {config: o{"name": "web", "disks": o{"scsi0": o{"limits": o{"mbps": 5, "mbps_write": 5}}}}, want: "mbps_write and mbps are mutually exclusive"},
		"neither mapping nor host":          {config: o{"name": "web", "usb": o{"usb0": o{"usb3": true}}}, want: "Missing mapping or host"},
		"both mapping and host":             {config: o{"name": "web", "pci": o{"hostpci0": o{"mapping": "gpu", "host": "01:00"}}}, want: "are mutually exclusive"},
		"more vcpus than cores":             {config: o{"name": "web", "cpu": o{"cores": 2, "sockets": 1, "vcpus": 3}}, want: "vcpus exceeds"},
		"a balloon larger than the memory":  {config: o{"name": "web", "memory": o{"mib": 512, "balloon_mib": 513}}, want: "balloon_mib exceeds"},
		"ssd on virtio":                     {config: o{"name": "web", "disks": o{"scsi0": o{}, "virtio1": o{"size_gib": 1, "ssd": true}}}, want: "ssd is not supported on virtio disks"},
		"iothread on sata":                  {config: o{"name": "web", "disks": o{"scsi0": o{}, "sata1": o{"size_gib": 1, "iothread": true}}}, want: "iothread is not supported on sata disks"},
		"address and dhcp": {
			config: o{"name": "web", "cloud_init": o{"interfaces": o{"net0": o{"ipv4": o{"address": "10.0.0.1/24", "method": "dhcp"}}}}}, want: "requires the static method",
		},
		"static without address":         {config: o{"name": "web", "cloud_init": o{"interfaces": o{"net0": o{"ipv6": o{"method": "static"}}}}}, want: "requires an address"},
		"gateway alone":                  {config: o{"name": "web", "cloud_init": o{"interfaces": o{"net0": o{"ipv4": o{"gateway": "10.0.0.1"}}}}}, want: "A gateway needs"},
		"a description that is too long": {config: o{"name": "web", "description": strings.Repeat("x", 8192)}, want: "Invalid description"},
		"no agent to wait for":           {config: o{"name": "web", "wait_for": "agent", "agent": o{"enabled": false}}, want: "Cannot wait for the guest agent"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			state := finished(test.state)
			if test.creates {
				state = nil
			}
			_, diags := drafted(t, test.config, state, nil)
			if !diags.HasError() || !strings.Contains(diags.Errors()[0].Summary(), test.want) {
				t.Errorf("want %q, got %v", test.want, diags)
			}
		})
	}
}

// A restart is announced if it may happen, and happens only if announced.
func TestDraftAnnouncesRestarts(t *testing.T) {
	t.Parallel()
	running := func(changes o) o {
		state := finished(o{"status": "running", "reboot": "auto"})
		maps.Copy(state, changes)
		return state
	}
	tests := map[string]struct {
		config, state o
		want          bool
	}{
		"cores of a running guest":          {o{"name": "web", "reboot": "auto", "cpu": o{"cores": 2}}, running(nil), true},
		"tags of a running guest":           {o{"name": "web", "reboot": "auto", "tags": []string{"a"}}, running(nil), false},
		"no change":                         {o{"name": "web", "reboot": "auto"}, running(nil), false},
		"changes already pending":           {o{"name": "web", "reboot": "auto"}, running(o{"reboot_required": []string{"cores"}}), true},
		"reboot = never":                    {o{"name": "web", "reboot": "never", "cpu": o{"cores": 2}}, running(nil), false},
		"a stopped guest":                   {o{"name": "web", "reboot": "auto", "cpu": o{"cores": 2}}, running(o{"status": "stopped"}), false},
		"a guest stopped by the same apply": {o{"name": "web", "reboot": "auto", "power": "stopped", "cpu": o{"cores": 2}}, running(nil), false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, diags := drafted(t, test.config, test.state, nil)
			announced := false
			for _, each := range diags.Warnings() {
				announced = announced || strings.Contains(each.Summary(), "restarted")
			}
			if announced != test.want {
				t.Errorf("the plan announces a restart: %t, want %t", announced, test.want)
			}
			if tfbase.PlanField[guests.Decision]("decision").Get(t.Context(), d.req.Private, &diag.Diagnostics{}).Restarts != test.want {
				t.Errorf("the update would restart the VM: %t, want %t", !test.want, test.want)
			}
		})
	}
}

// Unknown values are planned as they are, and no check depends on them.
func TestDraftToleratesUnknown(t *testing.T) {
	t.Parallel()
	config := o{
		"name": unknown{}, "template": unknown{}, "vmid": unknown{}, "node": unknown{}, "tags": unknown{}, "disks": unknown{},
		"network": o{"net0": o{"bridge": unknown{}}}, "cloud_init": o{"interfaces": unknown{}}, "description": unknown{},
	}
	d, diags := drafted(t, config, nil, nil)
	if diags.HasError() {
		t.Fatal(diags)
	}
	for _, name := range []string{"name", "template", "vmid", "node", "tags", "disks"} {
		if !d.Plan.Values[name].IsUnknown() {
			t.Errorf("%s is %s, want unknown", name, d.Plan.Values[name])
		}
	}
	if bridge := settings.Fields(settings.Entries(d.Plan.Values["network"])["net0"])["bridge"]; !bridge.Equal(types.StringUnknown()) {
		t.Errorf("bridge is %s, want unknown", bridge)
	}
}

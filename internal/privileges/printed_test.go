package privileges_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

const referencePages = "../../docs/*/*.md"

var (
	printedCapability = regexp.MustCompile(`(?m)^\| \*\*'(\S+)'\*\* \| \|.*\n((?:\| '.*\n)*)`)
	printedRow        = regexp.MustCompile(`(?m)^\| '(\S+)'(?: \((?:8|before 9\.(\d+)): '(\S+)'(?: on '(\S+)')?\))? \| '(\S+)' \| .*?(?:, if '(\w+)' is configured)? \|$`)
)

// printed has each capability's rows, once for each page that lists it.
var printed = sync.OnceValues(func() (map[string][]string, error) {
	all := map[string][]string{}
	pages, _ := filepath.Glob(referencePages) // The pattern is valid.
	for _, page := range pages {
		content, err := os.ReadFile(page)
		if err != nil {
			return nil, err
		}
		for _, found := range printedCapability.FindAllStringSubmatch(strings.ReplaceAll(string(content), "`", "'"), -1) {
			name, rows := found[1], found[2]
			capability, _ := privileges.CapabilityOf(name)
			if slices.Contains(capability.Needs, privileges.NeedAudit) && strings.Contains(string(content), "Also grant `VM.Audit` on `/vms/{vmid}`") {
				rows += "| 'VM.Audit' | '/vms/{vmid}' | above the table |\n"
			}
			all[name] = append(all[name], rows)
		}
	}
	return all, nil
})

// printedNeeds returns what a reader of the manual grants for a capability.
func printedNeeds(t *testing.T, capability string) (needs []privileges.Need) {
	t.Helper()
	all, err := printed()
	pvetest.NoError(t, err)
	tables := slices.Compact(slices.Clone(all[capability]))
	if len(tables) != 1 {
		t.Fatalf("the manual has %d different tables for %s, want one: run `make docs`", len(tables), capability)
	}
	for _, row := range printedRow.FindAllStringSubmatch(tables[0], -1) {
		minor, _ := strconv.Atoi(row[2])
		needs = append(needs, privileges.Need{Privilege: row[1], SinceMinor: minor, Privilege8: row[3], Path8: row[4], Path: row[5], OnlyFor: row[6]})
	}
	return needs
}

// TestEveryNeedIsPrinted also covers the objects, whose life cycles are tested with exactly their needs.
func TestEveryNeedIsPrinted(t *testing.T) {
	t.Parallel()
	for _, capability := range privileges.Capabilities() {
		got := printedNeeds(t, capability.Name)
		want := capability.Needs
		if i := slices.Index(want, privileges.NeedAudit); i >= 0 { // It is printed once for all capabilities.
			want = slices.Concat(want[:i], want[i+1:], want[i:i+1])
		}
		if !slices.EqualFunc(got, want, func(a, b privileges.Need) bool {
			return a.Privilege == b.Privilege && a.Path == b.Path && a.OnlyFor == b.OnlyFor && a.In8() == b.In8()
		}) {
			t.Errorf("the manual has %v for %s, want %v: run `make docs`", got, capability.Name, capability.Needs)
		}
	}
}

// TestPrintedRolesManageGuests grants a privilege with a condition only if the configuration meets it.
func TestPrintedRolesManageGuests(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	type o = protocol.Object
	scope := privileges.Scope{
		"vmid": {"20000"}, "template": {"9000"}, "bridge": {"vmbr0"}, "images": {"local-zfs"}, "rootdir": {"local-zfs"},
		"vztmpl": {"local"}, "iso": {"seeds"}, "import": {"local"},
	}
	blank := o{"name": "a", "vmid": 20000, "node": "pve1", "storage": "local-zfs"}
	clone := blank.With(t, "template", 9000)
	container := o{"hostname": "a", "vmid": 20000, "node": "pve1", "template": pvetest.OldTemplate, "root_volume": o{"storage": "local-zfs", "size_gib": 1}}
	for capabilities, config := range map[string]o{
		"vm.create":                                   clone,
		"vm.create guest.ha":                          clone.With(t, "ha", o{}),
		"vm.create guest.replication":                 clone.With(t, "replication", o{"pve2": o{}}),
		"vm.create vm.cloud-init-regenerate":          clone.With(t, "cloud_init", o{"user": "ops"}),
		"vm.create vm.seed seed_iso":                  clone.With(t, "seed", o{"storage": "seeds", "user": "ops"}),
		"vm.create vm.addresses":                      clone.With(t, "wait_for", "agent"),
		"vm.create vm.addresses vm.cloud-init-status": clone.With(t, "wait_for", "cloud-init"),
		"vm.create vm.hardware":                       clone.With(t, "vga", o{"type": "qxl"}),
		"vm.create vm.startup-order":                  clone.With(t, "startup", o{"order": 1}),
		"vm.create vm.create-elsewhere":               clone.With(t, "node", "pve2"),
		"vm.create-without-template":                  blank.With(t, "network", o{"net0": o{"bridge": "vmbr0"}}),
		"vm.create-without-template vm.import":        blank.With(t, "disks", o{"scsi0": o{"import_from": benchImage}}),
		"container.create":                            container,
		"container.create guest.ha":                   container.With(t, "ha", o{}),
	} {
		t.Run(capabilities, func(t *testing.T) {
			t.Parallel()
			role := map[string]string{}
			for name := range strings.FieldsSeq(capabilities) {
				for _, need := range printedNeeds(t, name) {
					if need.OnlyFor == "" || config[need.OnlyFor] != nil {
						role[need.Paths(scope)[0]] += " " + need.Privilege
					}
				}
			}
			lab := protocol.NewLab(t, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20009}})
			lab.Restrict(t, role)
			kind, _, _ := strings.Cut(capabilities, ".")
			guest := lab.Manage(t, "proxmox_"+kind)
			if failed := guest.Apply(t, config).Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			guest.WantEmpty(t, config)
			if failed := guest.Apply(t, nil).Errors(); len(failed) > 0 {
				t.Error(failed)
			}
		})
	}
}

package together

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

const devOverrides = "Warning: Provider development overrides"

// printedBlocks matches the import and resource blocks in an error.
var printedBlocks = regexp.MustCompile(`(?ms)^  import \{$.*?^  resource .*?^  \}\n`)

// TestAccUpgradeFrom8To9 pastes what the errors of the HA groups print, and edits the guests as they say.
func TestAccUpgradeFrom8To9(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "8.4")
	guests := func(ofVM, ofContainer string) string {
		return vm(`node = "pve1"`, "ha = {"+ofVM+"}") + container(`node = "pve2"`, `root_volume = { storage = "shared-nfs", size_gib = 2 }`, "ha = {"+ofContainer+"}")
	}
	before := block("ha_group", "a", `name = "home"`, "nodes = { pve1 = 2, pve2 = 0 }", "restricted = true", "failback = false") +
		block("ha_group", "b", `name = "far-away"`, "nodes = { pve2 = 1 }",
			`comment = "Says \"$${this}\", %%{that} and a\\b, in a line that is much longer than the width at which the CLI wraps"`) +
		block("ha_group", "c", `name = "idle"`, "nodes = { pve3 = 1 }") +
		guests("group = proxmox_ha_group.a.name", `group = "far-away"`)
	e.settle(false, before)
	powerChanges, placed := len(e.target.Lab.PowerChanges()), e.guests()
	settingsOfVM := func() map[string]string {
		at := slices.IndexFunc(placed, func(guest byhand.Guest) bool { return guest.Node == "pve1" })
		config, err := e.target.Hand.Config(t.Context(), placed[at].VMID)
		acctest.Must(t, err)
		config["description"], config["digest"] = byhand.WithoutRecord(config["description"]), ""
		return config
	}
	settings := settingsOfVM()

	acctest.Must(t, e.target.Lab.Faults().Upgrade("pve3"))
	acctest.EmptyPlan(t, e.workspace)
	acctest.Must(t, e.target.Lab.Faults().Upgrade())

	count := e.target.Proxy.During(func() {
		output, err := e.workspace.Run(t.Context(), "plan")
		blocks := printedBlocks.FindAllString(output, -1)
		if err == nil || len(blocks) != 2 {
			t.Fatalf("want errors with two rules:\n%s", output)
		}
		acctest.OutputContains(t, output, "Remove group from the ha attribute", "Set failback = false in it", "drops a group that has no guests",
			"converted the group to the rule ha-group-far-away, which has this container")
		if output := e.settle(false, strings.Join(blocks, ""), guests("failback = false", "")); strings.Count(output, "Warning:") > strings.Count(output, devOverrides) || !strings.Contains(output, "2 imported") {
			t.Errorf("want two imports, and no warning:\n%s", output)
		}

		// The third step.
		referring := regexp.MustCompile(`guests += \[\d+\]`)
		for i, each := range blocks {
			guest := map[bool]string{true: "proxmox_vm", false: "proxmox_container"}[strings.Contains(each, "ha-group-home")]
			blocks[i] = referring.ReplaceAllString(each, "guests = ["+guest+".user.vmid]")
		}
		e.write(false, strings.Join(blocks, ""), guests("failback = false", ""))
		acctest.EmptyPlan(t, e.workspace)
	})
	const ofNotes = "PUT /nodes/{node}/qemu/{vmid}/config" // The VM's notes record that failback is now configured.
	if count.Requests[ofNotes] > 1 || !maps.Equal(settingsOfVM(), settings) {
		t.Errorf("%d writes have changed the VM from %v to %v", count.Requests[ofNotes], settings, settingsOfVM())
	}
	for request := range count.Requests {
		if !strings.HasPrefix(request, http.MethodGet) && request != ofNotes {
			t.Errorf("the provider has sent %s", request)
		}
	}
	if changes := e.target.Lab.PowerChanges()[powerChanges:]; len(changes) > 0 {
		t.Errorf("guests were started or stopped: %v", changes)
	}
	for _, guest := range e.guests() {
		if !slices.ContainsFunc(placed, func(was byhand.Guest) bool { return was.VMID == guest.VMID && was.Node == guest.Node }) {
			t.Errorf("guest %d has moved to %s", guest.VMID, guest.Node)
		}
	}
}

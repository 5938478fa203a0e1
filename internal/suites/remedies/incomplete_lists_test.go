package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func withSnippet(volid string) action {
	return func(u *user) { protocol.Must(u.t, u.lab.AddSnippet(volid)) }
}

// The run may add what a list lacks, so a replacement passes its plan, and works if that is there in time.
func TestWhatTheRunMayAddOnlyWarns(t *testing.T) {
	t.Parallel()
	const own = "local:snippets/own.sh"
	for _, test := range []struct {
		subject
		need, provide action
		says, labSays string
	}{
		{container, set("hook_script", own), withSnippet(own), "hook script is missing", "does not exist"},
		{vm, set("hook_script", own), withSnippet(own), "hook script is missing", "does not exist"},
		{vm, withLostHookScript, withSnippet(hookScript), "hook script is missing", "hookscript error"},
		{vm, templateHas(params{"cicustom": "vendor=" + own}), withSnippet(own), "inherited snippet is missing", own},
		{vm, templateHas(params{"net0": "virtio,bridge=vmbr7"}), withSourcedBridge("pve1"), "inherited bridge is missing", "vmbr7"},
		{vm, onPort("vmbr0", "trunks"), vlanAware, "cannot carry its VLANs", "start"},
		{container, onPort("vmbr0", "trunks"), vlanAware, "cannot carry its VLANs", "start"},
		{vm, set("pci.hostpci0.mapping", "gpu"), gpuOn("pve1"), "lacks a resource mapping", "mapping not found"},
		{vm, set("usb.usb0.mapping", "stick"), stickMapping, "which does not exist", "mapping not found"},
		{
			vm, set("virtiofs.virtiofs0.mapping", "share"), inPVE(http.MethodPost, "/cluster/mapping/dir", params{"id": "share", "map": "node=pve1,path=/mnt"}),
			"the directory mapping", "Directory ID share does not exist",
		},
	} {
		t.Run(test.resource+"/"+test.says, func(t *testing.T) {
			t.Parallel()
			replaced := do(asRoot, apply, test.need, withAnotherVMID)
			story(t, test.subject, replaced, failsInApply(test.labSays))
			story(t, test.subject, replaced, func(u *user) {
				saved := u.plan()
				saved.Planning.Warnings().WantContains(u.t, test.says)
				test.provide(u)
				u.must(u.finish(saved))
			}, has("status", "running"), isSettled)
		})
	}
}

func TestSnippetOnAStorageWithoutThatContentType(t *testing.T) {
	t.Parallel()
	const unlisted = "seeds:snippets/own.sh"
	prepared := do(asRoot, withSnippet(unlisted), apply, withAnotherVMID)
	works := do(isNotTold(unlisted), apply, has("status", "running"), isSettled)
	story(t, container, prepared, set("hook_script", unlisted), works)
	story(t, vm, prepared, set("hook_script", unlisted), works)
	story(t, vm, prepared, set("cloud_init.custom.vendor", unlisted), works)
	story(t, vm, prepared, inTemplateByRoot("hookscript", unlisted), works)
	story(t, template, prepared, set("hook_script", unlisted), isNotTold(unlisted), apply, isSettled)
}

package image_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func appliance(name string) protocol.Object {
	return protocol.Object{"storage": "local", "content": "vztmpl", "appliance": name}
}

func TestApplianceByName(t *testing.T) {
	t.Parallel()
	const name, file = "ubuntu-24.04-standard", "ubuntu-24.04-standard_24.04-2_amd64.tar.zst"
	lab := newLab(t)
	image := lab.Manage(t, kind)
	apply(t, image, appliance(name))
	image.State.Want(t, protocol.Object{"volume_id": "local:vztmpl/" + file})
	run(t, image, appliance(file), protocol.Update)
	run(t, image, appliance(name), protocol.Update)

	for _, version := range []string{"24.04-10", "24.04.1-1", "24.04-3"} {
		lab.OfferAppliance(name + "_" + version + "_amd64.tar.zst")
	}
	lab.OfferAppliance(name + "_24.04.2-1_arm64.tar.zst")
	run(t, image, appliance(name), protocol.NoOp)
	image.Run(t, protocol.Step{Config: appliance(name), Replace: true})
	wantFiles(t, lab, "vztmpl/ubuntu", "local:vztmpl/"+name+"_24.04.1-1_amd64.tar.zst")

	run(t, image, appliance("alpine-3.22-default"), protocol.Replace)
	wantFiles(t, lab, "vztmpl/ubuntu")
	wantPlanError(t, lab, appliance("debian-13"), "has no debian-13", "debian-12-standard, debian-13-standard")
}

func TestApplianceByNameFitsItsNode(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{ARMNodes: []string{"pve2"}}, provider.New("test")(), "full", nil)
	config := appliance("debian-13-standard").With(t, "node", "pve2")
	if plan, _ := mustPlan(t, lab.Manage(t, kind), config); !strings.HasSuffix(plan.After["file_name"].(string), "_arm64.tar.zst") {
		t.Errorf("an ARM node gets %s", plan.After["file_name"])
	}
	wantPlanError(t, lab, config.With(t, "appliance", "debian-12-standard"), "has no debian-12-standard", "architecture")
}

func TestAnImportedApplianceMayHaveLeftTheList(t *testing.T) {
	t.Parallel()
	const file = "debian-13-standard_13.0-1_amd64.tar.zst"
	lab := newLab(t)
	apply(t, lab.Manage(t, kind), protocol.Object{"storage": "local", "content": "vztmpl", "url": "https://images.example.com/" + file})
	for _, name := range []string{"debian-13-standard", file} {
		lab.NextRun(t)
		image, _ := lab.Import(t, kind, "pve1/local:vztmpl/"+file, nil)
		run(t, image, appliance(name), protocol.Update)
	}
}

func TestThePlanReportsAnExistingFile(t *testing.T) {
	t.Parallel()
	const volid = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, config := newLab(t), appliance("debian-13-standard")
		lab.Manage(t, kind).Save(t, protocol.Step{Config: config}).Planning.Single(t, "already exists", "import {", `id = "pve1/`+volid+`"`, `"`+volid+`"`)

		lab.NextRun(t)
		image, _ := lab.Import(t, kind, "pve1/"+volid, nil)
		run(t, image, config, protocol.Update)
		image.Tainted = true
		if said := image.Run(t, protocol.Step{Config: config}).Diagnostics(); len(said) != 0 {
			t.Errorf("the resource's own file is reported: %s", said)
		}
	})
}

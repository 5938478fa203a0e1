package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestPlanOfANewCustomization(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	base := customized(script)
	dhcp := block{"ipv4": block{"method": "dhcp"}}
	blank := base.With(t, "disks.scsi0.import_from", nil)
	withNet1 := base.With(t, "customize.interfaces.net1", dhcp)
	d.wantOutcomes(t, planOutcomes{
		"unknown storage": {config: base.With(t, "customize.storage", protocol.Unknown), verb: protocol.Create},
		"unknown node":    {config: base.With(t, "node", protocol.Unknown), verb: protocol.Create, omits: "seeds"},
		"no image on an unknown node": {
			config: blank.With(t, "node", protocol.Unknown),
			verb:   protocol.Refused, says: "no system to customize",
		},
		"unknown disk beside a blank one": {config: blank.With(t, "disks.scsi1", protocol.Unknown), verb: protocol.Create},
		"missing device":                  {config: withNet1, verb: protocol.Refused, says: "has no network device net1"},
		"unknown devices":                 {config: withNet1.With(t, "network", protocol.Unknown), verb: protocol.Create},
		"interface that may be null":      {config: base.With(t, "customize.interfaces.net1", protocol.Unknown), verb: protocol.Create},
	})
}

func TestPlanOfACustomizationWithoutAFreeDrive(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	full := customized(script).With(t, "cloud_init", nil)
	for _, slot := range []string{"ide0", "ide1", "ide2", "ide3", "sata0", "sata1", "sata2", "sata3", "sata4", "sata5"} {
		full = full.With(t, "cdrom."+slot, block{"volume_id": "none"})
	}
	d.wantOutcomes(t, planOutcomes{
		"all are taken":          {config: full, verb: protocol.Refused, says: "The seed needs a drive"},
		"drive that may be null": {config: full.With(t, "cdrom.ide2", protocol.Unknown), verb: protocol.Create},
		"unknown cloud_init":     {config: full.With(t, "cloud_init", protocol.Unknown), verb: protocol.Create},
		"unknown drive_slot":     {config: full.With(t, "cloud_init.drive_slot", protocol.Unknown), verb: protocol.Create},
	})
}

func TestPlanOfAFinishedCustomization(t *testing.T) {
	t.Parallel()
	const undecided = "may force replacement"
	d := newTemplate(t, "9.2")
	base := customized(script)
	mustRun(t, d.Resource, base)
	d.wantOutcomes(t, planOutcomes{
		"unknown as a whole": {config: base.With(t, "customize", protocol.Unknown), verb: protocol.NoOp, says: undecided},
		"unknown user data":  {config: base.With(t, "customize.user_data", protocol.Unknown), verb: protocol.NoOp, says: undecided},
	})

	d.stateFromImport(t, "proxmox_template", "9100")
	d.wantOutcomes(t, planOutcomes{
		"unknown after an import": {config: base.With(t, "customize", protocol.Unknown), verb: protocol.Update, omits: undecided},
	})
	mustRun(t, d.Resource, base)
	d.wantOutcomes(t, planOutcomes{
		"edited after an import": {config: customized(script + "true\n"), verb: protocol.Replace},
	})
}

func TestPlanOfAnUnfinishedCustomization(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	base := customized(script)
	d.cutOffWhileRunning(t, base)
	d.Tainted = false
	d.wantOutcomes(t, planOutcomes{
		"same user data":    {config: base, verb: protocol.Update},
		"other user data":   {config: customized(script + "true\n"), verb: protocol.Replace},
		"unknown user data": {config: base.With(t, "customize.user_data", protocol.Unknown), verb: protocol.Update},
		"unreadable": {
			config: base, noRefresh: true, failing: ".*/9100/(config|pending)",
			verb: protocol.Update, says: "Cannot check whether a template's build can be resumed",
		},
	})
	d.makeEndpointUnknown(t)
	d.wantOutcomes(t, planOutcomes{
		"no cluster": {config: base, noRefresh: true, verb: protocol.Update},
	})
}

func TestPlanOfATemplatesVolumes(t *testing.T) {
	t.Parallel()
	const undecided = "may force replacement"
	d := newTemplate(t, "9.2")
	base := templateOfSize(1, block{"storage": "shared-nfs", "cloud_init": block{}})
	mustRun(t, d.Resource, base)
	inItsSlot := base.With(t, "cloud_init.drive_slot", "ide2")
	d.wantOutcomes(t, planOutcomes{
		"unknown option":     {config: base.With(t, "disks.scsi0.ssd", protocol.Unknown), verb: protocol.Update, omits: undecided},
		"unknown format":     {config: base.With(t, "disks.scsi0.format", protocol.Unknown), verb: protocol.Update, says: undecided},
		"storage is removed": {config: base.With(t, "storage", nil), verb: protocol.Update},
		"drive's own slot":   {config: inItsSlot, verb: protocol.Update},
		"slot of an unreadable drive": {
			config: inItsSlot, noRefresh: true, failing: ".*/9100/(config|pending)",
			verb: protocol.Replace,
		},
	})

	d.makeEndpointUnknown(t)
	d.wantOutcomes(t, planOutcomes{
		"other storage without a cluster": {config: base.With(t, "storage", "local-lvm"), noRefresh: true, verb: protocol.Replace},
		"other slot without a cluster": {
			config: base.With(t, "cloud_init.drive_slot", "ide0"), noRefresh: true,
			verb: protocol.Replace,
		},
		"other node without a cluster": {config: base.With(t, "node", "pve2"), noRefresh: true, verb: protocol.Update},
	})
}

func TestPlanOfAnAdoptedTemplate(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	d.template(t, 9100, byhand.Params{"scsi0": "shared-nfs:1", "scsi1": "shared-nfs:2"})
	d.stateFromImport(t, "proxmox_template", "adopt:9100")
	d.wantOutcomes(t, planOutcomes{
		"disk is not listed": {config: templateOfSize(1, nil), verb: protocol.Update, omits: "lost its marker"},
		"other size":         {config: templateOfSize(3, nil), verb: protocol.Refused, says: "it is not adopted yet"},
	})

	mustRun(t, d.Resource, templateOfSize(1, nil))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9100, byhand.Params{"description": "mine"}))
	d.wantOutcomes(t, planOutcomes{
		"marker is lost afterwards": {config: templateOfSize(1, nil), verb: protocol.NoOp, says: "lost its marker"},
	})
}

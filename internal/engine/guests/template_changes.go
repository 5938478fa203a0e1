package guests

import "terraform-provider-proxmox/internal/runfacts"

// changingTemplate has the VMIDs of templates whose planned change has not been applied yet.
var changingTemplate runfacts.Set[int]

// announceTemplateChange tells a template's new clones that it will not stay as they read it.
func (d *Draft) announceTemplateChange() {
	isTemplate := d.Kind.OnlyTemplates || d.Kind.isTemplate(d.Config)
	if vmid := d.Plan.VMID(); isTemplate && vmid != 0 && d.Client != nil && d.Changes() && len(d.Replaces) == 0 {
		changingTemplate.Add(d.Client.Facts, vmid)
	}
}

// AwaitsTemplate reports whether the run changes the template that an attribute of a new guest names.
// What the guest inherits is then known only to the plan that the apply repeats.
func (d *Draft) AwaitsTemplate(name string) bool {
	return d.Creates() && d.Client != nil && changingTemplate.Has(d.Client.Facts, d.Config.Integer(name))
}

package vmplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkNode rejects changes to something that the node does not have. PVE would reject them only
// after the VM is created, or when it starts.
func checkNode(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	c.EachChange(func(s *settings.Setting, at path.Path, planned, _ attr.Value) {
		switch {
		case s.Name == "mdev", s.Name == "mapping" && strings.HasPrefix(at.String(), "pci["):
			checkMediated(ctx, c, f, at.ParentPath())
		case s.Key == "cicustom" && settings.TextOf(planned) != "":
			checkSnippet(ctx, c, f, at, settings.TextOf(planned))
		case s.Key == "hookscript" && lacksConfiguredSnippet(ctx, c, f, at, settings.TextOf(planned)):
			guestcheck.WarnOfMissingHookScript(ctx, c, f, settings.TextOf(planned))
		}
	})
}

// warnOfInheritedSnippets warns of the snippets of a new VM's source that its node lacks. That is no error,
// because another provider may upload them in the same apply.
func warnOfInheritedSnippets(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || f.HasError() || c.After().CloudInitDrive() == "" {
		return
	}
	for _, part := range snippetParts {
		volid := settings.TextOf(c.Predicted("cloud_init.custom." + part))
		if inherited, _ := c.Before().Wanted.Get("cicustom").Property(part); volid == "" || volid != inherited {
			continue
		}
		listed, err := c.Client.View.Files(ctx, c.Node, codec.Disk{Volume: volid}.Storage(), "snippets")
		if !f.CouldNotCheck("whether the snippet "+volid+" exists", err) && guestcheck.LacksSnippet(ctx, c, f, listed, volid) {
			f.MayNotRun(forecast.File.Finds(settings.At("cloud_init"), "A VM may not start: an inherited snippet is missing",
				fmt.Sprintf("The VM %q cannot start without the snippet %s, which it inherits from %s. Put that file on node %s, or set cloud_init.custom.%s to another snippet, or to \"\" for none.",
					c.Plan.Name(), volid, origin(c.Source), c.Node, part)))
		}
	}
}

// checkInheritedHookScript reports the hook script of a new VM's source if its node lacks it. Another provider may upload
// it in the same apply.
func checkInheritedHookScript(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	volid, _ := c.After().Wanted.Get("hookscript").Plain()
	isInherited := c.Creates() && c.Source != nil && volid == c.Source.Get("hookscript")
	if isInherited && boots(c) && guestcheck.LacksHookScript(ctx, c, f, volid) {
		f.MayNotRun(forecast.File.Finds(settings.At("template"), "A VM may not start: an inherited hook script is missing",
			fmt.Sprintf("The VM %q cannot start without the hook script %s, which it inherits from %s. Put that file on node %s, or choose another node.",
				c.Plan.Name(), volid, origin(c.Source), c.Node)))
	}
}

// checkSnippet rejects a snippet of cloud-init that the node lacks.
func checkSnippet(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, volid string) {
	if lacksConfiguredSnippet(ctx, c, f, at, volid) {
		f.Forecast(forecast.File.Finds(at, fmt.Sprintf("There is no snippet %s on node %s", volid, c.Node),
			"The VM would not start. Put the snippet on the node first. If a resource in the same apply creates the snippet, take its name "+
				"from a computed attribute of that resource."))
	}
}

// lacksConfiguredSnippet reports whether the node lacks a snippet. It rejects one whose storage cannot be listed.
func lacksConfiguredSnippet(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, volid string) bool {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		explain.AddAttributeError(&f.Diagnostics, at, "use the snippet "+volid, err)
		return false
	}
	if c.Client.View.Awaits(ctx, c.Node, storage, "snippets") {
		return false
	}
	snippets, err := c.Client.View.Files(ctx, c.Node, storage, "snippets")
	if err != nil && !apierrors.IsPermission(err) {
		f.Forecast(forecast.File.CannotRead(at, fmt.Sprintf("list the snippets of storage %q on node %s", storage, c.Node), err))
	}
	return err == nil && guestcheck.LacksSnippet(ctx, c, f, snippets, volid)
}

// checkInterfaces rejects an interface of cloud-init or of a seed for a network device that the VM neither has nor gets, or
// for one that the plan removes and the data needs.
func checkInterfaces(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	var first string
	if slots := guestnet.SortedSlots(c.State.Addresses()); len(slots) > 0 {
		first = slots[0]
	}
	for _, name := range []string{vmsettings.CloudInitGroup.Name, "seed"} {
		if name == "seed" && !settings.IsUnknown(c.Plan.Seed()["volume_id"]) {
			continue // Its image stays as it is.
		}
		for slot := range settings.Entries(settings.Field(c.Config.Values[name], "interfaces")) {
			// PVE leaves the address of another removed device unused, but a seed needs each device's MAC address.
			isNeeded := c.Device(slot) == "" || slot == first || name == "seed"
			if isNeeded && c.After().Wanted.Get(slot).Exists() == predict.No {
				f.AddAttributeError(settings.At(name).AtName("interfaces").AtMapKey(slot), "The VM has no network device "+slot,
					fmt.Sprintf("Configure network.%s, or remove %[1]s from %s.interfaces.", slot, name))
			}
		}
	}
}

package guestplan

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// tiedByLinkedClones returns why a template cannot leave its node, or "". PVE finds the linked clones of
// a VM's local volumes only in the migration's task, and those of a container's only when it fails to
// delete what it has copied.
func (d *Draft) tiedByLinkedClones(ctx context.Context) (refusal string, _ error) {
	if !d.Kind.IsTemplate(d.State) {
		return "", nil
	}
	clones, err := linkedClonesOf(ctx, d.Kind, d.Client, d.State.VMID(), func(storage string) bool {
		isShared, err := d.Client.View.SharesStorage(ctx, d.State.Node(), storage)
		return err == nil && !isShared
	})
	if len(clones) == 0 {
		return "", err
	}
	var names []string
	for _, clone := range clones {
		names = append(names, proxmox.NameGuest(d.Kind.Kind, clone.VMID, clone.Name, ""))
	}
	return "linked clones depend on its local volumes (" + strings.Join(names, ", ") + "), so move their volumes to another storage first", nil
}

// howToStay returns the edit that keeps a guest on its current node.
func (d *Draft) howToStay() string {
	if d.Kind.OnlyTemplates {
		return fmt.Sprintf("configure node = %q, or remove the node attribute", d.State.Node())
	}
	return fmt.Sprintf("configure node = %q, or add %[1]s to allowed_nodes", d.State.Node())
}

// withoutMigration returns the remedies for a migration that is not possible.
func (d *Draft) withoutMigration() string {
	remedy := "To leave the guest where it is, " + d.howToStay() + "."
	if d.Kind.IsTemplate(d.State) {
		remedy += " To build the template again on another node, which replaces or reinstalls its clones, set that node and another vmid."
	}
	return remedy
}

package clustercheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// lunClaim records that this run plans to use an iSCSI LUN. The field user names the disk or storage that will use it.
type lunClaim struct {
	lun         proxmox.LUN
	volid, user string
}

type lunClaims struct {
	mu  sync.Mutex
	all []lunClaim
}

// ClaimLUN records that a disk or storage is planned to use an iSCSI LUN. It adds an error if this run has already
// planned another disk or storage on the same LUN.
func ClaimLUN(ctx context.Context, client *proxmox.Client, volid, user string, at path.Path, diags *diag.Diagnostics) {
	claim, claims := lunClaim{client.View.LUN(ctx, volid), volid, user}, runfacts.Of[lunClaims](client.Facts)
	claims.mu.Lock()
	defer claims.mu.Unlock()
	i := slices.IndexFunc(claims.all, func(other lunClaim) bool { return other.lun.Is(claim.lun) })
	if i < 0 {
		claims.all = append(claims.all, claim)
	} else if first := claims.all[i]; first.user != user {
		diags.AddAttributeError(at, "Cannot use a LUN twice",
			fmt.Sprintf("%s is configured for %s and for %s, which would overwrite each other's data. Use a separate LUN for each.%s", volid, first.user, user, SameLUN(volid, first.volid)))
	}
}

// SameLUN returns a sentence for a message that explains that two volume IDs name the same LUN. It returns "" if the
// IDs are equal.
func SameLUN(volume, other string) string {
	if volume == other {
		return ""
	}
	return fmt.Sprintf(" %s and %s are the same disk.", volume, other)
}

// CheckLUN adds an error unless a VM on the node can use the iSCSI LUN. The provider's ignore_checks can turn the error
// into a warning. The API token needs Datastore.Allocate to see a LUN.
func CheckLUN(ctx context.Context, client *proxmox.Client, node, volid string, at path.Path, diags *diag.Diagnostics) {
	name := codec.Disk{Volume: volid}.Storage()
	if node == "" {
		return
	}
	storages, err := client.View.Storages(ctx, node)
	if err != nil {
		forecast.In(ctx).Report(diags, forecast.Storage.CannotRead(at, "list the storages of node "+node, err))
		return
	}
	if storage, usable := findUsableStorage(ctx, client, storages, node, name, "images", at, diags); !usable || storage.Awaits("images") {
		return
	}
	volumes, err := client.Storage.Content(ctx, node, name, "images")
	if err != nil {
		forecast.In(ctx).Report(diags, forecast.Storage.CannotRead(at, "list the LUNs of storage "+name, err))
		return
	}
	var luns []string
	for _, volume := range volumes {
		if codec.IsLUN(volume.VolID) {
			luns = append(luns, volume.VolID)
		}
	}
	if slices.Sort(luns); !slices.Contains(luns, volid) {
		forecast.In(ctx).Report(diags, forecast.Storage.Finds(at, fmt.Sprintf("There is no LUN %s on node %s", volid, node),
			"Create it on the iSCSI target, or choose one of the storage's LUNs: "+cmp.Or(strings.Join(luns, ", "), "none")+"."))
	}
}

// LUNUses returns the VMs that have a LUN attached, and warns of VMs that cannot be checked. risk describes what the
// planned change would do to a VM that uses the LUN.
func LUNUses(ctx context.Context, client *proxmox.Client, volid, risk string, at path.Path, diags *diag.Diagnostics) []proxmox.ForeignUse {
	WarnUnseenUsers(ctx, client, volid, risk, diags)
	uses, err := client.View.UsesOfLUN(ctx, volid)
	explain.AddAttributeError(diags, at, "check which VMs use "+volid, err)
	if nodes := client.View.NodesWithUnknownLUNUses(ctx); len(nodes) > 0 {
		diags.AddAttributeWarning(at, "Cannot check every VM that may use a LUN",
			fmt.Sprintf("VMs on %s cannot be read, as when a node is offline. If one of them has %s attached, %s. "+
				"Plan again when they can be read, or run `grep -rF %s /etc/pve/nodes` on any node.", strings.Join(nodes, ", "), volid, risk, client.View.LUN(ctx, volid).SearchText()))
	}
	return uses
}

// UseOfVolume returns the privileges that are needed to attach another guest's volume to a VM. A token with
// Datastore.Allocate on the volume's storage needs only the privileges on the VM that gets the volume.
func UseOfVolume(ctx context.Context, client *proxmox.Client, volid string) tfbase.Use {
	storage, _, _ := codec.SplitVolID(volid)
	granted, err := client.View.Permissions(ctx)
	spared := err == nil && granted.Holds("/storage/"+storage, "Datastore.Allocate")
	return tfbase.Use{
		Capability: "volume.attach", Action: "attach " + volid,
		Scope: privileges.Scope{"images": {storage}, "source": {strconv.Itoa(codec.VolumeOwner(volid))}},
		Skip:  func(need privileges.Need) bool { return spared && need.Object() != "vmid" },
	}
}

// WarnUnseenUsers warns if a guest that the token cannot see may use a volume. risk is what the
// planned change would do to such a guest.
func WarnUnseenUsers(ctx context.Context, client *proxmox.Client, volid, risk string, diags *diag.Diagnostics) {
	if granted, err := client.View.Permissions(ctx); err != nil || !granted.Below("/vms", "VM.Audit") {
		diags.AddWarning("The API token cannot see every guest that may use a volume",
			"If a guest that the token cannot see has "+volid+" attached, "+risk+". Check that in Proxmox VE, or grant VM.Audit on /vms so that the provider can.")
	}
}

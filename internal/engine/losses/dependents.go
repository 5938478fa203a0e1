package losses

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// dependent is something that PVE deletes with a guest, and that a resource of its own may manage.
type dependent struct {
	// text describes the dependent in a warning.
	text string
	// resource identifies the Terraform resource that may manage the dependent. It is used to look up whether this run
	// plans to destroy that resource.
	resource run.ResourceID
}

// warnOfDependents warns of the snapshots, firewall, ACL entries and other objects that are lost with the guest. It
// omits an object if this run has already planned to destroy the object's own Terraform resource.
func (l Loss) warnOfDependents(ctx context.Context, condition string, diags *diag.Diagnostics) {
	who := l.Who()
	snapshots, unread := l.snapshots(ctx)
	if lost := l.lost(snapshots); len(lost) > 0 {
		diags.AddWarning(who+" has snapshots, which are deleted with it", who+": "+strings.Join(lost, ", ")+condition)
	}
	var nouns, lines []string
	for _, each := range []struct {
		noun string
		find func(context.Context) ([]dependent, error)
	}{{"its firewall", l.firewall}, {"its ACL entries", l.aclEntries}, {"its place in HA rules", l.haRules}, {"its place in backup jobs", l.backupJobs}} {
		found, err := each.find(ctx)
		if !apierrors.IsPermission(err) {
			unread = errors.Join(unread, err)
		}
		if lost := l.lost(found); len(lost) > 0 {
			nouns, lines = append(nouns, each.noun), append(lines, lost...)
		}
	}
	if len(lines) > 0 {
		lost := strings.Join(nouns, " and ")
		summary, consequence := "A destroyed guest loses "+lost, "Proxmox VE deletes these with %s. Ignore those that this plan also changes or destroys."
		if l.Replaced {
			summary = mayLose + lost + ", unless this plan restores that"
			consequence = "These belong to %s. The resources that the plan shows as updated or replaced restore what they configure. Set the rest up again afterwards."
		}
		diags.AddWarning(summary, fmt.Sprintf(consequence, who)+"\n"+Bullets(lines)+condition)
	}
	explain.AddWarningAs(diags, "Cannot list everything that is deleted with the guest", "list everything that is deleted with "+who, unread)
}

const mayLose = "A replaced guest may lose "

// lost returns the descriptions of the dependents, except those whose Terraform resource this run has already planned
// to destroy. If the guest is replaced, the resources that depend on it are planned later, or not at all under -target,
// so their objects are always included.
func (l Loss) lost(dependents []dependent) (texts []string) {
	for _, each := range dependents {
		if !l.Data.Run().IsDestroyed(each.resource) {
			texts = append(texts, each.text)
		}
	}
	return texts
}

func newDependent(resourceType, id, text string) dependent {
	return dependent{text, run.ResourceID{Type: resourceType, ID: id}}
}

// snapshots returns the guest's snapshots. It makes no API call if the guest's configuration has no parent snapshot.
func (l Loss) snapshots(ctx context.Context) (found []dependent, err error) {
	if l.Config.Get("parent") == "" {
		return nil, nil
	}
	snapshots, err := l.Data.Client.View.Snapshots(ctx, proxmox.GuestOf(l.Config))
	for _, name := range proxmox.SnapshotNames(snapshots) {
		found = append(found, newDependent("snapshot", strconv.Itoa(l.Guest.VMID)+"/"+name, name))
	}
	return found, err
}

// firewall returns the rules and the options of the guest's firewall. Reading them takes two API calls, so a plain
// destroy skips it unless a network device has the firewall enabled. A restore of the guest's own backup skips it too,
// because the backup contains the firewall.
func (l Loss) firewall(ctx context.Context) (found []dependent, _ error) {
	scope := proxmox.FirewallScope{Kind: proxmox.FirewallVM, VMID: l.Guest.VMID, Node: l.Guest.Node}
	if l.Guest.Kind == guestconfig.KindContainer {
		scope.Kind = proxmox.FirewallContainer
	}
	if l.RestoresOwnBackup {
		return nil, nil
	}
	destroysUnfilteredGuest := !l.Replaced && len(l.Config.UnfilteredNICs()) == len(l.Config.NICs())
	if destroysUnfilteredGuest {
		return nil, nil
	}
	add := func(part, content string) {
		found = append(found, newDependent(part, scope.String(), "firewall "+scope.String()+" ("+content+")"))
	}
	if !l.Data.Run().IsDestroyed(run.ResourceID{Type: "firewall rules", ID: scope.String()}) {
		list, err := l.Data.Client.Firewall.Rules(ctx, scope)
		if err != nil {
			return nil, err
		}
		if len(list.Rules) > 0 {
			add("firewall rules", "rules: "+strconv.Itoa(len(list.Rules)))
		}
	}
	if !l.Data.Run().IsDestroyed(run.ResourceID{Type: "firewall", ID: scope.String()}) {
		options, err := l.Data.Client.Firewall.Options(ctx, scope)
		if err != nil {
			return found, err
		}
		var values []string
		for _, key := range slices.Sorted(maps.Keys(options.Values)) {
			values = append(values, key+"="+options.Values[key])
		}
		if len(values) > 0 {
			add("firewall", "options: "+strings.Join(values, ", "))
		}
	}
	return found, nil
}

// aclEntries returns the ACL entries on the guest's path that the token can see.
func (l Loss) aclEntries(ctx context.Context) (found []dependent, err error) {
	lines, err := l.Data.Client.View.List(ctx, "/access/acl", nil, nil)
	path := "/vms/" + strconv.Itoa(l.Guest.VMID)
	for _, line := range lines {
		if line["path"] != path {
			continue
		}
		principal := settings.Latin1.Decode(line["ugid"])
		if line["type"] == "group" {
			principal = "@" + principal
		}
		id := principal + ":" + line["roleid"] + ":" + path
		found = append(found, newDependent("acl", id, "ACL entry "+id))
	}
	return found, err
}

// firstWithHARules is the first major version of PVE with HA rules.
const firstWithHARules = 9

// haRules returns the HA rules from which PVE removes the guest when it leaves HA.
func (l Loss) haRules(ctx context.Context) (found []dependent, _ error) {
	client := l.Data.Client
	if listed, _, err := client.View.Guest(ctx, l.Guest.VMID); err != nil || listed.HAState == "" {
		return nil, err
	}
	if version, err := client.Cluster.Version(ctx); err != nil || version.Major < firstWithHARules {
		return nil, err
	}
	rules, err := client.View.List(ctx, "/cluster/ha/rules", nil, nil)
	sid := proxmox.HASID(l.Guest.Kind, l.Guest.VMID)
	for _, rule := range rules {
		if members := strings.Split(rule["resources"], ","); slices.Contains(members, sid) && l.mattersIfRemovedFrom(members) {
			found = append(found, newDependent("ha_rule", rule["rule"], "HA rule "+rule["rule"]+removalEffect(members)))
		}
	}
	return found, err
}

// backupJobs returns the backup jobs that name the guest by its VMID, and are affected by its destroy. PVE removes the
// VMID from the jobs if the guest is destroyed with purge. The jobs also do not cover a replacement guest that has
// another VMID.
func (l Loss) backupJobs(ctx context.Context) (found []dependent, err error) {
	getsNewVMID := l.Replaced && !l.KeepsID
	if !l.Guest.Purge && !getsNewVMID {
		return nil, nil
	}
	jobs, err := l.Data.Client.View.List(ctx, "/cluster/backup", nil, nil)
	id := strconv.Itoa(l.Guest.VMID)
	for _, job := range jobs {
		add := func(effect string) {
			found = append(found, newDependent("backup_job", job["id"], "backup job "+job["id"]+effect))
		}
		switch members := strings.Split(job["vmid"], ","); {
		case !l.mattersIfRemovedFrom(members):
		case slices.Contains(members, id) && l.Guest.Purge:
			add(removalEffect(members))
		case slices.Contains(members, id):
			add(" (stays, but does not back up the new guest if its VMID differs)")
		case slices.Contains(strings.Split(job["exclude"], ","), id) && l.Replaced:
			add(" (stays, but its exclusion might not apply to the new guest)")
		}
	}
	return found, err
}

// mattersIfRemovedFrom reports whether a warning is needed when the guest is removed from an HA rule or backup job with
// the given members. It is needed if the guest is replaced, because the new guest would lack the rule or job. It is
// also needed if the guest is the only member, because PVE then deletes the rule or job.
func (l Loss) mattersIfRemovedFrom(members []string) bool { return l.Replaced || len(members) == 1 }

// removalEffect describes what happens to a rule or job with these members when one of them is removed.
func removalEffect(members []string) string {
	if len(members) == 1 {
		return " (deleted: this is its only guest)"
	}
	return " (stays, without this guest)"
}

package losses

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// dependent is something that PVE deletes with a guest, and that a resource of its own may manage.
type dependent struct {
	// text describes it in a warning.
	text string
	// resource is what the plan of its destroy announces.
	resource tfbase.ResourceID
	// The resource's block has the type blockType, names the guest in the argument reference, and has
	// the arguments of [tfbase.Files].
	blockType, reference string
	arguments            map[string]string
}

// warnOfDependents warns of the dependents that the plan neither destroys nor restores.
func (l Loss) warnOfDependents(ctx context.Context, condition string, diags *diag.Diagnostics) {
	who := l.Who()
	snapshots, unread := l.snapshots(ctx)
	if lost := l.lost(ctx, snapshots); len(lost) > 0 {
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
		if lost := l.lost(ctx, found); len(lost) > 0 {
			nouns, lines = append(nouns, each.noun), append(lines, lost...)
		}
	}
	if len(lines) > 0 {
		summary, detail := "A destroyed guest loses ", who+":\n"+Bullets(lines)
		if l.Replaced {
			summary, detail = "A replaced guest may lose ", detail+"\n\n"+restoreRemedy
		}
		summary += strings.Join(nouns, " and ")
		diags.AddWarning(summary, detail+condition)
	}
	explain.AddWarningAs(diags, "Cannot list everything that is deleted with the guest", "list everything that is deleted with "+who, unread)
}

const restoreRemedy = "Import the items as resources that refer to the guest's vmid, or set them up again afterwards. The apply restores those whose resources the plan shows as updated or replaced."

// lost describes the dependents that no resource of the plan sees to. A resource that refers to the guest
// is destroyed with it, or follows its replacement. The CLI may plan that only after the guest, so the
// configuration's files have to show it.
func (l Loss) lost(ctx context.Context, dependents []dependent) (texts []string) {
	guestType := "proxmox_vm"
	if l.Guest.Kind == guestconfig.KindContainer {
		guestType = "proxmox_container"
	} else if l.Data.ForTemplates {
		guestType = "proxmox_template"
	}
	dependents = slices.DeleteFunc(dependents, func(d dependent) bool {
		return l.Data.IsDestroyed(d.resource.Type, d.resource.ID) || l.Data.Files().HasDependent(guestType, l.Guest.Name, d.blockType, d.reference, d.arguments)
	})
	for _, each := range tfbase.Staying(ctx, l.Data, dependents, func(d dependent) []tfbase.ResourceID { return []tfbase.ResourceID{d.resource} }) {
		texts = append(texts, each.text)
	}
	return texts
}

// named returns a dependent whose resource is identified by one argument.
func named(resourceType, argument, id, reference, text string) dependent {
	return dependent{text, tfbase.ResourceID{Type: resourceType, ID: id}, "proxmox_" + resourceType, reference, map[string]string{argument: id}}
}

// snapshots makes no API call if the guest's configuration has no parent snapshot.
func (l Loss) snapshots(ctx context.Context) (found []dependent, err error) {
	if l.Config.Get("parent") == "" {
		return nil, nil
	}
	snapshots, err := l.Data.Client.Guests(l.Guest.Kind).Snapshots(ctx, l.Guest.Node, l.Guest.VMID)
	for _, name := range proxmox.SnapshotNames(snapshots) {
		snapshot := named("snapshot", "name", name, "vmid", name)
		snapshot.resource.ID = strconv.Itoa(l.Guest.VMID) + "/" + name
		found = append(found, snapshot)
	}
	return found, err
}

// firewall returns the rules and the options of the guest's firewall. That takes two API calls, so a plain
// destroy skips it unless a network device has the firewall enabled. A backup contains its guest's firewall.
func (l Loss) firewall(ctx context.Context) (found []dependent, _ error) {
	scope := proxmox.FirewallScope{Kind: proxmox.FirewallVM, VMID: l.Guest.VMID, Node: l.Guest.Node}
	if l.Guest.Kind == guestconfig.KindContainer {
		scope.Kind = proxmox.FirewallContainer
	}
	if l.Recovers || !l.Replaced && len(l.Config.UnfilteredNICs()) == len(l.Config.NICs()) {
		return nil, nil
	}
	add := func(part, content string, arguments map[string]string) {
		text := "firewall " + scope.String() + " (" + content + ")"
		found = append(found, dependent{text, tfbase.ResourceID{Type: part, ID: scope.String()}, "proxmox_firewall", "scope", arguments})
	}
	if !l.Data.IsDestroyed("firewall rules", scope.String()) {
		list, err := l.Data.Client.Firewall.Rules(ctx, scope)
		if err != nil {
			return nil, err
		}
		if len(list.Rules) > 0 {
			add("firewall rules", "rules: "+strconv.Itoa(len(list.Rules)), map[string]string{"rules": "*", "tag": ""})
		}
	}
	if !l.Data.IsDestroyed("firewall", scope.String()) {
		options, err := l.Data.Client.Firewall.Options(ctx, scope)
		if err != nil {
			return found, err
		}
		var values []string
		for _, key := range slices.Sorted(maps.Keys(options.Values)) {
			values = append(values, key+": "+options.Values[key])
		}
		if len(values) > 0 {
			add("firewall", strings.Join(values, ", "), map[string]string{"options": "*"})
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
		entry := named("acl", "path", id, "path", "ACL entry "+id)
		entry.arguments = map[string]string{"principal": principal, "role": line["roleid"]}
		found = append(found, entry)
	}
	return found, err
}

// firstWithHARules is the first major version of PVE with HA rules.
const firstWithHARules = 9

// haRules returns the rules that lose the guest when it leaves HA.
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
		if members := strings.Split(rule["resources"], ","); slices.Contains(members, sid) {
			found = append(found, named("ha_rule", "name", rule["rule"], "guests", "HA rule "+rule["rule"]+removalEffect(members)))
		}
	}
	return found, err
}

// backupJobs returns the jobs that list the guest's VMID. A purge removes the guest from them,
// and they do not cover a new guest with another VMID.
func (l Loss) backupJobs(ctx context.Context) (found []dependent, err error) {
	getsNewVMID := l.Replaced && !l.KeepsID
	if !l.Guest.Purge && !getsNewVMID {
		return nil, nil
	}
	jobs, err := l.Data.Client.View.List(ctx, "/cluster/backup", nil, nil)
	id := strconv.Itoa(l.Guest.VMID)
	for _, job := range jobs {
		add := func(reference, effect string) {
			found = append(found, named("backup_job", "id", job["id"], reference, "backup job "+job["id"]+effect))
		}
		switch members := strings.Split(job["vmid"], ","); {
		case slices.Contains(members, id) && l.Guest.Purge:
			add("guests", removalEffect(members))
		case slices.Contains(members, id):
			add("guests", " (stays, but does not back up the new guest if its VMID differs)")
		case slices.Contains(strings.Split(job["exclude"], ","), id) && l.Replaced:
			add("exclude", " (stays, but its exclusion might not apply to the new guest)")
		}
	}
	return found, err
}

// removalEffect describes what happens to a rule or job with these members when one of them is removed.
func removalEffect(members []string) string {
	if len(members) == 1 {
		return " (deleted: this is its only guest)"
	}
	return " (stays, without this guest)"
}

package connection

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// recordCapability records which privileges are missing, or that the token has none at all.
func (a *assessment) recordCapability(name string, found privilegeModel) {
	switch {
	case len(found.Missing) == 0 && len(found.Inferred) == 0:
		a.met("capability", name)
	case len(found.Missing) == 0:
		a.add("capability", name, met, "held on some objects: %s", strings.Join(found.Inferred, ", "))
	case a.granted.Empty():
		a.add("capability", name, unmet, "the token has no privileges. %s", explain.PrivilegeSeparationHint)
	default:
		a.add("capability", name, unmet, "missing: %s", strings.Join(found.Missing, ", "))
	}
}

// examineStorages checks each declared storage on every online node.
func (a *assessment) examineStorages(ctx context.Context) {
	for _, name := range slices.Sorted(maps.Keys(a.storages)) {
		verdict := newVerdict()
		for _, node := range a.online {
			list, err := a.client.View.Storages(ctx, node)
			if err != nil {
				verdict.unknown(node, whyUnlisted("storages", err))
				continue
			}
			a.checkStorage(ctx, verdict, node, list, a.storages[name])
		}
		verdict.conclude(a, "storage", name)
	}
}

// whyUnlisted explains a failed read of a node's list. Network errors get one text, because their
// details vary from run to run and the reason is stored in the state.
func whyUnlisted(what string, err error) string {
	if apierrors.IsPermission(err) {
		return "the token may not list the " + what
	}
	if apierrors.IsUnavailable(err) {
		return "does not respond"
	}
	return fmt.Sprintf("listing the %s failed: %v", what, err)
}

func (a *assessment) checkStorage(ctx context.Context, v *verdict, node string, list proxmox.NodeStorages, class storageClass) {
	s, listed := list.Lookup(class.Storage)
	if !listed {
		if a.seesStorage(class.Storage) {
			v.unmet(node, fmt.Sprintf("there is no storage %q", class.Storage))
		} else {
			v.unknown(node, fmt.Sprintf("storage %q does not exist, or the token cannot see it: checking requires Datastore.Audit on /storage/%s", class.Storage, class.Storage))
		}
		return
	}
	switch {
	case !bool(s.Enabled):
		v.unmet(node, fmt.Sprintf("storage %q is %s", class.Storage, clustercheck.WhyNotEnabled(ctx, a.client, class.Storage)))
	case !bool(s.Active):
		v.unmet(node, fmt.Sprintf("storage %q is not active", class.Storage))
	default:
		for _, content := range class.Content {
			if !s.Allows(content) {
				v.unmet(node, fmt.Sprintf("storage %q does not allow %s, only %s", class.Storage, content, strings.Join(s.Content, ", ")))
			}
		}
	}
}

func (a *assessment) seesStorage(storage string) bool {
	return a.holdsAny("/storage/"+storage, "Datastore.Audit", "Datastore.AllocateSpace")
}

// holdsAny reports whether the token has any of the privileges on a path.
func (a *assessment) holdsAny(path string, names ...string) bool {
	return slices.ContainsFunc(names, func(privilege string) bool {
		proof, _ := privileges.CheckNeeds(a.granted, []privileges.Need{{Path: path, Privilege: privilege}}, nil, a.version)
		return proof == privileges.Proven
	})
}

// examineNetworks checks each declared bridge on every online node.
func (a *assessment) examineNetworks(ctx context.Context) {
	for _, name := range slices.Sorted(maps.Keys(a.networks)) {
		bridge := a.networks[name].Bridge
		verdict := newVerdict()
		for _, node := range a.online {
			list, err := a.client.View.Bridges(ctx, node)
			if err != nil {
				verdict.unknown(node, whyUnlisted("bridges", err))
				continue
			}
			found, listed := list.Lookup(bridge)
			switch {
			case !listed && a.holdsAny("/sdn/zones/localnetwork/"+bridge, "SDN.Use", "SDN.Audit"):
				verdict.unmet(node, fmt.Sprintf("there is no bridge %q", bridge))
			case !listed:
				verdict.unknown(node, fmt.Sprintf("bridge %q does not exist, or the token cannot see it: checking requires SDN.Use on "+
					"/sdn/zones/localnetwork/%s", bridge, bridge))
			case found.Type == "vnet":
				a.vnets[bridge] = true
			case !found.IsUsable():
				verdict.unmet(node, fmt.Sprintf("bridge %q is not active", bridge))
			}
		}
		verdict.conclude(a, "network", name)
	}
}

// examineTemplates checks that each declared VMID is a template.
func (a *assessment) examineTemplates(ctx context.Context) {
	if len(a.templates) == 0 {
		return
	}
	guests, err := a.client.Cluster.Resources(ctx, "vm")
	if err != nil {
		explain.AddError(a.diags, "list the cluster's guests", err)
		return
	}
	for _, vmid := range a.templates {
		status, reason := a.checkTemplate(ctx, vmid, guests)
		a.add("template", fmt.Sprint(vmid), status, "%s", reason)
	}
}

func (a *assessment) checkTemplate(ctx context.Context, vmid int, guests []proxmox.Resource) (status, reason string) {
	if a.vmidRange.Contains(vmid) {
		return unmet, fmt.Sprintf("it is inside the vmid_range %s, where the provider creates and destroys guests", a.vmidRange)
	}
	i := slices.IndexFunc(guests, func(g proxmox.Resource) bool { return g.VMID == vmid })
	if i < 0 {
		free, err := a.client.Cluster.VMIDFree(ctx, vmid)
		switch {
		case err != nil:
			return unknown, err.Error()
		case free:
			return unmet, "there is no such guest"
		default:
			return unknown, fmt.Sprintf("the token cannot see it: checking requires VM.Audit on /vms/%d", vmid)
		}
	}
	var err error
	guest, isKnown := guests[i].Reported()
	if !isKnown || !guest.Template {
		guest, err = a.client.View.Current(ctx, guests[i])
	}
	switch {
	case err != nil:
		return unknown, guests[i].Node + ": " + whyUnlisted("guests", err)
	case guest.Type != string(guestconfig.KindVM):
		return unmet, fmt.Sprintf("%q is a container", guest.Name)
	case !guest.Template:
		return unmet, fmt.Sprintf("%q is a VM, not a template: convert it with `qm template %d`", guest.Name, vmid)
	}
	return met, ""
}

// verdict collects the problems of one class: for each reason, the affected nodes.
type verdict struct{ failures, unknowns map[string][]string }

func newVerdict() *verdict {
	return &verdict{failures: map[string][]string{}, unknowns: map[string][]string{}}
}

func (v *verdict) unmet(node, reason string) { v.failures[reason] = append(v.failures[reason], node) }

func (v *verdict) unknown(node, reason string) { v.unknowns[reason] = append(v.unknowns[reason], node) }

// conclude records the class's condition.
func (v *verdict) conclude(a *assessment, kind, name string) {
	switch {
	case len(v.failures) > 0:
		a.add(kind, name, unmet, "%s", byNode(v.failures))
	case len(v.unknowns) > 0:
		a.add(kind, name, unknown, "%s", byNode(v.unknowns))
	default:
		a.met(kind, name)
	}
}

// byNode formats each reason with its nodes.
func byNode(reasons map[string][]string) string {
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(reasons)) {
		parts = append(parts, strings.Join(reasons[reason], ", ")+": "+reason)
	}
	return strings.Join(parts, "; ")
}

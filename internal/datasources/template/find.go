package template

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// criteria contains the search criteria. Zero values match everything.
type criteria struct {
	vmid int
	name string
	tags []string
	node string
	// mostRecent selects the newest of several matches.
	mostRecent bool
}

func (w criteria) String() string {
	text := "template"
	if w.vmid != 0 {
		text += fmt.Sprintf(" %d", w.vmid)
	}
	if w.name != "" {
		text += fmt.Sprintf(" %q", w.name)
	}
	if len(w.tags) > 0 {
		text += " with the tags " + strings.Join(w.tags, ", ")
	}
	if w.node != "" {
		text += fmt.Sprintf(" on node %q", w.node)
	}
	return text
}

// matches reports whether a guest has the requested name, or else is a template.
func (w criteria) matches(guest proxmox.KnownGuest) bool {
	isAnyTemplate := w.name == "" && guest.Template
	return guest.Name == w.name || isAnyTemplate
}

// mayMatch checks only the fields that are never stale in the cluster's list.
func (w criteria) mayMatch(guest proxmox.Resource) bool {
	isOnNode := w.node == "" || guest.Node == w.node
	return guest.Type == string(guestconfig.KindVM) && isOnNode && w.tagged(guest.Tags)
}

// tagged reports whether a guest has all requested tags, ignoring case.
func (w criteria) tagged(list string) bool {
	has := tags(strings.ToLower(list))
	return !slices.ContainsFunc(w.tags, func(tag string) bool { return !slices.Contains(has, strings.ToLower(tag)) })
}

// notFoundError explains why no single template was found.
type notFoundError struct {
	why string
	// ambiguous is set if several were found.
	ambiguous bool
}

func (e *notFoundError) Error() string { return e.why }

// silentError reports that a node which does not respond may have the template.
type silentError struct {
	guest proxmox.Resource
	err   error
}

func (e *silentError) Error() string {
	return fmt.Sprintf("Node %s does not respond, and its VM %d may be that template.", e.guest.Node, e.guest.VMID)
}

// candidates returns the guests that match according to the lists, and those of which that is unknown.
func (w criteria) candidates(ctx context.Context, client *proxmox.Client) (guests []proxmox.Resource, unknown []*proxmox.SilentGuestError, err error) {
	if w.vmid != 0 {
		guest, isListed, err := client.View.Guest(ctx, w.vmid)
		if !isListed {
			return nil, nil, err
		}
		return []proxmox.Resource{guest}, nil, err
	}
	known, unknown, err := client.View.Search(ctx, w.mayMatch)
	for _, guest := range known {
		if w.matches(guest) {
			guests = append(guests, guest.Resource)
		}
	}
	return guests, unknown, err
}

// find returns the one template that matches. The cluster's list is up to ten seconds old, so it
// only selects candidates; their configurations decide.
func find(ctx context.Context, client *proxmox.Client, w criteria) (*guestconfig.Config, error) {
	guests, unknown, err := w.candidates(ctx, client)
	if err != nil {
		return nil, err
	}
	var candidates, templates []*guestconfig.Config
	for _, guest := range guests {
		if err := w.check(guest); err != nil {
			return nil, err
		}
		config, err := client.View.VMConfig(ctx, guest.Node, guest.VMID)
		if client.HasVanished(ctx, guest.VMID, err) {
			continue
		}
		if apierrors.IsUnavailable(err) && ctx.Err() == nil {
			if w.vmid != 0 || guest.IsKnownTemplate() {
				return nil, &silentError{guest, err}
			}
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read VM %d: %w", guest.VMID, err)
		}
		candidates = append(candidates, config)
		if config.Template() {
			templates = append(templates, config)
		}
	}
	for _, each := range unknown {
		if w.mayPrefer(each.Guest, templates, client.VMIDRange()) {
			return nil, &silentError{each.Guest, each.Err}
		}
	}
	switch {
	case len(templates) == 1, len(templates) > 1 && w.mostRecent:
		return slices.MaxFunc(templates, byAge), nil
	case len(templates) > 1:
		return nil, &notFoundError{ambiguous: true, why: fmt.Sprintf("%d templates match: %s. Select one by vmid, or by node if they are on different nodes. To use the newest, set most_recent = true.",
			len(templates), listed(templates))}
	case len(candidates) > 0:
		return nil, &notFoundError{why: listed(candidates) + " is not a template. `qm template` converts a VM to a template; that cannot be undone."}
	default:
		return nil, w.explainNotFound(ctx, client)
	}
}

// mayPrefer reports whether an unknown guest could be the result in place of the templates that were found. Without
// most_recent, a second match is never a result. No VM can be cloned from a template in the range of the managed guests.
func (w criteria) mayPrefer(unknown proxmox.Resource, found []*guestconfig.Config, managed proxmox.VMIDRange) bool {
	if len(found) == 0 {
		return true
	}
	isRangeOfClones := !slices.ContainsFunc(found, func(template *guestconfig.Config) bool { return managed.Contains(template.VMID) })
	isClone := isRangeOfClones && managed.Contains(unknown.VMID)
	return w.mostRecent && !isClone
}

// byAge compares templates by creation time. A template converted from a clone has its source's
// time, so the higher VMID breaks ties.
func byAge(a, b *guestconfig.Config) int {
	return cmp.Or(cmp.Compare(a.CTime(), b.CTime()), cmp.Compare(a.VMID, b.VMID))
}

// check rejects a guest that has the requested VMID but is a container or on another node.
func (w criteria) check(guest proxmox.Resource) error {
	if guest.Type != string(guestconfig.KindVM) {
		return &notFoundError{why: fmt.Sprintf("%d is a container, not a VM.", guest.VMID)}
	}
	if w.node != "" && guest.Node != w.node {
		return &notFoundError{why: fmt.Sprintf("VM %d is on node %q.", guest.VMID, guest.Node)}
	}
	return nil
}

// explainNotFound returns an error that distinguishes a guest that does not exist from one that the token
// may not see, which lists silently omit.
func (w criteria) explainNotFound(ctx context.Context, client *proxmox.Client) error {
	if w.vmid == 0 {
		return &notFoundError{why: fmt.Sprintf("The API token sees no %s. Lists show only guests on which the token has VM.Audit.", w)}
	}
	free, err := client.Cluster.VMIDFree(ctx, w.vmid)
	if err != nil {
		return fmt.Errorf("cannot check whether the VMID is in use: %w", err)
	}
	if free {
		return &notFoundError{why: fmt.Sprintf("No guest in the cluster has the id %d.", w.vmid)}
	}
	return &notFoundError{why: fmt.Sprintf("A guest with the id %d exists, but the API token cannot see it. "+
		"The token needs VM.Audit (and for clones VM.Clone) on /vms/%d or on the guest's pool.", w.vmid, w.vmid)}
}

func listed(configs []*guestconfig.Config) string {
	var all []string
	for _, config := range configs {
		all = append(all, fmt.Sprintf("VM %d on node %q", config.VMID, config.Node))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

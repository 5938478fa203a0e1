package convert

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/lazyregexp"
)

// In bpg's firewall resources, vm_id also works for a container, because Proxmox VE keeps both kinds in one directory.

// withKindOfGuest returns a firewall's scope with "container" in place of a "vm" that names one. It also reports
// whether the kind is known.
func withKindOfGuest(res *resource, value expr.Expr) (_ expr.Expr, isKnown bool) {
	kinds := kindsOf(value)
	if !slices.Contains(kinds, "vm") || slices.Contains(kinds, "container") { // A module that has both arguments tells them apart.
		return value, true
	}
	for _, part := range append([]*resource{res}, res.parts...) {
		switch part.kindOfGuest() {
		case "vm":
			return value, true
		case "container":
			return ofContainer(value), true
		}
	}
	return value, false
}

// reportUnknownKind leaves a to-do in the converted firewall, which does not keep it with bpg/proxmox.
func (s scope) reportUnknownKind(res *resource) {
	if res.hasUnknownKind {
		s.report.manual(res.block.DefRange(), res.newAddress()+": vm_id may name a VM or a container. For a container, change vm to container in scope. A module that serves both needs a condition there", "")
	}
}

// ofContainer replaces the key "vm" in each choice of a scope.
func ofContainer(scope expr.Expr) expr.Expr {
	if condition, then, otherwise, chooses := scope.Branches(); chooses {
		return expr.If(condition, ofContainer(then), ofContainer(otherwise))
	}
	if slices.Contains(kindsOf(scope), "vm") {
		return expr.Expr(strings.Replace(string(scope), "vm", "container", 1))
	}
	return scope
}

// kindOfGuest returns "vm" or "container" for the guests that a part of a firewall names, or "" if that is not known.
func (r *resource) kindOfGuest() string {
	vmid := r.block.Body.Attributes["vm_id"]
	if vmid == nil || isNull(vmid.Expr) {
		return "container"
	}
	if r.servesBothKinds(vmid.Expr) {
		return "vm"
	}
	if kind := r.kindByOrigin(vmid.Expr); kind != "" {
		return kind
	}
	if guest := r.module.guestsByVMID()[r.vmidKey(vmid.Expr)]; guest != nil {
		return kindOfType(guest.block.Labels[0])
	}
	return r.kindByState()
}

// servesBothKinds reports whether a module has parts for the case that a VMID is a container's, each with a count or
// for_each. Its parts with vm_id are then those for a VM.
func (r *resource) servesBothKinds(vmid hclsyntax.Expression) bool {
	guest, _ := r.guestIn(vmid)
	namesOneGuest := guest != nil || len(vmid.Variables()) == 0
	if namesOneGuest || usesInstance(vmid) {
		return false
	}
	hasOptionalPart := false
	for _, part := range r.module.resources {
		container := part.block.Body.Attributes["container_id"]
		if container == nil || part.scopeText(container.Expr) != r.scopeText(vmid) {
			continue
		}
		if !part.repeats() {
			return false
		}
		hasOptionalPart = true
	}
	return hasOptionalPart
}

// kindByOrigin returns the kind of the guests that a VMID is read from. A variable counts as what it gets today.
func (r *resource) kindByOrigin(vmid hclsyntax.Expression) string {
	var kinds []string
	for _, origin := range r.module.frameOf(r.block.Body).origins(vmid, nil) {
		if !origin.Input && !origin.Value.IsNull() {
			kinds = append(kinds, kindOfType(origin.Block))
		}
	}
	return onlyKind(kinds)
}

// kindByState returns the kind of the guests in the state that have the stored VMIDs of a part.
func (r *resource) kindByState() string {
	var kinds []string
	for _, stored := range r.stored() {
		if vmid := stored.get("vm_id"); vmid != "" {
			kinds = append(kinds, r.module.state.kindOf(vmid))
		}
	}
	return onlyKind(kinds)
}

// kindOf returns the kind of the guests that have a VMID, or "". Those of several clusters may differ.
func (s *state) kindOf(vmid expr.Expr) string {
	if s.guestKinds == nil {
		s.guestKinds = map[expr.Expr][]string{}
		for _, each := range s.Resources {
			if each == nil || kindOfType(each.Type) == "" {
				continue
			}
			for _, guest := range each.Instances {
				id := cmp.Or(guest.Attributes.get("vm_id"), guest.Attributes.get("vmid"), guest.Attributes.get("id"))
				s.guestKinds[id] = append(s.guestKinds[id], kindOfType(each.Type))
			}
		}
	}
	return onlyKind(s.guestKinds[vmid])
}

var (
	vmTypes        = lazyregexp.New(`^proxmox_(.*_)?(vm|vm2|vm_qemu)$`)
	containerTypes = lazyregexp.New(`^proxmox_(.*_)?(containers?|lxc|lxc_guest)$`)
)

// kindOfType returns the kind of guest that a type of resource or data source describes, or "".
func kindOfType(name string) string {
	switch {
	case vmTypes.MatchString(name):
		return "vm"
	case containerTypes.MatchString(name):
		return "container"
	}
	return ""
}

// onlyKind returns the kind that all items have, or "".
func onlyKind(kinds []string) string {
	if len(kinds) == 0 || slices.Min(kinds) != slices.Max(kinds) {
		return ""
	}
	return kinds[0]
}

package privileges

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// Capability is a provider feature and the privileges that it needs.
type Capability struct {
	// Name is what users write, such as "vm.create".
	Name string
	// Doc describes it, as a sentence without the final period.
	Doc   string
	Needs []Need
}

// Need is one privilege on the objects of one path.
type Need struct {
	// Path is the PVE ACL path, with the object in braces, such as "/vms/{vmid}". See [Scope] for
	// the objects.
	Path string
	// Privilege is the name in PVE 9. Privilege8 is the name in PVE 8, if it differs.
	Privilege, Privilege8 string
	// Path8 is the path that PVE 8 checks, or "" if it is the same.
	Path8 string
	// SinceMinor is the first minor version of PVE 9 that differs from PVE 8.
	SinceMinor int
	// Alternative is an alternative privilege that PVE also accepts, or "".
	Alternative string
	// OnlyFor is the guest attribute that requires the privilege, or "" if it is always required.
	OnlyFor string
	// Why gives the privilege's purpose, as a verb phrase.
	Why string
}

// In returns the privilege's name in a PVE version.
func (n Need) In(v proxmox.Version) string {
	if n.Privilege8 != "" && !v.AtLeast(9, n.SinceMinor) {
		return n.Privilege8
	}
	return n.Privilege
}

// For returns the need with the privilege and path of a PVE version.
func (n Need) For(v proxmox.Version) Need {
	n.Privilege, n.Privilege8 = n.In(v), ""
	if n.Path8 != "" && !v.AtLeast(9, n.SinceMinor) {
		n.Path = n.Path8
	}
	return n
}

// In8 returns a Markdown note on what PVE 8 requires instead, or "" if it is the same.
func (n Need) In8() string {
	switch {
	case n.Privilege8 == "":
		return ""
	case n.SinceMinor > 0:
		return fmt.Sprintf(" (before 9.%d: `%s` on `%s`)", n.SinceMinor, n.Privilege8, cmp.Or(n.Path8, n.Path))
	case n.Path8 == "":
		return " (8: `" + n.Privilege8 + "`)"
	}
	return " (8: `" + n.Privilege8 + "` on `" + n.Path8 + "`)"
}

// Object returns the word in the path's braces, or "" if there are none.
func (n Need) Object() string {
	_, rest, _ := strings.Cut(n.Path, "{")
	object, _, _ := strings.Cut(rest, "}")
	return object
}

// Capabilities lists all capabilities, in documentation order.
func Capabilities() []Capability { return all }

var all = slices.Concat(capabilities, volumes, objects)

// CapabilityNames lists the names of all capabilities.
func CapabilityNames() []string {
	names := make([]string, len(all))
	for i, c := range all {
		names[i] = c.Name
	}
	return names
}

// CapabilityOf finds a capability by name.
func CapabilityOf(name string) (Capability, bool) {
	i := slices.IndexFunc(all, func(c Capability) bool { return c.Name == name })
	if i < 0 {
		return Capability{}, false
	}
	return all[i], true
}

// maxCapabilitiesPerPurpose is the maximum number of capabilities listed for a purpose.
const maxCapabilitiesPerPurpose = 3

// Purposes returns what a privilege on a path is for, with the first few capabilities of each
// purpose: "clone the template (vm.create)". path comes from a PVE permission error.
func Purposes(path, privilege string) []string {
	var found []string
	names := map[string][]string{}
	for _, c := range all {
		for _, n := range c.Needs {
			isNeededInPVE9 := n.Privilege == privilege && matches(n.Path, path)
			isNeededInPVE8 := n.Privilege8 == privilege && matches(cmp.Or(n.Path8, n.Path), path)
			isNeeded := isNeededInPVE9 || isNeededInPVE8
			if !isNeeded || slices.Contains(names[n.Why], c.Name) {
				continue
			}
			if names[n.Why] == nil {
				found = append(found, n.Why)
			}
			names[n.Why] = append(names[n.Why], c.Name)
		}
	}
	for i, why := range found {
		named := names[why]
		if more := len(named) - maxCapabilitiesPerPurpose; more > 0 {
			named = append(named[:maxCapabilitiesPerPurpose], fmt.Sprintf("%d more", more))
		}
		found[i] = why + " (" + strings.Join(named, ", ") + ")"
	}
	return found
}

// matches reports whether a path matches a pattern or lies below it: PVE checks a VLAN below its
// bridge, and a nested pool below its parent. A privilege on a guest may also be checked on its
// pool, and a VNet is a bridge in another zone.
func matches(pattern, path string) bool {
	isPoolOfGuest := pattern == guestPath && strings.HasPrefix(path, "/pool/")
	isVNet := pattern == bridgePath && strings.HasPrefix(path, "/sdn/zones/")
	if isPoolOfGuest || isVNet {
		return true
	}
	before, _, open := strings.Cut(pattern, "{")
	if !open {
		// The privilege to create objects of a kind also covers each of them.
		isCovered := pattern != rootPath && pattern != guestsPath && strings.HasPrefix(path, pattern+"/")
		return pattern == path || isCovered
	}
	return strings.HasPrefix(path, before) && (before == "/" || len(path) > len(before))
}

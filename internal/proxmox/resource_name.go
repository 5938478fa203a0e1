package proxmox

import "terraform-provider-proxmox/internal/proxmox/guestconfig"

// KnownGuest is a listed guest whose name and template flag are known.
type KnownGuest struct {
	Resource
	Name     string
	Template bool
}

// knownAs completes an entry with what the guest's node says.
func (r Resource) knownAs(name string, isTemplate bool) KnownGuest {
	r.name, r.template = name, isTemplate
	return KnownGuest{Resource: r, Name: name, Template: isTemplate}
}

// Reported returns a guest with the name and template flag that its node last reported. The cluster's list lacks
// them for a new guest, and five minutes after the node's last broadcast. [View.Current] asks the node.
func (r Resource) Reported() (_ KnownGuest, isKnown bool) {
	return r.knownAs(r.name, r.template), r.name != ""
}

// MayBeNamed reports whether a guest is listed with the name, or its name is unknown.
func (r Resource) MayBeNamed(name string) bool { return r.name == "" || r.name == name }

// IsKnownAs reports whether a guest is listed with the name. False is no proof of another name.
func (r Resource) IsKnownAs(name string) bool { return r.name != "" && r.name == name }

// IsKnownTemplate reports whether a guest is listed as a template. False is no proof that it is none.
func (r Resource) IsKnownTemplate() bool { return r.template }

// Describe returns a guest's kind, VMID, name if known, and node, for a message.
func (r Resource) Describe() string {
	return NameGuest(guestconfig.Kind(r.Type), r.VMID, r.name, r.Node)
}

// DescribeWithoutNode is [Resource.Describe] for a message that names the node already.
func (r Resource) DescribeWithoutNode() string {
	return NameGuest(guestconfig.Kind(r.Type), r.VMID, r.name, "")
}

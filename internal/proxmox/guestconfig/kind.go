package guestconfig

// Kind is the kind of a guest, as PVE's paths name it.
type Kind string

// The kinds of guests.
const (
	KindVM        Kind = "qemu"
	KindContainer Kind = "lxc"
)

// String is the kind in a sentence: VM, container.
func (k Kind) String() string {
	if k == KindContainer {
		return "container"
	}
	return "VM"
}

// Tool is PVE's command for guests of the kind.
func (k Kind) Tool() string {
	if k == KindContainer {
		return "pct"
	}
	return "qm"
}

package guestconfig

// Kind is the kind of a guest, as named in PVE's API paths.
type Kind string

// The kinds of guests.
const (
	KindVM        Kind = "qemu"
	KindContainer Kind = "lxc"
)

// String returns the kind's name for messages: "VM" or "container".
func (k Kind) String() string {
	if k == KindContainer {
		return "container"
	}
	return "VM"
}

// Tool returns PVE's command-line tool for the kind.
func (k Kind) Tool() string {
	if k == KindContainer {
		return "pct"
	}
	return "qm"
}

package inuse

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// The kinds of devices that refer to an object. All but the last two are the prefix of their PVE keys.
const (
	Network   = "net"
	USB       = "usb"
	PCI       = "hostpci"
	Directory = "virtiofs"
	CPU       = "cpu"
	// Pool is no device, but the guest's membership.
	Pool = "pool"
	// Drive is any slot with a volume, and refers to the volume's ID.
	Drive = "drive"
	// Snippets is a setting that names snippets, and refers to its whole value.
	Snippets = "snippets"
)

// properties has the property by which a kind of device refers to an object.
var properties = map[string]settings.Prop{
	Network: {Name: "bridge"}, USB: {Name: "mapping"}, PCI: {Name: "mapping"}, Directory: {Name: "dirid", Bare: true}, CPU: {Name: "cputype", Bare: true},
}

// referenceIn returns what the value of a PVE key refers to. Its name is "" if there is nothing, or if that is not known.
func referenceIn(key string, value predict.Value) (_ run.Reference, isKnown bool) {
	if guestconfig.IsDrive(key) || guestconfig.UnusedSlots.Has(key) {
		// The ID of a new image is unknown until its upload, and is not that of a deleted one.
		return run.Reference{Device: Drive, Name: value.Volume()}, true
	}
	if key == "cicustom" || key == "hookscript" {
		return run.Reference{Device: Snippets, Name: value.Text}, true
	}
	device := strings.TrimRight(key, "0123456789")
	property, refers := properties[device]
	if !refers || !value.Knows(property.Name) {
		return run.Reference{}, !refers
	}
	name, _ := property.Get(value.Text)
	return run.Reference{Device: device, Name: name}, true
}

// referencesOf returns what a guest refers to, now or after its next start.
func referencesOf(config *guestconfig.Config) (all []run.Reference) {
	for _, values := range []map[string]string{config.Current, config.Pending} {
		for key, text := range values {
			if reference, _ := referenceIn(key, predict.Value{Text: text}); reference.Name != "" {
				all = append(all, reference)
			}
		}
	}
	return all
}

// OutlookOf returns what an update does to the references of a guest.
func OutlookOf(before, after predict.Guest) run.Outlook {
	kept, undecided := map[run.Reference]bool{}, map[run.Reference]bool{}
	for key, value := range after.Wanted.All() {
		reference, _ := referenceIn(key, value)
		kept[reference] = true
	}
	for key, value := range after.Current.All() {
		if reference, _ := referenceIn(key, value); !value.IsCDROM() { // A drive whose removal is pending can do without its medium.
			kept[reference] = true
		}
	}
	var outlook run.Outlook
	for _, values := range []predict.Values{before.Current, before.Wanted} {
		for key, value := range values.All() {
			reference, _ := referenceIn(key, value)
			if reference.Name == "" || kept[reference] {
				continue
			}
			_, knowsCurrent := referenceIn(key, after.Current.Get(key))
			_, knowsWanted := referenceIn(key, after.Wanted.Get(key))
			undecided[reference] = undecided[reference] || !knowsCurrent || !knowsWanted
		}
	}
	for reference, isUndecided := range undecided {
		if isUndecided {
			outlook.Undecided = append(outlook.Undecided, reference)
		} else {
			outlook.Dropped = append(outlook.Dropped, reference)
		}
	}
	return outlook
}

// Named returns a GuestUse that finds the guests whose devices of one kind refer to any of the names.
func Named(device string, names ...string) GuestUse {
	return GuestUse{Refers: func(each run.Reference) bool { return each.Device == device && slices.Contains(names, each.Name) }}
}

// WithVolumes returns a GuestUse that finds the guests with a volume or an image whose ID has a prefix.
func WithVolumes(prefix string) GuestUse {
	return GuestUse{Refers: func(each run.Reference) bool { return each.Device == Drive && strings.HasPrefix(each.Name, prefix) }}
}

package contract

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// pair is what happens to a guest's protection or power in the step that removes a device. Both
// decide whether and when PVE lets the device go.
type pair struct {
	name, path string
	from, to   any
}

var pairs = []pair{
	{"protection is turned off", "protection", true, false},
	{"protection is turned on", "protection", false, true},
	{"protection stays on", "protection", true, true},
	{"the guest is stopped", "power", "running", "stopped"},
	{"the guest is started", "power", "stopped", "running"},
}

// The attributes of guests that are a map of devices, and those that are one device.
var (
	deviceMaps    = strings.Fields("disks cdrom network serial parallel usb pci virtiofs mount_points passthrough")
	singleDevices = strings.Fields("efi_disk tpm cloud_init seed audio rng watchdog shared_memory")
)

// isDevice reports whether the attribute is one device that was added to a guest.
func (a *attribute) isDevice() bool {
	kind, name, _ := strings.Cut(a.key, ".")
	isGuest := kind == "vm" || kind == "template" || kind == "container"
	isAdded := !a.decoy && (a.subject.variant == "" || a.subject.variant == "destroying")
	return isGuest && isAdded && (a.role == entry && slices.Contains(deviceMaps, name) || slices.Contains(singleDevices, name))
}

// pairJobs returns a job for each device, which removes it once with each pair.
func pairJobs(t *testing.T, attributes []*attribute) (found []job) {
	missing := slices.Concat(deviceMaps, singleDevices)
	for _, a := range attributes {
		if !a.isDevice() {
			continue
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return a.key == a.subject.kind+"."+name })
		found = append(found, job{name: "pairs/" + a.name(), always: true, run: func(t *testing.T, s stand) (verdicts []verdict) {
			for _, p := range pairs {
				if p.path != "power" || a.subject.kind != "template" {
					verdicts = append(verdicts, s.remove(t, a, p))
				}
			}
			return verdicts
		}})
	}
	for _, name := range missing {
		t.Errorf("no guest has the device %s", name)
	}
	return found
}

// remove runs the case in which one step removes a device and makes the pair's change.
func (s stand) remove(t *testing.T, device *attribute, p pair) verdict {
	c := change{"removed while " + p.name, 0, omitted, plainly}
	v := verdict{name: device.name() + "/" + c.name}
	v.faults = record(t, func(rec testing.TB) []string {
		before, after := *device, *device
		before.config, after.config = device.config.With(rec, p.path, p.from), device.config.With(rec, p.path, p.to)
		w := s.newWorld(t, device.subject, device.prepare...)
		if problem := w.reach(rec, &before, c.from, 0); problem != "" {
			return []string{"the first configuration fails: " + problem}
		}
		v.round = w.play(rec, after.step(rec, c, 0), true)
		if p.from == p.to && v.round.isRefusedAsProtected() {
			return nil
		}
		return v.round.judge(&after, c)
	})
	return v
}

// isRefusedAsProtected reports whether the plan named the protection as its obstacle, and PVE is as it was.
func (r *round) isRefusedAsProtected() bool {
	return r.Verb == protocol.Refused && r.Planning.Errors().Contains("is protected") && len(r.changed) == 0
}

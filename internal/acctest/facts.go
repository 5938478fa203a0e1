package acctest

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// Facts describes the template and the node. Tests need it because slots, sizes and bridges vary
// between real nodes.
type Facts struct {
	// BootDisk is the slot of the template's boot disk, such as scsi0.
	BootDisk string
	// Volume is the boot disk's volume ID, and Storage its storage.
	Volume, Storage string
	// SizeGiB is its size in GiB, rounded up.
	SizeGiB int
	// Bridges lists the node's bridges, sorted. There is at least one.
	Bridges []string
}

// Facts reads the facts through the API.
func (target *Target) Facts(t *testing.T) Facts {
	t.Helper()

	config, err := target.Hand.Config(context.Background(), target.Template)
	Must(t, err)
	var facts Facts
	for device := range strings.SplitSeq(strings.TrimPrefix(config["boot"], "order="), ";") {
		if isDisk.MatchString(device) && !strings.Contains(config[device], "media=cdrom") {
			facts.BootDisk = device
			break
		}
	}
	if facts.BootDisk == "" {
		t.Fatalf("template %d has no boot disk: boot is %q", target.Template, config["boot"])
	}
	facts.Volume, _, _ = strings.Cut(config[facts.BootDisk], ",")
	facts.Storage, _, _ = strings.Cut(facts.Volume, ":")
	facts.SizeGiB = sizeGiB(t, config[facts.BootDisk])
	facts.Bridges = target.bridges(t)

	return facts
}

// Release returns the version of PVE, such as "9.2".
func (target *Target) Release(t *testing.T) string {
	t.Helper()
	var version struct{ Release string }
	Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/version", nil, &version))

	return version.Release
}

var (
	isDisk = regexp.MustCompile(`^(scsi|virtio|sata|ide)\d+$`)
	size   = regexp.MustCompile(`size=(\d+)([KMGT])`)
)

// sizeGiB returns the size in a drive's property string, rounded up to GiB.
func sizeGiB(t *testing.T, drive string) int {
	t.Helper()

	match := size.FindStringSubmatch(drive)
	if match == nil {
		t.Fatalf("no size in %q", drive)
	}
	number, err := strconv.Atoi(match[1])
	Must(t, err)
	kib := map[string]int{"K": 1, "M": 1 << 10, "G": 1 << 20, "T": 1 << 30}[match[2]] * number

	return (kib + 1<<20 - 1) >> 20
}

func (target *Target) bridges(t *testing.T) []string {
	t.Helper()

	var interfaces []struct {
		Name string `json:"iface"`
	}
	path := "/nodes/" + target.Node + "/network"
	Must(t, target.Hand.Call(context.Background(), http.MethodGet, path, byhand.Params{"type": "bridge"}, &interfaces))
	var names []string
	for _, each := range interfaces {
		names = append(names, each.Name)
	}
	if len(names) == 0 {
		t.Fatalf("node %s has no bridge", target.Node)
	}
	slices.Sort(names)

	return names
}

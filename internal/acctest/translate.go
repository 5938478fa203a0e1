package acctest

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// Translate replaces the lab's names in a text with this target's: nodes, storages, container templates,
// the second bridge, and the VMID in "template = 9000". Test configurations are written for the lab and
// translated on their way to the CLI.
func (target *Target) Translate(text string) string {
	if target.translator == nil {
		return text
	}

	return labTemplate.ReplaceAllString(target.translator.Replace(text), "${1}"+strconv.Itoa(target.Template))
}

var labTemplate = regexp.MustCompile(`(\btemplate\s*=\s*)9000\b`)

// namesOf maps the lab's names to those of a real node. If the node has no storage of some kind,
// its disk storage is used instead.
func namesOf(t *testing.T, target *Target) *strings.Replacer {
	t.Helper()
	disks := cmp.Or(os.Getenv("PROXMOX_STORAGE"), "local")
	shared := cmp.Or(os.Getenv("PROXMOX_SHARED_STORAGE"), disks)
	zfs := cmp.Or(os.Getenv("PROXMOX_ZFS_STORAGE"), disks)
	seeds := cmp.Or(os.Getenv("PROXMOX_SEED_STORAGE"), "local")
	container := cmp.Or(os.Getenv("PROXMOX_CONTAINER_TEMPLATE"), "local:vztmpl/none")
	names := []string{ // The first pair that matches wins.
		"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", container,
		"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", cmp.Or(os.Getenv("PROXMOX_CONTAINER_TEMPLATE_2"), container),
	}
	for _, name := range []string{disks, zfs, shared, seeds} { // Keep a name that is already translated, and contains one of the lab's.
		if slices.ContainsFunc([]string{"local-lvm", "local-zfs", "shared-nfs", "seeds"}, func(lab string) bool { return name != lab && strings.Contains(name, lab) }) {
			names = append(names, name, name)
		}
	}
	names = append(names, "local-lvm", disks, "local-zfs", zfs, "shared-nfs", shared, `"seeds"`, `"`+seeds+`"`, "seeds:", seeds+":")
	if bridges := target.bridges(t); !slices.Contains(bridges, "vmbr1") {
		names = append(names, "vmbr1", bridges[0])
	}
	for i, node := range target.Nodes(t) {
		names = append(names, []string{"pve1", "pve2", "pve3"}[i], node)
	}

	return strings.NewReplacer(names...)
}

// Nodes returns up to three of the cluster's nodes, starting with the test's own.
func (target *Target) Nodes(t *testing.T) []string {
	t.Helper()
	var nodes []struct {
		Node string `json:"node"`
	}
	Must(t, target.Hand.Call(context.Background(), http.MethodGet, "/nodes", nil, &nodes))
	names := []string{target.Node}
	for _, each := range nodes {
		if each.Node != target.Node {
			names = append(names, each.Node)
		}
	}
	slices.Sort(names[1:])

	return names[:min(len(names), 3)]
}

// NewOn is [New] for a test that needs a minimum number of nodes. The test is skipped if there are
// fewer.
func NewOn(t *testing.T, number int, lab ...pvelab.Options) *Target {
	t.Helper()
	target := New(t, lab...)
	target.NeedNodes(t, number)

	return target
}

// UpTo returns how many guests or rules a test should create if it wants number of them. On a real
// node, the limit is ten.
func (target *Target) UpTo(number int) int {
	if target.Lab == nil {
		return min(number, 10)
	}

	return number
}

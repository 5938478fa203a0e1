package proxmox_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

func printed[T any](value T, err error) string { return fmt.Sprintf("%+v %v", value, err) }

// TestValuesAreReadAndCachedByNode puts a number of its own into each node's response, in place of the #.
func TestValuesAreReadAndCachedByNode(t *testing.T) {
	t.Parallel()

	type client = *proxmox.Client
	const vm, disk, image = guestconfig.KindVM, "tank:vm-101-disk-0", "tank:import/debian.qcow2"
	ctx := t.Context()
	for name, test := range map[string]struct {
		path, response string
		read           func(c client, node string) string
	}{
		"version":     {"version", `{"version":"9.2.#"}`, func(c client, n string) string { return printed(c.Nodes.Version(ctx, n)) }},
		"DNS":         {"dns", `{"search":"site#.test"}`, func(c client, n string) string { return printed(c.View.DNS(ctx, n)) }},
		"bridges":     {"network", `[{"iface":"vmbr#"}]`, func(c client, n string) string { return printed(c.View.Bridges(ctx, n)) }},
		"MTU":         {"network", `[{"iface":"vmbr0","mtu":"#"}]`, func(c client, n string) string { return printed(c.View.LargestMTU(ctx, n, "vmbr0"), nil) }},
		"storages":    {"storage", `[{"storage":"tank","avail":#}]`, func(c client, n string) string { return printed(c.View.Storages(ctx, n)) }},
		"files":       {"storage/tank/content", `[{"volid":"tank:iso/#.iso"}]`, func(c client, n string) string { return printed(c.View.Files(ctx, n, "tank", "iso")) }},
		"disk":        {"storage/tank/content", `[{"volid":"` + disk + `","size":#}]`, func(c client, n string) string { return printed(c.View.Disk(ctx, n, disk)) }},
		"appliances":  {"aplinfo", `[{"template":"debian-#"}]`, func(c client, n string) string { return printed(c.View.Appliances(ctx, n)) }},
		"CPU models":  {"capabilities/qemu/cpu", `[{"name":"EPYC-#"}]`, func(c client, n string) string { return printed(c.View.CPUModels(ctx, n)) }},
		"machines":    {"capabilities/qemu/machines", `[{"id":"pc-q35-#"}]`, func(c client, n string) string { return printed(c.View.MachineTypes(ctx, n)) }},
		"guests":      {"qemu", `[{"vmid":#}]`, func(c client, n string) string { return printed(c.View.LiveGuests(ctx, n, vm)) }},
		"replication": {"replication", `[{"id":"#-0"}]`, func(c client, n string) string { return printed(c.View.ReplicationRuns(ctx, n)) }},
		"retention":   {"vzdump/defaults", `{"prune-backups":"keep-last=#"}`, func(c client, n string) string { return printed(c.Storage.BackupDefaults(ctx, n, "tank")) }},
		"image": {"storage/tank/content/" + image, `{"size":#}`, func(c client, n string) string {
			volume, _, err := c.View.Importable(ctx, n, image)
			return printed(volume, err)
		}},
		"time zone": {"time", `{"time":1796000000,"localtime":179600#}`, func(c client, n string) string {
			now, err := c.Replication.Now(ctx, n)
			_, offset := now.Zone()
			return printed(offset, err)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake := clienttest.NewCluster()
			for i, node := range clienttest.Nodes {
				fake.Add("/nodes/"+node+"/storage/tank/content", clienttest.Entry{"volid": image, "content": "import"})
				fake["/nodes/"+node+"/"+test.path] = json.RawMessage(strings.ReplaceAll(test.response, "#", strconv.Itoa(7001+i)))
			}
			c := fake.Client(t)
			for _, i := range []int{1, 0, 2, 1} {
				if got := test.read(c, clienttest.Nodes[i]); !strings.Contains(got, strconv.Itoa(7001+i)) {
					t.Errorf("%s has %s, want a value with %d", clienttest.Nodes[i], got, 7001+i)
				}
			}
		})
	}
}

func TestSharedStorageIsUsedThroughANodeThatHasIt(t *testing.T) {
	t.Parallel()

	fake := clienttest.NewCluster()
	for node, status := range map[string]string{"pve1": "unknown", "pve2": "available", "pve3": "available"} {
		fake.Add("/cluster/resources", clienttest.Entry{"type": "storage", "storage": "nfs", "shared": 1, "content": "iso", "node": node, "status": status})
	}
	fake.Lose("pve2")
	c := fake.Client(t)
	if got := c.View.NodeWith(t.Context(), "pve2", "nfs"); got != "pve3" {
		t.Errorf("got %s, want pve3", got)
	}
	for _, node := range clienttest.Nodes {
		if got := c.View.Offers(t.Context(), node, "nfs", "iso"); got != (node == "pve3") {
			t.Errorf("%s offers the storage: %t", node, got)
		}
	}
}

func TestRetentionCountsDaysInTheNodesTimeZone(t *testing.T) {
	t.Parallel()

	const hour = 3600
	evening, night := proxmox.Volume{VolID: "pbs:backup/vm/101/1970-01-01T23:00:00Z", CTime: 23 * hour}, proxmox.Volume{CTime: 25 * hour}
	for offset, want := range map[int]int{0: 0, 2 * hour: 1, -5 * hour: 1} {
		if got := proxmox.Retention("keep-daily=7").Pruned([]proxmox.Volume{evening}, night, time.FixedZone("", offset)); len(got) != want {
			t.Errorf("at the offset %d, %v is pruned, want %d backups", offset, got, want)
		}
	}
}

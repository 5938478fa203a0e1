package remedies

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The tests of this file follow the advice of errors that the first plan cannot foresee.

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// storageChooses imitates a storage that does not give a volume the size or format that a call asks for.
func storageChooses(call, asked, chosen string) action {
	return func(u *user) {
		u.lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
			return roundTripper(func(req *http.Request) (*http.Response, error) {
				if strings.HasSuffix(req.URL.Path, call) {
					body, err := io.ReadAll(req.Body)
					protocol.Must(u.t, err)
					edited := strings.Replace(string(body), asked, chosen, 1)
					req = req.Clone(req.Context())
					req.Body, req.ContentLength = io.NopCloser(strings.NewReader(edited)), int64(len(edited))
				}
				return nodes.RoundTrip(req)
			})
		})
	}
}

func TestVolumesThatTurnOutOtherwise(t *testing.T) {
	t.Parallel()
	directory := func(name string) action {
		return post("/storage", params{"storage": name, "type": "dir", "path": "/srv/" + name, "content": "images"})
	}
	rounds, disk := storageChooses("/resize", "15G", "16G"), do(stopped, applied("disks.scsi1", object{"size_gib": 1, "storage": "local-lvm"}))
	onlyRaw := do(directory("plain"), storageChooses("/move_disk", "format=qcow2&storage=plain", "format=raw&storage=plain"))
	follow(t, container, []remedy{{"set size_gib = 16", do(apply, rounds, set("root_volume.size_gib", 15)), either(set("root_volume.size_gib", 16))}})
	follow(t, vm, []remedy{
		{"set size_gib = 16", do(disk, rounds, set("disks.scsi1.size_gib", 15)), either(set("disks.scsi1.size_gib", 16))},
		{
			"created raw instead: remove the format attribute, or choose another storage",
			do(disk, onlyRaw, set("disks.scsi1.storage", "plain", "disks.scsi1.format", "qcow2")),
			either(omit("disks.scsi1.format"), do(directory("other"), applied("disks.scsi1.storage", "other"), has("devices.scsi1", ".qcow2"))),
		},
	})
}

func TestValuesThatAreKnownOnlyInTheApply(t *testing.T) {
	t.Parallel()
	noNode, placed := do(provide("defaults", nil), unknown("node")), either(set("node", "pve1"), provide("defaults.node", "pve1"))
	follow(t, container, []remedy{{"set node, or the provider's defaults.node", noNode, placed}})
	follow(t, vm, []remedy{
		{"set node, or the provider's defaults.node", do(stopped, omit("template"), noNode), placed},
		{"a template whose VMID is outside", do(unmanagedVM(params{"vmid": 20050, "template": 1}), set("template", 20050), unknown("template")), either(set("template", 9000))},
	})
}

package container_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// rejectedWrite fails the write of container 20000's configuration that follows skip others.
func rejectedWrite(skip int) pvelab.Fault {
	return pvelab.Fault{Method: http.MethodPut, Path: "/nodes/pve1/lxc/20000/config", Skip: skip, Status: http.StatusBadRequest}
}

// A running container mounts each at once, and a later mount hides those below its path.
func TestMountPointsAreAddedInTheOrderOfAStart(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	lab.LoginAsRoot(t)
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, placed(object{"vmid": 20000}))
	lab.InjectFault(t, rejectedWrite(1))
	guest.Apply(t, placed(object{"vmid": 20000, "mount_points": object{
		"mp2":  object{"path": "/srv", "volume": "/mnt/srv"},
		"mp10": object{"path": "/srv/db", "storage": "local-lvm", "size_gib": 1.0},
	}})).Errors().Single(t, "Cannot update")
	if config := configOf(t, lab, 20000); !strings.HasPrefix(config["mp2"], "/mnt/srv") || config["mp10"] != "" {
		t.Errorf("after the first write the container has %v, want only mp2", config)
	}
}

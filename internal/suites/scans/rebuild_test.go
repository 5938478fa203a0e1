package scans_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestRebuildKeepsAnOldDiskThatMayBeInUse changes a guest on another node after the checks, at the VM's shutdown.
func TestRebuildKeepsAnOldDiskThatMayBeInUse(t *testing.T) {
	t.Parallel()
	const vmPath, otherPath = "/nodes/pve1/qemu/20001", "/nodes/pve2/qemu/30001"
	for _, rebuild := range []string{"reinstall", "restore", "resumed reinstall"} {
		for _, says := range []string{"is in use by", "may be in use by"} {
			t.Run(rebuild+" "+says, func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					c, config := newCluster(t, 1, 3), stoppedVM.With(t, "power", "running").With(t, "reinstall", object{"trigger": "1"})
					vm := c.created(t, "proxmox_vm", config)
					old, _, _ := strings.Cut(fmt.Sprint(vm.State.At(t, "devices")["scsi0"]), ",")
					isKept := func() bool {
						return slices.ContainsFunc(c.Volumes(), func(v pvelab.Volume) bool { return v.ID == old })
					}
					if rebuild != "restore" {
						config = config.With(t, "reinstall.trigger", "2")
					} else {
						protocol.Must(t, c.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": firstVMID + 1, "storage": "local"}))
						backups := slices.DeleteFunc(c.Volumes(), func(v pvelab.Volume) bool { return v.Content != "backup" || v.VMID != firstVMID+1 })
						config = config.With(t, "restore_from", backups[0].ID).With(t, "restore_trigger", "1")
					}
					var mendList func()
					c.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
						return intercepted{nodes, func(req *http.Request) {
							if rebuild == "resumed reinstall" && strings.HasSuffix(req.URL.Path, vmPath+"/status/start") {
								mendList = c.InjectFault(t, pvelab.Fault{Path: "/cluster/resources", Times: -1, Status: http.StatusInternalServerError, Text: "unreadable"})
							}
							if !strings.HasSuffix(req.URL.Path, vmPath+"/status/shutdown") {
								return
							}
							if _, err := c.Do(http.MethodPut, otherPath+"/config", map[string]string{"scsi2": old}); err != nil {
								t.Error(err)
							}
							if says == "may be in use by" {
								c.InjectFault(t, pvelab.Fault{Path: otherPath + "/pending", Times: -1, Status: http.StatusInternalServerError, Text: "unreadable"})
							}
						}}
					})
					c.NextRun(t)
					said := vm.Run(t, protocol.Step{Config: config}).Diagnostics()
					if mendList != nil {
						said.Errors().WantContains(t, "check whether other guests use the old disks")
						mendList()
						c.NextRun(t)
						said = vm.Run(t, protocol.Step{Config: config}).Diagnostics()
					}
					if len(said.Errors()) > 0 || !isKept() {
						t.Fatalf("want no error, and %s to be kept: %s", old, said)
					}
					said.Warnings().WantContains(t, old+" "+says+" VM 30001", "detach it", "remove the unused disk")

					all, unchanged := []*protocol.Resource{vm}, func(int) object { return config }
					c.run(t, all, protocol.NoOp, unchanged)
					protocol.Must(t, c.Hand.Call(t.Context(), http.MethodPut, otherPath+"/config", byhand.Params{"delete": "scsi2"}, nil))
					protocol.Must(t, c.Hand.Call(t.Context(), http.MethodPut, vmPath+"/config", byhand.Params{"delete": "unused1"}, nil))
					if c.run(t, all, protocol.NoOp, unchanged); isKept() {
						t.Errorf("%s is left", old)
					}
				})
			})
		}
	}
}

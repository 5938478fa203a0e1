package vmmodel_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func clusterWithSources() clienttest.Cluster {
	cluster := clienttest.NewCluster()
	cluster.Add("/cluster/resources", pvetest.VMResource(900, "pve2", "debian"))
	cluster.Add("/cluster/resources", clienttest.Entry{"type": "lxc", "vmid": 104, "node": "pve1"})
	cluster[pvetest.VMPath("pve2", 900, "pending")] = pvetest.PendingOf(keys{"digest": "d1", "template": "1"})
	cluster[pvetest.VMPath("pve1", 101, "pending")] = pvetest.PendingOf(keys{"digest": "d1", "name": "web"})
	cluster[pvetest.VMPath("pve2", 102, "pending")] = pvetest.PendingOf(keys{"digest": "d1", "lock": "create"})
	cluster[pvetest.VMPath("pve3", 103, "pending")] = pvetest.On("").Fail(http.StatusInternalServerError, "broken file")
	cluster["/cluster/nextid"] = pvetest.On("").Fail(http.StatusInternalServerError, "broken list")
	return cluster
}

func TestErrorsNameWhyAGuestIsNoTemplate(t *testing.T) {
	t.Parallel()
	client := clusterWithSources().Client(t)
	for vmid, want := range map[int]string{
		0:   "a template that was not found",
		101: `VM 101 "web" is not a template: convert it`,
		102: "its creation is not finished",
		103: "broken file",
		104: "guest 104 is a container",
		105: "broken list",
		900: "",
	} {
		_, err := vmmodel.ReadTemplate(t.Context(), client, vmid)
		wantError(t, fmt.Sprint(vmid), err, want)
	}
}

func TestWhichReinstallsUseTheTemplate(t *testing.T) {
	t.Parallel()
	client := clusterWithSources().Client(t)
	clone, image := object{"template": 900}, withDisk("scsi1", object{"import_from": newImage})
	for name, test := range map[string]struct {
		config settings.Document
		want   bool
	}{
		"a template":               {document(t, clone), true},
		"a template and an image":  {document(t, clone, image), true},
		"a deleted template line":  {document(t), true},
		"an image in its place":    {document(t, image), false},
		"only a kept disk's image": {document(t, image, keeping("scsi1")), true},
	} {
		template, err := vmmodel.ReinstallTemplate(t.Context(), client, test.config, document(t, clone))
		if err != nil || (template != nil) != test.want {
			t.Errorf("%s: the template is %v (%v)", name, template, err)
		}
	}
}

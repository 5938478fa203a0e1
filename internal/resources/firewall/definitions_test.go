package firewall

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
)

func TestGroupThatVanishesBeforeItsReadHasNoRules(t *testing.T) {
	t.Parallel()
	const groups = "/cluster/firewall/groups"
	lab := clienttest.StartLab(t, "9.2")
	clienttest.AsRoot(t, lab, http.MethodPost, groups, "group", "web")
	client := clienttest.OnLab(t, lab, clienttest.BeforeRead(t, groups+"/web", func() { clienttest.AsRoot(t, lab, http.MethodDelete, groups+"/web") }))
	d := definitions{groups: map[string][]proxmox.FirewallRule{}}
	if err := d.fillGroups(t.Context(), client, []proxmox.FirewallRule{{Type: directionGroup, Action: "web"}}); err != nil || len(d.groups) != 0 {
		t.Errorf("got %v, %v, want no group", d.groups, err)
	}
}

package acctest

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

func TestSweepRemovesOnlyWhatIsTheTests(t *testing.T) {
	target := startLab(t, pvelab.Options{Speed: 1000})
	target.Last = target.First + idsPerTest - 1
	neighbor := new(*target)
	neighbor.First, neighbor.Last = target.First+idsPerTest, target.Last+idsPerTest
	fill := func(of *Target) {
		_, pool := of.WithBootstrapToken(t, nil)
		Must(t, of.Hand.CreateVM(t.Context(), of.Node, of.First, byhand.Params{"protection": 1, "pool": pool}))
		of.BlankTemplate(t, of.Last)
		of.call(t, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": of.First, "state": "stopped"})
		of.call(t, http.MethodPost, "/pools", byhand.Params{"poolid": pool + "/nested"})
		of.call(t, http.MethodPut, "/pools", byhand.Params{"poolid": pool, "storage": "local"})
		of.call(t, http.MethodPost, "/access/groups", byhand.Params{"groupid": of.Own("acc-ops")})
		of.call(t, http.MethodPost, "/cluster/firewall/groups", byhand.Params{"group": of.Own("acc-web")})
		of.call(t, http.MethodPost, "/cluster/mapping/usb", byhand.Params{"id": of.Own("acc-stick"), "map": "node=pve1,id=0627:0001"})
	}
	everything := func() (all []string) {
		for list, key := range map[string]string{
			"/access/users": "userid", "/access/groups": "groupid", "/access/roles": "roleid", "/access/acl": "ugid", "/pools": "poolid",
			"/cluster/mapping/usb": "id", "/cluster/firewall/groups": "group", "/cluster/ha/resources": "sid", "/nodes/pve1/qemu": "vmid",
		} {
			all = append(all, target.listed(t, list, key, nil)...)
		}
		slices.Sort(all)
		return all
	}
	fill(neighbor)
	want := everything()
	fill(target)
	target.sweep(t)
	if got := everything(); !slices.Equal(got, want) {
		t.Errorf("the sweep leaves %v, want %v", got, want)
	}
}

package resources_test

import (
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const (
	modeledLink = "name=ens19"
	newerLink   = modeledLink + ",network_type=broadcast"
)

// newerPVE adds an option that the lab's version lacks to an entry of the list in key, and records the lists that are written.
type newerPVE struct {
	nodes               http.RoundTripper
	key, modeled, newer string
	written             []string
}

func (p *newerPVE) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodPut {
		_ = req.ParseForm()
		p.written = req.PostForm[p.key]
		form := strings.ReplaceAll(req.PostForm.Encode(), url.QueryEscape(p.newer), url.QueryEscape(p.modeled))
		req.Body, req.ContentLength = io.NopCloser(strings.NewReader(form)), int64(len(form))
	}
	resp, err := p.nodes.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(resp.Body)
	resp.Body = io.NopCloser(strings.NewReader(strings.ReplaceAll(string(body), p.modeled, p.newer)))
	return resp, err
}

func TestRewriteKeepsUnmodeledOptions(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, pve := protocol.NewLabOf(t, pvelab.Options{}, provider.New("test")(), "full", nil), &newerPVE{key: "interfaces", modeled: modeledLink, newer: newerLink}
		lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { pve.nodes = nodes; return pve })
		lab.Manage(t, "proxmox_sdn_fabric").Apply(t, o{"name": "mesh", "ipv4_prefix": "10.255.0.0/24", "ospf": o{"area": "0"}})
		node := lab.Manage(t, "proxmox_sdn_fabric_node")
		for _, each := range []struct {
			links []any
			want  []string
		}{
			{[]any{o{"name": "ens19"}}, nil},
			{[]any{o{"name": "ens19", "ipv4_address": "10.254.0.0/31"}, o{"name": "ens20"}}, []string{newerLink + ",ip=10.254.0.0/31", "name=ens20"}},
			{[]any{o{"name": "ens19"}}, []string{newerLink}},
			{[]any{o{"name": "ens21"}}, []string{"name=ens21"}},
		} {
			step := protocol.Step{Config: o{"fabric": "mesh", "node": "pve1", "ipv4_address": "10.255.0.1", "interfaces": each.links}}
			if failed := node.Run(t, step).Diagnostics().Errors(); len(failed) != 0 || !slices.Equal(pve.written, each.want) {
				t.Fatalf("got %q, want %q: %s", pve.written, each.want, failed)
			}
			node.WantSettled(t, step)
		}
	})
}

func TestMappingsKeepUnmodeledOptions(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLabOf(t, pvelab.Options{}, provider.New("test")(), "full", nil)
		pve := &newerPVE{key: "map", modeled: "node=pve1", newer: "node=pve1,later=1"}
		lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { pve.nodes = nodes; return pve })
		mapping, first := lab.Manage(t, "proxmox_usb_mapping"), o{"node": "pve1", "id": "1a86:7523"}
		mapping.Apply(t, o{"name": "stick", "devices": []any{first}})
		for _, config := range []o{
			{"name": "stick", "devices": []any{first}, "comment": "Zigbee"},
			{"name": "stick", "devices": []any{first, o{"node": "pve2", "id": "1a86:7523"}}},
		} {
			said := mapping.Run(t, protocol.Step{Config: config}).Diagnostics()
			if len(said.Errors()) != 0 || strings.Count(strings.Join(pve.written, " "), "later=1") != 1 {
				t.Errorf("got %q, want the option once: %s", pve.written, said)
			}
		}
	})
}

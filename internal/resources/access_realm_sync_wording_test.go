package resources_test

import (
	"bytes"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// capitalizeInLogs puts a proxy before the lab that capitalizes some words in the logs of tasks, so that
// the provider does not recognize their lines.
func capitalizeInLogs(t *testing.T, lab *protocol.Lab, words ...string) {
	t.Helper()
	target, err := url.Parse(lab.URL())
	protocol.Must(t, err)
	server := httptest.NewTLSServer(&httputil.ReverseProxy{
		Transport: lab.Shortcut(),
		Rewrite: func(request *httputil.ProxyRequest) {
			request.SetURL(target)
			request.Out.Header.Del("Accept-Encoding")
		},
		ModifyResponse: func(response *http.Response) error {
			if !strings.HasSuffix(response.Request.URL.Path, "/log") {
				return nil
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			for _, word := range words {
				body = bytes.ReplaceAll(body, []byte(word), []byte(strings.ToUpper(word)))
			}
			response.Body = io.NopCloser(bytes.NewReader(body))
			return err
		},
	})
	t.Cleanup(server.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	lab.Reconfigure(t, o{"endpoint": server.URL, "ca_pem": string(authority)})
}

func TestRealmSyncNamesWhatItRemovesDespiteUnknownLogLines(t *testing.T) {
	t.Parallel()
	for name, each := range map[string]struct {
		words []string
		shown string
	}{
		"removals":  {[]string{"remove"}, "removes group ops-corp, user bob@corp."},
		"all lines": {[]string{"remove", "updating"}, "removes group ops-corp, user ann@corp, user bob@corp."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, sync := syncedLab(t)
			capitalizeInLogs(t, lab, each.words...)
			step := protocol.Step{Config: o{"realm": "corp", "remove_vanished": "entry"}}
			saved := sync.Save(t, step)
			saved.Planning.Single(t, "sync removes", each.shown)
			saved.Apply(t)
			wantSynced(t, lab, "acl:ann acl:bob acl:ops users:ann")
			sync.WantSettled(t, step)
		})
	}
}

func TestRealmSyncDoesNotLockTheProviderOutDespiteUnknownLogLines(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.LDAPRealm("corp").Send(t, lab)
	lab.Faults().SetDirectory("corp", pvelab.Directory{})
	runAs(t, lab, "bot@corp", false)
	capitalizeInLogs(t, lab, "remove", "purge")
	_, diagnostics := lab.Manage(t, "proxmox_realm_sync").Plan(t, corpSync)
	diagnostics.Errors().Single(t, "lock the provider out")
}

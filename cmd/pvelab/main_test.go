package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// syncBuffer collects the program's output and is safe for concurrent use.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (p *syncBuffer) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.b.Write(b)
}

func (p *syncBuffer) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.b.String()
}

// variables waits for the program's export lines.
func variables(t *testing.T, out *syncBuffer) map[string]string {
	t.Helper()
	re := regexp.MustCompile(`(?m)^export (\w+)='(.*)'$`)
	for range 12000 {
		if strings.Contains(out.String(), "PVELAB_ADMIN_TOKEN") {
			vars := map[string]string{}
			for _, m := range re.FindAllStringSubmatch(out.String(), -1) {
				vars[m[1]] = m[2]
			}
			return vars
		}
		time.Sleep(5 * time.Millisecond)
	}
	t.Fatalf("no variables were printed: %q", out)
	return nil
}

func TestPrintedVariablesReachTheLab(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	out := &syncBuffer{}
	ended := make(chan error, 1)
	go func() {
		ended <- serve(ctx, []string{"--listen", "127.0.0.1:0", "--version", "8.4", "--nodes", "1"}, out, io.Discard)
	}()
	v := variables(t, out)
	ca, err := os.ReadFile(v["PROXMOX_CA_FILE"])
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(ca) {
		t.Fatal("the CA file contains no PEM certificate")
	}
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, DisableKeepAlives: true,
	}}
	for _, tc := range []struct{ token, path, holds string }{
		{"PROXMOX", "/nodes/" + v["PROXMOX_NODE"] + "/qemu/" + v["PROXMOX_TEMPLATE_VMID"] + "/config", `"template":1`},
		{"PVELAB_LEAST", "/pools?poolid=" + v["PROXMOX_POOL"], `"poolid":"` + guestPool + `"`},
		{"PVELAB_LEAST", "/nodes/pve1/storage?content=images", `"storage":"` + v["PROXMOX_STORAGE"] + `"`},
		{"PVELAB_LEAST", "/nodes/pve1/network", `"iface":"` + v["PROXMOX_BRIDGE"] + `"`},
		{"PVELAB_LEAST", "/nodes/pve1/storage?content=iso", `"storage":"terraform-seeds"`},
		{"PVELAB_LEAST", "/nodes/pve1/storage?content=import", `"storage":"terraform-images"`},
		{"PVELAB_LEAST", "/access/permissions?path=/storage/terraform-images", `"Datastore.AllocateTemplate"`},
		{"PVELAB_LEAST", "/access/permissions?path=/nodes/pve1", `"Sys.AccessNetwork"`},
	} {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, v["PROXMOX_ENDPOINT"]+"/api2/json"+tc.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "PVEAPIToken="+v[tc.token+"_TOKEN_ID"]+"="+v[tc.token+"_TOKEN_SECRET"])
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(body), tc.holds) {
			t.Errorf("%s: %s %s %v", tc.path, resp.Status, body, err)
		}
	}
	if want := strings.TrimSuffix(v["PROXMOX_ENDPOINT"]+","+v["PVELAB_OTHER_ENDPOINTS"], ","); v[allowedVariable] != want {
		t.Errorf("the allowed endpoints are %q, want %q", v[allowedVariable], want)
	}
	if v["PROXMOX_VMID_RANGE"] != vmidRange || v["PVELAB_ADMIN_URL"] == "" || v["PVELAB_ROOT_PASSWORD"] == "" {
		t.Errorf("variables: %v", v)
	}
	stop()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(timeLimit):
		t.Fatal("timed out waiting for the lab to stop")
	}
	if _, err := os.Stat(v["PROXMOX_CA_FILE"]); !os.IsNotExist(err) {
		t.Errorf("the CA file was not removed: %v", err)
	}
}

func TestOtherEndpointsAreTheNodesAfterTheFirst(t *testing.T) {
	t.Parallel()
	options, _, err := parse([]string{"--listen", "127.0.0.1:0", "--nodes", "3"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	err = withLab(options, func(lab *pvelab.Lab, variables []variable) error {
		want := variable{"PVELAB_OTHER_ENDPOINTS", lab.NodeURL("pve2") + "," + lab.NodeURL("pve3")}
		if !slices.Contains(variables, want) {
			t.Errorf("%s is not %s", want.name, want.value)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestBadArguments(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"--nodes", "0"},
		{"--version", "7"},
		{"--speed", "-1"},
		{"--listen", "nowhere"},
		{"serve"},
		{"--bogus"},
		{"--arm-nodes", "pve1,pve4"},
		{"--patch-level", "99"},
	} {
		if err := serve(t.Context(), args, io.Discard, io.Discard); err == nil {
			t.Errorf("the arguments %q are accepted, want an error", args)
		}
	}
	if err := serve(t.Context(), []string{"--help"}, io.Discard, io.Discard); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("--help: %v", err)
	}
}

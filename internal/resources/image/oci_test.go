package image_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func oci(reference string) protocol.Object {
	return protocol.Object{"node": "pve1", "storage": "local", "content": "vztmpl", "oci_reference": reference}
}

func run(t *testing.T, r *protocol.Resource, config protocol.Object, want protocol.Verb) {
	t.Helper()
	step := protocol.Step{Config: config}
	if saved := r.Run(t, step); saved.Verb != want || len(saved.Diagnostics().Errors()) > 0 {
		t.Fatalf("%v, want %v: %s", saved.Verb, want, saved.Diagnostics())
	}
	if config != nil {
		r.WantSettled(t, step)
	}
}

func TestOCIImage(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	image, config := lab.Manage(t, "proxmox_image"), oci("registry.example.com:5000/library/nginx:1.29")
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/oci-registry-pull", Drop: pvelab.DropAfter})
	run(t, image, config, protocol.Create)
	if id := image.State["volume_id"]; id != "local:vztmpl/nginx_1.29.tar" {
		t.Errorf("the volume is %v", id)
	}
	lab.NextRun(t)
	lab.Manage(t, "proxmox_image").Run(t, protocol.Step{Config: config}).Diagnostics().Errors().Single(t, "already exists")
	imported, _ := lab.Import(t, "proxmox_image", "pve1/local:vztmpl/nginx_1.29.tar", nil)
	run(t, imported, config, protocol.Update)
	run(t, image, oci("other.example.com/nginx:1.29"), protocol.Replace)
	run(t, image, nil, protocol.Delete)

	for want, invalid := range map[string]protocol.Object{
		"with a tag":            oci("nginx"),
		"not a digest":          oci("nginx@sha256:" + strings.Repeat("a", 64)),
		"set content to vztmpl": config.With(t, "content", "iso"),
		"end it in .tar":        config.With(t, "file_name", "nginx.tar.gz"),
	} {
		lab.Manage(t, "proxmox_image").Apply(t, invalid).Single(t, want)
	}
	old := protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: "8.4"}, provider.New("test")(), "full", protocol.Object{})
	old.Manage(t, "proxmox_image").Apply(t, config).Single(t, "OCI images require Proxmox VE 9.1")
}

// PVE puts the image's entrypoint, environment and console mode over those of the request.
func TestContainerFromOCIImage(t *testing.T) {
	t.Parallel()
	lab := newGuestLab(t)
	for _, reference := range []string{"nginx:1", "caddy:2"} {
		run(t, lab.Manage(t, "proxmox_image"), oci(reference), protocol.Create)
	}
	container, config := lab.Manage(t, "proxmox_container"), protocol.Object{
		"hostname": "web", "node": "pve1", "template": "local:vztmpl/nginx_1.tar", "root_volume": protocol.Object{"storage": "local-lvm", "size_gib": 1},
		"network": protocol.Object{"net0": protocol.Object{"bridge": "vmbr0"}}, "reinstall": protocol.Object{},
		"environment": []any{"MODE=own"}, "console": protocol.Object{"mode": "shell"},
	}
	wantEntrypoint := func(want any) {
		t.Helper()
		found, diagnostics := lab.ReadDataSource(t, "proxmox_container", protocol.Object{"hostname": "web"})
		if got := found["entrypoint"]; got != want || len(diagnostics) > 0 {
			t.Errorf("the entrypoint is %v, want %v %s", got, want, diagnostics)
		}
	}
	run(t, container, config, protocol.Create)
	wantEntrypoint("/usr/bin/nginx")
	run(t, container, config.With(t, "template", "local:vztmpl/caddy_2.tar"), protocol.Update)
	wantEntrypoint("/usr/bin/caddy")
	run(t, container, config.With(t, "template", "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"), protocol.Update)
	wantEntrypoint(nil)
}

func TestOverwriteFollowsTheURL(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"node", "provider"} {
		var size atomic.Int64
		size.Store(5)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if size.Load() == 0 {
				http.NotFound(w, r)
				return
			}
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(strings.Repeat("x", int(size.Load()))))
		}))
		t.Cleanup(server.Close)
		image, config := newLab(t).Manage(t, "proxmox_image"), iso(protocol.Object{"url": server.URL + "/latest.iso", "download_by": by})
		run(t, image, config, protocol.Create)
		size.Store(6)
		run(t, image, config, protocol.NoOp)
		config = config.With(t, "overwrite", true)
		image.Run(t, protocol.Step{Config: config})
		run(t, image, config, protocol.Replace)
		size.Store(7)
		run(t, image, config, protocol.Replace)
		size.Store(0)
		if saved := image.Run(t, protocol.Step{Config: config}); saved.Verb != protocol.NoOp || !saved.Diagnostics().Contains("the image is kept") {
			t.Errorf("%s, without the server: %v %s", by, saved.Verb, saved.Diagnostics())
		}
	}
}

package image_test

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-log/tflogtest"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/tfbase"
)

// TestUnknownValueThatStaysReplacesNothing makes each attribute unknown, alone and beside a change.
func TestUnknownValueThatStaysReplacesNothing(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := newLab(t)
	var packed bytes.Buffer
	zipper := gzip.NewWriter(&packed)
	_, _ = zipper.Write([]byte("an image"))
	protocol.Must(t, zipper.Close())
	server, local := serve(t, map[string]string{"/a.iso": "an image", "/b.iso.gz": packed.String()}), filepath.Join(t.TempDir(), "c.iso")
	protocol.Must(t, os.WriteFile(local, []byte("a local image"), 0o600))
	for _, config := range []protocol.Object{
		iso(protocol.Object{"url": server + "/a.iso", "checksum": nil, "compression": nil, "file_name": nil, "node": nil}),
		iso(protocol.Object{"url": server + "/b.iso.gz", "checksum": sha256of(packed.String()), "compression": "gz", "download_by": "provider", "node": "pve1"}),
		iso(protocol.Object{"source_file": local, "file_name": "d.iso"}),
	} {
		image, limit := lab.Manage(t, kind), 1
		apply(t, image, config.With(t, "max_size_gib", limit))
		created := image.State["created_at"]
		for name := range config {
			for _, changes := range []int{0, 1} {
				limit += changes
				step := protocol.Step{Config: config.With(t, "max_size_gib", limit), Unknown: []string{name}}
				saved := image.Run(t, step)
				saved.Diagnostics().Single(t, "The value of "+name+" is not known", "the plan keeps")
				want := protocol.Update
				if changes == 0 && image.State[name] != nil {
					want = protocol.NoOp
				}
				if saved.Verb != want || saved.After["volume_id"] != image.State["volume_id"] || image.State["created_at"] != created {
					t.Errorf("%s is unknown: the plan is %s, want %s: %v", name, saved.Verb, want, saved.After)
				}
				image.WantSettled(t, step)
			}
		}
	}
}

func TestUnknownValueThatDiffers(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, map[string]string{"/one/a.iso": "one", "/two/a.iso": "two", "/mirror/a.iso": "two"})
	from := func(directory, content string) protocol.Object {
		return iso(protocol.Object{"url": server + "/" + directory + "/a.iso", "checksum": sha256of(content)})
	}
	image, unknown := lab.Manage(t, kind), []string{"url", "checksum"}
	apply(t, image, from("one", "one"))

	image.Run(t, protocol.Step{Config: from("two", "two"), Unknown: unknown}).Diagnostics().Single(t, "the next plan replaces the file")
	image.Run(t, protocol.Step{Config: from("two", "two").With(t, "max_size_gib", 1), Unknown: unknown}).Applying.Single(t, protocol.BecameReplacement)
	image.State.Want(t, from("one", "one"))

	// A known checksum decides, whatever the URL turns out to be.
	if saved := image.Run(t, protocol.Step{Config: from("two", "two"), Unknown: []string{"url"}}); saved.Verb != protocol.Replace {
		t.Errorf("with another checksum, the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	mirror := protocol.Step{Config: from("mirror", "two"), Unknown: []string{"checksum"}}
	if saved := image.Run(t, mirror); saved.Verb != protocol.Update || len(saved.Applying) != 0 {
		t.Errorf("with a mirror, the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	image.WantSettled(t, mirror)
}

// TestSecretsOfAURLAreNotShown fails a download in each place that quotes its URL.
func TestSecretsOfAURLAreNotShown(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	server := serve(t, nil)
	signed := func(name string) string {
		return strings.Replace(server, "://", "://private-user:private-password@", 1) + "/" + name + "?sig=private-signature"
	}
	for failure, config := range map[string]protocol.Object{
		"Cannot create the image": {"url": signed("a.raw")},
		"Cannot prepare":          {"url": signed("a.raw"), "download_by": "provider"},
		"Cannot read the format":  {"url": signed("a.img"), "download_by": "provider"},
		"TLS":                     {"url": strings.Replace(signed("a.raw"), "http:", "https:", 1), "download_by": "provider"},
		"percent-encode":          {"url": strings.Replace(signed("a.raw"), "-password", "/private", 1), "download_by": "provider", "file_name": "a.raw"},
		"Invalid URL":             {"url": strings.TrimPrefix(signed("a.raw"), "http://")},
	} {
		config["storage"], config["content"] = "local", "import"
		diagnostics := lab.Manage(t, kind).Apply(t, config)
		if len(diagnostics.Errors()) == 0 || diagnostics.Contains("private") || failure != "TLS" && !diagnostics.Contains(failure) {
			t.Errorf("%s: %s", failure, diagnostics)
		}
	}

	var log bytes.Buffer
	tfbase.Log(tflogtest.RootLogger(t.Context(), &log), "downloading "+signed("a.raw")+" to /a.raw", nil)
	if logged := log.String(); strings.Contains(logged, "private") || !strings.Contains(logged, "/a.raw?*** to") {
		t.Errorf("a line of a task is logged as %s", logged)
	}
}

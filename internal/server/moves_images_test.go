package server_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestMovedImageIsNotUpdated matters because an update fires replace_triggered_by.
func TestMovedImageIsNotUpdated(t *testing.T) {
	t.Parallel()
	const url, content = "https://images.example.com/os.iso", "an image"
	lab, local, sum := newMovesLab(t), filepath.Join(t.TempDir(), "os.iso"), fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
	protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/os.iso", []byte(content)))
	protocol.Must(t, os.WriteFile(local, []byte(content), 0o600))
	move := func(from, source string) *protocol.Resource {
		r, _ := lab.Move(t, from, "proxmox_image", `{"id": "local:iso/os.iso", "node_name": "pve1", "pve_node": "pve1", `+source+`}`)
		return r
	}
	image := func(source object) protocol.Step {
		return protocol.Step{Config: source.With(t, "storage", "local").With(t, "content", "iso")}
	}
	download := `"url": "` + url + `", "checksum_algorithm": "sha256", "checksum": "` + sum + `"`
	for _, test := range []struct {
		from, source string
		config       object
	}{
		{bpg + "download_file", `"url": "` + url + `", "checksum": null, "verify": true`, object{"url": url}},
		{bpg + "download_file", download + `, "verify": false`, object{"url": url, "checksum": "sha256:" + sum, "verify_certificates": false}},
		{bpg + "download_file", `"url": "` + url + `.gz", "decompression_algorithm": "gz"`, object{"url": url + ".gz", "compression": "gz"}},
		{bpg + "file", `"source_file": [{"path": "` + url + `", "checksum": "` + sum + `", "insecure": false}]`, object{"url": url, "checksum": "sha256:" + sum}},
		{bpg + "file", fmt.Sprintf(`"source_file": [{"path": %q, "checksum": ""}]`, local), object{"source_file": local}},
		{"proxmox_storage_iso", download, object{"url": url, "checksum": "sha256:" + sum}},
	} {
		r := move(test.from, test.source)
		if saved := r.Run(t, image(test.config)); saved.Verb != protocol.NoOp {
			t.Errorf("%s: the plan is %s: %v %s", test.source, saved.Verb, protocol.Differences(saved.Before, saved.After), saved.Planning)
		}
		r.WantSettled(t, image(test.config))
	}

	mirror := image(object{"url": "https://mirror.example.com/os.iso"})
	if verb := move(bpg+"download_file", download).Save(t, mirror).Verb; verb != protocol.Update {
		t.Errorf("another URL in the moving plan is %s, want an update", verb)
	}
	r := move(bpg+"download_file", `"url": "`+url+`"`)
	r.Run(t, image(object{"url": url}))
	if verb := r.Save(t, mirror).Verb; verb != protocol.Replace {
		t.Errorf("another URL after the move is %s, want a replacement", verb)
	}
	r = move(bpg+"file", fmt.Sprintf(`"source_file": [{"path": %q}]`, local))
	r.Refresh(t)
	r.Refresh(t)
	protocol.Must(t, os.WriteFile(local, []byte("AN IMAGE"), 0o600))
	if verb := r.Save(t, image(object{"source_file": local})).Verb; verb != protocol.Replace {
		t.Errorf("new contents of the same size are %s, want a replacement", verb)
	}
}

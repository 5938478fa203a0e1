package image_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestReplacementNeedsItsURL(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"provider", "node"} {
		for _, how := range []string{"edit", "another name", "-replace", "taint"} {
			t.Run(by+"/"+how, func(t *testing.T) {
				t.Parallel()
				lab, server := newLab(t), serve(t, map[string]string{"/tools-1.iso": "one", "/tools-2.iso": "second"})
				config := iso(protocol.Object{"url": server + "/tools-1.iso", "file_name": "tools.iso", "download_by": by})
				image := lab.Manage(t, kind)
				apply(t, image, config)

				step := protocol.Step{Config: config.With(t, "url", server+"/tools-3.iso"), Replace: how == "-replace"}
				if how == "another name" {
					step.Config = step.Config.With(t, "file_name", "new.iso")
				}
				image.Tainted = how == "taint"
				saved := image.Run(t, step)
				if saved.Verb != protocol.Refused {
					t.Fatalf("the plan is %s: %s", saved.Verb, saved.Diagnostics())
				}
				saved.Planning.Single(t, "local:iso/tools.iso: its new URL has no file", "tools-3.iso", "Correct the URL")
				if image.Refresh(t); image.State == nil {
					t.Fatal("the old image is gone")
				}

				step.Config = step.Config.With(t, "url", server+"/tools-2.iso")
				if saved := image.Run(t, step); saved.Verb != protocol.Replace || len(saved.Diagnostics()) != 0 {
					t.Fatalf("with the corrected URL, the plan is %s: %s", saved.Verb, saved.Diagnostics())
				}
				image.WantSettled(t, step)
			})
		}
	}
}

// TestNewImageMayAwaitItsURL has no old file to lose, and another resource of the run may publish the new one.
func TestNewImageMayAwaitItsURL(t *testing.T) {
	t.Parallel()
	lab, server := newLab(t), serve(t, nil)
	for _, by := range []string{"provider", "node"} {
		config := iso(protocol.Object{"url": server + "/" + by + ".iso", "download_by": by})
		if saved := lab.Manage(t, kind).Save(t, protocol.Step{Config: config}); saved.Verb != protocol.Create || len(saved.Planning) != 0 {
			t.Errorf("by the %s, the plan is %s: %s", by, saved.Verb, saved.Planning)
		}
	}
}

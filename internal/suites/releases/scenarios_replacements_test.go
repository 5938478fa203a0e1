package releases

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
)

// These scenarios replace guests in ways that a release has applied, and that no later check may refuse.

// beforeReplacementChecks is the last release that did not check the new guest of a replacement.
const beforeReplacementChecks = "68653206"

const replacedOne = "1 added, 0 changed, 1 destroyed"

var asRoot = map[string]string{"username": `"root@pam"`}

// replaceWithWarning plans the replacement of a guest that has a need. provide stands for what the same run does first.
func replaceWithWarning(t *testing.T, s *stage, need, warning string, provide func()) {
	t.Helper()

	s.allowReplacements(t)
	s.set(t, "need", need)
	acctest.OutputContains(t, acctest.MustRun(t, s.workspace, "plan", "-out=saved"), warning)
	provide()
	acctest.OutputContains(t, s.apply(t, "saved"), replacedOne)
	wantGuests(t, s, map[int]string{oldVM: running})
}

func inheritSourcedBridge(t *testing.T, s *stage) {
	acctest.Must(t, s.Lab.Faults().AddSourcedBridge("pve1", "vmbr7"))
	s.byHand(t, http.MethodPut, "/nodes/pve1/qemu/9001/config", "net0=virtio,bridge%3Dvmbr7")
	s.allowReplacements(t)
	s.set(t, "need", "bridge")
	acctest.OutputContains(t, s.apply(t), "an inherited bridge is missing", replacedOne)
	wantGuests(t, s, map[int]string{oldVM: running})
}

func createMappingLater(t *testing.T, s *stage) {
	replaceWithWarning(t, s, "mapping", "lacks a resource mapping", func() {
		s.byHand(t, http.MethodPost, "/cluster/mapping/pci", "id=gpu&map=node%3Dpve1,path%3D0000:00:05.0,id%3D1af4:1044,subsystem-id%3D1af4:1044")
	})
}

func makeVLANAwareLater(t *testing.T, s *stage) {
	replaceWithWarning(t, s, "trunks", "cannot carry its VLANs", func() { labtest.MakeVLANAware(t, s.Lab) })
}

func uploadHookScriptLater(t *testing.T, s *stage) {
	const script = "local:snippets/own.sh"
	replaceWithWarning(t, s, script, "hook script is missing", func() { acctest.Must(t, s.Lab.AddSnippet(script)) })
}

func useUnlistedHookScript(t *testing.T, s *stage) {
	const script = "seeds:snippets/own.sh"
	acctest.Must(t, s.Lab.AddSnippet(script))
	s.allowReplacements(t)
	s.set(t, "need", script)
	output := s.apply(t)
	if acctest.OutputContains(t, output, replacedOne); strings.Contains(output, "hook script") {
		t.Errorf("a list without snippets has led to a finding:\n%s", output)
	}
	wantGuests(t, s, map[int]string{oldVM: running})
}

func replaceFullRange(t *testing.T, s *stage) {
	s.allowReplacements(t)
	s.set(t, "template", "9001")
	acctest.OutputContains(t, s.apply(t), "3 added, 0 changed, 3 destroyed")
	wantGuests(t, s, map[int]string{20000: running, 20001: running, 20002: running})
}

func replaceOnDefaultLab(t *testing.T, s *stage) {
	s.allowReplacements(t)
	s.set(t, "template", "9001")
	output := s.apply(t)
	if acctest.OutputContains(t, output, "2 added, 0 changed, 2 destroyed"); strings.Contains(output, "may not start") {
		t.Errorf("the default lab lacks something:\n%s", output)
	}
	wantGuests(t, s, map[int]string{20000: running, 20001: running})
}

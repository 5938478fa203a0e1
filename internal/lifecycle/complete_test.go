package lifecycle

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestComplete checks that one gate read covers both the start and the last write, and that the
// write only removes " creating" from the marker.
func TestComplete(t *testing.T) {
	t.Parallel()

	running := pvetest.UPIDOf("qmstart", "10000")
	unfinished := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "description", "hello\n\n"+pvetest.Creating.String()))
	finished := "hello\n\n" + strings.TrimSuffix(pvetest.Creating.String(), " creating")
	started := pvetest.Steps(unfinished, pvetest.On(startCall).Data(running), pvetest.TaskSteps(running, "OK"))
	last := pvetest.On(pvetest.WriteGuest).With("digest", "d1").With("description", finished)
	done := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "digest", "d2"))
	tests := map[string][]pvetest.Step{
		"one read": pvetest.Steps(started, last),
		"concurrent change during the wait": pvetest.Steps(started, last.Fail(500, "checksum mismatch (file change by other user?)"),
			pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "description", "hi\n\n"+pvetest.Creating.String(), "digest", "d3")),
			pvetest.On(pvetest.WriteGuest).With("digest", "d3").With("description", strings.Replace(finished, "hello", "hi", 1))),
		"lock file held":                   pvetest.Steps(started, last.Fail(500, "can't lock file '/x' - got timeout"), unfinished, last),
		"response lost, write applied":     pvetest.Steps(started, last.Cut(), done),
		"response lost, write not applied": pvetest.Steps(started, last.Cut(), unfinished, last),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.Script(t, list...)
			completion, err := StartNew(t.Context(), c, ourGuest(), nil, PowerOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Complete(t.Context(), ourGuest(), completion); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestCompleteWithoutStartChecksOwnership checks that Complete consults the gate if it has no usable completion.
func TestCompleteWithoutStartChecksOwnership(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)), pvetest.On(pvetest.WriteGuest).With("digest", "d1"))
	if _, err := c.Complete(t.Context(), ourGuest(), nil); err != nil {
		t.Error(err)
	}
	c = clienttest.Script(t, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000, Creating: true})))
	if _, err := c.Complete(t.Context(), ourGuest(), nil); err == nil {
		t.Error("an unmanaged guest's creation was completed, want an error")
	}
}

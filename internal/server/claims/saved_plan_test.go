package claims

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// keepsPrivate is a server whose apply fails, so that the CLI stores the planned private state.
type keepsPrivate struct{ rawvalue.Server }

func (keepsPrivate) ApplyResourceChange(_ context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	return &tfprotov6.ApplyResourceChangeResponse{NewState: req.PriorState, Private: req.PlannedPrivate}, nil
}

func TestSavedDestroyDoesNotGetIntoTheState(t *testing.T) {
	t.Parallel()
	for _, own := range []string{"", `{"own":"e30="}`} {
		planned := handover.EditPrivate([]byte(own), func(keys handover.PrivateKeys) { keys[savedKey("token")] = []byte("{}") })
		if !savedEntry.Match(planned) {
			t.Fatalf("%s has no destroy", planned)
		}
		s := &server{Server: keepsPrivate{}}
		resp, err := s.ApplyResourceChange(t.Context(), &tfprotov6.ApplyResourceChangeRequest{
			PlannedState: &tfprotov6.DynamicValue{MsgPack: rawvalue.Null}, PlannedPrivate: planned,
		})
		if err != nil || string(resp.Private) != own {
			t.Errorf("got %v and %v, want %s", resp, err, own)
		}
	}
}

func TestUnreadablePlanHasNoDestroys(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tfplan")
	if err := os.WriteFile(file, []byte(`{"encrypted_data":"e30=","`+savedKey("token")+`":"e30="}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, each := range []string{file, file + ".missing"} {
		if saved := readSaved(each); len(saved) > 0 {
			t.Errorf("%s has %v", each, saved)
		}
	}
}

package settings

import (
	"reflect"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func bookkeepingOf(text string, isProvisioned bool) Bookkeeping {
	return BookkeepingIn(Document{Values: map[string]attr.Value{AppliedName: types.StringValue(text), "provisioned": types.BoolValue(isProvisioned)}})
}

func TestReleasedBookkeepingIsWrittenAsItWasRead(t *testing.T) {
	t.Parallel()
	leftovers := []string{"copy-of-the-storage:vm-100-disk-1", "left-over:vm-100-disk-2"}
	digest := records.Fingerprint(leftovers[0])
	stored := AppliedLabel + "2:a,copy-" + digest + "0123456789ab=o,scsi0=po adopts:abc later.setting volume:" + leftovers[0] + " volume:" + leftovers[1]
	want := Bookkeeping{
		Applied: Applied{"name": true, `disks["scsi0"]`: true, "later.setting": true}, AdoptedUID: "abc", WasConfigured: true,
		Known: proxmox.KnownVolumes{Slots: []string{"scsi0"}, Leftovers: leftovers, Fingerprints: []proxmox.VolumeFingerprint{{IDDigest: digest, Value: "0123456789ab"}}},
	}
	if got := bookkeepingOf(stored, true); !reflect.DeepEqual(got, want) || TextOf(got.Value()) != stored {
		t.Errorf("%q is read as %+v, and written as %s", stored, got, got.Value())
	}
}

func TestOnlyAnUnfinishedGuestIsAsCopied(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"": true, "volume:scsi0": true, "name": false, "adopts:abc": false} {
		if unfinished, finished := bookkeepingOf(text, false).IsAsCopied(), bookkeepingOf(text, true).IsAsCopied(); unfinished != want || finished {
			t.Errorf("with %q, an unfinished guest is as copied: %t, and a finished one: %t", text, unfinished, finished)
		}
	}
}

func TestSentPathsAreNoSignOfAConfiguredGuest(t *testing.T) {
	t.Parallel()
	const sent = "2:sent:2%3Aa%2Cscsi0%3Dp+later.setting="
	for stored, slots := range map[string][]string{sent: nil, AppliedLabel + "2:scsi0=o " + sent: {"scsi0"}} {
		want := Bookkeeping{Applied: Applied{"name": true, `disks["scsi0"]`: true, "later.setting": true}, Known: proxmox.KnownVolumes{Slots: slots}}
		if got := bookkeepingOf(stored, false); !reflect.DeepEqual(got, want) || TextOf(want.Value()) != stored || len(expand(stored)) != len(slots) {
			t.Errorf("%q has the words %q, is read as %+v, and written as %s", stored, expand(stored), got, want.Value())
		}
	}
}

package acctest

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

func TestNamesAreTranslatedOnce(t *testing.T) {
	const template = "local:vztmpl/alpine.tar.xz"
	t.Setenv("PROXMOX_CONTAINER_TEMPLATE", template)
	t.Setenv("PROXMOX_STORAGE", "local-lvm2")
	target := startLab(t, pvelab.Options{})
	for _, seeds := range []string{"local", "terraform-seeds"} {
		t.Setenv("PROXMOX_SEED_STORAGE", seeds)
		names, want := namesOf(t, target), template+" local-lvm2 "+seeds+":iso/a.iso"
		for _, text := range []string{"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst local-lvm seeds:iso/a.iso", want} {
			if got := names.Replace(text); got != want {
				t.Errorf("%q is translated to %q, want %q", text, got, want)
			}
		}
	}
}

func TestOnlyTheTemplatesVMIDIsTranslated(t *testing.T) {
	target := &Target{Template: 100, translator: strings.NewReplacer()}
	if got, want := target.Translate("template  = 9000, mtu = 9000, template = 90001"), "template  = 100, mtu = 9000, template = 90001"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

package codec_test

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

func TestHideURLSecrets(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`Get "http://ann:pw@host:80/a.raw?sig=x&t=1": EOF`:       `Get "http://***@host:80/a.raw?***": EOF`,
		"downloading https://token@host/a.iso to /var/lib/a.iso": "downloading https://***@host/a.iso to /var/lib/a.iso",
		"see 'https://a/b?c=d', then ftp://ann:p@w@[::1]:21/c.":  "see 'https://a/b?***', then ftp://***@[::1]:21/c.",
		"https://ann:p/w?x@host/a":                               "https://***@host/a",
		"https://host?mail=a@b":                                  "https://host?***",
		"https://[::1]:8006/a@2x.iso#top, root@pam?":             "https://[::1]:8006/a@2x.iso#top, root@pam?",
	} {
		got := codec.HideURLSecrets(text)
		if got != want || codec.HideURLSecrets(got) != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}

package textfile_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/textfile"
)

const (
	blob   = "AAAAC3NzaC1lZDI1NTE5AAAAIEGhmjZRhwJ4XvXtEJ4HZmBHsyr6gvz6Yx4xYtK7sEzk"
	bare   = "ssh-ed25519 " + blob
	sshKey = bare + " ann@laptop"
)

func TestSoundSSHKeysHaveNoProblem(t *testing.T) {
	t.Parallel()
	for _, form := range []string{
		"", bare, sshKey + "\n\n# Bob\n" + bare, "  " + sshKey + "\n\t" + sshKey, `"` + sshKey + `"`, bare + " Ann’s\u00a0laptop: work",
		"#" + sshKey, "# old: " + sshKey, "# sk-ssh-ed25519 AAAA", sshKey + "\n" + textfile.BOM + sshKey, strings.Replace(sshKey, " ", "\t", 2),
		`restrict,No-Pty,from="10.0.0.0/8,!a",command="echo \"` + bare + `\"" ` + sshKey,
	} {
		for encoding, content := range encodings(form) {
			if problems := textfile.SSHKeyProblems(content); form != "" && len(problems) > 0 {
				t.Errorf("%q in %s: %v", form, encoding, problems)
			}
		}
	}
}

func TestSSHKeyProblemsNameTheCause(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		sshKey + sshKey:               "1 lost: has several keys",
		"\n" + sshKey + `\n` + sshKey: "2 lost: has several keys",
		sshKey + "\r" + sshKey:        "1 lost: has several keys",
		"# Ann" + sshKey:              "1 lost: is a comment that runs into a key",
		"- " + sshKey:                 "1 lost: has text before the key",
		"no-pty, restrict " + sshKey:  "1 lost: has text before the key",
		"from=“10.0.0.1” " + sshKey:   "1 lost: has text before the key",
		"ssh-ed25519\u00a0" + blob:    "1 lost: has text before the key that is not a list of sshd's options, or an unusual space",
		"ssh-dss AAAAB3NzaC1kc3M=":    "1 lost: has a DSA key",

		bare + bare:                  "1 invalid: has several keys",
		`["` + sshKey + `"]`:         "1 invalid: has no valid key",
		bare[:50] + "\n" + bare[50:]: "1 invalid: has no valid key",
		sshKey + "\n" + bare[:50]:    "2 invalid: has no valid key",
		"~/.ssh/id_ed25519.pub":      "1 invalid: has no valid key",
		encoded(sshKey):              "1 invalid: has no valid key",
	} {
		got := ""
		for _, each := range textfile.SSHKeyProblems(content) {
			got += fmt.Sprintf("%d %s: %s\n", each.Line, map[bool]string{true: "invalid", false: "lost"}[each.Invalid], each.Text)
		}
		if !strings.HasPrefix(got, want) || strings.Count(got, "\n") != 1 {
			t.Errorf("%q: %s, want %q", content, got, want)
		}
	}
}

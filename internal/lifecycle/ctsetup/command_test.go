package ctsetup

import (
	"math/rand/v2"
	"net/netip"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	uid      = "7d9c1f6e-0000-4000-8000-000000000001"
	otherUID = "7d9c1f6e-0000-4000-8000-000000000002"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// argumentsOf splits an entrypoint as LXC does: at spaces, except within quotes that start a word. It has no escapes.
func argumentsOf(command string) (arguments []string) {
	for _, word := range regexp.MustCompile(`'([^']*)'|"([^"]*)"|(\S+)`).FindAllStringSubmatch(command, -1) {
		arguments = append(arguments, word[1]+word[2]+word[3])
	}
	return arguments
}

func TestAnyScriptIsOneWordOfTheCommand(t *testing.T) {
	t.Parallel()
	random := make([]byte, MaxScript)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for name, test := range map[string]struct{ script, arrives string }{
		"empty":   {"", ""},
		"quotes":  {"' \" $(x) `x` \\ é\x00\n", "' \" $(x) `x` \\ é\x00\n"},
		"Windows": {"\ufeff#!/bin/sh\r\na\rb\ufeff\r\n", "#!/bin/sh\na\rb\ufeff\n"},
		"largest": {string(random), strings.ReplaceAll(string(random), "\r\n", "\n")},
	} {
		command := Command(uid, Script{Text: test.script}, Network{HasAddress: true, IPv4: 1})
		arguments := argumentsOf(command)
		if len(arguments) != 8 || len(command) >= 128<<10 || regexp.MustCompile(`[^ -~]`).MatchString(command) {
			t.Fatalf("%s: the command has %d words and %d bytes, want 8 words of printable ASCII below the kernel's limit", name, len(arguments), len(command))
		}
		if found, _ := records.ParseSetupCommand(command); found != uid {
			t.Errorf("%s: the command is recognized as that of %q", name, found)
		}
		must(t, child.Command(t, "sh", "-n", "-c", arguments[2]).Run())
		unpacked, err := child.Command(t, "sh", "-c", `printf %s "$0" | base64 -d | gzip -d`, arguments[7]).Output()
		if err != nil || string(unpacked) != test.arrives {
			t.Errorf("%s: %.100q arrives (%v), want %.100q", name, unpacked, err, test.arrives)
		}
	}
}

// A container that an earlier release has started reports these addresses.
func TestResults(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"127.83.69.0":   "success",
		"127.83.69.1":   "its setup script exited with status 1",
		"127.83.69.255": "its setup script exited with status 255",
		"127.83.70.1":   "the container was stopped or rebooted before its setup script ended",
		"127.83.70.2":   "its setup script could not be unpacked",
		"127.83.70.3":   "its write-only setup script was not on its root volume",
		"127.83.70.0":   "its setup script could not be unpacked",
		"127.83.71.0":   "none",
		"127.84.69.0":   "none",
		"10.83.69.0":    "none",
		"::1":           "none",
	} {
		addresses := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8"), netip.MustParsePrefix(address + "/32")}
		got := "none"
		if found, err := ResultIn([]proxmox.AgentInterface{{Name: "eth0"}, {Name: "lo", IPs: addresses}}); err != nil {
			got = err.Error()
		} else if found {
			got = "success"
		}
		if got != want {
			t.Errorf("the result of %s is %q, want %q", address, got, want)
		}
	}
}

// Proxmox VE checks each line of a container's keys with ssh-keygen.
func TestPrivateScriptIsTheCommentOfAValidKey(t *testing.T) {
	t.Parallel()
	random := make([]byte, MaxScript)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	script := Script{Text: string(random), IsPrivate: true}
	if Command(uid, script, Network{}) != Command(uid, Script{IsPrivate: true}, Network{}) {
		t.Error("the entrypoint depends on the private script")
	}
	if _, err := exec.LookPath("ssh-keygen"); err != nil {
		t.Skip("needs ssh-keygen")
	}
	file := filepath.Join(t.TempDir(), "key")
	writeFile(t, file, script.SSHKeys()[0])
	must(t, child.Command(t, "ssh-keygen", "-l", "-f", file).Run())
}

package seed_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/seed"
)

const shebang = "#!/bin/sh\n"

// scripts has scripts with the start of their warning, or "" if they print the line nginx.
var scripts = map[string]struct{ content, warns string }{
	"CRLF":                       {strings.ReplaceAll(script, "\n", "\r\n"), ""},
	"two scripts":                {shebang + "true\n" + script, ""},
	"conditional exit":           {shebang + "if false; then\nexit 1\nfi\n" + script, ""},
	"headers in a here-document": {shebang + "cat <<-'END'\n#cloud-config\n#!/usr/bin/perl\n“\n\tEND\necho nginx\n", ""},
	"headers in quotes":          {shebang + "echo '\n#cloud-config\n' \"“a”#!/bin/sh\" $((1<<2)) # it’s\necho nginx\n", ""},

	"CRLF after LF":           {shebang + "echo nginx\r\n", "line 2: this line ends with CRLF"},
	"CR":                      {strings.ReplaceAll(script, "\n", "\r"), "line 1: the lines end with a carriage return"},
	"escaped line breaks":     {`#!/bin/sh\necho nginx`, `line 1: there are the two characters \n`},
	"no-break space after #!": {"#!/bin/sh\u00a0\necho nginx\n", "line 1: there is a no-break space"},
	"no-break space":          {shebang + "echo\u00a0nginx\n", "line 2: a command has a typographic"},
	"typographic quotes":      {shebang + "echo “nginx”\n", "line 2: a command has a typographic"},
	"cloud-config follows":    {shebang + "true\n" + config, "line 3: a cloud-config follows"},
	"script follows an exit":  {shebang + "exit 0\n" + script, "line 3: a second script follows the exit"},
	"Python follows":          {shebang + "#!/usr/bin/python3\nprint('nginx')\n", "line 2: a script for another interpreter"},
	"no line break between":   {shebang + "echo nginx" + shebang, "line 2: another file is appended"},
	"indented terminator":     {shebang + "  true <<END\n  END\necho nginx\n", "line 3: the word that ends a here-document"},
}

func TestInspectScripts(t *testing.T) {
	t.Parallel()
	for name, test := range scripts {
		wantWarning(t, name, seed.InspectUserData(test.content), test.warns)
	}
}

func TestJoinedFilesAreNamed(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		config + script:          "line 3: a script begins inside the cloud-config",
		header + "a: b" + script: "line 2: another file is appended without a line break",
		`#cloud-config\na: b`:    `line 1: there are the two characters \n`,
	} {
		if err := seed.CheckUserData(content); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
	const written = header + "write_files:\n- path: /a\n  "
	for content, want := range map[string]string{
		config + header + "runcmd: [ls]\n":                                  "",
		written + "content: |\n    #!/bin/sh\r\n    a: '#cloud-config'\r\n": "",
		config + config:                                              "line 4: a key appears twice",
		header + "hostname: a" + config:                              "line 2: another file is appended without a line break",
		config + shebang + "echo a: b\n":                             "line 3: a script begins inside",
		header + "runcmd:\n- echo “a”\n":                             "line 3: a command has a typographic",
		header + `runcmd: ["ls\r\nls"]`:                              "line 2: a command has CRLF",
		written + `content: "#!/bin/sh\r\nls"`:                       "line 3: a script in write_files has CRLF",
		written + "encoding: b64\n  content: " + encoded(bom+script): "line 3: a script in write_files has a byte order mark",
		message(part("text/plain", config)) + script:                 "line 10: text follows the closing boundary",
	} {
		if err := seed.CheckUserData(content); err != nil {
			t.Errorf("%q: %v", content, err)
		}
		wantWarning(t, content, seed.InspectUserData(content), want)
	}
}

func TestSyntaxErrorsNameWhatWasPasted(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"```yaml\nversion: 2\n```\n":           "Line 1 is a Markdown code fence",
		"version:\u00a02\nethernets: {}\n":     "Line 1 has a no-break space",
		"version: 2\nethernets:\n\teth0: {}\n": "Line 3 is indented with a tab",
		"version: 1\nconfig:\n– a\n– b\n":      "Line 3 has a typographic dash",
		"version: 2\na: “b: c”\n":              "Line 2 has typographic quotes",
	} {
		if err := seed.CheckNetworkConfig(content); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}

const (
	firstKey  = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJmQ3w5nVb0c1m0Yx8n1m2m3n4o5p6q7r8s9t0u1v2w3"
	secondKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEGhmjZRhwJ4XvXtEJ4HZmBHsyr6gvz6Yx4xYtK7sEzk"
)

// keyLists has values of ssh_authorized_keys with the start of their warning, or "" if cloud-init
// writes secondKey at the start of a line.
var keyLists = map[string]string{
	`[` + firstKey + `, ` + secondKey + `]`:           "",
	`["` + firstKey + ` a\r\n` + secondKey + ` b\n"]`: "",
	`["` + firstKey + `\n` + secondKey + `"]`:         "line 2: an entry has several SSH keys and the first has no comment",
	`["# b\n` + secondKey + `"]`:                      "line 2: an entry of the SSH keys begins with a comment",
	`["` + firstKey + ` a` + secondKey + `"]`:         "line 2: an entry of the SSH keys has several keys",
	`["\ufeff` + secondKey + `"]`:                     "line 2: an SSH key has a byte order mark",
	`[[` + secondKey + `]]`:                           "line 2: an entry of ssh_authorized_keys is a list",
	"\n- " + secondKey + " b: laptop":                 `line 3: an SSH key with ": "`,
	"\n- " + secondKey[:50] + "\n  " + secondKey[50:]: "line 3: an entry of the SSH keys has no valid key",
}

func TestInspectSSHKeys(t *testing.T) {
	t.Parallel()
	for list, want := range keyLists {
		wantWarning(t, list, seed.InspectUserData(header+"ssh_authorized_keys: "+list), want)
	}
	wantWarning(t, "string", seed.InspectUserData(header+"ssh_authorized_keys: "+firstKey), "line 2: ssh_authorized_keys is not a list")
	wantWarning(t, "Kairos", seed.InspectUserData(header+"ssh_authorized_keys: [github:ann]"), "")
	wantWarning(t, "meta data", seed.InspectMetaData("public-keys: |\n  "+firstKey+"\n  "+secondKey), "")
}

// useScriptsAndKeys has cloud-init write each script and each list of keys as at boot, and reports
// whether the script prints its line, and whether the key starts a line.
const useScriptsAndKeys = `
import json, os, subprocess, sys
from cloudinit import ssh_util, util
scripts, lists, key = json.load(sys.stdin)
def prints(script):
    path = os.path.join(sys.argv[1], "script")
    util.write_file(path, util.dos2unix(script), 0o700)
    try:
        return b"nginx" in subprocess.run([path], capture_output=True, stdin=subprocess.DEVNULL).stdout.split(b"\n")
    except OSError:
        return False
def writes(text):
    entries = [ssh_util.AuthKeyLineParser().parse(str(each)) for each in util.load_yaml("a: " + text)["a"]]
    return any(line.startswith(key[0]) for line in ssh_util.update_authorized_keys([], entries).split("\n"))
json.dump([prints(each) for each in scripts] + [writes(each) for each in lists], sys.stdout)
`

func TestScriptAndKeyWarningsAgreeWithCloudInit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("cloud-init"); err != nil {
		t.Skip("cloud-init is not installed: apt-get install cloud-init")
	}
	var contents, warnings []string
	for _, test := range scripts {
		contents, warnings = append(contents, test.content), append(warnings, test.warns)
	}
	lists := slices.Collect(maps.Keys(keyLists))
	for _, list := range lists {
		warnings = append(warnings, keyLists[list])
	}
	input, _ := json.Marshal([][]string{contents, lists, {secondKey}})
	cmd := child.Command(t, "/usr/bin/python3", "-c", useScriptsAndKeys, t.TempDir())
	var complaint strings.Builder
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &complaint
	output, err := cmd.Output()
	var works []bool
	if err != nil || json.Unmarshal(output, &works) != nil || len(works) != len(warnings) {
		t.Fatalf("%v: %s%s", err, output, complaint.String())
	}
	for i, content := range slices.Concat(contents, lists) {
		if works[i] != (warnings[i] == "") {
			t.Errorf("%q works: %t; its warning is %q", content, works[i], warnings[i])
		}
	}
}

package seed_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/seed"
)

const (
	header = "#cloud-config\n"
	// probe is what cloud-init should find in each case, as this value or in a script.
	probe  = "packages: [nginx]\n"
	config = header + probe
	script = "#!/bin/sh\necho nginx\n"
	bom    = "\ufeff"
)

func gzipped(content string) string {
	var packed bytes.Buffer
	writer, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	_, _ = writer.Write([]byte(content))
	_ = writer.Close()
	return packed.String()
}

func encoded(content string) string { return base64.StdEncoding.EncodeToString([]byte(content)) }

func utf16(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}

func part(contentType, content string, headers ...string) string {
	return strings.Join(append(headers, "Content-Type: "+contentType), "\r\n") + "\r\n\r\n" + content
}

func message(parts ...string) string {
	return "Content-Type: multipart/mixed; boundary=\"B\"\nMIME-Version: 1.0\r\n\r\n--B\r\n" + strings.Join(parts, "\r\n--B\r\n") + "\r\n--B--\r\n"
}

const (
	inBase64 = "Content-Transfer-Encoding: base64"
	named    = `Content-Disposition: attachment; filename="a.sh"`
)

// userData has test inputs with the start of their warning, or "" if cloud-init finds the probe.
var userData = map[string]struct{ content, warns string }{
	"cloud-config":            {config, ""},
	"CRLF":                    {strings.ReplaceAll(config, "\n", "\r\n"), ""},
	"indented":                {"\n  #cloud-config\n  " + probe, ""},
	"document markers":        {header + "---\n" + probe + "...\n", ""},
	"tabs in text":            {config + "a: \"b\tc\" # d\te\nf: |\n  \tg\th\n  \t\ni: 'j\n\tk'\n", ""},
	"anchors and safe tags":   {config + "a: &x {b: !!str 1}\nc: {<<: *x, d: 2024-02-29}\ne: f?\n", ""},
	"script":                  {script, ""},
	"gzip":                    {gzipped(config), ""},
	"MIME":                    {message(part("text/cloud-config", probe), part("text/x-shellscript", "#!/bin/sh\n")), ""},
	"MIME in gzip":            {gzipped(message(part("text/plain", config))), ""},
	"gzip in MIME":            {message(part("application/x-gzip", encoded(gzipped(config)), inBase64)), ""},
	"MIME, envelope line":     {"From nobody Mon Jan  1 00:00:00 2024\n" + message(part("text/plain", script)), ""},
	"MIME, unclosed":          {strings.TrimSuffix(message(part("text/plain", config)), "--B--\r\n"), ""},
	"MIME, BOM in base64":     {message(part("text/cloud-config", encoded(bom+config), inBase64)), ""},
	"MIME, merged":            {message(part("text/plain", config), part("text/cloud-config", "packages: [git]\n", "X-Merge-Type: list(append)+dict(no_replace,recurse_list)+str()")), ""},
	"archive":                 {"#cloud-config-archive\n- content: 'packages: [nginx]'\n", ""},
	"MIME-Version as a value": {config + "a: 'MIME-Version: 1.0'\n", ""},

	"BOM":                  {bom + config, "line 1: it begins with a byte order mark"},
	"BOM, script":          {bom + script, "line 1: it begins with a byte order mark"},
	"BOM, MIME":            {bom + message(part("text/plain", config)), "line 1: it begins with a byte order mark"},
	"UTF-16":               {utf16(config), "it is encoded in UTF-16"},
	"Latin-1":              {config + "a: caf\xe9\n", "it is not YAML"},
	"dashes first":         {"---\n" + config, "line 2: the header is not the first line"},
	"comment first":        {"# managed\n\n" + script, "line 3: the header is not the first line"},
	"quoted":               {`"` + config + `"`, "line 1: there is a quote"},
	"code fence":           {"```yaml\n" + config + "```\n", "line 1: it is in a Markdown code fence"},
	"base64":               {encoded(config), "it is still in base64"},
	"base64 of gzip":       {encoded(gzipped(config)), "it is still in base64"},
	"file name":            {"./cloud-init/nginx.yaml", "it is the name of a file"},
	"URL":                  {"https://example.com/nginx", "line 1: it is a URL"},
	"yamlencode alone":     {"\"packages\":\n- \"nginx\"\n", "line 1: it looks like a cloud-config"},
	"no shebang":           {"apt-get install nginx\n", "line 1: it begins with no header"},
	"indented script":      {"  " + script, "line 1: the script does not begin with #!"},
	"gzip twice":           {gzipped(gzipped(config)), "inside the gzip: it is compressed twice"},
	"gzip, truncated":      {gzipped(config)[:20], "the gzip data is truncated"},
	"gzip, invalid YAML":   {gzipped(config + " a: b\n"), "inside the gzip: line 3: it is not YAML"},
	"two documents":        {config + "---\nruncmd: [ls]\n", "line 3: a second YAML document"},
	"dashes last":          {config + "---\n", "line 3: a second YAML document"},
	"tab after colon":      {config + "hostname:\tweb\na: b\n", "line 3: there is a tab"},
	"tab at the end":       {config + "hostname: web\t\n", "line 3: there is a tab"},
	"tab before comment":   {config + "a: 'b'\t# c\n", "line 3: there is a tab"},
	"tab in a command":     {config + "a: \"\t\"\nruncmd:\n  - a\tb\n", "line 5: there is a tab"},
	"key twice":            {config + "packages: [git]\n", "line 3: a key appears twice, so its value on line 2"},
	"tag":                  {config + "password: !secret\n", "line 3: a value begins with !"},
	"unrendered template":  {config + "hostname: {{ name }}\n", "line 3: a key is a mapping"},
	"equals sign":          {config + "runcmd: [[test, a, =, b]]\n", "line 3: a bare ="},
	"question mark":        {config + "runcmd: [[wget, http://example.com/?a]]\n", "line 3: there is a ?"},
	"no such date":         {config + "a: 2025-02-30\n", "line 3: a value looks like a date"},
	"anchor twice":         {config + "a: &x 1\nb: &x 2\n", "line 4: an anchor"},
	"misspelt key":         {header + "Package: [nginx]\n", "line 2: cloud-init does not know the key Package"},
	"no-break space":       {header + "\u00a0" + probe, "line 2: a key begins with a no-break space"},
	"colon in a command":   {header + "runcmd:\n  - echo nginx: up\n", `line 3: a command with ": "`},
	"command without list": {header + "runcmd: nginx\n", "line 2: runcmd is not a list"},
	"MIME without version": {strings.Replace(message(part("text/plain", config)), "MIME-Version: 1.0", "X: y", 1), "line 1: the MIME message has no MIME-Version"},
	"MIME, indented":       {"\n" + message(part("text/plain", config)), "line 1: there is whitespace before"},
	"MIME, other boundary": {strings.Replace(message(part("text/plain", config)), `"B"`, `"C"`, 1), "no part of the MIME message"},
	"MIME, unknown type":   {message(part("text/yaml", config)), "part 1: cloud-init has no handler"},
	"MIME, no header":      {message(part("text/plain", probe)), "part 1: line 1: it looks like a cloud-config"},
	"MIME, tab":            {message(part("text/plain", header), part("text/cloud-config", probe+"a:\tb\n")), "part 2: line 2: there is a tab"},
	"MIME, not ASCII":      {message(part("text/cloud-config", probe+"a: café\n")), "part 1: line 2: it has a character that is not ASCII"},
	"MIME, key replaced":   {message(part("text/plain", config), part("text/cloud-config", "packages: [git]\n")), "part 2: line 1: this key replaces the same key of part 1"},
	"MIME, same file name": {message(part("text/plain", script, named), part("text/plain", "#!/bin/sh\n", named)), "part 2: it has the same file name as part 1"},
	"archive, no list":     {"#cloud-config-archive\ncontent: 'packages: [nginx]'\n", "line 2: the archive is not a list"},
	"template, no header":  {"## template: jinja\n" + probe, "line 2: no header follows"},
}

func wantWarning(t *testing.T, name string, report seed.Report, want string) {
	t.Helper()
	if want == "" && len(report.Warnings) == 0 {
		return
	}
	if want == "" || len(report.Warnings) != 1 || !strings.HasPrefix(report.Warnings[0].Error(), want) || strings.Contains(report.Warnings[0].Error(), "nginx") {
		t.Errorf("%s: %v, want %q", name, report.Warnings, want)
	}
}

func TestInspectUserData(t *testing.T) {
	t.Parallel()
	for name, test := range userData {
		wantWarning(t, name, seed.InspectUserData(test.content), test.warns)
	}
	wantWarning(t, "network", seed.InspectUserData(config+"network: {version: 2}\n"), "line 3: cloud-init does not read the network")
	wantWarning(t, "gzip bomb", seed.InspectUserData(gzipped(strings.Repeat("\n", seed.MaxContent+1))), "it unpacks to more than")
}

func TestDataOfOtherSystemsGetNoWarning(t *testing.T) {
	t.Parallel()
	for _, content := range []string{
		"# Talos\nversion: v1alpha1\nmachine:\n\ttype: worker\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: a\n",
		"{\n\t\"ignition\": {\"version\": \"3.4.0\"}\n}", gzipped(`{"ignition": {}}`),
		"#ps1_sysnative\r\n", bom + "#ps1\r\n", utf16("<powershell>dir</powershell>"), "rem cmd\r\n",
		message(part("text/x-shellscript", "#ps1\r\n")), "## template: jinja\n#cloud-config\nhostname: {{ v1.instance_id }}\n", "",
	} {
		wantWarning(t, fmt.Sprintf("%q", content), seed.InspectUserData(content), "")
	}
}

// findProbes has cloud-init process each user data as at boot, and reports whether the probe is in
// the merged configuration, in a command that would run, or in an executable script.
const findProbes = `
import base64, glob, json, logging, sys, tempfile
from cloudinit import helpers, stages, util
from cloudinit.sources import DataSourceNone
logging.disable(logging.CRITICAL)
def finds(data):
    home = tempfile.mkdtemp(dir=sys.argv[1])
    config = {"system_info": {"distro": "debian", "paths": {"cloud_dir": home, "run_dir": home}}}
    init = stages.Init()
    init._cfg = config
    paths, distro = init.paths, init.distro
    source = init.datasource = paths.datasource = DataSourceNone.DataSourceNone(config, distro, paths)
    source.userdata_raw = data
    util.write_file(paths.get_runpath("instance_data_sensitive"), "{}")
    try:
        init._do_handlers(source.get_userdata(), init._default_handlers(), "once-per-instance")
        found = util.load_yaml(open(paths.get_ipath("cloud_config")).read(), {})
        commands = util.shellify(found.get("runcmd", []))
    except Exception:
        return False
    scripts = [open(name, "rb").read() for name in glob.glob(paths.get_ipath_cur("scripts") + "/*")]
    return "nginx" in found.get("packages", []) or "nginx" in commands or any(s.startswith(b"#!") and b"nginx" in s for s in scripts)
json.dump([finds(base64.b64decode(each)) for each in json.load(sys.stdin)], sys.stdout)
`

// TestWarningsAgreeWithCloudInit expects a warning exactly when cloud-init drops the probe.
func TestWarningsAgreeWithCloudInit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("cloud-init"); err != nil {
		t.Skip("cloud-init is not installed: apt-get install cloud-init")
	}
	names := slices.Sorted(maps.Keys(userData))
	var contents [][]byte
	for _, name := range names {
		contents = append(contents, []byte(userData[name].content))
	}
	input, _ := json.Marshal(contents)
	cmd := child.Command(t, "/usr/bin/python3", "-c", findProbes, t.TempDir())
	var complaint strings.Builder
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &complaint
	output, err := cmd.Output()
	var found []bool
	if err != nil || json.Unmarshal(output, &found) != nil || len(found) != len(names) {
		t.Fatalf("%v: %s%s", err, output, complaint.String())
	}
	for i, name := range names {
		// Versions of cloud-init differ in how they decode an 8-bit part.
		if warned := len(seed.InspectUserData(userData[name].content).Warnings) > 0; warned == found[i] && name != "MIME, not ASCII" {
			t.Errorf("%s: cloud-init finds the probe: %t; there is a warning: %t", name, found[i], warned)
		}
	}
}

func TestInspectMetaDataAndNetworkConfig(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		bom + "instance-id: a\n":              "",
		"{\n\t\"instance-id\": \"one\"\n}":    "line 2: there is a tab",
		"instance-id: a\nlocal_hostname: b\n": "line 2: cloud-init does not know the key local_hostname",
	} {
		wantWarning(t, content, seed.InspectMetaData(content), want)
	}
	written, _ := seed.Network{Interfaces: []seed.Interface{{Name: "eth0", MAC: "12:34:56:01:02:03"}}}.Config(seed.CloudInit)
	for content, want := range map[string]string{
		written:                                "",
		"network: {version: 1, config: []}":    "",
		"version: 2\n---\nversion: 2\n":        "line 2: a second YAML document",
		"version: '2'\n":                       "line 1: the version is a string",
		"version: 1\nethernets: {}\n":          "line 1: version 1 requires its interfaces in a config list",
		"version: 2\nconfig: []\n":             "line 1: version 2 does not use the config key",
		"version: 2\nethernet: {}\n":           "line 2: cloud-init does not know the key ethernet",
		"network:\n  version: 2\nethernets:\n": "line 1: cloud-init ignores the keys at the same level as network",
		strings.ReplaceAll(written, `"12:34:56:01:02:03"`, "12:34:56:01:02:03"): "line 5: an unquoted MAC address",
	} {
		wantWarning(t, content, seed.InspectNetworkConfig(content), want)
	}
}

func TestLoginWithCompressedUserData(t *testing.T) {
	t.Parallel()
	user := seed.Login{User: "ops"}
	if err := seed.CheckLogin(gzipped(config), user, true); err != nil {
		t.Errorf("gzip: %v", err)
	}
	for want, err := range map[string]error{
		"also sets user":  seed.CheckLogin(gzipped(header+"user: bob\n"), user, true),
		"byte order mark": seed.CheckLogin(bom+config, user, true),
		"(BOM)":           seed.CheckVendorData(bom + config),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if seed.InspectLogin(message(part("text/plain", config), part("text/cloud-config", "user: bob\n")), user, true) == nil {
		t.Error("a user in a MIME part overrides the login without a warning")
	}
}

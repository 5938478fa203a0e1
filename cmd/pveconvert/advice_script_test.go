package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// A script in testdata/advice is one configuration with many to-dos, so that its cases share a lab and
// an apply. "== NAME" starts a case, whose file is NAME.tf, and "-- VERB ARGUMENT" a step, with the
// lines below it as its text. "@@" stands for bpg's prefix. These steps describe what the user has:
//
//	from SOURCE FLAG...        the old provider, and the converter's flags
//	in FILE                    the file of the next steps
//	old                        its content
//	cluster                    API calls
//	state                      instances, each as ADDRESS [tainted|deposed] ATTRIBUTES
//	guest ADDRESS VMID PARAMS  a running guest with its instance; the text is its status
//	holder VMID                a VM that the switch may change, to make it a volume's holder
//	reports TEXT               a part of a line of the report. Each to-do needs one
//
// The others follow the advice; see [adviceRun.take].
type script []step

type step struct{ verb, argument, text, file string }

func readScripts(t *testing.T) map[string]script {
	t.Helper()
	files, err := filepath.Glob("testdata/advice/*.txt")
	acctest.Must(t, err)
	all := map[string]script{}
	for _, file := range files {
		all[strings.TrimSuffix(filepath.Base(file), ".txt")] = parseScript(readText(t, file))
	}
	return all
}

func parseScript(text string) (steps script) {
	file := ""
	for line := range strings.Lines(strings.ReplaceAll(text, "@@", "proxmox_virtual_environment_")) {
		sign, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch verb, argument, _ := strings.Cut(rest, " "); {
		case sign == "==":
			file = rest + ".tf"
		case sign == "--" && verb == "in":
			file = argument
		case sign == "--":
			steps = append(steps, step{verb: verb, argument: argument, file: file})
		case sign != "" && sign != "#":
			steps[len(steps)-1].text += line
		}
	}
	return steps
}

func (s script) with(verb string) script {
	return slices.DeleteFunc(slices.Clone(s), func(each step) bool { return each.verb != verb })
}

func readText(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	acctest.Must(t, err)
	return string(content)
}

func writeText(t *testing.T, file, text string) {
	t.Helper()
	acctest.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	acctest.Must(t, os.WriteFile(file, []byte(text), 0o600))
}

// fixture writes what the user has, in the form that [oldWorkspace] and [buildCluster] read.
func (s script) fixture(t *testing.T) string {
	t.Helper()
	var calls, instances strings.Builder
	dir, source := t.TempDir(), strings.Fields(s[0].argument)[0]
	for _, each := range s {
		switch each.verb {
		case "old":
			writeText(t, filepath.Join(dir, "before", each.file), each.text)
		case "cluster":
			calls.WriteString(each.text)
		case "state":
			instances.WriteString(each.text)
		case "guest":
			call, instance := each.guest()
			calls.WriteString(call)
			instances.WriteString(instance)
		}
	}
	writeText(t, filepath.Join(dir, "cluster.txt"), calls.String())
	writeText(t, filepath.Join(dir, "state.json"), stateWith(t, source, instances.String()))
	return dir
}

var (
	instanceLine = regexp.MustCompile(`(?m)^(?:(module\.[^.\s]+)\.)?(\w+)\.(\w+)(?:\[(\S+)\])? *(\w*) *(\{.*)$`)
	resourceName = regexp.MustCompile(`(\w+)\.(\w+)(\[\S+)?$`)
)

// guest returns the calls that create a guest as the old provider did, and its instance.
func (s step) guest() (calls, instance string) {
	const container = "&ostemplate=local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst&rootfs=local-lvm:4&unprivileged=1&net0=name=eth0,bridge=vmbr0"
	words := append(strings.SplitN(s.argument, " ", 3), "")
	address, vmid := resourceName.FindStringSubmatch(words[0]), words[1]
	kind, params := "qemu", "name="+address[2]+"&scsi0=local-lvm:8&onboot=1"
	switch address[1] {
	case "proxmox_vm_qemu":
		params += "&onboot=0&ostype=l26&cpu=host&balloon=0&description=Managed by Terraform."
	case "proxmox_lxc":
		kind, params = "lxc", "hostname="+address[2]+container+"&cpuunits=1024&swap=0"
	case "proxmox_virtual_environment_container":
		kind, params = "lxc", "hostname="+address[2]+container+"&onboot=1"
	}
	return fmt.Sprintf("POST /nodes/pve1/%s vmid=%s&%s&%s\nPOST /nodes/pve1/%[1]s/%[2]s/status/start\n", kind, vmid, params, words[2]),
		fmt.Sprintf(`%s %s {"id": %q, "name": %q, "hostname": %[4]q, "initialization": [{"hostname": %[4]q}], "ciupgrade": false}`+"\n",
			words[0], strings.TrimSpace(s.text), vmid, address[2])
}

type storedResource struct {
	Module    string            `json:"module,omitempty"`
	Mode      string            `json:"mode"`
	Type      string            `json:"type"`
	Name      string            `json:"name"`
	Provider  string            `json:"provider"`
	Instances []json.RawMessage `json:"instances"`
}

// stateWith returns a state with instances, of which those of one resource follow each other.
func stateWith(t *testing.T, source, instances string) string {
	t.Helper()
	var all []storedResource
	previous := ""
	for _, match := range instanceLine.FindAllStringSubmatch(instances, -1) {
		if address := strings.Join(match[1:4], "."); address != previous {
			provider := "registry.terraform.io/" + source
			if match[2] == "terraform_data" {
				provider = "terraform.io/builtin/terraform"
			}
			all, previous = append(all, storedResource{match[1], "managed", match[2], match[3], `provider["` + provider + `"]`, nil}), address
		}
		status := map[string]string{"tainted": `"status": "tainted",`, "deposed": `"deposed": "00000001",`}[match[5]]
		last := &all[len(all)-1]
		last.Instances = append(last.Instances, fmt.Appendf(nil, `{%s "index_key": %s, "attributes": %s}`, status, cmp.Or(match[4], "null"), match[6]))
	}
	resources, err := json.Marshal(all)
	acctest.Must(t, err)
	return `{"version": 4, "terraform_version": "1.11.0", "serial": 1, "lineage": "1", "resources": ` + string(resources) + "}"
}

// command returns the converter's command line for a directory and a state file.
func (s script) command(dir, state string) []string {
	args := slices.Concat(strings.Fields(s[0].argument)[1:], []string{dir})
	if i := slices.Index(args, "-state"); i >= 0 {
		return slices.Insert(args, i+1, state)
	}
	return args
}

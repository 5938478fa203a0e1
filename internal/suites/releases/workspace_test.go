package releases

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/samples"
	"terraform-provider-proxmox/internal/provider"
)

// recordedSource matches the provider's address in a configuration or a state, whichever owner it had
// when the release was recorded.
var recordedSource = regexp.MustCompile(`(source\s*=\s*"|provider\[\\"[\w.]+/)[\w-]+/proxmox\b`)

// readdressed does what a user does after the owner has changed: it edits the source, or runs
// `state replace-provider`.
func readdressed(text string) string {
	return recordedSource.ReplaceAllString(text, "${1}"+acctest.Source)
}

// upgradeSteps are the edits that a recorded configuration needs for the attributes that were removed since.
var upgradeSteps = map[*regexp.Regexp]string{
	regexp.MustCompile(`\.network(\["\w+"\]\.ipv[46])_addresses`): ".addresses$1",
	regexp.MustCompile(`([\w.]+)\.mac_addresses`):                 "tomap({ for slot, device in ${1}.addresses : slot => device.mac })",
	regexp.MustCompile(`.*\.cloud_init_effective\n`):              "",
}

func withUpgradeSteps(configuration string) string {
	for old, successor := range upgradeSteps {
		configuration = old.ReplaceAllString(configuration, successor)
	}
	return configuration
}

// write copies an example into a workspace, with the provider's current address.
func (e example) write(t *testing.T, workspace *cli.Workspace, target *acctest.Target) {
	t.Helper()

	setup := samples.Setup{Name: e.Name, Configuration: readdressed(e.Configuration), Variables: e.Variables, Provider: e.Provider}
	setup.Write(t, workspace, target)
}

// open returns a lab that contains what the example's state describes, and a workspace with that
// state and the provider from this tree.
func (e example) open(t *testing.T) (*acctest.Target, *cli.Workspace) {
	t.Helper()

	target, workspace := e.openInOtherCluster(t)
	state := readFile(t, filepath.Join(workspace.Dir(), "terraform.tfstate"))
	writeFile(t, workspace.Dir(), "terraform.tfstate", []byte(withCAOf(t, target, string(state))))
	return target, workspace
}

// openInOtherCluster is like open, but the state keeps the CA of the lab in which it was recorded.
func (e example) openInOtherCluster(t *testing.T) (*acctest.Target, *cli.Workspace) {
	t.Helper()

	target := samples.NewLab(t, e.Version)
	workspace := target.Workspace(t)
	if len(samples.Blocks(t, e.Name, e.Configuration, "action")) != 0 {
		acctest.NeedActions(t, workspace)
	}
	e.Configuration = withUpgradeSteps(e.Configuration)
	e.write(t, workspace, target)
	if e.IsPrepared {
		samples.FixtureOf(t, e.Name).Prepare(t, target, workspace)
	}

	if e.RunsScript {
		target.Lab.Faults().SlowSetup(oldVM, endless)
	}
	renamed := samples.Replay(t, target, e.Requests)
	target.Lab.Faults().SlowSetup(oldVM, 0)
	settle(t, target, e.Guests)
	// OpenTofu uses a different registry than the Terraform that recorded the state.
	registry, _, _ := strings.Cut(provider.Address, "/")
	renamed = append(renamed, registry, cmp.Or(os.Getenv("TF_ACC_PROVIDER_HOST"), registry))
	state := strings.NewReplacer(renamed...).Replace(readdressed(string(e.State)))
	writeFile(t, workspace.Dir(), "terraform.tfstate", []byte(withTasksOf(t, target, state)))
	return target, workspace
}

// poolCreation matches the task by which a state identifies a ZFS pool, with its node and the pool's name.
var poolCreation = regexp.MustCompile(`UPID:([^:]+):[0-9A-F:]+:zfscreate:([^:]+):[^:]+:`)

// withTasksOf replaces those tasks with the ones that have created the pools in this lab.
func withTasksOf(t *testing.T, target *acctest.Target, state string) string {
	t.Helper()

	for _, recorded := range poolCreation.FindAllStringSubmatch(state, -1) {
		for _, task := range read[[]struct{ UPID, ID string }](t, target, "/nodes/"+recorded[1]+"/tasks?typefilter=zfscreate") {
			if task.ID == recorded[2] {
				state = strings.ReplaceAll(state, recorded[0], task.UPID)
			}
		}
	}
	return state
}

var privateState = regexp.MustCompile(`("private": ?)("[^"]+")`)

// privateKeys decodes the JSON string that contains a resource's private state. It returns nil for another provider's.
func privateKeys(field string) (keys map[string][]byte) {
	var private []byte
	if json.Unmarshal([]byte(field), &private) != nil || json.Unmarshal(private, &keys) != nil {
		return nil
	}
	return keys
}

// caOf returns the fingerprints of the lab's CA certificate and of its key, as a state records them.
func caOf(t *testing.T, target *acctest.Target) (certificate, key string) {
	t.Helper()

	block, _ := pem.Decode(target.Lab.CAPEM())
	parsed, err := x509.ParseCertificate(block.Bytes)
	acctest.Must(t, err)
	fingerprint := func(raw []byte) string {
		sum := sha256.Sum256(raw)
		return strings.ReplaceAll(fmt.Sprintf("% X", sum[:8]), " ", ":")
	}
	return fingerprint(parsed.Raw), fingerprint(parsed.RawSubjectPublicKeyInfo)
}

// withCAOf replaces the CA that a state has recorded, if any, because each lab has its own.
func withCAOf(t *testing.T, target *acctest.Target, state string) string {
	t.Helper()

	certificate, key := caOf(t, target)
	return withPrivate(t, withPrivate(t, state, "cluster_ca", certificate), "cluster_ca_key", key)
}

// withPrivate replaces the text of a private key in each resource that has it.
func withPrivate(t *testing.T, state, name, text string) string {
	t.Helper()

	return privateState.ReplaceAllStringFunc(state, func(field string) string {
		parts := privateState.FindStringSubmatch(field)
		keys := privateKeys(parts[2])
		if keys[name] == nil {
			return field
		}
		keys[name] = []byte(strconv.Quote(text))
		private, err := json.Marshal(keys)
		acctest.Must(t, err)
		return parts[1] + strconv.Quote(base64.StdEncoding.EncodeToString(private))
	})
}

// TestAccStateMovesToAnotherLab checks that the state of the next release can be replayed.
func TestAccStateMovesToAnotherLab(t *testing.T) {
	t.Parallel()

	const pool = `resource "proxmox_pool" "web" { name = "web" }`
	var workspace *cli.Workspace
	var target *acctest.Target
	var states [][]byte
	for range 2 {
		target = acctest.OnlyLab(t, "needs two clusters")
		workspace = target.Workspace(t)
		acctest.Must(t, workspace.Write(target.Provider()+pool))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		states = append(states, readFile(t, filepath.Join(workspace.Dir(), "terraform.tfstate")))
	}
	writeFile(t, workspace.Dir(), "terraform.tfstate", []byte(withCAOf(t, target, string(states[0]))))
	acctest.EmptyPlan(t, workspace)
}

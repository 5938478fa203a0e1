package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/convert"
)

const (
	fixtures = "../../internal/convert/testdata"
	// typesFile is a copy of the old state, for oldProvider.
	typesFile = "types.json"
)

// TestMain serves oldProvider if a CLI started this program as a plugin.
func TestMain(m *testing.M) {
	if os.Getenv("TF_PLUGIN_MAGIC_COOKIE") == "" {
		acctest.Main(m)
		return
	}
	err := providerserver.Serve(context.Background(), func() provider.Provider { return oldProvider{} }, providerserver.ServeOpts{Address: "example.com/old/proxmox"})
	if err != nil {
		panic(err)
	}
}

var (
	shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")
	markerLine = regexp.MustCompile(`\s*terraform-proxmox-uid=\S+\s*`)
)

// TestAccSwitchingGuide runs the commands of the guide on a cluster that another provider built.
func TestAccSwitchingGuide(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../templates/guides/switching.md")
	acctest.Must(t, err)
	scripts := shellBlock.FindAllStringSubmatch(string(guide), -1)
	if len(scripts) != 2 {
		t.Fatalf("the guide has %d scripts, want the switch and the way back", len(scripts))
	}
	// Each guest's firewall is added, and the cluster's with its aliases.
	for name, added := range map[string]int{"bpg": 3, "telmate": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.OnlyLab(t, "the old state has fixed VMIDs")
			buildCluster(t, target.Hand, filepath.Join(fixtures, name, "cluster.txt"))
			workspace := oldWorkspace(t, target, filepath.Join(fixtures, name))
			before, calls := guestsOf(t, target.Hand, false), len(target.Proxy.Calls())

			acctest.OutputContains(t, follow(t, workspace, scripts[0][1]), fmt.Sprintf(" %d added", added), " 0 destroyed")
			for _, call := range target.Proxy.Calls()[calls:] {
				if call.Method != http.MethodGet && !strings.HasSuffix(call.Path, "/config") {
					t.Errorf("the switch called %s", call)
				}
			}
			if diff := gocmp.Diff(before, guestsOf(t, target.Hand, true)); diff != "" {
				t.Errorf("the switch changed guests:\n%s", diff)
			}
			acctest.Must(t, filepath.WalkDir(workspace.Dir(), func(path string, entry fs.DirEntry, err error) error {
				if err == nil && entry.Name() == convert.HandoverFile {
					return os.Remove(path)
				}
				return err
			}))
			acctest.EmptyPlan(t, workspace)
			follow(t, workspace, "pveconvert -check .")
			if name == "bpg" {
				return
			}

			// Without the template that Telmate cloned by name, the plan stays empty and a second switch works.
			acctest.Must(t, target.Hand.Configure(t.Context(), 9000, byhand.Params{"name": "retired"}))
			acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan"), "No changes", `Cannot find template "debian-13"`)
			follow(t, workspace, scripts[1][1])
			acctest.OutputContains(t, follow(t, workspace, scripts[0][1]), " 0 added", " 0 destroyed")
		})
	}
}

// buildCluster makes the calls of a file, one on each line.
func buildCluster(t *testing.T, hand *byhand.Hand, file string) {
	t.Helper()
	content, err := os.ReadFile(file)
	acctest.Must(t, err)
	for line := range strings.Lines(string(content)) {
		words := append(strings.SplitN(strings.TrimSpace(line), " ", 3), "")
		if words[0] == "#" {
			continue
		}
		params := byhand.Params{}
		for pair := range strings.SplitSeq(words[2], "&") {
			if key, value, found := strings.Cut(pair, "="); found {
				params[key] = value
			}
		}
		var result any
		acctest.Must(t, hand.Call(t.Context(), words[0], words[1], params, &result))
		if upid, _ := result.(string); strings.HasPrefix(upid, "UPID:") {
			acctest.Must(t, hand.Wait(t.Context(), upid))
		}
	}
}

// oldWorkspace returns a repository with a fixture's configuration and state.
func oldWorkspace(t *testing.T, target *acctest.Target, fixture string) *cli.Workspace {
	t.Helper()
	workspace := target.Workspace(t)
	dir, plugins := workspace.Dir(), t.TempDir()
	acctest.Must(t, os.CopyFS(dir, os.DirFS(filepath.Join(fixture, "before"))))
	state, err := os.ReadFile(filepath.Join(fixture, "state.json"))
	acctest.Must(t, err)
	inState := strings.ReplaceAll(string(state), "registry.terraform.io", cmp.Or(os.Getenv("TF_ACC_PROVIDER_HOST"), "registry.terraform.io"))
	self, err := os.Executable()
	acctest.Must(t, err)
	acctest.Must(t, os.Symlink(self, filepath.Join(plugins, "terraform-provider-proxmox")))
	for name, content := range map[string]string{
		"terraform.tfstate": inState, typesFile: inState,
		"terraform.tfvars": fmt.Sprintf("endpoint = %q\ntoken = %q\n", target.Endpoint, target.TokenID+"="+target.TokenSecret),
		"cli.tfrc": fmt.Sprintf("provider_installation {\n dev_overrides {\n %q = %q\n \"bpg/proxmox\" = %q\n \"telmate/proxmox\" = %[3]q\n }\n}\n",
			acctest.Source, filepath.Dir(workspace.ProviderPath()), plugins),
	} {
		acctest.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	acctest.MustRun(t, workspace, "get")
	git(t, dir, "init")
	git(t, dir, "add", "*.tf")
	git(t, dir, "commit", "-m", "Before the switch")
	return workspace
}

func git(t *testing.T, dir string, args ...string) {
	t.Helper()
	command := child.Command(t, "git", append([]string{"-C", dir, "-c", "user.name=Ann", "-c", "user.email=ann@example.com", "-c", "commit.gpgsign=false"}, args...)...)
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("git %v: %v\n%s", args, err, output)
	}
}

// follow runs the lines of a script, and returns the output of the last. The providers are
// development overrides, so init only has to install modules.
func follow(t *testing.T, workspace *cli.Workspace, script string) (output string) {
	t.Helper()
	dir := workspace.Dir()
	for line := range strings.Lines(strings.NewReplacer("terraform init", "terraform get", "terraform apply", "terraform apply -auto-approve", `"`, "").Replace(script)) {
		command, file, redirected := strings.Cut(strings.TrimSpace(line), " > ")
		words := strings.Fields(command)
		switch args := words[1:]; words[0] {
		case "terraform":
			output = acctest.MustRun(t, workspace, args...)
		case "git":
			git(t, dir, args...)
		default:
			for i, arg := range args {
				if !strings.HasPrefix(arg, "-") {
					args[i] = filepath.Join(dir, arg)
				}
			}
			var out bytes.Buffer
			if status := run(t.Context(), args, nil, &out, &out); status != done || words[0] != "pveconvert" {
				t.Fatalf("%s: exit status %d\n%s", command, status, &out)
			}
		}
		if redirected {
			acctest.Must(t, os.WriteFile(filepath.Join(dir, file), []byte(output), 0o600))
		}
	}
	return output
}

// guestsOf returns the configuration of each guest but the templates, without the provider's lines.
func guestsOf(t *testing.T, hand *byhand.Hand, marked bool) map[int]map[string]string {
	t.Helper()
	guests, err := hand.Guests(t.Context())
	acctest.Must(t, err)
	all := map[int]map[string]string{}
	for _, guest := range guests {
		var values map[string]any
		acctest.Must(t, hand.Call(t.Context(), http.MethodGet, guest.Path()+"/config", nil, &values))
		config := map[string]string{}
		for key, value := range values {
			config[key] = fmt.Sprint(value)
		}
		if config["template"] == "1" {
			continue
		}
		if markerLine.MatchString(config["description"]) != marked {
			t.Errorf("guest %d has the notes %q, want a marker: %t", guest.VMID, config["description"], marked)
		}
		config["description"] = strings.TrimSpace(markerLine.ReplaceAllString(byhand.WithoutRecord(config["description"]), ""))
		delete(config, "digest")
		all[guest.VMID] = config
	}
	return all
}

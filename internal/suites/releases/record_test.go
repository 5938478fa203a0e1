package releases

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/samples"
)

var (
	recordName   = flag.String("release", "", "the name under which TestRecordRelease records a release")
	recordSource = flag.String("source", "", "the source tree of that release, with its provider built into bin/")
)

// TestRecordRelease is what `make add-release` runs.
func TestRecordRelease(t *testing.T) {
	if *recordName == "" {
		t.Skip("run by `make add-release`")
	}
	if !releasedWorkspace(t).HasActions(t.Context()) {
		t.Fatal("recording needs Terraform 1.14 or newer as TF_CLI, because some examples have actions")
	}

	examples := append(readExamples(t, filepath.Join(*recordSource, "examples")), readExamples(t, "testdata")...)
	t.Run("examples", func(t *testing.T) {
		for i := range examples {
			t.Run(examples[i].Name, func(t *testing.T) {
				t.Parallel()
				examples[i].record(t)
			})
		}
	})
	if t.Failed() {
		t.Fatal("nothing was recorded: add the prerequisites of the failed examples to internal/acctest/samples/fixtures.go")
	}
	save(t, *recordName, examplesFile, slices.DeleteFunc(examples, func(each example) bool { return each.State == nil }))
}

// readExamples reads the configurations below a directory, except scenarios and those that only import.
func readExamples(t *testing.T, dir string) []example {
	t.Helper()

	var examples []example
	acctest.Must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".tf") && !strings.Contains(name, "/import-") && !strings.HasPrefix(name, "scenarios/") {
			examples = append(examples, example{Name: name, Configuration: string(readFile(t, filepath.Join(dir, name)))})
		}
		return err
	}))
	return examples
}

func releasedWorkspace(t *testing.T) *cli.Workspace {
	t.Helper()

	workspace, err := cli.New(cli.Options{
		Dir: t.TempDir(), CLI: os.Getenv("TF_CLI_PATH"), Source: acctest.Source, Env: []string{"TF_DISABLE_PLUGIN_TLS=1"},
		Provider: filepath.Join(*recordSource, "bin", "terraform-provider-proxmox"),
	})
	acctest.Must(t, err)
	return workspace
}

// record applies the example with the released provider.
func (e *example) record(t *testing.T) {
	t.Helper()

	fixture := samples.FixtureOf(t, e.Name)
	setup := fixture.Setup(t, e.Name, e.Configuration)
	e.Version, e.Provider, e.Variables, e.Configuration = fixture.Version, setup.Provider, setup.Variables, setup.Configuration
	target, workspace := samples.NewLab(t, e.Version), releasedWorkspace(t)
	fixture.Prepare(t, target, workspace)
	e.IsPrepared = true
	samples.Replay(t, target, fixture.Requests)
	acctest.Must(t, target.Lab.Clock().Sleep(t.Context(), samples.BootTime))
	recorder := startRecorder(t, target)
	e.write(t, workspace, target)
	_, err := workspace.Apply(t.Context())
	if err != nil && strings.HasPrefix(e.Name, "configurations/") {
		_, reason, _ := strings.Cut(err.Error(), "Error: ")
		t.Skipf("this release cannot apply the configuration: %.100s", reason)
	}
	acctest.Must(t, err)
	if e.Name == haltedFleet {
		haltRollout(t, target, workspace)
	}
	e.Guests = guestsOf(t, target)
	settle(t, target, e.Guests)
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-refresh-only") // Pick up the addresses of guests that have booted since.
	e.Requests = pinRandomValues(t, target, append(fixture.Requests, recorder.recorded(t)...))

	state, err := os.ReadFile(filepath.Join(workspace.Dir(), "terraform.tfstate"))
	if os.IsNotExist(err) {
		state, err = []byte(`{"version": 4, "serial": 1}`), nil
	}
	acctest.Must(t, err)
	e.State = state
}

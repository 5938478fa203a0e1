package acctest

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/provider"
)

// Source is the provider's address as configurations write it, without a host.
var Source = provider.Address[strings.Index(provider.Address, "/")+1:]

// Factories serve the provider from this process to terraform-plugin-testing, with only the given types.
func (target *Target) Factories(t *testing.T, types ...string) map[string]func() (tfprotov6.ProviderServer, error) {
	used := &usedTypes{dir: t.TempDir(), names: map[string]bool{}}
	for _, name := range types {
		used.names[name] = true
	}
	Must(t, os.Mkdir(cli.TempDirOf(used.dir), 0o700))

	return map[string]func() (tfprotov6.ProviderServer, error){
		"proxmox": func() (tfprotov6.ProviderServer, error) { return target.newInProcess(context.Background(), used), nil },
	}
}

// Workspace returns a directory in which the real CLI runs the provider. Use it for what
// [Target.Factories] cannot test, such as signals, kills, logs and the call count of one command. The
// provider runs as a separate process if a command is started in order to be stopped, or if the
// test has set its environment.
func (target *Target) Workspace(t *testing.T) *cli.Workspace {
	t.Helper()

	dir := t.TempDir()
	workspace, err := cli.New(cli.Options{
		Dir: dir, CLI: cliPath(t), Provider: providerBinary(t), Source: Source, Translate: target.Translate,
		// TLS between the CLI and a provider that it starts accounts for a quarter of such a run's
		// cost.
		Env: []string{"TF_DISABLE_PLUGIN_TLS=1"},

		SavedPlansTravel: true,
		Attach:           target.attach(t, dir),
		Deadline:         child.Deadline(t),
	})
	Must(t, err)

	return workspace
}

// cliPath returns the CLI that terraform-plugin-testing also uses.
func cliPath(t *testing.T) string {
	t.Helper()

	if path := os.Getenv("TF_ACC_TERRAFORM_PATH"); path != "" {
		return path
	}
	for _, name := range []string{"terraform", "tofu"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatal("neither terraform nor tofu is on PATH: run `make acc`, which builds OpenTofu if needed")

	return ""
}

var build struct {
	sync.Once
	path string
	err  error
}

// providerBinary builds the provider once for each test process. [Main] removes its directory.
func providerBinary(t *testing.T) string {
	t.Helper()

	build.Do(func() {
		dir, err := os.MkdirTemp("", "proxmox-acctest-")
		if err != nil {
			build.err = err
			return
		}
		build.path = filepath.Join(dir, "terraform-provider-proxmox")
		command := child.Command(t, "go", "build", "-ldflags=-s -w", "-o", build.path, "terraform-provider-proxmox")
		if output, err := command.CombinedOutput(); err != nil {
			build.err = &cli.ExitError{Command: "go build", Output: string(output)}
		}
	})
	Must(t, build.err)

	return build.path
}

// Main runs a package's tests and removes the provider that they built. Call it from TestMain.
func Main(m *testing.M) {
	// Otherwise terraform-plugin-testing serves the provider under hashicorp/.
	namespace, _, _ := strings.Cut(Source, "/")
	if err := os.Setenv("TF_ACC_PROVIDER_NAMESPACE", namespace); err != nil {
		panic(err)
	}

	temporary := ""
	if os.Getenv("PROXMOX_ENDPOINT") == "" {
		temporary = isolate()
		// This applies only to the CLIs and providers that tests start. Other tests keep the cores
		// busy, so more threads would only add a sixth to their cost.
		if err := os.Setenv("GOMAXPROCS", "1"); err != nil {
			panic(err)
		}
	}

	provider.TuneGC()
	code := m.Run()
	if build.path != "" {
		_ = os.RemoveAll(filepath.Dir(build.path))
	}
	if code == 0 { // A failed test may have left a report there.
		_ = os.RemoveAll(temporary)
	}
	os.Exit(code)
}

// isolate keeps tests on the lab from the user's settings, and returns their new temporary directory.
// In the shared one the provider's notes would pile up, and each run checks the age of all of them.
// Tests on a real node do share it, for the locks on their VMIDs.
func isolate() string {
	temporary, err := os.MkdirTemp("", "")
	if err == nil {
		err = errors.Join(os.Setenv("TMPDIR", temporary), cli.UnsetEnvPrefix("PROXMOX_"))
	}
	if err != nil {
		panic(err)
	}

	return temporary
}

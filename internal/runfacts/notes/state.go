package notes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// State identifies the Terraform state that a note serves, which the protocol does not name. The zero value is an unknown one.
type State struct {
	// name has the workspace, and the state's place in its backend.
	name string
	// dir is the working directory, if another one has another state of that name.
	dir string
}

// locations are the settings with which the backends name a state. The others include credentials, which may differ between a
// plan and its apply.
var locations = []string{
	"address", "bucket", "container_name", "hostname", "key", "namespace", "organization", "path", "prefix", "schema_name",
	"secret_suffix", "storage_account_name", "workspace_dir", "workspace_key_prefix", "workspaces",
}

// FindState returns the state that the CLI uses in the working directory. stateFile is its option -state, or "".
func (s Store) FindState(stateFile string) State {
	selected, _ := os.ReadFile(filepath.Join(s.dataDir(), "environment")) // The default workspace needs none.
	workspace := cmp.Or(os.Getenv("TF_WORKSPACE"), strings.TrimSpace(string(selected)), "default")
	backend, location := s.readBackend()
	state := State{name: fmt.Sprintf("%q %q %q %q", workspace, stateFile, backend, location)}
	if backend == "local" || location == "" {
		dir, _ := os.Getwd() // The CLI could not run without it.
		actual, _ := filepath.EvalSymlinks(dir)
		state.dir = cmp.Or(actual, dir)
	}
	return state
}

// readBackend returns the backend that `init` has recorded, and the state's place in it.
func (s Store) readBackend() (backend, location string) {
	var recorded struct {
		Backend struct {
			Type   string
			Config map[string]json.RawMessage
		}
	}
	content, err := os.ReadFile(filepath.Join(s.dataDir(), "terraform.tfstate"))
	if err != nil || json.Unmarshal(content, &recorded) != nil {
		return "local", ""
	}
	for _, name := range locations {
		if value := string(recorded.Backend.Config[name]); value != "" && value != "null" {
			location += name + "=" + value
		}
	}
	return cmp.Or(recorded.Backend.Type, "local"), location
}

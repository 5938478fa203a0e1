package notes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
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
	"address", "bucket", "config_context", "config_context_cluster", "conn_str", "container_name", "datacenter", "endpoint", "endpoints",
	"host", "hostname", "key", "namespace", "organization", "path", "prefix", "region", "schema_name", "secret_suffix",
	"storage_account_name", "storage_custom_endpoint", "table_name", "workspace_dir", "workspace_key_prefix", "workspaces",
}

// locationVariables stand in for such settings, by backend. `init` does not record them.
var locationVariables = map[string][]string{
	"cloud":      {"TF_CLOUD_HOSTNAME", "TF_CLOUD_ORGANIZATION"},
	"consul":     {"CONSUL_HTTP_ADDR"},
	"http":       {"TF_HTTP_ADDRESS"},
	"kubernetes": {"KUBE_CTX", "KUBE_HOST", "KUBE_NAMESPACE"},
	"pg":         {"PG_CONN_STR", "PG_SCHEMA_NAME", "PGDATABASE", "PGHOST"},
}

// login matches the credentials in a URL, and in a connection string of PostgreSQL.
var login = lazyregexp.New(`//[^/@\s]*@|(user|password)=('[^']*'|[^\s&\\"]*)`)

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
			location += name + "=" + login.ReplaceAllString(value, "")
		}
	}
	for _, name := range locationVariables[recorded.Backend.Type] {
		if value := os.Getenv(name); value != "" {
			location += name + "=" + login.ReplaceAllString(value, "")
		}
	}
	return cmp.Or(recorded.Backend.Type, "local"), location
}

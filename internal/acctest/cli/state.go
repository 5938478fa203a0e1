package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// State holds the parts of a state that tests inspect.
type State struct {
	Outputs map[string]struct {
		Value any `json:"value"`
	}
	// Resources are those of the root module.
	Resources []Resource
}

// Resource is one resource of a [State].
type Resource struct {
	Address string
	Mode    string
	Tainted bool
	Values  map[string]any
	// Identity is nil if the CLI does not support identities.
	Identity map[string]any
}

// stateFile is the form in which a [State] is stored.
type stateFile struct {
	State
	Resources []storedResource
}

// storedResource is a resource block of a [stateFile].
type storedResource struct {
	Module, Mode, Type, Name string
	Instances                []storedInstance
}

// storedInstance is one instance of a [storedResource].
type storedInstance struct {
	Key        any            `json:"index_key"`
	Status     string         `json:"status"`
	Attributes map[string]any `json:"attributes"`
	Identity   map[string]any `json:"identity"`
}

// State reads the workspace's state file directly, without running the CLI.
func (w *Workspace) State() (State, error) {
	raw, err := os.ReadFile(filepath.Join(w.dir, "terraform.tfstate"))
	// The CLI creates the file when it locks it, and may be killed before it writes.
	if errors.Is(err, os.ErrNotExist) || err == nil && len(raw) == 0 {
		return State{}, nil
	}
	if err != nil {
		return State{}, err
	}
	var file stateFile
	if err := json.Unmarshal(raw, &file); err != nil {
		return State{}, fmt.Errorf("parsing the state: %w", err)
	}

	state := file.State
	for _, resource := range file.Resources {
		if resource.Module != "" {
			continue
		}
		address := resource.Type + "." + resource.Name
		if resource.Mode == "data" {
			address = "data." + address
		}
		for _, instance := range resource.Instances {
			state.Resources = append(state.Resources, Resource{
				Address: address + index(instance.Key), Mode: resource.Mode, Tainted: instance.Status == "tainted",
				Values: instance.Attributes, Identity: instance.Identity,
			})
		}
	}

	return state, nil
}

// index returns an address's suffix: [0] with count, ["a"] with for_each.
func index(key any) string {
	switch key := key.(type) {
	case nil:
		return ""
	case string:
		return fmt.Sprintf("[%q]", key)
	default:
		return fmt.Sprintf("[%v]", key)
	}
}

// Resource returns the resource at an address such as proxmox_vm.a.
func (s State) Resource(address string) (Resource, bool) {
	for _, resource := range s.Resources {
		if resource.Address == address {
			return resource, true
		}
	}

	return Resource{}, false
}

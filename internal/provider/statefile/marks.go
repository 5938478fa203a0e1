// Package statefile edits Terraform state files for upgrades that a provider cannot make through
// the plugin protocol.
package statefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// stateVersion is the format that Terraform and OpenTofu write.
const stateVersion = "4"

// object is a JSON object whose unmodified members are written back unchanged.
type object map[string]json.RawMessage

// instance identifies a resource instance in both a state and a plan.
type instance struct{ module, mode, kind, name, key, deposed string }

// step is one step of an attribute path in a state: an attribute's name, or a key.
type step struct {
	Value json.RawMessage `json:"value"`
}

// RemoveStaleMarks removes the sensitive marks on write-only attributes (*_wo) that the plan, from
// `terraform show -json`, does not have. It returns the updated state and the number of marks
// removed. Marks that come from the configuration, such as a sensitive variable's, are kept.
//
// The CLI plans an update when the marks in the state differ from those implied by the schema and
// configuration, and it never shows marks to a provider.
func RemoveStaleMarks(state, plan []byte) (updated []byte, removed int, err error) {
	planned, err := plannedMarks(plan)
	if err != nil {
		return nil, 0, err
	}
	var file object
	var resources []object
	if json.Unmarshal(state, &file) != nil || string(file["version"]) != stateVersion || json.Unmarshal(file["resources"], &resources) != nil {
		return nil, 0, errors.New("the state is not the output of `terraform state pull` (JSON in UTF-8, format version 4)")
	}
	for _, resource := range resources {
		n, err := removeFromResource(resource, planned)
		if err != nil {
			return nil, 0, fmt.Errorf("cannot read %s.%s in the state: %w", text(resource["type"]), text(resource["name"]), err)
		}
		removed += n
	}
	if removed == 0 {
		return state, 0, nil
	}
	serial, err := strconv.ParseUint(string(file["serial"]), 10, 64)
	if err != nil {
		return nil, 0, fmt.Errorf("cannot read the state's serial: %w", err)
	}
	file["serial"] = strconv.AppendUint(nil, serial+1, 10)
	if file["resources"], err = json.Marshal(resources); err != nil {
		return nil, 0, err
	}
	updated, err = json.MarshalIndent(file, "", "  ")
	return append(updated, '\n'), removed, err
}

// plannedMarks returns after_sensitive of each instance that the plan updates in place.
func plannedMarks(plan []byte) (map[instance]json.RawMessage, error) {
	var file struct {
		Values  json.RawMessage `json:"planned_values"`
		Errored bool            `json:"errored"`
		Changes []struct {
			Module                    string `json:"module_address"`
			Mode, Type, Name, Deposed string
			Index                     json.RawMessage
			Change                    struct {
				Actions []string
				Marks   json.RawMessage `json:"after_sensitive"`
			}
		} `json:"resource_changes"`
	}
	if json.Unmarshal(plan, &file) != nil || file.Values == nil {
		return nil, errors.New("the plan is not the output of `terraform show -json PLANFILE` (JSON in UTF-8)")
	}
	if file.Errored {
		return nil, errors.New("the plan is incomplete: fix the errors of `terraform plan` first")
	}
	marks := map[instance]json.RawMessage{}
	for _, each := range file.Changes {
		if slices.Equal(each.Change.Actions, []string{"update"}) {
			marks[instance{each.Module, each.Mode, each.Type, each.Name, text(each.Index), each.Deposed}] = each.Change.Marks
		}
	}
	return marks, nil
}

func removeFromResource(resource object, planned map[instance]json.RawMessage) (removed int, err error) {
	var instances []object
	if err := json.Unmarshal(resource["instances"], &instances); err != nil {
		return 0, err
	}
	for _, each := range instances {
		marks, updated := planned[instance{
			text(resource["module"]), text(resource["mode"]), text(resource["type"]), text(resource["name"]), text(each["index_key"]), text(each["deposed"]),
		}]
		if !updated || each["sensitive_attributes"] == nil {
			continue
		}
		var paths []json.RawMessage
		if err := json.Unmarshal(each["sensitive_attributes"], &paths); err != nil {
			return 0, err
		}
		before := len(paths)
		paths = slices.DeleteFunc(paths, func(path json.RawMessage) bool { return isStale(path, marks) })
		removed += before - len(paths)
		if each["sensitive_attributes"], err = json.Marshal(paths); err != nil {
			return 0, err
		}
	}
	resource["instances"], err = json.Marshal(instances)
	return removed, err
}

// isStale reports whether a path ends in a write-only attribute that has no mark of its own
// in the plan.
func isStale(path, marks json.RawMessage) bool {
	var steps []step
	if json.Unmarshal(path, &steps) != nil || len(steps) == 0 || !bytes.HasSuffix(steps[len(steps)-1].Value, []byte(`_wo"`)) {
		return false
	}
	for _, each := range steps {
		marks = each.into(marks)
	}
	return string(marks) != "true"
}

// into returns the member of an object or list that the step names, or nil.
func (s step) into(value json.RawMessage) json.RawMessage {
	name := text(s.Value)
	var key step // A key is written with its type: {"value": 0, "type": "number"}.
	if json.Unmarshal(s.Value, &key) == nil {
		name = text(key.Value)
	}
	var members object
	if json.Unmarshal(value, &members) == nil {
		return members[name]
	}
	var elements []json.RawMessage
	i, err := strconv.Atoi(name)
	isIndex := err == nil && i >= 0
	if isIndex && json.Unmarshal(value, &elements) == nil && i < len(elements) {
		return elements[i]
	}
	return nil
}

// text returns the content of a JSON string, or any other value as written.
func text(value json.RawMessage) string {
	var content string
	if json.Unmarshal(value, &content) == nil {
		return content
	}
	return strings.TrimSpace(string(value))
}

package history

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

type object = protocol.Object

// The types of resource that histories have.
const (
	vmType        = "proxmox_vm"
	containerType = "proxmox_container"
	templateType  = "proxmox_template"
	volumeType    = "proxmox_volume"
	commandType   = "proxmox_guest_command"
)

// configuration has the resource blocks by address. A block is never changed, only replaced.
type configuration map[string]object

func typeOf(address string) string {
	name, _, _ := strings.Cut(address, ".")
	return name
}

func isGuest(address string) bool {
	return slices.Contains([]string{vmType, containerType, templateType}, typeOf(address))
}

func keys[V any](of map[string]V) []string { return slices.Sorted(maps.Keys(of)) }

// get returns the value at a path with dots, or nil.
func get(from object, path string) any {
	var found any = from
	for name := range strings.SplitSeq(path, ".") {
		inner, _ := found.(object)
		found = inner[name]
	}
	return found
}

func text(from object, path string) string {
	found, _ := get(from, path).(string)
	return found
}

func number(from object, path string) int {
	found, _ := get(from, path).(float64)
	return int(found)
}

func members(from object, path string) object {
	found, _ := get(from, path).(object)
	return found
}

func list(from object, path string) []any {
	found, _ := get(from, path).([]any)
	return found
}

// edited returns the configuration after some edits. That of a resource that is missing is skipped.
func (c configuration) edited(edits []edit) configuration {
	c = maps.Clone(c)
	for _, e := range edits {
		switch value := parse(e.Value); {
		case e.Path == "" && value == nil:
			delete(c, e.Of)
		case e.Path == "":
			c[e.Of] = value.(object)
		case c[e.Of] != nil:
			c[e.Of] = with(c[e.Of], e.Path, value)
		}
	}
	return c
}

// inverse returns the edits that take others back.
func (c configuration) inverse(edits []edit) (back []edit) {
	for _, e := range edits {
		path := e.Path
		for strings.Contains(path, ".") && get(c[e.Of], path[:strings.LastIndex(path, ".")]) == nil {
			path = path[:strings.LastIndex(path, ".")]
		}
		old := get(c[e.Of], path)
		if path == "" && c[e.Of] != nil {
			old = c[e.Of]
		}
		back = append(back, set(e.Of, path, old))
	}
	return back
}

func with(o object, path string, value any) object {
	changed := object{}
	maps.Copy(changed, o)
	name, rest, nested := strings.Cut(path, ".")
	switch inner := members(o, name); {
	case nested && (inner != nil || value != nil):
		changed[name] = with(inner, rest, value)
	case value == nil:
		delete(changed, name)
	default:
		changed[name] = value
	}
	return changed
}

// set returns the edit that sets a value, or removes it if it is nil.
func set(address, path string, value any) edit {
	if value == nil {
		return edit{Of: address, Path: path}
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return edit{Of: address, Path: path, Value: string(encoded)}
}

func parse(value string) (parsed any) {
	if value == "" {
		return nil
	}
	if err := json.Unmarshal([]byte(value), &parsed); err != nil {
		panic(err)
	}
	return transform(parsed, func(s string) any { return s })
}

// transform copies a value, with each string replaced.
func transform(value any, each func(string) any) any {
	switch v := value.(type) {
	case map[string]any:
		return transform(object(v), each)
	case object:
		copied := object{}
		for name, inner := range v {
			copied[name] = transform(inner, each)
		}
		return copied
	case []any:
		copied := []any{}
		for _, inner := range v {
			copied = append(copied, transform(inner, each))
		}
		return copied
	case string:
		return each(v)
	}
	return value
}

var reference = regexp.MustCompile(`^\$\{(\w+\.\w+)\.(\w+)\}$`)

func refer(address, attribute string) string { return "${" + address + "." + attribute + "}" }

// evaluate returns a resource's block with the values of its references, or nil if it has no block.
func (c configuration) evaluate(address string, valuesOf func(address string) object) object {
	if c[address] == nil {
		return nil
	}
	return transform(c[address], func(s string) any {
		if m := reference.FindStringSubmatch(s); m != nil {
			return valuesOf(m[1])[m[2]]
		}
		return s
	}).(object)
}

// dependencies returns the resources that one refers to, directly or through others.
func (c configuration) dependencies(address string) (all []string) {
	transform(c[address], func(s string) any {
		if m := reference.FindStringSubmatch(s); m != nil {
			all = append(append(all, m[1]), c.dependencies(m[1])...)
		}
		return s
	})
	slices.Sort(all)
	return slices.Compact(all)
}

// isComplete reports whether every reference is to a resource of the configuration.
func (c configuration) isComplete() bool {
	for address := range c {
		if slices.ContainsFunc(c.dependencies(address), func(other string) bool { return c[other] == nil }) {
			return false
		}
	}
	return true
}

package convert

import (
	"encoding/json"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/textfile"
)

const openTofuRegistry = "registry.opentofu.org"

type state struct {
	Version   int              `json:"version"`
	Resources []*stateResource `json:"resources"`
	// in has the resources by module and address. Those of unread modules are under nil.
	in map[*module]map[string][]*stateResource
	// workspace is the selected one, since a state does not name its own.
	workspace string
	// guestKinds caches [state.kindOf].
	guestKinds map[expr.Expr][]string
}

type stateResource struct {
	Module    string     `json:"module"`
	Mode      string     `json:"mode"`
	Type      string     `json:"type"`
	Name      string     `json:"name"`
	Provider  string     `json:"provider"`
	Instances []instance `json:"instances"`
}

type instance struct {
	Key        json.RawMessage `json:"index_key"`
	Status     string          `json:"status"`
	Deposed    string          `json:"deposed"`
	Attributes stateObject     `json:"attributes"`
	module     string
}

// stateObject has the attributes of a resource or of a block, whose types only its provider knows.
type stateObject map[string]json.RawMessage

var moduleStep = regexp.MustCompile(`module\.([^.\[]+)(?:\[(?:"(?:[^"\\]|\\.)*"|[0-9]+)\])?`)

func (c *config) readState(content []byte) error {
	s := &state{in: map[*module]map[string][]*stateResource{}, workspace: selectedWorkspace(c.rootDir)}
	// The decoder's error is not passed on, because it may quote a secret.
	if json.Unmarshal([]byte(textfile.Decode(string(content))), s) != nil || s.Version != 4 {
		return errors.New("the state is not the output of `terraform state pull`: expected JSON of version 4, unencrypted")
	}
	if s.Resources == nil {
		return errors.New("the state has no resources: omit -state for a configuration that was never applied")
	}
	for _, each := range s.Resources {
		if each == nil || each.Mode != "managed" || !strings.HasPrefix(each.Type, "proxmox_") {
			continue
		}
		c.OpenTofu = c.OpenTofu || strings.Contains(each.Provider, openTofuRegistry)
		m := c.modules[0]
		for _, step := range moduleStep.FindAllStringSubmatch(each.Module, -1) {
			if m == nil || m.calls[step[1]] == nil {
				m = nil
				break
			}
			m = m.calls[step[1]].child
		}
		for i := range each.Instances {
			each.Instances[i].module = each.Module
		}
		if s.in[m] == nil {
			s.in[m] = map[string][]*stateResource{}
		}
		s.in[m][each.Type+"."+each.Name] = append(s.in[m][each.Type+"."+each.Name], each)
	}
	c.state = s
	return nil
}

// instancesOf returns the instances of a resource in all instances of its module.
func (m *module) instancesOf(address string) []instance {
	if m.state == nil {
		return nil
	}
	var all []instance
	for _, each := range m.state.in[m][address] {
		all = append(all, each.Instances...)
	}
	return all
}

// address returns the instance's absolute address, for a resource address within its module.
func (i instance) address(resource string) string {
	if i.module != "" {
		resource = i.module + "." + resource
	}
	if key := scalar(i.Key); key != "" {
		resource += "[" + string(key) + "]"
	}
	return resource
}

// asOnly returns the instance with the key of a resource's only one.
func (i instance) asOnly(hasCount bool) instance {
	if i.Key = nil; hasCount {
		i.Key = json.RawMessage("0")
	}
	return i
}

// scalar returns a JSON string, number or bool as an expression, and "" for anything else.
func scalar(raw json.RawMessage) expr.Expr {
	var text string
	switch {
	case len(raw) == 0 || strings.ContainsRune("[{n", rune(raw[0])):
		return ""
	case json.Unmarshal(raw, &text) == nil:
		return expr.Literal(cty.StringVal(text))
	}
	return expr.Expr(raw)
}

// get returns an attribute, or "" if it is null, empty or zero, as the old providers store what is
// not set.
func (o stateObject) get(name string) expr.Expr {
	if value := scalar(o[name]); value != `""` && value != "0" {
		return value
	}
	return ""
}

// has reports whether an attribute is a text or a list of texts that is not empty.
func (o stateObject) has(name string) bool {
	var list []string
	return o.get(name) != "" || json.Unmarshal(o[name], &list) == nil && len(list) > 0
}

// blocks returns the nested blocks of a name.
func (o stateObject) blocks(name string) []stateObject {
	var all []stateObject
	if json.Unmarshal(o[name], &all) != nil {
		var one stateObject
		if json.Unmarshal(o[name], &one) != nil {
			return nil
		}
		return []stateObject{one}
	}
	return all
}

// blocksAt returns the block with an index from each object that has it.
func blocksAt(objects []stateObject, name string, index int) []stateObject {
	var all []stateObject
	for _, each := range objects {
		if blocks := each.blocks(name); index < len(blocks) {
			all = append(all, blocks[index])
		}
	}
	return all
}

// disksAt returns bpg's disk in a slot from each VM that has it.
func disksAt(vms []stateObject, slot expr.Expr) []stateObject {
	var all []stateObject
	for _, vm := range vms {
		for _, disk := range vm.blocks("disk") {
			if disk.get("interface") == slot {
				all = append(all, disk)
			}
		}
	}
	return all
}

// number returns a positive integer at the end of an attribute, such as 104 in "pve1/qemu/104", or 0.
func (o stateObject) number(name string) int {
	text, _ := o.get(name).Text()
	n, _ := strconv.Atoi(text[strings.LastIndexByte(text, '/')+1:])
	return max(n, 0)
}

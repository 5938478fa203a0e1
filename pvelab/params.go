package pvelab

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"uuid"

	"terraform-provider-proxmox/pvelab/internal/formats"
)

// params are a call's validated parameters, including those in the path. A value is a string, or a
// []string for an array parameter.
type params map[string]any

func (p params) has(name string) bool { _, ok := p[name]; return ok }

// str returns a parameter's text, or "" if it is absent.
func (p params) str(name string) string {
	s, _ := p[name].(string)
	return s
}

// integer returns a validated integer, or 0 if it is absent.
func (p params) integer(name string) int {
	n, _ := strconv.Atoi(p.str(name))
	return n
}

func (p params) boolean(name string) bool { return p.str(name) == "1" }

// list returns an array, or a string split as PVE splits its lists.
func (p params) list(name string) []string {
	if l, ok := p[name].([]string); ok {
		return l
	}
	return splitList(p.str(name))
}

// names returns the parameters present, sorted.
func (p params) names() []string { return sortedKeys(p) }

func splitList(s string) []string { return formats.SplitList(s) }

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

func newUUID() string { return uuid.NewV4().String() }

func indexed(name string, n int) string { return name + strconv.Itoa(n) }

package tfbase

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// NewGuest has the VMIDs in the configuration of a new guest. Each is 0 if it is not set or unknown.
type NewGuest struct {
	VMID int
	// Source is the template or container that the guest is cloned from.
	Source int
}

// rangeAdvice collects what the ranges have to fit. The CLI plans one resource at a time, so the first plan does not
// know the VMIDs of the others.
type rangeAdvice struct {
	mu                         sync.Mutex
	guests, templates, sources []int
	// reported are the lines of the latest error, and errors counts the errors.
	reported []string
	errors   int
}

// advisedRanges is shared by the plans of guests and templates.
var advisedRanges runfacts.Map[struct{}, *rangeAdvice]

// suggestRanges returns the lines for the missing ranges, or nil if an earlier error has the same. supersedes is a clause
// for an error that corrects an earlier one.
func (d *ProviderData) suggestRanges(ctx context.Context, guest NewGuest) (lines []string, supersedes string) {
	listed, _ := d.Client.View.Guests(ctx) // The ranges are only a suggestion.
	a, _ := advisedRanges.Claim(d.Facts, struct{}{}, new(rangeAdvice))
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case guest.VMID == 0:
	case d.ForTemplates:
		a.templates = append(a.templates, guest.VMID)
	default:
		a.guests = append(a.guests, guest.VMID)
	}
	a.sources = append(a.sources, guest.Source)

	var templates proxmox.VMIDRange
	if !d.ForTemplates {
		templates = d.Templates.VMIDRange
	}
	lacksTemplateRange := !templates.Configured()
	if lacksTemplateRange {
		templates = a.templateRange(listed)
	}
	lines = []string{rangeLine("vmid_range", a.guestRange(listed, templates))}
	if lacksTemplateRange {
		lines = append(lines, rangeLine("template_range", templates))
	}
	if slices.Equal(lines, a.reported) {
		return nil, ""
	}
	if a.reported, a.errors = lines, a.errors+1; a.errors > 1 {
		supersedes = fmt.Sprintf(" and more of the configured VMIDs than those of %d other %s", a.errors-1, explain.Plural(a.errors-1, "error", "errors"))
	}
	return slices.Clone(lines), supersedes
}

// templateRange returns the range around the VMIDs of the new templates, or else one in which the token sees no guest.
func (a *rangeAdvice) templateRange(listed []proxmox.Resource) proxmox.VMIDRange {
	const size = 100
	guests := around(a.guests, guestBlock)
	if len(a.templates) == 0 {
		return firstFree(listed, guests, 9000, size)
	}
	templates := around(a.templates, size)
	if slices.ContainsFunc(a.guests, templates.Contains) {
		templates = around(a.templates, 1)
		templates.Except = inside(templates, a.guests)
	}
	return templates
}

// guestBlock is the size of a suggested vmid_range.
const guestBlock = 1000

// guestRange returns the range around the VMIDs of the new guests, without any template, or else one in which the token
// sees no guest.
func (a *rangeAdvice) guestRange(listed []proxmox.Resource, templates proxmox.VMIDRange) proxmox.VMIDRange {
	if len(a.guests) == 0 {
		return firstFree(listed, templates, 20000, guestBlock)
	}
	guests, others := around(a.guests, guestBlock), slices.Clone(a.sources)
	switch {
	case templates.Last < slices.Min(a.guests):
		guests.First = max(guests.First, templates.Last+1)
	case templates.First > slices.Max(a.guests):
		guests.Last = min(guests.Last, templates.First-1)
	default:
		for vmid := max(templates.First, guests.First); vmid <= min(templates.Last, guests.Last); vmid++ {
			others = append(others, vmid)
		}
	}
	for _, each := range listed {
		if each.IsKnownTemplate() {
			others = append(others, each.VMID)
		}
	}
	guests.Except = inside(guests, slices.DeleteFunc(others, func(vmid int) bool { return slices.Contains(a.guests, vmid) }))
	return guests
}

// around returns the whole blocks of a size from the lowest to the highest of some VMIDs, or no range if there are none.
func around(vmids []int, size int) proxmox.VMIDRange {
	const lowest = 100
	if len(vmids) == 0 {
		return proxmox.VMIDRange{}
	}
	return proxmox.VMIDRange{First: max(lowest, slices.Min(vmids)/size*size), Last: slices.Max(vmids)/size*size + size - 1}
}

// inside returns those of some VMIDs that a range contains, sorted.
func inside(r proxmox.VMIDRange, vmids []int) []int {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(vmids))), func(vmid int) bool { return !r.Contains(vmid) })
}

// firstFree returns the first block of a size that has no listed guest, and is outside another range.
func firstFree(listed []proxmox.Resource, other proxmox.VMIDRange, first, size int) proxmox.VMIDRange {
	for ; ; first += size {
		block := proxmox.VMIDRange{First: first, Last: first + size - 1}
		overlaps := block.First <= other.Last && other.First <= block.Last
		if !overlaps && !slices.ContainsFunc(listed, func(g proxmox.Resource) bool { return block.Contains(g.VMID) }) {
			return block
		}
	}
}

// rangeLine returns the line of the provider block that sets a range.
func rangeLine(name string, r proxmox.VMIDRange) string {
	var except string
	if len(r.Except) > 0 {
		texts := make([]string, len(r.Except))
		for i, vmid := range r.Except {
			texts[i] = strconv.Itoa(vmid)
		}
		except = ", except = [" + strings.Join(texts, ", ") + "]"
	}
	return fmt.Sprintf("%s = { first = %d, last = %d%s }", name, r.First, r.Last, except)
}

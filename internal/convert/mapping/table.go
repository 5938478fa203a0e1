package mapping

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// Provider is another provider.
type Provider struct {
	// Source is its address, and Name the local name under which a converted configuration keeps it.
	Source, Name string
	// Variables says which environment variables replace its own.
	Variables string
	// Config maps the provider block.
	Config []Row
	Types  []Type
}

// The providers that can be converted.
var (
	BPG       = &bpg
	Telmate   = &telmate
	Providers = []*Provider{BPG, Telmate}
)

// Role is how a resource takes part in the switch.
type Role int

// The roles.
const (
	// Moved is a resource that a moved block hands over.
	Moved Role = iota
	// Guest is a VM or container, which is moved too.
	Guest
	// Recreated is a resource that the old provider forgets, and whose successor takes over what exists.
	Recreated
	// GuestPart becomes an attribute of the guest that it refers to.
	GuestPart
	// FirewallPart is merged with the other parts of the same firewall.
	FirewallPart
	// Data is a data source.
	Data
	// Snippet is a file whose text goes into the seeds of VMs. The old provider forgets it.
	Snippet
)

// Type maps a resource or data source.
type Type struct {
	// From has its names without "proxmox_" or "proxmox_virtual_environment_", separated by "|". A
	// name with "proxmox_" matches only itself.
	From string
	To   string
	Role Role
	Rows []Row
	// Reads map references that do not follow from the rows.
	Reads []Read
	// Stays, if set, says why the type is not converted, and what replaces it.
	Stays string
	// Inherits has, by attribute, the value with which the old provider left a clone that of its template.
	Inherits map[string]expr.Expr
	// Resets is [Row.Resets] for the guest as a whole. Telmate/proxmox has RecentResets too since 3.0.1-rc4.
	Resets, RecentResets string
	// SameState is set if this provider reads the old state under the same type name, without a move.
	SameState bool
	// ImportID computes the import id from the arguments, or from the state's attributes.
	ImportID expr.Form
	// Owner names the argument of a GuestPart that refers to its guest.
	Owner string
	// Principal computes the principal of the inline acl blocks from the converted resource.
	Principal expr.Form
}

// Read maps a reference to an attribute.
type Read struct {
	// From is the path after the resource, such as "ipv4_addresses.1.0".
	From string
	// To is the new reference, in which `$` is the resource and `$name` one of its old arguments.
	// `$has_agent` is the condition that a VM's agent is enabled.
	To expr.Form
	// Fields, if set, are the attributes of the objects in a list. To is then the start of a for
	// expression, and the list gets the attributes that are read.
	Fields []Field
	// Where has the conditions for an element of that list. Each applies if an argument that it names
	// is configured. `$a__b` is the attribute b of the argument a, or of the filter block with the name a.
	Where []expr.Form
	// Lacks names the attributes of the old elements that have no counterpart.
	Lacks []string
	// Loopback, if set, is the element for the loopback interface, with which the old list started.
	Loopback expr.Expr
	// LoopbackNeedsAgent is set if the old list had that element only with an enabled agent.
	LoopbackNeedsAgent bool
	// Unordered is set if To has lost the order of a list, so that the argument itself is better.
	Unordered bool
	// Optional is set if the arguments that To names may be omitted, and are then null.
	Optional bool
	// Fails is set if the old reference is an error where the new one is null.
	Fails bool
	// Note is reported with each use.
	Note string
}

// Field is an attribute of the elements of a list.
type Field struct {
	Name string
	Form expr.Form
	// Common is set if a list whose readers are not known has the attribute.
	Common bool
}

// Shape is what a block becomes.
type Shape int

// The shapes.
const (
	// Argument is not a block.
	Argument Shape = iota
	// Single is a block that occurs once. Its rows write below To.
	Single
	// Slots are blocks that become the entries of a map. Form or Func computes the key.
	Slots
	// List are blocks that become the elements of a list. Form, if set, computes each element.
	List
)

// Scope limits a default to some guests.
type Scope int

// The scopes.
const (
	Always Scope = iota
	// Fresh guests are not clones.
	Fresh
	// Cloned guests are clones.
	Cloned
	// Beside applies a default only if the object that it belongs to is configured.
	Beside
	// WithSnippet and WithoutSnippet limit a block to the VMs that have cloud-init snippets, or none.
	WithSnippet
	WithoutSnippet
)

// Row maps one argument or block.
type Row struct {
	// From has the names, separated by "|". A "#" at the end of one matches a number.
	From string
	// To is the new path, with dots. In it, "#" is the number that From matched and "@" the whole
	// name, and "{name}" is the value of the argument name in lower case, after any other text in the
	// braces. "{target}" is the value of the argument target.
	To string
	// Form computes the value; without it the value is copied. `$name` is another argument of the
	// block, and `$position` the block's index. A form with only `$` is guarded
	// against null.
	Form expr.Form
	// Func computes what no form can. With names the other arguments that it reads.
	Func func(Source) expr.Expr
	With []string
	// Unset are the values by which the old provider means "not set".
	Unset []expr.Expr
	// Clears is set if "" removes a clone's inherited value, in both providers. For other guests, Unset applies.
	Clears bool
	// Default is the old provider's default, in this provider's terms.
	Default expr.Expr
	// OurDefault is this provider's default for an argument whose value the old provider kept if it was omitted.
	OurDefault expr.Expr
	// Scope limits Default, or Implied.
	Scope Scope
	// Recent is set if only Telmate/proxmox 3 writes the default.
	Recent bool
	// ResetsSince, if set, is the first release of Telmate/proxmox that also writes the default to a clone.
	ResetsSince string
	// Early, if set, takes the row's place before Telmate/proxmox 3.0.1-rc4, or before bpg/proxmox 0.122.
	Early *Row
	// Buses is a pattern of the slots on which a disk's option has an effect.
	Buses string
	// Dropped says why the argument is not needed. Manual says what to do instead of converting it.
	Dropped, Manual string
	// Excludes names the attributes of earlier rows that are left out if this one gets a value.
	Excludes []string
	// Edit is what a change of the argument does to a guest.
	Edit Edit
	// Differs is reported, and Comment is written above the attribute, if it gets a value.
	Differs, Comment string
	// IfOmitted is reported as a difference if the argument is omitted.
	IfOmitted string
	// Doc is a remark for the mapping page.
	Doc string

	Shape Shape
	Rows  []Row
	// If is the condition under which a block counts.
	If expr.Form
	// When computes a condition that no form can.
	When func(Source) expr.Expr
	// Implied is set if the old provider writes a block's defaults even when it is omitted.
	Implied bool
	// Resets has the paths below To, separated by spaces, at which the old provider leaves a clone nothing of its
	// template. The converter reports those that get neither a value nor a default. "*" stands for each slot, and
	// a path within an object counts only if that object is written.
	Resets string
	// Joins is set if the entries add attributes to those that another row writes to To.
	Joins bool
}

// Source is the block that a Func converts.
type Source interface {
	// Get returns an argument, or "" if it is omitted. The name "" is the row's own.
	Get(name string) expr.Expr
	// Stored returns an argument as the state has it for this block in all instances, or "".
	Stored(name string) expr.Expr
	// Fill fills a form with the block's arguments, and `$1`, `$2` … with values.
	Fill(form expr.Form, values ...expr.Expr) expr.Expr
	// Template returns the VMID of the template with a name.
	Template(name expr.Expr) expr.Expr
	// IsDiskImage reports whether the resource is a disk image that is stored as an ISO image.
	IsDiskImage() bool
	// IsRawImage reports whether the names in the state show that image to be raw.
	IsRawImage() bool
	// Borrowed returns the id of the proxmox_volume that the row's path_in_datastore names, or "".
	Borrowed() expr.Expr
	// Note reports something to review.
	Note(message string)
	// Differs reports that a later edit, or a new guest, does not do what it did before.
	Differs(message string)
	// Ignore adds an attribute of the block to ignore_changes, with a comment.
	Ignore(attribute, why string)
	// Manual reports that the row's argument cannot be converted.
	Manual(message string)
	// Require reports that the row's argument cannot be converted unless it meets a condition.
	Require(condition expr.Form, message string)
	// Examples returns the constants that the configuration has for the row's argument.
	Examples() []expr.Expr
	// Outlines returns the texts that the configuration and the state have for it, with [expr.Gap] for unknown parts.
	Outlines() []string
	// IsText reports whether the configuration or the state shows the row's argument to be a string.
	IsText() bool
	// UsesBPGBefore reports whether bpg/proxmox is known to be older than a version.
	UsesBPGBefore(version string) bool
	// Exists reports whether the state has the resource.
	Exists() bool
	// IsInISO reports whether the row's argument may come from a file of the content type iso.
	IsInISO() bool
}

// Find returns the mapping of a type name, or nil.
func (p *Provider) Find(name string, data bool) *Type {
	short, ok := strings.CutPrefix(name, "proxmox_")
	if !ok {
		return nil
	}
	if p == &bpg {
		short = strings.TrimPrefix(short, "virtual_environment_")
	}
	for _, wanted := range []string{name, short} {
		for i := range p.Types {
			if t := &p.Types[i]; (t.Role == Data) == data && slices.Contains(strings.Split(t.From, "|"), wanted) {
				return t
			}
		}
	}
	return nil
}

// Match reports whether a name is one of the row's, and returns the number that "#" matched.
func (r Row) Match(name string) (number string, ok bool) {
	for pattern := range strings.SplitSeq(r.From, "|") {
		stem, numbered := strings.CutSuffix(pattern, "#")
		if !numbered && name == pattern {
			return "", true
		}
		if rest, found := strings.CutPrefix(name, stem); numbered && found && rest != "" && strings.Trim(rest, "0123456789") == "" {
			return rest, true
		}
	}
	return "", false
}

// Others returns the other arguments that the row reads.
func (r Row) Others() []string {
	var names []string
	for _, name := range slices.Concat(r.With, r.Form.Names(), r.If.Names()) {
		if name != "position" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Copies reports whether the row leaves the value as it is.
func (r Row) Copies() bool {
	return r.Shape == Argument && r.To != "" && r.Form == "" && r.Func == nil
}

package rows

import (
	"net/netip"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// These are the text formats that Proxmox VE requires in several types of objects.
var (
	// MailAddress accepts an email address. Like PVE's own pattern, it allows Latin-1 letters before the @.
	MailAddress = settings.Matching(`[\w+~À-ÖØ-öø-ÿ-]+(\.[\w+~À-ÖØ-öø-ÿ-]+)*@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*`, `an email address such as "ann@example.com"`)
	DottedName  = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)
	HostAddress = settings.Accepting(func(text string) bool {
		_, err := netip.ParseAddr(text)
		return err == nil || DottedName.MatchString(text)
	}, "a DNS name or an IP address, without scheme or port")
	// Unspaced rejects any character that PVE's Perl code treats as whitespace in a parameter.
	Unspaced = settings.Matching(`[^\s\x{85}\x{a0}]+`, "free of whitespace")
)

// Formatted returns a text form with the given storage encoding and formats.
func Formatted(how settings.Stored, formats ...settings.Format) settings.Text {
	return settings.Text{Stored: how, Formats: formats}
}

// CalendarEvent is the form of a job's schedule.
var CalendarEvent = settings.Text{
	Stored: settings.OneLine, Formats: []settings.Format{settings.CalendarEvent}, Validators: []validator.String{stringvalidator.LengthBetween(1, 128)},
}

// InterfaceFormat accepts the name of a network interface.
var InterfaceFormat = settings.Matching(`[a-zA-Z]\w{1,20}([:.]\d+)?`, "the name of an interface, such as eno1")

// NodeNames is the form of a set of node names.
var NodeNames = SetOf(settings.NameList, NodeName)

// NodeName accepts the name of a node.
var NodeName = settings.Matching(hostLabel, "the name of a node")

// ConfigName accepts the name of a section in one of PVE's configuration files.
var ConfigName = settings.Matching(`[a-zA-Z][\w-]+`, "a name of at least two ASCII letters, digits, - and _ that begins with a letter")

// NotBlank rejects a text that contains only whitespace.
var NotBlank = validators.RegexMatches(lazyregexp.New(`[^\s\pZ]`), "must not be empty")

// AtLeastOne rejects an empty set. Use it where PVE treats an empty set as its default, or as an error.
var AtLeastOne = []validator.Set{setvalidator.SizeAtLeast(1)}

// These regular expressions match host names and addresses.
const (
	hostLabel   = `[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?`
	HostName    = hostLabel + `(?:\.` + hostLabel + `)*`
	IPv6Address = `[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*`
	HostAndPort = `(?:[a-zA-Z0-9.-]+|\[[0-9a-zA-Z:.-]+\])(?::\d+)?|` + IPv6Address + `(?:\.\d+)?`
)

// SectionText is the encoding of text values in storage.cfg and in the SDN configuration files.
const SectionText = settings.OneLine | settings.Bytes

package rows

import (
	"net/netip"
	"regexp"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/settings"
)

// What Proxmox VE demands of texts in several kinds of objects.
var (
	// MailAddress takes the letters of Latin-1 too, as PVE's pattern does.
	MailAddress = settings.Matching(`[\w+~À-ÖØ-öø-ÿ-]+(\.[\w+~À-ÖØ-öø-ÿ-]+)*@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*`, `an email address such as "ann@example.com"`)
	DottedName  = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)
	HostAddress = settings.Accepting(func(text string) bool {
		_, err := netip.ParseAddr(text)
		return err == nil || DottedName.MatchString(text)
	}, "a DNS name or an IP address, without scheme or port")
	// Unspaced rejects what Perl treats as whitespace in a parameter.
	Unspaced = settings.Matching(`[^\s\x{85}\x{a0}]+`, "free of whitespace")
)

// Formatted is a text that PVE stores in some way and checks.
func Formatted(how settings.Stored, formats ...settings.Format) settings.Text {
	return settings.Text{Stored: how, Formats: formats}
}

// CalendarEvent is when a job is due.
var CalendarEvent = settings.Text{
	Stored: settings.OneLine, Formats: []settings.Format{settings.CalendarEvent}, Validators: []validator.String{stringvalidator.LengthBetween(1, 128)},
}

// InterfaceFormat is the name of a network interface.
var InterfaceFormat = settings.Matching(`[a-zA-Z]\w{1,20}([:.]\d+)?`, "the name of an interface, such as eno1")

// NodeNames is a set of node names.
var NodeNames = SetOf(settings.NameList, NodeName)

// NodeName is the name of a node.
var NodeName = settings.Matching(hostLabel, "the name of a node")

// ConfigName is the name of a section in one of PVE's configuration files.
var ConfigName = settings.Matching(`[a-zA-Z][\w-]+`, "a name of at least two ASCII letters, digits, - and _ that begins with a letter")

// NotBlank rejects a text that has only whitespace.
var NotBlank = stringvalidator.RegexMatches(regexp.MustCompile(`[^\s\pZ]`), "must not be empty")

// AtLeastOne is wanted where PVE takes none for its default, or for a mistake.
var AtLeastOne = []validator.Set{setvalidator.SizeAtLeast(1)}

// The forms of hosts, as regular expressions.
const (
	hostLabel   = `[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?`
	HostName    = hostLabel + `(?:\.` + hostLabel + `)*`
	IPv6Address = `[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*`
	HostAndPort = `(?:[a-zA-Z0-9.-]+|\[[0-9a-zA-Z:.-]+\])(?::\d+)?|` + IPv6Address + `(?:\.\d+)?`
)

// SectionText is how storage.cfg and the files of SDN store a value.
const SectionText = settings.OneLine | settings.Bytes

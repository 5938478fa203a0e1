package settings

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Stored declares how PVE stores a text. Flags combine: OneLine | Bytes. Surrounding whitespace
// never causes a diff, since PVE trims most texts.
type Stored uint8

// Plain texts are returned by PVE as they were sent, line breaks included.
const Plain Stored = 0

const (
	// OneLine texts cannot contain a line break: PVE rejects it, or drops what follows.
	OneLine Stored = 1 << iota
	// NotZero texts cannot be "0", which PVE treats as empty.
	NotZero
	// NotEmpty texts cannot be unset with an empty string. The same applies to every setting that has a default.
	NotEmpty
	// ASCII texts may contain only ASCII.
	ASCII
	// Bytes texts are written to a file without encoding, and used by programs that expect UTF-8:
	// paths, commands, LDAP names. They are encoded with [codec.ToBytes].
	Bytes
	// Latin1 texts are also written to a file without encoding, but are displayed to users. Text that fits Latin-1 is
	// sent unchanged, so that the web interface shows it correctly. Any other text is encoded like [Bytes].
	Latin1
	// Percent texts are percent-decoded by PVE when it receives them. PVE returns them decoded, so pass a response
	// through [Stored.Encode] before it is parsed.
	Percent
	// Base64 texts are sent and returned in base64.
	Base64
)

// Comment is how PVE stores the comment of a section in a configuration file.
const Comment = OneLine | NotZero

// Encode returns a text in the encoding in which it is sent to PVE.
func (s Stored) Encode(text string) string {
	switch {
	case s&Percent != 0:
		return codec.PercentEncode(text)
	case s&Base64 != 0:
		return codec.ToBase64(text)
	case s&Latin1 != 0 && codec.IsLatin1(text):
		return text
	case s&(Bytes|Latin1) != 0:
		return codec.ToBytes(text)
	}
	return text
}

// Decode returns the text that a value in a response represents.
func (s Stored) Decode(value string) string {
	var text string
	switch {
	case s&Percent != 0:
		text, _ = url.PathUnescape(value)
	case s&Base64 != 0:
		text, _ = codec.FromBase64(value)
	default:
		text = codec.FromBytes(value)
	}
	if s.Encode(text) != value {
		return value // The value was not encoded this way, or the setting has no encoding.
	}
	return text
}

// comparable normalizes a text, so that texts with the same encoding compare equal.
func (s Stored) comparable(text string) string { return s.Decode(s.Encode(text)) }

// problem returns why PVE cannot store a text, or "" if it can.
func (s Stored) problem(text string) string {
	switch {
	case s&OneLine != 0 && strings.ContainsAny(text, "\r\n"):
		return "contains a line break, but Proxmox VE stores this value on a single line. Remove the line break; a heredoc and most files end with one, which trimspace() removes"
	case s&NotZero != 0 && strings.TrimSpace(text) == "0":
		return `is "0", which Proxmox VE treats as empty. Use another text, or remove the attribute`
	case s&ASCII != 0 && strings.ContainsFunc(text, func(r rune) bool { return r > '~' }):
		return "contains a character outside ASCII, which Proxmox VE rejects or loses in this setting. Use ASCII only"
	}
	return ""
}

// CheckTexts adds an error for each configured text that PVE would reject or lose, and for a value that
// does not fit into a request. A value that is already in the state is not sent, so it passes.
func (g *Group) CheckTexts(config, state Document, diags *diag.Diagnostics) {
	configured := config.Object()
	g.EachIn(path.Empty(), configured, configured, state.Object(), func(s *Setting, at path.Path, value, prior attr.Value) {
		if s.Source == Local || !IsKnown(value) {
			return
		}
		isInState := IsKnown(prior) && (IsSame(prior, value) || s.Form.Same(prior, value))
		if isInState {
			return
		}
		if problem := s.textProblem(value); problem != "" {
			diags.AddAttributeError(at, "Invalid value: Proxmox VE cannot store this text", fmt.Sprintf("%s %s.", at, problem))
		}
		if size := s.requestSize(value); size > maxRequestSize {
			diags.AddAttributeError(at, "A value is too large for Proxmox VE",
				fmt.Sprintf("%s takes %d KiB in a request, and Proxmox VE accepts at most 512 KiB. Shorten it, or split it among several resources.", at, (size+1023)>>10))
		}
	})
}

// maxRequestSize is the limit of PVE's API server for the body of a request.
const maxRequestSize = 512 << 10

// requestSize returns how many bytes a known value adds to a request at least. PVE replaces a list only as a whole.
func (s *Setting) requestSize(value attr.Value) int {
	if s.Place == nil {
		return 0
	}
	return len(url.QueryEscape(s.Form.Print(value)))
}

// textProblem returns why PVE cannot store the texts of a known value, or "" if it can. It never
// quotes them, because they may be secret.
func (s *Setting) textProblem(value attr.Value) string {
	var stored Stored
	var formats []Format
	// The variable written holds the texts as they are in the Terraform configuration, and sent holds them as PVE
	// receives them. The two differ if one element contains several items.
	var written, sent []string
	switch form := s.Form.(type) {
	case Text:
		stored, formats, written = form.Stored, form.Formats, []string{TextOf(value)}
		sent = written
	case TextSet:
		stored, formats, written, sent = form.Spelling.Stored, form.Spelling.Formats, ItemsOf(value), form.Spelling.Items(value)
	case TextList:
		stored, formats, written, sent = form.Spelling.Stored, form.Spelling.Formats, ItemsOf(value), form.Spelling.Items(value)
	case Items:
		return form.textProblem(value)
	default:
		return ""
	}
	printed := s.Form.Print(value)
	if _, isText := s.Form.(Text); isText && printed == "" && s.Source == Required {
		return "is required, and must not be empty"
	}
	isEmpty := printed == "" && !containsUnknown(value)
	if isEmpty && (stored&NotEmpty != 0 || s.hasNonEmptyDefault()) {
		return "is empty, and Proxmox VE would use another value instead. Set a value, or remove the attribute (null)"
	}
	if printed == "" {
		return ""
	}
	for _, text := range written {
		if problem := stored.problem(text); problem != "" {
			return problem
		}
	}
	for _, format := range formats {
		for _, text := range sent {
			if problem := format(stored.Encode(text)); problem != "" && text != "" {
				return problem
			}
		}
	}
	if s.Place == nil {
		return ""
	}
	_, err := s.Place.Put("", printed)
	if _, hasSeparator := errors.AsType[*codec.PropError](err); hasSeparator {
		return "contains a comma, a control character or, as the first value of a line, an equals sign. Proxmox VE uses these as " +
			"separators: remove the character"
	}
	return ""
}

func (s *Setting) hasNonEmptyDefault() bool { return !IsNull(s.Absent) && s.Form.Print(s.Absent) != "" }

// textProblem checks the texts in all items of the set. It returns why PVE cannot store one of them, or "" if it can
// store all.
func (f Items) textProblem(value attr.Value) string {
	set, _ := value.(types.Set)
	for _, item := range set.Elements() {
		fields := Fields(item)
		for i := range f.Of.Settings {
			s := &f.Of.Settings[i]
			if !IsKnown(fields[s.Name]) {
				continue
			}
			if problem := s.textProblem(fields[s.Name]); problem != "" {
				return "has a " + s.Name + " that " + problem
			}
		}
	}
	return ""
}

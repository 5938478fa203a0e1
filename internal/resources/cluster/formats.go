package cluster

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// What Proxmox VE demands of texts in several kinds of objects.
var (
	// mailAddress takes the letters of Latin-1 too, as PVE's pattern does.
	mailAddress = settings.Matching(`[\w+~À-ÖØ-öø-ÿ-]+(\.[\w+~À-ÖØ-öø-ÿ-]+)*@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*`, `an email address such as "ann@example.com"`)
	dottedName  = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)
	hostAddress = settings.Accepting(func(text string) bool {
		_, err := netip.ParseAddr(text)
		return err == nil || dottedName.MatchString(text)
	}, "a DNS name or an IP address, without scheme or port")
	// unspaced rejects what Perl treats as whitespace in a parameter.
	unspaced = settings.Matching(`[^\s\x{85}\x{a0}]+`, "free of whitespace")
)

// formatted is a text that PVE stores in some way and checks.
func formatted(how settings.Stored, formats ...settings.Format) settings.Text {
	return settings.Text{Stored: how, Formats: formats}
}

// withForm is a setting with another form.
func withForm(s settings.Setting, form settings.Form) settings.Setting {
	s.Form = form
	return s
}

// isEmptySet reports whether a set is known to say nothing: it is null, or has blank texts at most.
func isEmptySet(value attr.Value) bool {
	set, _ := value.(types.Set)
	return !set.IsUnknown() && !slices.ContainsFunc(set.Elements(), func(item attr.Value) bool {
		text, isText := item.(types.String)
		return !isText || text.IsUnknown() || strings.TrimSpace(text.ValueString()) != ""
	})
}

package codec

import (
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

var (
	// urlInText matches what follows the scheme of a URL, without closing punctuation.
	urlInText = lazyregexp.New(`://[^\s"]*[^\s"'.,:;)]`)
	// hostAndPort matches an authority without user information.
	hostAndPort = lazyregexp.New(`^(\[[^\]]*\]|[^:@]*)(:\d*)?$`)
)

// HideURLSecrets removes the user information and the query, which may be a signature, from each
// URL in a text.
func HideURLSecrets(text string) string {
	const hidden = "***"
	return urlInText.ReplaceAllStringFunc(text, func(found string) string {
		rest, user := strings.TrimPrefix(found, "://"), ""
		authority := rest[:strings.IndexAny(rest+"/", "/?")]
		at := strings.LastIndex(authority, "@")
		if at < 0 && !hostAndPort.MatchString(authority) {
			at = strings.LastIndex(rest, "@") // The password has a slash or a question mark that is not escaped.
		}
		if at >= 0 {
			rest, user = rest[at:], hidden
		}
		if before, _, hasQuery := strings.Cut(rest, "?"); hasQuery {
			rest = before + "?" + hidden
		}
		return "://" + user + rest
	})
}

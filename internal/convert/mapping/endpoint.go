package mapping

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

const (
	otherPort = "an endpoint without a port now means port 8006, so add :443 to it"
	otherPath = ". Remove any path: bpg ignored it, and it is now the prefix of a reverse proxy"
)

// urlParts matches the outline of a URL as its scheme with the host, its port and its path.
var urlParts = regexp.MustCompile(`^((?i:https)://[^/]+?)(:[0-9` + expr.Gap + `]+)?(/.*)?$`)

// endpoint maps the URL of the API so that it names the same server as before.
func endpoint(from string, ignoredPath bool) Row {
	advice := otherPort
	if ignoredPath {
		advice += otherPath
	}
	isPlainHTTP := func(url string) bool { return strings.HasPrefix(strings.ToLower(url), "http://") }
	return to(from, "endpoint").by(func(s Source) expr.Expr {
		url := s.Get("")
		if url.IsNull() || url == empty {
			return ""
		}
		outlines, change := s.Outlines(), expr.Never
		for _, outline := range outlines {
			change = max(change, chanceOfOtherMeaning(outline, ignoredPath))
		}
		switch text, isConstant := url.Text(); {
		case slices.ContainsFunc(outlines, isPlainHTTP):
			s.Manual("this provider connects only with TLS: use the https URL of the API, with its port")
		case isConstant:
			return expr.String(sameEndpoint(text, ignoredPath))
		case change == expr.Seen:
			s.Manual(advice)
		case change == expr.Unknown:
			s.Differs("the value is computed: " + advice)
		}
		if slices.Contains(s.Examples(), empty) {
			return s.Fill(`$ == "" ? null : $`)
		}
		return url
	})
}

// chanceOfOtherMeaning returns the chance that a URL with an outline leads elsewhere than with the old provider.
func chanceOfOtherMeaning(outline string, ignoredPath bool) expr.Chance {
	parts := urlParts.FindStringSubmatch(outline)
	if parts == nil {
		return expr.Unknown
	}
	host, hasPort, path := parts[1], parts[2] != "", parts[3]
	switch {
	case hasPort && !ignoredPath:
		return expr.Never
	case strings.Contains(path, expr.Gap):
		return expr.Unknown
	case isProxyPrefix(path) && ignoredPath:
		return expr.Seen
	case hasPort || isProxyPrefix(path): // With a prefix, the default port is 443 here too.
		return expr.Never
	case strings.HasSuffix(host, expr.Gap):
		return expr.Unknown
	}
	return expr.Seen
}

func isProxyPrefix(path string) bool {
	return !slices.Contains([]string{"", "/api2/json"}, strings.TrimRight(path, "/"))
}

// sameEndpoint returns the URL that means here what a URL meant to the old provider.
func sameEndpoint(url string, ignoredPath bool) string {
	parts := urlParts.FindStringSubmatch(url)
	if parts == nil {
		return url
	}
	host, port, path := parts[1], cmp.Or(parts[2], ":443"), parts[3]
	if ignoredPath && isProxyPrefix(path) {
		path = "/"
	}
	return host + port + path
}

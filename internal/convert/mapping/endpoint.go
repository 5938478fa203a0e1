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

var (
	// urlParts matches a quoted URL as its scheme with the host, its port and its path.
	urlParts      = regexp.MustCompile(`^"((?i:https)://[^/]+?)(:[0-9]+)?(/.*)?"$`)
	interpolation = regexp.MustCompile(`\$\{[^{}]*\}`)
)

// endpoint maps the URL of the API so that it names the same server as before.
func endpoint(from string, ignoredPath bool) Row {
	advice := otherPort
	if ignoredPath {
		advice += otherPath
	}
	changesMeaning := func(url expr.Expr) bool { return sameEndpoint(url, ignoredPath) != url }
	isPlainHTTP := func(url expr.Expr) bool { return strings.HasPrefix(string(url), `"http://`) }
	return to(from, "endpoint").by(func(s Source) expr.Expr {
		url := s.Get("")
		outline := expr.Expr(interpolation.ReplaceAllString(string(url), "x"))
		switch text, isConstant := url.Text(); {
		case url.IsNull() || url == empty:
			return ""
		case isPlainHTTP(url) || slices.ContainsFunc(s.Examples(), isPlainHTTP):
			s.Manual("this provider connects only with TLS: use the https URL of the API, with its port")
		case isConstant:
			return sameEndpoint(expr.String(text), ignoredPath)
		case slices.ContainsFunc(s.Examples(), changesMeaning):
			s.Manual(advice)
		case !urlParts.MatchString(string(outline)) || changesMeaning(outline):
			s.Differs("the value is computed: " + advice)
		}
		if slices.Contains(s.Examples(), empty) {
			return s.Fill(`$ == "" ? null : $`)
		}
		return url
	})
}

// sameEndpoint returns the constant that means here what a constant meant to the old provider.
func sameEndpoint(url expr.Expr, ignoredPath bool) expr.Expr {
	parts := urlParts.FindStringSubmatch(string(url))
	if parts == nil {
		return url
	}
	host, port, path := parts[1], cmp.Or(parts[2], ":443"), parts[3]
	if isPrefix := !slices.Contains([]string{"", "/api2/json"}, strings.TrimRight(path, "/")); isPrefix && ignoredPath {
		path = "/"
	}
	return expr.Expr(`"` + host + port + path + `"`)
}

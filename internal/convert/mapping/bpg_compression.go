package mapping

import (
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// compression maps the algorithm of a download. A node's zstd also unpacks xz and gzip, but this
// provider unpacks a disk image itself, and needs the real format.
var compression = to("decompression_algorithm", "compression").by(func(s Source) expr.Expr {
	algorithm := s.Fill(`$ == "" ? null : $`)
	if text, constant := algorithm.Text(); !s.IsDiskImage() || constant && text != "zst" || algorithm.IsNull() {
		return algorithm
	}
	url := s.Get("url")
	stored, _ := s.Stored("url").Text()
	instead := func(format string) expr.Expr { return s.Fill(`$1 == "zst" ? $2 : $1`, algorithm, expr.String(format)) }
	for _, format := range []string{"xz", "gz", "zst"} {
		if _, found := url.CutSuffix("." + format); found {
			return instead(format)
		}
	}
	format := "xz"
	switch {
	case strings.HasSuffix(stored, ".zst"):
		return algorithm
	case strings.HasSuffix(stored, ".gz"):
		format = "gz"
	}
	return s.Fill(`can(regex($1, $url)) ? $2 : $3`, expr.String(`\.`+format+`\b`), instead(format), algorithm)
}).doc("for a disk image, `zst` becomes `xz` or `gz` if the URL ends so")

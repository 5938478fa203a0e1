package validators

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// RegexMatches is like [stringvalidator.RegexMatches], but compiles the pattern only when it has a value to check.
func RegexMatches(pattern *lazyregexp.Regexp, message string) validator.String {
	return patternValidator{pattern: pattern, message: message}
}

type patternValidator struct {
	pattern *lazyregexp.Regexp
	message string
}

func (v patternValidator) Description(context.Context) string { return v.message }

func (v patternValidator) MarkdownDescription(context.Context) string { return v.message }

func (v patternValidator) ValidateString(ctx context.Context, request validator.StringRequest, response *validator.StringResponse) {
	if !request.ConfigValue.IsNull() && !request.ConfigValue.IsUnknown() {
		stringvalidator.RegexMatches(v.pattern.Compiled(), v.message).ValidateString(ctx, request, response)
	}
}

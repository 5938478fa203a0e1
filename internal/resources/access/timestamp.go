package access

import (
	"strconv"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// timestamp is an RFC 3339 time that PVE stores as Unix time, with 0 for never.
var timestamp = timestampForm{settings.Text{Validators: []validator.String{validators.Time()}}}

// never is the value of an expiry time that is not set.
var never = types.StringValue("")

type timestampForm struct{ settings.Text }

// Parse converts Unix time to RFC 3339.
func (timestampForm) Parse(text string) (attr.Value, error) {
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil || seconds == 0 {
		return never, err
	}
	return types.StringValue(time.Unix(seconds, 0).UTC().Format(time.RFC3339)), nil
}

// Print converts RFC 3339 to Unix time.
func (timestampForm) Print(value attr.Value) string {
	at, err := time.Parse(time.RFC3339, settings.TextOf(value))
	if err != nil {
		return "0"
	}
	return strconv.FormatInt(at.Unix(), 10)
}

// Same reports whether two values are the same instant.
func (f timestampForm) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }

package tfbase

import (
	"context"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/action"
)

// ActionBase is embedded by every action.
type ActionBase struct {
	base
	// Name is the type name without the provider prefix.
	Name string
}

// Metadata sets the action's type name.
func (b *ActionBase) Metadata(_ context.Context, req action.MetadataRequest, resp *action.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
}

// Configure stores the provider data.
func (b *ActionBase) Configure(_ context.Context, req action.ConfigureRequest, resp *action.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
}

// Progress returns a function that sends a progress line to the CLI. The function is safe for
// concurrent use.
func Progress(resp *action.InvokeResponse) func(line string) {
	var mu sync.Mutex
	return func(line string) {
		mu.Lock()
		defer mu.Unlock()
		resp.SendProgress(action.InvokeProgressEvent{Message: line})
	}
}

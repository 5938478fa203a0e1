package tfbase

import (
	"context"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/action"
)

// ActionBase is embedded by every action.
type ActionBase struct {
	base
	// Name is that of its type, without the provider's before it.
	Name string
}

// Metadata names the action.
func (b *ActionBase) Metadata(_ context.Context, req action.MetadataRequest, resp *action.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
}

// Configure keeps the provider's data.
func (b *ActionBase) Configure(_ context.Context, req action.ConfigureRequest, resp *action.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
}

// Progress tells the CLI what an action is at. Several guests may be worked on at
// the same time: the lines come one after another.
func Progress(resp *action.InvokeResponse) func(line string) {
	var mu sync.Mutex
	return func(line string) {
		mu.Lock()
		defer mu.Unlock()
		resp.SendProgress(action.InvokeProgressEvent{Message: line})
	}
}

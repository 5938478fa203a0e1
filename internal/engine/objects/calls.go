package objects

import (
	"context"
	"net/url"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// Calls read and change the objects of a kind that PVE keeps unlike others. They answer for
// lost answers themselves.
type Calls struct {
	// Always is set where the object is always there, and only what it is like changes.
	Always bool
	// Read lists the objects of the names, with the keys that name them: all there are
	// without names, and perhaps more than that one with them. A refresh may take what was
	// read for others.
	Read func(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error)
	// Write makes what was not found, or changes it. There may be no parameters, where a
	// change is one of the provider's own settings.
	Write func(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error
	// Delete ends the object.
	Delete func(ctx context.Context, client *proxmox.Client, state settings.Document) error
}

// IsAlways reports whether such an object is always there: it is neither made nor imported.
func (k *Kind) IsAlways() bool { return k.Sections != nil || k.Calls != nil && k.Calls.Always }

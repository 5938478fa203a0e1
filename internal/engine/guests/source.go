package guests

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Source is the template, container or backup that an existing guest was copied from, as it is today. It is read only
// for lines that the guest's [settings.Inheritance] does not decide.
type Source struct {
	// Name names it in a message. It is "" for a guest that was created without one.
	Name string
	// Values is what a copy gets of it, or nil if it is gone.
	Values map[string]string
	// Loss is a clause on why it is gone or not known, or "".
	Loss string
	// IsRebuilt is set for a template with another creation time than its clone.
	IsRebuilt bool
}

// SourceName returns the attribute that names the source of a guest with this configuration and plan.
func (k *Kind) SourceName(config, plan settings.Document) string {
	hasOnlyBackup := settings.IsNull(plan.Values[k.SourceAttribute]) && IsRestored(plan)
	if IsRestored(config) || hasOnlyBackup {
		return guestschema.RestoreFromName
	}
	return k.SourceAttribute
}

// ReadSource reads the source that an attribute of a plan or state names. The clones of a template share the call.
// An error means that the source may still exist. guest is nil if it need not resemble its source.
func (k *Kind) ReadSource(ctx context.Context, client *proxmox.Client, d settings.Document, name, node string, guest *guestconfig.Config) (Source, error) {
	switch {
	case settings.IsNull(d.Values[name]):
		return Source{}, nil
	case name == guestschema.RestoreFromName:
		return readSourceBackup(ctx, client, node, d.Text(name))
	case d.Integer(name) == 0:
		return Source{Name: "template", Loss: "its template is not known"}, nil
	}
	return k.readSourceGuest(ctx, client, d.Integer(name), guest)
}

func readSourceBackup(ctx context.Context, client *proxmox.Client, node, volid string) (Source, error) {
	source := Source{Name: "backup " + volid}
	backup, err := ReadBackup(ctx, client, node, volid)
	if err == nil {
		source.Values = ValuesOfCopy(backup)
		return source, nil
	}
	if apierrors.IsPermission(err) { // The storage's list hides such a backup too.
		return source, err
	}
	_, exists, listErr := client.Storage.Volume(ctx, node, volid)
	cannotList := listErr != nil && !apierrors.IsNoStorage(listErr)
	if exists || cannotList {
		return source, err
	}
	source.Loss = "its " + source.Name + " is gone"
	return source, nil
}

func (k *Kind) readSourceGuest(ctx context.Context, client *proxmox.Client, vmid int, guest *guestconfig.Config) (Source, error) {
	source := Source{Name: fmt.Sprint("template ", vmid)}
	if k.Kind == guestconfig.KindContainer {
		source.Name = fmt.Sprint("source container ", vmid)
	}
	listed, isListed, err := client.View.Guest(ctx, vmid)
	if err != nil {
		return source, err
	}
	if !isListed {
		isFree, err := client.Cluster.VMIDFree(ctx, vmid)
		if err == nil && !isFree {
			err = fmt.Errorf("a guest has that VMID, but the token lacks VM.Audit on /vms/%d", vmid)
		}
		source.Loss = "its " + source.Name + " is gone"
		return source, err
	}
	var config *guestconfig.Config
	if listed.Type == string(k.Kind) {
		if config, err = client.View.GuestConfig(ctx, k.Kind, listed.Node, vmid); err != nil {
			return source, err
		}
	}
	if config == nil || isAnotherGuest(config, listed, guest) {
		source.Loss = "its " + source.Name + " is gone, and another guest has that VMID"
		return source, nil
	}
	source.Values, source.IsRebuilt = ValuesOfCopy(config), guest != nil && config.CTime() != guest.CTime()
	return source, nil
}

// isAnotherGuest reports whether the guest at a source's VMID is evidently neither that source nor a new build of it.
func isAnotherGuest(found *guestconfig.Config, listed proxmox.Resource, clone *guestconfig.Config) bool {
	switch {
	case found.Kind == guestconfig.KindVM:
		return !found.Template()
	case listed.Status == PowerRunning: // PVE clones no running container, and the guest would take its address.
		return true
	}
	return clone != nil && slices.ContainsFunc([]string{"ostype", "arch"}, func(key string) bool {
		return clone.Get(key) != "" && found.Get(key) != clone.Get(key)
	})
}

// ValuesOfCopy returns the values that a clone or restore gets of a source. Pending changes are not copied.
func ValuesOfCopy(source *guestconfig.Config) map[string]string {
	return EffectiveValues(&guestconfig.Config{Kind: source.Kind, Current: source.Current})
}

// Resembling returns the configuration by which a guest's source is told from another guest, without what the guest
// need not share with it. It is nil for a guest that was reinstalled: that keeps its first template's creation time.
func (k *Kind) Resembling(guest *guestconfig.Config, state settings.Document, applied settings.Applied) *guestconfig.Config {
	if guest == nil || !settings.IsNull(state.Values["reinstallation"]) {
		return nil
	}
	shared := guestconfig.New(guest.Kind, guest.Node, guest.VMID)
	shared.Current = guest.WantedValues()
	for _, line := range k.Table.Lines(applied, state).Settings {
		delete(shared.Current, line.Key)
	}
	return shared
}

// WasImported reports whether a state shows that its guest was imported: only then is its template not known.
func (k *Kind) WasImported(state settings.Document) bool {
	isUnknown := settings.IsKnown(state.Values["template"]) && state.Integer("template") == 0 && state.Text("template") == ""
	return isUnknown && state.Integer(k.SourceAttribute) == 0 && !IsRestored(state)
}

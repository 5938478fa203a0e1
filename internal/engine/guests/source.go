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
// for a removed setting whose earlier value is not recorded in the guest's [settings.Inheritance].
type Source struct {
	// Name is how messages refer to the source. It is "" for a guest that was created without a source.
	Name string
	// Values has the settings that a clone or restore would get from the source, or is nil if the source is gone.
	Values map[string]string
	// Loss is a clause for messages that explains that the source is gone or not known, or "".
	Loss string
	// IsRebuilt is set if the template has another creation time than the guest, and so was rebuilt after the cloning.
	IsRebuilt bool
}

// SourceName returns the attribute that names what a guest was copied from: restore_from for a backup, or else
// [Kind.SourceAttribute].
func (k *Kind) SourceName(config, plan settings.Document) string {
	hasOnlyBackup := settings.IsNull(plan.Values[k.SourceAttribute]) && IsRestored(plan)
	if IsRestored(config) || hasOnlyBackup {
		return guestschema.RestoreFromName
	}
	return k.SourceAttribute
}

// ReadSource reads the template, container or backup that a guest was copied from. The argument name is the attribute
// of d that refers to it. All clones of a template share one API call. An error means that the source may still exist.
// The argument guest is compared with the source to detect a reused VMID or a rebuilt template, unless it is nil.
func (k *Kind) ReadSource(ctx context.Context, client *proxmox.Client, d settings.Document, name, node string, guest *guestconfig.Config) (Source, error) {
	switch {
	case name == guestschema.RestoreFromName && IsRestored(d):
		return readSourceBackup(ctx, client, node, BackupOf(d))
	case settings.IsNull(d.Values[name]):
		return Source{}, nil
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
	if apierrors.IsPermission(err) { // The storage's list would hide this backup too, so it proves nothing.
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

// isAnotherGuest reports whether the guest that now has a source's VMID is clearly neither the original source nor a
// rebuild of it.
func isAnotherGuest(found *guestconfig.Config, listed proxmox.Resource, clone *guestconfig.Config) bool {
	switch {
	case found.Kind == guestconfig.KindVM:
		return !found.Template()
	// PVE clones no running container, and the clone would inherit the IP address of that container.
	case listed.Status == PowerRunning:
		return true
	}
	return clone != nil && slices.ContainsFunc([]string{"ostype", "arch"}, func(key string) bool {
		return clone.Get(key) != "" && found.Get(key) != clone.Get(key)
	})
}

// ValuesOfCopy returns the values that a new guest gets from the template, container or backup that it is copied from.
// Pending changes are not copied.
func ValuesOfCopy(source *guestconfig.Config) map[string]string {
	return EffectiveValues(&guestconfig.Config{Kind: source.Kind, Current: source.Current})
}

// ValuesSharedWithSource returns the guest's configuration in PVE without the keys that Terraform has written. The rest
// should equal the template or container that the guest was cloned from, so [Kind.ReadSource] uses it to recognize that
// another guest has taken that VMID. The result is nil for a reinstalled guest, which keeps the creation time of its
// first template.
func (k *Kind) ValuesSharedWithSource(guest *guestconfig.Config, state settings.Document, applied settings.Applied) *guestconfig.Config {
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

// WasImported reports whether a state shows that its guest was imported. Only an imported guest has a template
// attribute that names no template.
func (k *Kind) WasImported(state settings.Document) bool {
	isUnknown := settings.IsKnown(state.Values["template"]) && state.Integer("template") == 0 && state.Text("template") == ""
	return isUnknown && state.Integer(k.SourceAttribute) == 0 && !IsRestored(state)
}

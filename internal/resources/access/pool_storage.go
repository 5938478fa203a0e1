package access

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var poolStorage = objects.Kind{
	Name: "pool_storage", Noun: "pool membership", ID: "{pool}:{storage}", IsReplacedIfUnknown: true,
	Doc: "Adds a storage to a resource pool, so that the permissions on the pool apply to it.\n\nA storage can be in several pools. " +
		"Destroying the resource removes the storage from the pool, and changes nothing on the storage.",
	Scopes: map[string]string{"pool": "pool", "storage": "storage"},
	Calls:  &objects.Calls{Read: readPoolStorages, Write: addPoolStorage, Delete: removePoolStorage},
	Settings: settings.Group{Settings: []settings.Setting{
		poolOfMember,
		{
			Name: "storage", Key: "storage", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{validators.StorageName()}}, Doc: "The storage's name.",
		},
	}},
}

// readPoolStorages returns the storages of one pool, or of all that the token can see.
func readPoolStorages(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	return readMembers(ctx, client, names, "storage", refresh, func(member proxmox.Object) proxmox.Object {
		return proxmox.Object{"storage": member["storage"]}
	})
}

// addPoolStorage first checks that the storage exists. PVE accepts any name, hides that member, and
// grants the pool's permissions on whatever storage gets the name later.
func addPoolStorage(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, _ url.Values) error {
	if found != nil {
		return nil
	}
	name := plan.Text("storage")
	storages, err := client.View.StorageConfigs(ctx)
	isNamed := func(each proxmox.StorageConfig) bool { return each.Storage == name }
	if !slices.ContainsFunc(storages, isNamed) { // It may be newer than the run's list.
		storages, err = client.Storage.Configs(ctx)
	}
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(storages, isNamed) {
		return fmt.Errorf("the storage %s does not exist, or the token lacks Datastore.Audit on it", name)
	}
	return changeMembers(ctx, client, plan, url.Values{"storage": {name}})
}

func removePoolStorage(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	return changeMembers(ctx, client, state, url.Values{"storage": {state.Text("storage")}, "delete": {"1"}})
}

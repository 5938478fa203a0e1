package access

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const (
	realmsPath proxmox.ObjectPath = "/access/domains"
	realmPath  proxmox.ObjectPath = "/access/domains/{realm}"
	syncPath   proxmox.ObjectPath = "/access/domains/{realm}/sync"

	removesName = "removes"
	// lastSyncKey passes the state's [syncRequest] to [runSync].
	lastSyncKey = "last-sync"
	// syncSends is how often a request is sent if its response is lost.
	syncSends = 3
)

// The attributes are those of bpg/proxmox's resource of the same name, whose states this one reads.
var realmSync = objects.Kind{
	Name: "realm_sync", Noun: "synchronization of realm", ID: "{realm}",
	Doc: "Synchronizes the users and groups of an LDAP or Active Directory realm.\n\nThe sync runs when the resource is created, and whenever one of its " +
		"attributes changes, such as `triggers`. The plan makes a dry run, and names the users, groups and permissions that will be removed. A warning names the users and groups that Proxmox VE skips, such as those with a space in their name. " +
		"An import runs no sync, and a destroy undoes none.",
	Calls: &objects.Calls{
		AlwaysExists: true, Importable: true, Read: readSyncedRealms, Write: runSync,
		Delete: func(context.Context, *proxmox.Client, settings.Document) error { return nil },
	},
	Scopes: map[string]string{"realm": "realm"}, Adjust: planSync, Inspect: warnOfSkippedInApply,
	Reconcile: func(known settings.Document, found proxmox.Object) { found[lastSyncKey] = syncRequest(known) },
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "realm", Key: "realm", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Formats: []settings.Format{settings.AtMost(32)}, Validators: []validator.String{validators.RealmName()}}, Doc: "The realm's name.",
		},
		{
			Name: "scope", Source: settings.Local, Form: settings.Choice("users", "groups", "both"),
			Doc: "What to synchronize. A group is named `<group>-<realm>`, and gets the members that it has in the directory. Defaults to the realm's sync options, or else to `both`.",
		},
		{
			Name: "remove_vanished", Source: settings.Local,
			Form: settings.Text{Formats: []settings.Format{settings.Matching(`none|((acl|entry|properties);)*(acl|entry|properties)`, `"none", or a list such as "acl;entry;properties"`)}},
			Doc: "What to remove if the directory lacks it, separated by semicolons: `entry` deletes users, with their tokens, and groups, `acl` their permissions, and `properties` " +
				"the properties of the others, such as a comment. Defaults to the realm's sync options, or else to `none`.",
		},
		{Name: "enable_new", Source: settings.Local, Form: settings.Boolean{}, Doc: "Whether new users are enabled. Defaults to the realm's sync options, or else to `true`."},
		{Name: "dry_run", Source: settings.Local, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether the apply changes nothing, and only `removes` shows what a sync would do."},
		{Name: "triggers", Source: settings.Local, Form: settings.Pairs{}, Doc: "Arbitrary values; a change runs the sync again."},
		{
			Name: removesName, Key: removesName, Place: settings.Whole{}, Source: settings.Reported, Policy: settings.Keep, Form: settings.TextSet{Spelling: settings.NameList},
			Doc: "The users, groups and ACL entries that the planned or last sync removes. It is null if its plan could not make a dry run.",
		},
	}},
}

func readSyncedRealms(ctx context.Context, client *proxmox.Client, _ map[string]string, refresh bool) ([]proxmox.Object, error) {
	all, err := objects.Read(ctx, client, realmsPath, nil, nil, refresh)
	realms := make([]proxmox.Object, len(all))
	for i, each := range all {
		realms[i] = proxmox.Object{"realm": each["realm"]}
	}
	return realms, err
}

// syncRequest returns the attributes whose change runs a sync, as a text.
func syncRequest(sync settings.Document) string {
	var values []string
	for _, name := range []string{"realm", "scope", "remove_vanished", "enable_new", "dry_run", "triggers"} {
		if value := sync.Values[name]; value != nil {
			values = append(values, value.String())
		}
	}
	return strings.Join(values, " ")
}

// syncParams returns the parameters of a sync, with the realm's defaults.
func syncParams(ctx context.Context, client *proxmox.Client, sync settings.Document) (url.Values, error) {
	params := url.Values{"scope": {"both"}, "remove-vanished": {"none"}}
	realms, err := client.Objects.Read(ctx, realmPath, map[string]string{"realm": sync.Text("realm")}, nil)
	for _, each := range realms {
		for key := range params {
			if value, isSet := (settings.Prop{Name: key}).Get(each["sync-defaults-options"]); isSet {
				params.Set(key, value)
			}
		}
	}
	for name, key := range map[string]string{"scope": "scope", "remove_vanished": "remove-vanished"} {
		if text := sync.Text(name); text != "" {
			params.Set(key, text)
		}
	}
	for name, key := range map[string]string{"enable_new": "enable-new", "dry_run": "dry-run"} {
		if settings.IsKnown(sync.Values[name]) {
			params.Set(key, settings.Boolean{}.Print(sync.Values[name]))
		}
	}
	return params, err
}

func runSync(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, _ url.Values) error {
	if found[lastSyncKey] == syncRequest(plan) {
		return nil // Only the timeouts have changed.
	}
	params, err := syncParams(ctx, client, plan)
	if err != nil {
		return err
	}
	if !settings.IsKnown(plan.Values[removesName]) && !settings.IsTrue(plan.Values["dry_run"]) { // The plan could not make a dry run.
		preview := &syncPreview{realm: plan.Text("realm"), params: maps.Clone(params), isCertain: true}
		if err := preview.read(ctx, client); err != nil {
			return err
		}
		if why := preview.lockout(ctx, client); why != "" {
			return errors.New("the sync would lock the provider out, and was not run. " + why)
		}
		skippedInApply.Put(client.Facts, preview.realm, preview.skipped)
	}
	return resending(func() error {
		_, err := client.Objects.Change(ctx, http.MethodPost, syncPath, map[string]string{"realm": plan.Text("realm")}, params)
		return err
	})
}

// resending repeats a sync whose response is lost: that is harmless, and no read shows whether it has run.
func resending(send func() error) (err error) {
	for range syncSends {
		if err = send(); !apierrors.IsLostResponse(err) {
			return err
		}
	}
	return errors.New("it is unknown whether the sync has run, so apply again: " + err.Error())
}

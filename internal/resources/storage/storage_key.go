package storage

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// The diagnostics in this file have no attribute path, because the CLI would print the source lines there.

// encryptionKeyKey takes a PBS storage's key. It reads as the key's fingerprint, or as 1 if that has none.
const encryptionKeyKey = "encryption-key"

const allowKeyDeletion = "allow_encryption_key_deletion"

var encryptionKeySettings = rows.CheckedSecret("encryption_key", encryptionKeyKey,
	"The key that backups are encrypted with: the content of the file that `proxmox-backup-client key create --kdf none` writes. "+
		"Keep a copy outside the cluster. Replacing a key needs `allow_encryption_key_deletion`, and removing the attribute leaves the key in place", validators.BackupKey())

func configuredKey(c *objects.Change) attr.Value {
	return settings.Fields(c.Config.Values["pbs"])["encryption_key_wo"]
}

func keyVersionChanges(c *objects.Change) bool {
	const name = "encryption_key_wo_version"
	return !settings.IsSame(settings.Fields(c.Plan.Values["pbs"])[name], settings.Fields(c.State.Values["pbs"])[name])
}

// storedKey returns what PVE reports of the storage's key, or "" if it has none.
func storedKey(ctx context.Context, c *objects.Change) string {
	if settings.IsNull(c.State.Values["pbs"]) {
		return ""
	}
	found, err := c.Current(ctx)
	explain.AddError(c.Diags, "check whether storage "+c.State.Text("name")+" has an encryption key", err)
	return found[encryptionKeyKey]
}

// configuredFingerprint returns "" unless a key with a fingerprint is known.
func configuredFingerprint(c *objects.Change) string {
	key, _ := textfile.ParseBackupKey(settings.TextOf(configuredKey(c))) // The validation has reported an error.
	return key.Fingerprint
}

// warnOfUnsentKey warns of a configured key that the storage lacks, and that no update would send.
func warnOfUnsentKey(ctx context.Context, c *objects.Change) {
	if !settings.IsKnown(configuredKey(c)) || keyVersionChanges(c) || c.ForcesReplacement() {
		return
	}
	found, err := c.Current(ctx)
	stored, situation := found[encryptionKeyKey], "has another encryption key than encryption_key_wo"
	switch {
	case err != nil, found == nil: // The refresh has reported it.
		return
	case stored == "":
		situation = "has no encryption key, so its backups are not encrypted"
	case strings.EqualFold(stored, cmp.Or(configuredFingerprint(c), "1")):
		return
	}
	c.Diags.AddWarning("A storage does not use its configured encryption key",
		fmt.Sprintf("Storage %s %s. To send the configured key, set or change encryption_key_wo_version.", c.State.Text("name"), situation))
}

// warnOfUnprotectedKey warns in every plan of a key that -replace would erase. The CLI shows only the
// warnings of the plan in which the provider does not know of that replacement yet.
func warnOfUnprotectedKey(ctx context.Context, c *objects.Change) {
	allowed, sendsKey := c.Plan.Values[allowKeyDeletion], keyVersionChanges(c) && !settings.IsNull(configuredKey(c))
	isUnprotected := settings.IsTrue(allowed) && !settings.IsNull(c.State.Values["pbs"])
	if !isUnprotected || sendsKey || c.ForcesReplacement() {
		return
	}
	found, _ := c.Current(ctx) // The refresh has reported an error.
	if name, stored := c.State.Text("name"), found[encryptionKeyKey]; stored != "" && !strings.EqualFold(stored, configuredFingerprint(c)) {
		c.Diags.AddWarning("The encryption key of storage "+name+" is not protected",
			"allow_encryption_key_deletion is true, so a plan that replaces the storage, as with -replace, erases its key. "+
				keyCopyAdvice(name)+". To protect the key, remove allow_encryption_key_deletion.")
	}
}

// checkKeyChange rejects an update that overwrites a key unless that is allowed, and then warns of it.
func checkKeyChange(ctx context.Context, c *objects.Change) {
	if settings.IsNull(c.Plan.Values["pbs"]) || !keyVersionChanges(c) {
		return
	}
	name, stored, allowed := c.State.Text("name"), storedKey(ctx, c), c.Plan.Values[allowKeyDeletion]
	switch key := configuredKey(c); {
	case stored == "", strings.EqualFold(stored, configuredFingerprint(c)):
	case settings.IsNull(key):
		c.Diags.AddWarning("A storage keeps its encryption key", fmt.Sprintf("Backups on storage %s are still encrypted without encryption_key_wo. "+
			"To end that, keep a copy of the key, and run `pvesm set %[1]s --delete encryption-key` on a node.", name))
	case key.IsUnknown(), allowed.IsUnknown():
		c.Diags.AddWarning("The update may erase the encryption key of storage "+name,
			"That depends on a value that is unknown until apply, which fails for another key unless allow_encryption_key_deletion is true. "+keyCopyAdvice(name)+".")
	case settings.IsTrue(allowed):
		c.Diags.AddWarning("The update erases the encryption key of storage "+name, "Proxmox VE overwrites it with encryption_key_wo. "+keyCopyAdvice(name)+".")
	default:
		c.Diags.AddError("Cannot give storage "+name+" another key: that erases its encryption key",
			"Proxmox VE keeps one key for each storage. "+keyCopyAdvice(name)+" and set allow_encryption_key_deletion = true. Or add a second storage for the new key.")
	}
}

func keyCopyAdvice(storage string) string {
	return "Without a copy, no backup encrypted with the present key can be restored.\n\nCopy /etc/pve/priv/storage/" + storage + ".enc to a safe place"
}

// refuseErasingKey rejects deleting a PBS storage with an encryption key, because PVE erases the
// key.
func refuseErasingKey(ctx context.Context, c *objects.Change) {
	if name := c.State.Text("name"); storedKey(ctx, c) != "" {
		c.Diags.AddError("Cannot delete or replace storage "+name+": that erases its encryption key",
			"Proxmox VE erases the encryption key with the storage. "+keyCopyAdvice(name)+" and set allow_encryption_key_deletion = true. "+
				"To destroy the storage, apply that setting first, and destroy it in a second run. A new storage encrypts its backups only if "+
				"pbs.encryption_key_wo is set. To stop managing the storage without deleting it, use a removed block with destroy = false.")
	}
}

// warnOfErasedKey announces a deletion that is allowed to erase a key, unless a replacement gets the same one.
func warnOfErasedKey(ctx context.Context, c *objects.Change) {
	name, stored := c.State.Text("name"), storedKey(ctx, c)
	if c.Diags.HasError() || stored == "" || strings.EqualFold(stored, configuredFingerprint(c)) {
		return
	}
	detail := keyCopyAdvice(name) + "."
	if c.Plan.Exists() && settings.IsNull(configuredKey(c)) {
		detail += " The replacement has no pbs.encryption_key_wo, so its backups are not encrypted."
	}
	c.Diags.AddWarning("Deleting storage "+name+" erases its encryption key", detail)
}

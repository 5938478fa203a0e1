package storage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// storageType describes what a storage plugin accepts.
type storageType struct {
	// content lists its content types; PVE silently drops others.
	content string
	// usual lists its default content types, sorted.
	usual string
	// options lists those of its top-level attributes that only some types have.
	options string
	// shared is set for types that are always shared, for which PVE rejects the parameter.
	shared bool
}

const (
	fileContent   = "images rootdir vztmpl iso backup snippets import"
	blockContent  = "images rootdir"
	backupOptions = "retention max_protected_backups"
	fileOptions   = backupOptions + " preallocation create_subdirs"
)

var storageTypes = map[string]storageType{
	"dir":     {content: fileContent + " none", usual: blockContent, options: fileOptions + " shared"},
	"btrfs":   {content: fileContent + " none", usual: blockContent, options: fileOptions + " shared"},
	"nfs":     {content: fileContent, usual: "images", options: fileOptions, shared: true},
	"cifs":    {content: fileContent, usual: "images", options: fileOptions, shared: true},
	"cephfs":  {content: "vztmpl iso backup snippets import", usual: "backup", options: backupOptions + " create_subdirs", shared: true},
	"pbs":     {content: "backup none", usual: "backup", options: backupOptions, shared: true},
	"lvm":     {content: blockContent, usual: "images", options: "shared"},
	"lvmthin": {content: blockContent, usual: blockContent},
	"zfspool": {content: blockContent, usual: blockContent},
	"rbd":     {content: blockContent, usual: "images", shared: true},
	"iscsi":   {content: "images none", usual: "images", shared: true},
	"esxi":    {content: "import", usual: "import", options: "shared"},
}

// storageTypeOf returns the type of a storage, or "" unless exactly one is set.
func storageTypeOf(d settings.Document) string {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(storageTypes)), func(name string) bool { return !settings.IsKnown(d.Values[name]) })
	if len(names) != 1 {
		return ""
	}
	return names[0]
}

// validateStorage rejects settings that the storage's type does not support.
func validateStorage(config settings.Document, diags *diag.Diagnostics) {
	name := storageTypeOf(config)
	if name == "" {
		return
	}
	kind := storageTypes[name]
	given := map[string]bool{
		"shared":                settings.IsKnown(config.Values["shared"]) && (!kind.shared || settings.IsFalse(config.Values["shared"])),
		"preallocation":         settings.IsKnown(config.Values["preallocation"]),
		"create_subdirs":        settings.IsKnown(config.Values["create_subdirs"]),
		"max_protected_backups": settings.IsKnown(config.Values["max_protected_backups"]),
	}
	keeps := settings.Fields(config.Values["retention"])
	for key, value := range keeps {
		given["retention"] = given["retention"] || settings.IsKnown(value)
		isLimit := key != "keep_all" && settings.IsKnown(value) && value.String() != "0"
		if isLimit && settings.IsTrue(keeps["keep_all"]) {
			diags.AddAttributeError(path.Root("retention").AtName(key), "Conflicting retention", "keep_all = true keeps every backup. Remove either keep_all or "+key+".")
		}
	}
	for _, option := range slices.Sorted(maps.Keys(given)) {
		if given[option] && !slices.Contains(strings.Fields(kind.options), option) {
			diags.AddAttributeError(path.Root(option), "Unsupported option for this type of storage", fmt.Sprintf("Proxmox VE rejects %s for a storage of type %s. Remove the attribute.", option, name))
		}
	}
	if config.Text("name") == "local" && len(config.List("nodes")) > 0 {
		diags.AddAttributeError(path.Root("nodes"), "Invalid nodes: the storage \"local\" is always on every node", "Proxmox VE ignores nodes for it. Remove the attribute.")
	}
	if text := settings.Fields(config.Values["pbs"])["fingerprint"]; settings.IsKnown(text) && !colonFingerprint.MatchString(textfile.Fingerprint(settings.TextOf(text))) {
		diags.AddAttributeError(path.Root("pbs").AtName("fingerprint"), "Invalid fingerprint", "It must be a SHA-256 fingerprint: 32 hexadecimal bytes with colons between them.")
	}
	validateContent(config, name, diags)
}

var colonFingerprint = lazyregexp.New(`^([0-9a-fA-F]{2}:){31}[0-9a-fA-F]{2}$`)

// broadContent has the volume types of PVE 9.3, each with the content type that includes it.
var broadContent = map[string]string{"vm-vol": "images", "vm-state": "images", "ct-vol": "rootdir"}

func validateContent(config settings.Document, name string, diags *diag.Diagnostics) {
	content, supported := config.List("content"), strings.Fields(storageTypes[name].content)
	refuse := func(detail string) {
		diags.AddAttributeError(path.Root("content"), "Unsupported content for this type of storage", detail)
	}
	for _, each := range content {
		broad, isVolumeType := broadContent[each]
		if isVolumeType && slices.Contains(content, broad) {
			diags.AddAttributeError(path.Root("content"), "Redundant content type", fmt.Sprintf("%s includes %s, which Proxmox VE would drop. Remove one of the two.", broad, each))
		}
		if each != "" && !slices.Contains(supported, cmp.Or(broad, each)) {
			refuse(fmt.Sprintf("A storage of type %s cannot hold %s. It can hold: %s.", name, each, strings.Join(supported, ", ")))
		}
	}
	enabled := config.Values["enabled"]
	isDirectory := name == "dir" || name == "btrfs"
	switch {
	case !slices.Contains(content, "none"):
	case len(content) > 1:
		refuse("The content type \"none\" cannot be combined with other content types.")
	case isDirectory && !settings.IsFalse(enabled) && !rows.IsUnknown(enabled):
		refuse("Proxmox VE cannot activate a directory storage whose content is \"none\". Set another content type, or set enabled = false.")
	}
}

// encodeStorage omits "shared" for a new storage whose type implies it, and puts an encryption key on one line.
func encodeStorage(_ context.Context, req objects.Request) error {
	if storageTypes[req.Params.Get("type")].shared {
		req.Params.Del("shared")
	}
	if req.Params.Has(encryptionKeyKey) {
		key, err := textfile.ParseBackupKey(req.Params.Get(encryptionKeyKey))
		req.Params.Set(encryptionKeyKey, key.JSON)
		return err
	}
	return nil
}

// adjustStorage runs in each plan of an existing storage, also in one without changes.
func adjustStorage(ctx context.Context, c *objects.Change) {
	if !c.State.Exists() {
		return
	}
	adoptCurrent(ctx, c, "base", func(found proxmox.Object) attr.Value { return types.StringValue(found["base"]) })
	adoptCurrent(ctx, c, volumeChainsName, func(found proxmox.Object) attr.Value { return types.BoolValue(found[volumeChainsKey] == "1") })
	warnOfUnsentKey(ctx, c)
	warnOfUnprotectedKey(ctx, c)
	replaceForESXiServer(ctx, c)
}

// replaceForESXiServer replaces an ESXi storage whose server changes, because PVE cannot update that since 9.3.
func replaceForESXiServer(ctx context.Context, c *objects.Change) {
	prior, planned := settings.Fields(c.State.Values["esxi"]), settings.Fields(c.Plan.Values["esxi"])
	if prior == nil || planned == nil || settings.IsSame(prior["server"], planned["server"]) {
		return
	}
	if version, err := c.Client.Cluster.Version(ctx); err == nil && version.AtLeast(9, 3) {
		c.RequiresReplace.Append(path.Root("esxi").AtName("server"))
	}
}

// adoptCurrent reads an attribute of the storage's type when the configuration starts to set it. The state
// lacks it until then, and only another value than the current one may force replacement.
func adoptCurrent(ctx context.Context, c *objects.Change, name string, current func(proxmox.Object) attr.Value) {
	kind := storageTypeOf(c.State)
	prior, planned := settings.Fields(c.State.Values[kind]), settings.Fields(c.Plan.Values[kind])
	if prior == nil || !settings.IsNull(prior[name]) || !settings.IsKnown(planned[name]) {
		return
	}
	found, err := c.Current(ctx)
	explain.AddError(c.Diags, "read "+name+" of storage "+c.State.Text("name"), err)
	prior[name] = current(found)
	c.State.Values[kind] = types.ObjectValueMust(c.State.Values[kind].(types.Object).AttributeTypes(ctx), prior)
}

var directoryPath = lazyregexp.New(`^/[-/a-zA-Z0-9_.@]+$`)

// checkStorage rejects a new storage that PVE would reject, and warns of the consequences of an update.
func checkStorage(ctx context.Context, c *objects.Change) {
	warnOfKeptMount(ctx, c)
	if !c.Plan.Exists() {
		return
	}
	name := storageTypeOf(c.Plan)
	planned, isNew := settings.Fields(c.Plan.Values[name]), !c.State.Exists() || c.Deletes
	if dir := settings.TextOf(planned["path"]); isNew && dir != "" && !directoryPath.MatchString(dir) {
		c.Diags.AddAttributeError(path.Root(name).AtName("path"), "Invalid path of a storage", "It must be absolute, and consist of ASCII letters, digits and - / _ . @")
	}
	if isNew && name == "esxi" && settings.IsNull(settings.Fields(c.Config.Values[name])["password_wo"]) {
		c.Diags.AddAttributeError(path.Root(name).AtName("password_wo"), "Missing password of an ESXi storage", "Proxmox VE requires one for a new ESXi storage. Set password_wo.")
	}
	for _, each := range c.Plan.List("content") {
		if broadContent[each] != "" && !slices.Contains(c.State.List("content"), each) {
			c.RequireVersion(ctx, "content", each, 9, 3)
		}
	}
	checkBlockSize(ctx, c)
	checkBaseIsFree(ctx, c)
	if !isNew {
		announceRetention(c, "storage "+c.State.Text("name"), "")
		checkVolumeChainsOff(ctx, c)
		checkKeyChange(ctx, c)
	}
}

var blockSize = lazyregexp.New(`^(?i)([1-9]\d{0,8})([km]?)$`)

// checkBlockSize rejects a block size that PVE 9 would reject. PVE 8 passes any value to ZFS.
func checkBlockSize(ctx context.Context, c *objects.Change) {
	text := settings.TextOf(settings.Fields(c.Plan.Values["zfspool"])["block_size"])
	if strings.TrimSpace(text) == "" {
		return
	}
	if parts := blockSize.FindStringSubmatch(text); parts != nil {
		size, _ := strconv.ParseInt(parts[1], 10, 64)
		size <<= map[string]int{"k": 10, "m": 20}[strings.ToLower(parts[2])]
		if size >= 512 && size <= 16<<20 && size&(size-1) == 0 {
			return
		}
	}
	if version, err := c.Client.Cluster.Version(ctx); err == nil && version.Major >= 9 {
		c.Diags.AddAttributeError(path.Root("zfspool").AtName("block_size"), "Invalid ZFS block size", "It must be a power of two from 512 to 16m, such as 16k.")
	}
}

var storageDeletion = objects.Deletion{
	Refuse: prepareDeletion, AllowedBy: allowKeyDeletion, Options: storageOptions, Loss: lossOfStorage,
	Users: []objects.Use{
		{Find: ownersOfVolumes, FollowsLoss: true},
		{Find: ownersOfSnapshots},
		{Find: usersOfISOImages, FollowsLoss: true},
		{Find: borrowersOfFiles, FollowsLoss: true},
		{Find: aclEntriesOfStorage},
		{Find: poolsOfStorage},
		{Find: jobsOfStorage, FollowsLoss: true},
		objects.GuardedByPVE(storagesOn),
	},
	Warn: func(ctx context.Context, c *objects.Change) {
		warnOfErasedSecret(c)
		warnOfErasedKey(ctx, c)
	},
	Remedy: "Proxmox VE cannot rename a storage, so use two applies: add a second storage and move the volumes there, then remove this one. " +
		"If it is the base of an LVM storage, replace the LVM storage in the same run (add replace_triggered_by to it).",
}

// storageOptions returns the keys of a storage, except those that PVE has filled in.
func storageOptions(found proxmox.Object) []string {
	kind := storageTypes[found["type"]]
	content := slices.Sorted(strings.SplitSeq(found["content"], ","))
	filled := map[string]bool{
		"digest": true, "type": true, "shared": kind.shared || found["shared"] == "0", volumeChainsKey: found[volumeChainsKey] == "0",
		"content": strings.Join(content, " ") == kind.usual, "mountpoint": found["mountpoint"] == "/"+found["pool"],
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(found)), func(key string) bool { return filled[key] })
}

// prepareDeletion runs right before the request. Guests that are destroyed later in the run then
// check whether their storage still exists.
func prepareDeletion(ctx context.Context, c *objects.Change) {
	lifecycle.RecordStorageDeleted(c.Client, c.State.Text("name"))
	refuseErasingKey(ctx, c)
}

// warnOfErasedSecret warns if a replacement loses a password or keyring that is not in the
// configuration, as after an import.
func warnOfErasedSecret(c *objects.Change) {
	name := storageTypeOf(c.Plan)
	config := settings.Fields(c.Config.Values[name])
	var secret string
	switch {
	case name == "pbs", name == "cifs" && !settings.IsNull(config["username"]):
		secret = "password_wo"
	case !settings.IsNull(config["monitors"]):
		secret = "keyring_wo"
	}
	if secret != "" && settings.IsNull(config[secret]) {
		c.Diags.AddAttributeWarning(path.Root(name).AtName(secret), "Replacing a storage erases its credentials",
			fmt.Sprintf("Proxmox VE erases the credentials when it deletes storage %s, and the new storage cannot log in without them. Set %s.", c.State.Text("name"), secret))
	}
}

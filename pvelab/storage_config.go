package pvelab

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/apischema"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

func words(s string) []string { return strings.Fields(s) }

// secretProperties are stored outside storage.cfg and never returned.
var secretProperties = words("password keyring")

// asAPI returns a storage's configuration as PVE's API does.
func (s *storage) asAPI() map[string]any {
	out := map[string]any{"storage": s.id, "type": s.kind, "digest": s.lab.storageDigest(), "content": s.content()}
	props := s.lab.schema.Methods["POST /storage"].ParametersFor(s.kind)
	for k, v := range s.config {
		if k == "content" || slices.Contains(secretProperties, k) {
			continue
		}
		out[k] = asType(props[k], v)
	}
	if sectiontypes.Storages[s.kind].Shared {
		out["shared"] = 1
	}
	if len(s.nodes) > 0 {
		out["nodes"] = strings.Join(slices.Sorted(slices.Values(s.nodes)), ",")
	}
	return out
}

// asType converts a property's text to the JSON type that PVE returns.
func asType(p *apischema.Property, text string) any {
	if p == nil || !slices.Contains(words("boolean integer number"), p.Type) {
		return text
	}
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		return n
	}
	return text
}

func storageList(c *call) (any, error) {
	out := []map[string]any{}
	for _, id := range c.lab.storageIDs() {
		s := c.lab.storages[id]
		if !seesStorage(c, id) || (c.params.has("type") && c.params.str("type") != s.kind) {
			continue
		}
		out = append(out, s.asAPI())
	}
	return out, nil
}

func storageRead(c *call) (any, error) {
	s, err := c.lab.storageConfig(c.params.str("storage"))
	if err != nil {
		return nil, err
	}
	return s.asAPI(), nil
}

func storageCreate(c *call) (any, error) {
	id, kind := c.params.str("storage"), c.params.str("type")
	k, ok := sectiontypes.Storages[kind]
	if !ok {
		return nil, fail("create storage failed: the lab has no storages of type '%s'", kind)
	}
	given := givenStorage(c.params)
	if k.Mounted && !given.has("path") {
		given["path"] = "/mnt/pve/" + id
	}
	if err := checkStorageProperties(k, given, true); err != nil {
		return nil, err
	}
	if c.lab.storages[id] != nil {
		return nil, fail("create storage failed: storage ID '%s' already defined", id)
	}
	if given.str("disable") == "0" {
		delete(given, "disable")
	}
	answer, err := keepKeys(k, given)
	if err != nil {
		return nil, prefixed("create storage failed", err)
	}
	if err := c.lab.checkNewStorage(c.node, kind, given); err != nil {
		return nil, prefixed("create storage failed", err)
	}
	if kind == typeZFS && !given.has("mountpoint") && !c.lab.poolMissing(given.str("pool")) {
		given["mountpoint"] = "/" + given.str("pool")
	}
	if err := c.lab.formatBase(c.node, given.str("base"), given.str("vgname")); err != nil {
		return nil, prefixed("create storage failed", err)
	}
	s := c.lab.addStorage(id, kind, 256<<30, map[string]string{})
	s.set(given)
	return s.changed(answer), nil
}

// checkNewStorage returns the errors that occur when the plugin adds and activates a storage.
func (l *Lab) checkNewStorage(node, kind string, given params) error {
	base, _, _ := strings.Cut(given.str("base"), ":")
	switch {
	case given.has("path") && given.str("content") == "none" && !given.has("disable"):
		return fail("unknown vtype 'none'")
	case base != "" && l.storages[base] == nil:
		return fail("base storage ID '%s' does not exist", base)
	case base != "" && l.storages[base].kind != typeISCSI:
		return fail("unsupported base type '%s'", l.storages[base].kind)
	case kind == "esxi" && !given.has("password"):
		return fail("missing password")
	case given.has("disable") || given.has("nodes") && !slices.Contains(given.list("nodes"), node):
		return nil
	}
	return l.checkPool(kind, map[string]string{"vgname": given.str("vgname"), "thinpool": given.str("thinpool"), "path": given.str("path")})
}

// givenStorage returns the properties that a call sets.
func givenStorage(p params) params {
	given := maps.Clone(p)
	for _, name := range words("storage type node digest delete") {
		delete(given, name)
	}
	return given
}

// set stores properties in the configuration. An empty node list is removed.
func (s *storage) set(given params) {
	for name := range given {
		s.config[name] = given.str(name)
		if slices.Contains(secretProperties, name) {
			s.config[name] = "1" // The value is stored in a separate file.
		}
	}
	if given.has("keyring") {
		s.badKeyring = s.kind == typeRBD && !keyringRE.MatchString(given.str("keyring"))
	}
	if s.config["nodes"] == "" {
		delete(s.config, "nodes")
	}
	var file []map[string]string
	for _, each := range s.lab.storages {
		file = append(file, each.config)
	}
	rawTexts.roundTrip(s.config, file)
	s.refresh()
}

// changed returns the response to a create or update, including any values that PVE generated.
func (s *storage) changed(madeUp map[string]any) map[string]any {
	out := map[string]any{"storage": s.id, "type": s.kind}
	if madeUp != nil {
		out["config"] = madeUp
	}
	return out
}

var storagePathRE = regexp.MustCompile(`^/[-/a-zA-Z0-9_.@]+$`)

// resolveStorageType adds the storage's type to an update that names none, because the type selects the schema.
func (l *Lab) resolveStorageType(rt *route, raw map[string]any) error {
	isUpdate := rt.method == http.MethodPut && rt.template == "/storage/{storage}"
	if !isUpdate || !l.has(storageSchemas) || raw["type"] != nil {
		return nil
	}
	id, _ := raw["storage"].(string)
	s, err := l.storageConfig(id)
	if err == nil {
		raw["type"] = s.kind
	}
	return err
}

// checkStorageProperties validates properties on create or update, as the plugin does.
func checkStorageProperties(k sectiontypes.Storage, given params, create bool) error {
	if err := k.Check(given, create); err != nil {
		return err
	}
	inFile := maps.Clone(given)
	maps.DeleteFunc(inFile, func(name string, _ any) bool {
		return slices.Contains(secretProperties, name) || name == "encryption-key" || name == "master-pubkey"
	})
	if err := inFile.checkNoLineFeeds(); err != nil {
		return err
	}
	if err := checkStorageContent(k, given); err != nil || !given.has("path") {
		return err
	}
	if path := given.str("path"); !storagePathRE.MatchString(path) {
		return fail("illegal path for directory storage: %s", path)
	}
	given["path"] = cleanPath(given.str("path"))
	return nil
}

func cleanPath(path string) string { return "/" + strings.Join(splitPath(path), "/") }

// checkStorageContent drops content types that the storage type does not support. PVE does the same, with
// a warning. It also drops the volume types that another entry covers.
func checkStorageContent(k sectiontypes.Storage, given params) error {
	if !given.has("content") {
		return nil
	}
	list := slices.DeleteFunc(given.list("content"), func(c string) bool {
		isCovered := broadContent(c) != c && slices.Contains(given.list("content"), broadContent(c))
		return isCovered || !slices.Contains(k.Contents, broadContent(c))
	})
	if slices.Contains(list, "none") && len(list) > 1 {
		return fail("unable to combine 'none' with other content types")
	}
	if len(list) == 0 && !slices.Contains(k.Contents, "none") {
		return fail("storage does not support content type 'none'")
	}
	given["content"] = orDefault(strings.Join(list, ","), "none")
	return nil
}

// keepKeys replaces a backup server's keys with what the configuration stores: a fingerprint, and a
// flag for the master key. The encryption key, which PVE generates on request, is returned only in
// this response.
func keepKeys(k sectiontypes.Storage, given params) (answer map[string]any, err error) {
	if !slices.Contains(k.Optional, "encryption-key") {
		return nil, nil //nolint:nilnil // other types answer nothing more.
	}
	answer = map[string]any{}
	if key := given.str("encryption-key"); key != "" {
		if key == "autogen" {
			key = newBackupKey()
		}
		var parsed struct{ Data, Fingerprint string }
		if json.Unmarshal([]byte(key), &parsed) != nil || parsed.Data == "" {
			return nil, fail("Value does not seems like a valid, JSON formatted encryption key!")
		}
		answer["encryption-key"] = key
		given["encryption-key"] = orDefault(parsed.Fingerprint, "1")
	}
	if given.has("master-pubkey") {
		given["master-pubkey"] = "1"
	}
	return answer, nil
}

func newBackupKey() string {
	secret := make([]byte, 64)
	_, _ = rand.Read(secret)
	pairs := make([]string, 32)
	for i := range pairs {
		pairs[i] = fmt.Sprintf("%02x", secret[i])
	}
	return fmt.Sprintf(`{"kdf":null,"created":"2024-01-01T00:00:00+00:00","modified":"2024-01-01T00:00:00+00:00","data":"%s","fingerprint":"%s"}`,
		base64.StdEncoding.EncodeToString(secret[32:]), strings.Join(pairs, ":"))
}

func storageUpdate(c *call) (any, error) {
	s, answer, err := c.lab.changeStorage(c)
	if err != nil {
		return nil, prefixed("update storage failed", err)
	}
	return s.changed(answer), nil
}

func (l *Lab) changeStorage(c *call) (*storage, map[string]any, error) {
	if err := c.verifyDigest(l.storageDigest()); err != nil {
		return nil, nil, err
	}
	s, err := l.storageConfig(c.params.str("storage"))
	if err != nil {
		return nil, nil, err
	}
	if kind := c.params.str("type"); kind != "" && kind != s.kind {
		return nil, nil, fail("cannot change storage type (expected '%s', got '%s')", s.kind, kind)
	}
	k, given, remove := sectiontypes.Storages[s.kind], givenStorage(c.params), c.params.list("delete")
	if err := checkStorageProperties(k, given, false); err != nil {
		return nil, nil, err
	}
	if err := k.CheckRemoval(remove, given); err != nil {
		return nil, nil, err
	}
	if err := s.checkChainsOff(c.node, given, remove); err != nil {
		return nil, nil, err
	}
	answer, err := keepKeys(k, given)
	if err != nil {
		return nil, nil, err
	}
	maps.DeleteFunc(s.config, func(name, _ string) bool { return slices.Contains(remove, name) })
	s.set(given)
	return s, answer, nil
}

// checkChainsOff rejects turning volume chains off on LVM while the node sees a qcow2 volume there.
func (s *storage) checkChainsOff(node string, given params, remove []string) error {
	const key = "snapshot-as-volume-chain"
	turnsOff := slices.Contains(remove, key) || given.has(key) && !given.boolean(key)
	for _, v := range s.at(node) {
		if turnsOff && s.chained() && v.format == "qcow2" {
			return fail("%s - cannot disable '%s' while a qcow2 image exists", s.id, key)
		}
	}
	return nil
}

func storageDelete(c *call) (any, error) {
	if err := c.verifyDigest(c.lab.storageDigest()); err != nil {
		return nil, prefixed("delete storage failed", err)
	}
	s, err := c.lab.storageConfig(c.params.str("storage"))
	if err != nil {
		return nil, prefixed("delete storage failed", err)
	}
	for _, other := range c.lab.storages {
		if base, _, ok := strings.Cut(other.config["base"], ":"); ok && base == s.id {
			return nil, fail("delete storage failed: can't remove storage - storage is used as base of another storage")
		}
	}
	delete(c.lab.storages, s.id)
	c.lab.dropACL(func(e aclEntry) bool { return e.path == "/storage/"+s.id })
	for _, p := range c.lab.pools {
		delete(p.storages, s.id)
	}
	return nullResponse(c)
}

package pvelab

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"terraform-provider-proxmox/pvelab/internal/remote"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// storageState is the state behind the storage endpoints: storage.cfg and the volumes.
type storageState struct {
	storages map[string]*storage
	// remote simulates the network that nodes download files from.
	remote remote.Servers
	// appliances is PVE's list of container templates.
	appliances []appliance
	// lastStorages holds the most recent storage for each ID, including deleted ones.
	lastStorages map[string]*storage
	// firstKeys are processed first wherever PVE iterates over a guest's options in hash order.
	firstKeys []string
	// storageLocks are shared with the view of a node that is cut off.
	storageLocks *storageLocks
	ceph         *cephCluster
	// contentSerial is the last number in a [VolumeContents]. A node that is cut off shares it.
	contentSerial *atomic.Int64
	// updatedFirmware is set by [Lab.UpdateFirmware].
	updatedFirmware bool
}

// storage is an entry of storage.cfg with its contents.
type storage struct {
	lab      *Lab
	id, kind string
	// config holds the properties as in storage.cfg. The fields below are derived from it.
	config   map[string]string
	path     string
	shared   bool
	disabled bool
	nodes    []string
	contents []string
	// volumes is keyed by node and volume ID. A shared storage has a single node, "".
	volumes map[string]map[string]*volume
	// total is the capacity and base the space used by other data, in bytes per node.
	total, base int64
	// hasOldData is set, by the keys of volumes, if the free space has the data of deleted volumes.
	hasOldData map[string]bool
	// former is a deleted storage with the same ID, whose volumes still exist.
	former *storage
	// slow and timeouts implement [Faults.SlowPool].
	slow     bool
	timeouts int
	// badKeyring is set if the keyring of an RBD storage is malformed.
	badKeyring bool
	// stopsRemovals and halfRemoved, the IDs of volumes, implement [Faults.StopRemovals].
	stopsRemovals bool
	halfRemoved   []string
}

// baseUsed is the usage that a new storage reports before it has any volume.
const baseUsed = 19314819072

func (l *Lab) initStorage() {
	l.storages, l.lastStorages, l.remote = map[string]*storage{}, map[string]*storage{}, remote.Fetch
	l.storageLocks, l.ceph = newStorageLocks(), newCephCluster()
	l.contentSerial = new(atomic.Int64)
}

// addStorage adds a storage to the configuration without validation.
func (l *Lab) addStorage(id, kind string, total int64, config map[string]string) *storage {
	s := &storage{
		lab: l, id: id, kind: kind, config: config,
		volumes: map[string]map[string]*volume{}, hasOldData: map[string]bool{}, total: total, base: min(baseUsed, total/10),
	}
	if l.storages[id] == nil {
		s.former = l.lastStorages[id]
	}
	s.refresh()
	l.storages[id], l.lastStorages[id] = s, s
	return s
}

// refresh derives the fields from the configuration.
func (s *storage) refresh() {
	p := sectiontypes.Storages[s.kind]
	s.path = s.config["path"]
	s.shared = p.Shared || s.config["shared"] == "1"
	s.disabled = s.config["disable"] == "1"
	s.nodes = splitList(s.config["nodes"])
	s.contents = splitList(s.config["content"])
	if len(s.contents) == 0 {
		s.contents = p.DefaultContents
	}
	s.findVolumes()
	s.mountCephFS()
}

// findVolumes takes over the volumes of a deleted storage with the same location.
func (s *storage) findVolumes() {
	differs := func(key string) bool { return s.config[key] != s.former.config[key] }
	if s.former == nil || s.former.kind != s.kind || slices.ContainsFunc(words("path vgname pool server datastore target"), differs) {
		return
	}
	s.takeVolumes(s.former.volumes)
	s.former = nil
}

func (s *storage) takeVolumes(all map[string]map[string]*volume) {
	s.volumes = all
	for _, volumes := range s.volumes {
		for _, v := range volumes {
			v.storage = s
		}
	}
}

// allows reports whether the storage accepts a content type such as images or iso.
func (s *storage) allows(content string) bool {
	return slices.ContainsFunc(s.contents, func(each string) bool { return broadContent(each) == content && each != "vm-state" })
}

// on reports whether the storage is configured for a node.
func (s *storage) on(node string) bool { return len(s.nodes) == 0 || slices.Contains(s.nodes, node) }

// enabled reports whether a node may use the storage.
func (s *storage) enabled(node string) bool { return !s.disabled && s.on(node) }

// resolveFormat returns wanted if the storage supports it, and otherwise the default format.
func (s *storage) resolveFormat(wanted string) string {
	if slices.Contains(s.formats(), wanted) {
		return wanted
	}
	return s.defaultFormat()
}

// defaultFormat returns the format of an image that does not specify one.
func (s *storage) defaultFormat() string {
	if f := s.config["format"]; f != "" {
		return f
	}
	if s.kind == typeLVM && s.chained() {
		return "qcow2"
	}
	return "raw"
}

// content returns the content types in random order, like PVE, which keeps them in a Perl hash.
func (s *storage) content() string {
	c := slices.Clone(s.contents)
	rand.Shuffle(len(c), func(i, j int) { c[i], c[j] = c[j], c[i] })
	return strings.Join(c, ",")
}

// storageConfig looks up a storage, whether or not it is usable.
func (l *Lab) storageConfig(id string) (*storage, error) {
	s := l.storages[id]
	if s == nil {
		return nil, fail("storage '%s' does not exist", id)
	}
	return s, nil
}

// storage looks up a storage that a node may use.
func (l *Lab) storage(node, id string) (*storage, error) {
	s, err := l.storageConfig(id)
	if err != nil {
		return nil, err
	}
	if s.disabled {
		return nil, fail("storage '%s' is disabled", id)
	}
	if !s.on(node) {
		return nil, fail("storage '%s' is not available on node '%s'", id, node)
	}
	return s, s.activate()
}

// activate fails if the storage is unreachable. A shared storage reports being offline, and a
// directory a missing path. LVM, ZFS and RBD fail only when they are used.
func (s *storage) activate() error {
	switch {
	case !s.lab.storageAway(s.id):
		return s.lab.checkPool(s.kind, s.config)
	case s.kind == typeThin:
		return fail("no such logical volume %s/%s", s.config["vgname"], s.config["thinpool"])
	case s.kind == typeLVM || s.kind == typeZFS || s.kind == typeRBD:
		return nil
	case s.kind == kindPBS:
		return s.pbsUnreachable()
	case s.shared:
		return fail("storage '%s' is not online", s.id)
	default:
		return fail("unable to activate storage '%s' - directory '%s' does not exist or is unreachable", s.id, s.path)
	}
}

// place returns the key of a node's volumes.
func (s *storage) place(node string) string {
	if s.shared {
		return ""
	}
	return node
}

// at returns the volumes on a node by ID. Callers may modify the map.
func (s *storage) at(node string) map[string]*volume {
	key := s.place(node)
	if s.volumes[key] == nil {
		s.volumes[key] = map[string]*volume{}
	}
	return s.volumes[key]
}

// used returns the number of bytes in use on a node.
func (s *storage) used(node string) int64 {
	if s.lab.storageFull(s.id) {
		return s.total
	}
	n := s.base
	if s.reserves(volumeName{format: "raw"}) { // Volumes can reserve all of it.
		n = 0
	}
	for _, v := range s.volumes[s.place(node)] {
		n += v.taken()
	}
	return min(n, s.total)
}

// provisioned returns the sum of the volumes' sizes on a node.
func (s *storage) provisioned(node string) int64 {
	var n int64
	for _, v := range s.volumes[s.place(node)] {
		n += v.size
	}
	return n
}

// storageDigest returns the SHA-1 of storage.cfg.
func (l *Lab) storageDigest() string {
	var b strings.Builder
	for _, id := range l.storageIDs() {
		s := l.storages[id]
		fmt.Fprintf(&b, "%s: %s\n", s.kind, id)
		for _, k := range sortedKeys(s.config) {
			fmt.Fprintf(&b, "\t%s %s\n", k, s.config[k])
		}
		b.WriteString("\n")
	}
	sum := sha1.Sum([]byte(b.String()))
	return hex.EncodeToString(sum[:])
}

func (l *Lab) storageIDs() []string { return sortedKeys(l.storages) }

// info returns a storage's status on a node. Sizes are zero if the storage is disabled, not
// configured for the node or unreachable.
func (s *storage) info(node string) map[string]any {
	out := map[string]any{
		"type": s.kind, "content": s.content(), "shared": boolInt(s.shared),
		"enabled": boolInt(s.enabled(node)), "active": 0, "total": 0, "avail": 0, "used": 0,
	}
	if !s.enabled(node) || !s.active() {
		return out
	}
	used := s.used(node)
	out["active"], out["total"], out["used"], out["avail"] = 1, s.total, used, s.total-used
	return out
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (l *Lab) routeStorage() {
	l.handle("GET", "/storage", storageList)
	l.handle("POST", "/storage", storageCreate)
	l.handle("GET", "/storage/{storage}", storageRead)
	l.handle("PUT", "/storage/{storage}", storageUpdate)
	l.handle("DELETE", "/storage/{storage}", storageDelete)
	l.handle("GET", "/nodes/{node}/storage", nodeStorages)
	l.handle("GET", "/nodes/{node}/storage/{storage}", storageIndex)
	l.handle("GET", "/nodes/{node}/storage/{storage}/status", storageStatus)
	l.handle("POST", "/nodes/{node}/storage/{storage}/oci-registry-pull", ociPull)
	l.handle("POST", "/nodes/{node}/storage/{storage}/upload", uploadFile)
	l.handle("POST", "/nodes/{node}/storage/{storage}/download-url", downloadURL)
	l.handle("GET", "/nodes/{node}/query-url-metadata", urlMetadata)
	l.handle("GET", "/nodes/{node}/aplinfo", applianceList)
	l.handle("POST", "/nodes/{node}/aplinfo", applianceDownload)
	l.handle("GET", "/nodes/{node}/storage/{storage}/content", contentList)
	l.handle("POST", "/nodes/{node}/storage/{storage}/content", contentAlloc)
	l.handle("GET", "/nodes/{node}/storage/{storage}/prunebackups", prunePreview)
	l.handle("GET", "/nodes/{node}/storage/{storage}/content/{volume}", contentInfo)
	l.handle("PUT", "/nodes/{node}/storage/{storage}/content/{volume}", contentUpdate)
	l.handle("DELETE", "/nodes/{node}/storage/{storage}/content/{volume}", contentDelete)
}

// seesStorage reports whether a storage is visible to the caller in lists.
func seesStorage(c *call, id string) bool {
	return c.canAny("/storage/"+id, "Datastore.Audit", "Datastore.AllocateSpace")
}

func nodeStorages(c *call) (any, error) {
	if err := c.checkStatusHangs(); err != nil {
		return nil, err
	}
	out := []map[string]any{}
	for _, id := range c.lab.storageIDs() {
		s := c.lab.storages[id]
		if !seesStorage(c, id) || !s.wanted(c) {
			continue
		}
		info := s.info(c.node)
		info["storage"] = id
		if used, ok := info["used"].(int64); ok {
			info["used_fraction"] = float64(used) / float64(s.total)
		}
		if c.params.boolean("format") && s.enabled(c.node) {
			s.addFormats(c.lab, info)
		}
		out = append(out, info)
	}
	if id := c.params.str("storage"); id != "" && (c.lab.storages[id] == nil || !c.lab.storages[id].hasWantedContent(c)) {
		return nil, badParams(map[string]string{"storage": "No such storage."})
	}
	rand.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	return out, nil
}

// wanted reports whether the storage matches the filters of a request for a node's storages.
func (s *storage) wanted(c *call) bool {
	p := c.params
	if id := p.str("storage"); id != "" && id != s.id {
		return false
	}
	if !s.hasWantedContent(c) {
		return false
	}
	if p.boolean("enabled") && s.disabled {
		return false
	}
	if target := p.str("target"); target != "" && target != c.node {
		return s.shared && s.on(c.node) && s.on(target)
	}
	return true
}

// hasWantedContent reports whether the storage passes a request's content filter.
func (s *storage) hasWantedContent(c *call) bool {
	return !c.params.has("content") || s.enabled(c.node) && slices.ContainsFunc(c.params.list("content"), s.lists)
}

// addFormats adds the image formats that the storage supports. PVE 8.4 reports none for a raw-only
// storage, such as LVM or RBD, and ignores a configured default.
func (s *storage) addFormats(l *Lab, info map[string]any) {
	valid := map[string]int{}
	for _, f := range s.formats() {
		valid[f] = 1
	}
	switch {
	case l.has(storageFormats):
		info["format"] = []any{valid, s.defaultFormat()}
		info["formats"] = map[string]any{"supported": sortedKeys(valid), "default": s.defaultFormat()}
	case len(valid) > 1:
		info["format"] = []any{valid, "raw"}
	}
	if sectiontypes.Storages[s.kind].SelectExisting {
		info["select_existing"] = 1
	}
}

func storageStatus(c *call) (any, error) {
	if err := c.checkStatusHangs(); err != nil {
		return nil, err
	}
	s := c.lab.storages[c.params.str("storage")]
	if s == nil {
		return nil, badParams(map[string]string{"storage": "No such storage."})
	}
	return s.info(c.node), nil
}

func storageIndex(c *call) (any, error) {
	names := words("content download-url file-restore import-metadata identity oci-registry-pull prunebackups rrd rrddata status upload")
	names = c.lab.index(names, ociImages, "oci-registry-pull")
	names = c.lab.index(names, storageIdentity, "identity")
	return subdirs("subdir", names...), nil
}

// subdirs returns a directory index of the API tree.
func subdirs(key string, names ...string) []map[string]any {
	out := make([]map[string]any, len(names))
	for i, n := range names {
		out[i] = map[string]any{key: n}
	}
	return out
}

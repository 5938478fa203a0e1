package chaos

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

const marker = "terraform-proxmox-uid="

var (
	nodes = []string{"pve1", "pve2", "pve3"}
	// allNodes also includes the fenced node.
	allNodes = append(slices.Clone(nodes), fencedNode)
	// markerLine matches the marker, capturing its UID and VMID.
	markerLine = regexp.MustCompile(marker + `([0-9a-f-]{36})/(\d+)`)
)

// guest is a managed guest.
type guest struct {
	byhand.Guest
	uid    string
	config map[string]string
}

// ours returns the guests whose marker has their own VMID. Names come from the configuration,
// because the cluster's list may lack those of new guests.
func (c *trial) ours() []guest {
	guests, err := c.hand.Guests(context.Background())
	acctest.Must(c.t, err)
	var marked []guest
	for _, each := range guests {
		config := c.config(each)
		line := markerLine.FindStringSubmatch(config["description"])
		if line == nil || line[2] != fmt.Sprint(each.VMID) || c.isStranger(each.VMID) || holdsLeftovers(config) {
			continue
		}
		each.Name = config["name"] + config["hostname"]
		marked = append(marked, guest{each, line[1], config})
	}
	return marked
}

// volume is an entry in a storage's content list.
type volume struct {
	VolID   string `json:"volid"`
	VMID    int    `json:"vmid"`
	Content string `json:"content"`
	storage string
	node    string
}

// volumes lists the content of the storages for guests and seeds.
func (c *trial) volumes() []volume {
	var all []volume
	for _, node := range allNodes {
		for _, storage := range []string{"local-lvm", "local-zfs", "shared-nfs", "seeds"} {
			var content []volume
			path := fmt.Sprintf("/nodes/%s/storage/%s/content", node, storage)
			acctest.Must(c.t, c.hand.Call(context.Background(), http.MethodGet, path, nil, &content))
			for _, each := range content {
				if storage == "shared-nfs" && node != nodes[0] {
					continue // It is listed on every node.
				}
				each.storage, each.node = storage, node
				all = append(all, each)
			}
		}
	}
	return all
}

// images returns the ISO images among the volumes.
func (c *trial) images() []string {
	var images []string
	for _, each := range c.volumes() {
		if each.Content == "iso" {
			images = append(images, each.node+" "+each.VolID)
		}
	}
	return images
}

// check verifies the invariants.
func (c *trial) check(when string) {
	c.t.Helper()
	c.checkUnmanaged(when)
	c.checkUnmanagedVolumes(when)
	c.checkFences(when)
	c.checkDuplicates(when)
	c.checkData(when)
	c.checkVolumes(when)
	c.checkNothingIsLeft(when)
	c.checkSecrets(when)
	c.noteWorld(when)
}

// noteWorld records what exists, and which images currently have no managed VM.
func (c *trial) noteWorld(when string) {
	var guests, uids, images []string
	for _, each := range c.ours() {
		guests = append(guests, fmt.Sprintf("%s %d %s", each.Name, each.VMID, each.uid))
		uids = append(uids, each.uid)
	}
	for _, image := range c.images() {
		if !slices.ContainsFunc(uids, func(uid string) bool { return strings.Contains(image, uid) }) {
			images = append(images, image)
		}
	}
	c.note("%s: %s; other images: %s", when, strings.Join(guests, ", "), strings.Join(images, ", "))
}

// checkDuplicates checks that no two managed guests share a name or a UID.
func (c *trial) checkDuplicates(when string) {
	c.t.Helper()
	seen := map[string]int{}
	for _, each := range c.ours() {
		for _, word := range []string{each.Name, each.uid} {
			if other, doubled := seen[word]; doubled {
				c.t.Errorf("%s: %q is used by both guest %d and guest %d", when, word, other, each.VMID)
			}
			seen[word] = each.VMID
		}
	}
}

// checkData checks that a managed container, as long as one exists, still has the content of the
// data volume.
func (c *trial) checkData(when string) {
	c.t.Helper()
	var contents []string
	alive := false
	for _, each := range c.ours() {
		if each.Type == "lxc" {
			alive = true
			contents = append(contents, slices.Collect(maps.Values(c.target.Lab.Contents(each.VMID)))...)
		}
	}
	if alive && c.kept != "" && !slices.Contains(contents, c.kept) {
		c.t.Errorf("%s: no managed container has the kept volume", when)
	}
}

// checkVolumes checks that each volume belongs to an existing guest, that a managed guest refers to
// each of its volumes, and that each volume it refers to exists. Only an apply that failed may
// leave a volume, which it must name.
func (c *trial) checkVolumes(when string) {
	c.t.Helper()
	guests, err := c.hand.Guests(context.Background())
	acctest.Must(c.t, err)
	nodeOf, named, unused := map[int]string{}, map[string]bool{}, map[string]bool{}
	for _, each := range guests {
		nodeOf[each.VMID] = each.Node
	}
	volumes, mine := c.volumes(), map[int]bool{}
	for _, each := range c.ours() {
		mine[each.VMID] = true
		for _, value := range c.currentConfig(each) {
			volid, _, _ := strings.Cut(value, ",")
			named[volid] = true
		}
		for key, value := range each.config {
			volid, _, _ := strings.Cut(value, ",")
			named[volid], unused[volid] = true, strings.HasPrefix(key, "unused")
			lost := !slices.ContainsFunc(volumes, func(v volume) bool { return v.VolID == volid })
			if volumeSlot.MatchString(key) && strings.Contains(volid, ":") && !strings.Contains(volid, ":iso/") && lost {
				c.t.Errorf("%s: %s of %s %d refers to a missing volume: %s", when, key, each.Type, each.VMID, value)
			}
		}
	}
	for _, each := range volumes {
		belongs := each.VMID == 0 || nodeOf[each.VMID] != "" && (named[each.VolID] || !mine[each.VMID])
		// HA recovers a guest from a node that is offline without its local volumes.
		stranded := each.storage != "shared-nfs" && each.node != nodeOf[each.VMID]
		if c.mayLeakVolumes && mine[each.VMID] && (unused[each.VolID] || stranded) {
			c.leakedVolumes[each.VolID] = true
		}
		switch {
		case belongs || c.leakedVolumes[each.VolID]:
		case !c.succeeded && (c.owed[each.VolID] || strings.Contains(c.output, each.VolID)):
			c.owed[each.VolID] = true
		case c.mayLeakVolumes:
			c.leakedVolumes[each.VolID] = true
		default:
			c.t.Errorf("%s: the volume %s is orphaned", when, each.VolID)
		}
	}
}

// currentConfig returns the configuration that a guest is running with, without pending changes.
func (c *trial) currentConfig(g guest) map[string]string {
	var raw map[string]any
	acctest.Must(c.t, c.hand.Call(context.Background(), http.MethodGet, g.path()+"/config", byhand.Params{"current": 1}, &raw))
	config := map[string]string{}
	for key, value := range raw {
		config[key] = fmt.Sprint(value)
	}
	return config
}

var volumeSlot = regexp.MustCompile(`^(scsi|virtio|sata|ide|mp|unused)\d+$|^rootfs$`)

// checkSecrets checks that neither the token's secret nor a write-only password appears in the
// output, the log or the state.
func (c *trial) checkSecrets(when string) {
	c.t.Helper()
	texts := map[string]string{"the output": c.output}
	for _, name := range []string{logFile, "terraform.tfstate", "terraform.tfstate.backup"} {
		content, err := os.ReadFile(filepath.Join(c.workspace.Dir(), name))
		if err == nil {
			texts[name] = string(content)
		}
	}
	for where, text := range texts {
		for _, word := range []string{secret, c.target.TokenSecret} {
			if strings.Contains(text, word) {
				c.t.Errorf("%s: %s contains a secret", when, where)
			}
		}
	}
	acctest.Must(c.t, os.RemoveAll(filepath.Join(c.workspace.Dir(), logFile)))
}

// checkComplete checks that the managed guests are exactly the configured ones, that guests and
// resources match one to one, and that there are no stray images.
func (c *trial) checkComplete() {
	c.t.Helper()
	state, err := c.workspace.State()
	acctest.Must(c.t, err)
	var got []string
	for _, each := range c.ours() {
		got = append(got, each.Name)
		held, _ := state.Resource(addressOf(each.Name))
		if vmid, _ := held.Values["vmid"].(float64); int(vmid) != each.VMID || held.Values["uid"] != each.uid {
			c.t.Errorf("%s has VMID %d and uid %s, but the state has VMID %v and uid %v", each.Name, each.VMID, each.uid, held.Values["vmid"], held.Values["uid"])
		}
	}
	want := c.wanted.names()
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		c.t.Errorf("the managed guests are %v, want %v", got, want)
	}
	c.checkImages(state)
}

// checkImages checks that each image belongs to a managed VM or to the seed resource, and that none
// of theirs is missing. An image that was replaced right before a kill is deleted with its VM.
func (c *trial) checkImages(state cli.State) {
	c.t.Helper()
	images := strings.Join(c.images(), " ")
	uids := slices.Clone(c.gone)
	var named []string
	if lone, ok := state.Resource("proxmox_seed_iso.it"); ok {
		uids = append(uids, fmt.Sprint(lone.Values["uid"]))
		named = append(named, fmt.Sprint(lone.Values["volume_id"]))
	}
	for _, each := range c.ours() {
		uids = append(uids, each.uid)
		named = append(named, imagesOf(each)...)
	}
	for _, volid := range named {
		if !strings.Contains(images, volid) {
			c.t.Errorf("the image %s is missing from %s", volid, images)
		}
	}
	for _, image := range c.images() {
		of := func(uid string) bool { return strings.Contains(image, uid) }
		if !slices.Contains(c.imagesBefore, image) && !slices.ContainsFunc(uids, of) {
			c.t.Errorf("the image %s is orphaned", image)
		}
	}
	if wanted := len(c.ours()); len(named) != wanted {
		c.t.Errorf("the referenced images are %v, want one for each of %d VMs and one for the seed resource", named, wanted-1)
	}
}

// imagesOf returns the images in a VM's drives.
func imagesOf(g guest) []string {
	var images []string
	for _, value := range g.config {
		if volid, _, _ := strings.Cut(value, ","); strings.Contains(volid, ":iso/") {
			images = append(images, volid)
		}
	}
	return images
}

package pvelab

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
)

const typeISCSI = "iscsi"

// lunNameRE matches a LUN's channel, id and number, and its name in /dev/disk/by-id.
var lunNameRE = regexp.MustCompile(`^(\d+)\.(\d+)\.(\d+)\.([^/\s]+)$`)

var lunFeatures = map[string]map[string][]string{"copy": {"current": words("raw")}}

// AddLUN makes the target of an iscsi storage offer a LUN of size bytes. volid is like san:0.0.1.scsi-36001405.
func (l *Lab) AddLUN(volid string, size int64) (err error) {
	l.locked(func() {
		var name volumeName
		if name, err = l.parseVolume(volid); err != nil {
			return
		}
		switch s := l.storages[name.storageID]; {
		case s.kind != typeISCSI:
			err = fail("storage '%s' is not of type iscsi", s.id)
		case size <= 0:
			err = fail("the size of a LUN must be a positive number of bytes")
		case s.at("")[volid] != nil:
			err = fail("LUN '%s' already exists", volid)
		default:
			s.put("", name, size)
		}
	})
	return err
}

func (a *admin) addLUN(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Volume string `json:"volume"`
		Size   int64  `json:"size"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil {
		err = a.lab.AddLUN(body.Volume, body.Size)
	}
	reply(w, body, err)
}

// parseLUN leaves the VMID 0, because no guest owns a LUN.
func (v *volumeName) parseLUN() error {
	m := lunNameRE.FindStringSubmatch(v.name)
	if m == nil {
		return fail("unable to parse iscsi volume name '%s'", v.name)
	}
	v.content, v.file, v.format = "images", m[4], "raw"
	return nil
}

func (v *volume) describeLUN(out map[string]any) {
	m := lunNameRE.FindStringSubmatch(v.name)
	out["channel"], out["id"], out["lun"] = number(m[1]), number(m[2]), number(m[3])
	delete(out, "ctime")
}

// formatBase overwrites the LUN under a new LVM storage, unless it has that volume group. PVE does not
// check whether a guest uses it.
func (l *Lab) formatBase(node, volid, group string) error {
	v, err := l.volume(node, volid)
	if isNew := err == nil && v.contentID != group; !isNew {
		return nil
	}
	base, _, _ := strings.Cut(volid, ":")
	for _, id := range sortedKeys(l.storages) {
		other := l.storages[id]
		if !l.has(guardedLUNs) || other.config["target"] != l.storages[base].config["target"] {
			continue
		}
		switch {
		case other.kind == "iscsidirect", other.kind == "zfs":
			return fail("storage '%s' serves disk images from this target", id)
		case other.kind == typeISCSI && slices.Contains(other.contents, "images"):
			return fail("storage '%s' serves disk images from this target - if no guest uses its LUNs directly, set its content to 'none'", id)
		}
	}
	v.contentID, v.contents = group, VolumeContents{Disk: int(l.contentSerial.Add(1))}
	return nil
}

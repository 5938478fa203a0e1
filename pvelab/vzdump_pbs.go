package pvelab

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// kindPBS is the storage type of a Proxmox Backup Server.
const kindPBS = "pbs"

// unfinishedSize is the size that PVE lists for a backup whose size the server does not report.
const unfinishedSize = 1

var (
	pbsNameRE = regexp.MustCompile(`^backup/(([^\s_]+)/([^\s_]+)/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ)$`)
	// pbsTypes are the server's names for the guest types.
	pbsTypes = map[string]string{kindQemu: "vm", kindLXC: "ct"}
)

// parsePBS parses a name such as backup/vm/110/2026-01-31T02:00:00Z.
func (v *volumeName) parsePBS() error {
	m := pbsNameRE.FindStringSubmatch(v.name)
	if m == nil {
		return fail("unable to parse PBS volume name '%s'", v.name)
	}
	v.content, v.file, v.format, v.vmid = "backup", m[1], "pbs-"+m[2], number(m[3])
	return nil
}

// pbsPath returns the pseudo-URL that PVE builds for a backup.
func (s *storage) pbsPath(v volumeName) string {
	path := fmt.Sprintf("pbs://%s@%s:%s/%s", orDefault(s.config["username"], rootUser), s.config["server"], s.config["datastore"], v.file)
	if ns := s.config["namespace"]; ns != "" {
		path += "?ns=" + strings.ReplaceAll(ns, "/", "%2f")
	}
	return path
}

// pbsUnreachable returns the error for any use of an unreachable server.
func (s *storage) pbsUnreachable() error {
	return fail("%s: error fetching datastores - 500 Can't connect to %s:%s (Connection refused)", s.id, s.config["server"], orDefault(s.config["port"], "8007"))
}

// beginOnPBS creates the backup on the server, which lists it from then on. Names have a resolution
// of one second, so backups in a fast lab can collide. The later one then takes the next free
// second.
func (s *storage) beginOnPBS(g *guest, began time.Time) (*volume, error) {
	name := func() string {
		return fmt.Sprintf("backup/%s/%d/%s", pbsTypes[g.kind], g.vmid, began.UTC().Format(time.RFC3339))
	}
	for s.at(g.node)[s.id+":"+name()] != nil {
		began = began.Add(time.Second)
	}
	v, err := s.addFile(g.node, name(), unfinishedSize)
	if err == nil {
		v.ctime = began.Unix()
	}
	return v, err
}

package pvelab

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// purge removes a destroyed guest from HA, replication and backup jobs. A backup job with no other
// guest is deleted.
func (l *Lab) purge(g *guest, log logger) {
	log("purging %s %d from related configurations..", g.typeName(), g.vmid)
	l.unbind(g, log)
	jobs := l.objectFile("jobs.cfg")
	for _, id := range slices.Clone(jobs.order) {
		job := maps.Clone(jobs.byID[id])
		key := "exclude"
		if job.has("vmid") {
			key = "vmid"
		}
		rest := slices.DeleteFunc(job.list(key), func(vmid string) bool { return vmid == strconv.Itoa(g.vmid) })
		switch {
		case len(rest) > 0:
			job[key] = strings.Join(rest, ",")
		case key == "vmid":
			jobs.remove(id)
			continue
		default:
			delete(job, key)
		}
		jobs.set(id, job)
	}
}

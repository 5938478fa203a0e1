package pvelab

import (
	"maps"
	"slices"
	"strings"
)

// replicatedVolumes returns the volumes that a guest's jobs copy. It fails if the guest's node lacks
// one, as after a recovery on a node without the replicas.
func (l *Lab) replicatedVolumes(g *guest) ([]*volume, error) {
	if _, err := l.replicatable(g); err != nil {
		return nil, err
	}
	var volumes []*volume
	for _, u := range g.volumeUses() {
		name, err := l.parseVolume(u.volid)
		if err != nil || u.cdrom || !u.replicate || name.vmid != g.vmid {
			continue
		}
		switch s := l.storages[name.storageID]; {
		case s.shared:
		case s.at(g.node)[u.volid] == nil:
			return nil, fail("zfs error: cannot open '%s/%s': dataset does not exist", s.config["pool"], name.file)
		default:
			volumes = append(volumes, s.at(g.node)[u.volid])
		}
	}
	return volumes, nil
}

// importError is the failure of a volume's import on a job's target. The job's state has only the command that
// failed, and its log has the cause.
type importError struct {
	cause error
	volid string
}

func (e *importError) Error() string { return e.cause.Error() }

func (e *importError) Unwrap() error { return e.cause }

// command returns the error that the job's state has.
func (e *importError) command(target string) string {
	return "command 'set -o pipefail && pvesm export " + e.volid + " zfs - -with-snapshots 1 | /usr/bin/ssh -e none -o 'BatchMode=yes' root@" + target +
		" -- pvesm import " + e.volid + " zfs - -with-snapshots 1 -allow-rename 0' failed: exit code 1"
}

// syncReplicas deletes the target's replicas of volumes that the guest no longer has, and copies the others.
func (l *Lab) syncReplicas(id string, j *replication, volumes []*volume) error {
	target := j.conf["target"]
	l.dropReplicas(target, j.guest, volumes)
	var unrelated []string
	for _, v := range volumes {
		if _, err := l.storage(target, v.storageID); err != nil {
			return &importError{err, v.volid}
		}
		if replica := v.storage.at(target)[v.volid]; replica != nil && (v.stream == 0 || replica.stream != v.stream) {
			unrelated = append(unrelated, v.volid)
		}
	}
	if len(unrelated) > 0 {
		return fail("No common base snapshot on volume(s) %s\nPlease remove the problematic volume(s) from the replication target "+
			"or delete and re-create the whole job %s", strings.Join(unrelated, ","), id)
	}
	for _, v := range volumes {
		if v.parent != "" && v.storage.at(target)[v.storageID+":"+v.parent] == nil {
			return &importError{fail("cannot receive: local origin for clone %s/%s does not exist", v.storage.config["pool"], v.file), v.volid}
		}
		if v.stream == 0 {
			v.stream = int(l.contentSerial.Add(1))
		}
		replica := *v
		replica.snapshots = slices.Clone(v.snapshots)
		if v.system != nil {
			replica.system = &guestSystem{files: maps.Clone(v.system.files)}
		}
		v.storage.at(target)[v.volid] = &replica
	}
	return nil
}

// dropReplicas deletes a guest's replicas on a node, except those of the kept volumes.
func (l *Lab) dropReplicas(node string, vmid int, kept []*volume) {
	for _, v := range l.volumesOf(node, vmid) {
		if l.isReplica(node, v) && !slices.ContainsFunc(kept, func(k *volume) bool { return k.volid == v.volid }) {
			delete(v.storage.at(node), v.volid)
		}
	}
}

// isReplica reports whether a volume on a node is a copy that replication has created or left there.
func (l *Lab) isReplica(node string, v *volume) bool {
	g := l.guests[v.vmid]
	return v.stream != 0 && (g == nil || g.node != node)
}

// removeReplication ends a job that is marked for removal. The replication snapshots go with the guest's
// last job, so a later job cannot continue with a replica that was kept.
func (l *Lab) removeReplication(id string, j *replication) {
	if j.conf["remove_job"] == "full" {
		l.dropReplicas(j.conf["target"], j.guest, nil)
	}
	delete(l.replications, id)
	if !l.isReplicated(j.guest) {
		for _, v := range l.volumesOf(j.conf["source"], j.guest) {
			v.stream = 0
		}
	}
}

// replicateToTarget runs the guest's job to the migration's target, if it has one.
func (m *migration) replicateToTarget() error {
	for id, j := range m.lab.replications {
		if j.guest == m.vmid && j.conf["target"] == m.to {
			return m.lab.sendReplicas(id, j)
		}
	}
	return nil
}

package objecttest

import (
	"net/http"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
)

// BackupCourse is the course of a backup job.
var BackupCourse = Course{
	Kind: "proxmox_backup_job", ID: "nightly", recordsImport: true,
	scope: privileges.Scope{"storage": {"local"}, "pool": {"terraform"}, "images": {"local-lvm"}},
	Config: protocol.Object{
		"id": "nightly", "schedule": "02:30", "storage": "local", "pool": "terraform", "notes_template": "{{guestname}}",
		"retention": protocol.Object{"keep_daily": 7, "keep_weekly": 4},
	},
	changes: []protocol.Object{
		{"pool": nil, "all": true, "exclude": []any{9001, 9000}, "retention": protocol.Object{"keep_last": 3}},
		{"pool": nil, "guests": []any{9000}, "retention": nil, "notes_template": nil, "enabled": false, "mode": "stop", "compress": "zstd"},
		{"schedule": "sat 03:00", "comment": "Weekly", "fleecing": protocol.Object{"enabled": true, "storage": "local-lvm"}, "protected": true},
	},
	drift: Call{http.MethodPut, "/cluster/backup/nightly", byhand.Params{"prune-backups": "keep-daily=1"}}, driftAttribute: "retention",
}

// UnmanagedZFSGuest creates an unmanaged guest with a volume that can be replicated.
var UnmanagedZFSGuest = []Call{{http.MethodPost, "/nodes/pve1/qemu", byhand.Params{"vmid": 110, "scsi0": "local-zfs:1"}}}

// ReplicationCourse is the course of a replication job.
var ReplicationCourse = Course{
	Kind: "proxmox_replication_job", ID: "110-0", Before: UnmanagedZFSGuest, scope: privileges.Scope{"vmid": {"110"}},
	Config:  protocol.Object{"id": "110-0", "target": "pve2", "schedule": "*/5"},
	changes: []protocol.Object{{"schedule": nil, "rate_mbps": 10, "comment": "Slowly"}, {"enabled": false}, {"enabled": true}},
	drift:   Call{http.MethodPut, "/cluster/replication/110-0", byhand.Params{"rate": 3}}, driftAttribute: "rate_mbps",
}

var storageCourse = Course{
	Kind: "proxmox_storage", ID: "nas", scope: privileges.Scope{"storage": {"nas"}},
	Config: protocol.Object{
		"name": "nas", "nfs": protocol.Object{"server": "192.0.2.1", "export": "/srv/pve", "options": "vers=4.2"},
		"content": []any{"backup", "iso"}, "retention": protocol.Object{"keep_daily": 7}, "max_protected_backups": 3,
	},
	changes: []protocol.Object{
		{"content": []any{"images"}, "retention": nil, "max_protected_backups": nil, "nodes": []any{"pve1", "pve2"}},
		{"enabled": false, "nfs": protocol.Object{"server": "192.0.2.1", "export": "/srv/pve"}},
	},
	drift: Call{http.MethodPut, "/storage/nas", byhand.Params{"disable": 1}}, driftAttribute: "enabled",
	NotImported: []string{"shared"}, // An import reads the value that PVE reports.
}

var cephMDSCourse = Course{Kind: "proxmox_ceph_mds", ID: "pve1/first", Config: protocol.Object{"node": "pve1", "name": "first"}}

// PVE 8.4 cannot destroy a file system.
var cephFSCourse = Course{
	Kind: "proxmox_ceph_fs", ID: "files", Versions: []string{"9.2", "9.3"}, NotImported: []string{"pg_num"},
	Before: []Call{{http.MethodPost, "/nodes/pve1/ceph/mds/one", nil}, {http.MethodPost, "/nodes/pve2/ceph/mds/two", nil}},
	// Each destroy restarts the servers, which systemd allows only twice.
	renewal: []Call{
		{http.MethodDelete, "/nodes/pve1/ceph/mds/one", nil},
		{http.MethodPost, "/nodes/pve1/ceph/mds/one", nil},
		{http.MethodDelete, "/nodes/pve2/ceph/mds/two", nil},
		{http.MethodPost, "/nodes/pve2/ceph/mds/two", nil},
	},
	Config: protocol.Object{
		"name": "files", "pg_num": 8,
		"data_pool":     protocol.Object{"size": 3, "min_size": 2, "crush_rule": "replicated_rule"},
		"metadata_pool": protocol.Object{"size": 4, "min_size": 3, "crush_rule": "replicated_rule"},
	},
	changes: []protocol.Object{{"data_pool": protocol.Object{"size": 5, "min_size": 2, "crush_rule": "replicated_rule"}}},
	drift:   Call{http.MethodPut, "/nodes/pve2/ceph/pool/files_data", byhand.Params{"min_size": 1}}, driftAttribute: "data_pool",
}

var cephPoolCourse = Course{
	Kind: "proxmox_ceph_pool", ID: "fast",
	Config: protocol.Object{"name": "fast", "pg_num": 32, "pg_num_min": 16, "crush_rule": "replicated_rule", "target_size_gib": 1.5},
	changes: []protocol.Object{
		{"size": 2, "target_size_gib": nil, "target_size_ratio": 0.25},
		{"pg_num": 8, "pg_num_min": 4, "pg_autoscale_mode": "off"},
		{"size": 5, "min_size": 4, "pg_num_min": nil},
	},
	drift: Call{http.MethodPut, "/nodes/pve2/ceph/pool/fast", byhand.Params{"min_size": 1}}, driftAttribute: "min_size",
}

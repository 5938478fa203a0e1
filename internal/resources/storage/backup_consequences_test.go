package storage_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestLaterBackupsAreAnnounced(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const prunes, interrupts = "A shorter retention prunes backups: ", "A backup job interrupts its guests at each run: nightly"
	last := func(count any) o { return o{"retention": o{"keep_last": count}} }
	storage := o{"name": "files", "dir": o{"path": "/srv/files"}, "content": []any{"backup"}}
	job := o{"id": "nightly", "schedule": "02:30", "storage": "files", "all": true}
	for name, test := range map[string]struct {
		before, after o
		// ofJob is for a job on a storage that keeps the last 10.
		ofJob, ofStorage string
	}{
		"shorter":              {last(30), last(1), prunes + "backup job nightly", prunes + "storage files"},
		"longer":               {last(1), last(30), "", ""},
		"another period":       {o{"retention": o{"keep_monthly": 3}}, last(30), prunes, prunes},
		"all":                  {last(30), o{"retention": o{"keep_all": true}}, "", ""},
		"no longer all":        {o{"retention": o{"keep_all": true}}, last(30), prunes, prunes},
		"added":                {nil, last(10), "", "from keep-all=1 to keep-last=10"},
		"removed":              {last(30), nil, "from keep-last=30 to keep-last=10", ""},
		"unknown":              {last(30), last(protocol.Unknown), "may prune", "may prune"},
		"job: another storage": {last(30), objecttest.With(last(1), o{"storage": "local"}), "", ""},
		"job: no pruning":      {last(30), objecttest.With(last(1), o{"prune": false}), "", ""},
		"job: pruning again":   {o{"prune": false}, nil, prunes, ""},
		"job: stop":            {nil, o{"mode": "stop"}, interrupts, ""},
		"job: suspend":         {nil, o{"mode": "suspend"}, interrupts, ""},
		"job: unknown mode":    {nil, o{"mode": protocol.Unknown}, "may interrupt", ""},
		"job: same mode":       {o{"mode": "stop"}, o{"mode": "stop", "schedule": "03:00"}, "", ""},
		"job: disabled":        {nil, o{"mode": "stop", "enabled": false}, "", ""},
		"job: enabled":         {o{"mode": "stop", "enabled": false}, o{"mode": "stop"}, interrupts, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check := func(lab *protocol.Lab, kind string, base o, want string) {
				object := lab.Manage(t, kind)
				if failed := object.Apply(t, objecttest.With(base, test.before)).Errors(); len(failed) > 0 {
					t.Fatal(failed)
				}
				if said := objecttest.PlanOf(t, lab, object, objecttest.With(base, test.after)); want != "" {
					said.Single(t, want)
				} else if len(said) > 0 {
					t.Errorf("%s has a needless warning: %s", kind, said)
				}
			}
			lab := objecttest.NewLab(t)
			objecttest.Settle(t, lab, lab.Manage(t, "proxmox_storage"), objecttest.With(storage, last(10)))
			check(lab, "proxmox_backup_job", job, test.ofJob)
			if !strings.HasPrefix(name, "job: ") {
				check(objecttest.NewLab(t), "proxmox_storage", storage, test.ofStorage)
			}
		})
	}
}

package cluster_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func labOf(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: version}, provider.New("test")(), "full", o{})
}

func TestRootIsNeverDeleted(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	creating("/access/users/root@pam/token/kept", nil).make(t, lab)
	root := imported(t, lab, "proxmox_user", "root@pam")
	config := o{"user_id": "root@pam", "email": "root@example.com"}
	if diagnostics := root.Apply(t, config); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	for _, other := range []o{nil, {"user_id": "admin@pam"}} {
		_, diagnostics := root.Plan(t, other)
		diagnostics.Single(t, "Cannot delete user root@pam", "removed block")
	}
	root.Refresh(t)
	_, diagnostics := lab.Manage(t, "proxmox_user").Plan(t, config)
	diagnostics.Errors().Single(t, "Cannot delete user root@pam") // As the CLI plans what is tainted.
	root.DestroyUnplanned(t).Single(t, "Cannot delete user root@pam")
	if user := held(t, lab, "/access/users/root@pam"); user["email"] != "root@example.com" || user["tokens"] == nil {
		t.Errorf("root has become %v", user)
	}
}

func TestReplacingWhatIsInUseNamesItsUsers(t *testing.T) {
	t.Parallel()
	for _, each := range []struct {
		kind, version, user string
		config              o
		use                 []call
	}{
		{"proxmox_pool", "9.2", "guest 110", o{}, []call{creating("/nodes/pve1/qemu", byhand.Params{"vmid": 110, "pool": "old"})}},
		{
			"proxmox_notification_target", "9.2", "notification matcher to-ops",
			o{"sendmail": o{"to": []any{"ops@example.com"}}},
			[]call{creating("/cluster/notifications/matchers", byhand.Params{"name": "to-ops", "target": "old"})},
		},
		{
			"proxmox_ha_group", "8.4", "guest 9000",
			o{"nodes": o{"pve1": 1}},
			[]call{creating("/cluster/ha/resources", byhand.Params{"sid": "vm:9000", "state": "ignored", "group": "old"})},
		},
	} {
		lab := labOf(t, each.version)
		object := lab.Manage(t, each.kind)
		settle(t, lab, object, with(each.config, o{"name": "old"}))
		if _, diagnostics := object.Plan(t, with(each.config, o{"name": "new"})); len(diagnostics) != 0 {
			t.Errorf("%s is not in use: %s", each.kind, diagnostics)
		}
		after(each.use...)(t, lab)
		lab.NextRun(t)
		_, diagnostics := object.Plan(t, with(each.config, o{"name": "new"}))
		diagnostics.Warnings().Single(t, "that is in use", each.user, "create_before_destroy = true")
		object.Apply(t, nil).Single(t, "it is in use", each.user, "create_before_destroy = true")
	}
}

func TestConflictWithAnotherObjectSuggestsNoImport(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	after(theirs[0], creating("/cluster/replication", byhand.Params{"id": "110-1", "type": "local", "target": "pve2"}))(t, lab)
	diagnostics := lab.Manage(t, replicationCourse.kind).Apply(t, replicationCourse.config)
	diagnostics.Single(t, "conflicts with something that exists", "pve2")
	if diagnostics.Mention("import") {
		t.Error(diagnostics)
	}
}

func TestReplicationJobsSurviveTwoMigrations(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	after(theirs...)(t, lab)
	jobs := map[*protocol.Resource]o{
		lab.Manage(t, replicationCourse.kind): {"id": "110-0", "target": "pve2"}, lab.Manage(t, replicationCourse.kind): {"id": "110-1", "target": "pve3"},
	}
	for job, config := range jobs {
		settle(t, lab, job, config)
	}
	for _, move := range [][2]string{{"pve1", "pve2"}, {"pve2", "pve3"}} {
		creating("/nodes/"+move[0]+"/qemu/110/migrate", byhand.Params{"target": move[1]}).make(t, lab)
		for job, config := range jobs {
			wantSettled(t, lab, job, config)
		}
	}
	if target := held(t, lab, "/cluster/replication/110-1")["target"]; target != "pve2" {
		t.Errorf("the second job points at %v, so that no target has wandered", target)
	}
	for job, config := range jobs {
		if plan, diagnostics := job.Plan(t, with(config, o{"target": "pve4"})); plan == nil || len(plan.Replace) != 1 {
			t.Errorf("a node without a copy forces no replacement: %s", diagnostics)
		}
	}
}

func TestACMEAccountIsNotReplacedForItsDefaultsOrTerms(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	lab.Faults().ACMEOmitsContacts()
	lab.ByRoot(t)
	settle(t, lab, lab.Manage(t, accountCourse.kind), accountCourse.config)
	account := imported(t, lab, accountCourse.kind, "work")
	before := lab.Counters().Snapshot()
	for _, change := range []o{
		{"directory": "https://acme-v02.api.letsencrypt.org/directory"}, {"terms_of_service": nil}, {"terms_of_service": "https://example.com/newer"}, {"contacts": []any{"b@example.com"}},
	} {
		config := with(accountCourse.config, change)
		if plan, diagnostics := account.Plan(t, config); plan == nil || len(plan.Replace) != 0 {
			t.Fatalf("%v forces a replacement: %s", change, diagnostics)
		}
		settle(t, lab, account, config)
	}
	if calls := lab.Counters().Snapshot().Sub(before).Requests; calls["DELETE /cluster/acme/account/{name}"] != 0 || calls["PUT /cluster/acme/account/{name}"] == 0 {
		t.Errorf("the calls are %v", calls)
	}
	_, diagnostics := account.Plan(t, with(accountCourse.config, o{"directory": "https://ca.example.com/directory"}))
	diagnostics.Warnings().Single(t, "deactivates it for good")
}

func TestRepositoryIsRecognisedAsPVEDoes(t *testing.T) {
	t.Parallel()
	lab := labOf(t, "8.4")
	lab.AddPackageSource("pve1", "mirror", "http://mirror.example.com/pve", "pve-no-subscription")
	lab.AddPackageSource("pve1", "older", "http://download.proxmox.com/debian", "pve-no-subscription")
	for _, handle := range []string{"test", "no-subscription"} {
		repository := lab.Manage(t, repositoryCourse.kind)
		settle(t, lab, repository, o{"node": "pve1", "handle": handle})
		settle(t, lab, repository, o{"node": "pve1", "handle": handle, "enabled": false})
	}
	var sources struct {
		Files []struct {
			Path         string
			Repositories []struct{ Enabled int }
		}
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/apt/repositories", nil, &sources))
	if mirror := sources.Files[1]; mirror.Path != "/etc/apt/sources.list.d/mirror.sources" || mirror.Repositories[0].Enabled != 1 {
		t.Errorf("the own mirror is %v", mirror)
	}
	_, diagnostics := lab.Manage(t, repositoryCourse.kind).Plan(t, o{"node": "pve1", "handle": "nosubscription"})
	diagnostics.Single(t, "Unknown package repository", "no-subscription")
}

func TestBackupJobIsComparedAsPVEStoresIt(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	job, base := lab.Manage(t, "proxmox_backup_job"), o{"id": "nightly", "schedule": "02:30", "storage": "local", "all": true}
	for _, change := range []o{
		{"retention": o{"keep_all": false, "keep_daily": 7, "keep_last": 0}},
		{"retention": o{"keep_all": true, "keep_daily": 0}},
		{"all": false, "guests": []any{9000}, "exclude": []any{}},
		{"guests": []any{}},
	} {
		settle(t, lab, job, with(base, change))
	}
	for says, change := range map[string]o{
		"no number above 0": {"retention": o{"keep_daily": 0}}, "Conflicting retention": {"retention": o{"keep_all": true, "keep_daily": 7}},
		"Missing storage for fleecing": {"fleecing": o{"enabled": true}}, "exactly one selection": {"all": nil, "guests": []any{}},
		"contains {{name}}": {"notes_template": "{{name}}"}, "calendar event": {"schedule": "every night"},
	} {
		_, diagnostics := job.Plan(t, with(base, change))
		diagnostics.Errors().Single(t, says)
	}
}

func TestWhatOnlyPVE9HasIsRefusedInThePlan(t *testing.T) {
	t.Parallel()
	lab := labOf(t, "8.4")
	_, diagnostics := lab.Manage(t, "proxmox_cluster_options").Plan(t, o{"replication": o{"type": "insecure"}})
	diagnostics.Single(t, "replication.type needs Proxmox VE 9.0")
	_, diagnostics = lab.Manage(t, "proxmox_metric_server").Plan(t, o{"name": "otel", "server": "192.0.2.5", "port": 4318, "opentelemetry": o{}})
	diagnostics.Single(t, "needs Proxmox VE 9")
}

package fleet_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-log/tflogtest"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestPlanWarnsOfChecksThatOthersCannotRun(t *testing.T) {
	t.Parallel()
	const warning = "cannot check each other"
	f, _ := newContainers(t, 2)
	next := object{"reinstall": object{"trigger": "2"}}
	f.plan(t, next)[1].Planning.Warnings().WantContains(t, warning, "20000", "{name}")

	shared := object{"rolling_update": object{"group": "dns", "ready_url": f.base(0).Get(t, "rolling_update.ready_url").(string) + "/{name}"}}
	f.mustApply(t, shared)
	if text := said(f.plan(t, merged(shared, next))); strings.Contains(text, warning) {
		t.Errorf("the members share a check, but:\n%s", text)
	}
}

func TestContainerChecksAVMWithTheSameURL(t *testing.T) {
	t.Parallel()
	f := newServed(t, newLab(t), 1, func(_ *http.Request, name string) bool { return name != "talos" })
	vm := object{"name": "talos", "template": 9000, "agent": object{"enabled": true}, "wait_for": "agent", "rolling_update": f.base(0)["rolling_update"]}
	f.lab.Manage(t, "proxmox_vm").Run(t, protocol.Step{Config: vm})
	downtime := f.watch()
	f.apply(t, 1, otherDomain)[0].Applying.WantContains(t, halted, "talos", "status 503")
	downtime().want(t, 0, 0)
}

func TestPlanWarnsOfABlockedGroup(t *testing.T) {
	t.Parallel()
	const warning = "is blocked already"
	f := newVMs(t, 2, nil)
	for _, plan := range f.apply(t, 1, moreCores) {
		if plan.Diagnostics().Contains(warning) {
			t.Errorf("all members run, but: %s", plan.Diagnostics())
		}
	}
	protocol.Must(t, f.lab.Hand.Power(t.Context(), firstVMID+1, "stop"))
	f.plan(t, object{"cpu": object{"cores": 3, "sockets": 2}})[0].Planning.Warnings().WantContains(t, warning, "20001", "it is stopped")
}

// releasedTags are those that the first release with groups gives a VM that waits for its agent.
const releasedTags = "tf-rolling-checks.71b27619;tf-rolling.etcd"

func TestRemovedTagOfTheChecksIsDrift(t *testing.T) {
	t.Parallel()
	f := newVMs(t, 1, nil)
	protocol.Must(t, f.lab.Hand.Configure(t.Context(), firstVMID, byhand.Params{"tags": "tf-rolling.etcd"}))
	downtime := f.watch()
	f.mustApply(t, nil)
	if downtime().want(t, 0, 0); f.config(t, 0)["tags"] != releasedTags {
		t.Errorf("the tags are %s, want %s", f.config(t, 0)["tags"], releasedTags)
	}
}

func TestRestrictedTags(t *testing.T) {
	t.Parallel()
	f := newVMs(t, 1, nil)
	allow := func(tags string) {
		t.Helper()
		protocol.Must(t, f.lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/options", byhand.Params{"user-tag-access": "user-allow=list,user-allow-list=" + tags}, nil))
	}
	f.lab.Restrict(t, map[string]string{"/": "VM.Audit VM.Allocate VM.PowerMgmt VM.Config.CPU VM.Config.Options VM.GuestAgent.Audit Sys.Audit Datastore.Audit Pool.Audit"})
	allow(releasedTags)
	problems := f.apply(t, 1, moreCores)[0].Applying
	if problems.WantContains(t, "tf-rolling-not-ready", "The provider needs this tag"); problems.Contains("Choose another") {
		t.Error(problems)
	}

	// An earlier release needed no more than this.
	allow(releasedTags + ";tf-rolling-not-ready")
	downtime := f.watch()
	f.apply(t, 1, moreCores)[0].Applying.Warnings().WantContains(t, "tf-rolling-in-turn")
	f.mustApply(t, moreCores)
	downtime().want(t, 1, 1)
}

func TestClientCertificate(t *testing.T) {
	t.Parallel()
	certificate, key := objecttest.SelfSigned(t, "terraform")
	_, otherKey := objecttest.SelfSigned(t, "other")
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS.PeerCertificates[0].Subject.CommonName != "terraform" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	t.Cleanup(server.Close)
	checks := object{
		"group": "etcd", "ready_url": server.URL + "/{address}", "ready_ca_pem": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		"ready_client_cert_pem": certificate, "ready_client_key_wo": key, "ready_timeout": "30s",
	}
	f := newVMs(t, 2, object{"rolling_update": checks, "cloud_init": object{"interfaces": object{"net0": object{"ipv4": object{"method": "dhcp"}}}}})
	downtime := f.watch()
	plans := f.apply(t, 10, moreCores)
	if downtime().want(t, 2, 1); failures(plans, "Cannot") != 0 {
		t.Error(said(plans))
	}
	if all := fmt.Sprint(plans[0].After, f.members[0].State, said(plans)); strings.Contains(all, strings.Split(key, "\n")[1]) {
		t.Error("the key is in the plan, the state or a message")
	}
	f.plan(t, object{"rolling_update": merged(checks, object{"ready_client_key_wo": otherKey})})[0].Planning.Errors().WantContains(t, "do not match")
	f.plan(t, object{"rolling_update": merged(checks, object{"ready_client_cert_pem": nil})})[0].Planning.Errors().WantContains(t, "ready_client_cert_pem")
}

// logged is a test whose requests log to a buffer.
type logged struct {
	testing.TB
	mu    sync.Mutex
	lines bytes.Buffer
}

func (l *logged) Context() context.Context { return tflogtest.RootLogger(l.TB.Context(), l) }

func (l *logged) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.Write(line)
}

func (l *logged) wantInfo(words string) {
	l.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !regexp.MustCompile(`"@level":"info".*` + regexp.QuoteMeta(words)).Match(l.lines.Bytes()) {
		l.Errorf("no line at INFO has %q", words)
	}
}

func TestReadyTimeoutNamesTheCheck(t *testing.T) {
	t.Parallel()
	for result, checks := range map[string]object{
		"the guest agent does not respond": {"template": 9001},
		"ready_command exited with 1":      {"wait_for": nil, "reinstall": object{"trigger": "1"}, "rolling_update": object{"group": "etcd", "ready_timeout": "5s", "ready_command": []any{"false"}}},
	} {
		t.Run(result, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				f := newVMs(t, 1, object{"reinstall": object{"trigger": "0"}, "rolling_update": object{"group": "etcd", "ready_timeout": "5s"}})
				f.breakTemplate()
				plan, log := f.plan(t, checks)[0], &logged{TB: t}
				f.lab.Restart(t)
				plan.Apply(log).Errors().WantContains(t, "timed out", result, "raise rolling_update.ready_timeout")
				log.wantInfo(result)
			})
		})
	}
}

func TestRollbackHasItsOwnTime(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 1, object{"reinstall": object{"rollback": true}, "rolling_update": object{"group": "etcd", "ready_timeout": "1ms", "after_command": uncordon}})
		f.breakTemplate()
		plan := f.apply(t, 1, object{"template": 9001})[0]
		plan.Planning.WantContains(t, "it is rolled back to its old disks")
		plan.Applying.WantContains(t, "was rolled back", "Correct or revert")
		if !f.hasFile(firstVMID, "/run/uncordoned") || strings.Contains(f.config(t, 0)["tags"], "in-turn") {
			t.Errorf("the turn has not ended with after_command: %s", f.config(t, 0)["tags"])
		}
	})
}

func TestSlowOldSystemIsNoFailedRollback(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 1, object{"reinstall": object{"trigger": "1", "rollback": true}})
		old := f.config(t, 0)["scsi0"]
		f.lab.Faults().MuteAgent(firstVMID, true)
		problems := f.apply(t, 1, object{"reinstall": object{"trigger": "2", "rollback": true}, "timeouts": briefly})[0].Applying
		problems.WantContains(t, "the old system is not ready", "runs with its old disks again", "the guest agent does not respond")
		if problems.Contains("so did its rollback") || f.config(t, 0)["scsi0"] != old {
			t.Errorf("the VM has %s, want %s: %s", f.config(t, 0)["scsi0"], old, problems)
		}
	})
}

func TestNewDisksOfAKilledApply(t *testing.T) {
	t.Parallel()
	next := object{"reinstall": object{"trigger": "2"}}
	// staged returns a group whose first member has its new disk pending, as if it had waited for its turn.
	staged := func(t *testing.T) (_ *fleet, volumes int) {
		t.Helper()
		f := newVMs(t, 2, object{"reinstall": object{"trigger": "1"}})
		volumes = len(f.lab.Volumes())
		first := f.plan(t, next)[0]
		f.lab.Restart(t)
		first.Apply(f.lab.InterruptAt(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/status/shutdown"}))
		protocol.Must(t, f.lab.Hand.Configure(t.Context(), firstVMID, byhand.Params{"tags": releasedTags}))
		if now := len(f.lab.Volumes()); now != volumes+1 {
			t.Fatalf("there are %d volumes, want one more than %d", now, volumes)
		}
		return f, volumes
	}
	for name, step := range map[string]struct {
		vmid    int
		command string
	}{"are deleted in a halted group": {firstVMID + 1, "stop"}, "are used after a restart": {firstVMID, "reboot"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				f, volumes := staged(t)
				old := f.config(t, 0)["scsi0"]
				protocol.Must(t, f.lab.Hand.Power(t.Context(), step.vmid, step.command))
				time.Sleep(time.Second) // A reboot's task ends before the VM starts again.
				f.members = f.members[:1]
				plan, isHalted := f.apply(t, 1, next)[0], step.command == "stop"
				now := f.config(t, 0)
				if plan.Applying.Contains(halted) != isHalted || (now["scsi0"] == old) != isHalted || now["sata5"] != "" || len(f.lab.Volumes()) != volumes {
					t.Errorf("the VM had %s and is %v, with %d volumes instead of %d: %s", old, now, len(f.lab.Volumes()), volumes, plan.Applying)
				}
			})
		})
	}
}

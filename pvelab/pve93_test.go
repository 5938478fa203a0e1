package pvelab

import (
	"net/http"
	"strings"
	"testing"
)

const debianCT = "storage=local-lvm ostemplate=local:vztmpl/debian-13-standard__13.1-2__amd64.tar.zst"

func TestGuestIdentities(t *testing.T) {
	t.Parallel()
	for kind, params := range map[string]struct{ create, restore string }{
		kindQemu: {"scsi0=local-lvm:1", "archive="}, kindLXC: {debianCT, "storage=local-lvm restore=1 ostemplate="},
	} {
		l, guests := seeded(t, Options{Version: "9.3"}), "/nodes/pve1/"+kind
		uidOf := func(vmid int) (uid string) {
			l.locked(func() { uid = l.guests[vmid].conf.uid() })
			return uid
		}
		checkResponses(t, l, []callCase{
			{"POST " + guests + " vmid=100 " + params.create, `UPID`},
			{"POST " + guests + "/100/clone newid=101", `UPID`},
			{"POST /nodes/pve1/vzdump vmid=100 storage=local", `UPID`},
		})
		_, listed, _ := strings.Cut(callText(l, "GET /nodes/pve1/storage/local/content content=backup"), `"volid":"`)
		backup, _, _ := strings.Cut(listed, `"`)
		backup = strings.ReplaceAll(backup, "_", "__")
		restore, original, clone := "POST "+guests+" "+params.restore+backup, uidOf(100), uidOf(101)
		checkResponses(t, l, []callCase{
			{"GET " + guests + "/101/config", `ctime=`},
			{"GET " + guests + "/100/status/current", `"uid":"` + original},
			{"GET /cluster/resources type=vm", `"uid":"` + original},
			{restore + " vmid=100 force=1", `UPID`},
			{restore + " vmid=101 force=1", `backup belongs to another guest`},
			{restore + " vmid=101 force=1 allow-identity-mismatch=1", `UPID`},
			{"GET " + guests + "/101/config", `uid=` + clone},
			{restore + " vmid=102", `UPID`},
			{"DELETE " + guests + "/100", `UPID`},
			{restore + " vmid=103 unique=1", `UPID`},
			{restore + " vmid=104", `UPID`},
		})
		for vmid, adopts := range map[int]bool{101: false, 102: false, 103: false, 104: true} {
			if uid := uidOf(vmid); len(uid) != 20 || (uid == original) != adopts {
				t.Errorf("%s %d has the uid %q, and the backup has %q", kind, vmid, uid, original)
			}
		}
	}
}

func TestNodeThatIsNotUpgradedTo93(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{})
	checkResponses(t, l, []callCase{{"POST /nodes/pve1/qemu vmid=100", `UPID`}})
	if err := l.Faults().UpgradeTo93("pve3"); err != nil {
		t.Fatal(err)
	}
	checkResponses(t, l, []callCase{
		{"GET /nodes/pve3/version", `"release":"9.2"`},
		{"POST /nodes/pve1/qemu/9000/clone newid=101 target=pve3", `upgrade the node first`},
		{"GET /nodes/pve1/qemu/100/migrate", `"allowed_nodes":["pve2","pve3"]`},
		{"PUT /nodes/pve1/qemu/100/config name=written", `null`},
		{"GET /nodes/pve1/qemu/100/migrate", `"pve3":{"guest-identity-unsupported":{"required-version":"9.2.33","version":"9.2.11"}}`},
		{"POST /nodes/pve1/qemu/100/migrate target=pve3", `upgrade the node first`},
	})
}

func TestResponsesOf93(t *testing.T) {
	t.Parallel()
	checkResponses(t, seeded(t, Options{Version: "9.3"}), []callCase{
		{"GET /cluster/status", `[{"cluster-id":"`},
		{"GET /nodes/pve1/capabilities/qemu/machines", `"pc-q35-11.1"`},
		{"POST /nodes/pve1/qemu vmid=100 watchdog=ib700", `does not have a value in the enumeration`},
		{"PUT /storage/local sparse=1", `sparse: property is not defined in schema`},
		{"POST /cluster/firewall/rules type=in action=ACCEPT proto=icmp dport=8", `null`},
		{"POST /cluster/firewall/rules type=in action=ACCEPT proto=icmp dport=0,8", `unknown icmp-type '0,8'`},

		{"GET /cluster/sdn/zones/one", `zone: could not find zone 'one'`},
		{"GET /cluster/sdn/vnets/net/subnets", `vnet: could not find vnet 'net'`},
		{"POST /cluster/sdn/zones zone=one type=simple", `null`},
		{"POST /cluster/sdn/zones zone=two type=simple", `null`},
		{"POST /cluster/sdn/vnets vnet=net zone=one", `null`},
		{"PUT /cluster/sdn", `UPID`},
		{"PUT /access/acl path=/sdn/zones/one/net/7 roles=PVESDNUser users=terraform@pve", `null`},
		{"PUT /cluster/sdn/vnets/net zone=two", `null`},
		{"PUT /cluster/sdn", `UPID`},
		{"DELETE /cluster/sdn/vnets/net", `null`},
		{"GET /access/permissions userid=terraform@pve path=/sdn/zones/two/net/7", `SDN.Use`},
		{"PUT /cluster/sdn", `UPID`},
		{"GET /access/permissions userid=terraform@pve path=/sdn/zones/two/net/7", `{}`},
	})
}

func TestPrivilegesOf93(t *testing.T) {
	t.Parallel()
	l, root := vmLab(t, Options{Version: "9.3"})
	root.create("vmid=100")
	root.must("POST", "/access/domains", "realm=sso", "type=openid", "issuer-url=https://sso.example.com", "client-id=pve", "client-key=secret")
	addToken(l, "u@pve", "tok", "secret", true)
	c := newClient(t, l, "PVEAPIToken=u@pve!tok=secret")
	for _, step := range []struct{ option, path, privilege string }{
		{"nameserver=192.0.2.1", "/vms/100", "VM.Config.Network"},
		{"ciuser=ops", "/vms/100", "VM.Config.Cloudinit"},
		{"cicustom=user=local:snippets/user.yaml", "/storage/local", "Datastore.AllocateSpace"},
	} {
		if status, reason := c.fails("PUT", "/nodes/pve1/qemu/100/config", step.option); status != http.StatusForbidden {
			t.Errorf("%s without %s: %d %s", step.option, step.privilege, status, reason)
		}
		grant(l, "u@pve!tok", step.path, step.privilege)
		c.must("PUT", "/nodes/pve1/qemu/100/config", step.option)
	}
	for _, privilege := range words("Sys.Audit Realm.Allocate") {
		grant(l, "u@pve!tok", "/access/realm", privilege)
		realm, _ := c.must("GET", "/access/domains/sso").(map[string]any)
		if _, isShown := realm["client-key"]; isShown != (privilege == "Realm.Allocate") {
			t.Errorf("with %s, the client key is shown: %t", privilege, isShown)
		}
	}
}

func TestRollbackOf93IsCheckedInTheCall(t *testing.T) {
	t.Parallel()
	l, root := vmLab(t, Options{Version: "9.3", Speed: 1000})
	const vm = "/nodes/pve1/qemu/100"
	root.create("vmid=100")
	root.task("POST", vm+"/snapshot", "snapname=one")
	addToken(l, "u@pve", "tok", "secret", true)
	grant(l, "u@pve!tok", "/vms/100", "VM.Snapshot.Rollback")
	c := newClient(t, l, "PVEAPIToken=u@pve!tok=secret")
	if _, reason := c.fails("POST", vm+"/snapshot/none/rollback"); !strings.Contains(reason, "snapshot 'none' does not exist") {
		t.Errorf("a missing snapshot: %s", reason)
	}
	if status, reason := c.fails("POST", vm+"/snapshot/one/rollback", "start=1"); status != http.StatusForbidden {
		t.Errorf("a rollback that starts the VM: %d %s", status, reason)
	}
	root.task("POST", vm+"/status/start")
	if status, reason := c.fails("POST", vm+"/snapshot/one/rollback"); status != http.StatusForbidden {
		t.Errorf("a rollback that stops the VM: %d %s", status, reason)
	}
	c.must("POST", vm+"/snapshot/one/rollback", "start=1")
}

func TestPoolFollowsItsVNet(t *testing.T) {
	t.Parallel()
	checkResponses(t, seeded(t, Options{Version: "9.3"}), []callCase{
		{"POST /cluster/sdn/zones zone=one type=simple", `null`},
		{"POST /cluster/sdn/zones zone=two type=simple", `null`},
		{"POST /cluster/sdn/vnets vnet=web zone=one", `null`},
		{"PUT /cluster/sdn", `UPID`},
		{"POST /pools poolid=team", `null`},
		{"PUT /pools poolid=team network=vnet/one/web", `null`},
		{"PUT /cluster/sdn/vnets/web zone=two", `null`},
		{"PUT /cluster/sdn", `UPID`},
		{"DELETE /cluster/sdn/vnets/web", `null`},
		{"DELETE /pools poolid=team", `vnet/two/web`},
		{"PUT /cluster/sdn", `UPID`},
		{"DELETE /pools poolid=team", `null`},
	})
}

func TestVMIDLockTimeoutFailsOnlyWithUnique(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{Version: "9.3"})
	l.Faults().TimeOutVMIDLock(2)
	checkResponses(t, l, []callCase{
		{"POST /nodes/pve1/qemu vmid=100", `UPID`},
		{"PUT /cluster/options next-id=unique=1,enforce=1", `null`},
		{"POST /nodes/pve1/qemu vmid=101", `unable to record guest ID 101 as used`},
		{"POST /nodes/pve1/qemu vmid=101", `UPID`},
	})
}

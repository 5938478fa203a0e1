package pvelab

import (
	"regexp"
	"strings"
	"testing"
)

var digestRE = regexp.MustCompile(`"digest":"[0-9a-f]{40}"`)

// callCase is a call and part of PVE's response: of the error, or of the data with sorted keys.
type callCase struct {
	call, want string
}

// callText sends a call such as "POST /cluster/backup id=a all=1" and returns its error, or its data as
// JSON. In a value, "_" stands for a space, and "__" for an underscore.
func callText(l *Lab, what string) string {
	fields := strings.Fields(what)
	given := map[string]string{}
	for _, f := range fields[2:] {
		k, v, _ := strings.Cut(f, "=")
		given[k] = strings.NewReplacer("__", "_", "_", " ").Replace(v)
	}
	data, err := l.Do(fields[0], fields[1], given)
	if err != nil {
		return strings.TrimPrefix(err.Error(), fields[0]+" "+fields[1]+": ")
	}
	return string(encode(data))
}

// checkResponses checks a lab's responses against those of a real PVE, in order. Digests are masked,
// because PVE generates them.
func checkResponses(t *testing.T, l *Lab, all []callCase) {
	t.Helper()
	for _, a := range all {
		if got := callText(l, a.call); !strings.Contains(digestRE.ReplaceAllString(got, `"digest":"…"`), a.want) {
			t.Errorf("%s:\n\t%s\nwant\t%s", a.call, got, a.want)
		}
	}
}

func TestMetricServers(t *testing.T) {
	t.Parallel()
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"POST /cluster/metrics/server/m1 type=influxdb server=10.0.0.9 port=8089 token=secret", `null`},
		{"POST /cluster/metrics/server/m1 type=graphite server=10.0.0.9 port=2003", `Metric server 'm1' already exists`},
		{"GET /cluster/metrics/server", `[{"disable":0,"id":"m1","port":8089,"server":"10.0.0.9","type":"influxdb"}]`},
		{"GET /cluster/metrics/server/m1", `{"port":8089,"server":"10.0.0.9","type":"influxdb"}`},
		{"PUT /cluster/metrics/server/m1 server=10.0.0.8 port=8089 path=x", `unexpected property 'path'`},
		{"PUT /cluster/metrics/server/m1 server=10.0.0.8 port=8089 delete=server", `unable to delete required option 'server'`},
		{"PUT /cluster/metrics/server/m1 server=10.0.0.8 port=8089 mtu=1000 digest=0000", `detected modified configuration`},
		{"GET /cluster/metrics/server/m2", `status server entry 'm2' does not exist`},
		{"PUT /cluster/metrics/server/m2 server=10.0.0.8 port=8089", `no such server 'm2'`},
		{"DELETE /cluster/metrics/server/m1", `null`},
		{"GET /cluster/metrics/server", `[]`},
	})
}

func TestMappings(t *testing.T) {
	t.Parallel()
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"POST /cluster/mapping/dir id=share map=node=pve1,path=/srv", `null`},
		{"POST /cluster/mapping/dir id=share map=node=pve1,path=/srv", `create directory mapping failed: dir ID 'share' already defined`},
		{"GET /cluster/mapping/dir", `[{"digest":"…","id":"share","map":["node=pve1,path=/srv"],"type":"dir"}]`},
		{"GET /cluster/mapping/dir/share", `{"digest":"…","map":["node=pve1,path=/srv"],"type":"dir"}`},
		{"GET /cluster/mapping/dir/none", `mapping 'none' not found`},
		{"PUT /cluster/mapping/dir/share description=x", `update directory mapping failed: missing value for required option 'map'`},
		{"PUT /cluster/mapping/dir/none map=node=pve1,path=/srv", `update directory mapping failed: dir ID 'none' does not exist`},
		{"DELETE /cluster/mapping/dir/none", `null`},
		{"POST /cluster/mapping/pci id=gpu map=node=pve1,id=10de:1234,path=0000:01:00 mdev=1", `null`},
		{"GET /cluster/mapping/pci/gpu", `{"digest":"…","map":["node=pve1,id=10de:1234,path=0000:01:00"],"mdev":1,"type":"pci"}`},
	})
}

func TestBackupJobs(t *testing.T) {
	t.Parallel()
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"POST /cluster/backup id=nightly all=1 schedule=daily prune-backups=keep-last=3", `null`},
		{"POST /cluster/backup id=nightly all=1 schedule=daily", `Job 'nightly' already exists`},
		{"GET /cluster/backup/nightly", `{"all":1,"enabled":1,"id":"nightly","prune-backups":{"keep-last":"3"},"schedule":"daily","type":"vzdump"}`},
		{"PUT /cluster/backup/nightly vmid=9000", `null`},
		{"GET /cluster/backup/nightly", `{"enabled":1,"id":"nightly","prune-backups":{"keep-last":"3"},"schedule":"daily","type":"vzdump","vmid":"9000"}`},
		{"POST /cluster/backup all=1", `neither 'starttime' nor 'schedule' were set`},
		{"POST /cluster/backup schedule=daily", `400 Parameter verification failed.`},
		{"PUT /cluster/backup/none all=1", `no such vzdump job`},
		{"DELETE /cluster/backup/nightly", `null`},
		{"DELETE /cluster/backup/nightly", `No such job 'nightly'`},
	})
}

func TestSDNInUse(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{})
	checkResponses(t, l, []callCase{
		{"POST /cluster/sdn/zones zone=z1 type=simple nodes=pve1", `null`},
		{"POST /cluster/sdn/vnets vnet=net1 zone=z1", `null`},
		{"DELETE /cluster/sdn/zones/z1", `delete sdn zone object failed: zone z1 is used by vnet net1 at /usr/share/perl5/PVE/Network/SDN/Zones/Plugin.pm line 149.`},
		{"PUT /cluster/sdn", `UPID:pve1:`},
		{"GET /nodes/pve1/sdn/zones", `[{"status":"available","zone":"z1"}]`},
		{"GET /nodes/pve2/sdn/zones", `[]`},
		{"GET /cluster/resources", `"network":"z1","network-type":"zone","node":"pve1","status":"available","type":"network","zone-type":"simple"`},
	})
	for node, want := range map[string]bool{"pve1": true, "pve2": false} {
		var has bool
		if l.locked(func() { has = l.hasBridge(node, "net1") }); has != want {
			t.Errorf("%s has the vnet's bridge: %v", node, has)
		}
	}
}

// A node whose address is no longer configured on any interface becomes unreachable after a reload.
func TestNetworkCutsNodeOff(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{})
	checkResponses(t, l, []callCase{
		{"PUT /nodes/pve2/network/vmbr0 type=bridge mtu=1400", `null`},
		{"GET /nodes/pve2/network/vmbr0", `"method":"manual"`},
		{"PUT /nodes/pve2/network", `unexpected status`},
	})
	if answer := callText(l, "GET /nodes/pve2/network"); !strings.Contains(answer, "No route to host") {
		t.Errorf("the node still responds: %s", answer)
	}
	if err := l.Faults().NodeOnline("pve2"); err != nil {
		t.Fatal(err)
	}
	checkResponses(t, l, []callCase{{"GET /nodes/pve2/network/vmbr0", `"method":"static"`}})
}

func TestNotifications(t *testing.T) {
	t.Parallel()
	const root = "/cluster/notifications"
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"GET " + root + "/matchers", `[{"comment":"Route all notifications to mail-to-root","mode":"all","name":"default-matcher","origin":"builtin","target":["mail-to-root"]}]`},
		{"POST " + root + "/endpoints/gotify name=got server=https://g token=secret", `null`},
		{"POST " + root + "/endpoints/smtp name=got server=mail from-address=a@b.c mailto=a@b.c", `Cannot create 'got', an entity with the same name already exists`},
		{"POST " + root + "/endpoints/sendmail name=mat", `must at least provide one recipient, either in mailto or in mailto-user`},
		{"GET " + root + "/endpoints/gotify", `[{"name":"got","origin":"user-created","server":"https://g"}]`},
		{"GET " + root + "/endpoints/gotify/got", `{"digest":"…","name":"got","origin":"user-created","server":"https://g"}`},
		{"POST " + root + "/endpoints/webhook name=web url=https://w method=post secret=name=tok,value=eA==", `null`},
		{"GET " + root + "/endpoints/webhook/web", `"secret":["name=tok"]`},
		{"PUT " + root + "/endpoints/webhook/web secret=name=other", `secret 'other' not known`},
		{"POST " + root + "/matchers name=mat target=none", `endpoint 'none' does not exist`},
		{"POST " + root + "/matchers name=mat target=got", `null`},
		{"DELETE " + root + "/endpoints/gotify/got", `cannot delete 'got', referenced by: mat`},
		{"GET " + root + "/matchers/none", `matcher 'none' not found`},
		{"PUT " + root + "/matchers/mat comment=x digest=0000", `detected modified configuration - file changed by other user? Try again.`},
		{"PUT " + root + "/matchers/default-matcher comment=x", `null`},
		{"GET " + root + "/matchers/default-matcher", `"origin":"modified-builtin"`},
		{"DELETE " + root + "/matchers/default-matcher", `null`},
		{"GET " + root + "/matchers/default-matcher", `"origin":"builtin"`},
	})
}

func TestAPTRepositories(t *testing.T) {
	t.Parallel()
	const path = "/nodes/pve1/apt/repositories"
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"GET " + path, `"handle":"enterprise","name":"enterprise","status":1`},
		{"PUT " + path + " handle=no-subscription", `null`},
		{"GET " + path, `"handle":"no-subscription","name":"no-subscription","status":1`},
		{"POST " + path + " path=/etc/apt/sources.list.d/pve-enterprise.sources index=0 enabled=0", `null`},
		{"GET " + path, `"handle":"enterprise","name":"enterprise","status":0`},
		{"POST " + path + " path=/etc/apt/none index=0 enabled=0", `invalid path - /etc/apt/none`},
		{"PUT " + path + " handle=nonsense", `no standard repository for handle 'nonsense'`},
	})
}

func TestACMEAccounts(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{})
	const accounts = "/cluster/acme/account"
	checkResponses(t, l, []callCase{
		{"POST " + accounts + " contact=a@example.com", `acmeregister`},
		{"POST " + accounts + " contact=a@example.com", `ACME account config file 'default' already exists.`},
		{"GET " + accounts, `[{"name":"default"}]`},
		{"GET " + accounts + "/default", `"contact":["mailto:a@example.com"]`},
		{"PUT " + accounts + "/default contact=b@example.com", `acmeupdate`},
		{"GET " + accounts + "/default", `"contact":["mailto:b@example.com"]`},
		{"DELETE " + accounts + "/default", `acmedeactivate`},
		{"GET " + accounts + "/default", `ACME account config file 'default' does not exist.`},
	})
}

func TestCustomCertificate(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{})
	chain, key, err := l.server.ca.Sign([]string{"pve1.example.com"})
	if err != nil {
		t.Fatal(err)
	}
	_, otherKey, err := l.server.ca.Sign([]string{"other.example.com"})
	if err != nil {
		t.Fatal(err)
	}
	const custom = "/nodes/pve1/certificates/custom"
	for _, upload := range []struct {
		given map[string]string
		want  string
	}{
		{map[string]string{"certificates": chain}, "Attempted to upload custom certificate without (existing) key."},
		{map[string]string{"certificates": "x", "key": "x"}, "not a valid PEM-formatted string."},
		{map[string]string{"certificates": chain, "key": otherKey}, "key does not match the certificate (chain)"},
		{map[string]string{"certificates": chain, "key": key}, ""},
		{map[string]string{"certificates": chain, "key": key}, "Custom certificate file exists but force flag is not set."},
		{map[string]string{"certificates": chain, "force": "1"}, ""},
	} {
		_, err := l.Do("POST", custom, upload.given)
		if (err != nil) != (upload.want != "") || err != nil && !strings.Contains(err.Error(), upload.want) {
			t.Errorf("got %v, want %q", err, upload.want)
		}
	}
	checkResponses(t, l, []callCase{
		{"GET /nodes/pve1/certificates/info", `"filename":"pveproxy-ssl.pem"`},
		{"GET /nodes/pve1/certificates/info", `"san":["pve1.example.com"],"subject":"/CN=pve1.example.com"`},
		{"DELETE " + custom, `null`},
		{"DELETE " + custom, `null`},
	})
}

func TestACMECertificate(t *testing.T) {
	t.Parallel()
	const node = "/nodes/pve1"
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"POST " + node + "/certificates/acme/certificate", `ACME domain list in node configuration is missing!`},
		{"PUT " + node + "/config acmedomain0=domain=b.example.com,plugin=dns1", `plugin 'dns1' for domain 'b.example.com' not found!`},
		{"PUT " + node + "/config acme=domains=a.example.com acmedomain0=domain=b.example.com", `null`},
		{"POST " + node + "/certificates/acme/certificate", `ACME account config file 'default' does not exist.`},
		{"POST /cluster/acme/account contact=a@example.com", `acmeregister`},
		{"POST " + node + "/certificates/acme/certificate", `acmenewcert`},
		{"GET " + node + "/certificates/info", `"san":["a.example.com","b.example.com"],"subject":"/CN=a.example.com"`},
		{"POST " + node + "/certificates/acme/certificate", `Custom certificate exists but 'force' is not set.`},
		{"PUT " + node + "/certificates/acme/certificate", `Certificate does not expire within the next 30 days, and 'force' is not set.`},
		{"PUT " + node + "/certificates/acme/certificate force=1", `acmerenew`},
		{"DELETE " + node + "/certificates/acme/certificate", `acmerevoke`},
		{"PUT " + node + "/certificates/acme/certificate", `No current (custom) certificate found, please order a new certificate!`},
	})
}

func TestObjectsOnPVE8(t *testing.T) {
	t.Parallel()
	checkResponses(t, seeded(t, Options{Version: "8.4"}), []callCase{
		{"POST /cluster/sdn/zones zone=vx type=vxlan", `missing value for required option 'peers'`},
		{"POST /cluster/sdn/zones zone=toolongname type=simple", `zone ID 'toolongname' can't be more length than 8 characters`},
		{"POST /cluster/sdn/zones zone=z1 type=simple", `null`},
		{"PUT /cluster/sdn", `UPID:pve1:`},
		{"GET /cluster/resources", `{"id":"sdn/pve3/z1","node":"pve3","sdn":"z1","status":"available","type":"sdn"}`},
		{"POST /cluster/metrics/server/m1 type=opentelemetry server=10.0.0.9 port=1", `does not have a value in the enumeration 'graphite, influxdb'`},
		{"GET /nodes/pve1/apt/repositories", `"Suites":["bookworm"]`},
		{"POST /storage storage=pbs1 type=pbs server=10.0.0.9 datastore=d username=u@pbs encryption-key=autogen", `"config":{"encryption-key":"{\"kdf\":null`},
	})
}

package fleet_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const vmType, containerType = "proxmox_vm", "proxmox_container"

// guestNamed returns the configuration of a guest with one network device.
func guestNamed(resource, name string) object {
	network := object{"net0": object{"bridge": "vmbr0"}}
	if resource == vmType {
		return object{"name": name, "template": 9000, "network": network}
	}
	return object{"hostname": name, "template": debian, "root_volume": object{"size_gib": 1}, "network": network}
}

func newMembers(t *testing.T, lab *protocol.Lab, resource string, size int, more object) *fleet {
	t.Helper()
	return newFleet(t, lab, resource, size, func(i int) object {
		return merged(merged(guestNamed(resource, fmt.Sprint("m-", i)), object{"vmid": firstVMID + i}), more)
	})
}

func apiPath(resource string, vmid int) string {
	return fmt.Sprintf("/nodes/pve1/%s/%d", map[string]string{vmType: "qemu", containerType: "lxc"}[resource], vmid)
}

// setting returns a value of a guest's configuration, or "" if either is missing.
func setting(lab *protocol.Lab, resource string, vmid int, key string) string {
	data, _ := lab.Do(http.MethodGet, apiPath(resource, vmid)+"/config", nil)
	config, _ := data.(map[string]any)
	value, _ := config[key].(string)
	return value
}

func onFakeClock(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		protocol.OnFakeClock(t, test)
	})
}

func TestGroupWithoutQuorumIsRepaired(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		resource         string
		reinstall, hooks object
	}{
		"containers":     {resource: containerType},
		"VMs":            {resource: vmType},
		"VMs with hooks": {resource: vmType, hooks: object{"after_command": uncordon}},
		"rollback":       {resource: vmType, reinstall: object{"rollback": true}},
	} {
		for _, size := range []int{2, 3} {
			onFakeClock(t, fmt.Sprint(name, size), func(t *testing.T) {
				lab, broken := newLab(t), map[string]int{}
				slot := map[string]string{vmType: "scsi0", containerType: "rootfs"}[test.resource]
				// systems returns the disk that each member has booted from.
				systems := func() map[string]int {
					found := map[string]int{}
					for _, v := range lab.Volumes() {
						if v.VMID >= firstVMID && v.VMID < firstVMID+size && strings.HasPrefix(setting(lab, test.resource, v.VMID, slot), v.ID+",") {
							found[fmt.Sprint("m-", v.VMID-firstVMID)] = v.Contents.Disk
						}
					}
					return found
				}
				url := lab.Serve(t, func(w http.ResponseWriter, r *http.Request) {
					repaired := systems()
					maps.DeleteFunc(repaired, func(name string, disk int) bool { return broken[name] == disk })
					if len(repaired) <= size/2 || repaired[path.Base(r.URL.Path)] == 0 {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
				})
				version := func(trigger string, most int) object {
					return object{
						"reinstall": merged(object{"trigger": trigger}, test.reinstall), "timeouts": briefly,
						"rolling_update": merged(object{"group": "q", "ready_url": url + "/{name}", "ready_timeout": "10s", "max_unavailable": most}, test.hooks),
					}
				}
				f := newMembers(t, lab, test.resource, size, version("broken", 1))
				broken = systems()
				downtime := f.watch()
				if plans := f.apply(t, 10, version("fixed", 1)); failures(plans, fmt.Sprint("max_unavailable = ", size)) != size || failures(plans, "would go down too") != size {
					t.Fatalf("want the remedy in each error:\n%s", said(plans))
				}
				downtime().want(t, 1, 1)
				f.mustApply(t, version("fixed", size))
				f.mustApply(t, version("fixed", 1))
				downtime().want(t, size, size)
			})
		}
	}
}

func pemOf(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func TestCheckThatCannotBeMadeTakesNobodyDown(t *testing.T) {
	t.Parallel()
	certificate, key := objecttest.SelfSigned(t, "terraform")
	pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	protocol.Must(t, err)
	old := *pair.Leaf
	old.NotAfter = time.Now().Add(-time.Hour)
	expired, err := x509.CreateCertificate(rand.Reader, &old, &old, old.PublicKey, pair.PrivateKey)
	protocol.Must(t, err)

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	// With TLS 1.2 the server's alert always arrives before the connection is closed.
	server.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(), MaxVersion: tls.VersionTLS12}
	server.TLS.ClientCAs.AddCert(pair.Leaf)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	checks := object{
		"group": "etcd", "ready_url": server.URL + "/{name}", "ready_ca_pem": pemOf(server.Certificate().Raw),
		"ready_client_cert_pem": certificate, "ready_client_key_wo": key, "ready_timeout": "30s",
	}
	for cause, mistake := range map[string]object{
		"ready_client_cert_pem expired at": {"ready_client_cert_pem": pemOf(expired)},
		"failed to verify certificate":     {"ready_ca_pem": nil},
		"remote error":                     {"ready_client_cert_pem": nil, "ready_client_key_wo": nil},
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			f := newMembers(t, newLab(t), containerType, 2, object{"reboot": "auto", "rolling_update": checks})
			f.isReadyAtOnce = true
			downtime := f.watch()
			for _, plan := range f.apply(t, 10, merged(otherDomain, object{"rolling_update": merged(checks, mistake)})) {
				plan.Planning.Warnings().WantContains(t, cause)
				plan.Applying.Errors().WantContains(t, "checks cannot be made", cause)
			}
			downtime().want(t, 0, 0)
			f.mustApply(t, otherDomain)
			downtime().want(t, 2, 1)
		})
	}
}

func TestCheckThatTheAgentBlocksTakesNobodyDown(t *testing.T) {
	t.Parallel()
	checks := object{"group": "a", "ready_command": []any{"true"}, "ready_timeout": "10s"}
	for _, way := range []string{"unblocked", "check removed"} {
		onFakeClock(t, way, func(t *testing.T) {
			f := newMembers(t, newLab(t), vmType, 2, object{"wait_for": "agent", "rolling_update": checks})
			block := func(commands ...string) {
				for i := range f.members {
					f.lab.Faults().BlockRPCs(firstVMID+i, commands...)
				}
			}
			block("guest-exec")
			change := nic(object{"vlan": 7})
			for _, plan := range f.apply(t, 10, change) {
				plan.Applying.Errors().WantContains(t, "checks cannot be made", "guest-exec has been disabled", "remove that check")
			}
			if all := f.lab.Disconnects(); len(all) != 0 {
				t.Errorf("the disconnects are %v, want none", all)
			}
			if way == "unblocked" {
				block()
			} else {
				change["rolling_update"] = merged(checks, object{"ready_command": nil})
			}
			f.mustApply(t, change)
		})
	}
}

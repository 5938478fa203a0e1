package proxies

import (
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// realProxy is a program that balances over the lab's nodes. Its configuration is expanded with $LISTEN, $DIR and the nodes' names.
type realProxy struct{ command, config string }

var realProxies = map[string]realProxy{
	"nginx": {"-p $DIR -e stderr -c config", `daemon off;
master_process off;
pid pid;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  upstream pve { server $pve1; server $pve2; server $pve3; }
  server {
    listen $LISTEN ssl;
    ssl_certificate cert.pem;
    ssl_certificate_key key.pem;
    location /api2/json/access/users { return 404; }
    location /api2/json/ { proxy_pass https://pve; }
  }
}
`},
	"caddy": {"run --adapter caddyfile --config config", `{
	admin off
	auto_https off
}
https://$LISTEN {
	bind 127.0.0.1
	tls cert.pem key.pem
	respond /api2/json/access/users* 404
	reverse_proxy $pve1 $pve2 $pve3 {
		lb_policy round_robin
		transport http {
			tls_insecure_skip_verify
		}
	}
}
`},
}

// start runs the proxy until the test ends, and returns the provider's configuration for it.
func (p realProxy) start(t *testing.T, program string, lab *protocol.Lab) o {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	protocol.Must(t, err)
	address, dir := free.Addr().String(), t.TempDir()
	protocol.Must(t, free.Close())
	values := map[string]string{"LISTEN": address, "DIR": dir}
	for _, node := range lab.Nodes() {
		values[node] = strings.TrimPrefix(lab.NodeURL(node), "https://")
	}
	expand := func(text string) string { return os.Expand(text, func(name string) string { return values[name] }) }
	certificate, key := objecttest.SelfSigned(t, "127.0.0.1")
	for name, content := range map[string]string{"config": expand(p.config), "cert.pem": certificate, "key.pem": key} {
		protocol.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	var log bytes.Buffer
	process := child.Command(t, program, strings.Fields(expand(p.command))...)
	process.Dir, process.Env, process.Stderr = dir, []string{"HOME=" + dir}, &log
	protocol.Must(t, process.Start())
	t.Cleanup(func() {
		if _ = process.Wait(); t.Failed() {
			t.Log(log.String())
		}
	})
	awaitListener(t, address)
	block, _ := pem.Decode([]byte(certificate))
	config := lab.Block()
	config["endpoint"], config["ca_pem"], config["tls_fingerprint"] = "https://"+address, nil, fmt.Sprintf("%x", sha256.Sum256(block.Bytes))
	return config
}

func awaitListener(t *testing.T, address string) {
	t.Helper()
	for range 600 {
		if connection, err := net.Dial("tcp", address); err == nil {
			protocol.Must(t, connection.Close())
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Fatal("the proxy does not listen at ", address)
}

// TestRealProxies takes a VM through its life. Caddy replaces PVE's reason phrases, and this nginx does not forward /api2/extjs.
func TestRealProxies(t *testing.T) {
	t.Parallel()
	if os.Getenv("PVE_TEST_PROXIES") == "" {
		t.Skip("it needs nginx and caddy on PATH: set PVE_TEST_PROXIES=1")
	}
	for program, proxy := range realProxies {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, pvelab.Options{Speed: 200})
			ci, before := apply(t, lab.Manage(t, "proxmox_user"), user), len(lab.Volumes())
			if said := lab.Configure(t, proxy.start(t, program, lab)); len(said) != 0 {
				t.Fatal(said)
			}
			config := web.With(t, "seed", o{"storage": "shared-nfs", "user": "ops"}).With(t, "reboot", "auto")
			vm := apply(t, lab.Manage(t, "proxmox_vm"), config)
			apply(t, lab.Manage(t, "proxmox_guest_command"), counted)
			file, _ := lab.ReadDataSource(t, "proxmox_guest_file", o{"vmid": 20000, "path": "/runs"})
			file.Want(t, o{"content": "x"})
			apply(t, vm, config.With(t, "seed.user", "admin").With(t, "cpu.cores", 3).With(t, "node", "pve2"))
			stale := *vm
			apply(t, vm, nil)
			if left := lab.Volumes(); len(left) != before {
				t.Errorf("want the first %d volumes, got %v", before, left)
			}
			stale.Refresh(t).WantContains(t, "no longer exists")
			if ci.Refresh(t).Single(t, "a proxy responded", "404"); ci.State == nil {
				t.Error("the proxy's 404 has dropped the user")
			}
		})
	}
}

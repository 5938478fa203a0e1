package samples

import (
	"archive/tar"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

// Install creates a configuration's prerequisites in a lab, and writes it into a workspace. It returns
// the text with the lab's names.
func (f Fixture) Install(t *testing.T, shown Configuration, workspace *cli.Workspace, target *acctest.Target) string {
	t.Helper()

	if len(f.Requests) != 0 {
		Replay(t, target, f.Requests)
		acctest.Must(t, target.Lab.Clock().Sleep(t.Context(), BootTime))
	}
	f.Prepare(t, target, workspace)
	if f.lost != "" {
		f.Setup(t, shown.Name, f.lost).Write(t, workspace, target)
		acctest.MustRun(t, workspace, "apply", "-auto-approve", "-state=lost.tfstate")
	}
	if f.lateNames != nil {
		f.names = slices.Concat(f.names, f.lateNames(t, target))
	}
	setup := f.Setup(t, shown.Name, shown.Text)
	setup.Write(t, workspace, target)
	return setup.Configuration
}

// Prepare creates the prerequisites that no request can, such as hardware.
func (f Fixture) Prepare(t *testing.T, target *acctest.Target, workspace *cli.Workspace) {
	t.Helper()

	if f.prepare != nil {
		f.prepare(t, target, workspace.Dir())
	}
}

func runPostgreSQL(_ *testing.T, target *acctest.Target, _ string) {
	target.Lab.Faults().SetService(20007, "postgresql", "active")
}

func addDisks(t *testing.T, target *acctest.Target, _ string) {
	t.Helper()

	for device, serial := range map[string]string{"/dev/sdb": "ZL2A0001", "/dev/sdc": "ZL2A0002"} {
		acctest.Must(t, target.Lab.Faults().SetDisk("pve1", pvelab.Disk{Device: device, Serial: serial}))
	}
}

func addFabricCards(t *testing.T, target *acctest.Target, _ string) {
	t.Helper()

	for _, node := range []string{"pve1", "pve2"} {
		for _, card := range []string{"ens19", "ens20", "ens21"} {
			acctest.Must(t, target.Lab.Faults().PlugNIC(node, card))
		}
	}
}

func addGPUs(t *testing.T, target *acctest.Target, _ string) {
	t.Helper()

	for node, device := range map[string]pvelab.PCIDevice{"pve1": {Path: "0000:01:00.0", IOMMUGroup: 14}, "pve2": {Path: "0000:41:00.0", IOMMUGroup: 27}} {
		device.ID, device.SubsystemID = "10de:2204", "10de:1454"
		acctest.Must(t, target.Lab.Faults().AddPCIDevice(node, device))
	}
}

// writeAppliance writes an OVA file whose disk is only the header of a VMDK.
func writeAppliance(t *testing.T, _ *acctest.Target, dir string) {
	t.Helper()

	const sectors = 1 << 21
	disk := append(binary.LittleEndian.AppendUint64([]byte("KDMV\x01\x00\x00\x00\x00\x00\x00\x00"), sectors), make([]byte, 492)...)
	var archive bytes.Buffer
	packer := tar.NewWriter(&archive)
	acctest.Must(t, errors.Join(packer.AddFS(fstest.MapFS{"app.ovf": {Data: []byte("<Envelope/>")}, "app-disk1.vmdk": {Data: disk}}), packer.Close()))
	writeFile(t, dir, "app.ova", archive.Bytes())
}

// compressedDisk is an xz file in base64. It has a raw disk of 64 KiB, with only the signature of a boot sector.
const compressedDisk = "/Td6WFoAAAFpIt42AgAhARYAAAB0L+Wj4P//AFFdAABv/f6jTaaK9F+YSdfdA3h3xopwAEjwJsrx0j6/WXhHEdarAuPe14lBzdK3UbRE91ne" +
	"F70im6FMyk3DDrlXqAL7FgYnOpAqP2+Bpb7ym4HbAAAAAABYv17uAAFpgIAEAAA6JBi3PjANiwIAAAAAAVla"

func serveCompressedImage(t *testing.T, target *acctest.Target) []string {
	t.Helper()

	image, err := base64.StdEncoding.DecodeString(compressedDisk)
	acctest.Must(t, err)
	return []string{"https://images.example.com/v1.11.5/", target.Serve(t, map[string]string{"nocloud-amd64.raw.xz": string(image)})}
}

// serveHealth starts an HTTPS server that responds to every request with 200, and returns its URL.
func serveHealth(t *testing.T, certificate, key []byte) string {
	t.Helper()

	pair, err := tls.X509KeyPair(certificate, key)
	acctest.Must(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

// selfSigned returns a certificate that stays valid long after a release is recorded, and its
// throwaway key, both in PEM.
func selfSigned(t *testing.T) (certificate, key []byte) {
	t.Helper()

	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	acctest.Must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().AddDate(100, 0, 0),
		DNSNames: []string{"pve2.example.com"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	certificate, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	acctest.Must(t, err)
	key, err = x509.MarshalPKCS8PrivateKey(private)
	acctest.Must(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

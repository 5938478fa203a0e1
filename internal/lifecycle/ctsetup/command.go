package ctsetup

import (
	"bytes"
	"compress/gzip"
	_ "embed" // For the wrapper.
	"encoding/base64"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// MaxScript is the maximum size of a setup script in bytes. The kernel allows 128 KiB for an argument, and base64
// adds a third.
const MaxScript = 64 << 10

// Log is the file in the container that has the script's output.
const Log = "/var/log/terraform-setup.log"

// addressWait is how many seconds wrapper.sh waits for the container to get an IP address. After that, the setup
// script runs without an address.
const addressWait = 60

//go:embed wrapper.sh
var wrapper string

// Network describes the IP addresses that a container's configuration gives it. The setup script starts once the
// container has them.
type Network struct {
	HasAddress bool
	// IPv4 is the number of IPv4 addresses to wait for. They are counted, because a DHCP lease arrives later than a
	// static address, and often later than a SLAAC address.
	IPv4 int
}

// Script is a setup script.
type Script struct {
	Text string
	// IsPrivate keeps the text out of the container's configuration. The container must then be created with the
	// script's [Script.SSHKeys].
	IsPrivate bool
}

// packed returns the script as one word.
func (s Script) packed() string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write([]byte(Normalize(s.Text))) // A buffer returns no error.
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

// Command returns the entrypoint that runs a setup script once in a container. uid is the UID in the container's
// ownership marker.
func Command(uid string, script Script, network Network) string {
	var program []string
	for line := range strings.Lines(wrapper) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			program = append(program, line)
		}
	}
	seconds := 0
	if network.HasAddress {
		seconds = addressWait
	}
	encoded := "-"
	if !script.IsPrivate {
		encoded = script.packed()
	}
	return records.SetupCommand(strings.Join(program, " "), uid, strconv.Itoa(seconds), strconv.Itoa(network.IPv4), encoded)
}

// wrapper.sh reports the script's result as an address of the loopback interface: 127.83.69.<exit status>, or
// 127.83.70.<reason> if there is no exit status.
const (
	resultNetwork     = 83
	exited, noStatus  = 69, 70
	reasonInterrupted = 1
	reasonMissing     = 3
)

// errInterrupted reports a setup script that a stop or reboot of its container has interrupted.
var errInterrupted = &FailedError{
	Cause: "the container was stopped or rebooted before its setup script ended",
	Hint:  "A setup script must not reboot or shut down the container. The provider restarts the container after the script anyway.",
}

// ResultIn reports whether the addresses of a container's interfaces contain the result of its setup script. The
// error is nil if the script has succeeded, and otherwise a [*FailedError].
func ResultIn(interfaces []proxmox.AgentInterface) (found bool, _ error) {
	for _, each := range interfaces {
		for _, prefix := range each.IPs {
			if result, isResult := resultAt(prefix.Addr()); isResult {
				return true, result.err()
			}
		}
	}
	return false, nil
}

// scriptResult is what wrapper.sh has reported.
type scriptResult struct {
	// hasExited is set if the script has run to its end. number is then its exit status, and otherwise the reason why not.
	hasExited bool
	number    byte
}

// resultAt returns the result that an address encodes, or false for an ordinary address.
func resultAt(address netip.Addr) (scriptResult, bool) {
	if !address.Is4() || !address.IsLoopback() {
		return scriptResult{}, false
	}
	octets := address.As4()
	network, kind, number := octets[1], octets[2], octets[3]
	return scriptResult{hasExited: kind == exited, number: number}, network == resultNetwork && (kind == exited || kind == noStatus)
}

// err returns nil if the script has succeeded, and otherwise a [*FailedError].
func (r scriptResult) err() error {
	switch {
	case r.hasExited && r.number == 0:
		return nil
	case r.hasExited:
		return &FailedError{Cause: fmt.Sprintf("its setup script exited with status %d", r.number)}
	case r.number == reasonInterrupted:
		return errInterrupted
	case r.number == reasonMissing:
		return errMissing
	}
	return &FailedError{Cause: "its setup script could not be unpacked", Hint: "The container needs base64 and gzip, and free space on its root volume."}
}

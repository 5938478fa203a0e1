package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var ticketScript = checkout.Root + "/scripts/proxmox-ticket.sh"

const oddPassword = ` horse&b=+%41 "\n' $ü `

// getTicket runs proxmox-ticket.sh, and checks that no program gets a secret in its arguments or its environment.
func getTicket(t *testing.T, lab *pvelab.Lab, input string, env ...string) scriptRun {
	t.Helper()

	dir := t.TempDir()
	spies := ": >seen\n"
	for _, name := range []string{"curl", "jq", "tr"} {
		if _, err := exec.LookPath(name); err != nil {
			t.Skip(name + " is not installed")
		}
		spies += name + `() { { echo "$@"; env; } >>seen; command ` + name + ` "$@"; }` + "\n"
	}
	write(t, dir, "script.sh", append([]byte(spies), content(t, ticketScript)...))
	write(t, dir, "ca.pem", lab.CAPEM())
	command := child.Command(t, "sh", "script.sh")
	command.Dir, command.Stdin = dir, strings.NewReader(input)
	command.Env = append([]string{"PATH=" + os.Getenv("PATH"), "PROXMOX_ENDPOINT=" + lab.URL(), "PROXMOX_CA_FILE=ca.pem"}, env...)
	output, _ := command.CombinedOutput() // The status tells.
	seen, err := os.ReadFile(filepath.Join(dir, "seen"))
	acctest.Must(t, err)
	for _, secret := range []string{"horse", "totp:", "totp%", "PVE:", "PVE%"} {
		if strings.Contains(string(seen), secret) {
			t.Errorf("a program has got %q:\n%s", secret, seen)
		}
	}
	return scriptRun{command.ProcessState.ExitCode(), strings.TrimSpace(string(output))}
}

func TestTicketScript(t *testing.T) {
	t.Parallel()

	lab := labtest.Start(t, pvelab.Options{Speed: 1000, RootPassword: oddPassword})
	lab.SetPassword("terraform@pve", "horse")
	lab.Faults().SecondFactor("root@pam", true)
	_, code := lab.TOTP("root@pam")
	const other, noFile = "PROXMOX_USERNAME=terraform@pve", "PROXMOX_CA_FILE="
	for _, test := range []struct {
		input          string
		env            []string
		status, logins int
		says           string
	}{
		{"wrong\n" + code, nil, 1, 1, "rejected the password"},
		{oddPassword + "\n", nil, 1, 1, "TOTP code is missing"},
		{oddPassword + "\n" + code[:3] + " " + code[3:], nil, 0, 2, "PVE:root@pam:"},
		{oddPassword + "\n" + code, nil, 1, 2, "A code works only once"},
		{"horse", []string{other, "PROXMOX_ENDPOINT=" + lab.URL() + "/api2/json/"}, 0, 1, "PVE:terraform@pve:"},
		{"horse", []string{other, noFile, "PROXMOX_CA_PEM=" + string(lab.CAPEM())}, 0, 1, "PVE:terraform@pve:"},
		{"horse", []string{other, noFile, "PROXMOX_INSECURE=true"}, 0, 1, "PVE:terraform@pve:"},
		{"horse\r\n", []string{other, "PROXMOX_TLS_FINGERPRINT=AB:CD"}, 0, 1, "PVE:terraform@pve:"},
		{"\r\n", nil, 1, 0, "Password is missing"},
		{"horse", []string{other, noFile, "PROXMOX_TLS_FINGERPRINT=AB:CD"}, 1, 0, "cannot use PROXMOX_TLS_FINGERPRINT"},
		{"horse", []string{other, noFile}, 1, 0, "Cannot connect"},
		{"horse", []string{"PROXMOX_ENDPOINT=" + lab.URL() + "/other"}, 1, 0, "no ticket"},
		{"horse", []string{"PROXMOX_ENDPOINT="}, 1, 0, "Set PROXMOX_ENDPOINT"},
	} {
		before := lab.Counters().Snapshot()
		getTicket(t, lab, test.input, test.env...).want(t, test.status, test.says)
		if got := lab.Counters().Snapshot().Sub(before).Requests["POST /access/ticket"]; got != test.logins {
			t.Errorf("%s: %d logins, want %d", test.says, got, test.logins)
		}
	}
}

// TestRootWithASecondFactor follows the errors for a password and for an expired ticket.
func TestRootWithASecondFactor(t *testing.T) {
	t.Parallel()

	type object = protocol.Object
	lab := protocol.NewLab(t, provider.New("test")(), "full", object{"vmid_range": object{"first": 20000, "last": 20099}})
	lab.LoginAsRoot(t)
	lab.Faults().SecondFactor("root@pam", true)
	follow := func(cause string) {
		t.Helper()
		said := lab.Configure(t, lab.Block())
		if said.Errors().WantContains(t, cause, filepath.Base(ticketScript)); said.Contains("PVE:") {
			t.Errorf("the error has a ticket: %s", said)
		}
		_, code := lab.TOTP("root@pam")
		lab.Reconfigure(t, object{"password": getTicket(t, lab.Lab, lab.RootPassword()+"\n"+code+"\n").output})
	}
	follow("requires a second factor")
	container, step := lab.Manage(t, "proxmox_container"), protocol.Step{Config: object{
		"hostname": "web", "node": "pve1", "template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst",
		"root_volume": object{"storage": "local-zfs"}, "features": object{"keyctl": true},
	}}
	if failed := container.Run(t, step).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	lab.Clock().Skew(2 * time.Hour)
	follow("the ticket has expired")
	container.WantSettled(t, step)
}

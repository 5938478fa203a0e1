package resources_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/proxy"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// together are the kinds whose examples are applied in one configuration. They depend on nothing
// else.
var together = []string{"acl", "group", "pool", "role", "user", "user_token", "realm"}

// TestAccObjects creates, replaces, updates and destroys the objects of the examples.
func TestAccObjects(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, func(t *testing.T, target *acctest.Target) {
		workspace := target.Workspace(t)
		configuration := target.Provider() + objecttest.Examples(t, "acc-", together)
		acctest.Must(t, workspace.Write(configuration))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		acctest.EmptyPlan(t, workspace)
		acctest.MustRun(t, workspace, "taint", "proxmox_pool.web")
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		acctest.EmptyPlan(t, workspace)

		changed := strings.NewReplacer(
			`"What customers see"`, `"Others"`, `, "VM.PowerMgmt"`, "", `"Who is called at night"`, `"Others"`, `= "Ann"`, `= "Anna"`, `"Single sign-on"`, `"Others"`,
			`"Builds and deploys"`, `"Deploys"`, `"2027"`, `"2028"`, `"PVEVMUser"`, `"PVEVMAdmin"`,
		).Replace(configuration)
		acctest.Must(t, workspace.Write(changed))
		output := acctest.MustRun(t, workspace, "apply", "-auto-approve")
		if !strings.Contains(output, "3 added, 6 changed, 3 destroyed") {
			t.Errorf("want a role, a pool, a group, two users and a realm updated, and a token and two ACL entries replaced:\n%s", output)
		}
		acctest.EmptyPlan(t, workspace)
		acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	})
}

var (
	refused = regexp.MustCompile(`already exists with (\S+), `)
	command = regexp.MustCompile(`terraform import <address> '([^']+)'`)
)

// TestAccObjects_killed kills the provider at each request that creates or deletes an object. The
// next apply succeeds after the import that the error suggests.
func TestAccObjects_killed(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	// After an import, rotate_when would recreate the token and a realm would get its secret again,
	// and those requests would be killed too.
	acctest.Must(t, workspace.Write(target.Provider()+strings.Replace(objecttest.Examples(t, "acc-killed-", together[:6]), "rotate_when", "comment", 1)))

	killed := 0
	for _, does := range []string{"apply", "destroy"} {
		for {
			output, stopped, err := target.StopUnlessFailed(t, workspace, proxy.Fault{Changes: true}, (*cli.Process).KillProvider, does, "-auto-approve", "-parallelism=1", "-lock=false")
			if err != nil { // Only the apply reports a token or an ACL entry that exists.
				importAsAdvised(t, workspace, output)
				continue
			}
			if !stopped {
				break
			}
			killed++
			if does == "apply" {
				if _, output, err := workspace.Plan(t.Context(), "-lock=false"); err != nil {
					importAsAdvised(t, workspace, output)
				}
			}
			if killed > 50 {
				t.Fatalf("the run has not finished after 50 kills:\n%s", output)
			}
		}
		if does == "apply" {
			acctest.EmptyPlan(t, workspace)
		}
	}
	t.Logf("killed %d times", killed)
	if killed < 20 {
		t.Errorf("the provider was killed %d times, want at least 20", killed)
	}
}

// importAsAdvised imports what a killed run created, as the error in a command's output suggests.
func importAsAdvised(t *testing.T, workspace *cli.Workspace, output string) {
	t.Helper()
	output = acctest.Unwrap(output)
	address, id := refused.FindStringSubmatch(output), command.FindStringSubmatch(output)
	if address == nil || id == nil {
		t.Fatalf("the error does not show how to import the created object:\n%s", output)
	}
	acctest.MustRun(t, workspace, "import", "-lock=false", address[1], id[1])
}

// TestAccTicket logs in as a user that was created with a password, and uses the ticket, which must
// not be in the state.
func TestAccTicket(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	user := target.Provider() + `
resource "proxmox_user" "ann" {
  user_id             = "acc-ticket@pve"
  password_wo         = "Test12345!"
  password_wo_version = 1
}
`
	acctest.Must(t, workspace.Write(user))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, workspace.Write(user+fmt.Sprintf(`
ephemeral "proxmox_ticket" "ann" {
  username = "acc-ticket@pve"
  password = "Test12345!"
}

resource "terraform_data" "call" {
  provisioner "local-exec" {
    command     = "curl --fail --silent --cacert \"$CA\" --cookie \"PVEAuthCookie=$TICKET\" \"$ENDPOINT/api2/json/access/permissions\""
    environment = { CA = %q, ENDPOINT = %q, TICKET = urlencode(ephemeral.proxmox_ticket.ann.ticket) }
  }
}
`, target.CAFile, target.Endpoint)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	state, err := os.ReadFile(filepath.Join(workspace.Dir(), "terraform.tfstate"))
	acctest.Must(t, err)
	if strings.Contains(string(state), "PVE:acc-ticket") || strings.Contains(string(state), "Test12345!") {
		t.Error("the state has the ticket or the password")
	}
	acctest.Must(t, workspace.Write(user))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccSavedDeletionOfAGroupWithANewMember checks that the CLI passes on the users that the plan found.
func TestAccSavedDeletionOfAGroupWithANewMember(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	group := target.Own("acc-ops")
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`resource "proxmox_group" "ops" { name = "`+group+`" }`))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	for user, flag := range map[string]string{target.Own("acc-ann@pve"): "-destroy", target.Own("acc-bob@pve"): "-replace=proxmox_group.ops"} {
		acctest.MustRun(t, workspace, "plan", "-out=saved", flag)
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPost, "/access/users", byhand.Params{"userid": user, "groups": group}, nil))
		if output, err := workspace.Run(t.Context(), "apply", "saved"); err == nil || !strings.Contains(output, user) {
			t.Fatalf("%s: the apply does not fail for %s: %v\n%s", flag, user, err, output)
		}
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

package acctest

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/terraform"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// Want checks one value of a guest's configuration as PVE stores it. present is false if the key is
// missing.
type Want func(value string, present bool) error

// Equal expects exactly this value.
func Equal(want string) Want {
	return func(value string, _ bool) error {
		if value != want {
			return fmt.Errorf("is %q, not %q", value, want)
		}

		return nil
	}
}

// Contains expects a value that contains all of parts.
func Contains(parts ...string) Want {
	return func(value string, _ bool) error {
		for _, part := range parts {
			if !strings.Contains(value, part) {
				return fmt.Errorf("is %q, which does not contain %q", value, part)
			}
		}

		return nil
	}
}

// HasPrefix expects a value that starts with want.
func HasPrefix(want string) Want {
	return func(value string, _ bool) error {
		if !strings.HasPrefix(value, want) {
			return fmt.Errorf("is %q, which does not start with %q", value, want)
		}

		return nil
	}
}

// Absent expects the key to be missing.
func Absent(value string, present bool) error {
	if present {
		return fmt.Errorf("is %q, but should be absent", value)
	}

	return nil
}

// CheckConfig reads a resource's guest through the API and checks its configuration.
func (target *Target) CheckConfig(address string, wants map[string]Want) resource.TestCheckFunc {
	return func(state *terraform.State) error {
		found, ok := state.RootModule().Resources[address]
		if !ok {
			return fmt.Errorf("%s is not in the state", address)
		}
		vmid, err := strconv.Atoi(found.Primary.Attributes["vmid"])
		if err != nil {
			return err
		}
		config, err := target.Hand.Config(context.Background(), vmid)
		if err != nil {
			return err
		}
		for key, want := range wants {
			value, present := config[key]
			if err := want(value, present); err != nil {
				return fmt.Errorf("VM %d: %s %w", vmid, key, err)
			}
		}

		return nil
	}
}

// CheckGone checks that no guest with this name exists in the test's VMID range.
func (target *Target) CheckGone(name string) resource.TestCheckFunc {
	return func(*terraform.State) error {
		found, err := target.named(name)
		if err != nil {
			return err
		}
		if len(found) > 0 {
			return fmt.Errorf("%s still exists: %v", name, found)
		}

		return nil
	}
}

// Named returns the guests with this name in the test's VMID range.
func (target *Target) Named(t *testing.T, name string) []byhand.Guest {
	t.Helper()
	found, err := target.named(name)
	Must(t, err)

	return found
}

// named reads each node's live list, because the cluster's list may lag by ten seconds.
func (target *Target) named(name string) ([]byhand.Guest, error) {
	guests, err := target.Hand.LiveVMs(context.Background())
	if err != nil {
		return nil, err
	}
	var found []byhand.Guest
	for _, guest := range guests {
		if guest.Name == name && guest.VMID >= target.First && guest.VMID <= target.Last {
			found = append(found, guest)
		}
	}

	return found, nil
}

// One returns the only guest with this name.
func (target *Target) One(t *testing.T, name string) byhand.Guest {
	t.Helper()
	found := target.Named(t, name)
	if len(found) != 1 {
		t.Fatalf("there are %d guests named %s, not one: %v", len(found), name, found)
	}

	return found[0]
}

// ConfigureByHand changes the only guest with this name, bypassing the provider.
func (target *Target) ConfigureByHand(t *testing.T, name string, changes byhand.Params) {
	t.Helper()
	Must(t, target.Hand.Configure(context.Background(), target.One(t, name).VMID, changes))
}

// PowerByHand starts or stops the only guest with this name, bypassing the provider.
func (target *Target) PowerByHand(t *testing.T, name, command string) {
	t.Helper()
	Must(t, target.Hand.Power(context.Background(), target.One(t, name).VMID, command))
}

// Must fails the test on an error.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// NeedActions skips the test if the CLI does not support actions and `query`.
func NeedActions(t *testing.T, workspace *cli.Workspace) {
	t.Helper()
	if !workspace.HasActions(t.Context()) {
		t.Skip("this CLI does not support actions and query, which need Terraform 1.14 or later")
	}
}

// MustRun runs a CLI command and fails the test on an error.
func MustRun(t *testing.T, workspace *cli.Workspace, args ...string) string {
	t.Helper()
	output, err := workspace.Run(context.Background(), args...)
	Must(t, err)

	return output
}

// Resource reads one resource of a workspace's state.
func Resource(t *testing.T, workspace *cli.Workspace, address string) cli.Resource {
	t.Helper()
	state, err := workspace.State()
	Must(t, err)
	found, ok := state.Resource(address)
	if !ok {
		t.Fatalf("%s is not in the state", address)
	}

	return found
}

// Unwrap removes the CLI's line wrapping and box drawing, so that the output can be searched for a
// sentence.
func Unwrap(output string) string {
	output = strings.NewReplacer("│", " ", "╷", " ", "╵", " ").Replace(output)

	return strings.Join(strings.Fields(output), " ")
}

// OutputContains fails the test for each of words that the CLI's output does not contain.
func OutputContains(t *testing.T, output string, words ...string) {
	t.Helper()
	for _, each := range words {
		if !strings.Contains(Unwrap(output), each) {
			t.Errorf("the output does not contain %q:\n%s", each, output)
		}
	}
}

// EmptyPlan fails the test if the plan is not empty.
func EmptyPlan(t *testing.T, workspace *cli.Workspace) {
	t.Helper()
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
}

// RecordsOnly checks the first plan after an import: it updates exactly these attributes of a guest, which Proxmox VE
// does not report, without a warning about that guest. It applies the plan, and expects the next one to be empty.
func RecordsOnly(t *testing.T, workspace *cli.Workspace, address string, attributes ...string) {
	t.Helper()
	output := WithoutWriteOnly(MustRun(t, workspace, "plan", "-out=record.plan"))
	var changed []string
	for _, match := range changedAttribute.FindAllStringSubmatch(output, -1) {
		if match[1] != "applied" {
			changed = append(changed, match[1])
		}
	}
	if !slices.Equal(changed, attributes) || !strings.Contains(output, "0 to add, 1 to change, 0 to destroy") || strings.Contains(output, "with "+address) {
		t.Errorf("the plan changes %v, want a quiet update of %v:\n%s", changed, attributes, output)
	}
	MustRun(t, workspace, "apply", "record.plan")
	EmptyPlan(t, workspace)
}

// changedAttribute matches the line of a plan in which a top-level attribute changes.
var changedAttribute = regexp.MustCompile(`(?m)^ {6}[-+~] (\w+) +=`)

// Eventually polls for up to five minutes until the condition is true.
func Eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(5 * time.Minute)
	for !condition() {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting: %s", what)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

var writeOnlyLine = regexp.MustCompile(`(?m)^ +~ \w+ += \(write-only attribute\)\n`)

// WithoutWriteOnly removes from a plan the write-only attributes, which OpenTofu prints for each updated object.
func WithoutWriteOnly(plan string) string { return writeOnlyLine.ReplaceAllString(plan, "") }

// IsOpenTofu reports whether the workspace's CLI is OpenTofu.
func IsOpenTofu(t *testing.T, workspace *cli.Workspace) bool {
	t.Helper()
	return strings.HasPrefix(MustRun(t, workspace, "version"), "OpenTofu")
}

package releases

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/engine/settings"
)

// markedRelease wrote sensitive marks on write-only attributes. Terraform drops them with
// an update, which must send nothing.
const markedRelease = "7bb6825"

var (
	// onlyUpdates matches a plan that neither creates nor destroys a resource, other than a replaced terraform_data.
	onlyUpdates = regexp.MustCompile(`Plan: (0 to add, \d+ to change, 0|1 to add, \d+ to change, 1) to destroy`)
	// changedAttribute matches a plan that changes an attribute of one of the provider's resources.
	changedAttribute = regexp.MustCompile(`resource "proxmox_.*\{\n(?: {6,}.*\n|\n)*? {6,}[-+~] `)
)

// volatile matches the attributes whose values differ in each lab: ACME orders a new certificate.
var volatile = regexp.MustCompile(`^proxmox_certificate\.pve1\.fingerprint$`)

// TestAccReleasedExamples plans each release's states with their unchanged configurations. They
// must validate, lose no value when read and refreshed, and plan empty, and their first apply must change no guest. The
// lab of the last release's states is first upgraded from 9.2 to 9.3.
func TestAccReleasedExamples(t *testing.T) {
	t.Parallel()

	eachRelease(t, func(t *testing.T, release string) {
		for _, e := range load[[]example](t, release, examplesFile) {
			if e.Name == haltedFleet { // Its apply is unfinished.
				continue
			}
			t.Run(e.Name, func(t *testing.T) {
				t.Parallel()
				if testing.Short() && release != latest && !strings.HasPrefix(e.Name, "configurations/") {
					t.Skip("a short run plans only testdata/configurations of an older release")
				}

				e.Version = cmp.Or(e.Version, "9.2") // It was recorded there, whatever PVE_TEST_VERSION says.
				target, workspace := e.open(t)
				if release == latest && e.Version == "9.2" {
					acctest.Must(t, target.Lab.Faults().UpgradeTo93())
				}
				problem := planUpgraded(t, workspace)
				switch exception := exceptions[release+" "+e.Name]; {
				case exception != "" && !strings.Contains(acctest.Unwrap(problem), exception):
					t.Errorf("the example is an exception, want %q in its output:\n%s", exception, problem)
				case release == markedRelease && onlyUpdates.MatchString(problem) && !changedAttribute.MatchString(problem):
					acctest.MustRun(t, workspace, "apply", "tfplan")
					acctest.EmptyPlan(t, workspace)
					wantOnlyReads(t, target)
				case exception == "" && problem != "":
					t.Error(problem)
				case exception != "":
					acctest.MustRun(t, workspace, "apply", "tfplan")
					acctest.EmptyPlan(t, workspace)
				case guestState.Match(e.State):
					acctest.MustRun(t, workspace, "apply", "tfplan")
				}
				if !strings.Contains(problem, " to change, ") {
					wantOnlyReads(t, target)
				}
			})
		}
	})
}

// planUpgraded plans with the provider of this tree, and returns the output if the plan
// fails or is not empty.
func planUpgraded(t *testing.T, workspace *cli.Workspace) string {
	t.Helper()

	state := readFile(t, filepath.Join(workspace.Dir(), "terraform.tfstate"))
	changes, output, err := workspace.Plan(t.Context(), "-out=tfplan")
	if err != nil {
		return err.Error()
	}
	checkValuesKept(t, workspace, state)
	if changes {
		return "the plan is not empty:\n" + output
	}
	return ""
}

// checkValuesKept fails the test for each value of a state that the last plan lost or changed.
func checkValuesKept(t *testing.T, workspace *cli.Workspace, state []byte) {
	t.Helper()

	// A plan file contains the state both as the provider read it and as it refreshed it.
	plan, err := zip.OpenReader(filepath.Join(workspace.Dir(), "tfplan"))
	acctest.Must(t, err)
	defer plan.Close()
	read, err := fs.ReadFile(plan, "tfstate-prev")
	acctest.Must(t, err)
	refreshed, err := fs.ReadFile(plan, "tfstate")
	acctest.Must(t, err)

	state = bytes.ReplaceAll(state, []byte("bookkeeping, safe to ignore: "), []byte(settings.AppliedLabel))
	recorded, afterRead, afterRefresh := valuesOf(t, state), valuesOf(t, read), valuesOf(t, refreshed)
	for _, path := range slices.Sorted(maps.Keys(recorded)) {
		switch {
		case removed.MatchString(path):
		case afterRead[path] != recorded[path]:
			t.Errorf("reading the state changes %s from %s to %q", path, recorded[path], afterRead[path])
		case recorded[path] == `"9.2.11"` && afterRefresh[path] == `"9.3.1"`: // The lab was upgraded.
		case afterRefresh[path] != recorded[path] && !volatile.MatchString(path) && !migrated.MatchString(path):
			t.Errorf("a refresh changes %s from %s to %q", path, recorded[path], afterRefresh[path])
		}
	}
}

// valuesOf returns the non-null values of a state's managed resources, by path.
func valuesOf(t *testing.T, state []byte) map[string]string {
	t.Helper()

	var file struct {
		Resources []struct {
			Mode, Type, Name string
			Instances        []struct {
				Key        json.RawMessage `json:"index_key"`
				Attributes json.RawMessage
			}
		}
	}
	acctest.Must(t, json.Unmarshal(state, &file))
	values := map[string]string{}
	for _, resource := range file.Resources {
		for _, instance := range resource.Instances {
			if resource.Mode == "managed" {
				flatten(values, resource.Type+"."+resource.Name+string(instance.Key), instance.Attributes)
			}
		}
	}
	return values
}

func flatten(into map[string]string, path string, value json.RawMessage) {
	var members map[string]json.RawMessage
	var elements []json.RawMessage
	switch {
	case json.Unmarshal(value, &members) == nil:
		for name, member := range members {
			flatten(into, path+"."+name, member)
		}
	case json.Unmarshal(value, &elements) == nil:
		for i, element := range elements {
			flatten(into, fmt.Sprintf("%s.%d", path, i), element)
		}
	default:
		into[path] = string(value)
	}
}

package manual_test

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

const (
	downtime = "downtime"
	dataLoss = "data loss"
	neither  = "neither"
)

// promised has the summaries that users' pipelines match. Add to it, but never change or remove one.
var promised = map[string]string{
	"… is restarted by this apply":                          downtime,
	"… may be restarted":                                    downtime,
	"… is shut down by this apply":                          downtime,
	"… may be shut down":                                    downtime,
	"… is paused by this apply":                             downtime,
	"… may be paused":                                       downtime,
	"… is migrated with downtime by this apply":             downtime,
	"… may be migrated with downtime":                       downtime,
	"… is disconnected from a network by this apply":        downtime,
	"… may be disconnected from a network":                  downtime,
	"HA may migrate guests when this plan is applied":       downtime,
	"Copying a disk interrupts the running VM that owns it": downtime,

	"… has a disk unplugged by this apply":                     downtime,
	"… may have a disk unplugged":                              downtime,
	"The apply removes a management address of node …":         downtime,
	"Guests lose their network …":                              downtime,
	"Guests lose access to their volumes on a changed storage": downtime,
	"A backup job interrupts its guests at each run: …":        downtime,
	"A backup job may interrupt its guests at each run: …":     downtime,

	"… is reinstalled by this apply":                       dataLoss,
	"… may be reinstalled":                                 dataLoss,
	"… is restored from a backup by this apply":            dataLoss,
	"… may be restored from a backup":                      dataLoss,
	"The update deletes volumes with their data: …":        dataLoss,
	"The update may delete volumes with their data: …":     dataLoss,
	"The update erases the encryption key of storage …":    dataLoss,
	"The update may erase the encryption key of storage …": dataLoss,
	"The backup prunes older backups":                      dataLoss,
	"Cannot tell which older backups the action prunes":    dataLoss,
	"A shorter retention prunes backups: …":                dataLoss,
	"A shorter retention may prune backups: …":             dataLoss,
	"A backup job prunes the backups of another job":       dataLoss,

	"A VM is migrated live by this apply":                                     neither,
	"A VM may be migrated live":                                               neither,
	"Changes are pending until the … is rebooted":                             neither,
	"Changes may be pending until the … is rebooted":                          neither,
	"An inherited device will be removed: …":                                  neither,
	"The next boot runs the user data again, and creates new SSH host keys":   neither,
	"The next boot may run the user data again, and create new SSH host keys": neither,
}

func TestTheManualPromisesTheSummaries(t *testing.T) {
	t.Parallel()

	_, section, _ := strings.Cut(string(checkout.Read(t, ciGuide)), "## What the plan announces")
	listed := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `(.*?)` \\| .* \\| (.*) \\|$").FindAllStringSubmatch(section, -1) {
		for summary := range strings.SplitSeq(row[1], "`<br>`") {
			listed[summary] = row[2]
		}
	}
	if !maps.Equal(listed, promised) {
		t.Errorf("the manual lists\n%q\nwant\n%q", listed, promised)
	}
}

func TestTheProviderPrintsThePromisedSummaries(t *testing.T) {
	t.Parallel()

	missing := maps.Clone(promised)
	for of := range consequences.Count {
		var said diag.Diagnostics
		for _, holds := range []predict.Fact{predict.Yes, predict.Maybe} {
			consequences.Statement{Of: of, Holds: holds}.Warn(&said, guestconfig.KindContainer, "the guest")
		}
		for _, each := range said {
			summary := strings.NewReplacer("The guest", "…", "the guest", "…", "container", "…").Replace(each.Summary())
			if promised[summary] == "" {
				t.Errorf("%q is not promised: restore its wording, or add a new summary to the manual and to check-plan.sh", summary)
			}
			delete(missing, summary)
		}
	}
	// The other summaries are literals beside their checks.
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.go$`)) {
		if strings.HasPrefix(file, "internal/") && !strings.HasSuffix(file, "_test.go") {
			source := string(checkout.Read(t, file))
			maps.DeleteFunc(missing, func(summary, _ string) bool {
				start, _, _ := strings.Cut(summary+`"`, "…")
				return start != "" && strings.Contains(source, `"`+start)
			})
		}
	}
	if len(missing) > 0 {
		t.Errorf("no code prints %q", slices.Sorted(maps.Keys(missing)))
	}
}

func TestCheckPlanCountsTheSummariesAsPromised(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for summary, counts := range promised {
		// The name has the words of other summaries.
		summary = strings.Replace(summary, "…", `VM 100 "a\" may be reinstalled is restarted by this apply"`, 1)
		warning, err := json.Marshal(map[string]map[string]string{"diagnostic": {"severity": "warning", "summary": summary, "address": "proxmox_vm.a"}})
		acctest.Must(t, err)
		want := []string{"NOT ALLOWED: " + counts + ": proxmox_vm.a: " + summary}
		if counts == neither {
			want = nil
		}
		if got := checkMessages(t, planFinished+string(warning), "exit 0"); !slices.Equal(got.findings(), want) {
			t.Errorf("got %q, want %q", got.output, want)
		}
	}
}

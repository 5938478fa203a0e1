package vm_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

const customizeStatusCall = "GET .*/9100/status/current"

func TestCustomizeFailsAtOnceIfTheVMIsStopped(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		d.lab.Faults().SkipCloudInit(9100, true)
		d.beforeCall(t, customizeStatusCall, func() { d.operate(t, "POST /nodes/pve1/qemu/9100/status/stop") })
		d.wantFailure(t, customized(installAgent).With(t, "customize.timeout", protocol.ShortTimeout), "powered off before cloud-init had finished")
		d.has(t, map[string]string{"template": ""})
		d.wantSeeds(t, 0)
	})
}

func TestCustomizeNamesMissingDriveStatistics(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		d.onCalls(t, customizeStatusCall, func() *http.Response { return disturbedResponse(http.StatusOK, `{"data":{"status":"running"}}`) })
		d.wantFailure(t, customized(installAgent).With(t, "customize.timeout", protocol.ShortTimeout), "never reported the statistics of the drive ide2")
	})
}

func TestCustomizedVMThatKeepsRunningBecomesNoTemplate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		d.beforeCall(t, "/9100/config .*done", func() {
			d.onCalls(t, customizeStatusCall, func() *http.Response { return disturbedResponse(http.StatusOK, `{"data":{"status":"running"}}`) })
		})
		d.wantFailure(t, customized(installAgent), "waiting for the guest to power off")
		d.has(t, map[string]string{"template": ""})
	})
}

func TestCustomizeOutlastsAFailedPoll(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		d.lab.InjectFault(t, pvelab.Fault{Path: ".*/9100/status/current", Status: http.StatusInternalServerError, Text: "injected"})
		mustRun(t, d.Resource, customized(installAgent))
		d.wantOnlyTemplate(t, customized(installAgent))
	})
}

func TestResumedCustomizationCountsNoFailedStart(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		template := customized(installAgent)
		labtest.InjectTask(t, d.lab.Lab, pvelab.TaskFault{Type: "qmstart", Exit: "out of memory"})
		d.wantFailure(t, template, "out of memory")
		d.Tainted = false
		d.reject(t, "POST .*/9100/template")
		d.wantFailure(t, template, "injected")
		mustRun(t, d.Resource, template)
		d.wantOnlyTemplate(t, template)
	})
}

func TestKilledCustomizationIsResumedWithLongerTimeouts(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		d.killWhileRunning(t, customized(installAgent))
		d.Resource = d.lab.Manage(t, "proxmox_template")
		boots := d.boots()
		patient := customized(installAgent).With(t, "timeouts.create", "2h").With(t, "customize.timeout", "1h")
		mustRun(t, d.Resource, patient)
		d.wantOnlyTemplate(t, patient)
		if d.boots() != boots {
			t.Error("the build was started again")
		}
	})
}

func TestCustomizationThatChangedAfterThePlanBecomesNoTemplate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, change := range map[string]func(*records.Customization){
		"failed":          func(record *records.Customization) { record.Stage = records.CustomizeFailed },
		"other user data": func(record *records.Customization) { record.Recipe = strings.Repeat("0", len(record.Recipe)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
				d.cutOffWhileRunning(t, customized(installAgent))
				d.Tainted = false
				plan, _ := d.Plan(t, customized(installAgent))
				notes := d.configOf(t)["description"]
				before := regexp.MustCompile(`customize:\S+`).FindString(notes)
				record, _ := records.ParseCustomization(before)
				change(&record)
				d.operate(t, "PUT /nodes/pve1/qemu/9100/config", "description="+strings.Replace(notes, before, record.Encode(), 1))
				plan.Apply(t).Errors().Single(t, "the next plan replaces it")
				d.settle(t, customized(installAgent))
			})
		})
	}
}

func TestSeedOfAFailedCustomizationStaysUntilItsVMIsDestroyed(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		d.reject(t, "DELETE .*/content/")
		d.wantFailure(t, customized(failingData), "exited with an error", "The seed could not be removed yet")
		d.reject(t, "DELETE .*/qemu/9100")
		d.wantFailure(t, nil, "injected")
		d.wantSeeds(t, 1)
		d.settle(t, nil)
		d.wantSeeds(t, 0)
	})
}

func TestDeletedCustomizationStaysInTheStateWhileItsSeedMayExist(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		d.cutOffWhileRunning(t, customized(installAgent))
		protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 9100))
		d.operate(t, "POST /nodes/pve1/qemu", "vmid=9100") // Another VM tells nothing about the seed.
		d.reject(t, "GET .*/storage/seeds/content")
		d.refreshAnew(t).Single(t, "look for the seed", "injected")
		d.State.Want(t, block{"provisioned": false})

		d.heal()
		d.operate(t, "DELETE /storage/seeds")
		d.refreshAnew(t).Single(t, "no longer exists")
		if d.State != nil {
			t.Error("the template stays in the state, although its seed's storage is deleted")
		}
	})
}

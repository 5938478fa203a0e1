package pvelab

import (
	"strings"
	"testing"
)

const cpuModels = "/cluster/qemu/custom-cpu-models"

func TestCPUModels(t *testing.T) {
	t.Parallel()
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"POST " + cpuModels + " cputype=fleet", `reported-model`},
		{"POST " + cpuModels + " cputype=custom-fleet reported-model=EPYC hidden=0 flags=+avx2", `null`},
		{"POST " + cpuModels + " cputype=fleet reported-model=EPYC", `custom CPU model 'fleet' already exists`},
		{"GET " + cpuModels, `[{"cputype":"custom-fleet","digest":"…","flags":"+avx2","hidden":0,"reported-model":"EPYC"}]`},
		{"GET " + cpuModels + "/fleet", `{"cputype":"custom-fleet","digest":"…","flags":"+avx2","reported-model":"EPYC"}`},
		{"GET /nodes/pve1/capabilities/qemu/cpu", `{"custom":1,"name":"custom-fleet"`},
		{"PUT " + cpuModels + "/fleet delete=reported-model", `cannot delete 'reported-model'`},
		{"PUT " + cpuModels + "/none level=30", `custom CPU model 'none' does not exist`},
		{"DELETE " + cpuModels + "/custom-fleet", `null`},
		{"DELETE " + cpuModels + "/fleet", `custom CPU model 'fleet' does not exist`},
		{"GET " + cpuModels + "/fleet", `Custom cputype 'fleet' not found`},
		{"POST /nodes/pve1/qemu vmid=100 cpu=custom-fleet", `Custom cputype 'fleet' not found`},
	})
}

func TestVMLosesADeletedCPUModel(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{})
	const config = "/nodes/pve1/qemu/100/config"
	create, remove := callCase{"POST " + cpuModels + " cputype=fleet reported-model=EPYC", `null`}, callCase{"DELETE " + cpuModels + "/fleet", `null`}
	for i, step := range []struct {
		calls    []callCase
		hasModel bool
	}{
		{[]callCase{create, {"POST /nodes/pve1/qemu vmid=100 cpu=custom-fleet", `UPID`}}, true},
		{[]callCase{remove}, false},
		{[]callCase{create}, true},
		{[]callCase{remove, {"PUT " + config + " name=renamed", `null`}, create}, false},
	} {
		checkResponses(t, l, step.calls)
		if got := callText(l, "GET "+config); strings.Contains(got, "custom-fleet") != step.hasModel {
			t.Errorf("after step %d, the VM has %s", i, got)
		}
	}
}

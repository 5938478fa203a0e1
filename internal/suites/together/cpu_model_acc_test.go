package together

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

func TestAccCPUModelIsRenamedInOneApply(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	config := func(name string) string {
		return block("cpu_model", "fleet", `name = "`+name+`"`, `reported_model = "EPYC"`, "lifecycle { create_before_destroy = true }") +
			vm(`cpu = { type = proxmox_cpu_model.fleet.cpu_type, flags = ["+aes"] }`)
	}
	e.settle(false, config("old"))
	acctest.OutputContains(t, e.settle(false, config("new")), `"custom-old" -> "custom-new"`)
	if output := acctest.MustRun(t, e.workspace, "destroy", "-auto-approve"); strings.Contains(acctest.Unwrap(output), "CPU model") {
		t.Errorf("the destroy warns of the VM that it destroys:\n%s", output)
	}
}

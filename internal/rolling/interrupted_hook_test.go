package rolling

import (
	"context"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/lifecycle/agent"
)

func TestInterruptedHookHasNotFailed(t *testing.T) {
	t.Parallel()
	for _, attribute := range []string{BeforeCommand, AfterCommand} {
		cause, detail := Explain(&HookError{Attribute: attribute, VMID: 100, Err: &agent.UnknownResultError{Err: context.Canceled}, mayRun: true})
		if cause != "its "+attribute+" was interrupted" || strings.Contains(detail, "why it fails") || !strings.Contains(detail, "next apply runs its after_command") {
			t.Errorf("the error is %q: %s", cause, detail)
		}
	}
}

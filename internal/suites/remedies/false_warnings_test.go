package remedies

import (
	"net/http"
	"strings"
	"testing"
)

// applySays applies a plan, and checks how often the apply says something.
func applySays(words string, times int, afterPlan ...action) action {
	return func(u *user) {
		saved := u.plan()
		do(afterPlan...)(u)
		u.must(u.finish(saved))
		if said := saved.Applying.String(); strings.Count(said, words) != times {
			u.t.Errorf("want %q %d times: %s", words, times, said)
		}
	}
}

func TestOnlyAPasswordThatIsWrittenIsPending(t *testing.T) {
	t.Parallel()
	const pending = "Changes are pending"
	password := set("cloud_init.password_wo", "correct horse", "cloud_init.password_wo_version", 1)
	isKept := do(planSays("is not written"), isNotTold(pending), isNotTold("SSH host keys"), applySays(pending, 0), isSettled)
	for name, actions := range map[string]action{
		"with the import":  do(password, apply, imports("20000"), set("on_boot", true), isKept),
		"after the import": do(password, apply, imports("20000"), omit("cloud_init"), applied("on_boot", true), password, isKept),
		"beside a user":    do(password, apply, imports("20000"), set("cloud_init.user", "ops"), planSays(pending), apply),
		"first password":   do(applied("cloud_init.user", "ops"), imports("20000"), password, set("on_boot", true), planSays(pending), apply),
	} {
		t.Run(name, func(t *testing.T) {
			story(t, vm, actions, set("cloud_init.password_wo_version", 2), planSays(pending))
		})
	}
}

func TestALaterApplyRebootsForAPendingPassword(t *testing.T) {
	t.Parallel()
	story(t, vm, apply, applied("cloud_init.password_wo", "correct horse"), has("reboot_required", "cipassword"),
		set("reboot", "auto-cloud-init"), planSays("is restarted by this apply"), apply, has("reboot_required", "[]"), isSettled)
}

func TestACloudInitDriveThatStaysBehindIsNamedOnce(t *testing.T) {
	t.Parallel()
	const warning = "its cloud-init drive ide2 on local-lvm"
	moved := do(applied("storage", "local-lvm"),
		inPVE(http.MethodPost, "move_disk", params{"disk": "scsi0", "storage": "local-zfs", "delete": 1}), set("storage", "local-zfs"))
	story(t, vm, moved, planSays(warning, "cloud_init.drive_storage", `reboot = "auto"`), apply, isSettled, set("on_boot", true), isNotTold(warning))
	story(t, vm, moved, set("cloud_init.drive_storage", "local-zfs"), stopped, isNotTold(warning), apply, isSettled, has(`devices["ide2"]`, "local-zfs:"))
	story(t, vm, moved, set("cloud_init.drive_storage", "local-lvm"), isNotTold(warning))
	story(t, vm, apply, set("storage", "shared-nfs"), isNotTold("cloud-init drive"))
}

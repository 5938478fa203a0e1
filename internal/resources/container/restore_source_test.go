package container_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestRestoreYieldsTheEnvironmentAndPrintsNoValue(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"environment": []any{"A=hunter1", "B=hunter2: x"}}))
	r.config = r.config.With(t, "environment", protocol.Omitted)
	run(t, r.guest, protocol.Step{Config: r.config.With(t, "reboot", "auto")})
	r.write(t)
	if said := r.guest.Run(t, r.step(t)).Diagnostics(); len(said.Errors()) > 0 || strings.Contains(said.String(), "hunter") || strings.Contains(said.String(), "lxc.*") {
		t.Errorf("got %s", said)
	}
	if got := configOf(t, lab, 20000)["env"]; got != "A=hunter1\x00B=hunter2: x" {
		t.Errorf("the container has the environment %q", got)
	}
}

func TestDroppedRawLinesAreNamedWithoutTheValuesOfVariables(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(nil))
	protocol.Must(t, lab.SetLXCLines(20000, "lxc.environment: A=hunter1", "lxc.cap.drop: mknod"))
	r.backUp(t)
	protocol.Must(t, lab.SetLXCLines(20000))
	r.write(t)
	_, said := r.guest.Plan(t, r.step(t).Config)
	said.Warnings().WantContains(t, "lxc.environment: A=", "lxc.cap.drop: mknod")
	if strings.Contains(said.String(), "hunter") {
		t.Errorf("got %s", said)
	}
}

func TestRestoreInPlaceNeedsTheStorageOfAMountPointThatOnlyTheBackupHas(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"power": "stopped"}))
	do(t, lab, "PUT", guestPath+"/config", "mp5", "local-zfs:1,mp=/more,backup=1")
	r.backUp(t)
	do(t, lab, "PUT", guestPath+"/config", "delete", "mp5")
	do(t, lab, "PUT", guestPath+"/config", "delete", "unused0")
	do(t, lab, "PUT", "/storage/local-zfs", "disable", "1")
	r.write(t)
	wantRefused(t, r.guest, r.step(t).Config, "restore_from", "local-zfs")
	do(t, lab, "PUT", "/storage/local-zfs", "disable", "0")
	r.write(t)
	run(t, r.guest, r.step(t))
	if got := configOf(t, lab, 20000)["mp5"]; !strings.HasPrefix(got, "local-zfs:") {
		t.Errorf("mp5 is %q, want it restored to local-zfs", got)
	}
}

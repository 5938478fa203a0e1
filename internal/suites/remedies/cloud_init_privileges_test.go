package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// withVMPrivilegesAnd switches to a token without Sys.Audit, which can create VMs but only read the storage local.
func withVMPrivilegesAnd(more string) action {
	return func(u *user) {
		u.lab.Restrict(u.t, map[string]string{
			"/": "VM.Allocate VM.Audit VM.Clone VM.PowerMgmt VM.Config.Options VM.Config.Disk VM.Config.Network VM.Config.HWType VM.Config.CDROM " +
				"VM.Config.CPU VM.Config.Memory VM.GuestAgent.Audit SDN.Use Datastore.Audit " + more,
			"/storage/shared-nfs": "Datastore.Audit Datastore.AllocateSpace",
			"/storage/local-zfs":  "Datastore.Audit Datastore.AllocateSpace",
		})
	}
}

func TestSnippetsNeedAPrivilegeOn93(t *testing.T) {
	t.Parallel()
	const lack, vendor = "Datastore.AllocateSpace on /storage/local,", "local:snippets/vendor.yaml"
	narrow := withVMPrivilegesAnd("VM.Config.Cloudinit")
	created := do(narrow, applied("cloud_init.custom.vendor", vendor), upgradedTo93)
	for _, s := range []subject{vm, template} {
		story(t, s, created, applied("description", "Other edits pass."), taint, isForecast(forecast.Privileges, lack),
			withVMPrivilegesAnd("VM.Config.Cloudinit Datastore.AllocateSpace"), apply, isSettled)
	}
	story(t, vm, created, noRefresh, applied("cloud_init.user", "ops"), taint, ignoresChecks(forecast.Privileges), narrow, failsInApply("/storage/local"))
	story(t, vm, set("cloud_init.custom.user", "local:snippets/user.yaml"), created,
		omit("cloud_init.custom.user"), isForecast(forecast.Privileges, lack), omit("cloud_init.custom"), apply, isSettled)
	for _, path := range []string{"template", "cloud_init.custom", "cloud_init.custom.vendor"} {
		story(t, vm, created, replace, unknown(path), isForecast(forecast.Privileges, lack),
			withVMPrivilegesAnd("VM.Config.Cloudinit Datastore.AllocateSpace"), replace, unknown(path), apply, isSettled)
	}

	inherited := inPVE(http.MethodPut, "/nodes/pve1/qemu/9000/config", params{"cicustom": "vendor=" + vendor})
	story(t, vm, upgradedTo93, inherited, narrow, apply, noRefresh, applied("cloud_init.custom.vendor", vendor), replace, apply, isSettled)
}

func TestCloudInitNeedsItsOwnPrivilegeOn93(t *testing.T) {
	t.Parallel()
	created := do(withVMPrivilegesAnd(""), applied("cloud_init.user", "ops"), upgradedTo93, taint)
	story(t, vm, created, isForecast(forecast.Privileges, "VM.Config.Cloudinit"), withVMPrivilegesAnd("VM.Config.Cloudinit"), apply, isSettled)
	story(t, vm, ignoresChecks(forecast.Privileges), created, failsInApply("VM.Config.Cloudinit"))
	story(t, vm, created, applied("cloud_init", object{"dns": object{"domain": "example.com"}}), isSettled)
}

func TestCloudInitPrivilegesOnALate92(t *testing.T) {
	t.Parallel()
	const warned = "The apply may fail for a missing privilege"
	updatedTo := func(level int) action {
		return func(u *user) { protocol.Must(u.t, u.lab.Faults().UpdateToPatchLevel(level)) }
	}
	granted := withVMPrivilegesAnd("VM.Config.Cloudinit Datastore.AllocateSpace")
	for lack, configured := range map[string]action{
		"Datastore.AllocateSpace": do(withVMPrivilegesAnd("VM.Config.Cloudinit"), set("cloud_init.custom.vendor", "local:snippets/vendor.yaml")),
		"VM.Config.Cloudinit":     do(withVMPrivilegesAnd(""), set("cloud_init.user", "ops")),
	} {
		story(t, vm, configured, updatedTo(20), isNotTold(lack), updatedTo(21), planSays(warned, lack), apply, isSettled,
			updatedTo(22), isSettled, replace, isForecast(forecast.Privileges, lack),
			updatedTo(21), granted, taint, isNotTold(warned), updatedTo(22), apply, isSettled)
		story(t, vm, ignoresChecks(forecast.Privileges), configured, updatedTo(22), failsInApply(lack))
	}
}

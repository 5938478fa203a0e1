package container_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func withPrivateScript(t *testing.T, config object, script string) object {
	t.Helper()
	return config.With(t, "setup", object{"script_wo": script})
}

func TestWriteOnlySetupNeedsRootsKeys(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1", "storage": "local-lvm"})
	original(t, lab, 9100, nil)
	config := withPrivateScript(t, placed(nil), installs)
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"a clone":            {config: withPrivateScript(t, cloned(nil), installs), verb: protocol.Refused, says: "Use setup.script,", omits: "nginx"},
		"unmanaged":          {config: config.With(t, "os_type", "unmanaged"), verb: protocol.Refused, says: "or remove os_type"},
		"a new home":         {config: config.With(t, "mount_points.mp0", data(object{"path": "/root"})), verb: protocol.Create},
		"a bind mount there": {config: config.With(t, "mount_points.mp0", object{"volume": "/srv", "path": "/root/.ssh/"}), verb: protocol.Refused, says: "change the path of mp0"},
	})

	clone := lab.Manage(t, "proxmox_container")
	runQuietly(t, clone, withScript(t, cloned(nil), installs))
	// A clone that exists runs no script, so it may have a write-only one.
	run(t, clone, protocol.Step{Config: withPrivateScript(t, cloned(nil), installs)})
	wantScripts(t, lab, installs)
}

func TestReinstallRejectsAWriteOnlySetupUnderAKeptHome(t *testing.T) {
	t.Parallel()
	config := withPrivateScript(t, keeping(nil), installs).With(t, "mount_points.mp0.path", "/root")
	lab, guest := labWithContainer(t, config)
	wantPlans(t, lab, guest, planCases{
		"a reinstall":  {config: config.With(t, "reinstall.trigger", "2"), verb: protocol.Refused, says: "change the path of mp0"},
		"another edit": {config: config.With(t, "description", "new"), verb: protocol.Update},
	})
	run(t, guest, protocol.Step{Config: config.With(t, "reinstall.trigger", "2").With(t, "mount_points.mp0.path", "/root/data")})
	wantScripts(t, lab, installs, installs)
}

func TestWriteOnlySetupThatIsMissingGetsANewRootVolume(t *testing.T) {
	t.Parallel()
	config := withScript(t, keeping(nil), installs)
	lab, guest := labWithContainer(t, config)
	config = config.With(t, "reinstall.trigger", "2")
	accept := rejectCalls(t, lab, http.MethodPost, guestPath+"/status/start")
	guest.Apply(t, config).Errors().Single(t, "not now")
	accept()

	config = withPrivateScript(t, config, "echo private\n")
	said := guest.Run(t, protocol.Step{Config: config})
	said.Planning.WantContains(t, notRunAgain)
	said.Applying.Errors().Single(t, "was not on its root volume", "use script instead")
	run(t, guest, protocol.Step{Config: config})
	wantScripts(t, lab, installs, "echo private\n")
}

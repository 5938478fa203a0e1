package remedies

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

func taskLogs(task string, lines ...string) action {
	return func(u *user) { labtest.InjectTask(u.t, u.lab.Lab, pvelab.TaskFault{Type: task, Log: lines}) }
}

func taskWarns(task, line string) action {
	return func(u *user) {
		labtest.InjectTask(u.t, u.lab.Lab, pvelab.TaskFault{Type: task, Warnings: []string{line}})
	}
}

// appliesWithWarning checks that the apply succeeds with one warning about a task, which has the words.
func appliesWithWarning(words ...string) action {
	return func(u *user) {
		saved := u.plan()
		u.must(u.finish(saved))
		saved.Applying.WantContains(u.t, words...)
		if count := strings.Count(saved.Applying.String(), "has succeeded, but logged"); count != 1 {
			u.t.Errorf("want one warning about a task, got: %s", saved.Applying)
		}
		isSettled(u)
	}
}

func TestAFileSystemThatHasNotGrownIsReported(t *testing.T) {
	t.Parallel()
	const failure = "Failed to update the container's filesystem: command 'e2fsck -f -y /dev/pve/vm-20000-disk-0' failed: exit code 1"
	repairs := taskLogs("resize", "Inode 13 ref count is 2, should be 1.  Fix? yes", failure)
	reported := appliesWithWarning("its file system has not", "Increase size_gib", failure)
	root := set("root_volume", object{"storage": "local-lvm", "size_gib": 2})
	story(t, container, root, apply, set("root_volume.size_gib", 3), repairs, reported, set("root_volume.size_gib", 3.5), appliesQuietly)
	story(t, container, clonedContainer, root, repairs, reported)
}

func TestAFailureThatATaskOnlyLogsIsReported(t *testing.T) {
	t.Parallel()
	hooked := do(asRoot, set("hook_script", "local:snippets/hook.pl"))
	hookFails := func(task, phase string) action {
		return taskLogs(task, "hookscript error for 20000 on "+phase+": command '/var/lib/vz/snippets/hook.pl 20000 "+phase+"' failed: exit code 1")
	}
	snapshot := subject{"proxmox_snapshot", vm.path, object{"vmid": 20000, "name": "before"}}
	withSnapshots := beside(vm, set("storage", "local-zfs"))
	for name, test := range map[string]struct {
		subject   subject
		situation action
		says      string
	}{
		"DHCP":       {container, taskWarns("vzstart", "DHCP failed - command 'lxc-attach' failed: exit code 2"), "no address from DHCP"},
		"id_map":     {container, taskWarns("vzstart", "'mp0' - ignoring 'idmap' option unsupported by privileged container"), "Remove id_map"},
		"systemd":    {container, taskWarns("vzstart", "old systemd (< v232) detected"), "systemd is too old"},
		"I/O thread": {vm, taskWarns("qmstart", "iothread is only valid with virtio disk or virtio-scsi-single controller, ignoring"), "scsi_controller"},
		"post-start": {vm, do(hooked, hookFails("qmstart", "post-start")), "hook script has failed"},
		"pre-stop":   {container, do(hooked, apply, later, stopped, hookFails("vzshutdown", "pre-stop")), "hook script has failed"},
		"reboot": {
			container, do(hooked, apply, later, set("reboot", "auto", "hostname", "other"), hookFails("vzstart", "post-start")), "hook script has failed",
		},
		"freeze":    {snapshot, do(withSnapshots, taskLogs("qmsnapshot", "unable to freeze guest fs - Operation not permitted")), "were not frozen"},
		"thaw":      {snapshot, do(withSnapshots, taskLogs("qmsnapshot", "guest-fsfreeze-thaw problems - got timeout")), "may still be frozen"},
		"container": {snapshot, do(beside(container), taskLogs("vzsnapshot", "fsthaw '/proc/7/root//' failed - Invalid argument")), "may still be frozen"},
	} {
		t.Run(name, func(t *testing.T) { story(t, test.subject, test.situation, appliesWithWarning(test.says)) })
	}
}

func TestOtherLinesOfATaskAreNotReported(t *testing.T) {
	t.Parallel()
	story(t, vm, taskWarns("qmstart", "EFI disk without 'ms-cert=2023k' option"), appliesQuietly)
}

func TestAnActionReportsWhatItsTaskOnlyLogs(t *testing.T) {
	t.Parallel()
	for line, says := range map[string]string{
		"ERROR: VM 20000 qmp command 'guest-fsfreeze-thaw' failed - got timeout": "may still be frozen",
		"WARN: unable to add notes - permission denied":                          "The backup has no notes",
		"snapshot 'vzdump' was not (fully) removed - dataset is busy":            "left its temporary snapshot",
	} {
		story(t, vm, apply, later, taskLogs("vzdump", line), func(u *user) {
			_, said := u.lab.InvokeAction(u.t, "proxmox_backup", object{"vmid": 20000, "storage": "local"})
			u.must(said)
			said.WantContains(u.t, says, line)
		})
	}
}

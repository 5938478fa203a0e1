package releases

import (
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

var scenarios = map[string]scenario{
	"cluster CA":             {file: "cluster.tf", holds: "cluster_ca=", keepsCA: true, begin: create, finish: moveByName},
	"spent cluster name":     {file: "cluster.tf", holds: ` spent"`, keepsCA: true, begin: spendName, finish: moveByFingerprint},
	"renewed CA":             {file: "cluster.tf", holds: "cluster_ca_key=", keepsCA: true, begin: recordCAKey, finish: renewCA},
	"stopped successor":      {file: "replacement.tf", holds: `kept_for=[{"vmid":20001`, begin: stopSuccessor, finish: startSuccessor},
	"unready new key":        {file: "rotation.tf", holds: `kept_for=[{"vmid":20001`, onlyIn: "157bd295", begin: rotateToUnready, finish: repairNewKey},
	"reverted new key":       {file: "rotation.tf", holds: `kept_for=[{"vmid":20001`, onlyIn: "157bd295", begin: rotateToUnready, finish: revertNewKey},
	"stalled rotation":       {file: "rotation.tf", holds: `{"vmid":0,`, onlyIn: "157bd295", begin: stallRotation, finish: finishRotation},
	"recovered VM":           {file: "recovery.tf", holds: "earlier_uids.0=", begin: recoverVM, finish: restoreByHand},
	"inherited hotplug":      {file: "hotplug.tf", holds: "hotplug_inputs=", begin: create, finish: addMemory},
	"line without a record":  {file: "revert.tf", holds: "reverted.cpu.cores=", onlyIn: "92a7cd11", begin: revertCores, finish: revertWithoutRecord},
	"line with a record":     {file: "revert.tf", holds: `inherited={"start":"copy"`, begin: create, finish: revertWithRecord},
	"unconfigured guest":     {file: "revert.tf", holds: "2:sent:", begin: failFirstWrite, finish: finishWithoutCores},
	"finished reinstall":     {file: "reinstall.tf", holds: "reinstall.trigger=", begin: failReinstall, finish: endReinstall("2", oldDisk, otherDisk)},
	"reverted reinstall":     {file: "reinstall.tf", holds: "reinstall.trigger=", begin: failReinstall, finish: endReinstall("1", otherDisk, oldDisk)},
	"unproven old disk":      {file: "reinstall.tf", holds: "reinstall.trigger=", begin: failUnproven, finish: endReinstall("1", otherDisk, oldDisk)},
	"volume in a snapshot":   {file: "mount-point.tf", holds: "snapshotted=", begin: snapshotMountPoint, finish: removeMountPoint},
	"imported option":        {file: "backup-job.tf", holds: "unmanaged=", begin: importJob, finish: manageRecipient},
	"expression set by hand": {file: "matcher.tf", holds: "displaced=", version: "9.3", begin: setExpression, finish: replaceExpression},
	"option of others":       {file: "options.tf", holds: "foreign_values=", begin: takeOverOption, finish: contestOption},
	"seed in another VM":     {file: "vm-seed.tf", holds: `"deferred":`, begin: lendSeed, finish: releaseSeed},
	"seed on offline node":   {file: "seed-iso.tf", holds: `awaited="pve2"`, begin: leaveSeed, finish: bringNodeBack},
	"rule added by hand":     {file: "firewall.tf", holds: "added=", begin: addRule, finish: keepAddedRule},
	"SDN change of operator": {file: "sdn.tf", holds: "shown_changes=", begin: stageZone, finish: refuseShownZone},

	"inherited sourced bridge": {file: "needs.tf", holds: "template=", onlyIn: beforeReplacementChecks, begin: create, finish: inheritSourcedBridge},
	"mapping of the same run":  {file: "needs.tf", holds: "template=", onlyIn: beforeReplacementChecks, begin: create, finish: createMappingLater},
	"VLANs of the same run":    {file: "needs.tf", holds: "template=", onlyIn: beforeReplacementChecks, begin: create, finish: makeVLANAwareLater},
	"uploaded hook script":     {file: "hook-script.tf", holds: "template=", onlyIn: beforeReplacementChecks, provider: asRoot, begin: create, finish: uploadHookScriptLater},
	"unlisted hook script":     {file: "hook-script.tf", holds: "template=", onlyIn: beforeReplacementChecks, provider: asRoot, begin: create, finish: useUnlistedHookScript},
	"full range":               {file: "full-range.tf", holds: "vmid=20002", onlyIn: beforeReplacementChecks, begin: create, finish: replaceFullRange},
	"ordinary cluster":         {file: "ordinary-cluster.tf", holds: "Cascadelake-Server", onlyIn: beforeReplacementChecks, begin: create, finish: replaceOnDefaultLab},

	"bare resources": {file: "bare.tf", holds: "mount_points.mp0.path=", onlyIn: "de96b4b3", begin: create, finish: editBareResources},

	"finished restart":                {file: "restart.tf", holds: "cpu.cores=2", onlyIn: "bf7e8249", begin: killRestart, finish: endRestart("4")},
	"reverted restart":                {file: "restart.tf", holds: "cpu.cores=2", onlyIn: "bf7e8249", begin: killRestart, finish: endRestart("2")},
	"detached disk":                   {file: "restart.tf", holds: "detached=", onlyIn: "bf7e8249", begin: detachDisk, finish: takeDiskBack},
	"restore in place":                {file: "restart.tf", holds: `restore_from="local:backup/`, onlyIn: "bf7e8249", begin: restoreInPlace, finish: keepRestoredDisks},
	"removed restore_from":            {file: "restart.tf", holds: "no longer configured", onlyIn: "bf7e8249", begin: removeRestoreFrom, finish: askForRestoreAgain},
	"finished restore of a VM":        {file: "restore-vm.tf", holds: "vmid=20000", onlyIn: "bf7e8249", begin: killVMRestore, finish: finishRestore},
	"undone restore of a VM":          {file: "restore-vm.tf", holds: "vmid=20000", onlyIn: "bf7e8249", begin: killVMRestore, finish: undoRestore},
	"finished restore of a container": {file: "restore-container.tf", holds: "vmid=20000", onlyIn: "bf7e8249", begin: failContainerRestore, finish: finishRestore},
	"undone restore of a container":   {file: "restore-container.tf", holds: "vmid=20000", onlyIn: "bf7e8249", begin: failContainerRestore, finish: undoRestore},
	"moved volume":                    {file: "volume.tf", holds: `volume_id="local-zfs:`, onlyIn: "bf7e8249", begin: moveVolume, finish: moveVolumeBack},

	"node network": {file: "node-network.tf", holds: "interfaces.vmbr5.30.vlan.id=30", begin: createNetwork, finish: editNetwork},
	"CephFS":       {file: "ceph-fs.tf", holds: "metadata_pool_id=", begin: create, finish: destroyCephFS},

	"finished setup":            {file: "setup.tf", holds: "provisioned=true", begin: finishSetup, finish: keepFinishedSetup},
	"due setup":                 {file: "setup.tf", holds: `setup="due"`, begin: failBeforeScript, finish: runDueScript},
	"running setup":             {file: "setup.tf", holds: `setup="begun"`, begin: interruptCreation, finish: finishCreation},
	"setup of killed creation":  {file: "setup.tf", holds: "terraform_data.earlier.id=", begin: killCreation, finish: importCreation},
	"setup of killed reinstall": {file: "setup.tf", holds: `reinstall.trigger="1"`, begin: killReinstall, finish: finishReinstall},
	"unseen success of setup":   {file: "setup.tf", holds: `setup="begun"`, begin: interruptCreation, finish: collectSuccess},
	"unseen failure of setup":   {file: "setup.tf", holds: `setup="begun"`, begin: interruptFailingScript, finish: collectFailure},
	"failed setup":              {file: "setup.tf", holds: `setup="failed"`, begin: failScript, finish: replaceFailed(failingScript)},
	"timed-out setup":           {file: "setup.tf", holds: `setup="failed"`, begin: timeOutScript, finish: replaceFailed(firstScript)},
	"failed setup of reinstall": {file: "setup.tf", holds: `setup="failed with data"`, begin: failScriptOfReinstall, finish: reinstallFailed},
}

const (
	oldVM, newVM = 20000, 20001
	running      = "pve1 running"

	otherCluster     = "The state belongs to another cluster"
	unreadySuccessor = "its successor is not ready"
)

func create(t *testing.T, s *stage) { s.apply(t) }

func moveByName(t *testing.T, s *stage) {
	s.applyFails(t, otherCluster)
	spendName(t, s)
}

func spendName(t *testing.T, s *stage) {
	s.set(t, "previous", "lab")
	s.apply(t)
}

// moveByFingerprint checks that a name which was left in previous_cluster admits no further cluster.
func moveByFingerprint(t *testing.T, s *stage) {
	output := s.applyFails(t, otherCluster)
	advice := regexp.MustCompile(`set previous_cluster = "([0-9A-F:]+)"`).FindStringSubmatch(output)
	if advice == nil {
		t.Fatalf("the error names no fingerprint:\n%s", output)
	}
	s.set(t, "previous", advice[1])
	acctest.OutputContains(t, s.apply(t), "0 added, 0 changed, 0 destroyed")
}

// recordCAKey checks that the release records the key as [caOf] computes it.
func recordCAKey(t *testing.T, s *stage) {
	s.apply(t)
	_, key := caOf(t, s.Target)
	acctest.OutputContains(t, recordsOf(t, s.state(t)), `cluster_ca_key="`+key+`"`)
}

// renewCA checks that the key alone identifies the cluster: the state keeps the certificate of another lab.
func renewCA(t *testing.T, s *stage) {
	s.applyFails(t, otherCluster)
	_, key := caOf(t, s.Target)
	writeFile(t, s.workspace.Dir(), "terraform.tfstate", []byte(withPrivate(t, string(s.state(t)), "cluster_ca_key", key)))
	acctest.OutputContains(t, s.apply(t), "No changes")
}

// wantGuests checks the node and power state of all guests except the lab's own.
func wantGuests(t *testing.T, s *stage, want map[int]string) {
	t.Helper()

	guests := guestsOf(t, s.Target)
	maps.DeleteFunc(guests, func(vmid int, _ string) bool { return vmid < oldVM })
	if !maps.Equal(guests, want) {
		t.Fatalf("the lab has the guests %v, want %v", guests, want)
	}
}

func stopSuccessor(t *testing.T, s *stage) {
	s.allowReplacements(t)
	s.apply(t)
	s.Lab.Faults().MuteAgent(newVM, true)
	s.set(t, "vmid", "20001")
	s.applyFails(t, unreadySuccessor, "-var=timeout=20s")
	s.set(t, "power", "stopped")
	s.applyFails(t, unreadySuccessor)
}

func startSuccessor(t *testing.T, s *stage) {
	s.applyFails(t, unreadySuccessor)
	wantGuests(t, s, map[int]string{oldVM: running, newVM: "pve1 stopped"})

	s.set(t, "power", "running")
	s.apply(t)
	wantGuests(t, s, map[int]string{newVM: running})
}

func rotateToUnready(t *testing.T, s *stage) {
	s.apply(t)
	s.Lab.Faults().MuteAgent(newVM, true)
	s.set(t, "vmids", "20001")
	s.applyFails(t, unreadySuccessor, "-var=timeout=20s")
}

// repairNewKey checks that the old VM stays kept until its successor is ready, and that the rotation then ends.
func repairNewKey(t *testing.T, s *stage) {
	s.Lab.Faults().MuteAgent(newVM, true)
	for range 2 { // The second apply has the state that this tree has written.
		s.applyFails(t, unreadySuccessor, "-var=timeout=2s")
		wantGuests(t, s, map[int]string{oldVM: running, newVM: running})
	}

	s.Lab.Faults().MuteAgent(newVM, false)
	s.apply(t)
	wantGuests(t, s, map[int]string{newVM: running})
}

func revertNewKey(t *testing.T, s *stage) {
	s.Lab.Faults().MuteAgent(newVM, true)
	s.set(t, "vmids", "20000")
	acctest.OutputContains(t, s.apply(t), "0 added, 0 changed, 1 destroyed")
	wantGuests(t, s, map[int]string{oldVM: running})
}

// stallRotation lets a destroy wait in vain for creates to which the CLI gives no turn.
func stallRotation(t *testing.T, s *stage) {
	s.set(t, "vmids", "20000 20001 20002")
	s.apply(t)
	s.set(t, "vmids", "20010 20011 20012")
	acctest.MustRun(t, s.workspace, "plan", "-out=tfplan")
	s.applyFails(t, unreadySuccessor, "-parallelism=1", "tfplan")
}

func finishRotation(t *testing.T, s *stage) {
	s.apply(t)
	wantGuests(t, s, map[int]string{20010: running, 20011: running, 20012: running})
}

// onlyVolume returns the one volume whose ID has a prefix.
func onlyVolume(t *testing.T, s *stage, prefix string) pvelab.Volume {
	t.Helper()
	return wantVolumes(t, s, prefix, 1)[0]
}

func wantVolumes(t *testing.T, s *stage, prefix string, count int) []pvelab.Volume {
	t.Helper()

	volumes := slices.DeleteFunc(s.Lab.Volumes(), func(each pvelab.Volume) bool { return !strings.HasPrefix(each.ID, prefix) })
	if len(volumes) != count {
		t.Fatalf("the lab has the volumes %v, want %d", volumes, count)
	}
	return volumes
}

func recoverVM(t *testing.T, s *stage) {
	s.apply(t)
	s.byHand(t, http.MethodPost, "/nodes/pve1/vzdump", "vmid=20000&storage=local")
	s.set(t, "backup", onlyVolume(t, s, "local:backup/").ID)
	s.apply(t, "-replace=proxmox_vm.db")
}

// restoreByHand checks that the VM stays managed when it gets back the uid that it had before its recovery.
func restoreByHand(t *testing.T, s *stage) {
	s.byHand(t, http.MethodPost, "/nodes/pve1/qemu/20000/status/stop", "")
	overwrite := "vmid=20000&force=1&archive=" + url.QueryEscape(onlyVolume(t, s, "local:backup/").ID)
	if labtest.Version() == "9.3" {
		overwrite += "&allow-identity-mismatch=1"
	}
	s.byHand(t, http.MethodPost, "/nodes/pve1/qemu", overwrite)
	acctest.OutputContains(t, s.apply(t), "0 added", "0 destroyed")

	want := strings.Trim(valuesOf(t, s.example.State)["proxmox_vm.db.earlier_uids.0"], `"`)
	if uid := acctest.Resource(t, s.workspace, "proxmox_vm.db").Values["uid"]; uid != want {
		t.Errorf("the state has the uid %v, want %s", uid, want)
	}
}

// addMemory plans without a refresh, so that only the state tells whether the VM needs a restart.
func addMemory(t *testing.T, s *stage) {
	config, err := s.Hand.Config(t.Context(), oldVM)
	acctest.Must(t, err)
	s.set(t, "memory", config["memory"])
	if output := acctest.MustRun(t, s.workspace, "plan", "-refresh=false"); strings.Contains(output, "reboot_required") {
		t.Errorf("the plan does not know that the VM has this much memory already:\n%s", output)
	}

	seen := len(s.Lab.PowerChanges())
	s.set(t, "memory", "6144")
	acctest.OutputContains(t, s.apply(t, "-refresh=false"), "is restarted by this apply")
	wantTurns(t, s.Lab.PowerChanges()[seen:], []int{oldVM})
}

func takeOverOption(t *testing.T, s *stage) {
	s.byHand(t, http.MethodPut, "/cluster/options", "keyboard=fr")
	s.apply(t)
}

func contestOption(t *testing.T, s *stage) {
	acctest.OutputContains(t, acctest.MustRun(t, s.workspace, "plan", "-destroy"), "A setting that somebody else has set")

	s.byHand(t, http.MethodPut, "/cluster/options", "keyboard=fr")
	acctest.OutputContains(t, s.apply(t), "Somebody else keeps changing a setting")
	if options := read[struct{ Keyboard string }](t, s.Target, "/cluster/options"); options.Keyboard != "de" {
		t.Errorf("the keyboard is %q", options.Keyboard)
	}
}

func importJob(t *testing.T, s *stage) {
	s.byHand(t, http.MethodPost, "/cluster/backup", "id=nightly&schedule=02:00&storage=local&all=1&mailto=ann@example.com")
	acctest.OutputContains(t, s.apply(t), "1 imported")
}

// manageRecipient checks that an imported option is removed only after it has been configured.
func manageRecipient(t *testing.T, s *stage) {
	wantRecipient := func(want string) {
		t.Helper()
		s.apply(t)
		if job := read[struct{ Mailto string }](t, s.Target, "/cluster/backup/nightly"); job.Mailto != want {
			t.Fatalf("the job mails to %q, want %q", job.Mailto, want)
		}
	}
	s.set(t, "schedule", "03:00")
	wantRecipient("ann@example.com")
	s.set(t, "recipient", "ann@example.com")
	wantRecipient("ann@example.com")
	s.set(t, "recipient", "")
	wantRecipient("")
}

const (
	matcher    = "/cluster/notifications/matchers/errors"
	expression = `{"match":{"type":"severity","severities":["error"]}}`
)

func setExpression(t *testing.T, s *stage) {
	s.apply(t)
	s.byHand(t, http.MethodPut, matcher, "expression="+url.QueryEscape(expression))
	s.apply(t, "-refresh-only")
}

// replaceExpression applies without a refresh, so that only the state tells which expression the user has seen.
func replaceExpression(t *testing.T, s *stage) {
	s.set(t, "severity", "warning")
	acctest.OutputContains(t, s.apply(t, "-refresh=false"), "removes the expression", expression)
	if left := read[struct{ Expression string }](t, s.Target, matcher); left.Expression != "" {
		t.Errorf("the matcher still has the expression %s", left.Expression)
	}
}

func lendSeed(t *testing.T, s *stage) {
	s.apply(t)
	s.byHand(t, http.MethodPost, "/nodes/pve1/qemu", "vmid=101&ide2="+url.QueryEscape(onlyVolume(t, s, "seeds:").ID+",media=cdrom"))
	s.set(t, "package", "curl")
	s.apply(t)
}

func releaseSeed(t *testing.T, s *stage) {
	acctest.OutputContains(t, s.apply(t), "No changes")
	wantVolumes(t, s, "seeds:", 2)

	s.byHand(t, http.MethodDelete, "/nodes/pve1/qemu/101", "")
	s.apply(t)
	if left := onlyVolume(t, s, "seeds:"); valuesOf(t, s.example.State)["proxmox_vm.web.seed.volume_id"] != `"`+left.ID+`"` {
		t.Errorf("%s is left, which is not the VM's seed", left.ID)
	}
}

func leaveSeed(t *testing.T, s *stage) {
	s.apply(t)
	acctest.Must(t, s.Lab.Faults().NodeOffline("pve2"))
	s.set(t, "node", "pve1")
	s.apply(t)
	acctest.Must(t, s.Lab.Faults().NodeOnline("pve2"))
}

func bringNodeBack(t *testing.T, s *stage) {
	acctest.Must(t, s.Lab.Faults().NodeOffline("pve2"))
	acctest.OutputContains(t, s.apply(t), "No changes")
	wantVolumes(t, s, "seeds:", 2)

	acctest.Must(t, s.Lab.Faults().NodeOnline("pve2"))
	s.apply(t)
	if left := onlyVolume(t, s, "seeds:"); left.Node != "pve1" {
		t.Errorf("the seed on %s is left, want that on pve1", left.Node)
	}
}

const webRules = "/cluster/firewall/groups/web"

func addRule(t *testing.T, s *stage) {
	s.apply(t)
	s.byHand(t, http.MethodPost, webRules, "type=in&action=ACCEPT&proto=tcp&dport=2222&enable=1")
	s.apply(t, "-refresh-only")
}

func keepAddedRule(t *testing.T, s *stage) {
	acctest.OutputContains(t, s.apply(t), "No changes")
	if rules := read[[]struct{ DPort string }](t, s.Target, webRules); len(rules) != 2 {
		t.Errorf("the rules are for the ports %v", rules)
	}
}

const zones = "/cluster/sdn/zones"

func stageZone(t *testing.T, s *stage) {
	s.apply(t)
	s.byHand(t, http.MethodPost, zones, "zone=shown&type=simple")
	s.apply(t, "-refresh-only")
}

// refuseShownZone applies without a refresh, so that only the state tells which changes others have left pending.
func refuseShownZone(t *testing.T, s *stage) {
	s.set(t, "generation", "2")
	s.applyFails(t, "SDN zone shown: new", "-refresh=false")
	if active := read[[]struct{ Zone string }](t, s.Target, zones+"?running=1"); len(active) != 0 {
		t.Errorf("the active zones are %v", active)
	}

	s.byHand(t, http.MethodDelete, zones+"/shown", "")
	s.apply(t)
}

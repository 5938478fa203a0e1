package releases

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
)

const (
	deletedLinesFile = "deleted-lines.json.gz"

	biosHardware = "memory=1024&scsi0=shared-nfs:1&net0=virtio,bridge%3Dvmbr0,tag%3D30"
	uefiHardware = "memory=4096&scsi0=shared-nfs:1&bios=ovmf&efidisk0=shared-nfs:1&cpu=x86-64-v3&machine=q35&scsihw=virtio-scsi-single&net0=virtio,bridge%3Dvmbr1"
)

// TestRecordDeletedLines is run by `make add-release`.
func TestRecordDeletedLines(t *testing.T) {
	if *recordName == "" || slices.Contains(beforeScenarios, *recordName) {
		t.Skip("run by `make add-release`, for a release that has scenarios")
	}
	e := &example{Name: "deleted lines"}
	if (scenario{file: "deleted-lines.tf", holds: "restore_from=", begin: reinstallAndRecover}).record(t, e); !t.Failed() {
		save(t, *recordName, deletedLinesFile, e)
	}
}

func buildTemplate(t *testing.T, s *stage, vmid int, hardware string) {
	s.byHand(t, http.MethodPost, "/nodes/pve1/qemu", fmt.Sprintf("vmid=%d&%s", vmid, hardware))
	s.byHand(t, http.MethodPost, fmt.Sprintf("/nodes/pve1/qemu/%d/template", vmid), "")
}

func reinstallAndRecover(t *testing.T, s *stage) {
	backups := map[int]string{}
	backUp := func(kind string, vmid int) {
		s.byHand(t, http.MethodPost, "/nodes/pve1/vzdump", fmt.Sprint("storage=local&vmid=", vmid))
		backups[vmid] = onlyVolume(t, s, fmt.Sprintf("local:backup/vzdump-%s-%d-", kind, vmid)).ID
		encoded, err := json.Marshal(backups)
		acctest.Must(t, err)
		s.set(t, "backups", string(encoded))
	}
	buildTemplate(t, s, 9010, biosHardware)
	for vmid := 9011; vmid <= 9014; vmid++ {
		buildTemplate(t, s, vmid, uefiHardware)
	}
	for _, vmid := range []int{501, 502} {
		s.byHand(t, http.MethodPost, "/nodes/pve1/qemu", fmt.Sprintf("vmid=%d&%s,tag%%3D77", vmid, uefiHardware))
		backUp("qemu", vmid)
	}
	s.byHand(t, http.MethodPost, "/nodes/pve1/lxc", "vmid=130&unprivileged=1&rootfs=local-zfs:1&env=MODE%3Dbase&ostemplate=local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst")
	s.apply(t)
	backUp("qemu", 20007)
	backUp("qemu", 20008)
	backUp("lxc", 20020)
	for _, step := range []string{"1", "2"} {
		s.set(t, "step", step)
		s.apply(t)
	}
}

// TestAccDeletedLinesOfReleases deletes lines from guests that a release has reinstalled, recovered or copied.
func TestAccDeletedLinesOfReleases(t *testing.T) {
	t.Parallel()

	eachRelease(t, func(t *testing.T, release string) {
		if _, err := os.Stat(filepath.Join("testdata", release, deletedLinesFile)); err != nil && release != latest {
			return
		}
		s := &stage{example: new(load[example](t, release, deletedLinesFile))}
		s.Target, s.workspace = s.example.open(t)
		if !strings.Contains(string(s.example.State), "no longer configured") { // The release has not recorded that restore_from is gone.
			calls := len(s.Proxy.Calls())
			acctest.OutputContains(t, s.apply(t), "restore_from", "0 added", "0 destroyed")
			for _, call := range s.Proxy.Calls()[calls:] {
				if call.Method != http.MethodGet {
					t.Errorf("recording that has sent %s", call)
				}
			}
		}
		acctest.EmptyPlan(t, s.workspace)

		for _, gone := range []string{"qemu/9012", "qemu/9013", "qemu/9014", "storage/local/content/" + onlyVolume(t, s, "local:backup/vzdump-qemu-502-").ID} {
			s.byHand(t, http.MethodDelete, "/nodes/pve1/"+gone, "")
		}
		buildTemplate(t, s, 9013, uefiHardware)
		buildTemplate(t, s, 9014, biosHardware)
		acctest.Must(t, s.Lab.Clock().Sleep(t.Context(), time.Minute)) // The cluster's list lags.
		s.set(t, "step", "3")
		acctest.OutputContains(t, s.apply(t), "Removed settings keep their present values")
		acctest.EmptyPlan(t, s.workspace)

		wantResultsOfDeletedLines(t, s, recordsOf(t, s.example.State))
		if strings.Contains(recordsOf(t, readFile(t, filepath.Join(s.workspace.Dir(), "terraform.tfstate"))), "placeholder") {
			t.Error("the state has the value of a deleted variable")
		}
	})
}

func wantResultsOfDeletedLines(t *testing.T, s *stage, records string) {
	const firmware, untagged = "bios=ovmf scsihw=virtio-scsi-single", " net0=.*vmbr."
	const uefi = firmware + " cpu=x86-64-v3 machine=q35"
	wants := map[string]string{
		"qemu/20001": "bios= scsihw= cpu= machine=",
		"qemu/20002": uefi,
		"qemu/20003": uefi,
		"qemu/20004": uefi,
		"qemu/20005": "net0=.*vmbr0,tag=30",
		"qemu/20006": uefi,
		"qemu/20007": "memory=1024 net0=.*tag=30",
		"qemu/20008": uefi + " memory=8192",
		"qemu/20009": uefi + " net0=.*tag=77",
		"qemu/20010": uefi + " net0=.*tag=77",
		"qemu/20011": uefi + " memory=4096",
		"qemu/20012": uefi,
		"lxc/20020":  "tags= env=A=1",
		"lxc/20021":  "env=MODE=base",
	}
	if !strings.Contains(records, "earlier_uids.0=") { // A restore in place keeps the value from before the line.
		wants["qemu/20008"] = uefi + " memory=4096"
	}
	if !strings.Contains(records, "\ninherited=") { // Only a record has what the first template or the pruned backup had.
		wants["qemu/20005"], wants["qemu/20010"], wants["qemu/20012"] = untagged, firmware+" cpu="+untagged, firmware+" cpu="
	}
	for guest, want := range wants {
		config := read[map[string]json.RawMessage](t, s.Target, "/nodes/pve1/"+guest+"/config")
		for pair := range strings.FieldsSeq(want) {
			key, pattern, _ := strings.Cut(pair, "=")
			if got := strings.Trim(string(config[key]), `"`); !regexp.MustCompile("^" + pattern + "$").MatchString(got) {
				t.Errorf("%s has %s = %q, want %q", guest, key, got, pattern)
			}
		}
	}
}

package proxmox

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

func TestListedTaskWithWarningsHasSucceeded(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]bool{"OK": true, "WARNINGS: 2": true, "": false, "received interrupt": false} {
		if got := (Task{Status: status}).Succeeded(); got != want {
			t.Errorf("%q: got %t, want %t", status, got, want)
		}
	}
}

func TestReadLogEndsWithItsLastLine(t *testing.T) {
	t.Parallel()
	const unreadable = "unable to open file - No such file or directory"
	for name, test := range map[string]struct {
		pages []reply
		want  TaskLog
	}{
		"missing":                         {pages: []reply{logAnswer(1, unreadable)}},
		"the task has logged those words": {pages: []reply{logAnswer(2, "first"), logAnswer(2, unreadable)}, want: TaskLog{"first", unreadable}},
		"shorter than its total":          {pages: []reply{logAnswer(2, "first"), logAnswer(2), failure(400, "read too far")}, want: TaskLog{"first"}},
	} {
		client := newRecordedPVE(t).on(startLog, test.pages...).client(t)
		if got, err := client.Tasks.ReadLog(t.Context(), upid(t, startUPID)); err != nil || !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, test.want)
		}
	}
}

func TestTaskLogLinesAboutLeftovers(t *testing.T) {
	t.Parallel()
	const timeout = "cfs-lock 'storage-nfs' error: got lock request timeout"
	for line, want := range map[string]struct {
		isWarning, isAboutLeftover bool
		timedOut                   []string
	}{
		"Could not remove disk 'nfs:110/vm-110-disk-0.raw', check manually": {isWarning: true, isAboutLeftover: true},
		"WARN: no efidisk configured!":                                      {isWarning: true},
		"WARN: " + timeout:                                                  {isWarning: true, isAboutLeftover: true, timedOut: []string{"nfs"}},
		timeout:                                                             {isAboutLeftover: true, timedOut: []string{"nfs"}},
	} {
		log := TaskLog{line, "TASK OK"}
		if got := log.Warnings(); slices.Contains(got, line) != want.isWarning {
			t.Errorf("%s: got the warnings %q", line, got)
		}
		if got := IsAboutLeftover(line); got != want.isAboutLeftover {
			t.Errorf("%s: is about a leftover: %t", line, got)
		}
		if got := log.Volumes().TimedOut; !slices.Equal(got, want.timedOut) {
			t.Errorf("%s: got timeouts on %q, want %q", line, got, want.timedOut)
		}
	}
	if got := (TaskLog{"clone failed: " + timeout}).Volumes(); len(got.TimedOut) != 0 || !got.Troubled {
		t.Errorf("got %+v, want an error that is no failed deletion", got)
	}
}

func TestLoggedFailureCountsOncePerNodeAndLine(t *testing.T) {
	t.Parallel()
	const first, second = "vmbr8 : warning: post-up failed", "vmbr9 : warning: post-up failed"
	_, log := WithFailureLog(t.Context())
	log.add(codec.UPID{Node: "pve1", Type: "srvreload"}, TaskLog{first})
	log.add(codec.UPID{Node: "pve2", Type: "srvreload"}, TaskLog{first})
	log.add(codec.UPID{Node: "pve1", Type: "srvreload"}, TaskLog{first, second})
	var got []string
	for _, each := range log.All() {
		got = append(got, each.Task.Node)
		got = append(got, each.Lines...)
	}
	if want := []string{"pve1", first, "pve2", first, "pve1", second}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

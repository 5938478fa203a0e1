package proxmox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

const (
	loadCall    = "POST /nodes/pve1/storage/local/download-url"
	loadList    = "GET /nodes/pve1/storage/local/content"
	loadTasks   = "GET /nodes/pve1/tasks"
	uploadTasks = "GET /nodes/localhost/tasks"
	loadTask    = "UPID:pve1:00000DD0:0003076F:6B0CBE3C:download:a.iso:root@pam!lab:"
	loadStatus  = loadTasks + "/" + loadTask + "/status"
	loadLog     = loadTasks + "/" + loadTask + "/log"
	loadedFile  = `[{"volid":"local:iso/a.iso","content":"iso","format":"iso","size":332775,"ctime":1795997244}]`
	loadingTask = `[{"upid":"` + loadTask + `","type":"download","id":"a.iso","status":"RUNNING"}]`
	endedTask   = `[{"upid":"` + loadTask + `","type":"download","id":"a.iso","status":"OK","endtime":1795997244}]`
	loadsOurs   = "downloading http://127.0.0.1:8099/tiny.iso to /var/lib/vz/template/iso/a.iso"
	loadsOther  = "downloading http://127.0.0.1:8099/tiny.iso to /var/lib/seed/template/iso/a.iso"
	loadPaths   = `[{"storage":"seed","path":"/var/lib/seed"},{"storage":"local","path":"/var/lib/vz"}]`
	wrongSum    = "checksum mismatch: got '1af2' != expect '0000'"
	noFolder    = "download failed: /var/lib/vz/template/iso/a.iso.tmp_dwnl.418: No such file or directory"
)

var (
	loadedTo = File{Node: "pve1", Storage: "local", Content: "iso", Name: "a.iso"}
	source   = Download{URL: "http://127.0.0.1:8099/tiny.iso", Algorithm: "sha256", Checksum: "1af2"}
)

func ended(exit string) reply { return data(`{"status":"stopped","exitstatus":"` + exit + `"}`) }

func logged(lines ...string) reply {
	return data(`[{"n":1,"t":"` + strings.Join(lines, `"},{"n":2,"t":"`) + `"}]`)
}

// TestDownloadOutcomes checks the outcome of a download for each kind of PVE response.
func TestDownloadOutcomes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		pve    func(*recordedPVE)
		loads  int
		exists bool
		says   string
	}{
		"a new file": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended("OK")).on(loadLog, logged("downloading", "download finished"))
		}, 1, false, ""},
		"file exists": {func(s *recordedPVE) { s.on(loadList, data(loadedFile)) }, 0, true, "already exists on node"},
		"identical file appears concurrently": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`), data(loadedFile)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended("OK")).
				on(loadLog, logged("downloading", "calculating checksum of existing file...OK, got correct file already, no need to download"))
		}, 1, true, "already exists on node"},
		"different file appears and disappears": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended(wrongSum+", aborting"))
		}, 1, true, "already exists on node"},
		"file appears concurrently, no checksum": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`), data(loadedFile)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended("refusing to override existing file '/a.iso'"))
		}, 1, true, "already exists on node"},
		"a wrong checksum": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended(wrongSum))
		}, 1, false, "checksum mismatch"},
		"directory missing once": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended(noFolder), ended("OK")).on(loadLog, logged(loadsOurs))
		}, 2, false, ""},
		"directory stays missing": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended(noFolder))
		}, storeAttempts, false, "No such file or directory"},
		"response lost, task running": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadCall, lost()).on(loadTasks, data(`[]`), data(`[]`), data(loadingTask)).on(loadStatus, ended("OK")).on(loadLog, logged(loadsOurs))
		}, 1, false, ""},
		"response lost, task finished": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`), data(loadedFile)).on(loadCall, lost()).on(loadTasks, data(`[]`), data(endedTask)).on(loadStatus, ended("OK")).on(loadLog, logged(loadsOurs))
		}, 1, false, ""},
		"response lost, another client's file exists": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`), data(loadedFile)).on(loadCall, lost(), data(`"`+loadTask+`"`)).on(loadStatus, ended("refusing to override existing file '/a.iso'"))
		}, 2, true, "already exists on node"},
		"response lost, earlier task": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`), data(loadedFile)).on(loadTasks, data(endedTask)).on(loadLog, logged(loadsOurs)).
				on(loadCall, lost(), failure(http.StatusBadRequest, "not now"))
		}, 2, false, "not now"},
		"response lost, task for another storage": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadTasks, data(`[]`), data(loadingTask)).on(loadLog, logged(loadsOther)).
				on(loadCall, lost(), failure(http.StatusBadRequest, "not now"))
		}, 2, false, "not now"},
		"response lost, another user's task": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadTasks, data(`[]`), data(strings.ReplaceAll(loadingTask, testTokenID, "ops@pam"))).
				on(loadCall, lost(), failure(http.StatusBadRequest, "not now"))
		}, 2, false, "not now"},
		"response lost, no task started": {func(s *recordedPVE) {
			s.on(loadList, data(`[]`)).on(loadCall, lost(), data(`"`+loadTask+`"`)).on(loadStatus, ended("OK")).on(loadLog, logged("x"))
		}, 2, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pve := newRecordedPVE(t).on("GET /storage", data(loadPaths)).on("GET /nodes/localhost/storage", data(`[]`))
			if test.pve(pve); len(pve.answers[loadTasks]) == 0 {
				pve.on(loadTasks, data(`[]`))
			}
			_, err := pve.client(t).Storage.Transfer(t.Context(), loadedTo, source, nil)
			if n := pve.count(loadCall); n != test.loads {
				t.Errorf("got %d downloads, want %d: %v", n, test.loads, pve.calls())
			}
			if errors.As(err, new(*FileExistsError)) != test.exists || (err != nil) != (test.says != "") || err != nil && !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %v, want error %q (FileExistsError: %t)", err, test.says, test.exists)
			}
		})
	}
}

// TestIsCreatedBy checks what proves that a task created a file.
func TestIsCreatedBy(t *testing.T) {
	t.Parallel()
	const (
		start = 0x6B0CBE3C
		saved = "2026-11-30 00:07:24 (431 MB/s) - '/var/lib/vz/template/iso/a.iso.tmp_dwnl.1' saved [332775/332775]"
	)
	for name, test := range map[string]struct {
		log   reply
		ended string
		size  codec.Int
		ctime codec.Int
		want  bool
	}{
		"unchanged since the download": {logged(loadsOurs, saved), "OK", 332775, start + 3, true},
		"written later":                {logged(loadsOurs, saved), "OK", 332775, start + 6, false},
		"written before":               {logged(loadsOurs, saved), "OK", 332775, start - 1, false},
		"another size":                 {logged(loadsOurs, saved), "OK", 332776, start + 3, false},
		"unpacked":                     {logged(loadsOurs, saved, "decompressing /a to /b"), "OK", 500000, start + 3, true},
		"for another storage":          {logged(loadsOther, saved), "OK", 332775, start + 3, false},
		"failed task":                  {logged(loadsOurs, saved), wrongSum, 332775, start + 3, false},
		"unlisted task":                {logged(loadsOurs, saved), "", 332775, start + 3, false},
	} {
		pve := newRecordedPVE(t).on("GET /storage", data(loadPaths)).on(loadLog, test.log)
		tasks := `[]`
		if test.ended != "" {
			tasks = fmt.Sprintf(`[{"upid":%q,"status":%q,"endtime":%d}]`, loadTask, test.ended, start+5)
		}
		pve.on(loadTasks, data(tasks))
		by, err := codec.ParseUPID(loadTask)
		if err != nil {
			t.Fatal(err)
		}
		is, err := pve.client(t).Storage.IsCreatedBy(t.Context(), by, loadedTo, Volume{Size: test.size, CTime: test.ctime})
		if is != test.want || err != nil {
			t.Errorf("%s: %t, %v", name, is, err)
		}
	}
}

// TestDownloadRequests checks the request that each source sends.
func TestDownloadRequests(t *testing.T) {
	t.Parallel()
	const appliance = "POST /nodes/pve1/aplinfo"
	for call, test := range map[string]struct {
		from Source
		want string
	}{
		loadCall: {
			Download{URL: "https://x/a.iso.gz", Algorithm: "sha512", Checksum: "ab", Compression: "gz", Insecure: true},
			"checksum=ab&checksum-algorithm=sha512&compression=gz&content=iso&filename=a.iso&url=https%3A%2F%2Fx%2Fa.iso.gz&verify-certificates=0",
		},
		appliance: {Appliance{}, "storage=local&template=a.iso"},
	} {
		pve := newRecordedPVE(t).on(loadTasks, data(`[]`)).on(loadList, data(`[]`)).on(call, failure(http.StatusInternalServerError, "no"))
		if _, err := pve.client(t).Storage.Transfer(t.Context(), loadedTo, test.from, nil); err == nil {
			t.Error("the download succeeded, want an error")
		}
		if got := pve.last(t, call).params.Encode(); got != test.want {
			t.Errorf("%s: got parameters %s, want %s", call, got, test.want)
		}
	}
}

// TestDownloadInterrupted checks that an abandoned task is stopped, and that it counts as successful if
// it finished first.
func TestDownloadInterrupted(t *testing.T) {
	t.Parallel()
	for exit, stopped := range map[string]bool{"received interrupt": true, "OK": false} {
		ctx, cancel := context.WithCancel(t.Context())
		stop := data("null")
		pve := newRecordedPVE(t).on(loadTasks, data(`[]`)).on(loadList, data(`[]`)).on(loadCall, data(`"`+loadTask+`"`)).on("DELETE /nodes/pve1/tasks/"+loadTask, stop).
			on(loadStatus, data(`{"status":"running"}`), ended(exit))
		clock := newFakeClock()
		clock.onWake = func(int) { cancel() }
		_, err := pve.client(t, func(o *Options) { o.Clock = clock }).Storage.Transfer(ctx, loadedTo, source, nil)
		if errors.As(err, new(*StoppedError)) != stopped || stopped != errors.Is(err, context.Canceled) || (err == nil) == stopped {
			t.Errorf("task exit status %q: got %v, want a StoppedError: %t", exit, err, stopped)
		}
		if n := pve.count("DELETE /nodes/pve1/tasks/" + loadTask); n != 1 {
			t.Errorf("the task was stopped %d times, want 1", n)
		}
	}
}

// TestDownloadWaitsForSameFile checks that another download of the same file is waited for, and never
// stopped.
func TestDownloadWaitsForSameFile(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		log    reply
		after  string
		waits  bool
		exists bool
	}{
		"other task creates the file":     {logged(loadsOurs), loadedFile, true, true},
		"other task fails":                {logged(loadsOurs), `[]`, true, false},
		"other task has an empty log":     {data(`[]`), `[]`, true, false},
		"other task uses another storage": {logged(loadsOther), `[]`, false, false},
	} {
		const other = "UPID:pve1:00000DD1:0003076F:6B0CBE3C:download:a.iso:" + testTokenID + ":"
		exit := map[bool]string{true: "OK", false: "download failed: exit code 8"}[test.exists]
		pve := newRecordedPVE(t).on(loadTasks, data(`[{"upid":"`+other+`","status":"RUNNING"}]`)).on("GET /storage", data(loadPaths)).
			on(loadTasks+"/"+other+"/log", test.log).on(loadTasks+"/"+other+"/status", data(`{"status":"running"}`), ended(exit)).
			on(loadList, data(test.after)).on(loadCall, data(`"`+loadTask+`"`)).on(loadStatus, ended("OK")).on(loadLog, logged("x"))
		_, err := pve.client(t).Storage.Transfer(t.Context(), loadedTo, source, nil)
		if errors.As(err, new(*FileExistsError)) != test.exists || (err != nil) != test.exists {
			t.Errorf("%s: %v", name, err)
		}
		if waits := pve.count(loadTasks+"/"+other+"/status") == 2; waits != test.waits {
			t.Errorf("%s: waited: %t, want %t", name, waits, test.waits)
		}
		if n := pve.count("DELETE /nodes/pve1/tasks/" + other); n != 0 {
			t.Errorf("%s: the task was stopped, want it left alone", name)
		}
	}
}

// TestUploadNeverOverwrites checks that the end of an upload is not sent if the file has appeared in the
// meantime, because PVE would overwrite it.
func TestUploadNeverOverwrites(t *testing.T) {
	t.Parallel()
	const upload = "POST /nodes/pve1/storage/local/upload"
	content := bytes.Repeat([]byte("x"), 1<<20)
	file := LocalFile{Size: int64(len(content)), SHA256: "ab", Open: func() io.Reader { return bytes.NewReader(content) }}
	pve := newRecordedPVE(t).on(loadTasks, data(`[]`)).on(uploadTasks, data(`[]`)).on(loadList, data(`[]`), data(loadedFile)).on(upload, data(`"`+uploadTask+`"`))
	one := func(o *Options) { o.Limits.Requests = 1 } // The nested check must not need a request slot.
	_, err := pve.client(t, one).Storage.Transfer(t.Context(), loadedTo, file, nil)
	exists, ok := errors.AsType[*FileExistsError](err)
	if !ok || exists.Found.Size != 332775 {
		t.Errorf("got %v, want a FileExistsError for a file of 332775 bytes", err)
	}
	free := newRecordedPVE(t).on(loadTasks, data(`[]`)).on(uploadTasks, data(`[]`)).on(loadList, data(`[]`)).on(upload, data(`"`+uploadTask+`"`)).on("GET /nodes/pve1/tasks/"+uploadTask+"/status", ended("OK"))
	if _, err := free.client(t, one).Storage.Transfer(t.Context(), loadedTo, file, nil); err != nil {
		t.Error(err)
	}
}

// TestUploadInterrupted checks that an incomplete upload leaves nothing behind.
func TestUploadInterrupted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	file := LocalFile{Size: 1 << 20, SHA256: "ab", Open: func() io.Reader {
		cancel()
		return io.LimitReader(zeros{}, 1<<20)
	}}
	pve := newRecordedPVE(t).on(loadTasks, data(`[]`)).on(uploadTasks, data(`[]`)).on(loadList, data(`[]`))
	var stopped *StoppedError
	if _, err := pve.client(t).Storage.Transfer(ctx, loadedTo, file, nil); !errors.As(err, &stopped) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a StoppedError that wraps context.Canceled", err)
	}
}

// TestLostUpload loses the response while another upload is also running.
func TestLostUpload(t *testing.T) {
	t.Parallel()
	const (
		upload = "POST /nodes/pve1/storage/local/upload"
		other  = "UPID:pve1:00000D9C:00030570:6B0CBE37:imgcopy::root@pam!lab:"
	)
	pve := newRecordedPVE(t).on(loadTasks, data(`[]`)).on(loadList, data(`[]`)).on("GET /storage", data(loadPaths)).on(upload, lost()).
		on(uploadTasks, data(`[]`), data(`[{"upid":"`+other+`","status":"RUNNING"},{"upid":"`+uploadTask+`","status":"RUNNING"}]`)).
		on(loadTasks+"/"+other+"/status", data(`{"status":"running"}`), ended("its own trouble")).
		on(loadTasks+"/"+other+"/log", logged("starting file import from: /var/tmp/x", "target file: /var/lib/vz/template/iso/b.iso")).
		on(loadTasks+"/"+uploadTask+"/status", data(`{"status":"running"}`), ended("OK")).
		on(loadTasks+"/"+uploadTask+"/log", logged("starting file import from: /var/tmp/y", "target file: /var/lib/vz/template/iso/a.iso"))
	file := LocalFile{Size: 5, SHA256: "ab", Open: func() io.Reader { return strings.NewReader("image") }}
	if _, err := pve.client(t).Storage.Transfer(t.Context(), loadedTo, file, nil); err != nil || pve.count(upload) != 1 {
		t.Errorf("%d uploads, %v", pve.count(upload), err)
	}
}

// TestDeleteFile checks that only the expected file is deleted.
func TestDeleteFile(t *testing.T) {
	t.Parallel()
	const (
		call = "DELETE /nodes/pve1/storage/local/content/local:iso/a.iso"
		task = "UPID:pve1:00000DFB:000307FB:6B0CBE3E:imgdel:local:root@pam!lab:"
	)
	for name, test := range map[string]struct {
		listed  []reply
		size    codec.Int
		deletes int
		says    string
	}{
		"file exists":                 {[]reply{data(loadedFile)}, 332775, 1, ""},
		"file missing":                {[]reply{data(`[]`)}, 332775, 0, ""},
		"storage missing":             {[]reply{failure(http.StatusInternalServerError, "storage 'local' does not exist")}, 332775, 0, ""},
		"file replaced":               {[]reply{data(loadedFile)}, 5, 0, "has been replaced or modified"},
		"response lost, file deleted": {[]reply{data(loadedFile), data(`[]`)}, 332775, 1, ""},
		"response lost, file remains": {[]reply{data(loadedFile)}, 332775, 2, ""},
	} {
		pve := newRecordedPVE(t).on(loadList, test.listed...).on("GET /nodes/pve1/tasks/"+task+"/status", ended("OK"))
		if strings.Contains(name, "lost") {
			pve.on(call, lost())
		}
		pve.on(call, data(`"`+task+`"`))
		err := pve.client(t).Storage.DeleteFile(t.Context(), "pve1", Volume{VolID: "local:iso/a.iso", Size: test.size, CTime: 1795997244})
		if n := pve.count(call); n != test.deletes || (err != nil) != (test.says != "") || err != nil && !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %d deletions, %v", name, n, err)
		}
	}
	for _, volid := range []string{"local-lvm:vm-100-disk-0", "local:backup/vzdump.vma", "local:snippets/a", "local"} {
		pve := newRecordedPVE(t)
		if err := pve.client(t).Storage.DeleteFile(t.Context(), "pve1", Volume{VolID: volid}); err == nil || len(pve.calls()) > 0 {
			t.Errorf("deleting %s: %v after the calls %v, want an error without a call", volid, err, pve.calls())
		}
	}
}

package proxmox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// File is a file on a storage that guests are created from or have in their drives.
type File struct {
	Node, Storage string
	// Content is "iso", "vztmpl" or "import".
	Content string
	Name    string
}

// VolID returns the file's volume ID.
func (f File) VolID() string { return f.Storage + ":" + f.Content + "/" + f.Name }

// Source is where a file comes from: [Download], [Appliance], [OCIImage] or [LocalFile].
type Source interface {
	// begin starts the PVE task that creates the file.
	begin(ctx context.Context, s *StorageService, to File) (codec.UPID, error)
	// task returns the type of that task and the node that it runs on.
	task(to File) (kind, node string)
}

// Download is a file that the node downloads from a URL.
type Download struct {
	URL string
	// Algorithm (such as "sha512") and Checksum, in hex, describe the downloaded data. Both are
	// empty if the checksum is unknown.
	Algorithm, Checksum string
	// Compression is the format that an ISO image is decompressed from: "gz", "lzo", "zst" or
	// "bz2".
	Compression string
	// Insecure skips verifying the server's certificate.
	Insecure bool
}

func (d Download) task(to File) (kind, node string) { return "download", to.Node }

func (d Download) begin(ctx context.Context, s *StorageService, to File) (codec.UPID, error) {
	params := url.Values{"url": {d.URL}, "content": {to.Content}, "filename": {to.Name}}
	if d.Checksum != "" {
		params.Set("checksum-algorithm", d.Algorithm)
		params.Set("checksum", d.Checksum)
	}
	setNonEmpty(params, "compression", d.Compression)
	if d.Insecure {
		params.Set("verify-certificates", "0")
	}
	return s.c.startTask(ctx, http.MethodPost, at("nodes", to.Node, "storage", to.Storage, "download-url"), params)
}

// Appliance is a container template that the node downloads from PVE's appliance index. The file's
// name selects the template.
type Appliance struct{}

func (Appliance) task(to File) (kind, node string) { return "download", to.Node }

func (Appliance) begin(ctx context.Context, s *StorageService, to File) (codec.UPID, error) {
	return s.c.startTask(ctx, http.MethodPost, at("nodes", to.Node, "aplinfo"), url.Values{"storage": {to.Storage}, "template": {to.Name}})
}

// LocalFile is a file that is uploaded.
type LocalFile struct {
	// Size is in bytes, SHA256 in hex.
	Size   int64
	SHA256 string
	// Open returns a new reader at the start of the file.
	Open func() io.Reader
}

func (f LocalFile) task(File) (kind, node string) { return "imgcopy", endpointNode }

// begin checks again that the name is free just before it sends the end of the file, because PVE
// overwrites an existing file.
func (f LocalFile) begin(ctx context.Context, s *StorageService, to File) (codec.UPID, error) {
	var taken error
	isWhole := false
	upid, err := s.send(ctx, Upload{
		Node: to.Node, Storage: to.Storage, Content: to.Content, Name: to.Name, Size: f.Size, SHA256: f.SHA256, Open: f.Open,
		beforeEnd: func() error {
			taken = checkFree(wire.Nested(ctx), to, s.Volume)
			isWhole = taken == nil
			return taken
		},
	})
	switch {
	case err != nil && ctx.Err() != nil && !isWhole:
		return codec.UPID{}, &StoppedError{Err: ctx.Err()}
	case taken != nil:
		return codec.UPID{}, taken
	default:
		return upid, err
	}
}

// FileExistsError reports that a file was not transferred because its name is taken.
type FileExistsError struct {
	File File
	// Found is the existing file, if the storage listed it.
	Found Volume
}

func (e *FileExistsError) Error() string {
	return fmt.Sprintf("%s already exists on node %s", e.File.VolID(), e.File.Node)
}

// StoppedError reports that a transfer was aborted because its context ended.
type StoppedError struct {
	// UPID is the task that was stopped, or zero for an upload that had no task yet.
	UPID codec.UPID
	// Err is the context's error.
	Err error
}

func (e *StoppedError) Error() string {
	if e.UPID.IsZero() {
		return fmt.Sprintf("the upload was stopped: %v", e.Err)
	}
	return fmt.Sprintf("the task %s was stopped: %v", e.UPID, e.Err)
}

func (e *StoppedError) Unwrap() error { return e.Err }

// Transfer downloads or uploads a new file to a storage and waits until it is in place. If the name is
// taken, it leaves that file alone and returns a [*FileExistsError]. It needs
// Datastore.AllocateTemplate, and Datastore.Audit to list files.
//
// If the context ends first, Transfer stops the task and returns a [*StoppedError], and PVE removes
// the partial file. progress may be nil.
//
// Transfer returns the task that created the file, which [StorageService.IsCreatedBy] uses to identify it.
func (s *StorageService) Transfer(ctx context.Context, to File, from Source, progress func(line string)) (codec.UPID, error) {
	only := to
	if shared, err := s.c.View.IsShared(ctx, to.Node, to.Storage); err == nil && shared {
		only.Node = "" // All nodes share the file.
	}
	if _, twice := s.transfers.LoadOrStore(only, true); twice {
		return codec.UPID{}, fmt.Errorf("another resource of this run also downloads or uploads %s", to.VolID())
	}
	defer s.transfers.Delete(only)
	before, err := s.awaitOthers(ctx, to, from, progress)
	if err != nil {
		return codec.UPID{}, err
	}
	s.c.View.dropFiles(to.Storage, maxFileListAge)
	if err := checkFree(ctx, to, s.c.View.File); err != nil {
		return codec.UPID{}, err
	}
	if _, isUpload := from.(LocalFile); isUpload {
		before = nil // Uploads have a different task type.
	}
	by, found, err := s.transfer(ctx, to, from, before, progress)
	if !found {
		return by, err
	}
	if err := checkFree(ctx, to, s.Volume); err != nil {
		return codec.UPID{}, err
	}
	return codec.UPID{}, &FileExistsError{File: to}
}

// maxFileListAge is the maximum age of the cached file list before a transfer, so that the list from the
// plan being applied can be reused. PVE refuses to overwrite a file that appears later.
const maxFileListAge = 5 * time.Second

// awaitOthers waits for running downloads that write to the same file. It stops none of them,
// because a download left by a killed run looks the same as one that is still wanted. It returns
// all downloads that have started on the node so far.
func (s *StorageService) awaitOthers(ctx context.Context, to File, from Source, progress func(line string)) ([]Task, error) {
	kind := "download"
	if _, isPull := from.(OCIImage); isPull {
		kind = pullTask
	}
	tasks, err := s.c.Tasks.List(ctx, to.Node, TaskFilter{TypeFilter: kind})
	if err != nil {
		return nil, err
	}
	for _, task := range tasks {
		if !task.Running || task.UPID.ID != to.Name {
			continue
		}
		writes, known, err := s.writes(ctx, task.UPID, to)
		if err == nil && (writes || !known) {
			_, err = s.c.Tasks.Wait(ctx, task.UPID, WaitOptions{Progress: progress})
			s.c.View.dropFiles(to.Storage, 0)
		}
		if err != nil && !errors.As(err, new(*apierrors.TaskError)) {
			return nil, fmt.Errorf("while waiting for the task %s, which writes a file of the same name: %w", task.UPID, err)
		}
	}
	return tasks, nil
}

// textTarget matches the target path in a task's log. A download logs it in the first line, and an
// upload after verifying the checksum.
var textTarget = lazyregexp.New(`^(?:downloading .* to|target file:) (/\S+)$`)

// writes reports whether a task writes the file. known is false until the log shows the target.
func (s *StorageService) writes(ctx context.Context, upid codec.UPID, to File) (writes, known bool, err error) {
	if upid.Type == pullTask {
		return upid.ID == to.Name, true, nil
	}
	lines, _, err := s.c.Tasks.Log(ctx, upid, 0, logTail)
	if err != nil {
		return false, false, err
	}
	storage, _, err := s.c.View.StorageConfig(ctx, to.Storage)
	if storage.Path == "" {
		return false, false, err
	}
	for _, line := range lines {
		if target := textTarget.FindStringSubmatch(line); target != nil {
			inside := strings.HasPrefix(target[1], strings.TrimSuffix(storage.Path, "/")+"/")
			return inside && path.Base(target[1]) == to.Name, true, nil
		}
	}
	return false, false, nil
}

// textSize matches the file size in the last lines of a task's log. The size of a decompressed
// image is not logged.
var textSize = lazyregexp.New(`(?: saved \[|^file size is: |^decompressing )(\d*)`)

// IsCreatedBy reports whether a file was created by a task that [StorageService.Transfer] returned: it was
// last written while the task ran, and has the size in the task's log.
func (s *StorageService) IsCreatedBy(ctx context.Context, by codec.UPID, file File, found Volume) (bool, error) {
	tasks, err := s.c.Tasks.List(ctx, by.Node, TaskFilter{TypeFilter: by.Type, Since: by.Start, Limit: 1000})
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(tasks, func(each Task) bool { return each.UPID.String() == by.String() })
	if i < 0 || tasks[i].Status != "OK" {
		return false, nil
	}
	written := time.Unix(int64(found.CTime), 0)
	if written.Before(by.Start) || written.After(tasks[i].End) {
		return false, nil
	}
	size := ""
	log, _ := s.c.Tasks.ReadLog(ctx, by) // Without it, the size is not compared.
	for _, line := range log {
		if match := textSize.FindStringSubmatch(line); match != nil {
			size = match[1]
		}
	}
	if size != "" && size != fmt.Sprint(found.Size) {
		return false, nil
	}
	writes, _, err := s.writes(ctx, by, file)
	return writes, err
}

// Verify has PVE compare an existing file with its source, which is a [Download] with a checksum or
// an [Appliance]. On a mismatch the error satisfies [IsFileTaken].
//
// It works by requesting the download again, which makes PVE verify the existing file.
func (s *StorageService) Verify(ctx context.Context, file File, source Source) error {
	if _, there, err := s.Volume(ctx, file.Node, file.VolID()); err != nil || !there {
		return cmp.Or(err, fmt.Errorf("%s no longer exists", file.VolID()))
	}
	_, _, err := s.transfer(ctx, file, source, nil, nil)
	return err
}

// transfer creates a file, or finds that it already exists. It starts over if a response was lost and
// the call had no effect; PVE overwrites no file in that case. If before is nil, the existing tasks
// are listed first.
func (s *StorageService) transfer(ctx context.Context, to File, from Source, before []Task, progress func(line string)) (by codec.UPID, found bool, err error) {
	defer s.c.View.dropFiles(to.Storage, 0)
	attempts := 0
	err = s.c.Retry(ctx, func() (again bool, _ error) {
		err := s.c.RunHeavy(ctx, limiter.Site{Node: to.Node, Storages: []string{to.Storage}}, func(ctx context.Context) error {
			if by, err = s.begin(ctx, to, from, before); err != nil {
				return err
			}
			found, err = s.follow(ctx, by, progress)
			return err
		})
		if !apierrors.IsLostResponse(err) && !apierrors.IsDirectoryMissing(err) {
			return ctx.Err() == nil && apierrors.CanRetryChange(err), err
		}
		if apierrors.IsLostResponse(err) {
			to.Node = s.resendNode(ctx, to.Node, to.Storage)
		}
		attempts, before = attempts+1, nil
		return ctx.Err() == nil && attempts < storeAttempts, err
	})
	return by, found, err
}

// After a lost response, the task list is read lostTaskPolls times, lostTaskPollDelay apart. PVE lists a task a
// few milliseconds after starting it.
const (
	lostTaskPolls     = 3
	lostTaskPollDelay = time.Second / 2
)

// begin starts the task. After a lost response it searches for the task, which may have ended by
// then. The file's existence proves nothing, because someone else may have created it.
func (s *StorageService) begin(ctx context.Context, to File, from Source, before []Task) (codec.UPID, error) {
	kind, node := from.task(to)
	if before == nil {
		var err error
		if before, err = s.c.Tasks.List(ctx, node, TaskFilter{TypeFilter: kind}); err != nil {
			return codec.UPID{}, err
		}
	}
	upid, err := from.begin(ctx, s, to)
	if !apierrors.IsLostResponse(err) {
		return upid, err
	}
	for range lostTaskPolls {
		if s.c.Clock.Sleep(ctx, lostTaskPollDelay) != nil {
			return codec.UPID{}, err
		}
		tasks, readErr := s.c.Tasks.List(ctx, node, TaskFilter{TypeFilter: kind})
		if readErr != nil {
			return codec.UPID{}, errors.Join(err, readErr)
		}
		for _, task := range tasks {
			if slices.ContainsFunc(before, func(old Task) bool { return old.UPID.String() == task.UPID.String() }) {
				continue
			}
			ours, readErr := s.isOurs(ctx, task.UPID, to)
			if readErr != nil {
				return codec.UPID{}, errors.Join(err, readErr)
			}
			if ours {
				return task.UPID, nil
			}
		}
	}
	return codec.UPID{}, err
}

// isOurs reports whether a task that started after our call was started by it.
func (s *StorageService) isOurs(ctx context.Context, upid codec.UPID, to File) (bool, error) {
	namesOtherFile := upid.ID != "" && upid.ID != to.Name
	if upid.User != s.c.options.TokenID+s.c.options.Username || namesOtherFile {
		return false, nil
	}
	if upid.ID == "" { // This is an upload, whose log names the file late.
		_, _ = s.c.Tasks.Wait(ctx, upid, WaitOptions{})
	}
	writes, _, err := s.writes(ctx, upid, to)
	return writes, err
}

// follow waits for a task that creates a file, and reports whether the file already existed.
func (s *StorageService) follow(ctx context.Context, upid codec.UPID, progress func(line string)) (found bool, err error) {
	_, err = s.c.Tasks.Wait(ctx, upid, WaitOptions{Progress: progress})
	if wait, ok := errors.AsType[*apierrors.InterruptedError](err); ok {
		return false, s.stop(ctx, wait)
	}
	if err != nil || upid.Type != "download" {
		return apierrors.IsFileTaken(err), err
	}
	// The task also succeeds if the same file already exists.
	lines, _, err := s.c.Tasks.Log(ctx, upid, 0, logTail)
	return slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "got correct file already") }), err
}

// stopTimeout is how long to wait for an abandoned task to stop. PVE gives it five seconds.
const stopTimeout = 20 * time.Second

// stop stops a task after the context has ended. It returns nil if the task had already succeeded.
func (s *StorageService) stop(ctx context.Context, wait *apierrors.InterruptedError) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if err := s.c.Tasks.Stop(ctx, wait.UPID); err != nil {
		return wait
	}
	_, err := s.c.Tasks.Wait(ctx, wait.UPID, WaitOptions{})
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*apierrors.TaskError)):
		return &StoppedError{UPID: wait.UPID, Err: wait.Err}
	default:
		return wait
	}
}

// checkFree returns a [*FileExistsError] if the name is taken.
func checkFree(ctx context.Context, to File, read func(ctx context.Context, node, volid string) (Volume, bool, error)) error {
	found, there, err := read(ctx, to.Node, to.VolID())
	if there {
		return &FileExistsError{File: to, Found: found}
	}
	return err
}

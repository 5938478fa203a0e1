package proxmox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/textproto"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Upload is a file to upload to a storage. It is streamed, so only one buffer of it is in memory.
type Upload struct {
	Node, Storage string
	// Content is the content type: "iso", "vztmpl" or "import".
	Content string
	// Name is the file's name on the storage. An existing file with that name is replaced.
	Name string
	// Size is in bytes and SHA256 in hex. The node verifies the checksum before it moves the file
	// into place.
	Size   int64
	SHA256 string
	// Open returns a new reader at the start of the file.
	Open func() io.Reader
	// Progress receives the lines of the task's log. It may be nil.
	Progress func(line string)

	// beforeEnd is called just before the end of the request is sent, without which PVE does nothing. An
	// error aborts the upload. It may be nil.
	beforeEnd func() error
}

// VolID returns the volume ID of the uploaded file.
func (u Upload) VolID() string { return u.Storage + ":" + u.Content + "/" + u.Name }

// StoreError reports that an upload did not complete.
type StoreError struct {
	// Refused is set if PVE rejected every attempt, so the file is not on the storage. Otherwise it
	// may exist, or appear later.
	Refused bool
	Err     error
}

func (e *StoreError) Error() string { return e.Err.Error() }

func (e *StoreError) Unwrap() error { return e.Err }

// IsStoreRefused reports whether an upload was rejected before it started.
func IsStoreRefused(err error) bool {
	failed, ok := errors.AsType[*StoreError](err)
	return ok && failed.Refused
}

// storeAttempts is how often a file is sent while the storage's directory is missing. After lost responses it is sent
// for as long as other calls are retried, but at least this often, because one attempt with a large file takes that long.
const storeAttempts = 5

// Store uploads a file under a name that is unique to the caller, waits until it is in place, and
// verifies it in the storage's content list. It needs Datastore.AllocateTemplate, and
// Datastore.Audit for the list.
//
// After a lost response it uploads again, because a listed file may be the one that the upload is to
// replace. The bytes and the name are the same, so a second upload does no harm. Every error is a
// [*StoreError].
func (s *StorageService) Store(ctx context.Context, u Upload) (Volume, error) {
	failed := &StoreError{Refused: true}
	volume, err := s.store(ctx, u, failed)
	if err != nil {
		failed.Err = err
		return Volume{}, failed
	}
	return volume, nil
}

// store records in failed whether PVE rejected all attempts.
func (s *StorageService) store(ctx context.Context, u Upload, failed *StoreError) (Volume, error) {
	defer s.c.View.dropFiles(u.Storage, 0)
	var volume Volume
	var firstLoss time.Time
	attempts := 0
	err := s.c.Retry(ctx, func() (again bool, _ error) {
		err := s.upload(ctx, u, failed)
		if err == nil {
			volume, err = s.stored(ctx, u)
			return false, err
		}
		if apierrors.IsTooLargeForProxy(err) {
			return false, err
		}
		if !apierrors.IsLostResponse(err) && !apierrors.IsDirectoryMissing(err) {
			return ctx.Err() == nil && apierrors.CanRetryChange(err), err
		}
		attempts++
		if apierrors.IsDirectoryMissing(err) {
			return ctx.Err() == nil && attempts < storeAttempts, err
		}
		firstLoss = cmp.Or(firstLoss, s.c.Clock.Now())
		if ctx.Err() != nil {
			return false, err
		}
		if attempts >= storeAttempts && s.c.Clock.Now().Sub(firstLoss) >= s.c.wire.RetryLimit() {
			return false, err
		}
		u.Node = s.resendNode(ctx, u.Node, u.Storage)
		// The upload to a node that is down is dropped too. Only a read finds that out.
		if _, down := s.c.Nodes.Version(ctx, u.Node); apierrors.IsUnavailable(down) {
			return false, down
		}
		return true, err
	})
	return volume, err
}

// upload sends the file once and waits until it is in place.
func (s *StorageService) upload(ctx context.Context, u Upload, failed *StoreError) error {
	return s.c.RunHeavy(ctx, limiter.Site{Node: u.Node, Storages: []string{u.Storage}}, func(ctx context.Context) error {
		upid, err := s.send(ctx, u)
		_, responded := apierrors.AsResponse(err)
		isRefusedByPVE := responded && !apierrors.IsLostResponse(err)
		isRefused := isRefusedByPVE || apierrors.IsTooLargeForProxy(err)
		failed.Refused = failed.Refused && isRefused
		if err == nil {
			_, err = s.c.Tasks.Wait(ctx, upid, WaitOptions{Progress: u.Progress})
		}
		return err
	})
}

// endpointNode is PVE's alias for the responding node.
const endpointNode = "localhost"

// resendNode returns the node to resend a file to after a lost response. For a node other than the
// endpoint's, PVE uses SSH before it responds, and if that takes more than five seconds it drops
// the connection and the file. On shared storage, the endpoint's own node works just as well. It is
// not the first choice because a node may be slow to list a file that another node wrote, as on
// NFS.
func (s *StorageService) resendNode(ctx context.Context, node, storage string) string {
	storages, err := s.c.View.Storages(ctx, endpointNode)
	if status := storages.Named(storage); err == nil && bool(status.Shared && status.Active) {
		return endpointNode
	}
	return node
}

// stored looks up an uploaded file in the content list.
func (s *StorageService) stored(ctx context.Context, u Upload) (Volume, error) {
	volume, ok, err := s.Volume(ctx, u.Node, u.VolID())
	switch {
	case err != nil:
		return Volume{}, err
	case !ok:
		return Volume{}, fmt.Errorf("the upload of %s succeeded, but storage %q on node %s does not list it", u.VolID(), u.Storage, u.Node)
	case int64(volume.Size) != u.Size:
		return Volume{}, fmt.Errorf("%s has %d bytes on node %s, but %d were uploaded", u.VolID(), int64(volume.Size), u.Node, u.Size)
	}
	return volume, nil
}

// send sends the upload request. If the endpoint is a different node, PVE forwards the file and the
// task runs on the endpoint.
func (s *StorageService) send(ctx context.Context, u Upload) (codec.UPID, error) {
	form, err := newUploadForm(u)
	if err != nil {
		return codec.UPID{}, err
	}
	var upid codec.UPID
	body := wire.Body{Type: form.contentType, Size: form.size(), Open: form.open}
	err = s.c.wire.Upload(ctx, at("nodes", u.Node, "storage", u.Storage, "upload"), body, &upid)
	return upid, err
}

// uploadForm is a multipart body around a file.
type uploadForm struct {
	Upload
	contentType string
	head, tail  []byte
}

// newUploadForm builds the parts before and after the file. PVE's parser requires this field order:
// content, checksum-algorithm, checksum, and then the file, whose field is named "filename".
func newUploadForm(u Upload) (*uploadForm, error) {
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	err := errors.Join(
		w.WriteField("content", u.Content),
		w.WriteField("checksum-algorithm", "sha256"),
		w.WriteField("checksum", u.SHA256),
	)
	if err != nil {
		return nil, err
	}
	header := textproto.MIMEHeader{}
	header.Set("Content-Disposition", multipart.FileContentDisposition("filename", u.Name))
	header.Set("Content-Type", "application/octet-stream")
	if _, err := w.CreatePart(header); err != nil {
		return nil, err
	}
	head := b.Len()
	if err := w.Close(); err != nil {
		return nil, err
	}
	return &uploadForm{Upload: u, contentType: w.FormDataContentType(), head: b.Bytes()[:head], tail: b.Bytes()[head:]}, nil
}

func (f *uploadForm) size() int64 { return int64(len(f.head)) + f.Size + int64(len(f.tail)) }

func (f *uploadForm) open() io.Reader {
	return io.MultiReader(bytes.NewReader(f.head), f.Open(), checkReader(f.beforeEnd), bytes.NewReader(f.tail))
}

// checkReader is an empty reader that runs a function. An error stops the readers after it from being
// read.
type checkReader func() error

func (c checkReader) Read([]byte) (int, error) {
	if c != nil {
		if err := c(); err != nil {
			return 0, err
		}
	}
	return 0, io.EOF
}

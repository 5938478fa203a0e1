package proxmox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/textproto"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Upload is a file to bring to a storage. It is streamed: no more of it than a
// buffer is in memory.
type Upload struct {
	Node, Storage string
	// Content is the kind of content: "iso", "vztmpl" or "import".
	Content string
	// Name is the file's name on the storage. A file of that name is replaced.
	Name string
	// Size is in bytes, SHA256 in hex: the node checks it before it puts the
	// file in its place.
	Size   int64
	SHA256 string
	// Open reads the file from its beginning, anew at each call.
	Open func() io.Reader
	// Progress receives the lines of the task's log. It may be nil.
	Progress func(line string)

	// last is called when all is sent but the end of the request, without which PVE does
	// nothing. Its error stops the upload. It may be nil.
	last func() error
}

// VolID is the id of the volume that the file becomes.
func (u Upload) VolID() string { return u.Storage + ":" + u.Content + "/" + u.Name }

// StoreError says that an upload did not come to its end.
type StoreError struct {
	// Refused tells that PVE refused every call that would have begun it: the
	// file is not on the storage. If not, it may be there, or come to be.
	Refused bool
	Err     error
}

func (e *StoreError) Error() string { return e.Err.Error() }

func (e *StoreError) Unwrap() error { return e.Err }

// IsStoreRefused reports whether an upload was refused before anything of it
// began.
func IsStoreRefused(err error) bool {
	var failed *StoreError
	return errors.As(err, &failed) && failed.Refused
}

// storeAttempts bounds how often one file is loaded where the answer was lost, or the
// storage's folder was gone.
const storeAttempts = 5

// Store uploads a file under a name that nobody else uses, waits until it is in
// its place, and checks it in the storage's content list. It needs
// Datastore.AllocateTemplate, and Datastore.Audit for the list.
//
// A lost answer is resolved by looking at that list. If the file is not there,
// it is uploaded again: the same bytes under the same name, so that a first
// upload that is late does no harm. Every error is a [*StoreError].
func (s *StorageService) Store(ctx context.Context, u Upload) (Volume, error) {
	failed := &StoreError{Refused: true}
	volume, err := s.store(ctx, u, failed)
	if err != nil {
		failed.Err = err
		return Volume{}, failed
	}
	return volume, nil
}

// store notes in failed whether PVE refused all calls.
func (s *StorageService) store(ctx context.Context, u Upload, failed *StoreError) (Volume, error) {
	defer s.c.View.dropFiles(u.Storage, 0)
	var volume Volume
	attempts := 0
	err := s.c.Retry(ctx, func() (again bool, _ error) {
		err := s.upload(ctx, u, failed)
		if err == nil {
			volume, err = s.stored(ctx, u)
			return false, err
		}
		if !apierrors.IsLostAnswer(err) && !apierrors.IsFolderGone(err) {
			return ctx.Err() == nil && apierrors.CanRetryChange(err), err
		}
		if attempts++; ctx.Err() != nil || attempts >= storeAttempts {
			return false, err
		}
		if apierrors.IsFolderGone(err) {
			return true, err
		}
		if found, lookErr := s.stored(ctx, u); lookErr == nil {
			volume = found
			return false, nil
		}
		u.Node = s.nearer(ctx, u.Node, u.Storage)
		return true, err
	})
	return volume, err
}

// upload sends the file once, and waits until it is in its place.
func (s *StorageService) upload(ctx context.Context, u Upload, failed *StoreError) error {
	return s.c.Heavy(ctx, limiter.Site{Node: u.Node, Storages: []string{u.Storage}}, func(ctx context.Context) error {
		upid, err := s.send(ctx, u)
		if _, answered := apierrors.Answer(err); !answered || apierrors.IsLostAnswer(err) {
			failed.Refused = false
		}
		if err == nil {
			_, err = s.c.Tasks.Wait(ctx, upid, WaitOptions{Progress: u.Progress})
		}
		return err
	})
}

// endpointNode is what PVE calls the node that answers.
const endpointNode = "localhost"

// nearer is the node that a file is sent to again after the answer was lost. For another
// node than the endpoint's PVE uses ssh before it answers, and where that takes more than
// five seconds, it drops the client, and the file with it. On a shared storage the
// endpoint's own node does as well. It is not the first choice, since a node may list
// late what another one wrote, as on NFS.
func (s *StorageService) nearer(ctx context.Context, node, storage string) string {
	storages, err := s.c.View.Storages(ctx, endpointNode)
	if err == nil && slices.ContainsFunc(storages, func(each NodeStorage) bool {
		return each.Storage == storage && bool(each.Shared && each.Active)
	}) {
		return endpointNode
	}
	return node
}

// stored finds an uploaded file in the content list.
func (s *StorageService) stored(ctx context.Context, u Upload) (Volume, error) {
	volume, ok, err := s.Volume(ctx, u.Node, u.VolID())
	switch {
	case err != nil:
		return Volume{}, err
	case !ok:
		return Volume{}, fmt.Errorf("the upload of %s succeeded, but storage %q of node %s does not list it", u.VolID(), u.Storage, u.Node)
	case int64(volume.Size) != u.Size:
		return Volume{}, fmt.Errorf("%s has %d bytes on node %s, %d were uploaded", u.VolID(), int64(volume.Size), u.Node, u.Size)
	}
	return volume, nil
}

// send makes the request. Where the endpoint is another node, PVE hands the file
// on, and the task runs on the endpoint.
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

// newUploadForm writes what goes before and after the file. PVE's parser takes
// the fields in this order only: content, checksum-algorithm, checksum, and the
// file, whose field is called "filename".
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
	return io.MultiReader(bytes.NewReader(f.head), f.Open(), check(f.last), bytes.NewReader(f.tail))
}

// check is a reader of nothing, that lets come what is behind it.
type check func() error

func (c check) Read([]byte) (int, error) {
	if c != nil {
		if err := c(); err != nil {
			return 0, err
		}
	}
	return 0, io.EOF
}

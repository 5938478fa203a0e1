package download

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"strings"
	"time"
)

// ErrChanged reports that the bytes read so far are not the beginning of the file that the server
// has now.
var ErrChanged = errors.New("the file on the server changed during the download")

// Reader reads a file from start to end, over as many connections as it takes. What it delivers is
// always one version of the file.
type Reader struct {
	ctx     context.Context //nolint:containedctx // The reader lives only as long as one download.
	request Request
	body    io.ReadCloser
	err     error

	// size, version and hasRanges describe the last response that had the whole file.
	size      int64
	version   version
	hasRanges bool

	// offset and sum are the number and the hash of the bytes delivered.
	offset   int64
	sum      maphash.Hash
	failures int
}

// version has the headers that identify the contents of a file.
type version struct{ etag, modified string }

func versionOf(resp *http.Response) version {
	return version{resp.Header.Get("ETag"), resp.Header.Get("Last-Modified")}
}

// validator returns the value for If-Range, which does not allow a weak ETag, or "".
func (v version) validator() string {
	if strings.HasPrefix(v.etag, "W/") {
		return ""
	}
	return cmp.Or(v.etag, v.modified)
}

// Open begins the download. The caller must close the reader.
func (r Request) Open(ctx context.Context) (*Reader, error) {
	reader := &Reader{ctx: ctx, request: r}
	if err := reader.connect(); err != nil {
		if err = reader.retry(err); err != nil {
			return nil, err
		}
	}
	return reader, nil
}

// Size returns the file's size in bytes, or -1 if the server does not report it.
func (r *Reader) Size() int64 { return r.size }

// Read returns an error only after the last attempt has failed.
func (r *Reader) Read(p []byte) (int, error) {
	for r.err == nil {
		n, err := r.body.Read(p)
		if n > 0 {
			_, _ = r.sum.Write(p[:n])
			r.offset, r.failures = r.offset+int64(n), 0
		}
		switch {
		case err == nil, n > 0: // After an error, the next read fails too.
			return n, nil
		case r.offset == r.size, errors.Is(err, io.EOF) && r.size < 0:
			r.err = io.EOF
		case errors.Is(err, io.EOF):
			r.err = r.retry(errors.New("the server sent only a part of the file"))
		default:
			r.err = r.retry(err)
		}
	}
	return 0, r.err
}

// Close ends the download.
func (r *Reader) Close() error {
	if r.body == nil {
		return nil
	}
	return r.body.Close()
}

// retry connects again after a failure. It returns an error if that is pointless or keeps failing.
func (r *Reader) retry(err error) error {
	for ; err != nil; err = r.connect() {
		_ = r.Close()
		r.failures++
		switch attempts := cmp.Or(r.request.Attempts, defaultAttempts); {
		case r.ctx.Err() != nil, !isTransient(err), attempts == 1:
			return err
		case r.failures >= attempts:
			return fmt.Errorf("the download failed %d times in a row, after %d bytes: %w", r.failures, r.offset, err)
		}
		pause := cmp.Or(r.request.Pause, defaultPause) << (r.failures - 1)
		if status, ok := errors.AsType[*statusError](err); ok {
			pause = max(pause, status.retryAfter)
		}
		pause = min(pause, longestPause)
		if r.request.Log != nil {
			r.request.Log(fmt.Sprintf("the download failed after %d bytes, retrying in %s: %s", r.offset, pause, err))
		}
		select {
		case <-time.After(pause):
		case <-r.ctx.Done():
			return fmt.Errorf("%w while waiting to retry: %w", r.ctx.Err(), err)
		}
	}
	return nil
}

// connect gets a body that continues at the offset. It asks for a range only if the server can tell
// whether the file is still the same.
func (r *Reader) connect() error {
	header := http.Header{}
	if validator := r.version.validator(); r.offset > 0 && validator != "" {
		header.Set("Range", fmt.Sprintf("bytes=%d-", r.offset))
		header.Set("If-Range", validator)
	}
	resp, err := r.request.send(r.ctx, http.MethodGet, header)
	status, _ := errors.AsType[*statusError](err)
	switch {
	case status != nil && status.code == http.StatusRequestedRangeNotSatisfiable && len(header) > 0:
	case err != nil:
		return err
	case resp.StatusCode == http.StatusOK:
		r.body = resp.Body
		return r.skipDelivered(resp)
	case r.isContinuedBy(resp):
		r.body = resp.Body
		return nil
	default:
		_ = resp.Body.Close()
	}
	r.version = version{}
	return r.connect()
}

// isContinuedBy checks a partial response, because some servers ignore If-Range.
func (r *Reader) isContinuedBy(resp *http.Response) bool {
	var first, last, size int64
	_, err := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &size)
	hasOtherSize := r.size >= 0 && size != r.size
	if err != nil || first != r.offset || hasOtherSize {
		return false
	}
	if validator := versionOf(resp).validator(); validator != r.version.validator() && versionOf(resp) != (version{}) {
		return false
	}
	r.size = size
	return true
}

// skipDelivered reads a response with the whole file up to the offset, and checks that it has the
// bytes that were delivered.
func (r *Reader) skipDelivered(resp *http.Response) error {
	var sum maphash.Hash
	sum.SetSeed(r.sum.Seed())
	_, err := io.CopyN(&sum, resp.Body, r.offset)
	switch {
	case errors.Is(err, io.EOF), err == nil && sum.Sum64() != r.sum.Sum64():
		return ErrChanged
	case err != nil:
		return err
	}
	r.size, r.version, r.hasRanges = resp.ContentLength, versionOf(resp), resp.Header.Get("Accept-Ranges") == "bytes"
	return nil
}

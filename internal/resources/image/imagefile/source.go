package imagefile

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"

	"terraform-provider-proxmox/internal/resources/image/download"
)

// bufferSize is the size of each read and write of an image.
const bufferSize = 256 << 10

// Source is an image in a local file or at a URL.
type Source struct {
	// Path is the local file. Without it, Download is used.
	Path     string
	Download download.Request
	// Compression is "" or a format that can be unpacked. A tar archive inside a stream is unpacked too,
	// unless KeepsTar is set and the archive is not merely a wrapper of an OVA.
	Compression Format
	KeepsTar    bool
	// MaxBytes limits the file, both before and after it is unpacked.
	MaxBytes int64
	// Checksum is that of the file before it is unpacked. It may be empty.
	Checksum Checksum
	// Progress receives the number of bytes unpacked, now and then. It may be nil.
	Progress func(bytes int64)
}

// ReadError reports that a source could not be read, which says nothing about its contents.
type ReadError struct{ Err error }

func (e *ReadError) Error() string { return e.Err.Error() }
func (e *ReadError) Unwrap() error { return e.Err }

// ErrNotAtStart reports that an archive's disk cannot be found without reading the whole archive.
var ErrNotAtStart = &ReadError{errors.New("finding the disk would take the whole archive")}

// Inspect returns the format of the unpacked image, and reads little more than its first bytes.
func (s Source) Inspect(ctx context.Context) (Format, error) {
	var format Format
	err := unpacking{Source: s, inspects: true, use: func(image io.Reader) (err error) {
		format, err = peekFormat(bufio.NewReaderSize(image, headSize))
		return err
	}}.run(ctx)
	if err != nil {
		return "", err
	}
	return format, nil
}

func peekFormat(file *bufio.Reader) (Format, error) {
	head, err := file.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	return detect(head), nil
}

// unpacking is one pass over a source.
type unpacking struct {
	Source
	// use receives the image. If it is called again, the earlier call had another file.
	use func(image io.Reader) error
	// inspects is set if use reads only the beginning. Nothing is verified then.
	inspects bool
}

// run unpacks and verifies the source.
func (u unpacking) run(ctx context.Context) error {
	file, err := u.open(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if file.size > u.MaxBytes {
		return u.tooLarge()
	}
	err = u.unpack(ctx, file)
	return cmp.Or(file.err, err) // A decoder would report a failed read as damage.
}

func (u unpacking) unpack(ctx context.Context, file *input) error {
	stream := u.limited(ctx, file)
	var digest hash.Hash
	if u.Checksum.Algorithm != "" && !u.inspects {
		digest = algorithms[u.Checksum.Algorithm]()
		stream = io.TeeReader(stream, digest)
	}
	packed := bufio.NewReaderSize(stream, bufferSize)
	format, err := peekFormat(packed)
	if err == nil {
		err = u.checkCompression(format)
	}
	switch {
	case err != nil:
	case u.Compression == Zip:
		err = u.unzip(file, packed)
	default:
		err = u.unstream(ctx, packed)
	}
	if err != nil || digest == nil {
		return err
	}
	if _, err := io.Copy(io.Discard, stream); err != nil {
		return err
	}
	return u.Checksum.verify(digest)
}

// checkCompression compares the configured compression with the file's format.
func (u unpacking) checkCompression(found Format) error {
	switch {
	case u.Compression == "" || u.Compression == found:
		return nil
	case found == Empty:
		return errTruncated
	case found.CanUnpack():
		return fmt.Errorf("it is %s, not %s: set compression = %q", found.Phrase(), u.Compression.Phrase(), found)
	case found.IsPacked():
		return fmt.Errorf("it is %s, not %s: %s", found.Phrase(), u.Compression.Phrase(), UnpackYourself)
	case found.IsDisk():
		return fmt.Errorf("it is %s, not %s. If it is not compressed, omit compression", found.Phrase(), u.Compression.Phrase())
	}
	return fmt.Errorf("it is %s, not %s: use the image itself, or a URL that leads straight to it", found.Phrase(), u.Compression.Phrase())
}

// unstream passes on a file that can be unpacked as it is read.
func (u unpacking) unstream(ctx context.Context, packed *bufio.Reader) error {
	decoded, err := decompress(packed, u.Compression)
	if err != nil {
		return err
	}
	defer decoded.release()
	stream := bufio.NewReader(u.limited(ctx, decoded))
	format, err := peekFormat(stream)
	switch {
	case err != nil:
		return err
	case format != Tar, u.Compression == "":
		return u.use(stream)
	case u.KeepsTar && u.Compression != Tar:
		stream = bufio.NewReaderSize(stream, bufferSize)
		start, err := stream.Peek(bufferSize)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if !wrapsOVA(start) {
			return u.use(stream)
		}
	}
	if err := u.fromTar(stream); err != nil || u.inspects {
		return err
	}
	_, err = io.Copy(io.Discard, stream) // The stream's own checksum is at its end.
	return err
}

// unzip passes on the disk of a zip archive, whose directory is at its end.
func (u unpacking) unzip(file *input, packed io.Reader) error {
	switch {
	case u.Path != "", u.inspects && file.parts != nil:
		return u.fromZip(file, file.size)
	case u.inspects:
		return ErrNotAtStart
	}
	saved, err := newTemporary()
	if err != nil {
		return err
	}
	defer saved.remove()
	size, err := io.Copy(io.NewOffsetWriter(saved, 0), packed)
	if err != nil {
		return err
	}
	return u.fromZip(saved, size)
}

// input is an open source. It keeps the first error of a read.
type input struct {
	io.ReadCloser
	// size is -1 and parts is nil if a server does not offer them.
	size  int64
	parts io.ReaderAt
	err   error
}

func (s Source) open(ctx context.Context) (*input, error) {
	if s.Path == "" {
		body, err := s.Download.Open(ctx)
		if err != nil {
			return nil, &ReadError{err}
		}
		return &input{ReadCloser: body, size: body.Size(), parts: body.Ranges()}, nil
	}
	info, err := os.Stat(s.Path)
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", s.Path)
	}
	if err != nil {
		return nil, &ReadError{err}
	}
	file, err := os.Open(s.Path)
	if err != nil {
		return nil, &ReadError{err}
	}
	return &input{ReadCloser: file, size: info.Size(), parts: file}, nil
}

func (in *input) Read(p []byte) (int, error) { return in.note(in.ReadCloser.Read(p)) }

func (in *input) ReadAt(p []byte, offset int64) (int, error) {
	return in.note(in.parts.ReadAt(p, offset))
}

func (in *input) note(n int, err error) (int, error) {
	if err != nil && !errors.Is(err, io.EOF) && in.err == nil {
		in.err = &ReadError{err}
	}
	return n, err
}

// limited returns a reader that fails above the size limit, and when the context ends.
func (s Source) limited(ctx context.Context, stream io.Reader) io.Reader {
	var read int64
	return readerFunc(func(p []byte) (int, error) {
		if ctx.Err() != nil {
			return 0, &ReadError{ctx.Err()}
		}
		n, err := stream.Read(p)
		read += int64(n)
		if read > s.MaxBytes {
			return 0, s.tooLarge()
		}
		return n, err
	})
}

type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (s Source) tooLarge() error {
	return fmt.Errorf("it is larger than %d GiB: raise max_size_gib", s.MaxBytes>>30)
}

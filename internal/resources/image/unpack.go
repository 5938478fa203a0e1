package image

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// bufferSize is the size of each read and write of an image.
const bufferSize = 256 << 10

// compressions maps the formats that the provider unpacks to their magic bytes.
var compressions = map[string]string{"gz": "\x1f\x8b", "xz": "\xfd7zXZ\x00", "zst": "\x28\xb5\x2f\xfd", "bz2": "BZh"}

// compressionOf detects the compression from a file's first bytes, or returns "".
func compressionOf(head []byte) string {
	for name, magic := range compressions {
		if bytes.HasPrefix(head, []byte(magic)) {
			return name
		}
	}
	return ""
}

// unpack returns a reader of the decompressed stream. compression may be "".
func unpack(packed io.Reader, compression string) (io.ReadCloser, error) {
	buffered := bufio.NewReaderSize(packed, bufferSize)
	head, _ := buffered.Peek(8)
	if is := compressionOf(head); compression != "" && is != "" && is != compression {
		return nil, fmt.Errorf("it is compressed with %s, not %s: set compression = %q", is, compression, is)
	}
	var reader io.Reader
	var err error
	switch compression {
	case "gz":
		reader, err = gzip.NewReader(buffered)
	case "xz":
		reader, err = xz.NewReader(bufio.NewReaderSize(&xzInput{reader: buffered}, bufferSize))
	case "bz2":
		reader = bzip2.NewReader(buffered)
	case "zst":
		decoder, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return decoder.IOReadCloser(), nil
	default:
		reader = buffered
	}
	if err != nil {
		return nil, unpackError(compression, err)
	}
	return io.NopCloser(reader), nil
}

// xzInput returns an error at the end of an xz file that has no footer. The decoder treats a file
// that is truncated between two blocks as complete.
type xzInput struct {
	reader io.Reader
	// tail holds the last bytes read.
	tail []byte
}

func (x *xzInput) Read(p []byte) (int, error) {
	const footerSize, tailSize = 12, 64 << 10 // Zeros may follow the footer.
	n, err := x.reader.Read(p)
	x.tail = append(x.tail, p[max(n-tailSize, 0):n]...)
	x.tail = x.tail[max(len(x.tail)-tailSize, 0):]
	if !errors.Is(err, io.EOF) {
		return n, err
	}
	footer := bytes.TrimRight(x.tail, "\x00")
	footer = footer[max(len(footer)-footerSize, 0):]
	if len(footer) < footerSize || string(footer[10:]) != "YZ" || crc32.ChecksumIEEE(footer[4:10]) != binary.LittleEndian.Uint32(footer) {
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

// unpackError explains a failed read of a stream.
func unpackError(compression string, err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return errors.New("it is empty or truncated")
	case compression == "":
		return err
	}
	return fmt.Errorf("it cannot be unpacked as %s; it is damaged or not compressed: %w", compression, err)
}

// headSize is the number of bytes needed to detect an image's format.
const headSize = 512

// formatOf detects a disk image's format from its first bytes, and returns its extension.
func formatOf(head []byte) string {
	const tarMagicAt = 257
	switch {
	case bytes.HasPrefix(head, []byte(qcow2Magic)):
		return ".qcow2"
	case bytes.HasPrefix(head, []byte("KDMV")):
		return ".vmdk"
	case len(head) > tarMagicAt && bytes.HasPrefix(head[tarMagicAt:], []byte("ustar")):
		return ".ova"
	}
	return ".raw"
}

const qcow2Magic = "QFI\xfb"

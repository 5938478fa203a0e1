package imagefile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/flate"
)

const (
	// maxTrailer is the most that may follow a compressed stream, apart from padding. OpenWrt appends
	// up to 31 KiB of metadata and signature.
	maxTrailer = 64 << 10
	// maxGzipHeader is the size of a gzip header with the longest file name.
	maxGzipHeader = 10 + 256
	// bzip2Block begins each block of bzip2.
	bzip2Block = "\x31\x41\x59\x26\x53\x59"
)

var errAfterEnd = errors.New("more data follows its end than a signature, so the image would be incomplete. If that is intended, " + UnpackYourself)

// skipZeros reads past padding.
func skipZeros(file *bufio.Reader) error {
	for {
		if _, err := file.Peek(1); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		buffered, _ := file.Peek(file.Buffered())
		rest := len(bytes.TrimLeft(buffered, "\x00"))
		if _, err := file.Discard(len(buffered) - rest); err != nil || rest > 0 {
			return err
		}
	}
}

// checkTrailer reads what follows a compressed stream, and returns an error unless that may be a
// signature. The tools ignore it, even if it is the rest of the image behind a damaged header.
func checkTrailer(file *bufio.Reader) error {
	trailer, err := io.ReadAll(io.LimitReader(file, maxTrailer))
	if err == nil {
		err = skipZeros(file)
	}
	if err != nil {
		return err
	}
	hasStreamMagic := bytes.Contains(trailer, []byte(gzipMagic)) || bytes.Contains(trailer, []byte(bzip2Block))
	if file.Buffered() > 0 || hasStreamMagic || hasDeflatedData(trailer) {
		return errAfterEnd
	}
	return nil
}

// hasDeflatedData reports whether a gzip member's data and checksum follow a header of any content.
func hasDeflatedData(member []byte) bool {
	for start := range min(len(member), maxGzipHeader+1) {
		rest, sum := bytes.NewReader(member[start:]), crc32.NewIEEE()
		size, err := io.Copy(sum, flate.NewReader(rest)) // At most maxTrailer bytes are unpacked, and not kept.
		var stated uint32
		hasData := err == nil && size > 0
		if hasData && binary.Read(rest, binary.LittleEndian, &stated) == nil && stated == sum.Sum32() {
			return true
		}
	}
	return false
}

package image

import (
	"bytes"
	"context"
	"crypto/md5"  //nolint:gosec // The user chooses the algorithm of the checksum.
	"crypto/sha1" //nolint:gosec // The same.
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
)

const (
	// defaultMaxSizeGiB limits the size of a file that the provider downloads or unpacks.
	defaultMaxSizeGiB = 64
	// progressStep is the number of bytes between progress log lines.
	progressStep = 256 << 20
)

var algorithms = map[string]func() hash.Hash{
	"md5": md5.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New,
}

// origin is a local file or a URL that the provider reads itself.
type origin struct {
	proxmox.Download
	path     string
	maxBytes int64
}

func (o origin) String() string { return o.path + codec.HideURLSecrets(o.URL) }

// open opens the origin without unpacking it.
func (o origin) open(ctx context.Context) (io.ReadCloser, error) {
	if o.path != "" {
		return os.Open(o.path)
	}
	resp, err := o.request(ctx, http.MethodGet)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// size returns the size that the server reports for the URL, or -1.
func (o origin) size(ctx context.Context) (int64, error) {
	resp, err := o.request(ctx, http.MethodHead)
	if err != nil {
		return 0, err
	}
	return resp.ContentLength, resp.Body.Close()
}

// request returns the server's successful response for the URL.
func (o origin) request(ctx context.Context, method string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, o.URL, nil)
	if err != nil {
		return nil, errInvalidURL // The parser's error quotes parts of the URL.
	}
	client := http.Client{Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		DisableCompression: true,                                        // Some servers report a .gz file's compression as its Content-Encoding.
		TLSClientConfig:    &tls.Config{InsecureSkipVerify: o.Insecure}, //nolint:gosec // verify_certificates = false.
	}}
	resp, err := client.Do(req)
	switch {
	case err != nil:
		return nil, err
	case resp.StatusCode != http.StatusOK:
		err = fmt.Errorf("the server responded with %s", resp.Status)
	case resp.ContentLength > o.maxBytes:
		err = o.tooLarge()
	default:
		return resp, nil
	}
	_ = resp.Body.Close()
	return nil, err
}

func (o origin) tooLarge() error {
	return fmt.Errorf("it is larger than %d GiB: raise max_size_gib", o.maxBytes>>30)
}

// head reads the first bytes of the unpacked image.
func (o origin) head(ctx context.Context) ([]byte, error) {
	packed, err := o.open(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = packed.Close() }()
	image, err := unpack(packed, o.Compression)
	if err != nil {
		return nil, err
	}
	defer func() { _ = image.Close() }()
	head, err := io.ReadAll(io.LimitReader(image, headSize))
	if err != nil {
		return nil, unpackError(o.Compression, err)
	}
	return head, nil
}

// staged is an image in a temporary file. PVE does not accept an upload of unknown length.
type staged struct {
	file   *os.File
	size   int64
	sha256 string
}

// stage downloads, verifies and unpacks an image. The caller must close the result.
func (o origin) stage(ctx context.Context, to proxmox.File) (*staged, error) {
	file, err := os.CreateTemp("", "proxmox-image-")
	if err != nil {
		return nil, err
	}
	// An unlinked file disappears even if the process is killed. Windows does not allow this.
	_ = os.Remove(file.Name())
	s := &staged{file: file}
	if err = o.copyTo(ctx, s); err == nil && to.Content == "import" {
		err = s.checkFormat(to.Name)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (o origin) copyTo(ctx context.Context, s *staged) error {
	source, err := o.open(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	var checksum hash.Hash
	packed := io.LimitReader(source, o.maxBytes+1)
	if newHash := algorithms[o.Algorithm]; newHash != nil {
		checksum = newHash()
		packed = io.TeeReader(packed, checksum)
	}
	image, err := unpack(packed, o.Compression)
	if err != nil {
		return err
	}
	defer func() { _ = image.Close() }()
	if err := s.fill(ctx, image, o); err != nil || checksum == nil {
		return err
	}
	if _, err := io.Copy(io.Discard, packed); err != nil {
		return err
	}
	if got := hex.EncodeToString(checksum.Sum(nil)); got != o.Checksum {
		return fmt.Errorf("checksum mismatch: the download has %s:%s. Set checksum to that of the file at the URL, before it is unpacked", o.Algorithm, got)
	}
	return nil
}

// fill writes an image to the file. Blocks of zeros, which make up most of a disk, become holes.
func (s *staged) fill(ctx context.Context, image io.Reader, o origin) error {
	digest, buffer, zeros := sha256.New(), make([]byte, bufferSize), make([]byte, bufferSize)
	for {
		n, err := image.Read(buffer)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case s.size+int64(n) > o.maxBytes:
			return o.tooLarge()
		case err != nil && (!errors.Is(err, io.EOF) || s.size+int64(n) == 0):
			return unpackError(o.Compression, err)
		}
		if !bytes.Equal(buffer[:n], zeros[:n]) {
			if _, err := s.file.WriteAt(buffer[:n], s.size); err != nil {
				return fmt.Errorf("%w; set TMPDIR to a directory with room for the unpacked image", err)
			}
		}
		digest.Write(buffer[:n])
		if s.size += int64(n); s.size%progressStep < int64(n) {
			tfbase.LogInfo(ctx, fmt.Sprintf("prepared %d MiB of %s for the upload", s.size>>20, o))
		}
		if err != nil {
			s.sha256 = hex.EncodeToString(digest.Sum(nil))
			return s.file.Truncate(s.size)
		}
	}
}

// checkFormat rejects a disk image that is named .raw but is not raw, since PVE would import its
// bytes as a disk. PVE checks the other formats itself.
func (s *staged) checkFormat(name string) error {
	head := make([]byte, headSize)
	n, _ := s.file.ReadAt(head, 0)
	switch format, compression := formatOf(head[:n]), compressionOf(head[:n]); {
	case filepath.Ext(name) != ".raw":
	case compression != "":
		return fmt.Errorf("it is still compressed with %s: set compression, and use a file that is compressed only once", compression)
	case format == ".ova":
		return errors.New("it is a tar archive, not a raw disk: extract the disk or, for an OVA, set a file_name that ends in .ova")
	case format != ".raw":
		return fmt.Errorf("it is not a raw disk: set a file_name that ends in %s", format)
	}
	return nil
}

// source returns the staged file as an upload source.
func (s *staged) source(ctx context.Context, name string) proxmox.Source {
	return proxmox.LocalFile{Size: s.size, SHA256: s.sha256, Open: func() io.Reader {
		return &upload{ctx: ctx, path: name, size: s.size, file: io.NopCloser(io.NewSectionReader(s.file, 0, s.size))}
	}}
}

func (s *staged) close() {
	_ = s.file.Close()
	_ = os.Remove(s.file.Name())
}

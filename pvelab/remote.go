package pvelab

import (
	"bytes"
	"cmp"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
)

// remoteFile is a file that a server provides at a URL.
type remoteFile struct {
	// data is nil for a synthetic file.
	data []byte
	size int64
	// unpackedSize is the decompressed size of a synthetic file. 0 means the same as size.
	unpackedSize int64
	// kind is the media type, if the server reports one.
	kind string
	// name is the file name in Content-Disposition, if the server sends one.
	name string
	// algorithm and checksum are those that the file was downloaded with.
	algorithm, checksum string
}

// remote stands in for the servers that nodes download files from. If the server is unreachable,
// the file is nil. If it responds with an error, the file is non-nil and the error is the HTTP
// status.
type remote func(ctx context.Context, url string) (*remoteFile, error)

// syntheticSize is the size of synthetic files in bytes.
const syntheticSize = 64 << 20

// maxRedirects is the limit of [http.DefaultClient].
const maxRedirects = 10

// loopbackClient follows redirects only to loopback servers.
var loopbackClient = &http.Client{CheckRedirect: func(next *http.Request, via []*http.Request) error {
	if !isLoopback(next.URL) || len(via) >= maxRedirects {
		return http.ErrUseLastResponse
	}
	return nil
}}

func isLoopback(u *url.URL) bool {
	return u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
}

// fetch makes real requests only to loopback servers, which belong to tests. For any other host it
// returns a synthetic file, so the lab needs no network.
func fetch(ctx context.Context, from string) (*remoteFile, error) {
	parsed, err := url.Parse(from)
	if err != nil {
		return nil, err
	}
	if !isLoopback(parsed) {
		return &remoteFile{size: syntheticSize}, nil
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return nil, err
	}
	response, err := loopbackClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if target, err := response.Location(); err == nil && !isLoopback(target) {
		return &remoteFile{size: syntheticSize}, nil
	}
	if response.StatusCode != http.StatusOK {
		return &remoteFile{}, errors.New(response.Status)
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, maxUpload))
	if err != nil {
		return nil, err
	}
	_, disposition, _ := mime.ParseMediaType(response.Header.Get("Content-Disposition"))
	return &remoteFile{data: data, size: int64(len(data)), kind: response.Header.Get("Content-Type"), name: disposition["filename"]}, nil
}

// hostOf returns the host and port that wget connects to.
func hostOf(from string) (string, error) {
	parsed, err := url.Parse(from)
	if err != nil {
		return "", fail("download failed: %s: Invalid URL", from)
	}
	port := parsed.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[parsed.Scheme]
	}
	return net.JoinHostPort(parsed.Hostname(), port), nil
}

// unpack decompresses the file in place.
func (f *remoteFile) unpack(compression string) error {
	f.algorithm, f.checksum = "", ""
	if f.data == nil {
		f.size = cmp.Or(f.unpackedSize, f.size)
		return nil
	}
	if compression == "zst" && bytes.HasPrefix(f.data, []byte("\x1f\x8b")) { // zstd also reads gzip.
		compression = "gz"
	}
	var from io.Reader
	var err error
	switch compression {
	case "gz":
		if from, err = gzip.NewReader(bytes.NewReader(f.data)); err != nil {
			return fail("command 'zcat' failed: exit code 1")
		}
	case "bz2":
		from = bzip2.NewReader(bytes.NewReader(f.data))
	default:
		return fail("the lab unpacks gz and bz2 only, not %s", compression)
	}
	if f.data, err = io.ReadAll(io.LimitReader(from, maxUpload)); err != nil {
		return fail("command '%s' failed: %s", compression, err)
	}
	f.size = int64(len(f.data))
	return nil
}

// storeDownload stores a downloaded file as the volume's content.
func (v *volume) storeDownload(file *remoteFile) {
	v.data, v.loaded = file.data, *file
	if v.content != "import" {
		return
	}
	v.virtual = templateDisk
	if file.data != nil {
		v.virtual = virtualSizeOf(v.format, file.data)
	}
}

package imagefile

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/resources/image/download"
)

// rawDisk is the unpacked content of the files in testdata, which testdata/make.sh creates.
var rawDisk = strings.Repeat("boot", 128) + strings.Repeat("\x00", 600<<10) + strings.Repeat("data", 128) + strings.Repeat("\x00", 600<<10)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fixture(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	return string(content)
}

func gzipped(content string) string {
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	_, _ = io.WriteString(writer, content)
	_ = writer.Close()
	return packed.String()
}

// tarOf and zipOf take names and contents in turn.
func tarOf(files ...string) string {
	var packed bytes.Buffer
	writer := tar.NewWriter(&packed)
	for i := 0; i < len(files); i += 2 {
		_ = writer.WriteHeader(&tar.Header{Name: files[i], Size: int64(len(files[i+1]))})
		_, _ = io.WriteString(writer, files[i+1])
	}
	_ = writer.Close()
	return packed.String()
}

// withoutMagic converts the first header of a tar archive to the format of Unix V7.
func withoutMagic(archive string) string {
	head, sum := archive[:148]+"        "+archive[156:257]+strings.Repeat("\x00", 255), 0
	for _, b := range []byte(head) {
		sum += int(b)
	}
	return fmt.Sprintf("%s%06o\x00 %s%s", head[:148], sum, head[156:], archive[512:])
}

func zipOf(files ...string) string {
	var packed bytes.Buffer
	writer := zip.NewWriter(&packed)
	for i := 0; i < len(files); i += 2 {
		file, _ := writer.Create(files[i])
		_, _ = io.WriteString(file, files[i+1])
	}
	_ = writer.Close()
	return packed.String()
}

func local(t *testing.T, content string, compression Format) Source {
	t.Helper()
	path := filepath.Join(t.TempDir(), "image")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return Source{Path: path, Compression: compression, MaxBytes: 1 << 30}
}

func served(t *testing.T, compression Format, handler http.HandlerFunc) Source {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return Source{Download: download.Request{URL: server.URL, Pause: time.Millisecond}, Compression: compression, MaxBytes: 1 << 30}
}

func withRanges(content string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
	}
}

func sumOf(content string) Checksum {
	return Checksum{"sha256", fmt.Sprintf("%x", sha256.Sum256([]byte(content)))}
}

// unpacked stages a source, and returns the file's contents.
func unpacked(t *testing.T, source Source) (string, error) {
	t.Helper()
	staged, err := source.Stage(t.Context(), func(Format) error { return nil })
	if err != nil {
		return "", err
	}
	defer staged.Close()
	content, err := io.ReadAll(staged.Open())
	if staged.SHA256 != sumOf(string(content)).Value {
		t.Errorf("the SHA-256 is %s, which is not that of the file", staged.SHA256)
	}
	return string(content), err
}

func TestFilesThatVendorsShip(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	gz, half := fixture(t, "disk.raw.gz"), len(rawDisk)/2
	for name, packed := range map[string]string{
		"gzip":                   gz,
		"gzip with a signature":  gz + "# signature\n",
		"gzip with zeros":        gz + strings.Repeat("\x00", 300<<10),
		"gzip in members":        gzipped(rawDisk[:half]) + gzipped("") + gzipped(rawDisk[half:]) + "x",
		"gzip in padded members": gzipped(rawDisk[:half]) + strings.Repeat("\x00", 300<<10) + gzipped(rawDisk[half:]),
		"gzip of OpenWrt":        gz + "\x00\x00\x00\x00\x00\x00\x00\x00{\"version\": 1}\nFWx0\x9a\x01\xc3\x7f\x01\x00\x00\x00\x00\x00\x00\x27",
		"bzip2 with zeros":       fixture(t, "disk.raw.bz2") + strings.Repeat("\x00", 300<<10),
		"bzip2":                  fixture(t, "disk.raw.bz2"),
		"bzip2 with a signature": fixture(t, "disk.raw.bz2") + "# signature\n",
		"xz":                     fixture(t, "disk.raw.xz"),
		"xz with x86 filter":     fixture(t, "x86.xz"),
		"xz with delta filter":   fixture(t, "delta.xz"),
		"xz in streams":          fixture(t, "streams.xz"),
		"zstd":                   fixture(t, "disk.raw.zst"),
		"zstd, long window":      fixture(t, "long.zst"),
		"pzstd":                  fixture(t, "pzstd.zst"),
		"sparse tar.xz":          fixture(t, "sparse.tar.xz"),
		"sparse POSIX tar.gz":    fixture(t, "posix.tar.gz"),
		"tar":                    tarOf("./", "", "._disk.raw", "junk", "kernel", rawDisk+"longer", "disk.raw", rawDisk, "README.md", "text"),
		"tar, no extension":      tarOf("README", "text", "disk", rawDisk),
		"tar, oldest format":     gzipped(withoutMagic(tarOf("disk.raw", rawDisk))),
		"tar, name like a magic": tarOf("COWDB.raw", rawDisk),
		"zip64":                  fixture(t, "zip64.zip"),
		"zip of macOS":           zipOf("x/", "", "x/.DS_Store", "junk", "x/Disk.IMG", rawDisk, "__MACOSX/x/._Disk.IMG", "junk"),
	} {
		compression := detect([]byte(packed[:min(len(packed), headSize)]))
		remote := served(t, compression, withRanges(packed))
		remote.Checksum = sumOf(packed)
		sources := []Source{local(t, packed, compression), remote}
		if strings.Contains(name, "long window") {
			sources = sources[:1] // Reusing a window's memory means clearing it.
		} else if format, err := remote.Inspect(t.Context()); format != Raw {
			t.Errorf("%s: the format is %q, %v", name, format, err)
		}
		for _, source := range sources {
			if content, err := unpacked(t, source); content != rawDisk {
				t.Errorf("%s: got %d bytes, %v; want the disk", name, len(content), err)
			}
		}
	}
}

func TestFilesThatDoNotUnpack(t *testing.T) {
	t.Parallel()
	flip := func(content string, at int) string {
		return content[:at] + string([]byte{^content[at]}) + content[at+1:]
	}
	inTar, inZip, long := gzipped(tarOf("a.raw", "one")), zipOf("a.raw", "one"), fixture(t, "long.zst")
	for _, test := range []struct {
		packed      string
		compression Format
		want        string
	}{
		{fixture(t, "arm64.xz"), XZ, "the ARM64 filter of xz"},
		{long[:5] + "\xb0" + long[6:], Zstd, "memory limit"},
		{flip(fixture(t, "disk.raw.xz"), 80), XZ, "it is damaged"},
		{flip(inTar, len(inTar)-6), Gzip, "it is damaged"},
		{flip(inZip, strings.Index(inZip, "PK\x07\x08")+4), Zip, "it is damaged"},
		{gzipped("one") + gzipped("two")[:12], Gzip, "truncated"},
		{gzipped("one") + "XX" + gzipped(rawDisk)[2:], Gzip, "would be incomplete"},
		{gzipped("one") + "\x00\x00\x00\x00" + fixture(t, "disk.raw.gz")[4:], Gzip, "would be incomplete"},
		{gzipped("one") + "# signature\n" + gzipped("two"), Gzip, "would be incomplete"},
		{gzipped("one") + strings.Repeat("data", 20<<10), Gzip, "would be incomplete"},
		{fixture(t, "disk.raw.bz2") + flip(fixture(t, "disk.raw.bz2"), 0), Bzip2, "would be incomplete"},
		{fixture(t, "disk.raw.bz2") + "\x00\x00\x00\x00" + fixture(t, "disk.raw.bz2"), Bzip2, "would be incomplete"},
		{gzipped(tarOf("install.sh", "#!/bin/sh\necho hi\n", "README", "notes")), Gzip, "no disk image"},
		{gzipped(tarOf("a.raw", "one")[:1024]), Gzip, "truncated"},
		{tarOf("a.raw", "one", "b.qcow2", "two"), Tar, `2 disks ("a.raw", "b.qcow2")`},
		{zipOf("a.vmdk", "one", "a-flat.vmdk", "two"), Zip, `2 disks ("a.vmdk", "a-flat.vmdk")`},
		{tarOf("bin/sh", "one", "etc/passwd", "two"), Tar, `set content = "vztmpl"`},
		{tarOf("./boot/boot.img", "one", "./etc/passwd", "two"), Tar, "contains a root file system"},
		{tarOf("bin/sh", "one", "bin/ls", "two"), Tar, "no disk image"},
		{zipOf(), Zip, "no disk image"},
		{fixture(t, "encrypted.zip"), Zip, "encrypted"},
		{fixture(t, "bzip2.zip"), Zip, "method bzip2"},
		{zipOf("a.raw", "one"), Gzip, `set compression = "zip"`},
		{inTar, Tar, `set compression = "gz"`},
		{rawDisk, XZ, "omit compression"},
		{"<!DOCTYPE html><p>Log in", XZ, "a web page"},
	} {
		if _, err := unpacked(t, local(t, test.packed, test.compression)); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("got %v, want %q", err, test.want)
		}
	}
}

func TestOVAIsTakenOutOfItsWrapper(t *testing.T) {
	t.Parallel()
	ova := tarOf("app.ovf", "<Envelope/>", "disk.vmdk", "KDMV"+rawDisk)
	for name, packed := range map[string]string{"app.ova.gz": ova, "app.tar.gz": tarOf("README", "text", "app.ova", ova)} {
		source := local(t, gzipped(packed), Gzip)
		source.KeepsTar = true
		if content, err := unpacked(t, source); content != ova {
			t.Errorf("%s: got %d bytes, %v; want the OVA's %d", name, len(content), err, len(ova))
		}
	}
}

func TestArchiveCutAnywhereIsRejected(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, whole := range []string{
		fixture(t, "disk.raw.gz"), fixture(t, "disk.raw.xz"), fixture(t, "disk.raw.zst"), fixture(t, "disk.raw.bz2"),
		gzipped(tarOf("a.raw", "one")), tarOf("a.raw", "one"), zipOf("a.raw", "one"),
	} {
		source := local(t, whole, detect([]byte(whole)))
		for size := len(whole) - 1; size >= 0; size-- {
			if size > 14 && size < len(whole)-28 && size%97 != 0 && size%512 != 0 {
				continue
			}
			must(t, os.Truncate(source.Path, int64(size)))
			if content, err := unpacked(t, source); err == nil {
				t.Errorf("%s: %d of %d bytes unpack to %d, want an error", source.Compression, size, len(whole), len(content))
			}
		}
	}
}

func TestStagingHasALimitAndLeavesNoFile(t *testing.T) {
	var sources []Source
	for _, name := range []string{"disk.raw.gz", "sparse.tar.xz", "zip64.zip"} {
		sources = append(sources, local(t, fixture(t, name), Named(name)))
	}
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir)
	for _, source := range sources {
		source.MaxBytes = int64(len(rawDisk)) - 1
		if _, err := unpacked(t, source); !strings.Contains(fmt.Sprint(err), "max_size_gib") {
			t.Errorf("%s above the limit: got %v, want an error that names max_size_gib", source.Compression, err)
		}
		source.MaxBytes++
		staged, err := source.Stage(t.Context(), func(Format) error { return nil })
		must(t, err)
		// The file is unlinked even while in use, so that a kill leaves nothing behind.
		if left, _ := os.ReadDir(dir); len(left) != 0 && runtime.GOOS != "windows" {
			t.Errorf("got temporary files %v, want none", left)
		}
		staged.Close()
		if left, _ := os.ReadDir(dir); len(left) != 0 {
			t.Errorf("got temporary files %v at the end, want none", left)
		}
	}
}

func TestDownloadStartsOverIfTheFileChanges(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	source := served(t, "", func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) > 1 {
			withRanges(rawDisk)(w, r)
			return
		}
		w.Header().Set("Content-Length", "9000000")
		_, _ = io.WriteString(w, strings.Repeat("old!", len(rawDisk)/2))
	})
	if content, err := unpacked(t, source); content != rawDisk || requests.Load() != 3 {
		t.Errorf("got %d bytes, %v, after %d requests; want the new file after 3", len(content), err, requests.Load())
	}
}

func TestInspectionReadsNoWholeArchive(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("\x00", inspectedBytes)
	if format, err := local(t, tarOf("a.qcow2", "QFI\xfb"+large, "b.raw", "two"), Tar).Inspect(t.Context()); format != QCOW2 {
		t.Errorf("a large disk at the start: got %q, %v", format, err)
	}
	noRanges := served(t, Zip, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, zipOf("a.raw", "one")) })
	for _, source := range []Source{local(t, tarOf("initrd", large, "a.raw", "one"), Tar), noRanges} {
		if format, err := source.Inspect(t.Context()); !errors.Is(err, ErrNotAtStart) {
			t.Errorf("%s: got %q, %v; want no result", source.Compression, format, err)
		}
		if content, err := unpacked(t, source); content != "one" {
			t.Errorf("%s: got %d bytes, %v", source.Compression, len(content), err)
		}
	}
}

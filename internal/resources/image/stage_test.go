package image

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func localOrigin(path, compression string, maxBytes int64) origin {
	return origin{Download: proxmox.Download{Compression: compression}, path: path, maxBytes: maxBytes}
}

func TestArchiveCutAnywhereIsRefused(t *testing.T) {
	t.Parallel()
	cut := filepath.Join(t.TempDir(), "cut")
	for compression := range compressions {
		whole, err := os.ReadFile("testdata/disk.raw." + compression)
		must(t, err)
		for size := range whole {
			if size > 14 && size < len(whole)-28 && size%97 != 0 {
				continue
			}
			must(t, os.WriteFile(cut, whole[:size], 0o600))
			if image, err := localOrigin(cut, compression, 1<<30).stage(t.Context(), proxmox.File{}); err == nil {
				t.Errorf("%s: %d of %d bytes unpack to %d, want an error", compression, size, len(whole), image.size)
				image.close()
			}
		}
	}
}

func TestStagingHasALimitAndLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	if _, err := localOrigin("testdata/disk.raw.gz", "gz", 1<<20).stage(t.Context(), proxmox.File{}); err == nil || !strings.Contains(err.Error(), "max_size_gib") {
		t.Errorf("above the limit: got %v, want an error that names max_size_gib", err)
	}
	image, err := localOrigin("testdata/disk.raw.gz", "gz", 2<<20).stage(t.Context(), proxmox.File{})
	must(t, err)
	defer image.close()
	// The file is unlinked even while in use, so that a kill leaves nothing behind.
	if left, _ := os.ReadDir(dir); len(left) != 0 && runtime.GOOS != "windows" {
		t.Errorf("got temporary files %v, want none", left)
	}
}

// BenchmarkStage unpacks and hashes a 2 GiB disk with 64 MiB of data. It reports the time relative
// to the command-line tool, which does not hash.
func BenchmarkStage(b *testing.B) {
	disk := filepath.Join(b.TempDir(), "disk.raw")
	random := rand.New(rand.NewPCG(1, 1))
	var data []byte
	for len(data) < 64<<20 {
		data = strconv.AppendUint(append(data, " block "...), random.Uint64N(1<<20), 36)
	}
	must(b, os.WriteFile(disk, data, 0o600))
	must(b, os.Truncate(disk, 2<<30))
	for compression, tool := range map[string]string{"xz": "xz", "zst": "zstd"} {
		b.Run(compression, func(b *testing.B) {
			if _, err := exec.LookPath(tool); err != nil {
				b.Skip(err)
			}
			packed := disk + "." + compression
			must(b, exec.CommandContext(b.Context(), tool, "-1", "-k", "-q", "-f", disk).Run())
			b.ReportAllocs()
			begun := time.Now()
			must(b, exec.CommandContext(b.Context(), tool, "-d", "-c", packed).Run())
			byTool := time.Since(begun)
			for b.Loop() {
				image, err := localOrigin(packed, compression, 4<<30).stage(b.Context(), proxmox.File{})
				must(b, err)
				image.close()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(byTool), "x-tool")
		})
	}
}

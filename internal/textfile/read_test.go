package textfile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/textfile"
)

func TestReadRejectsALargeFile(t *testing.T) {
	t.Parallel()
	for size, fits := range map[int64]bool{4 << 20: true, 4<<20 + 1: false, 6 << 30: false} {
		file, err := os.Create(filepath.Join(t.TempDir(), "secret"))
		if err != nil || file.Truncate(size) != nil || file.Close() != nil {
			t.Fatalf("cannot create a sparse file of %d bytes: %v", size, err)
		}
		switch content, err := textfile.Read(file.Name()); {
		case fits && int64(len(content)) != size:
			t.Errorf("read %d of %d bytes: %v", len(content), size, err)
		case !fits && (err == nil || !strings.Contains(err.Error(), file.Name()+" is too large") || !strings.Contains(err.Error(), "4 MiB")):
			t.Errorf("%d bytes: got %v, want the file and the limit", size, err)
		}
	}
}

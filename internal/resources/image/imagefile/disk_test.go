package imagefile

import (
	"errors"
	"strings"
	"testing"
)

// TestTruncatedDisksAreRejected cuts images that qemu-img has written.
func TestTruncatedDisksAreRejected(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"plain.qcow2", "compressed.qcow2", "v2.qcow2", "subclusters.qcow2", "sparse.vmdk", "stream.vmdk"} {
		whole, err := unpacked(t, local(t, fixture(t, name+".xz"), XZ))
		must(t, err)
		if doubt, err := CheckDisk(strings.NewReader(whole), int64(len(whole))); doubt != "" || err != nil {
			t.Errorf("%s: got %q, %v for the whole file", name, doubt, err)
		}
		lastData := (len(strings.TrimRight(whole, "\x00")) - 1) &^ (64<<10 - 1)
		for _, size := range []int{1024, lastData / 2, lastData} {
			if _, err := CheckDisk(strings.NewReader(whole[:size]), int64(size)); !errors.Is(err, errCutDisk) {
				t.Errorf("%s: got %v for %d of %d bytes", name, err, size, len(whole))
			}
		}
	}
}

func TestDiskThatEndsInItsLastClusterIsDoubted(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"plain.qcow2", "v2.qcow2", "sparse.vmdk", "stream.vmdk"} {
		whole, err := unpacked(t, local(t, fixture(t, name+".xz"), XZ))
		must(t, err)
		cut := whole[:len(strings.TrimRight(whole, "\x00"))-1]
		if doubt, err := CheckDisk(strings.NewReader(cut), int64(len(cut))); !strings.Contains(doubt, "its data ends at") || err != nil {
			t.Errorf("%s: got %q, %v for %d of %d bytes", name, doubt, err, len(cut), len(whole))
		}
	}
}

func TestDoubtsAboutRawDisks(t *testing.T) {
	t.Parallel()
	sector := strings.Repeat("\x00", 510)
	// Its partition is sector 1 to 7.
	partitioned := sector[:446] + "\x80\x00\x00\x00\x83\x00\x00\x00\x01\x00\x00\x00\x07\x00\x00\x00" + sector[:48] + "\x55\xaa" + rawDisk
	// The backup of its header is sector 7.
	gpt := sector + "\x55\xaa" + "EFI PART" + sector[:24] + "\x07" + sector[:7] + rawDisk
	for content, want := range map[string]string{
		gpt[:4096]: "", gpt[:8192]: "", gpt[:3584]: "end at byte 4096", partitioned[:4096] + "\r\n": "transfer as text",
		"\xef\xbb\xbf" + partitioned[:4093]: "saved as text", "\xff\xfe" + partitioned[:4094]: "saved as text", sector + "U?": "saved as text", sector + "U*": "saved as text",
		partitioned[:4096]: "", partitioned[:4095]: "partitions end at byte 4096", partitioned[:3584]: "partitions end at byte 4096", strings.Repeat("code", 127) + "..\x55\xaa": "",
		rawDisk: "", sector + "\x55\xaa" + "a last partition": "no whole number of sectors", rawDisk[:5000]: "5000 bytes", "\x7fELF" + sector: "no boot sector", "hsqs" + sector[2:]: "SquashFS",
	} {
		if doubt, err := CheckDisk(strings.NewReader(content), int64(len(content))); err != nil || (doubt == "") != (want == "") || !strings.Contains(doubt, want) {
			t.Errorf("%.8q: got %q, %v; want %q", content, doubt, err, want)
		}
	}
}

func TestVMDKThatWasTransferredAsTextIsDoubted(t *testing.T) {
	t.Parallel()
	whole, err := unpacked(t, local(t, fixture(t, "sparse.vmdk.xz"), XZ))
	must(t, err)
	for want, content := range map[string]string{"line endings": strings.Replace(whole, "\n", "\r", 1), "whole number": whole + "\n"} {
		if doubt, err := CheckDisk(strings.NewReader(content), int64(len(content))); err != nil || !strings.Contains(doubt, want) {
			t.Errorf("got %q, %v; want %q", doubt, err, want)
		}
	}
}

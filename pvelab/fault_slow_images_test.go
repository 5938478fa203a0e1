package pvelab

import (
	"testing"
	"time"
)

// While the clock is frozen, only lists that open no image file end.
func TestSlowImages(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{})
	dir, thin := l.DiskStorage("dir"), l.DiskStorage("lvmthin")
	files := "/nodes/pve1/storage/" + dir + "/content"
	c.create("vmid=100", "scsi0="+dir+":1", "scsi1="+thin+":1")
	l.Faults().SlowImages(time.Millisecond)
	l.Clock().Freeze()
	ended := make(chan int, 1)
	go func() { ended <- c.call("GET", files, form("vmid=100")).status }()
	c.must("GET", files, "vmid=101")
	c.must("GET", files, "content=iso")
	c.must("GET", "/nodes/pve1/storage/"+thin+"/content")
	if len(ended) > 0 {
		t.Error("the list of an image file took no time")
	}
	l.Clock().Thaw()
	if status := <-ended; status != 200 {
		t.Errorf("got status %d", status)
	}
}

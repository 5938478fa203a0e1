package pvelab

import (
	"slices"
	"strings"
	"testing"
)

func TestBackupSelectsGuests(t *testing.T) {
	t.Parallel()
	for selection, want := range map[string][]string{"all=1": {"110", "111"}, "exclude=110": {"111"}, "pool=prod": {"110"}} {
		_, c := backupLab(t, Options{Speed: 2000, Empty: true})
		c.must("POST", "/pools", "poolid=prod")
		c.create("vmid=110", "pool=prod")
		c.create("vmid=111")
		c.must("POST", "/nodes/pve1/vzdump", selection)
		var got []string
		for _, volid := range c.backups("local") {
			got = append(got, strings.Split(volid, "-")[2])
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s backs up %v, want %v", selection, got, want)
		}
		if status, _ := c.fails("POST", "/nodes/pve1/vzdump", selection, "vmid=110"); status != 400 {
			t.Errorf("%s with vmid returns %d, want 400", selection, status)
		}
	}
}

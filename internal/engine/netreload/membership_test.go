package netreload

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

func TestTimeToNotice(t *testing.T) {
	t.Parallel()
	for _, each := range []struct {
		totem proxmox.Object
		nodes int
		want  time.Duration
	}{
		{nil, 2, 14600 * time.Millisecond},
		{nil, 12, 28900 * time.Millisecond},
		{proxmox.Object{"token": "20000", "token_coefficient": "125"}, 3, 52275 * time.Millisecond},
		{proxmox.Object{"token_coefficient": "0", "consensus": "10000"}, 12, 21 * time.Second},
	} {
		if got := timeToNotice(each.totem, each.nodes); got != each.want {
			t.Errorf("%v with %d nodes takes %s, want %s", each.totem, each.nodes, got, each.want)
		}
	}
}

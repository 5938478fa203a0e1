package pvelab

import "testing"

func TestACMEPluginDataIsReadAsText(t *testing.T) {
	t.Parallel()
	_, c := guestLab(t)
	c.must("POST", "/cluster/acme/plugins", "id=dns", "type=dns", "api=cf", "data=QT0xCg==")
	if plugin, _ := c.must("GET", "/cluster/acme/plugins/dns").(map[string]any); plugin["data"] != "A=1\n" {
		t.Errorf("got %v, want the data A=1", plugin)
	}
}

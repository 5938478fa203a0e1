package vmsettings

import (
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// hotplugDefault is the meaning of 1, and of no value.
var hotplugDefault = []string{"network", "disk", "usb"}

// hotplugList is PVE's notation for the hotplug features, in which 0 means none.
var hotplugList = settings.ListSpelling{
	Split: func(text string) ([]string, error) {
		switch text {
		case "0":
			return nil, nil
		case "1":
			return hotplugDefault, nil
		}
		return codec.SplitList(text), nil
	},
	Join: func(items []string) string {
		if len(items) == 0 {
			return "0"
		}
		return strings.Join(items, ",")
	},
}

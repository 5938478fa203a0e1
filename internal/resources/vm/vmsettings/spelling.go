package vmsettings

import (
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// hotplugDefault is what 1, and no value at all, stand for.
var hotplugDefault = []string{"network", "disk", "usb"}

// hotplugList is how PVE writes what may be plugged: 0 is nothing.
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

package ctplan

import (
	"context"
	_ "embed" // For the list of time zones.
	"fmt"
	"path"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// timeZones are the names in the file zone.tab of the IANA time zone database 2025b, which is in the public domain.
// Beside UTC, PVE accepts only the names in its node's copy of that file, which the API does not show. To update them:
//
//	grep -v '^#' /usr/share/zoneinfo/zone.tab | cut -f3 | LC_ALL=C sort -u >time_zones.txt
//
//go:embed time_zones.txt
var timeZones string

// checkTimeZone reports a new time zone that PVE does not know. A node may know a place that is newer than the list,
// but no other area.
func checkTimeZone(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	zone, zones := c.Config.Text("timezone"), strings.Fields(timeZones)
	isAccepted := zone == "host" || zone == "UTC" || slices.Contains(zones, zone)
	if zone == "" || isAccepted {
		return
	}
	if had, _ := c.Before().Wanted.Get("timezone").Plain(); had == zone {
		return
	}
	if old := c.OldGuest(ctx); old != nil && old.Get("timezone") == zone {
		return
	}
	remedy := `Set timezone to "UTC", to "host", or to a name in the node's /usr/share/zoneinfo/zone.tab, such as "Europe/Berlin".`
	for _, known := range append(zones, "UTC") {
		if strings.EqualFold(path.Base(known), path.Base(zone)) {
			remedy = fmt.Sprintf("Set timezone = %q.", known)
		}
	}
	finding := forecast.Settings.Finds(settings.At("timezone"), "Proxmox VE rejects an unknown time zone",
		fmt.Sprintf("%s %s is not among the names that Proxmox VE accepts, which include no aliases or former names.", remedy, zone))
	area, _, _ := strings.Cut(zone, "/")
	if slices.ContainsFunc(zones, func(known string) bool { return strings.HasPrefix(known, area+"/") }) {
		f.WillNotRun(finding)
	} else {
		f.Forecast(finding)
	}
}

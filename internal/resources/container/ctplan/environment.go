package ctplan

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkEnvironment reports a write of the variables that the API would reject for one that the container has from its
// image. Those of a new image are known only once the apply has unpacked it.
func checkEnvironment(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	const key = guestconfig.EnvironmentKey
	had, wanted := c.Before().Wanted.Get(key).Text, settings.ItemsOf(c.Config.Values["environment"])
	var err error
	switch after, isKnown := c.After().Wanted.Get(key).Plain(); {
	case c.Backup != nil:
		err = guestconfig.CheckAddedVariables(c.Backup.Get(key), wanted)
	case reinstalls(c) && keepsTemplate(c):
		err = guestconfig.CheckAddedVariables(had, wanted)
	case isKnown && !c.Recreates() && !slices.Equal(sortedVariables(had), sortedVariables(after)):
		err = guestconfig.CheckEnvironment(after)
	}
	if err != nil {
		f.Forecast(forecast.Settings.Finds(settings.At("environment"), "A container's image has a variable that Proxmox VE does not accept back", "The attribute "+err.Error()+"."))
	}
}

func sortedVariables(value string) []string {
	return slices.Sorted(slices.Values(guestconfig.Variables(value)))
}

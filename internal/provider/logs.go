package provider

import (
	"errors"
	"os"
	"strings"
)

// logLevelVariable sets the level of the provider's own log.
const logLevelVariable = "TF_LOG_PROVIDER_PROXMOX"

// DisableUnusedLogging turns logging off unless one of the TF_LOG variables is set. The plugin framework
// writes several JSON messages per attribute, which the CLI otherwise decodes and drops, at the
// cost of a quarter of a plan's CPU time.
func DisableUnusedLogging() error {
	for _, variable := range os.Environ() {
		if strings.HasPrefix(variable, "TF_LOG") {
			return nil
		}
	}
	return errors.Join(os.Setenv("TF_LOG_SDK", "off"), os.Setenv(logLevelVariable, "off"))
}

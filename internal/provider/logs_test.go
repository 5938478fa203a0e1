package provider

import (
	"os"
	"strings"
	"testing"
)

func TestDisableUnusedLogging(t *testing.T) {
	for name, test := range map[string]struct{ variable, want string }{
		"no log is enabled":      {"", "off"},
		"TF_LOG is set":          {"TF_LOG", ""},
		"TF_LOG_PROVIDER is set": {"TF_LOG_PROVIDER", ""},
	} {
		t.Run(name, func(t *testing.T) {
			for _, variable := range append(os.Environ(), "TF_LOG_SDK=", "TF_LOG_PROVIDER_PROXMOX=") {
				if key, _, _ := strings.Cut(variable, "="); strings.HasPrefix(key, "TF_LOG") {
					t.Setenv(key, "") // restores it after the test
					if err := os.Unsetenv(key); err != nil {
						t.Fatal(err)
					}
				}
			}
			if test.variable != "" {
				t.Setenv(test.variable, "info")
			}
			if err := DisableUnusedLogging(); err != nil {
				t.Fatal(err)
			}
			for _, variable := range []string{"TF_LOG_SDK", "TF_LOG_PROVIDER_PROXMOX"} {
				if got := os.Getenv(variable); got != test.want {
					t.Errorf("%s is %q, want %q", variable, got, test.want)
				}
			}
		})
	}
}

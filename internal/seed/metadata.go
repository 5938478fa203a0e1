package seed

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"

	"go.yaml.in/yaml/v4"
)

// InstanceID derives an instance ID from the inputs that run once per instance, so that the others
// can change without cloud-init treating the guest as new. scope further distinguishes instances,
// such as by the guest's own ID, and may be empty. login is the optional login configuration,
// without the password: the ID is in the state, where it could be used to test guesses.
func InstanceID(scope string, f Files, login ...string) string {
	digest := sha256.New()
	for _, part := range append([]string{scope, f.UserData, f.VendorData}, login...) {
		_, _ = fmt.Fprintf(digest, "%d:", len(part))
		_, _ = io.WriteString(digest, part)
	}
	return "iid-" + hex.EncodeToString(digest.Sum(nil))[:16]
}

// MetaData renders the standard meta data. hostName may be empty. keys are public SSH keys for the
// default user.
func MetaData(instanceID, hostName string, keys ...string) (string, error) {
	return YAML(struct {
		InstanceID string   `yaml:"instance-id"`
		HostName   string   `yaml:"local-hostname,omitempty"`
		Keys       []string `yaml:"public-keys,omitempty"`
	}{instanceID, hostName, keys})
}

// InstanceIDIn returns the instance ID in meta data, or "".
func InstanceIDIn(metaData string) string {
	root, err := mapping(metaData)
	if err != nil {
		return ""
	}
	return textOf(root, "instance-id")
}

// YAML marshals a value, with map keys sorted.
func YAML(value any) (string, error) {
	text, err := yaml.Marshal(value)
	if err != nil {
		return "", fmt.Errorf("writing YAML: %w", err)
	}
	return string(text), nil
}

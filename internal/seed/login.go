package seed

import (
	"encoding/base64"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/textfile"
)

// Login is who may sign in to the guest. It stands beside the user data, which stay as
// they are: cloud-init adds the keys that the meta data name to those of the user data,
// and takes from vendor data what the user data do not say.
type Login struct {
	// User is the default user's name; "" is the one that the image has.
	User string
	// Password is the user's, in plain or already hashed; "" is none.
	Password string
	// Owner is the random id of the guest or the image, which salts the hash.
	Owner string
	// Keys are the user's public SSH keys.
	Keys []string
}

// VendorData adds user and password to vendor data, which may be empty.
func (l Login) VendorData(given string) (string, error) {
	if l.User == "" && l.Password == "" {
		return given, nil
	}
	// A user that is a text instead of an object is deprecated.
	var config struct {
		User     map[string]string `yaml:"user,omitempty"`
		Password string            `yaml:"password,omitempty"`
		Chpasswd map[string]bool   `yaml:"chpasswd,omitempty"`
	}
	if l.User != "" {
		config.User = map[string]string{"name": l.User}
	}
	if l.Password != "" {
		config.Password = l.Password
		if !hashed.MatchString(l.Password) {
			config.Password = crypt(l.Password, saltOf(l.Owner))
		}
		config.Chpasswd = map[string]bool{"expire": false}
	}
	text, err := YAML(config)
	if err != nil {
		return "", err
	}
	return joinParts(given, cloudConfig+"\n"+text), nil
}

// joinParts makes one message of two texts for cloud-init, of which the second overrules
// the first. One that is a message itself becomes a part as it is.
func joinParts(first, second string) string {
	if strings.TrimSpace(first) == "" {
		return second
	}
	const boundary = "==parts-of-the-seed=="
	message := "Content-Type: multipart/mixed; boundary=\"" + boundary + "\"\nMIME-Version: 1.0\n"
	for _, part := range []string{first, second} {
		if !isMessage(part) {
			part = "Content-Type: text/plain; charset=\"utf-8\"\nContent-Transfer-Encoding: base64\n\n" + base64.StdEncoding.EncodeToString([]byte(part))
		}
		message += "\n--" + boundary + "\n" + strings.TrimSpace(part) + "\n"
	}
	return message + "\n--" + boundary + "--\n"
}

// CheckLogin checks that user data leave a login its effect, or a part of one. Only what
// of it is set matters, not its value. named is set where the user is named beside them.
func CheckLogin(userData string, l Login, named bool) error {
	if unpacked, err := gunzip(userData, MaxContent); err == nil {
		userData = unpacked
	}
	if strings.TrimSpace(userData) == "" {
		return nil
	}
	if !isForCloudInit(userData) && isForCloudInit(textfile.Decode(userData)) {
		return whyIgnored(userData)
	}
	if !isForCloudInit(userData) {
		return &InputError{
			Problem: "the user data are not cloud-init's, and the system that reads them would ignore it",
			Remedy:  "Set it in the user data, in that system's own format",
		}
	}
	if !isCloudConfig(userData) {
		return nil // What a script or an include does is not known here.
	}
	config, err := mapping(userData)
	if err != nil {
		return nil //nolint:nilerr // The user data's own check says so.
	}
	if conflict := l.conflict(config, named); conflict != nil {
		return conflict
	}
	return nil
}

// InspectLogin is [CheckLogin] for the cloud-configs within a MIME message, an archive or a
// template; nil where they leave the login its effect.
func InspectLogin(userData string, l Login, named bool) *InputError {
	merged := &yaml.Node{Kind: yaml.MappingNode}
	for _, config := range slices.Backward(inspectUserData(userData).configs) {
		merged.Content = append(merged.Content, config.Content...) // The first of a key is found.
	}
	return l.conflict(merged, named)
}

func (l Login) conflict(config *yaml.Node, named bool) *InputError {
	said := func(key string) *InputError {
		return &InputError{Problem: "the user data have " + key + " themselves, which would override it", Remedy: "Set it in one place only"}
	}
	password := valueOf(config, "chpasswd")
	switch {
	case l.User != "" && valueOf(config, "user") != nil:
		return said("user")
	case l.Password != "" && valueOf(config, "password") != nil:
		return said("password")
	case l.Password != "" && password != nil && (valueOf(password, "users") != nil || valueOf(password, "list") != nil):
		return said("chpasswd with users")
	case !named && valueOf(config, "user") == nil && lacksDefault(valueOf(config, "users")):
		return &InputError{
			Problem: "the users of the user data lack default, so there is no user that it could apply to",
			Remedy:  "Add default to them, or name the user beside the user data",
		}
	case (l.User != "" || l.Password != "") && isOff(valueOf(config, "vendor_data")):
		return &InputError{Problem: "the user data disable vendor_data, which carries it", Remedy: "Remove that setting"}
	}
	return nil
}

// lacksDefault reports whether a list of users leaves out the default one, which is
// there where nothing is said of users.
func lacksDefault(users *yaml.Node) bool {
	if users == nil || users.Kind != yaml.SequenceNode {
		return false
	}
	return !slices.ContainsFunc(users.Content, func(user *yaml.Node) bool {
		if name := valueOf(user, "name"); name != nil {
			user = name
		}
		return user.Value == "default"
	})
}

func isOff(vendorData *yaml.Node) bool {
	if vendorData == nil {
		return false
	}
	enabled := valueOf(vendorData, "enabled")
	return enabled != nil && enabled.Value == "false"
}

package seed

import (
	"encoding/base64"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/textfile"
)

// Login is who may log in to the guest. It is passed separately and leaves the user data unchanged:
// cloud-init adds the keys in the meta data to those in the user data, and uses vendor data for
// anything that the user data does not set.
type Login struct {
	// User is the default user's name, or "" for the image's default.
	User string
	// Password is the user's password, in plain text or already hashed, or "" for none.
	Password string
	// Owner is the random ID of the guest or the image, which salts the hash.
	Owner string
	// Keys are the user's public SSH keys.
	Keys []string
}

// VendorData adds the user and password to parts of vendor data, which may be empty.
func (l Login) VendorData(given ...string) (string, error) {
	if l.User == "" && l.Password == "" {
		return joinParts(given), nil
	}
	// A user given as a string instead of an object is deprecated.
	var config struct {
		User     map[string]any  `yaml:"user,omitempty"`
		Password string          `yaml:"password,omitempty"`
		Chpasswd map[string]bool `yaml:"chpasswd,omitempty"`
	}
	config.User = map[string]any{}
	if l.User != "" {
		config.User["name"] = l.User
	}
	if IsNewerHash(l.Password) {
		config.User["hashed_passwd"], config.User["lock_passwd"] = l.Password, false
	} else if l.Password != "" {
		config.Password = l.Password
		if !hashed.MatchString(l.Password) {
			var err error
			if config.Password, err = crypt(l.Password, saltOf(l.Owner)); err != nil {
				return "", err
			}
		}
		config.Chpasswd = map[string]bool{"expire": false}
	}
	text, err := YAML(config)
	if err != nil {
		return "", err
	}
	return joinParts(append(slices.Clip(given), cloudConfig+"\n"+text)), nil
}

// joinParts combines texts into one MIME message, in which each overrides those before it. A text
// that is already a message is included unchanged.
func joinParts(texts []string) string {
	parts := slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return strings.TrimSpace(text) == "" })
	switch len(parts) {
	case 0:
		return strings.Join(texts, "")
	case 1:
		return parts[0]
	}
	const boundary = "==parts-of-the-seed=="
	var message strings.Builder
	message.WriteString("Content-Type: multipart/mixed; boundary=\"" + boundary + "\"\nMIME-Version: 1.0\n")
	for _, part := range parts {
		if !isMIME(part) {
			part = "Content-Type: text/plain; charset=\"utf-8\"\nContent-Transfer-Encoding: base64\n\n" + base64.StdEncoding.EncodeToString([]byte(part))
		}
		message.WriteString("\n--" + boundary + "\n" + strings.TrimSpace(part) + "\n")
	}
	return message.String() + "\n--" + boundary + "--\n"
}

// CheckLogin checks that the user data does not override a login, or a part of one. Only which
// fields are set matters, not their values. named reports whether the user is set outside the user
// data.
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
	if l.User == "" && l.Password == "" && SystemOf(userData) == Cloudbase {
		return nil // It reads the keys from the meta data.
	}
	if !isForCloudInit(userData) {
		return &InputError{
			Problem: "the user data is not in a cloud-init format, and the system that reads it would ignore this attribute",
			Remedy:  "Set the value in the user data instead, in that system's own format",
		}
	}
	if !isCloudConfig(userData) {
		return nil // The effect of a script or an include is not known here.
	}
	config, err := mapping(userData)
	if err != nil {
		return nil //nolint:nilerr // CheckUserData reports this.
	}
	if conflict := l.conflict(config, named); conflict != nil {
		return conflict
	}
	return nil
}

// InspectLogin is [CheckLogin] for the cloud-configs within a MIME message, an archive or a
// template. It returns nil if they do not override the login.
func InspectLogin(userData string, l Login, named bool) *InputError {
	merged := &yaml.Node{Kind: yaml.MappingNode}
	for _, config := range slices.Backward(inspectUserData(userData).configs) {
		merged.Content = append(merged.Content, config.Content...) // Lookups find the first occurrence of a key.
	}
	return l.conflict(merged, named)
}

// VendorDataDropsLogin reports whether vendor data lists users without the default one, so that the
// keys and the password of a seed without a user reach no account.
func VendorDataDropsLogin(f Files) bool {
	own := ownDataOf(f)
	usesVendorList := !ownDataOf(Files{UserData: f.UserData}).sets("users") && !isOff(own.value("vendor_data"))
	return usesVendorList && !own.sets("user") && lacksDefault(own.value("users"))
}

// UserDataDropsHash reports whether the user data replaces the object user, which carries a password for which [IsNewerHash] holds.
func UserDataDropsHash(f Files, l Login) bool {
	if !IsNewerHash(l.Password) {
		return false
	}
	user := ownDataOf(Files{UserData: f.UserData}).value("user")
	return user != nil && user.Kind == yaml.ScalarNode
}

func (l Login) conflict(config *yaml.Node, named bool) *InputError {
	said := func(key string) *InputError {
		return &InputError{Problem: "the user data also sets " + key + ", which would override this attribute", Remedy: "Set it in one place only"}
	}
	password := valueOf(config, "chpasswd")
	listsPasswords := password != nil && (valueOf(password, "users") != nil || valueOf(password, "list") != nil)
	switch {
	case l.User != "" && valueOf(config, "user") != nil:
		return said("user")
	case l.Password != "" && valueOf(config, "password") != nil:
		return said("password")
	case l.Password != "" && listsPasswords:
		return said("chpasswd with users")
	case !named && valueOf(config, "user") == nil && lacksDefault(valueOf(config, "users")):
		return &InputError{
			Problem: "the list of users in the user data does not include default, so there is no user for this attribute to apply to",
			Remedy:  "Add default to users in the user data, or set the user attribute",
		}
	case (l.User != "" || l.Password != "") && isOff(valueOf(config, "vendor_data")):
		return &InputError{Problem: "the user data disables vendor_data, which is how this attribute reaches the guest", Remedy: "Remove the vendor_data key from the user data"}
	}
	return nil
}

// lacksDefault reports whether a list of users omits the default user, which exists if users is not
// set.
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

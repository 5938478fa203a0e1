package seed

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// These list what is known to set up no login. Anything else may.
var (
	keysWithoutLogin = strings.Fields(`apt ca_certs disable_root disk_setup final_message fqdn fs_setup growpart hostname keyboard locale
		manage_etc_hosts manage_resolv_conf mounts ntp package_reboot_if_required package_update package_upgrade packages power_state
		prefer_fqdn_over_hostname preserve_hostname resize_rootfs resolv_conf ssh_deletekeys ssh_genkeytypes ssh_keys ssh_pwauth swap timezone yum_repos`)
	commandsWithoutLogin = strings.Fields(`apk apt apt-get dnf echo hostnamectl mkdir rc-service rc-update reboot service set sleep swapoff
		sysctl systemctl timedatectl touch true yum zypper`)

	// concernsLogin matches the files through which a login can be set up, and the substitution of a command.
	concernsLogin    = lazyregexp.New("ssh|passwd|shadow|getty|pam|sssd|cloud/|cron|systemd/|rc\\.|init\\.d|bin/|\\$\\(|`")
	commandSeparator = lazyregexp.New(`[;|\n]|&&|& `)
)

// MayGiveLogin reports whether the data of a seed may set up a login, as by a key, a password or a command.
func MayGiveLogin(f Files) bool {
	if strings.Contains(f.MetaData, "keys") || strings.Contains(f.MetaData, "pass") {
		return true
	}
	for _, content := range []string{f.UserData, f.VendorData} {
		texts := inspectUserData(content).texts
		if len(texts) == 0 || slices.ContainsFunc(texts, partMayGiveLogin) {
			return true
		}
	}
	return false
}

func partMayGiveLogin(text string) bool {
	switch shell, script, _ := strings.Cut(text, "\n"); {
	case strings.TrimSpace(text) == "":
		return false
	case typeOf(text) == typeScript && strings.HasSuffix(strings.TrimSpace(shell), "sh"):
		return scriptMayGiveLogin(script)
	case !isCloudConfig(text):
		return true
	}
	config, err := mapping(text)
	if err != nil {
		return true
	}
	for pair := range slices.Chunk(config.Content, 2) {
		if keyMayGiveLogin(pair[0].Value, pair[1]) {
			return true
		}
	}
	return false
}

func keyMayGiveLogin(key string, value *yaml.Node) bool {
	switch {
	case slices.Contains(keysWithoutLogin, key):
		return false
	case value.Kind != yaml.SequenceNode:
		return true
	case key == "runcmd" || key == "bootcmd":
		return slices.ContainsFunc(value.Content, func(command *yaml.Node) bool {
			words := []string{command.Value}
			for _, word := range command.Content {
				words = append(words, word.Value)
			}
			return scriptMayGiveLogin(strings.Join(words, " "))
		})
	case key == "write_files":
		return slices.ContainsFunc(value.Content, func(file *yaml.Node) bool {
			path := valueOf(file, "path")
			return path == nil || concernsLogin.MatchString(path.Value)
		})
	}
	return true
}

func scriptMayGiveLogin(script string) bool {
	return slices.ContainsFunc(commandSeparator.Split(script, -1), func(command string) bool {
		words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(command), "sudo "))
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			return false
		}
		return !slices.Contains(commandsWithoutLogin, words[0]) || concernsLogin.MatchString(command)
	})
}

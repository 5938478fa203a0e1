package seed

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/textfile"
)

//go:embed finish.py
var finishScript string

// finishHook starts finish.py apart from cloud-init, which it waits for. It is a boothook because
// that runs at every boot, before any module can fail. systemd would kill a plain child process
// when a stage of cloud-init fails.
const finishHook = `#cloud-boothook
#!/bin/sh
finish=/run/terraform-proxmox-finish.py
[ -e $finish ] && exit 0
cat >$finish <<'FINISH'
%sFINISH
set -- "$(command -v python3 || echo /usr/libexec/platform-python)" $finish %s
if [ -d /run/systemd/system ]; then
	systemd-run --no-block --unit terraform-proxmox-finish "$@"
else
	setsid "$@" </dev/null >/dev/null 2>&1 &
fi
`

// FinishVendorData returns the vendor data that makes a seed customize a template. Once cloud-init
// has finished, the guest signals the [Outcome]. After a success it has removed what identifies it,
// and powers off when the seed is ejected. instanceID must be a plain word.
func FinishVendorData(instanceID string) string {
	arguments := []string{instanceID}
	for _, outcome := range slices.Sorted(maps.Keys(outcomes)) {
		arguments = append(arguments, fmt.Sprintf("%s=%d", outcomes[outcome].name, int(outcome)))
	}
	return fmt.Sprintf(finishHook, finishScript, strings.Join(arguments, " "))
}

// CheckCustomization checks the user data that customizes a template. Unlike a VM's, it must be for
// cloud-init, and must leave the guest running.
func CheckCustomization(content string) error {
	if err := CheckUserData(content); err != nil {
		return err
	}
	switch {
	case isForCloudInit(content):
	case isForCloudInit(textfile.Decode(content)):
		return whyIgnored(content)
	default:
		return &InputError{Problem: "there is no header that cloud-init knows", Remedy: "Begin with " + cloudConfig + ", or with #! for a script"}
	}
	for _, config := range inspectUserData(content).configs {
		vendorData := valueOf(config, "vendor_data")
		switch {
		case valueOf(config, "power_state") != nil:
			return &InputError{Problem: "power_state would end the boot before its result is known", Remedy: "Remove it: the provider powers the VM off"}
		case isTrue(valueOf(config, "package_reboot_if_required")), isTrue(valueOf(config, "apt_reboot_if_required")):
			return &InputError{Problem: "package_reboot_if_required would end the boot before its result is known", Remedy: "Remove it: clones boot the new kernel anyway"}
		case vendorData != nil && !staysEnabled(vendorData):
			return &InputError{Problem: "it disables vendor_data, through which the guest reports its result", Remedy: "Remove the vendor_data key"}
		case vendorData != nil && mentions(valueOf(vendorData, "disabled_handlers"), typeBoothook):
			return &InputError{Problem: "it disables the boothook of vendor_data, through which the guest reports its result", Remedy: "Remove " + typeBoothook + " from disabled_handlers"}
		}
	}
	return nil
}

// mentions reports whether a value, which may be nil, is a text or a list that has a word.
func mentions(value *yaml.Node, word string) bool {
	return value != nil && (strings.Contains(value.Value, word) || slices.ContainsFunc(value.Content, func(each *yaml.Node) bool { return each.Value == word }))
}

// isTrue reports whether cloud-init takes a value, which may be nil, for true.
func isTrue(value *yaml.Node) bool {
	return value != nil && slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(value.Value))
}

// staysEnabled reports whether the value of vendor_data is a mapping that does not disable the vendor data.
func staysEnabled(vendorData *yaml.Node) bool {
	if vendorData.Kind != yaml.MappingNode {
		return false
	}
	enabled := valueOf(vendorData, "enabled")
	return enabled == nil || isTrue(enabled)
}

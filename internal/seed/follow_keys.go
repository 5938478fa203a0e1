package seed

import (
	_ "embed"
	"encoding/json/v2"
	"fmt"
)

//go:embed follow_keys.py
var followKeysScript string

// followKeysHook runs follow_keys.py with the interpreter that has cloud-init's modules. It is a boothook, since a
// bootcmd would be lost beside that of the user data.
const followKeysHook = `#cloud-boothook
#!/bin/sh
exec $(sed -n '1s/^#!//p' "$(command -v cloud-init)") - <<'FOLLOW_KEYS'
FIRST_KEYS = %s
%sFOLLOW_KEYS
`

// FollowKeys returns a part of vendor data with which a guest applies each change of the SSH keys in the meta data,
// whatever its instance ID. The guest records the keys of each boot. firstKeys stand in for that record in a guest
// that has only booted with seeds without this part.
func FollowKeys(firstKeys []string) (string, error) {
	list, err := json.Marshal(firstKeys) // A list of strings in JSON is valid Python.
	if err != nil {
		return "", fmt.Errorf("writing the SSH keys: %w", err)
	}
	return fmt.Sprintf(followKeysHook, list, followKeysScript), nil
}

// CanFollowKeys reports whether a guest with these files runs [FollowKeys] at each boot.
func CanFollowKeys(f Files) bool {
	return SystemOf(f.UserData) == CloudInit && !isOff(ownDataOf(f).value("vendor_data")) && !DisablesCloudInit(f.UserData)
}

package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab"
	"terraform-provider-proxmox/scripts"
)

// bootstrap adds the storages of the setup script's steps seed and images, and lets the
// least-privilege token fill them. So a configuration from the guides applies to the lab unchanged.
func bootstrap(lab *pvelab.Lab, version string) (failed error) {
	type params = map[string]string
	const seeds, images = "terraform-seeds", "terraform-images"
	do := func(method, path string, with params) {
		if _, err := lab.Do(method, path, with); err != nil {
			failed = errors.Join(failed, fmt.Errorf("preparing the lab: %w", err))
		}
	}
	do(http.MethodPost, "/storage", params{"storage": seeds, "type": "dir", "path": "/var/lib/" + seeds, "content": "iso"})
	do(http.MethodPost, "/storage", params{"storage": images, "type": "dir", "path": "/var/lib/" + images, "content": "import,iso,vztmpl"})

	token, _ := lab.Token("least")
	user, _, _ := strings.Cut(token, "!")
	settings := scripts.Settings{"POOL": guestPool, "SEED_STORAGE": seeds, "IMAGE_STORAGE": images}
	for _, grant := range slices.Concat(scripts.Grants("token", version, settings), scripts.Grants("images", version, settings)) {
		if _, missing := lab.Do(http.MethodGet, "/access/roles/"+grant.Role, nil); missing != nil {
			do(http.MethodPost, "/access/roles", params{"roleid": grant.Role, "privs": strings.Join(grant.Privileges, ",")})
		}
		entry := params{"path": grant.Path, "roles": grant.Role, "users": user, "tokens": token, "propagate": "0"}
		if grant.Propagate {
			entry["propagate"] = "1"
		}
		do(http.MethodPut, "/access/acl", entry)
	}
	return failed
}

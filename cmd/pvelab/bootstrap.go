package main

import (
	"fmt"
	"net/http"
	"strings"

	"terraform-provider-proxmox/pvelab"
)

// bootstrap adds the storages of the setup script's steps seed and images, and lets the
// least-privilege token fill them. So a configuration from the guides applies to the lab unchanged.
func bootstrap(lab *pvelab.Lab) error {
	type params = map[string]string
	token, _ := lab.Token("least")
	user, _, _ := strings.Cut(token, "!")
	storage := func(name, content string) params {
		return params{"storage": name, "type": "dir", "path": "/var/lib/" + name, "content": content}
	}
	grant := func(path, role, propagate string) params {
		return params{"path": path, "roles": role, "users": user, "tokens": token, "propagate": propagate}
	}
	for _, call := range []struct {
		method, path string
		params       params
	}{
		{http.MethodPost, "/storage", storage("terraform-seeds", "iso")},
		{http.MethodPost, "/storage", storage("terraform-images", "import,iso,vztmpl")},
		{http.MethodPost, "/access/roles", params{"roleid": "TerraformDownloads", "privs": "Sys.AccessNetwork"}},
		{http.MethodPut, "/access/acl", grant("/storage/terraform-seeds", "TerraformSeeds", "0")},
		{http.MethodPut, "/access/acl", grant("/storage/terraform-images", "TerraformSeeds", "0")},
		{http.MethodPut, "/access/acl", grant("/nodes", "TerraformDownloads", "1")},
	} {
		if _, err := lab.Do(call.method, call.path, call.params); err != nil {
			return fmt.Errorf("preparing the lab: %w", err)
		}
	}
	return nil
}

package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// node is the Proxmox VE node under test.
type node struct {
	endpoint, tokenID, tokenSecret, caFile string
	name                                   string
	// pool is the pool for a token whose privileges are limited to one. It may be "".
	pool        string
	template    int
	first, last int
	// hand makes direct API calls with the same token.
	hand *byhand.Hand
}

// connect reads the environment and reports all missing variables at once.
func connect(getenv func(string) string) (*node, error) {
	var missing []string
	required := func(name string) string {
		value := getenv(name)
		if value == "" {
			missing = append(missing, name)
		}
		return value
	}
	n := &node{
		endpoint: required("PROXMOX_ENDPOINT"), tokenID: required("PROXMOX_TOKEN_ID"), tokenSecret: required("PROXMOX_TOKEN_SECRET"),
		name: required("PROXMOX_NODE"), pool: getenv("PROXMOX_POOL"), caFile: getenv("PROXMOX_CA_FILE"),
	}
	template, vmids := required("PROXMOX_TEMPLATE_VMID"), required("PROXMOX_VMID_RANGE")
	if len(missing) > 0 {
		return nil, fmt.Errorf("set %s", strings.Join(missing, ", "))
	}

	var err error
	if n.template, err = strconv.Atoi(template); err != nil {
		return nil, fmt.Errorf("PROXMOX_TEMPLATE_VMID is not a number: %q", template)
	}
	if _, err = fmt.Sscanf(vmids, "%d-%d", &n.first, &n.last); err != nil || n.last-n.first < 9 {
		return nil, fmt.Errorf("PROXMOX_VMID_RANGE must be first-last, with at least ten ids: %q", vmids)
	}
	var ca []byte
	if n.caFile != "" {
		if n.caFile, err = filepath.Abs(n.caFile); err != nil {
			return nil, err
		}
		if ca, err = os.ReadFile(n.caFile); err != nil {
			return nil, fmt.Errorf("PROXMOX_CA_FILE: %w", err)
		}
	}
	n.hand, err = byhand.New(n.endpoint, n.tokenID, n.tokenSecret, ca)
	return n, err
}

// env returns the provider's environment variables.
func (n *node) env() map[string]string {
	return map[string]string{
		"PROXMOX_ENDPOINT": n.endpoint, "PROXMOX_TOKEN_ID": n.tokenID, "PROXMOX_TOKEN_SECRET": n.tokenSecret,
		"PROXMOX_CA_FILE": n.caFile, "PROXMOX_NODE": n.name, "PROXMOX_POOL": n.pool,
		"PROXMOX_VMID_RANGE": fmt.Sprintf("%d-%d", n.first, n.last),
	}
}

// inRange lists the guests whose VMIDs are in the range.
func (n *node) inRange(ctx context.Context) ([]byhand.Guest, error) {
	guests, err := n.hand.Guests(ctx)
	if err != nil {
		return nil, err
	}
	var found []byhand.Guest
	for _, guest := range guests {
		if guest.VMID >= n.first && guest.VMID <= n.last {
			found = append(found, guest)
		}
	}
	return found, nil
}

// reserved lists the nested pools in which the provider records VMID reservations.
func (n *node) reserved(ctx context.Context) ([]string, error) {
	var pools []struct {
		ID string `json:"poolid"`
	}
	if err := n.hand.Call(ctx, http.MethodGet, "/pools", nil, &pools); err != nil {
		return nil, err
	}
	var found []string
	for _, pool := range pools {
		if n.pool != "" && strings.HasPrefix(pool.ID, n.pool+"/id-") {
			found = append(found, pool.ID)
		}
	}
	return found, nil
}

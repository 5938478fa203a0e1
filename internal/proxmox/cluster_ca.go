package proxmox

import (
	"context"
	"errors"
)

// PVE creates a CA when a node is installed. The node keeps it when it founds a cluster, and gets the
// cluster's when it joins one. Each node lists it to every token, beside any custom certificate and
// without quorum. The responding node is asked, because any other may be offline.

var errNoCA = errors.New("the node does not list the cluster's CA, pve-root-ca.pem")

type certificateFiles []struct {
	Filename    string `json:"filename"`
	Fingerprint string `json:"fingerprint"`
}

func (files certificateFiles) caFingerprint() (string, error) {
	for _, file := range files {
		if file.Filename == "pve-root-ca.pem" && file.Fingerprint != "" {
			return file.Fingerprint, nil
		}
	}
	return "", errNoCA
}

// CAFingerprint returns the SHA-256 fingerprint of the cluster's CA, as "AB:CD:…". It needs no privilege.
func (s *ClusterService) CAFingerprint(ctx context.Context) (string, error) {
	var files certificateFiles
	if err := s.c.wire.Get(ctx, at("nodes", endpointNode, "certificates", "info"), nil, &files); err != nil {
		return "", err
	}
	return files.caFingerprint()
}

// CAFingerprintAtLogin is [ClusterService.CAFingerprint] after [Client.CheckLogin]. It sends one request,
// and none if that check has reached no node.
func (c *Client) CAFingerprintAtLogin(ctx context.Context) (string, error) {
	if c.unreachable != nil {
		return "", c.unreachable
	}
	ctx, cancel := context.WithTimeout(ctx, loginCheckTimeout)
	defer cancel()
	var files certificateFiles
	if err := c.wire.GetOnce(ctx, at("nodes", endpointNode, "certificates", "info"), &files); err != nil {
		return "", err
	}
	return files.caFingerprint()
}

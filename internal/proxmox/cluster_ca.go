package proxmox

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// PVE creates a CA when a node is installed. The node keeps it when it founds a cluster, and gets the
// cluster's when it joins one. Each node lists it to every token, beside any custom certificate and
// without quorum. The responding node is asked, because any other may be offline.

var errNoCA = errors.New("the node does not list the cluster's CA, pve-root-ca.pem")

// CA identifies a certificate authority by SHA-256 fingerprints, as "AB:CD:…".
type CA struct {
	// Fingerprint is that of its certificate.
	Fingerprint string
	// Key is that of its public key, which a renewal of the certificate keeps. It is "" if it is not known.
	Key string
}

// CAsIn returns the readable certificates of a PEM text.
func CAsIn(text string) (all []CA) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, CA{Fingerprint: codec.Fingerprint(certificate.Raw), Key: codec.Fingerprint(certificate.RawSubjectPublicKeyInfo)})
		}
	}
	return all
}

type certificateFiles []struct {
	Filename    string `json:"filename"`
	Fingerprint string `json:"fingerprint"`
	PEM         string `json:"pem"`
}

func (files certificateFiles) ca() (CA, error) {
	for _, file := range files {
		if file.Filename != "pve-root-ca.pem" || file.Fingerprint == "" {
			continue
		}
		ca := CA{Fingerprint: file.Fingerprint}
		if parsed := CAsIn(file.PEM); len(parsed) > 0 {
			ca.Key = parsed[0].Key
		}
		return ca, nil
	}
	return CA{}, errNoCA
}

// CA returns the cluster's CA. It needs no privilege.
func (s *ClusterService) CA(ctx context.Context) (CA, error) {
	var files certificateFiles
	if err := s.c.wire.Get(ctx, at("nodes", endpointNode, "certificates", "info"), nil, &files); err != nil {
		return CA{}, err
	}
	return files.ca()
}

// CAAtLogin is [ClusterService.CA] after [Client.CheckLogin]. It sends one request,
// and none if that check has reached no node.
func (c *Client) CAAtLogin(ctx context.Context) (CA, error) {
	if c.unreachable != nil {
		return CA{}, c.unreachable
	}
	ctx, cancel := context.WithTimeout(ctx, loginCheckTimeout)
	defer cancel()
	var files certificateFiles
	if err := c.wire.GetOnce(ctx, at("nodes", endpointNode, "certificates", "info"), &files); err != nil {
		return CA{}, err
	}
	return files.ca()
}

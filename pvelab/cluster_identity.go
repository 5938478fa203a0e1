package pvelab

import (
	"cmp"

	"terraform-provider-proxmox/pvelab/internal/clusterca"
)

// RenameCluster changes the cluster's name, and keeps its CA and content. On a standalone node that
// founds a cluster, as `pvecm create` does. A lab of one node becomes standalone again with "".
func (f *Faults) RenameCluster(name string) {
	f.lab.locked(func() { f.lab.clusterName = name })
}

// RegenerateCA gives the cluster a new CA, as `pvecm updatecerts` does after the old one was deleted.
// The API lists it at once. The nodes keep serving their old certificates, as PVE does until pveproxy
// is restarted, so [Lab.CAPEM] stays valid.
func (f *Faults) RegenerateCA() error {
	ca, err := clusterca.New()
	if err == nil {
		f.lab.locked(func() { f.lab.newCA = ca })
	}
	return err
}

// RenewCA gives the cluster's CA a new certificate for the same key. The API lists it at once, and
// [Lab.CAPEM] stays valid.
func (f *Faults) RenewCA() error {
	l := f.lab
	l.mu.Lock()
	defer l.mu.Unlock()
	ca, err := l.listedCA().Renewed()
	if err == nil {
		l.newCA = ca
	}
	return err
}

// listedCA returns the CA that the API lists.
func (l *Lab) listedCA() *clusterca.Authority { return cmp.Or(l.newCA, l.server.ca) }

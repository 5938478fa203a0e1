package pvelab

import "terraform-provider-proxmox/pvelab/internal/clusterca"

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
		f.lab.locked(func() { f.lab.regeneratedCA = string(ca.PEM) })
	}
	return err
}

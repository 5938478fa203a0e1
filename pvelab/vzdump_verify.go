package pvelab

import "fmt"

// VerifyBackup records the result of a verification, as Proxmox Backup Server does for its backups.
func (f *Faults) VerifyBackup(nodeName, volid string, intact bool) error {
	return f.withNode(nodeName, func(l *Lab, _ *node) error {
		v, err := l.volume(nodeName, volid)
		if err != nil {
			return err
		}
		if v.storage.kind != "pbs" {
			return fmt.Errorf("%s is not on a Proxmox Backup Server", volid)
		}
		state := "failed"
		if intact {
			state = "ok"
		}
		v.verification = map[string]string{"state": state, "upid": fmt.Sprintf("UPID:pbs:00000001:00000001:00000001:%08X:verify:main:root@pam:", v.ctime)}
		return nil
	})
}

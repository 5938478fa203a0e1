package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

func TestAMissingVolumeIsGrownOrMoved(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		volid := map[string]string{"scsi1": "local-zfs:vm-20000-disk-0", "mp0": "local-zfs:subvol-20000-disk-1"}[g.slot]
		isMissing := do(stopped, applied(g.disk, g.data), freed(volid))
		isDetached := do(configured(params{"delete": g.slot}), configured(params{"delete": "unused0"}))
		if g.resource == container.resource {
			isDetached = do(isDetached, isTold("remove the mount point from the configuration"), omit("mount_points"))
		}
		advice, grows := "If "+volid+" is lost", set(g.disk+".size_gib", 3)
		follow(t, g.subject, []remedy{
			{advice, do(isMissing, grows), either(replace, isDetached)},
			{advice, do(isMissing, set(g.disk+".storage", "local-lvm")), either(replace, isDetached)},
		})

		failsInOtherWords := func(u *user) {
			u.lab.InjectFault(u.t, pvelab.Fault{Path: ".*/resize", Status: http.StatusInternalServerError, Text: "cannot activate"})
		}
		story(t, g.subject, isMissing, grows, failsInOtherWords, isTold(advice), failsInOtherWords, isTold("cannot activate"))
		story(t, g.subject, applied(g.disk, g.data), grows, failsInOtherWords, func(u *user) {
			if output := u.finish(u.plan()); !output.Contains("cannot activate") || output.Contains(advice) {
				u.t.Errorf("the volume exists, so want only the error of Proxmox VE: %s", output)
			}
		})
	})
}

package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
)

func losesResponseToWrite(u *user) {
	u.lab.InjectFault(u.t, labtest.Loss{After: true}.Of(http.MethodPut, u.path+"/config"))
}

// A password cannot be compared, so it is all that the retry writes.
func TestRetriedWriteReportsEveryChangeOfCloudInit(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("cloud_init", object{"user": "one", "password_wo": "first secret", "password_wo_version": 1}), later,
		losesResponseToWrite, applied("cloud_init", object{"user": "two", "password_wo": "second secret", "password_wo_version": 2}),
		waitsFor("cipassword", "ciuser"))
}

func TestRetriedWriteRevertsWhatIsRejected(t *testing.T) {
	t.Parallel()
	keepsDevices := func(u *user) { u.lab.Faults().RefuseUnplug(20000, true) }
	story(t, vm, applied("network.net1", object{"bridge": "vmbr0"}), later, keepsDevices,
		omit("network.net1"), losesResponseToWrite, isTold("It was reverted"), waitsFor())
}

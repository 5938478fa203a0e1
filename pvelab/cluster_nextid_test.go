package pvelab

import "testing"

func TestNextIDIsEnforced(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{})
	checkResponses(t, l, []callCase{
		{"POST /nodes/pve1/qemu vmid=200", `UPID`},
		{"GET /cluster/nextid vmid=200", `VM 200 already exists`},
		{"PUT /cluster/options next-id=enforce=1", `not defined in schema`},
	})
	if err := l.Faults().UpgradeTo93(); err != nil {
		t.Fatal(err)
	}
	checkResponses(t, l, []callCase{
		{"GET /cluster/nextid vmid=200", `guest ID 200 is already in use`},
		{"DELETE /nodes/pve1/qemu/200", `UPID`},
		{"PUT /cluster/options next-id=lower=200,upper=300,unique=1", `null`},
		{"GET /cluster/nextid", `"201"`},
		{"GET /cluster/nextid vmid=200", `"200"`},
		{"PUT /cluster/options next-id=lower=200,upper=300,unique=1,enforce=yes", `null`},
		{"GET /cluster/options", `"next-id":{"enforce":1,"lower":"200","unique":1,"upper":"300"}`},
		{"GET /cluster/nextid vmid=200", `guest ID 200 was used before`},
		{"GET /cluster/nextid vmid=9000", `guest ID 9000 is already in use`},
		{"POST /nodes/pve1/qemu vmid=199", `unable to create VM 199 - guest ID 199 is below the lower boundary 200`},
		{"POST /nodes/pve1/qemu/9000/clone newid=300", `guest ID 300 is not below the upper boundary 300`},
		{"POST /nodes/pve1/lxc vmid=201 storage=local-lvm ostemplate=local:vztmpl/missing.tar.zst", `does not exist`},
		{"POST /nodes/pve1/lxc vmid=201 storage=local-lvm ostemplate=local:vztmpl/missing.tar.zst", `unable to create CT 201 - guest ID 201 was used before`},
		{"DELETE /nodes/pve1/qemu/9001", `UPID`},
	})
}

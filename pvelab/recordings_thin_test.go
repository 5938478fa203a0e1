package pvelab

import "net/url"

// Unrecorded steps of the topic on a clone that fills a thin pool.
func init() {
	floors["9.2"] += 2
	unrecorded["xt"] = map[int][]step{
		1: {
			asRoot("POST", "/access/users/root@pam/token/op", "privsep=0"),
			asRoot("POST", "/storage", "storage=local-lvm&type=lvmthin&vgname=pve&thinpool=data&content=rootdir,images"),
			capacity("local-lvm", 200<<20), freeGuest(9000), createGuest("vmid=9000&scsi0=local-lvm:1"), cloneMoreThanFits,
		},
		2: {func(r *replay) {
			for _, v := range r.lab.Volumes() {
				if v.Damaged != (v.VMID == 100) {
					r.t.Errorf("%s is damaged: %v", v.ID, v.Damaged)
				}
			}
		}},
	}
}

// cloneMoreThanFits starts the task whose status is the topic's first exchange.
func cloneMoreThanFits(r *replay) {
	if err := r.lab.FillVolume("pve1", "local-lvm:vm-9000-disk-0", 141<<20); err != nil {
		r.t.Fatal(err)
	}
	got := r.send(&exchange{Auth: "root@pam!op", Method: "POST", Path: "/api2/json/nodes/pve1/qemu/9000/clone", Params: asParams(url.Values{"newid": {"100"}})})
	upid, _ := got.decoded().(map[string]any)["data"].(string)
	if !r.bindings.bind(upidIn(r.topic.exchanges[0].Path), upid) {
		r.t.Fatalf("the clone has responded with %d %s", got.status, got.body)
	}
}

package remedies

import "testing"

func TestRefusalsThatAlsoStopReplace(t *testing.T) {
	t.Parallel()
	const advice = "terraform taint"
	edited := func(path string, from, to any) remedy {
		return remedy{advice, do(applied(path, from), set(path, to), replace), either(taint)}
	}
	follow(t, vm, []remedy{
		edited("disks.scsi0.size_gib", 100, 40),
		edited("tpm", object{"storage": "local-lvm", "version": "v1.2"}, object{"storage": "local-lvm", "version": "v2.0"}),
		edited("efi_disk", object{"storage": "local-lvm", "type": "2m"}, object{"storage": "local-lvm", "type": "4m"}),
	})
	follow(t, container, []remedy{edited("root_volume.size_gib", 8, 4)})
	follow(t, volume, []remedy{edited("size_gib", 8, 4)})
	story(t, vm, set("disks.scsi0.size_gib", 1), planSays("larger than configured"), isNotTold(advice))
}

package image

import "terraform-provider-proxmox/internal/tfbase/claim"

// Claim returns the file of a state.
func (r *Resource) Claim(state claim.Value) claim.Thing {
	return thingOf(state.At("node").Text(), state.At("volume_id").Text())
}

func thingOf(node, volid string) claim.Thing {
	if node == "" || volid == "" {
		return claim.Thing{}
	}
	thing := claim.Named("image", volid+" on "+node)
	thing.Recreatable, thing.Secrets = true, []string{"url", "oci_reference"}
	return thing
}

package ctsetup

import (
	"crypto/ed25519"
	"encoding/base64"
)

// KeysFile is where Proxmox VE puts root's SSH keys in a container.
const KeysFile = "/root/.ssh/authorized_keys"

// errMissing reports a private script that the wrapper has not found.
var errMissing = &FailedError{
	Cause: "its write-only setup script was not on its root volume",
	Hint: "Proxmox VE passes script_wo in " + KeysFile + ", and only when it unpacks an OS template of a distribution that it recognizes. " +
		"If this error repeats, use script instead.",
}

// SSHKeys returns the lines to add to root's SSH keys when the container is created. Proxmox VE writes those keys to
// the root volume, and shows them nowhere. So a private script travels as the comment of a key, which wrapper.sh
// removes.
//
// Proxmox VE rejects a line that is only a comment. The key grants no access: its private half is discarded, and its
// options match no client.
func (s Script) SSHKeys() []string {
	if !s.IsPrivate {
		return nil
	}
	public, _, _ := ed25519.GenerateKey(nil) // The system's random source returns no error.
	key := append([]byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"), public...)
	return []string{`restrict,from="!*" ssh-ed25519 ` + base64.StdEncoding.EncodeToString(key) + " terraform-setup-script:" + s.packed()}
}

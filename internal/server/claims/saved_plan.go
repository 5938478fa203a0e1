package claims

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// The CLI saves each change's private state in the plan file, but gives an apply only that of the change that it is
// applying. So a create finds the destroy by reading the file, which is a zip archive with the private states as they are.
//
// Nothing else ties a destroy to one saved plan: a path may get another file, and a time is too coarse. A file that cannot
// be read, such as one that OpenTofu has encrypted, has no destroys.

// savedPrefix starts the key of a private state that carries a [destruction] or a [handover.Promise].
const savedPrefix = "recreates-"

var savedEntry = lazyregexp.New(`"` + savedPrefix + `[0-9a-f]{64}":"[A-Za-z0-9+/=]*"`)

func savedKey(fact string) string {
	return fmt.Sprintf("%s%x", savedPrefix, sha256.Sum256([]byte(fact)))
}

// withoutSaved returns a private state without a destroy. In the state, that would get into plans that lack it.
func withoutSaved(private []byte) []byte {
	if !bytes.Contains(private, []byte(savedPrefix)) {
		return private
	}
	return handover.EditPrivate(private, func(keys handover.PrivateKeys) {
		maps.DeleteFunc(keys, func(key string, _ []byte) bool { return strings.HasPrefix(key, savedPrefix) })
	})
}

// readSaved returns the destroys and promises in a plan file, by [savedKey].
func readSaved(file string) handover.PrivateKeys {
	archive, err := zip.OpenReader(file)
	if err != nil {
		return nil
	}
	defer archive.Close()
	changes, _ := fs.ReadFile(archive, "tfplan") // Without it, a create only waits.
	var saved handover.PrivateKeys
	if json.Unmarshal(fmt.Appendf(nil, "{%s}", bytes.Join(savedEntry.FindAll(changes, -1), []byte(","))), &saved) != nil {
		return nil
	}
	return saved
}

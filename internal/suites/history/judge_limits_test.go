package history

import (
	"regexp"
	"slices"
	"strings"
)

// This file recognizes the situations of the [excuses] for updates that fail or are killed.

// losesPendingOption reports whether a failed move has left a disk with the option that it runs with in place
// of the pending one, and has said so. Only the configured options come back, which [run.checkEffects] judges.
func (s said) losesPendingOption(fact string, before, after *guest) bool {
	slot, option, _ := strings.Cut(fact, ".")
	if option == "" || before.config[slot] == before.current[slot] || after.config[slot] != after.current[slot] {
		return false
	}
	isNamed := s.Applying.Errors().Contains("move "+slot+":") && s.Applying.Errors().Contains("were reverted for the move")
	valueIn := regexp.MustCompile(`,` + regexp.QuoteMeta(option) + `=[^,]*`).FindString
	return isNamed && valueIn(after.config[slot]) == valueIn(before.current[slot])
}

// addsCloudInitDrive reports whether an update has filled a free slot with a drive for cloud_init or the VM's seed.
// Such a drive stays when its attribute is removed. [run.checkSeeds] judges that the seed leaves it.
func addsCloudInitDrive(slot string, before, after *guest) bool {
	volid := volumeIn(after.config[slot])
	hasCloudInitData := strings.Contains(volid, "cloudinit") || strings.Contains(volid, ":iso/"+after.uid())
	return before.config[slot] == "" && after.facts[slot] == "drive" && hasCloudInitData
}

// isOnlyCloudInitDrive reports whether a slot has the VM's cloud-init drive, and no other slot has one.
func (g *guest) isOnlyCloudInitDrive(slot string) bool {
	drives := slices.DeleteFunc(keys(g.config), func(key string) bool { return !strings.Contains(volumeIn(g.config[key]), "cloudinit") })
	return slices.Equal(drives, []string{slot})
}

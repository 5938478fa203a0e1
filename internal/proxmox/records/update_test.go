package records

import (
	"reflect"
	"strings"
	"testing"
)

func TestChangesFollowingOthers(t *testing.T) {
	type byKey = map[string]string
	earlier := Changes{
		Serial: 1, Added: "a", Withdrawn: "w", Replaced: byKey{"cores": "1"}, Names: byKey{"env": "A"}, Removed: byKey{"cpu": "c"},
		Detached: byKey{"scsi1": "old", "scsi2": "other"}, Undone: byKey{"scsi1": "0a"}, Moved: byKey{"sata0": "scsi0"},
	}
	later := Changes{Serial: 2, Added: "b", Replaced: byKey{"cores": "2", "memory": "512"}, Names: byKey{"env": "B"}, Detached: byKey{"scsi1": "new"}, Undone: byKey{"scsi1": "0b"}}
	want := Changes{
		Serial: 2, Added: "ab", Withdrawn: "w", Replaced: byKey{"cores": "1", "memory": "512"}, Names: byKey{"env": "A,B"},
		Detached: byKey{"scsi1": "new", "scsi2": "other"}, Undone: byKey{"scsi1": "0b"}, Moved: byKey{"sata0": "scsi0"},
	}
	if got := later.Following(earlier, func(paths ...string) string { return strings.Join(paths, "") }); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

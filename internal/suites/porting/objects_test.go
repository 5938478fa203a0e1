package porting_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestAliasOfAllAddresses(t *testing.T) {
	lab := newLab(t)
	config := object{"scope": object{"cluster": true}, "foreign": true, "aliases": object{"anywhere": "0.0.0.0/0", "anywhere6": "::/0"}}
	settle(t, lab.Manage(t, "proxmox_firewall"), config, protocol.Create)
}

func TestNodeLockoutReadsGroups(t *testing.T) {
	lab := newLab(t)
	for name, action := range map[string]string{"open": "ACCEPT", "closed": "DROP"} {
		post(t, lab, "/cluster/firewall/groups", byhand.Params{"group": name})
		post(t, lab, "/cluster/firewall/groups/"+name, byhand.Params{"type": "in", "action": action, "proto": "tcp", "enable": 1})
		saved := lab.Manage(t, "proxmox_firewall").Save(t, protocol.Step{Config: object{
			"scope": object{"node": "pve1"}, "foreign": true, "rules": []any{object{"direction": "group", "action": name}},
		}})
		if isOpen := action != "DROP"; (saved.Verb == protocol.Create) != isOpen || saved.Planning.Contains("lock the provider out") == isOpen {
			t.Errorf("group %s: %v %s", name, saved.Verb, saved.Planning)
		}
	}
}

func TestMappingDeviceComment(t *testing.T) {
	lab := newLab(t)
	mapping := lab.Manage(t, "proxmox_usb_mapping")
	with := func(comment any) object {
		return object{"name": "stick", "devices": []any{object{"node": "pve1", "id": "1a86:7523", "comment": comment}}}
	}
	stored := func() string {
		var found struct{ Map []string }
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/mapping/usb/stick", nil, &found))
		return strings.Join(found.Map, " ")
	}
	if settle(t, mapping, with("front port"), protocol.Create); !strings.Contains(stored(), "description=front port") {
		t.Errorf("the device is %s", stored())
	}
	if settle(t, mapping, with(nil), protocol.Update); strings.Contains(stored(), "description") {
		t.Errorf("the device is %s", stored())
	}
	objecttest.Call{Method: http.MethodPut, Path: "/cluster/mapping/usb/stick", Params: byhand.Params{"map": "node=pve1,id=1a86:7523,description=manual"}}.Send(t, lab)
	if settle(t, mapping, with(nil).With(t, "comment", "new"), protocol.Update); !strings.Contains(stored(), "description=manual") {
		t.Errorf("the device is %s", stored())
	}
}

func TestUserKeysAndStorageSubdirectories(t *testing.T) {
	lab := newLab(t)
	var found struct {
		Keys    string
		Subdirs *int `json:"create-subdirs"`
	}
	user, config := lab.Manage(t, "proxmox_user"), object{"user_id": "ann@pve", "keys_wo": "cccccc"}
	settle(t, user, config, protocol.Create)
	settle(t, user, objecttest.With(config, object{"keys_wo": "dddddd", "keys_wo_version": 2}), protocol.Update)
	settle(t, user, object{"user_id": "ann@pve", "comment": "Ann", "keys_wo_version": 2}, protocol.Update)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/access/users/ann@pve", nil, &found))
	settle(t, lab.Manage(t, "proxmox_storage"), object{"name": "files", "dir": object{"path": "/srv"}, "create_subdirs": false}, protocol.Create)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/storage/files", nil, &found))
	if found.Keys != "dddddd" || found.Subdirs == nil || *found.Subdirs != 0 {
		t.Errorf("PVE has %+v", found)
	}
}

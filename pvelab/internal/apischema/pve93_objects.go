package apischema

// addObjectsOf93 adds the options that PVE 9.3 has for cluster objects and the guest agent.
func (s *Schema) addObjectsOf93() {
	const options = "PUT /cluster/options"
	s.setParameter("token-policy", `{"type":"string","optional":1,"format":{"max-lifetime":{"type":"integer","optional":1,"minimum":1}}}`, options)
	for _, key := range []string{
		"require-expiry", "default-to-max-lifetime", "disallow-expiry-extension", "allow-extension-on-regenerate", "require-privilege-separation",
	} {
		s.setKey("token-policy", key, optionalBoolean, options)
	}

	storages := []string{"POST /storage", "PUT /storage/{storage}"}
	s.setParameter("managed-multipath", optionalBoolean, storages...)
	s.setParameter("on-volume-remove", `{"type":"string","optional":1,"format":{"discard":{"type":"boolean","optional":1}}}`, storages...)
	s.setParameter("content", `{"type":"string","optional":1,"format":"pve-storage-content-93-list"}`, storages...)

	zones := []string{"POST /cluster/sdn/zones", "PUT /cluster/sdn/zones/{zone}"}
	s.setParameter("dedicated-vrf", optionalBoolean, zones...)
	s.setParameter("route", `{"type":"array","optional":1,"items":{"type":"string"}}`, zones...)

	interfaces := []string{"POST /nodes/{node}/network", "PUT /nodes/{node}/network/{iface}"}
	s.setParameter("ip-forward", optionalBoolean, interfaces...)
	s.setParameter("vrf", `{"type":"string","optional":1,"maxLength":15,"pattern":"[a-zA-Z0-9_][a-zA-Z0-9_.-]*"}`, interfaces...)

	s.setParameter("skip-freeze-fs", optionalBoolean, "POST /cluster/replication", "PUT /cluster/replication/{id}")
	s.setParameter("network", `{"type":"string","optional":1,"format":"pve-pool-network-list"}`, "PUT /pools", "PUT /pools/{poolid}")
	s.setParameter("type", `{"type":"string","optional":1,"requires":"poolid","enum":["qemu","lxc","storage","network"]}`, "GET /pools")
	s.setParameter("expression", `{"type":"string","optional":1}`, "POST /cluster/notifications/matchers", "PUT /cluster/notifications/matchers/{name}")
	s.setParameter("notification-mode", `{"type":"string","optional":1,"default":"auto","enum":["auto","legacy-sendmail","notification-system","none"]}`,
		"POST /cluster/backup", "PUT /cluster/backup/{id}", "POST /nodes/{node}/vzdump")
	s.setKey("agent", "sync-time-on-resume", optionalBoolean,
		"POST /nodes/{node}/qemu", "POST /nodes/{node}/qemu/{vmid}/config", "PUT /nodes/{node}/qemu/{vmid}/config")
}

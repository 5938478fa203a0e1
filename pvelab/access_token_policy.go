package pvelab

import (
	"strings"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

// tokenPolicy is the cluster option token-policy at one moment. Its times are in seconds.
type tokenPolicy struct {
	now, maxLifetime                      int
	needsExpiry, fillsExpiry              bool
	forbidsExtension, extendsOnRegenerate bool
	needsSeparation                       bool
}

func (l *Lab) tokenPolicy() tokenPolicy {
	option := l.schema.Methods["PUT /cluster/options"].Parameters.Properties["token-policy"]
	if option == nil {
		return tokenPolicy{}
	}
	values, _ := apischema.ParsePropertyString(option.Format.Keys, l.clusterState.options["token-policy"], "", l.release.dialect()) // Already validated.
	return tokenPolicy{
		now:                 int(l.clock.Now().Unix()),
		maxLifetime:         number(values["max-lifetime"]),
		needsExpiry:         values["require-expiry"] == "1" || values["max-lifetime"] != "",
		fillsExpiry:         values["default-to-max-lifetime"] == "1" && values["max-lifetime"] != "",
		forbidsExtension:    values["disallow-expiry-extension"] == "1",
		extendsOnRegenerate: values["allow-extension-on-regenerate"] == "1",
		needsSeparation:     values["require-privilege-separation"] == "1",
	}
}

// admit gives a new token the default expiry, and checks it.
func (p tokenPolicy) admit(t *token) error {
	if t.expire == 0 && p.fillsExpiry {
		t.expire = p.now + p.maxLifetime
	}
	if err := p.checkExpiry(t); err != nil {
		return err
	}
	return p.checkSeparation(t)
}

// checkUpdate checks only the values that change.
func (p tokenPolicy) checkUpdate(old, next *token, regenerates bool) error {
	extends := old.expire != 0 && (next.expire == 0 || next.expire > old.expire)
	mayExtend := !p.forbidsExtension || regenerates && p.extendsOnRegenerate
	if extends && !mayExtend {
		return fail("the datacenter token policy does not allow extending the expiration date of an existing token")
	}
	if next.expire != old.expire {
		if err := p.checkExpiry(next); err != nil {
			return err
		}
	}
	if next.privsep == old.privsep {
		return nil
	}
	return p.checkSeparation(next)
}

func (p tokenPolicy) checkExpiry(t *token) error {
	switch {
	case p.needsExpiry && t.expire == 0:
		return fail("the datacenter token policy requires an expiration date")
	case p.maxLifetime > 0 && t.expire > p.now+p.maxLifetime:
		return fail("the expiration date exceeds the maximum token lifetime of %d seconds set by the datacenter token policy", p.maxLifetime)
	}
	return nil
}

func (p tokenPolicy) checkSeparation(t *token) error {
	if p.needsSeparation && !t.privsep {
		return fail("the datacenter token policy requires privilege separation")
	}
	return nil
}

// requireForToken checks the further privileges for a call that could let its caller act as the token's user.
func (c *call) requireForToken(next *token) error {
	owner := c.params.str("userid")
	isHarmless := next.privsep && !c.params.boolean("regenerate")
	if isHarmless || c.auth.id() == owner || !c.lab.has(foreignTokenPrivileges) {
		return nil
	}
	realm := owner[strings.LastIndex(owner, "@")+1:]
	if err := c.require("/access/realm/"+realm, "Realm.AllocateUser"); err != nil {
		return err
	}
	return c.require("/", "Permissions.Modify")
}

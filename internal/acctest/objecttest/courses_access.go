package objecttest

import (
	"net/http"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
)

var roleCourse = Course{
	Kind: "proxmox_role", ID: "Ops",
	Config:  protocol.Object{"name": "Ops", "privileges": []any{"VM.Audit", "VM.Console"}},
	changes: []protocol.Object{{"privileges": []any{"VM.Audit", "VM.PowerMgmt"}}, {"privileges": []any{}}},
	drift:   Call{http.MethodPut, "/access/roles/Ops", byhand.Params{"privs": "VM.Audit"}}, driftAttribute: "privileges",
}

var groupCourse = Course{
	Kind: "proxmox_group", ID: "ops",
	Config:  protocol.Object{"name": "ops", "comment": "Who is called at night"},
	changes: []protocol.Object{{"comment": "Others"}, {"comment": nil}},
	drift:   Call{http.MethodPut, "/access/groups/ops", byhand.Params{"comment": "Mine"}}, driftAttribute: "comment",
}

var userCourse = Course{
	Kind: "proxmox_user", ID: "ann@pve",
	scope:  privileges.Scope{"realm": {"pve"}},
	Before: []Call{{http.MethodPost, "/access/groups", byhand.Params{"groupid": "a"}}, {http.MethodPost, "/access/groups", byhand.Params{"groupid": "b"}}},
	Config: protocol.Object{
		"user_id": "ann@pve", "groups": []any{"a", "b"}, "email": "ann@example.com", "comment": "Ann", "password_wo": "Test12345!", "password_wo_version": 1,
	},
	changes: []protocol.Object{
		{"groups": []any{"a"}, "enabled": false, "expires_at": "2037-01-31T00:00:00+01:00", "first_name": "Ann", "last_name": "Other"},
		{"groups": nil, "email": nil, "comment": nil},
		{"enabled": true},
	},
	drift: Call{http.MethodPut, "/access/users/ann@pve", byhand.Params{"enable": 0}}, driftAttribute: "enabled",
	NotImported: []string{"password_wo_version"},
}

var tokenCourse = Course{
	Kind: "proxmox_user_token", ID: "ann@pve!ci",
	Before: []Call{{http.MethodPost, "/access/users", byhand.Params{"userid": "ann@pve"}}},
	Config: protocol.Object{"user_id": "ann@pve", "name": "ci", "comment": "CI"},
	changes: []protocol.Object{
		{"privilege_separation": false, "expires_at": "2037-01-31T00:00:00Z"}, {"comment": "Others"},
	},
	drift: Call{http.MethodPut, "/access/users/ann@pve/token/ci", byhand.Params{"comment": "Mine"}}, driftAttribute: "comment",
	NotImported: []string{"secret"},
}

var aclCourse = Course{
	Kind: "proxmox_acl", ID: "@ops:PVEAuditor:/pool/web",
	scope:   privileges.Scope{"path": {"pool/web"}},
	Before:  []Call{{http.MethodPost, "/access/groups", byhand.Params{"groupid": "ops"}}},
	Config:  protocol.Object{"principal": "@ops", "role": "PVEAuditor", "path": "/pool/web"},
	changes: []protocol.Object{{"propagate": false}, {"propagate": true}},
	drift:   Call{http.MethodPut, "/access/acl", byhand.Params{"groups": "ops", "roles": "PVEAuditor", "path": "/pool/web", "propagate": 0}}, driftAttribute: "propagate",
}

var realmCourse = Course{
	Kind: "proxmox_realm", ID: "sso",
	Config: protocol.Object{"name": "sso", "openid": protocol.Object{
		"issuer_url": "https://id.example.com", "client_id": "pve", "client_key_wo": "secret", "client_key_wo_version": 1, "username_claim": "email",
	}},
	changes: []protocol.Object{
		{"comment": "Single sign-on", "default": true},
		{"openid": protocol.Object{"issuer_url": "https://id.example.com", "client_id": "other", "username_claim": "email", "autocreate": true, "query_userinfo": false, "scopes": "email"}},
	},
	drift: Call{http.MethodPut, "/access/domains/sso", byhand.Params{"comment": "Mine"}}, driftAttribute: "comment",
	NotImported: []string{"openid"},
}

var directoryCourse = Course{
	Kind: "proxmox_realm", ID: "people",
	Config: protocol.Object{"name": "people", "ldap": protocol.Object{
		"server": "ldap.example.com", "base_dn": "dc=example,dc=com", "user_attr": "uid", "bind_dn": "cn=pve", "bind_password_wo": "secret", "bind_password_wo_version": 1,
	}},
	changes: []protocol.Object{{"ldap": protocol.Object{
		"server": "ldap.example.com", "base_dn": "dc=example,dc=com", "user_attr": "mail", "mode": "ldaps", "port": 3636, "verify": true,
	}}},
	drift: Call{http.MethodPut, "/access/domains/people", byhand.Params{"comment": "Mine"}}, driftAttribute: "comment",
	NotImported: []string{"ldap"},
}

var poolStorageCourse = Course{
	Kind: "proxmox_pool_storage", ID: "prod/web:local-lvm",
	scope: privileges.Scope{"pool": {"prod/web"}, "storage": {"local-lvm"}},
	Before: []Call{
		{http.MethodPost, "/pools", byhand.Params{"poolid": "prod"}}, {http.MethodPost, "/pools", byhand.Params{"poolid": "prod/web"}},
	},
	Config: protocol.Object{"pool": "prod/web", "storage": "local-lvm"},
}

var poolVNetCourse = Course{
	Kind: "proxmox_pool_vnet", ID: "prod:web/20", Versions: []string{"9.3"},
	scope: privileges.Scope{"pool": {"prod"}, "zone/vnet": {"lab/web"}},
	Before: []Call{
		{http.MethodPost, "/pools", byhand.Params{"poolid": "prod"}},
		{http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"}},
		{http.MethodPost, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lab", "vlanaware": 1}},
		{http.MethodPut, "/cluster/sdn", nil},
	},
	Config: protocol.Object{"pool": "prod", "vnet": "web/20"},
}

var poolCourse = Course{
	Kind: "proxmox_pool", ID: "prod/web",
	scope:   privileges.Scope{"pool": {"prod/web"}},
	Before:  []Call{{http.MethodPost, "/pools", byhand.Params{"poolid": "prod"}}},
	Config:  protocol.Object{"name": "prod/web", "comment": "Web servers"},
	changes: []protocol.Object{{"comment": "The front"}, {"comment": nil}, {"comment": "ends\n"}},
	drift:   Call{http.MethodPut, "/pools", byhand.Params{"poolid": "prod/web", "comment": "Mine"}}, driftAttribute: "comment",
}

package pvelab

import "net/http"

const vnetFirewallPath = "/cluster/sdn/vnets/{vnet}/firewall"

func (l *Lab) routeVnetFirewall() {
	l.handle("GET", vnetFirewallPath, firewallIndex("rules", "options"))
	l.handle("GET", vnetFirewallPath+"/options", func(c *call) (any, error) {
		scope, err := vnetFirewall(c)
		if err != nil {
			return nil, err
		}
		return firewallOptions(c, scope, vnetFirewallPath), nil
	})
	l.handle("PUT", vnetFirewallPath+"/options", func(c *call) (any, error) {
		scope, err := vnetFirewall(c)
		if err != nil {
			return nil, err
		}
		return nil, setFirewallOptions(c, scope, vnetFirewallPath)
	})
	l.routeRuleList(vnetFirewallPath+"/rules", func(c *call) (*ruleList, error) {
		scope, err := vnetFirewall(c)
		if err != nil {
			return nil, err
		}
		return &ruleList{scope: scope, rules: &scope.conf.rules, unset: len(scope.conf.rules) == 0}, nil
	})
}

// vnetFirewall returns the firewall of a VNet in the running configuration. Its file outlives the VNet.
func vnetFirewall(c *call) (*firewallScope, error) {
	id := c.params.str("vnet")
	vnet := c.lab.runningSDN(vnetsFile).byID[id]
	path, privs := "/sdn/zones/"+vnet.str("zone")+"/"+id, []string{"SDN.Allocate"}
	if c.method == http.MethodGet {
		privs = sdnPrivileges
	}
	if c.lab.has(sdnHidesObjects) && (vnet == nil || !c.canAny(path, privs...)) {
		return nil, sdnNotFound("vnet", id)
	}
	if vnet == nil {
		return nil, fail("invalid vnet specified%s", c.lab.perlLine("API2/Firewall/Helpers.pm", lineNoVnet))
	}
	if err := c.requireAny(path, privs...); err != nil {
		return nil, err
	}
	return &firewallScope{conf: c.lab.firewall("sdn/firewall/" + id + ".fw"), cluster: c.lab.firewall(clusterFirewallFile), env: "vnet"}, nil
}

var lineNoVnet = perlLine{"54", "54"}

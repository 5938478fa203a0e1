package pvelab

import (
	"net/http"
	"slices"
)

// A tool can lock the whole SDN configuration. Each change then needs the lock's token, and the lock never expires.

func (l *Lab) routeSDNLock() {
	l.handle("POST", sdnPath+"/lock", lockSDN)
	l.handle("DELETE", sdnPath+"/lock", unlockSDN)
}

// checkSDNLock rejects a change without the lock's token. failure is the prefix of the error.
func (c *call) checkSDNLock(failure string) error {
	if token := c.lab.sdn.lockToken; token != "" && token != c.params.str("lock-token") {
		return fail("%s: invalid lock token provided! at /usr/share/perl5/PVE/Network/SDN.pm line 291.", failure)
	}
	return nil
}

// serveSDN is like [Lab.serve] for objects that the lock protects.
func (l *Lab) serveSDN(k *objectKind) {
	guard := k.guard
	k.guard = func(c *call) error {
		if guard != nil {
			if err := guard(c); err != nil {
				return err
			}
		}
		if c.method == http.MethodGet {
			return nil
		}
		return c.checkSDNLock(k.errorPrefix[c.method])
	}
	l.serve(k)
}

func lockSDN(c *call) (any, error) {
	const failure = "could not acquire lock for SDN config"
	if err := c.checkSDNLock(failure); err != nil {
		return nil, err
	}
	if !c.params.boolean("allow-pending") && slices.ContainsFunc(sdnFiles, c.lab.hasPendingSDN) {
		return nil, fail("%s: configuration has pending changes", failure)
	}
	c.lab.sdn.lockToken = newUUID()
	return c.lab.sdn.lockToken, nil
}

func (l *Lab) hasPendingSDN(name string) bool {
	pending := pendingSDN(l.runningSDN(name), l.objectFile(name))
	return slices.ContainsFunc(pending.order, func(id string) bool { return pending.byID[id].has("state") })
}

func unlockSDN(c *call) (any, error) {
	if err := c.checkSDNLock("could not release lock"); err != nil && !c.params.boolean("force") {
		return nil, err
	}
	c.lab.sdn.lockToken = ""
	return nil, nil
}

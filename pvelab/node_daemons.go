package pvelab

import (
	"fmt"
	"time"
)

const (
	// restartTime is how long a node's API is away when PVE's daemons restart.
	restartTime = 13 * time.Second
	// proxyTimeout is how long pveproxy waits for another node's answer.
	proxyTimeout = 30 * time.Second
)

// RestartDaemons restarts a node's API, as an update does, and returns at once. For 13
// seconds of PVE's time the node's endpoint cuts all connections, and other nodes
// answer 595 for it. Its guests and tasks go on.
func (f *Faults) RestartDaemons(node string) error {
	e, err := f.endpoint(node)
	if err != nil {
		return err
	}
	e.setRestarting(true)
	e.dropAll()
	e.server.wg.Go(func() {
		_ = f.lab.clock.Sleep(e.server.ctx, restartTime) // ends with the lab at the latest.
		e.setRestarting(false)
	})
	return nil
}

// NodeFreeze makes a node's API hang: it accepts connections and never answers, and
// other nodes answer 596 for it after 30 seconds of PVE's time. Its guests and tasks go
// on.
func (f *Faults) NodeFreeze(node string) error {
	return f.withEndpoint(node, func(e *endpoint) error {
		if e.frozen == nil {
			e.frozen = newHolding()
		}
		return nil
	})
}

// NodeThaw lets a frozen node go on, with what it was asked meanwhile.
func (f *Faults) NodeThaw(node string) error {
	return f.withEndpoint(node, func(e *endpoint) error {
		if e.frozen == nil {
			return fmt.Errorf("node %q is not frozen", node)
		}
		e.frozen.release()
		e.frozen = nil
		return nil
	})
}

// withEndpoint changes a node's endpoint under its lock.
func (f *Faults) withEndpoint(node string, change func(*endpoint) error) error {
	e, err := f.endpoint(node)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return change(e)
}

func (f *Faults) endpoint(node string) (*endpoint, error) {
	if e := f.lab.server.endpoints[node]; e != nil {
		return e, nil
	}
	return nil, fmt.Errorf("no node %q", node)
}

func (e *endpoint) setRestarting(restarting bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.restarting = restarting
}

// daemons tells what ails the node's API; frozen is nil for none.
func (e *endpoint) daemons() (restarting bool, frozen *holding) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.restarting, e.frozen
}

// thawed waits until the node's API answers, and reports false where the lab ends first.
func (e *endpoint) thawed() bool {
	_, frozen := e.daemons()
	return frozen == nil || frozen.stand(e.server.ctx) == nil
}

// unanswered is what pveproxy says of this node, asked by another one, while its
// daemons do not answer.
func (e *endpoint) unanswered() error {
	switch restarting, frozen := e.daemons(); {
	case restarting:
		return &apiError{status: statusNoRoute, text: "Connection refused", bare: true}
	case frozen != nil:
		return &apiError{status: statusTimeout, text: "Connection timed out", bare: true, delay: proxyTimeout}
	}
	return nil
}

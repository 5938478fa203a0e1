package pvelab

import (
	"fmt"
	"time"
)

const (
	// restartTime is how long a node's API is unavailable when PVE's daemons restart.
	restartTime = 13 * time.Second
	// proxyTimeout is how long pveproxy waits for another node's response.
	proxyTimeout = 30 * time.Second
)

// RestartDaemons restarts a node's API, as a package update does, and returns immediately. For 13
// seconds of simulated time, the node's endpoint closes all connections, and requests for it
// through other nodes fail with status 595. Its guests and tasks keep running.
func (f *Faults) RestartDaemons(node string) error {
	e, err := f.endpoint(node)
	if err != nil {
		return err
	}
	e.setRestarting(true)
	e.dropAll()
	e.server.wg.Go(func() {
		_ = f.lab.clock.Sleep(e.server.ctx, restartTime) // Returns early if the lab is closed.
		e.setRestarting(false)
	})
	return nil
}

// NodeFreeze makes a node's API hang until [Faults.NodeThaw]: it accepts connections but does not
// respond. Requests for it through other nodes fail with status 596 after 30 seconds of simulated
// time. Its guests and tasks keep running.
func (f *Faults) NodeFreeze(node string) error {
	return f.withEndpoint(node, func(e *endpoint) error {
		if e.frozen == nil {
			e.frozen = newHoldPoint()
		}
		return nil
	})
}

// NodeThaw resumes a frozen node, which then handles the requests it received in the meantime. It
// fails if the node is not frozen.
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

// daemons returns the state of the node's API. frozen is nil unless it is frozen.
func (e *endpoint) daemons() (restarting bool, frozen *holdPoint) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.restarting, e.frozen
}

// waitForThaw blocks while the node's API is frozen. It returns false if the lab is closed first.
func (e *endpoint) waitForThaw() bool {
	_, frozen := e.daemons()
	return frozen == nil || frozen.waitForRelease(e.server.ctx) == nil
}

// proxyError returns the error that another node's pveproxy reports while this node's daemons do
// not respond, or nil.
func (e *endpoint) proxyError() error {
	switch restarting, frozen := e.daemons(); {
	case restarting:
		return &apiError{status: statusNoRoute, text: "Connection refused", bare: true}
	case frozen != nil:
		return &apiError{status: statusTimeout, text: "Connection timed out", bare: true, delay: proxyTimeout}
	}
	return nil
}

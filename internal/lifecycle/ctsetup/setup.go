// Package ctsetup runs a script once in a new container.
//
// Proxmox VE has no API call for that. So the container boots once with a wrapper (wrapper.sh) as its entrypoint. The
// wrapper starts init, runs the script beside it, and reports the result as an address of the loopback interface,
// which the API lists. The root volume records that the script has started, and its result, so no later boot runs the
// script again. The entrypoint contains the script, unless that is private: see [Script.SSHKeys].
//
// If a container has a setup script, its ownership marker has a [records.Setup] from its creation on. The remaining
// work follows from the container's configuration alone, so the next run can resume after a kill:
//
//	marker  entrypoint   next step
//	due     none         set the entrypoint
//	due     the wrapper  start the container unless it runs, wait for the result, and stop it
//	source  none         none: the script has succeeded
//	failed  none         none: the container needs a new root volume
//
// One write to the stopped container removes the entrypoint and records the result, so nothing stays pending.
package ctsetup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// pollInterval is the interval between checks for the setup script's result.
const pollInterval = time.Second

// rebootPause is how long PVE may report a container as stopped while it reboots from inside. No task or lock shows
// such a reboot.
const rebootPause = 10 * time.Second

// DefaultInit is the program that the wrapper starts, which is also Proxmox VE's default entrypoint.
const DefaultInit = "/sbin/init"

// startHint names the programs that the wrapper needs. If one of them is missing, the wrapper cannot report that
// itself.
const startHint = "If the script has not started, check that the container has /bin/sh, " + DefaultInit + " and ip."

// Setup describes one run of a setup script in a container.
type Setup struct {
	Client *proxmox.Client
	Guest  proxmox.Guest
	// Script is not used if an earlier run has already set the entrypoint: see [HasBegun].
	Script Script
	// Network returns the IP addresses that a container with the given configuration is expected to get.
	Network func(*guestconfig.Config) Network
	// Timeout limits the wait for the script's result.
	Timeout time.Duration
	// Power configures how the container is stopped.
	Power lifecycle.PowerOptions
}

// FailedError reports that a setup script has not succeeded. The script must not run again on the same root volume.
type FailedError struct {
	// Cause says what went wrong, worded to continue a sentence about the container.
	// Hint is a whole sentence of advice, or "".
	Cause, Hint string
}

func (e *FailedError) Error() string { return e.Cause }

// HasBegun reports whether a container's entrypoint runs the container's own setup script. A clone may instead have
// inherited the entrypoint of the container that it was cloned from.
func HasBegun(config *guestconfig.Config) bool {
	marker, isMarked := config.Marker()
	return isMarked && config.SetupUID == marker.UID
}

// Run starts the setup script, unless an earlier run has started it, and waits for its result. It returns nil only
// for exit status 0. config is the container's configuration. Call [Setup.End] afterwards, unless the next run is to
// go on waiting for the script.
func (s Setup) Run(ctx context.Context, config *guestconfig.Config) error {
	if !HasBegun(config) {
		if err := s.setEntrypoint(ctx); err != nil {
			return fmt.Errorf("pass the setup script to it: %w", err)
		}
	}
	if _, err := lifecycle.Power(ctx, s.Client, s.Guest, nil, lifecycle.PowerRunning, s.Power); err != nil {
		return fmt.Errorf("start it for its setup script, which needs /bin/sh and %s: %w", DefaultInit, err)
	}
	return s.await(ctx)
}

func (s Setup) setEntrypoint(ctx context.Context) error {
	if err := s.stop(ctx); err != nil { // Somebody may have started the container.
		return err
	}
	_, err := lifecycle.Configure(ctx, s.Client, s.Guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if other := config.Wanted(guestconfig.EntrypointKey); other != "" && other != DefaultInit {
			return proxmox.ConfigUpdate{}, errors.New("it has an entrypoint of its own: remove setup, or use a source without an entrypoint")
		}
		if HasBegun(config) { // The response to an earlier attempt was lost.
			return proxmox.ConfigUpdate{}, nil
		}
		command := Command(s.Guest.UID, s.Script, s.Network(config))
		return proxmox.ConfigUpdate{Set: map[string]string{guestconfig.EntrypointKey: command}}, nil
	})
	return err
}

// await waits for the result of the script in a container that was started.
func (s Setup) await(ctx context.Context) error {
	clock := s.Client.Clock
	started := clock.Now()
	for {
		hasEnded, err := s.check(ctx)
		hasPermanentError := err != nil && ctx.Err() == nil && !apierrors.CanKeepPolling(err)
		if hasEnded || hasPermanentError {
			return err
		}
		if clock.Now().Sub(started) >= s.Timeout {
			timedOut := &FailedError{Cause: fmt.Sprintf("timed out after %s waiting for its setup script", s.Timeout), Hint: "If the script only needs more time, raise setup.timeout."}
			if err != nil {
				timedOut.Hint = fmt.Sprintf("The last check failed: %s.", err)
			}
			return timedOut
		}
		err = clock.Sleep(ctx, pollInterval)
		if errors.Is(err, context.DeadlineExceeded) {
			return &FailedError{Cause: "the apply timed out waiting for its setup script", Hint: "If the apply only needs more time, raise timeouts.create or timeouts.update."}
		}
		if err != nil {
			return err
		}
	}
}

// check reports whether the setup script has ended. If so, the error is the script's result.
func (s Setup) check(ctx context.Context) (hasEnded bool, _ error) {
	interfaces, err := s.Client.Containers.Interfaces(ctx, s.Guest.Node, s.Guest.VMID)
	if err != nil {
		return false, err
	}
	if len(interfaces) > 0 {
		return ResultIn(interfaces)
	}
	isStopped, err := s.staysStopped(ctx)
	switch {
	case apierrors.IsNotFound(err): // The container was migrated or destroyed, and either stops it.
		return true, &FailedError{Cause: errInterrupted.Cause}
	case isStopped:
		return true, &FailedError{Cause: errInterrupted.Cause, Hint: errInterrupted.Hint + " " + startHint}
	}
	return false, err
}

// staysStopped reports whether the container stays stopped for longer than a reboot takes. After a reboot, the
// wrapper itself reports that the script was interrupted.
func (s Setup) staysStopped(ctx context.Context) (bool, error) {
	for range rebootPause / pollInterval {
		status, err := s.Client.Containers.Status(ctx, s.Guest.Node, s.Guest.VMID)
		if err != nil || status.IsUp() {
			return false, err
		}
		if err := s.Client.Clock.Sleep(ctx, pollInterval); err != nil {
			return false, err
		}
	}
	return true, nil
}

// End stops the container, removes the setup script from its configuration, and records the argument result, the error
// of [Setup.Run], in the ownership marker. After an error other than a [*FailedError], the marker still shows the setup
// as due. That is safe, because the root volume records whether the script has run.
func (s Setup) End(ctx context.Context, result error) error {
	return s.remove(ctx, func(config *guestconfig.Config, update *proxmox.ConfigUpdate) error {
		marker, _ := config.Marker()
		record, isRecorded := records.ParseSetup(marker.Progress)
		switch {
		case !isRecorded || record.HasFailed: // The response to an earlier attempt was lost.
			return nil
		case result == nil:
			marker.Progress = record.Source
		case errors.As(result, new(*FailedError)):
			record.HasFailed = true
			marker.Progress = record.Encode()
			if lifecycle.IsProtected(config) { // No apply could give a protected container a new root volume.
				update.Delete = append(update.Delete, "protection")
			}
		default:
			return nil
		}
		description, err := records.ReplaceMarker(config.Description(), marker)
		update.Set = map[string]string{"description": description}
		return err
	})
}

// Discard stops a container and removes an inherited setup script from it. A container inherits the script if it comes
// from a clone or backup that was taken while the original container was running its setup script.
func (s Setup) Discard(ctx context.Context) error {
	return s.remove(ctx, func(*guestconfig.Config, *proxmox.ConfigUpdate) error { return nil })
}

// remove stops the container and removes the entrypoint from its configuration. The function extend can add other
// changes to the same write.
func (s Setup) remove(ctx context.Context, extend func(*guestconfig.Config, *proxmox.ConfigUpdate) error) error {
	if err := s.stop(ctx); err != nil {
		return fmt.Errorf("stop it to remove the setup script from its configuration: %w", err)
	}
	_, err := lifecycle.Configure(ctx, s.Client, s.Guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		var update proxmox.ConfigUpdate
		if config.SetupUID != "" {
			update.Delete = []string{guestconfig.EntrypointKey}
		}
		err := extend(config, &update)
		return update, err
	})
	if err != nil {
		return fmt.Errorf("remove the setup script from its configuration: %w", err)
	}
	// A reboot from inside may have started the container again, which leaves the removal pending until it stops. The
	// stop is forced, because a container that has only begun to boot misses the request to shut down.
	s.Power.ShutdownTimeout = 0
	if err := s.stop(ctx); err != nil {
		return fmt.Errorf("stop it after its reboot, to remove the setup script from its configuration: %w", err)
	}
	return nil
}

// stop stops the container if it is up.
func (s Setup) stop(ctx context.Context) error {
	status, err := s.Client.Containers.Status(ctx, s.Guest.Node, s.Guest.VMID)
	if err == nil && !status.IsUp() {
		return nil
	}
	_, err = lifecycle.Power(ctx, s.Client, s.Guest, nil, lifecycle.PowerStopped, s.Power)
	return err
}

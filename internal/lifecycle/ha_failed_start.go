package lifecycle

import (
	"context"
	"errors"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// failedStartPause is the interval at which the tasks are read for a failed start. HA repeats one after ten seconds.
const failedStartPause = 4 * time.Second

var (
	startTasks = []string{"qmstart", "vzstart"}
	// powerTasks are the starts and what precedes them. So a start that is the latest of these belongs to the present wait.
	powerTasks = slices.Concat(startTasks, []string{"hastart", "qmreboot", "vzreboot", "qmshutdown", "vzshutdown", "qmstop", "vzstop"})
)

// haStarts watches HA's attempts to start a guest, for a token that could not clear the error in which they may end.
type haStarts struct {
	c           *proxmox.Client
	lastChecked time.Time
	// wasTried is set once HA was seen to want the guest started on its node.
	wasTried bool
}

// haveFailed is called at each poll that finds the guest not started. It reports whether an attempt has failed: its task
// shows that, or HA moves the guest to try another node. It is always false for a token that can clear HA's error.
func (s *haStarts) haveFailed(ctx context.Context, guest proxmox.Guest, state string) bool {
	isRelocated := s.wasTried && (state == proxmox.HAMigrate || state == proxmox.HARelocate)
	s.wasTried = s.wasTried || state == proxmox.HAStarted
	if !isRelocated && s.c.Clock.Now().Sub(s.lastChecked) < failedStartPause {
		return false
	}
	s.lastChecked = s.c.Clock.Now()
	if granted, err := s.c.View.Permissions(ctx); err != nil || granted.Holds("/", "Sys.Console") {
		return false
	}
	if isRelocated {
		return true
	}
	task, hasFailed := errors.AsType[*apierrors.TaskError](lastFailure(ctx, s.c, guest, powerTasks, time.Time{}))
	return hasFailed && slices.Contains(startTasks, task.UPID.Type)
}

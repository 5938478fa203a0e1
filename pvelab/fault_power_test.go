package pvelab

import (
	"slices"
	"testing"
	"time"
)

// powerLab has VM 100 or container 100 on pve1, and returns its path.
func powerLab(t *testing.T, kind string, speed float64) (*Lab, *client, string) {
	t.Helper()
	l, c := vmLab(t, Options{Speed: speed})
	l.locked(func() {
		l.guests[100] = newGuest(kind, 100, "pve1")
		l.guests[100].conf["cores"] = "1"
		if kind == kindLXC {
			l.guests[100].conf["arch"] = "amd64"
		}
	})
	return l, c, "/nodes/pve1/" + kind + "/100"
}

func (c *client) isListedRunning(path string) bool {
	status, _ := c.must("GET", path+"/status/current").(map[string]any)
	return status["status"] == "running"
}

func TestSlowShutdownOutlastsItsTask(t *testing.T) {
	t.Parallel()
	for kind, timedOut := range map[string]string{kindQemu: "VM quit/powerdown failed - got timeout", kindLXC: "container did not stop"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			l, c, path := powerLab(t, kind, 1000)
			l.Faults().SlowShutdown(100, 20*time.Minute)
			c.must("POST", path+"/status/start")
			l.locked(func() {
				l.guests[100].run.booted = time.Time{}.Add(time.Hour)
				l.guests[100].pending["cores"] = "2"
			})
			if exit := c.task("POST", path+"/status/shutdown", "timeout=5"); exit != timedOut {
				t.Errorf("the shutdown ends with %q", exit)
			}
			eventually(t, "the end of the shutdown", func() bool { return !c.isListedRunning(path) })
			l.locked(func() {
				if g := l.guests[100]; g.hasPending() || g.conf["cores"] != "2" {
					t.Errorf("the pending change was not applied:\n%s", g.file())
				}
			})
		})
	}
}

func TestCrashAtBootFollowsTheSettings(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{kindQemu, kindLXC} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			l, c, path := powerLab(t, kind, 1000)
			l.Faults().CrashAtBoot(100, "cores: 1")
			c.must("POST", "/cluster/ha/resources", "sid="+haTypes[kind]+":100")
			eventually(t, "three starts and crashes", func() bool { return len(l.PowerChanges()) >= 6 })

			l.locked(func() { l.guests[100].conf["cores"], l.guests[100].conf["description"] = "2", "cores: 1" })
			eventually(t, "a boot that lasts", func() (lasts bool) {
				l.locked(func() { lasts = l.guests[100].run != nil && l.untilUp(l.guests[100]) < -time.Minute })
				return lasts
			})
			if !c.isListedRunning(path) {
				t.Error("the guest has crashed with other settings")
			}
		})
	}
}

func TestContainerWithoutItsEntrypointIsListedAsRunningUntilTheStartFails(t *testing.T) {
	t.Parallel()
	l, c, path := powerLab(t, kindLXC, 1000)
	l.Faults().RemovePrograms(100, "app")
	l.locked(func() { l.guests[100].conf["entrypoint"] = "/usr/bin/app -v" })
	l.Clock().Freeze()
	upid, _ := c.call("POST", path+"/status/start", nil).data.(string)
	eventually(t, "the status running", func() bool { return c.isListedRunning(path) })
	l.Clock().Thaw()
	if exit := c.exit(upid); exit != "startup for container '100' failed" || c.isListedRunning(path) {
		t.Errorf("the start ends with %q, and the container runs: %t", exit, c.isListedRunning(path))
	}
}

func TestHARelocatesAContainerUnlessItWasAsked(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		kind, want string
		isAsked    bool
	}{{kindLXC, "relocate", false}, {kindLXC, "migrate", true}, {kindQemu, "migrate", false}} {
		t.Run(tc.kind+" "+tc.want, func(t *testing.T) {
			t.Parallel()
			l, c, path := powerLab(t, tc.kind, 1000)
			sid := haTypes[tc.kind] + ":100"
			c.must("POST", "/cluster/ha/resources", "sid="+sid)
			c.awaitService(sid, "pve1", haStarted)
			hold, err := l.Faults().AddTask(TaskFault{Type: migrateTask[tc.kind], Exit: "held", Hold: true})
			if err != nil {
				t.Fatal(err)
			}
			if tc.isAsked {
				c.must("POST", path+"/migrate", "target=pve2", "restart=1")
			} else if err := l.Faults().NodeMaintenance("pve1", true); err != nil {
				t.Fatal(err)
			}
			if err := l.Faults().Reached(t.Context(), hold); err != nil {
				t.Fatal(err)
			}
			s := c.service(sid)
			if got := []any{s["state"], s["crm_state"]}; !slices.Equal(got, []any{tc.want, tc.want}) {
				t.Errorf("the states are %v, want %s", got, tc.want)
			}
		})
	}
}

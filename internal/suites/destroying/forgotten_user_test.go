package destroying

import (
	"net/http"
	"testing"
)

// Each change fails once, before PVE has begun it.
func TestRequestWhoseUserIsForgottenIsRepeated(t *testing.T) {
	t.Parallel()
	for name, subject := range subjects {
		inScene(t, name, "full", func(s scene) {
			var failures, writes int
			s.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
				return roundTripper(func(req *http.Request) (*http.Response, error) {
					if req.Method == http.MethodGet {
						return nodes.RoundTrip(req)
					}
					if writes++; writes%2 == 0 {
						return nodes.RoundTrip(req)
					}
					failures++
					return errorResponse(req, http.StatusInternalServerError, "user name not set"), nil
				})
			})
			r := applied(s.t, s.Lab, subject.resource, subject.config)
			changed := with(subject.config, object{"description": "changed"})
			run(s.t, r, step{Config: changed})
			r.WantSettled(s.t, step{Config: changed})
			run(s.t, r, step{})
			if failures < 3 {
				s.t.Errorf("%d requests have failed, want the creation, the update and the destroy", failures)
			}
		})
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (r roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return r(req) }

package replan

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

// storedStates has the states that the CLI has loaded in this run, by resource type.
//
//   - Symptom: without a refresh, as in the first pass of -minimal-refresh, the plan of a tainted
//     resource fails because its own object "already exists".
//   - Upstream: none is filed.
//   - Canary: TestAccTaintedObjectWithoutRefresh fails if the CLI plans before it loads the state.
//   - Remove: when the plan of a tainted resource gets its prior state.
type storedStates struct {
	mu     sync.Mutex
	byType map[string][]*tfprotov6.DynamicValue
}

func (s *storedStates) add(typeName string, state *tfprotov6.DynamicValue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byType == nil {
		s.byType = map[string][]*tfprotov6.DynamicValue{}
	}
	s.byType[typeName] = append(s.byType[typeName], state)
}

func (s *storedStates) of(typeName string) []*tfprotov6.DynamicValue {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.byType[typeName])
}

func (s *storedStates) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byType = nil
}

// UpgradeResourceState records a state. The CLI asks for it before it plans any stored resource.
func (s *Server) UpgradeResourceState(ctx context.Context, req *tfprotov6.UpgradeResourceStateRequest) (*tfprotov6.UpgradeResourceStateResponse, error) {
	resp, err := s.Server.UpgradeResourceState(ctx, req)
	if err == nil && resp.UpgradedState != nil {
		state := *resp.UpgradedState // The outer wrappers change the response.
		s.stored.add(req.TypeName, &state)
	}
	return resp, err
}

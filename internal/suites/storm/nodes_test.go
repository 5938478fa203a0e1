package storm

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/child"
)

// nodeTrouble is a fault of a node in a real cluster. begin and end are shell commands from the
// environment. They get the node's name in NODE, and its 1-based position in name order in N.
type nodeTrouble struct{ name, begin, end string }

// awayTime is how long a node is down before the check: long enough for the other nodes to notice,
// but not for HA to move its guests.
const awayTime = 25 * time.Second

// nodeTroubles returns the faults that have commands, if REAL_NODES indicates a cluster.
func (s *storm) nodeTroubles() []nodeTrouble {
	wanted := int(number(s.t, "REAL_NODES", 1))
	if wanted == 1 || s.target.Lab != nil {
		return nil
	}
	if nodes := s.target.Nodes(s.t); len(nodes) < wanted {
		s.t.Fatalf("REAL_NODES is %d, but found only %v", wanted, nodes)
	}
	var troubles []nodeTrouble
	for _, each := range []nodeTrouble{
		{"cut off", os.Getenv("REAL_NODE_CUT"), os.Getenv("REAL_NODE_JOIN")},
		{"killed", os.Getenv("REAL_NODE_DOWN"), os.Getenv("REAL_NODE_UP")},
		{"frozen", os.Getenv("REAL_NODE_FREEZE"), os.Getenv("REAL_NODE_THAW")},
	} {
		if each.begin != "" && each.end != "" {
			troubles = append(troubles, each)
		}
	}
	if len(troubles) == 0 {
		s.t.Fatal("REAL_NODES needs commands, such as REAL_NODE_CUT and REAL_NODE_JOIN: see internal/suites/README.md")
	}
	return troubles
}

// withoutNode takes a node down, refreshes, and checks that no VM is treated as deleted, whichever
// node responds.
func (s *storm) withoutNode(trouble nodeTrouble) {
	nodes := slices.Sorted(slices.Values(s.target.Nodes(s.t)))
	node := s.random.IntN(len(nodes))
	run := func(command string) {
		cmd := child.Command(s.t, "sh", "-c", command)
		cmd.Env = append(os.Environ(), "NODE="+nodes[node], "N="+strconv.Itoa(node+1))
		if output, err := cmd.CombinedOutput(); err != nil {
			s.t.Fatalf("%s: %v\n%s", command, err, output)
		}
	}
	before := s.stateAddresses()
	s.t.Logf("%s is %s", nodes[node], trouble.name)
	s.tally["node "+trouble.name]++
	run(trouble.begin)
	defer s.waitForAllNodes(len(nodes))
	defer run(trouble.end)
	time.Sleep(awayTime)
	output, err := s.workspace.Run(context.Background(), "apply", "-refresh-only", "-auto-approve", "-lock=false")
	if after := s.stateAddresses(); !slices.Equal(after, before) {
		s.t.Errorf("while %s is %s, the state went from %v to %v (%v)\n%s", nodes[node], trouble.name, before, after, err, output)
	}
}

// stateAddresses returns the addresses in the state.
func (s *storm) stateAddresses() []string {
	state, err := s.workspace.State()
	acctest.Must(s.t, err)
	var addresses []string
	for _, each := range state.Resources {
		addresses = append(addresses, each.Address)
	}
	return addresses
}

// waitForAllNodes waits until all nodes are back in the cluster.
func (s *storm) waitForAllNodes(number int) {
	for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); time.Sleep(2 * time.Second) {
		var members []struct {
			Online int `json:"online"`
		}
		// This fails if the endpoint is the node that is coming back.
		_ = s.target.Hand.Call(context.Background(), http.MethodGet, "/cluster/status", nil, &members)
		online := 0
		for _, each := range members {
			online += each.Online
		}
		if online == number {
			return
		}
	}
	s.t.Fatal("timed out waiting for all nodes to come back online")
}

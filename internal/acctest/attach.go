package acctest

import (
	"cmp"
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6/tf6server"
	"google.golang.org/grpc"

	"terraform-provider-proxmox/internal/provider"
)

// attach serves the provider from this process to a test's CLIs, and returns the value for
// TF_REATTACH_PROVIDERS. A CLI connects whenever it would otherwise start a process: for each
// provider block, in each phase of a command. So every connection gets its own provider, which
// shares no cache with the others.
func (target *Target) attach(t *testing.T, workspace string) string {
	t.Helper()
	used := &usedTypes{dir: workspace, names: map[string]bool{}}
	dir, err := os.MkdirTemp("", "") // Socket paths must be short.
	Must(t, err)
	t.Cleanup(func() { Must(t, os.RemoveAll(dir)) })
	socket := filepath.Join(dir, "provider")
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	Must(t, err)
	t.Cleanup(func() { Must(t, listener.Close()) })

	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			go target.serve(t, connection, used)
		}
	}()

	host := cmp.Or(os.Getenv("TF_ACC_PROVIDER_HOST"), "registry.terraform.io")
	told, err := json.Marshal(map[string]any{host + "/" + Source: map[string]any{
		"Protocol": "grpc", "ProtocolVersion": 6, "Pid": os.Getpid(), "Test": true,
		"Addr": map[string]string{"Network": "unix", "String": socket},
	}})
	Must(t, err)

	return string(told)
}

// serve serves a provider until the CLI disconnects.
func (target *Target) serve(t *testing.T, connection net.Conn, used *usedTypes) {
	server := grpc.NewServer(grpc.MaxRecvMsgSize(256<<20), grpc.MaxSendMsgSize(256<<20)) // The same limits as in tf6server.
	plugin := &tf6server.GRPCProviderPlugin{
		Name:         provider.Address,
		Opts:         []tf6server.ServeOpt{tf6server.WithLoggingSink(t)},
		GRPCProvider: func() tfprotov6.ProviderServer { return target.newInProcess(t.Context(), used) },
	}
	if err := plugin.GRPCServer(nil, server); err != nil {
		t.Errorf("serving the provider: %v", err)
	}
	_ = server.Serve(&single{connection: connection, closed: make(chan struct{})}) // Serve returns when the connection closes.
}

// single is a listener that yields one connection and closes with it.
type single struct {
	connection net.Conn
	given      bool
	closed     chan struct{}
	once       sync.Once
}

// Accept implements net.Listener.
func (s *single) Accept() (net.Conn, error) {
	if s.given {
		<-s.closed
		return nil, io.EOF
	}
	s.given = true

	return &watched{Conn: s.connection, listener: s}, nil
}

// Close implements net.Listener.
func (s *single) Close() error {
	s.once.Do(func() { close(s.closed) })

	return nil
}

// Addr implements net.Listener.
func (s *single) Addr() net.Addr { return s.connection.LocalAddr() }

// watched is a connection that closes its listener when it is closed.
type watched struct {
	net.Conn
	listener *single
}

// Close implements net.Conn.
func (w *watched) Close() error {
	_ = w.listener.Close()

	return w.Conn.Close()
}

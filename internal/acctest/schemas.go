package acctest

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/runfacts/notes"
	pluginserver "terraform-provider-proxmox/internal/server"
	"terraform-provider-proxmox/internal/server/messages"
	"terraform-provider-proxmox/internal/server/rawvalue"
)

// allSchemas are built once for the test process.
var allSchemas = sync.OnceValues(func() (*tfprotov6.GetProviderSchemaResponse, error) {
	return provider.Serve(context.Background(), "test").GetProviderSchema(context.Background(), &tfprotov6.GetProviderSchemaRequest{})
})

// inProcess is the provider that a test serves to the CLI. Every command asks for the schemas, and
// building and decoding all of them would be a tenth of its cost.
type inProcess struct {
	rawvalue.Server
	target *Target
	// used limits the schemas.
	used         *usedTypes
	setTransport func(http.RoundTripper)
}

func (target *Target) newInProcess(ctx context.Context, used *usedTypes) tfprotov6.ProviderServer {
	p := provider.New("test")()
	protocol.MatchSpeed(p, target.Lab)

	return inProcess{pluginserver.Serve(messages.WithSchemas(ctx, allSchemas), p), target, used, p.(interface{ SetTransport(http.RoundTripper) }).SetTransport}
}

// ConfigureProvider gives the provider the directories that it would have as the workspace's process. It takes the
// target's shortcut, unless its block has settings of its own for the connection.
func (p inProcess) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	block := rawvalue.Of(req.Config).Members()
	isOwn := func(name string) bool { return name != "ca_file" && !rawvalue.Find(block, name).IsNull() }
	if bytes.HasSuffix(rawvalue.Find(block, "ca_file"), []byte(p.target.CAFile)) && !slices.ContainsFunc(protocol.ConnectionSettings, isOwn) {
		p.setTransport(p.target.shortcut)
	}
	ctx = notes.WithStore(ctx, notes.Store{TempDir: cli.TempDirOf(p.used.dir), DataDir: filepath.Join(p.used.dir, ".terraform")})

	return p.Server.ConfigureProvider(ctx, req)
}

// GetProviderSchema implements tfprotov6.ProviderServer.
func (p inProcess) GetProviderSchema(context.Context, *tfprotov6.GetProviderSchemaRequest) (*tfprotov6.GetProviderSchemaResponse, error) {
	all, err := allSchemas()
	if err != nil {
		return all, err
	}
	names, err := p.used.read()
	if err != nil || len(names) == 0 {
		return all, err
	}
	few := *all
	few.ResourceSchemas, few.DataSourceSchemas = only(names, all.ResourceSchemas), only(names, all.DataSourceSchemas)
	few.ListResourceSchemas, few.ActionSchemas = only(names, all.ListResourceSchemas), only(names, all.ActionSchemas)

	return &few, nil
}

func only[T any](names map[string]bool, all map[string]T) map[string]T {
	few := maps.Clone(all)
	maps.DeleteFunc(few, func(name string, _ T) bool { return !names[name] })

	return few
}

// usedTypes collects the types that a workspace's files have ever named. A saved plan may need one
// that the configuration no longer names.
type usedTypes struct {
	dir string

	mu    sync.Mutex
	names map[string]bool
}

var (
	typeName = regexp.MustCompile(`proxmox_[a-z0-9_]+`)
	module   = regexp.MustCompile(`module\s*["{]`)
)

// read returns the names, or none if the configuration has a module, which may use any type.
func (u *usedTypes) read() (map[string]bool, error) {
	u.mu.Lock()
	defer u.mu.Unlock()

	files, err := filepath.Glob(filepath.Join(u.dir, "*.tf*"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		content, err := os.ReadFile(file) //nolint:gosec // A file of the test's own.
		if err != nil {
			continue // A lock file comes and goes.
		}
		if module.Match(content) {
			return map[string]bool{}, nil
		}
		for _, name := range typeName.FindAll(content, -1) {
			u.names[string(name)] = true
		}
	}

	return maps.Clone(u.names), nil
}

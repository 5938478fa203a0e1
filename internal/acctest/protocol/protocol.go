// Package protocol speaks Terraform's plugin protocol to a provider in the same process, for tests
// that need no CLI.
package protocol

import (
	"context"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server"
	"terraform-provider-proxmox/internal/server/claims"
	"terraform-provider-proxmox/internal/server/messages"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Server is a provider under test.
type Server struct {
	// Schemas are the provider's schemas. Servers share them, so they must not be changed.
	Schemas *tfprotov6.GetProviderSchemaResponse
	// Version is the CLI's version, as the provider is told when it is configured.
	Version string
	// Notes is where the provider keeps its notes, from the next time that it is configured.
	Notes notes.Store
	// Destroys tells the provider that the command is a destroy, from the next time that it is configured.
	Destroys bool
	// Command is what else the provider learns of the CLI's command when it is next configured. Without an ID, it treats a deletion
	// without a refresh as part of a destroy.
	Command handover.Command

	provider provider.Provider
	server   tfprotov6.ProviderServer
	// block is the provider's last valid configuration.
	block *tfprotov6.DynamicValue
	// withoutDecoys are the schemas of the server that [Server.AddDecoys] wraps.
	withoutDecoys *tfprotov6.GetProviderSchemaResponse
	// identities is nil until a test needs an identity.
	identities atomic.Pointer[tfprotov6.GetResourceIdentitySchemasResponse]
	// lab is the last lab that the provider was configured for, or nil.
	lab *Lab
}

// Diagnostics are the errors and warnings of a response.
type Diagnostics []*tfprotov6.Diagnostic

// New serves a provider. Providers of one Go type must have the same schemas.
func New(t testing.TB, p provider.Provider) *Server {
	t.Helper()

	s := &Server{Version: "1.15.5", provider: p}
	s.serve(claims.WithoutConflicts(t.Context()))
	s.Schemas = schemasOf(t, reflect.TypeOf(p), s.server)
	s.withoutDecoys = s.Schemas
	return s
}

func (s *Server) serve(ctx context.Context) {
	ctx = messages.WithSchemas(ctx, func() (*tfprotov6.GetProviderSchemaResponse, error) { return s.withoutDecoys, nil })
	s.server = server.ServeWithoutDecoys(ctx, s.provider)
}

// known has the schemas by the provider's Go type. Like the CLI, tests ask only the first server.
var known = struct {
	sync.Mutex
	schemas map[reflect.Type]*tfprotov6.GetProviderSchemaResponse
}{schemas: map[reflect.Type]*tfprotov6.GetProviderSchemaResponse{}}

func schemasOf(t testing.TB, of reflect.Type, server tfprotov6.ProviderServer) *tfprotov6.GetProviderSchemaResponse {
	t.Helper()

	known.Lock()
	defer known.Unlock()
	if known.schemas[of] == nil {
		schemas, err := server.GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
		Must(t, err)
		if errors := Diagnostics(schemas.Diagnostics).Errors(); len(errors) != 0 {
			t.Fatalf("the provider's schemas are not valid: %s", errors)
		}
		known.schemas[of] = schemas
	}
	return known.schemas[of]
}

// validBlocks has the digests of the provider blocks that are valid. Validation is slow, and depends only on the block.
var validBlocks sync.Map

// Configure validates a provider block and, if it is valid, configures the provider, as the CLI
// does.
func (s *Server) Configure(t testing.TB, block Object) Diagnostics {
	t.Helper()

	if block == nil {
		block = Object{}
	}

	config := encode(t, s.Schemas.Provider.ValueType(), block)
	digest := sha256.Sum256(config.MsgPack)
	if _, isValid := validBlocks.Load(digest); !isValid {
		validated, err := s.server.ValidateProviderConfig(t.Context(), &tfprotov6.ValidateProviderConfigRequest{Config: config})
		Must(t, err)
		if len(validated.Diagnostics) != 0 {
			return validated.Diagnostics
		}
		validBlocks.Store(digest, true)
	}
	s.block = config
	if s.lab != nil {
		s.lab.chooseTransport(s.provider, block)
	}
	return s.configure(t)
}

func (s *Server) configure(t testing.TB) Diagnostics {
	t.Helper()

	command := s.Command
	command.Destroys = s.Destroys
	ctx := handover.WithCommand(notes.WithStore(t.Context(), s.Notes), command)
	configured, err := s.server.ConfigureProvider(ctx, &tfprotov6.ConfigureProviderRequest{TerraformVersion: s.Version, Config: s.block})
	Must(t, err)
	return configured.Diagnostics
}

// ReadDataSource validates and reads a data source. The state is nil when it
// could not be read.
func (s *Server) ReadDataSource(t testing.TB, name string, block Object) (Object, Diagnostics) {
	t.Helper()

	schema := s.Schemas.DataSourceSchemas[name]
	if schema == nil {
		t.Fatalf("the provider has no data source %s", name)
	}
	config := encode(t, schema.ValueType(), block)
	validated, err := s.server.ValidateDataResourceConfig(t.Context(), &tfprotov6.ValidateDataResourceConfigRequest{TypeName: name, Config: config})
	Must(t, err)
	if len(validated.Diagnostics) != 0 {
		return nil, validated.Diagnostics
	}
	read, err := s.server.ReadDataSource(t.Context(), &tfprotov6.ReadDataSourceRequest{TypeName: name, Config: config})
	Must(t, err)
	if len(Diagnostics(read.Diagnostics).Errors()) != 0 || read.State == nil {
		return nil, read.Diagnostics
	}
	value, err := read.State.Unmarshal(schema.ValueType())
	Must(t, err)
	state, _ := decode(t, value).(Object)
	return state, read.Diagnostics
}

// OpenEphemeral validates and opens an ephemeral resource. The result is nil if it could not be
// opened.
func (s *Server) OpenEphemeral(t testing.TB, name string, block Object) (Object, Diagnostics) {
	t.Helper()

	typ := s.Schemas.EphemeralResourceSchemas[name].ValueType()
	if block == nil {
		block = Object{}
	}
	config := encode(t, typ, block)
	validated, err := s.server.ValidateEphemeralResourceConfig(t.Context(), &tfprotov6.ValidateEphemeralResourceConfigRequest{TypeName: name, Config: config})
	Must(t, err)
	if len(validated.Diagnostics) != 0 {
		return nil, validated.Diagnostics
	}
	opened, err := s.server.OpenEphemeralResource(t.Context(), &tfprotov6.OpenEphemeralResourceRequest{TypeName: name, Config: config})
	Must(t, err)
	if len(opened.Diagnostics) != 0 || opened.Result == nil {
		return nil, opened.Diagnostics
	}
	value, err := opened.Result.Unmarshal(typ)
	Must(t, err)
	result, _ := decode(t, value).(Object)
	return result, nil
}

// Errors returns the errors among the diagnostics.
func (d Diagnostics) Errors() Diagnostics {
	return d.of(tfprotov6.DiagnosticSeverityError)
}

// Without returns the diagnostics except for the warnings whose summary contains words.
func (d Diagnostics) Without(words string) Diagnostics {
	return slices.DeleteFunc(slices.Clone(d), func(each *tfprotov6.Diagnostic) bool {
		return each.Severity == tfprotov6.DiagnosticSeverityWarning && strings.Contains(each.Summary, words)
	})
}

// Warnings returns the warnings among the diagnostics.
func (d Diagnostics) Warnings() Diagnostics {
	return d.of(tfprotov6.DiagnosticSeverityWarning)
}

func (d Diagnostics) of(severity tfprotov6.DiagnosticSeverity) Diagnostics {
	var found Diagnostics
	for _, diagnostic := range d {
		if diagnostic.Severity == severity {
			found = append(found, diagnostic)
		}
	}
	return found
}

// String returns the text that a user sees.
func (d Diagnostics) String() string {
	var text strings.Builder
	for _, diagnostic := range d {
		text.WriteString(diagnostic.Severity.String() + " " + Attribute(diagnostic) + ": " + diagnostic.Summary + "\n" + diagnostic.Detail + "\n")
	}
	return text.String()
}

// Attribute returns the top-level attribute that a diagnostic points at, or "" if there is none.
func Attribute(diagnostic *tfprotov6.Diagnostic) string {
	if diagnostic.Attribute == nil || len(diagnostic.Attribute.Steps()) == 0 {
		return ""
	}
	name, _ := diagnostic.Attribute.Steps()[0].(tftypes.AttributeName)
	return string(name)
}

// Path returns the path that a diagnostic points at, such as "rules.0.macro", or "" if there is
// none.
func Path(diagnostic *tfprotov6.Diagnostic) string {
	if diagnostic.Attribute == nil {
		return ""
	}
	var steps []string
	for _, step := range diagnostic.Attribute.Steps() {
		steps = append(steps, fmt.Sprint(step))
	}
	return strings.Join(steps, ".")
}

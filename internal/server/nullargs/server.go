// Package nullargs lets OpenTofu pass null to the provider's functions.
//
//   - Symptom: OpenTofu 1.11 sends a null argument without any data, which the framework rejects with
//     "DynamicValue had no JSON or msgpack data set".
//   - Upstream: none is filed.
//   - Canary: TestAccFunctionsFitTheAttributes fails with OpenTofu without this wrapper.
//   - Remove: when all supported versions of OpenTofu encode null.
package nullargs

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

type server struct{ rawvalue.Server }

// Wrap returns a server that reads an argument without data as null.
func Wrap(inner rawvalue.Server) rawvalue.Server { return server{inner} }

// CallFunction encodes the arguments that have no data.
func (s server) CallFunction(ctx context.Context, req *tfprotov6.CallFunctionRequest) (*tfprotov6.CallFunctionResponse, error) {
	sent := *req
	sent.Arguments = slices.Clone(req.Arguments)
	for i, argument := range sent.Arguments {
		hasData := argument != nil && (len(argument.MsgPack) > 0 || len(argument.JSON) > 0)
		if !hasData {
			sent.Arguments[i] = &tfprotov6.DynamicValue{MsgPack: rawvalue.Null}
		}
	}
	return s.Server.CallFunction(ctx, &sent)
}

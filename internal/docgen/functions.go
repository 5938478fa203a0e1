package main

import (
	tfjson "github.com/hashicorp/terraform-json"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

// newFunction converts a provider function's signature. Its page uses templates/functions.md.tmpl
// unchanged, because a function needs no privileges and has no timeout.
func newFunction(from *tfprotov6.Function) (*tfjson.FunctionSignature, error) {
	returns, err := typeOf(from.Return.Type)
	if err != nil {
		return nil, err
	}
	function := &tfjson.FunctionSignature{Summary: from.Summary, Description: from.Description, DeprecationMessage: from.DeprecationMessage, ReturnType: returns}
	for _, each := range from.Parameters {
		parameter, err := newParameter(each)
		if err != nil {
			return nil, err
		}
		function.Parameters = append(function.Parameters, parameter)
	}
	if from.VariadicParameter != nil {
		function.VariadicParameter, err = newParameter(from.VariadicParameter)
	}
	return function, err
}

func newParameter(from *tfprotov6.FunctionParameter) (*tfjson.FunctionParameter, error) {
	typ, err := typeOf(from.Type)
	return &tfjson.FunctionParameter{Name: from.Name, Description: from.Description, IsNullable: from.AllowNullValue, Type: typ}, err
}

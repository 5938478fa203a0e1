package pvelab

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
)

// responseJSON sorts keys, writes nil as null, and, like PVE, does not escape HTML.
var responseJSON = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false))

// encode returns a response's body.
func encode(body any) []byte {
	text, err := json.Marshal(body, responseJSON)
	if err != nil {
		return encode(map[string]any{"data": nil, "message": err.Error()})
	}
	return text
}

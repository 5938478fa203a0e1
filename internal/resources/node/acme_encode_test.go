package node

import (
	"encoding/base64"
	"errors"
	"net/url"
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/engine/objects"
)

func TestACMESecretsAsSaved(t *testing.T) {
	t.Parallel()
	req := objects.Request{Params: url.Values{"data": {"A=1\r\nB=2\r\n"}, "eab-kid": {" kid"}, "eab-hmac-key": {"key\r\n"}}}
	want := url.Values{"data": {base64.StdEncoding.EncodeToString([]byte("A=1\nB=2\n"))}, "eab-kid": {"kid"}, "eab-hmac-key": {"key"}}
	if err := errors.Join(encodeAccount(t.Context(), req), encodePlugin(t.Context(), req)); err != nil || !reflect.DeepEqual(req.Params, want) {
		t.Errorf("sent %v: %v", req.Params, err)
	}
}

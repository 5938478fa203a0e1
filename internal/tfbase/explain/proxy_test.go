package explain

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

func TestOversizedUploadNamesTheProxy(t *testing.T) {
	t.Parallel()
	refused := &apierrors.LostResponseError{Method: http.MethodPost, Path: "/nodes/pve1/storage/local/upload", Err: &apierrors.ProxyError{Status: http.StatusRequestEntityTooLarge}}
	if got := explain(&proxmox.StoreError{Refused: true, Err: refused}); !strings.Contains(got.cause, "proxy") || !strings.Contains(got.remedy, "client_max_body_size") {
		t.Errorf("got %+v, want the proxy and its limit", got)
	}
}

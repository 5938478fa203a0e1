package explain

import (
	"errors"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// proxyResponded explains a response that Proxmox VE did not write.
func proxyResponded(err error) (explanation, bool) {
	if !errors.As(err, new(*apierrors.ProxyError)) {
		return explanation{}, false
	}
	e := explanation{cause: "a proxy responded, and Proxmox VE cannot be reached", remedy: "Check the proxy's log, its timeouts, and that it reaches a node on port 8006."}
	switch {
	case apierrors.IsTooLargeForProxy(err):
		return explanation{
			cause:   "a reverse proxy rejected the request as too large",
			message: "The status 413 comes from a proxy in front of Proxmox VE.",
			remedy:  "Raise its limit (client_max_body_size in nginx), set endpoint to a node itself, or let the node download the file from a url.",
		}, true
	case apierrors.IsProxyRefusal(err):
		e.remedy = "Check that endpoint is correct, and that the proxy forwards every method and path below /api2/, and leaves their responses unchanged. " +
			"If it requires a login, set headers or a client certificate."
	}
	if apierrors.IsLostResponse(err) {
		e.remedy = "The change may or may not have been made; the next plan will show which. " + e.remedy
	}
	return e, true
}

package vmsettings

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

const (
	// CertificatesName is the attribute of the EFI disk for Microsoft's certificates.
	CertificatesName = "ms_cert"
	// AllCertificates is its only value that can be enrolled.
	AllCertificates = "2023k"
)

// CertificatesProp is the attribute's property.
var CertificatesProp = settings.Prop{Name: "ms-cert"}

var certificatesSetting = settings.Setting{
	Name: CertificatesName, Place: certificatesPlace{CertificatesProp}, Form: settings.Choice("2011", "2023", "2023w", AllCertificates), Policy: settings.Keep,
	Doc: "Set `2023k` to enroll Microsoft's 2023 Secure Boot certificates, which succeed those that expire in 2026. It needs `pre_enrolled_keys` and an updated Proxmox VE, " +
		"and cannot be undone. **Suspend BitLocker first**, or Windows asks for its recovery key. `2011`, `2023` and `2023w` only describe a disk that has that value.",
}

// certificatesPlace leaves the property out of the request for a new disk. PVE would store it without
// enrolling anything, because it enrolls only when the property of an existing disk changes.
type certificatesPlace struct{ settings.Prop }

func (p certificatesPlace) Put(value, text string) (string, error) {
	if codec.RequestsVolume(value) {
		return value, nil
	}
	return p.Prop.Put(value, text)
}

package provider

// model is the provider block. It is decoded only when fully known, so it can use plain Go types.
// An empty string is treated as unset.
type model struct {
	Endpoint          *string  `tfsdk:"endpoint"`
	FallbackEndpoints []string `tfsdk:"fallback_endpoints"`

	Insecure       *bool   `tfsdk:"insecure"`
	CAFile         *string `tfsdk:"ca_file"`
	CAPEM          *string `tfsdk:"ca_pem"`
	TLSFingerprint *string `tfsdk:"tls_fingerprint"`

	Headers               map[string]*string `tfsdk:"headers"`
	ClientCertificateFile *string            `tfsdk:"client_certificate_file"`
	ClientCertificatePEM  *string            `tfsdk:"client_certificate_pem"`
	ClientKeyFile         *string            `tfsdk:"client_key_file"`
	ClientKeyPEM          *string            `tfsdk:"client_key_pem"`

	TokenID         *string `tfsdk:"token_id"`
	TokenSecret     *string `tfsdk:"token_secret"`
	TokenSecretFile *string `tfsdk:"token_secret_file"`
	Token           *string `tfsdk:"token"`

	Username     *string `tfsdk:"username"`
	Password     *string `tfsdk:"password"`
	PasswordFile *string `tfsdk:"password_file"`

	Cluster         *string          `tfsdk:"cluster"`
	PreviousCluster *string          `tfsdk:"previous_cluster"`
	VMIDRange       *vmidRangeModel  `tfsdk:"vmid_range"`
	TemplateRange   *vmidRangeModel  `tfsdk:"template_range"`
	Defaults        *defaultsModel   `tfsdk:"defaults"`
	Limits          *limitsModel     `tfsdk:"limits"`
	Timeouts        *timeoutsModel   `tfsdk:"timeouts"`
	FenceScope      *fenceScopeModel `tfsdk:"fence_scope"`

	ReportInherited *bool     `tfsdk:"report_inherited_values"`
	IgnoreChecks    []*string `tfsdk:"ignore_checks"`
	CheckKeys       *bool     `tfsdk:"check_keys"`
}

type vmidRangeModel struct {
	First  int64   `tfsdk:"first"`
	Last   int64   `tfsdk:"last"`
	Except []int64 `tfsdk:"except"`
}

type defaultsModel struct {
	Node         *string `tfsdk:"node"`
	Storage      *string `tfsdk:"storage"`
	Bridge       *string `tfsdk:"bridge"`
	Pool         *string `tfsdk:"pool"`
	Replace      *string `tfsdk:"replace"`
	OnKeyRemoval *string `tfsdk:"on_ssh_key_removal"`
	Reboot       *string `tfsdk:"reboot"`
	WaitFor      *string `tfsdk:"wait_for"`
}

type limitsModel struct {
	Requests        *int64 `tfsdk:"requests"`
	TasksPerNode    *int64 `tfsdk:"tasks_per_node"`
	TasksPerStorage *int64 `tfsdk:"tasks_per_storage"`
}

type timeoutsModel struct {
	Create *string `tfsdk:"create"`
	Read   *string `tfsdk:"read"`
	Update *string `tfsdk:"update"`
	Delete *string `tfsdk:"delete"`
}

type fenceScopeModel struct {
	VMIDs []int64  `tfsdk:"vmids"`
	Nodes []string `tfsdk:"nodes"`
}

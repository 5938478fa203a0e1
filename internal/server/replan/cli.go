package replan

// MayBeOpenTofu reports whether the CLI that sends a version may be OpenTofu.
func MayBeOpenTofu(version string) bool { return mayBeOpenTofu(version) }

package migrations

// Optional reports whether a deployment works without the step. See [Apply].
func (m Migration) Optional() bool {
	return m.Version > requiredVersion && m.Version != deadLetterVersion
}

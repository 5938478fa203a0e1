package apischema

// AddUpdatedHA adds the parameters of pve-ha-manager 5.2.5. The schema of PVE 9 is from a node with 5.2.0.
func (s *Schema) AddUpdatedHA() {
	for _, name := range []string{"POST /cluster/ha/resources", "PUT /cluster/ha/resources/{sid}"} {
		s.Methods[name].Parameters.Properties["auto-rebalance"] = &Property{Type: "boolean", Optional: true}
	}
	for _, name := range []string{"POST /cluster/ha/rules", "PUT /cluster/ha/rules/{rule}"} {
		for _, part := range s.Methods[name].Parameters.AllOf {
			for _, variant := range part.OneOf {
				if variant.Instance == "node-affinity" {
					variant.Properties["affinity"] = &Property{Type: "string", Optional: true, Enum: []scalar{"positive", "negative"}}
				}
			}
		}
	}
}

package handover

import "context"

// Cluster is how the connected cluster relates to the one that a resource's state has recorded.
type Cluster int

const (
	// ClusterAssumed means that nothing speaks against the cluster.
	ClusterAssumed Cluster = iota
	// ClusterConfirmed means that its CA or the setting previous_cluster confirms it, whatever its name.
	ClusterConfirmed
	// ClusterRebuilt means that it has the recorded name, another CA, and no guest that the token can see.
	// The refresh is rejected unless it finds the resource gone.
	ClusterRebuilt
)

type clusterKey struct{}

// WithCluster returns the context for a resource's refresh.
func WithCluster(ctx context.Context, c Cluster) context.Context {
	return context.WithValue(ctx, clusterKey{}, c)
}

// ClusterOf returns the relation that [WithCluster] has set.
func ClusterOf(ctx context.Context) Cluster {
	c, _ := ctx.Value(clusterKey{}).(Cluster)
	return c
}

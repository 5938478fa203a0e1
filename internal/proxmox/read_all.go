package proxmox

import "cmp"

// ReadAll calls read for each item, with limited concurrency. It returns the results in the order of the items, also
// those of reads that have failed, and the error of the first such item.
func ReadAll[T, R any](items []T, read func(T) (R, error)) ([]R, error) {
	results, errs, positions := make([]R, len(items)), make([]error, len(items)), make([]int, len(items))
	for i := range positions {
		positions[i] = i
	}
	readEach(positions, func(i int) { results[i], errs[i] = read(items[i]) })
	return results, cmp.Or(errs...)
}

package contract

import (
	"flag"
	"hash/fnv"
	"strconv"
)

var sampleSeed = flag.Int("seed", 1, "the seed that selects the sample")

// The default run tests one of so many attributes.
const oneIn = 9

// sampled depends on nothing but the name and the seed, so a new attribute changes no other choice.
func sampled(seed int, name string) bool { return hashOf(strconv.Itoa(seed)+name)>>16%oneIn == 0 }

func hashOf(text string) uint64 {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(text))
	return hash.Sum64()
}

package history

import "regexp"

// A user who has deleted a clone's last network entry lets the device join its inherited network.
func init() {
	r := remedies[0]
	r.advice = regexp.MustCompile(`keep an entry without options: network = \{ (net\d+)`)
	r.follow = func(r refusal) { r.edit("network."+r.match[1], object{}) }
	remedies = append(remedies, r)
}

// Package vmmodel has the rules that the plan and the apply of a VM or template must agree on.
package vmmodel

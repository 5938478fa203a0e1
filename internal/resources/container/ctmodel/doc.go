// Package ctmodel has the settings of a container, and the rules that its plan and its apply must agree on.
package ctmodel

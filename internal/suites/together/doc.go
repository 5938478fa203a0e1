// Package together tests edits that change two things at once: an object and its user, or a guest's node and storage.
package together

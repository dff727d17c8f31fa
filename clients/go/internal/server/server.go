// Package server lets the package tracing learn where a client's cluster is.
package server

// HostKey is the key of a value in the context of middleware: the host of the client's first address.
type HostKey struct{}

// Package server lets the package tracing learn where a client's cluster is.
package server

// Key finds an [Address] in the context of middleware.
type Key struct{}

// Address is the first one that the client was given.
type Address struct {
	Host string
	Port int
}

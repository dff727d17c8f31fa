package slotcast

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"reflect"
	"testing"
	"time"
)

const patience = 20 * time.Second

// live connects to the cluster at SLOTCAST_TEST_TARGET, and returns a name that no other test uses.
func live(t *testing.T, options *Options) (*Client, string) {
	target := os.Getenv("SLOTCAST_TEST_TARGET")
	if target == "" {
		t.Skip("SLOTCAST_TEST_TARGET names no cluster")
	}
	return connect(t, target, options), "go-test-" + rand.Text()
}

func connect(t *testing.T, target string, options *Options) *Client {
	t.Helper()
	c, err := Connect(t.Context(), target, options)
	check(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// begin runs something that lasts until stop is called, or the test ends.
func begin(t *testing.T, run func(context.Context) error) (stop func(), ended chan error) {
	ctx, cancel := context.WithCancel(t.Context())
	ended = make(chan error, 1)
	go func() { ended <- run(ctx) }()
	return cancel, ended
}

func do(t *testing.T, c *Client, args ...any) any {
	t.Helper()
	reply, err := c.Do(t.Context(), args...)
	check(t, err)
	return reply
}

func next[T any](t *testing.T, values <-chan T) T {
	t.Helper()
	select {
	case value := <-values:
		return value
	case <-time.After(patience):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}

func eventually(t *testing.T, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("it never held")
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	is(t, err, nil)
}

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

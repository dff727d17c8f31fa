package slotcasttest_test

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// fatalCatcher is a test whose failure ends only its goroutine.
type fatalCatcher struct {
	testing.TB
	message string
}

func (f *fatalCatcher) Fatal(args ...any) {
	f.message = fmt.Sprint(args...)
	runtime.Goexit()
}

func (f *fatalCatcher) Fatalf(format string, args ...any) { f.Fatal(fmt.Sprintf(format, args...)) }

// fails checks that a function fails its test, with a message that has all the parts.
func fails(t *testing.T, run func(testing.TB), parts ...string) {
	t.Helper()
	catcher, ended := &fatalCatcher{TB: t}, make(chan struct{})
	go func() {
		defer close(ended)
		run(catcher)
	}()
	<-ended
	for _, part := range parts {
		if !strings.Contains(catcher.message, part) {
			t.Errorf("got the failure %q, want one with %q", catcher.message, part)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

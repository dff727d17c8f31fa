// What the library shares with the rest of its process.

package slotcast

import (
	"context"
	"crypto/tls"
	"errors"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/encoding"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// foreignCodec knows only the messages of its own program, as that of vtprotobuf does.
type foreignCodec struct{}

func (foreignCodec) Marshal(any) ([]byte, error) { return nil, errors.New("not my message") }
func (foreignCodec) Unmarshal([]byte, any) error { return errors.New("not my message") }
func (foreignCodec) Name() string                { return "proto" }

func TestAProgramMayRegisterItsOwnCodec(t *testing.T) {
	t.Parallel()
	if os.Getenv("SLOTCAST_TEST_CODEC") != "" {
		encoding.RegisterCodec(foreignCodec{})
	}
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	work(t, q, nil, func(context.Context, Job[int]) error { return nil })
	check(t, q.Run(t.Context(), 1, nil, nil))
	if os.Getenv("SLOTCAST_TEST_CODEC") == "" {
		// The fake nodes of other tests need the usual codec.
		alone := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		alone.Env = append(os.Environ(), "SLOTCAST_TEST_CODEC=1")
		if output, err := alone.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
}

func TestAProgramMayRegisterItsOwnStubs(t *testing.T) {
	equal(t, protoregistry.GlobalFiles.NumFilesByPackage("slotcast.v1"), 0)
	protoregistry.GlobalTypes.RangeMessages(func(each protoreflect.MessageType) bool {
		equal(t, strings.HasPrefix(string(each.Descriptor().FullName()), "slotcast."), false)
		return true
	})
}

func TestClientsOfDifferentSynctestBubblesShareNothing(t *testing.T) {
	f := newFake(t)
	for range 3 {
		synctest.Test(t, func(t *testing.T) { check(t, second(f.connect(t).Append(t.Context(), "s", "n", 0))) })
	}
}

func TestAHandshakeNamesNoAddressAndChecksIt(t *testing.T) {
	for _, each := range []struct {
		given, sent string
		isValid     bool
	}{
		{"", "", true}, {"::1", "", true}, {"example.com.", "example.com", true},
		{"127.0.0.2", "", false},
	} {
		names, served := make(chan string, 999), make(chan bool, 999)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served <- true }))
		refused := make(lines, 999)
		server.EnableHTTP2, server.Config.ErrorLog = true, log.New(refused, "", 0)
		server.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			names <- hello.ServerName
			return nil, nil
		}}
		server.StartTLS()
		config := &tls.Config{RootCAs: server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: each.given}
		stop, ended := begin(t, func(ctx context.Context) error {
			return second(Connect(ctx, server.Listener.Addr().String(), &Options{TLS: config}))
		})
		if equal(t, next(t, names), each.sent); each.isValid {
			next(t, served)
		} else {
			equal(t, strings.Contains(next(t, refused), "bad certificate"), true)
		}
		stop()
		next(t, ended)
		server.Close()
	}
}

// tenantLog passes on the tenant in the context of each record about a failure.
type tenantLog struct {
	slog.Handler
	tenants chan any
}

func (l tenantLog) Handle(ctx context.Context, record slog.Record) error {
	if tenant := ctx.Value(contextKey{}); record.Message == "slotcast: a job has failed" {
		l.tenants <- tenant
	}
	return nil
}

func TestAFailureIsLoggedWithTheContextOfItsJob(t *testing.T) {
	logged := tenantLog{slog.NewTextHandler(nil, nil), make(chan any, 99)}
	defer log.SetFlags(log.Flags())
	defer log.SetOutput(log.Writer())
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(logged))
	c, name := live(t, &Options{Middleware: &Middleware{Handle: func(ctx context.Context, job *Handling, next proceed) error {
		if job.Data == 1 {
			ctx = context.WithValue(ctx, contextKey{}, "acme")
		}
		return next(ctx)
	}}})
	q := NewQueue[int](c, name, nil)
	add(t, q, 1, nil)
	add(t, q, 2, nil)
	work(t, q, &WorkOptions{MaxDeliveries: 1}, func(context.Context, Job[int]) error { return errors.New("no") })
	equal(t, []any{next(t, logged.tenants), next(t, logged.tenants)}, []any{"acme", nil})
}

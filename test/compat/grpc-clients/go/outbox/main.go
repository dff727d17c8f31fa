// A web application with an outbox: ADDRESS URL. See outbox-go-java.test.ts.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/lib/pq"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"slotcast"
	"slotcast/tracing"
)

const (
	odd  = `it's \ "$1" ? é😀`
	data = odd + "\x00"
	year = 365 * 24 * time.Hour
)

type (
	options      = slotcast.AddOptions
	queueOptions = slotcast.QueueOptions[string]
	tenantKey    struct{}
)

var (
	ctx       = context.Background()
	year10000 = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// absent returns a client whose cluster does not exist.
func absent(middleware *slotcast.Middleware) *slotcast.Client {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	return must(slotcast.ConnectLazily(listener.Addr().String(), &slotcast.Options{Middleware: middleware}))
}

func setting(fields ...string) *slotcast.Middleware {
	return &slotcast.Middleware{Add: func(ctx context.Context, job *slotcast.Adding, next func(context.Context) error) error {
		for _, name := range fields {
			job.Fields[name] = "acme"
		}
		return next(ctx)
	}}
}

func refuses(queue *slotcast.Queue[string], tx any, data string, o options, cause string) {
	if _, err := queue.AddInTransaction(ctx, tx, data, &o); !errors.Is(err, slotcast.ErrInvalid) || !strings.Contains(err.Error(), cause) {
		log.Panicf("wanted a refusal for %s, and got %v", cause, err)
	}
}

func writeRows(pool, tx any) {
	client := absent(nil)
	queue := func(name string, o queueOptions) *slotcast.Queue[string] { return slotcast.NewQueue(client, name, &o) }
	rows, often := queue("rows", queueOptions{}), slotcast.Schedule{Name: "often", Interval: time.Minute}
	for _, none := range []any{pool, nil, (*sql.Tx)(nil)} {
		refuses(rows, none, data, options{}, "transaction")
	}
	for cause, o := range map[string]options{
		"ID has a NUL": {ID: "\x00"}, "Order has": {Order: "\xff"}, "negative": {Delay: -1}, "delayMs": {Delay: 101 * year},
		"timeoutMs": {Timeout: 101 * year}, "year 10000": {At: year10000}, "needs Every": {SkipIfWaiting: true},
		"needs an ID": {Every: often, KeepResult: true}, "cannot have an ID": {Every: often, ID: "a"},
		"Unique needs an ID": {Unique: slotcast.Unfinished}, "Replace needs an ID": {Replace: true},
		"can only be": {ID: "a", Unique: "always"},
	} {
		refuses(rows, tx, data, o, cause)
	}
	refuses(rows, tx, "\xff", options{}, "JSON")
	refuses(rows, tx, strings.Repeat("a", 16<<20), options{}, "16 MiB")
	for cause, o := range map[string]queueOptions{
		"OutboxTable": {OutboxTable: `a"b`}, "Partitions": {Partitions: 65},
		"no card": {Validate: func(string) error { return errors.New("no card") }},
	} {
		refuses(queue("rows", o), tx, data, options{}, cause)
	}
	var many []string
	for i := range 65 {
		many = append(many, fmt.Sprint(i))
	}
	refuses(slotcast.NewQueue[string](absent(setting(many...)), "rows", nil), tx, data, options{}, "limit is 64")
	refuses(slotcast.NewQueue[string](absent(setting("id")), "rows", nil), tx, data, options{}, "job's own")

	for _, o := range []*options{
		nil,
		{ID: odd, Order: odd, At: time.UnixMilli(1_900_000_000_123), Timeout: 1500 * time.Microsecond, KeepResult: true},
		{At: year10000.Add(-time.Second)},
		{Every: slotcast.Schedule{Name: odd, Cron: "0 9 * * *"}, SkipIfWaiting: true},
	} {
		must(rows.AddInTransaction(ctx, tx, data, o))
	}
	must(slotcast.NewQueue[string](absent(setting("tenant")), "rows", nil).AddInTransaction(ctx, tx, data, &options{Every: often}))
	parts := queue("parts", queueOptions{Partitions: 2, RememberIDs: time.Hour})
	must(parts.AddInTransaction(ctx, tx, data, &options{Delay: 1500 * time.Millisecond}))
	must(queue("rows", queueOptions{OutboxTable: "Old.my-outbox"}).AddInTransaction(ctx, tx, data, nil))
}

// failsAs checks that the error of the driver arrives, even if middleware hides it.
func failsAs[E error](tx any) {
	hiding := &slotcast.Middleware{Add: func(ctx context.Context, _ *slotcast.Adding, next func(context.Context) error) error {
		next(ctx)
		return nil
	}}
	_, err := slotcast.NewQueue(absent(hiding), "rows", &queueOptions{OutboxTable: "none"}).AddInTransaction(ctx, tx, data, nil)
	if _, ok := errors.AsType[E](err); !ok {
		log.Panicf("wanted the error of the driver, and got %v", err)
	}
}

func useDrivers(url string) {
	for _, mode := range []string{"cache_statement", "describe_exec", "exec", "simple_protocol"} {
		pool := must(pgxpool.New(ctx, url+"&default_query_exec_mode="+mode))
		check(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			writeRows(pool, tx)
			savepoint := must(tx.Begin(ctx))
			failsAs[*pgconn.PgError](savepoint)
			return savepoint.Rollback(ctx)
		}))
	}
	for _, each := range [][2]string{{"pgx", url}, {"postgres", url}, {"postgres", url + "&binary_parameters=yes"}} {
		db := must(sql.Open(each[0], each[1]))
		tx := must(db.Begin())
		writeRows(db, struct{ *sql.Tx }{tx})
		check(tx.Commit())
	}
	failsAs[*pq.Error](must(must(sql.Open("postgres", url)).Begin()))
}

func main() {
	useDrivers(os.Args[2])
	spans := tracetest.NewSpanRecorder()
	provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans))
	tenants := setting("tenant")
	tenants.Handle = func(ctx context.Context, job *slotcast.Handling, next func(context.Context) error) error {
		return next(context.WithValue(ctx, tenantKey{}, job.Fields["tenant"]))
	}
	middleware := slotcast.Chain(tracing.Middleware(&tracing.Options{TracerProvider: provider}), tenants)
	parcels := slotcast.NewQueue[string](must(slotcast.ConnectLazily(os.Args[1], &slotcast.Options{Middleware: middleware})), "parcels", nil)
	go func() {
		check(parcels.Work(ctx, slotcast.Returning(func(ctx context.Context, _ slotcast.Job[string]) (any, error) {
			return ctx.Value(tenantKey{}), nil
		}), nil))
	}()

	pool := must(pgxpool.New(ctx, os.Args[2]))
	http.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) {
		ctx := propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
		ctx, span := provider.Tracer("shop").Start(ctx, r.Pattern, trace.WithSpanKind(trace.SpanKindServer))
		defer span.End()
		tx, end := must(pool.Begin(ctx)), r.FormValue("end")
		defer tx.Rollback(ctx)
		must(tx.Exec(ctx, "INSERT INTO orders VALUES ($1)", end))
		fmt.Fprint(w, must(parcels.AddInTransaction(ctx, tx, "book", &options{Timeout: 90 * time.Second, KeepResult: true})))
		if end == "commit" {
			check(tx.Commit(ctx))
		}
	})
	http.HandleFunc("GET /spans", func(w http.ResponseWriter, _ *http.Request) {
		for _, span := range spans.Ended() {
			links, attributes := "", attribute.NewSet(span.Attributes()...)
			for _, link := range span.Links() {
				links += link.SpanContext.SpanID().String()
			}
			job, _ := attributes.Value("messaging.message.id")
			server, _ := attributes.Value("server.address")
			port, _ := attributes.Value("server.port")
			fmt.Fprintf(w, "%s|%s|%s|%s|%s|%s|%s\n", span.SpanContext().TraceID(), span.SpanContext().SpanID(),
				span.Parent().SpanID(), span.SpanKind(), links, job.AsString(), server.AsString()+":"+port.String())
		}
	})
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	fmt.Printf("listening %d.\n", listener.Addr().(*net.TCPAddr).Port)
	check(http.Serve(listener, nil))
}

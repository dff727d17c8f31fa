// A traced service: ADDRESS QUEUE [NEXT]. It passes the jobs of QUEUE, and the lines of its input, on to NEXT.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"slotcast"
	"slotcast/tracing"
)

// chargeError keeps its cause out of its message, as the errors of the other languages do.
type chargeError struct{ cause error }

func (chargeError) Error() string   { return "cannot charge" }
func (e chargeError) Unwrap() error { return e.cause }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	exporter, err := otlptracehttp.New(ctx)
	check(err)
	service := resource.NewSchemaless(attribute.String("service.name", "go"))
	provider := sdk.NewTracerProvider(sdk.WithBatcher(exporter), sdk.WithResource(service))
	otel.SetTracerProvider(provider)
	tracer := otel.Tracer("program")

	client, err := slotcast.Connect(ctx, os.Args[1], &slotcast.Options{Middleware: tracing.Middleware(nil)})
	check(err)
	passOn := func(ctx context.Context, data json.RawMessage) (err error) {
		if len(os.Args) > 3 {
			_, err = slotcast.NewQueue[json.RawMessage](client, os.Args[3], nil).Add(ctx, data, nil)
		}
		return err
	}
	handle := func(ctx context.Context, job slotcast.Job[json.RawMessage]) error {
		_, inside := tracer.Start(ctx, "inside")
		inside.End()
		var data struct{ FailIn []string }
		if json.Unmarshal(job.Data, &data) == nil && slices.Contains(data.FailIn, "go") && job.Delivery == 1 {
			return chargeError{errors.New("connection reset")}
		}
		if err := passOn(ctx, job.Data); err != nil {
			return err
		}
		fmt.Println("handled")
		return nil
	}
	working, stop := context.WithCancel(ctx)
	var worker sync.WaitGroup
	worker.Go(func() {
		options := &slotcast.WorkOptions{Backoff: &slotcast.Backoff{Min: 10 * time.Millisecond, Max: 10 * time.Millisecond}}
		check(slotcast.NewQueue[json.RawMessage](client, os.Args[2], nil).Work(working, handle, options))
	})
	fmt.Println("ready")

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		ctx, request := tracer.Start(ctx, "request")
		check(passOn(ctx, lines.Bytes()))
		request.End()
		fmt.Println("added")
	}
	stop()
	worker.Wait()
	check(client.Close())
	check(provider.Shutdown(ctx))
}

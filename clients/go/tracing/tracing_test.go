package tracing

import (
	"context"
	"fmt"
	"io"
	"os"
	"reflect"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"slotcast"
)

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// setUp returns a context within a span, with baggage.
func setUp(t *testing.T) (context.Context, *slotcast.Middleware, func() sdk.ReadOnlySpan) {
	spans := tracetest.NewSpanRecorder()
	provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans))
	bag, _ := baggage.Parse("tenant=a")
	ctx, _ := provider.Tracer("").Start(baggage.ContextWithBaggage(t.Context(), bag), "request")
	last := func() sdk.ReadOnlySpan { return spans.Ended()[len(spans.Ended())-1] }
	return ctx, Middleware(&Options{TracerProvider: provider}), last
}

func byKey(attributes []attribute.KeyValue) map[attribute.Key]any {
	values := map[attribute.Key]any{}
	for _, each := range attributes {
		values[each.Key] = each.Value.AsInterface()
	}
	return values
}

func TestAnAttemptIsAChildOfItsAdd(t *testing.T) {
	ctx, middleware, last := setUp(t)
	job := &slotcast.Adding{Queue: "mail", Fields: map[string]string{}}
	middleware.Add(ctx, job, func(context.Context) error {
		job.EntryID = "1-0"
		return nil
	})
	send := last()
	equal(t, []any{send.Name(), send.SpanKind()}, []any{"send mail", trace.SpanKindProducer})
	equal(t, send.Parent(), trace.SpanContextFromContext(ctx))
	equal(t, byKey(send.Attributes())[messageID], "1-0")

	attempt := &slotcast.Handling{Queue: "mail", Group: "workers", ID: "\xff", Delivery: 2, Fields: job.Fields}
	middleware.Handle(t.Context(), attempt, func(inner context.Context) error {
		ctx = inner
		return nil
	})
	process := last()
	equal(t, []any{process.Name(), process.SpanKind()}, []any{"process mail", trace.SpanKindConsumer})
	equal(t, process.Parent(), send.SpanContext().WithRemote(true))
	equal(t, process.Links(), []sdk.Link{{SpanContext: process.Parent()}})
	equal(t, trace.SpanContextFromContext(ctx), process.SpanContext())
	equal(t, baggage.FromContext(ctx).String(), "tenant=a")
	equal(t, byKey(process.Attributes()), map[attribute.Key]any{
		"messaging.system": "slotcast", "messaging.destination.name": "mail", "messaging.operation.name": "process",
		"messaging.operation.type": "process", messageID: "\uFFFD", "messaging.consumer.group.name": "workers",
		"slotcast.delivery": int64(2),
	})
}

func TestAJobWithoutATraceDoesNotJoinThatOfItsWorker(t *testing.T) {
	ctx, middleware, last := setUp(t)
	for _, fields := range []map[string]string{{}, {"traceparent": "00-wrong"}} {
		members := -1
		middleware.Handle(ctx, &slotcast.Handling{Fields: fields}, func(ctx context.Context) error {
			members = baggage.FromContext(ctx).Len()
			return nil
		})
		equal(t, []any{last().Parent().IsValid(), len(last().Links()), members}, []any{false, 0, 0})
	}
}

func TestOnlyAFailureMarksItsSpan(t *testing.T) {
	ctx, middleware, last := setUp(t)
	handle := func(err error) sdk.ReadOnlySpan {
		equal(t, middleware.Handle(ctx, &slotcast.Handling{}, func(context.Context) error { return err }), err)
		return last()
	}
	equal(t, handle(slotcast.RetryLater(time.Second)).Status().Code, codes.Unset)
	equal(t, handle(fmt.Errorf("approving: %w", slotcast.ErrParked)).Status().Code, codes.Unset)
	failed := handle(slotcast.Unrecoverable(fmt.Errorf("cannot charge: %w", io.EOF)))
	equal(t, failed.Status(), sdk.Status{Code: codes.Error, Description: "cannot charge: EOF"})
	equal(t, byKey(failed.Attributes())["error.type"], "*fmt.wrapError")
	equal(t, byKey(failed.Events()[0].Attributes)["exception.stacktrace"],
		"*fmt.wrapError: cannot charge: EOF\nCaused by: *errors.errorString: EOF")
}

func TestASpanHasNoDataThatAValidatorQuotes(t *testing.T) {
	ctx, middleware, last := setUp(t)
	target := os.Getenv("SLOTCAST_TEST_TARGET")
	if target == "" {
		t.Skip("SLOTCAST_TEST_TARGET names no cluster")
	}
	client, err := slotcast.Connect(ctx, target, nil)
	equal(t, err, nil)
	defer client.Close()
	options := &slotcast.QueueOptions[string]{Validate: func(card string) error { return fmt.Errorf("%s is no card", card) }}
	middleware.Handle(ctx, &slotcast.Handling{}, func(ctx context.Context) error {
		_, err := slotcast.NewQueue(client, "cards", options).Add(ctx, "4242", nil)
		return err
	})
	equal(t, last().Status(), sdk.Status{Code: codes.Error, Description: "*errors.errorString"})
	equal(t, byKey(last().Events()[0].Attributes), map[attribute.Key]any{
		"exception.type": "*errors.errorString", "exception.message": "", "exception.stacktrace": "*errors.errorString",
	})
}

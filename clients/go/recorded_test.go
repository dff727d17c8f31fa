package slotcast

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type cardError struct {
	Code     int
	reason   string
	At       time.Time
	Details  map[string]any
	Response *http.Response
	Account  *struct{ Name, Password string }
	Next     *cardError
	cause    error
}

func (e *cardError) Error() string { return "declined" }

func (e *cardError) Unwrap() error { return e.cause }

func (e *cardError) Reason() string { return e.reason }

type quota struct{ Left []int }

func (quota) Error() string { return "over quota" }

var (
	errOutage      = errors.New("outage")
	errStolen      = &cardError{Code: 43}
	errOtherStolen = &cardError{Code: 41}
)

func again(t *testing.T, err error) error {
	t.Helper()
	record := recordOf(err, stepEnd{})
	equal(t, len(record) <= recordBytesMax, true)
	made, _, fault := revive(record)
	check(t, fault)
	return made
}

func TestARecordedErrorAnswersIsAndAsLikeTheFirst(t *testing.T) {
	_, missing := os.Open("/no/such/file")
	timeout := &url.Error{Op: "Get", URL: "u", Err: &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}}
	answersOf := func(err error) (answers []any) {
		for _, target := range []error{
			errOutage, errStolen, errOtherStolen, context.Canceled, context.DeadlineExceeded, io.EOF, fs.ErrNotExist,
			syscall.ENOENT, syscall.ECONNRESET, ErrLeaseLost, ErrJobTimeout, ErrInvalid,
		} {
			answers = append(answers, errors.Is(err, target))
		}
		over, isOver := errors.AsType[quota](err)
		path, _ := errors.AsType[*fs.PathError](err)
		network, isNetwork := errors.AsType[net.Error](err)
		var reasoned interface{ Reason() string }
		return append(answers, err.Error(), over, isOver, fmt.Sprint(path), isNetwork && network.Timeout(), errors.As(err, &reasoned),
			status.Code(err), meaningOf(err), reasonOf(err), FailureOf(err).Type)
	}
	for _, err := range []error{
		errOutage, errStolen, errors.New("other"), context.Canceled, context.DeadlineExceeded, missing, timeout,
		syscall.ECONNRESET, quota{[]int{1, 0}}, ErrJobTimeout, invalid("x"), status.Error(codes.NotFound, "no"),
		RetryLater(time.Hour), Unrecoverable(errOutage), errors.Join(RetryLater(1), Unrecoverable(io.EOF)),
		fmt.Errorf("%w: %w", errOutage, RetryLater(5)), errors.Join(errStolen, quota{}), (*cardError)(nil),
	} {
		for _, form := range []error{err, fmt.Errorf("charging: %w", err)} {
			if card, ok := err.(*cardError); ok && card == nil {
				equal(t, countErrors(again(t, form)), countErrors(form)) // errors.Is panics at it
				continue
			}
			equal(t, answersOf(again(t, form)), answersOf(form))
			equal(t, answersOf(again(t, again(t, form))), answersOf(form))
		}
	}
}

func TestARecordedErrorHasItsFieldsButNoSecrets(t *testing.T) {
	secret := http.Header{"Authorization": {"hunter2"}}
	first := &cardError{
		Code: 51, reason: "funds", At: time.Unix(9, 0).UTC(), cause: errOutage,
		Details:  map[string]any{"id": int64(1<<53 + 1), "tags": []string{"a"}, "call": func() {}},
		Response: &http.Response{StatusCode: 402, Header: secret, Request: &http.Request{Header: secret}},
		Account:  &struct{ Name, Password string }{"ann", "hunter2"},
	}
	equal(t, strings.Contains(string(recordOf(first, stepEnd{})), "hunter2"), false)
	made, _ := errors.AsType[*cardError](again(t, first))
	equal(t, []any{made.Code, made.reason, made.At, made.Details["id"], made.Details["tags"], made.Response.StatusCode, made.Account.Name},
		[]any{51, "funds", first.At, int64(1<<53 + 1), []string{"a"}, 402, "ann"})
	is(t, made, errOutage)
}

func TestARecordedErrorLosesLargeFieldsAndSurvivesACycle(t *testing.T) {
	first := &cardError{Code: 51, reason: strings.Repeat("x", 1<<20), cause: errOutage}
	first.Next = first
	made, _ := errors.AsType[*cardError](again(t, first))
	equal(t, made.Code, 51)
	is(t, made, errOutage)
}

func TestARecordThatCannotBeMadeAgainIsRefused(t *testing.T) {
	for record, reason := range map[string]string{
		`{"type":"Declined","message":"no"}`:                                           "another language",
		`{"go":{"type":"*gone.Error","message":"no"},"errors":1}`:                      "no type *gone.Error",
		`{"go":{"type":"string","message":"no"},"errors":1}`:                           "not assignable",
		`{"go":{"type":"*slotcast.cardError","message":"no","value":[[]]},"errors":1}`: "interface conversion",
		`{"go":{"type":"*slotcast.cardError","message":"no","value":[{}]},"errors":2}`: "causes",
		`[`: "not valid",
	} {
		if _, _, fault := revive([]byte(record)); fault == nil || !strings.Contains(fault.Error(), reason) {
			t.Errorf("%s gives %v", record, fault)
		}
	}
}

func TestARecordedSentinelIsKnownAlsoAsAValueOrInAPanic(t *testing.T) {
	type marked struct{ error }
	is(t, again(t, marked{errOutage}), marked{errOutage})
	panicked, _ := errors.AsType[*PanicError](again(t, &PanicError{Value: errOutage}))
	is(t, panicked.Value.(error), errOutage)
}

type badReading struct{ Value float64 }

func (badReading) Error() string { return "bad reading" }

func TestARecordedErrorKeepsAFloatThatJSONLacks(t *testing.T) {
	for _, value := range []float64{math.NaN(), math.Inf(1), math.Inf(-1)} {
		made, _ := errors.AsType[badReading](again(t, badReading{value}))
		equal(t, fmt.Sprint(made.Value), fmt.Sprint(value))
	}
}

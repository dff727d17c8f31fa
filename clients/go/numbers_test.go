package slotcast

import (
	"context"
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"testing"
)

func TestAStepKeepsALargeIntegerInAnAny(t *testing.T) {
	got, err := Step(t.Context(), Job[int]{}, "a", func(context.Context) (map[string]any, error) {
		return map[string]any{"id": int64(1<<53 + 1), "count": 3, "more": []any{
			int64(math.MinInt64), uint64(math.MaxUint64), 1 << 53, 0.5, 1e20, 1e300, json.Number("18446744073709551617"),
		}}, nil
	})
	check(t, err)
	equal(t, got, map[string]any{"id": int64(1<<53 + 1), "count": 3.0, "more": []any{
		int64(math.MinInt64), uint64(math.MaxUint64), float64(1 << 53), 0.5, 1e20, 1e300, json.Number("18446744073709551617"),
	}})
}

func TestLargeIntegersStayExactInEveryPartOfAValue(t *testing.T) {
	type inner struct{ A any }
	type outer struct {
		inner
		B map[string]inner
		C *[1]any
		D json.Number
		E float64
	}
	var got outer
	check(t, unmarshal([]byte(`{"A":9007199254740993,"B":{"k":{"A":2}},"C":[-9007199254740993],"D":7,"E":1152921504606847000}`), &got))
	equal(t, got, outer{inner{int64(1<<53 + 1)}, map[string]inner{"k": {2.0}}, &[1]any{int64(-1<<53 - 1)}, "7", 1 << 60})
}

func TestAFloatRefusesAnIntegerThatItWouldRound(t *testing.T) {
	type flat struct{ ID float64 }
	err := flatKeysOf(reflect.TypeFor[flat]()).unmarshal([]byte(`{"ID":9007199254740993}`), new(flat))
	if err == nil || !strings.Contains(err.Error(), "a float64 cannot hold 9007199254740993") {
		t.Fatal(err)
	}
}

func TestAFloatIsNotRefusedForAnIntegerBesideIt(t *testing.T) {
	type ranked struct {
		Nanos int64
		Score float64
	}
	var got ranked
	want := ranked{1700000000123456789, 1700000000123456789}
	check(t, unmarshal(must(marshal(want)), &got))
	equal(t, got, want)
	if unmarshal([]byte(`[9007199254740992,9007199254740993]`), new([]float64)) == nil {
		t.Fatal("the second float is rounded")
	}
}

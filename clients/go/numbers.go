// Keeps the digits of integers that a float64 would round.

package slotcast

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

const (
	// A float64 holds every integer up to 2^53, which has 16 digits.
	exactIntegerMax = 1 << 53
	longDigitsMin   = 16
)

// hasLongNumber tells whether a text may have an integer beyond 2^53. Of a text without digits it reads few bytes.
func hasLongNumber(text []byte) bool {
	for start := 0; start+longDigitsMin <= len(text); {
		at := start + longDigitsMin - 1
		for at >= start && text[at]-'0' <= 9 {
			at--
		}
		if at < start {
			return true
		}
		start = at + 1
	}
	return false
}

// unmarshalExactly gives an `any` such an integer in a type that holds it, and refuses to round it for a float64.
func unmarshalExactly(text []byte, pointer any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(pointer); err != nil {
		return err
	}
	return (&numberFixer{text: text}).fix(reflect.ValueOf(pointer), 0)
}

// numberFixer replaces each json.Number that the decoder has put into an `any`.
type numberFixer struct {
	text    []byte
	rounded map[float64]json.Number // the integers of the text that a float64 changes; made at the first need
	exact   map[float64]int         // how many other numbers of the text give each large float, less those found
}

func (f *numberFixer) fix(v reflect.Value, depth int) (err error) {
	if depth > 2*depthMax || !v.IsValid() || mayReadItself(v.Type()) {
		return nil
	}
	switch v.Kind() {
	case reflect.Float64:
		if x := v.Float(); (x >= exactIntegerMax || x <= -exactIntegerMax) && f.roundedTo(x) != "" {
			// That integer may have gone into an int64, beside a float of nearly its value.
			if f.exact[x]--; f.exact[x] < 0 {
				return fmt.Errorf("a float64 cannot hold %s", f.roundedTo(x))
			}
		}
	case reflect.Interface:
		if v.IsNil() || v.Elem().Type() != reflect.TypeFor[json.Number]() || v.NumMethod() > 0 || !v.CanSet() {
			return f.fix(v.Elem(), depth+1)
		}
		number, err := numberOf(json.Number(v.Elem().String()))
		v.Set(reflect.ValueOf(number))
		return err
	case reflect.Pointer:
		return f.fix(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		for i := 0; err == nil && i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			err = f.fix(v.Index(i), depth+1)
		}
	case reflect.Map:
		value := reflect.New(v.Type().Elem()).Elem()
		for pair := v.MapRange(); err == nil && pair.Next(); {
			value.SetIterValue(pair)
			err = f.fix(value, depth+1)
			v.SetMapIndex(pair.Key(), value)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			isPromoting := field.Anonymous && reflect.Indirect(value).Kind() == reflect.Struct
			if (field.IsExported() || isPromoting) && field.Tag.Get("json") != "-" {
				err = cmp.Or(err, f.fix(value, depth+1))
			}
		}
	}
	return err
}

func (f *numberFixer) roundedTo(x float64) json.Number {
	if f.rounded == nil {
		f.rounded, f.exact = map[float64]json.Number{}, map[float64]int{}
		decoder := json.NewDecoder(bytes.NewReader(f.text))
		decoder.UseNumber()
		for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
			number, _ := token.(json.Number)
			if nearest, _ := number.Float64(); nearest > -exactIntegerMax && nearest < exactIntegerMax {
				continue
			} else if isRounded(number) {
				f.rounded[nearest] = number
			} else {
				f.exact[nearest]++
			}
		}
	}
	return f.rounded[x]
}

// isRounded tells whether a number is an integer that is neither a float64 nor the shortest text of one.
func isRounded(number json.Number) bool {
	nearest, _ := number.Float64()
	isWrittenAs := func(precision int) bool { return strconv.FormatFloat(nearest, 'f', precision, 64) == string(number) }
	return !strings.ContainsAny(string(number), ".eE") && !isWrittenAs(0) && !isWrittenAs(-1)
}

// numberOf returns a float64, as encoding/json does, except for an integer beyond 2^53.
func numberOf(number json.Number) (any, error) {
	if signed, err := number.Int64(); err == nil {
		if signed > exactIntegerMax || signed < -exactIntegerMax {
			return signed, nil
		}
	} else if unsigned, err := strconv.ParseUint(string(number), 10, 64); err == nil {
		return unsigned, nil
	} else if isRounded(number) {
		return number, nil
	}
	return number.Float64()
}

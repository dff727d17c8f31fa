package slotcast

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unicode/utf8"
)

// encoding/json reads nothing deeper.
const depthMax = 10_000

// Each loss leaves one of these, so most values need no search. The escape is what GOEXPERIMENT=nojsonv2 writes.
var lossMarks = [][]byte{[]byte("{}"), []byte("\uFFFD"), []byte(`\ufffd`)}

// marshal refuses what encoding/json would change silently.
func marshal(value any) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return nil, dataError{err}
	}
	text := bytes.TrimSuffix(buffer.Bytes(), []byte("\n"))
	if !utf8.Valid(text) {
		return nil, errors.New("it is not UTF-8")
	}
	if slices.ContainsFunc(lossMarks, func(mark []byte) bool { return bytes.Contains(text, mark) }) {
		return text, findLoss(reflect.ValueOf(value), 0)
	}
	return text, nil
}

func marshalAtMost(value any, limit int) ([]byte, error) {
	text, err := marshal(value)
	if err != nil {
		return nil, fmt.Errorf("JSON cannot hold it: %w", err)
	}
	if len(text) > limit {
		return nil, fmt.Errorf("it has %d bytes, and the limit is %d", len(text), limit)
	}
	return text, nil
}

// findLoss looks for strings that are not UTF-8, and for structs that hide all their content, as most errors do.
func findLoss(v reflect.Value, depth int) (err error) {
	if depth > depthMax {
		return errors.New("it is nested too deeply")
	}
	if !v.IsValid() || v.IsZero() || marshalsItself(v) || v.CanAddr() && marshalsItself(v.Addr()) {
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return errors.New("a string is not UTF-8: use []byte")
		}
	case reflect.Pointer, reflect.Interface:
		return findLoss(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		for i := 0; err == nil && i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			err = findLoss(v.Index(i), depth+1)
		}
	case reflect.Map:
		for pair := v.MapRange(); err == nil && pair.Next(); {
			err = cmp.Or(findLoss(pair.Key(), depth+1), findLoss(pair.Value(), depth+1))
		}
	case reflect.Struct:
		return findLossInFields(v, depth)
	}
	return err
}

func findLossInFields(v reflect.Value, depth int) error {
	hidden := fmt.Errorf("a %v has no exported fields, and would become {}", v.Type())
	var skipped []int // an embedded struct whose fields are not promoted
	for _, field := range reflect.VisibleFields(v.Type()) {
		if skipped != nil && slices.Equal(skipped, field.Index[:min(len(skipped), len(field.Index))]) {
			continue
		}
		value, _ := v.FieldByIndexErr(field.Index) // invalid behind a nil pointer
		tag := field.Tag.Get("json")
		if field.Anonymous && tag == "" && reflect.Indirect(value).Kind() == reflect.Struct {
			continue
		}
		skipped = field.Index
		if field.IsExported() || tag != "" {
			hidden = nil
		}
		if field.IsExported() && tag != "-" {
			if err := findLoss(value, depth+1); err != nil {
				return err
			}
		}
	}
	return hidden
}

func marshalsItself(v reflect.Value) bool {
	// The interface of this method is in encoding/json/v2, which GOEXPERIMENT=nojsonv2 leaves out.
	_, isStreamed := v.Type().MethodByName("MarshalJSONTo")
	return isStreamed || v.Type().Implements(reflect.TypeFor[json.Marshaler]()) ||
		v.Type().Implements(reflect.TypeFor[encoding.TextMarshaler]()) ||
		v.Type().Implements(reflect.TypeFor[encoding.TextAppender]())
}

// unmarshal's errors are to follow "the data is" or the like.
func unmarshal(text []byte, value any) error {
	if !utf8.Valid(text) {
		return errors.New("not JSON: it is not UTF-8")
	}
	decode := json.Unmarshal
	if hasLongNumber(text) && json.Valid(text) {
		decode = unmarshalExactly
	}
	err := decode(text, value)
	if err == nil {
		return nil
	}
	if errors.As(err, new(*json.SyntaxError)) {
		return fmt.Errorf("not JSON: %w", dataError{err})
	}
	return fmt.Errorf("not valid: %w", dataError{err})
}

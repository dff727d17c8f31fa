// Reads the most common data of a job without encoding/json, which would take a third of a worker's time.
//
// That is a struct of strings, numbers and booleans, written in the order of its fields, without spaces or escapes.
// All else is left to encoding/json, and so is every error.

package slotcast

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// flatKeys has `"name":` for each field of a struct. It is empty for any other type.
type flatKeys []string

var flatTag = regexp.MustCompile(`^\w*(,omitempty|,omitzero)*$`)

func flatKeysOf(t reflect.Type) (keys flatKeys) {
	if t.Kind() != reflect.Struct || mayReadItself(t) {
		return nil
	}
	for field := range t.Fields() {
		tag := field.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		key, kind := `"`+cmp.Or(name, field.Name)+`":`, field.Type.Kind()
		isScalar := kind >= reflect.Bool && kind <= reflect.Float64 || kind == reflect.String
		if !isScalar || field.Type == reflect.TypeFor[json.Number]() || mayReadItself(field.Type) ||
			!field.IsExported() || !flatTag.MatchString(tag) || slices.Contains(keys, key) {
			return nil
		}
		keys = append(keys, key)
	}
	return keys
}

func mayReadItself(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	_, readsStream := pointer.MethodByName("UnmarshalJSONFrom") // of encoding/json/v2, which a program may turn on
	return readsStream || pointer.Implements(reflect.TypeFor[json.Unmarshaler]()) ||
		pointer.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// unmarshal takes a pointer to a zero value of the type that the keys were made for.
func (keys flatKeys) unmarshal(text []byte, pointer any) error {
	if len(keys) > 0 {
		value := reflect.ValueOf(pointer).Elem()
		if keys.read(text, value) {
			return nil
		}
		value.SetZero()
	}
	return unmarshal(text, pointer)
}

func (keys flatKeys) read(text []byte, value reflect.Value) bool {
	before := byte('{')
	for i, key := range keys {
		if len(text) <= len(key) || text[0] != before || string(text[1:1+len(key)]) != key {
			continue
		}
		text, before = text[1+len(key):], ','
		size := readScalar(text, value.Field(i))
		if size == 0 {
			return false
		}
		text = text[size:]
	}
	return before == ',' && string(text) == "}"
}

// readScalar returns how many bytes it has read, or 0.
func readScalar(text []byte, field reflect.Value) int {
	if field.Kind() == reflect.String {
		inner, isString := bytes.CutPrefix(text, []byte(`"`))
		inner, _, isClosed := bytes.Cut(inner, []byte(`"`))
		isSpecial := func(each byte) bool { return each < ' ' || each == '\\' }
		if !isString || !isClosed || slices.ContainsFunc(inner, isSpecial) || !utf8.Valid(inner) {
			return 0
		}
		field.SetString(string(inner))
		return len(inner) + 2
	}
	word := text[:max(bytes.IndexAny(text, ",}"), 0)]
	if !json.Valid(word) || !setScalar(field, string(word)) {
		return 0
	}
	return len(word)
}

func setScalar(field reflect.Value, word string) bool {
	switch {
	case field.CanInt():
		number, err := strconv.ParseInt(word, 10, field.Type().Bits())
		field.SetInt(number)
		return err == nil
	case field.CanUint():
		number, err := strconv.ParseUint(word, 10, field.Type().Bits())
		field.SetUint(number)
		return err == nil
	case field.CanFloat():
		number, err := strconv.ParseFloat(word, field.Type().Bits())
		field.SetFloat(number)
		return err == nil && !hasLongNumber([]byte(word))
	}
	field.SetBool(word == "true")
	return word == "true" || word == "false"
}

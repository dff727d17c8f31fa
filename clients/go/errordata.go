// Turns the fields of an error into plain data, and back. Unlike encoding/json it keeps types, causes and unexported
// fields, since a handler's branches depend on them.

package slotcast

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
)

const errorValuesMax = 20_000

var (
	errorType = reflect.TypeFor[error]()
	// The types of these packages are no data, or they hold keys.
	opaquePackage  = regexp.MustCompile(`^(sync|context|reflect|runtime|unique|weak|crypto|internal|google.golang.org/protobuf/internal)($|/)`)
	opaqueType     = regexp.MustCompile(`^(http\.(Request|Header)|url\.Userinfo)$`)
	plainErrorType = regexp.MustCompile(`^\*(errors\.errorString|fmt\.wrapErrors?)$`)
	secretField    = regexp.MustCompile(`(?i)password|secret|token|credential|(api|access|private)_?key|authorization`)
)

// errorWriter leaves out what is no data or exceeds its bounds.
type errorWriter struct {
	depthMax, sizeMax int // below each error, and of each text or list of data
	values            int
	above             []any // the pointers that lead to the present value
}

// write takes an addressable value, and its depth below the nearest error.
func (w *errorWriter) write(v reflect.Value, depth int) any {
	t := v.Type()
	isError := t.Implements(errorType) || reflect.PointerTo(t).Implements(errorType)
	if isError {
		depth = 0
	}
	hasErrors := isError || (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Implements(errorType)
	if w.values++; w.values > errorValuesMax || depth > w.depthMax || v.IsZero() || isOpaque(t) {
		return nil
	}
	v = exposed(v)
	if self, ok := v.Addr().Interface().(textCodec); ok && !isError {
		text, _ := self.MarshalText()
		return string(text)
	}
	switch kind := t.Kind(); {
	case kind == reflect.Bool:
		return true
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return strconv.FormatFloat(v.Float(), 'g', -1, 64) // JSON has no NaN and no infinity
	case kind == reflect.String:
		return w.cut(v.String())
	case kind == reflect.Interface:
		return w.writeBoxed(v.Interface(), depth)
	case kind == reflect.Pointer && (isError || !isInUse(t.Elem())) && !slices.Contains(w.above, v.Interface()):
		w.above = append(w.above, v.Interface())
		defer func() { w.above = w.above[:len(w.above)-1] }()
		return []any{w.write(v.Elem(), depth)}
	case kind == reflect.Struct:
		fields := map[string]any{}
		for field, value := range v.Fields() {
			if depth == 0 || !secretField.MatchString(field.Name) {
				if data := w.write(value, depth+1); data != nil {
					fields[field.Name] = data
				}
			}
		}
		return fields
	case kind != reflect.Slice && kind != reflect.Array && kind != reflect.Map || v.Len() > w.sizeMax && !hasErrors:
		return nil
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return base64.StdEncoding.EncodeToString(v.Bytes())
	}
	items := []any{}
	for key, value := range v.Seq2() {
		if t.Kind() == reflect.Map {
			items, value = append(items, w.write(addressable(key), depth+1)), addressable(value)
		}
		items = append(items, w.write(value, depth+1))
	}
	return items
}

// writeBoxed writes the content of an interface with the name of its type.
func (w *errorWriter) writeBoxed(value any, depth int) any {
	box := map[string]any{}
	if err, ok := value.(error); ok {
		box["message"], value = w.cut(format("%v", err)), original(err)
	} else if !fitsAnyBox(reflect.TypeOf(value)) {
		return nil
	}
	v := reflect.ValueOf(value)
	box["type"], box["methods"], box["value"] = nameOfType(v.Type()), v.NumMethod(), w.write(addressable(v), depth)
	return box
}

func (w *errorWriter) cut(text string) string { return text[:min(len(text), w.sizeMax)] }

// readData fills an addressable zero value. Stored data is not trusted, so it panics if that has another shape.
func readData(v reflect.Value, data any) {
	t := v.Type()
	if data == nil || isOpaque(t) {
		return
	}
	v = exposed(v)
	if self, ok := v.Addr().Interface().(textCodec); ok && !reflect.PointerTo(t).Implements(errorType) {
		must(0, self.UnmarshalText([]byte(data.(string))))
		return
	}
	switch kind := t.Kind(); {
	case kind == reflect.Bool:
		v.SetBool(data.(bool))
	case v.CanInt():
		v.SetInt(must(data.(json.Number).Int64()))
	case v.CanUint():
		v.SetUint(must(strconv.ParseUint(data.(json.Number).String(), 10, 64)))
	case v.CanFloat():
		v.SetFloat(must(strconv.ParseFloat(data.(string), 64)))
	case kind == reflect.String:
		v.SetString(data.(string))
	case kind == reflect.Interface:
		readBoxed(v, data.(map[string]any))
	case kind == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		readData(v.Elem(), data.([]any)[0])
	case kind == reflect.Struct:
		for field, value := range v.Fields() {
			readData(value, data.(map[string]any)[field.Name])
		}
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		v.SetBytes(must(base64.StdEncoding.DecodeString(data.(string))))
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for items := data.([]any); len(items) > 0; items = items[2:] {
			key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			readData(key, items[0])
			readData(value, items[1])
			v.SetMapIndex(key, value)
		}
	default:
		if kind == reflect.Slice {
			v.Set(reflect.MakeSlice(t, len(data.([]any)), len(data.([]any))))
		}
		for i, item := range data.([]any) {
			readData(v.Index(i), item)
		}
	}
}

func readBoxed(v reflect.Value, box map[string]any) {
	methods, _ := as[json.Number](box["methods"]).Int64()
	t := typeByName(box["type"].(string), int(methods))
	message, isError := box["message"].(string)
	if t == nil || !t.Implements(errorType) && !fitsAnyBox(t) {
		if isError {
			panic(fmt.Sprintf("this program has no type %.200s, or several", box["type"]))
		}
		return
	}
	made := reflect.New(t).Elem()
	// Any other cause keeps its type, since the methods of the error around it may assert that.
	if readData(made, box["value"]); plainErrorType.MatchString(t.String()) && errorType.Implements(v.Type()) {
		made = reflect.ValueOf(revived(made.Interface().(error), message))
	}
	v.Set(made)
}

type textCodec interface {
	encoding.TextMarshaler
	encoding.TextUnmarshaler
}

// fitsAnyBox keeps stored data from making an object with behaviour, such as a connection.
func fitsAnyBox(t reflect.Type) bool {
	return t.NumMethod() == 0 || t.Kind() <= reflect.Float64 || t.Kind() == reflect.String ||
		reflect.PointerTo(t).Implements(reflect.TypeFor[textCodec]())
}

func isOpaque(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return true
	case reflect.Struct:
		for field := range t.Fields() {
			if field.Type.Kind() == reflect.UnsafePointer {
				return true
			}
		}
	}
	return !reflect.PointerTo(t).Implements(errorType) && (opaquePackage.MatchString(t.PkgPath()) || opaqueType.MatchString(t.String()))
}

// isInUse tells a shared object, such as a client, whose maps another goroutine may be changing.
func isInUse(t reflect.Type) bool {
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		field := t.Field(i).Type
		if field.Kind() == reflect.Pointer {
			field = field.Elem()
		}
		if field.PkgPath() == "sync" || field.Kind() == reflect.Chan {
			return true
		}
	}
	return false
}

// exposed lets reflection read and set an unexported field.
func exposed(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

func addressable(v reflect.Value) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}

func must[V any](value V, err error) V {
	if err != nil {
		panic(err)
	}
	return value
}

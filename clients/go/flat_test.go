// The short cut for flat data must never differ from encoding/json.

package slotcast

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"
)

type flatData struct {
	S string `json:"s,omitempty"`
	I int8   `json:"i"`
	U uint16
	F float32 `json:"f"`
	B bool    `json:"I"`
	D time.Duration
}

type shouted struct{ S string }

func (s *shouted) UnmarshalJSON(text []byte) error {
	s.S = strings.ToUpper(string(text))
	return nil
}

func readsAlike[T any](t *testing.T, text string) {
	t.Helper()
	var got, want T
	err := flatKeysOf(reflect.TypeFor[T]()).unmarshal([]byte(text), &got)
	wantErr := unmarshal([]byte(text), &want)
	equal(t, fmt.Sprintf("%q: %#v %v", text, got, err), fmt.Sprintf("%q: %#v %v", text, want, wantErr))
}

func FuzzFlatDataIsReadAsByEncodingJSON(f *testing.F) {
	words := []string{
		`""`, `"é,}"`, `"a\"b"`, `"a\n"`, "\"\n\"", "\"\xff\"", `"`, `"1"`, "", "null", "true", "false", "tru", "[1]", "{}",
		"0", "-0", "+1", "01", "1.0", "1.", "1e2", "1e39", "0.1", "-1", "127", "128", "65536", "1_0", "0x1", "NaN", " 1", "1 ",
	}
	for _, word := range words {
		for _, key := range []string{"s", "S", "i", "I", "U", "f", "D", "other"} {
			for _, form := range []string{`{"%s":%s}`, `{"s":"a","%s":%s,"D":5}`, `{"%s":%s,}`, `{"%s":%s}}`, `,"%s":%s}`} {
				f.Add(fmt.Sprintf(form, key, word))
			}
		}
	}
	f.Add("}")
	f.Fuzz(readsAlike[flatData])
}

func TestFlatDataTakesTheShortCut(t *testing.T) {
	want, got := flatData{"é", -7, 7, 0.1, true, time.Hour}, flatData{}
	text, _ := marshal(want)
	equal(t, flatKeysOf(reflect.TypeOf(got)).read(text, reflect.ValueOf(&got).Elem()), true)
	equal(t, got, want)
}

func TestTypesWithRulesOfTheirOwnTakeNoShortCut(t *testing.T) {
	type quoted struct {
		S int `json:",string"`
	}
	type skipped struct {
		S string `json:"-"`
	}
	type renamed struct {
		S string
		T string `json:"S"`
	}
	for _, text := range []string{`{"S":"WARN"}`, `{"s":"a"}`, `{"-":"a"}`, `{"S":1}`} {
		readsAlike[shouted](t, text)
		readsAlike[quoted](t, text)
		readsAlike[skipped](t, text)
		readsAlike[renamed](t, text)
		readsAlike[struct{ s string }](t, text)
		readsAlike[struct{ S json.Number }](t, text)
		readsAlike[struct{ S slog.Level }](t, text)
		readsAlike[struct{ S any }](t, text)
	}
}

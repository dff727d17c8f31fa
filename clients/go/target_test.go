package slotcast

import (
	"fmt"
	"strings"
	"testing"
)

func TestTargets(t *testing.T) {
	for target, want := range map[string]string{
		"":                                  "[127.0.0.1:7101] : 0 false",
		"slotcast://":                       "[127.0.0.1:7101] : 0 false",
		"a, b:1,[::1]":                      "[a:7101 b:1 [::1]:7101] : 0 false",
		"slotcasts://ann:p%40s:s+@a,b:2/3":  "[a:7101 b:2] ann:p@s:s+ 3 true",
		"slotcast://:se/c@r?et@[::1]:7102/": "[[::1]:7102] :se/c@r?et 0 false",
	} {
		addresses, o, err := parseTarget(target, Options{})
		check(t, err)
		equal(t, fmt.Sprintf("%v %s:%s %d %v", addresses, o.User, o.Password, o.Database, o.TLS != nil), want)
	}
	_, o, _ := parseTarget("slotcast://ann:old@a/1", Options{Password: "new"})
	equal(t, o, Options{User: "ann", Password: "new", Database: 1})
}

func TestWrongTargetsAreExplainedWithoutThePassword(t *testing.T) {
	for target, want := range map[string]string{
		"redis://ann:secret@a:7001":   "gRPC port, 7101",
		"http://ann:secret@a":         "slotcast://",
		"slotcast://ann:secret":       "address 1",
		"ann:secret@a":                "address 1",
		"slotcast://ann:secret%@a":    "%25",
		"slotcast://ann:secret@a,":    "address 2",
		"slotcast://ann:secret@a:0":   "address 1",
		"slotcast://ann:secret@a/x":   "database",
		"slotcast://ann:secret@a/16":  "database",
		"slotcast://a?password=secre": "query",
	} {
		_, _, err := parseTarget(target, Options{})
		is(t, err, ErrInvalid)
		if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secre") {
			t.Errorf("%s: %v", target, err)
		}
	}
}

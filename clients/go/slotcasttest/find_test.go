package slotcasttest_test

import (
	"os"
	"path/filepath"
	"testing"

	"slotcast/slotcasttest"
)

// script makes a shell script that stands in for the program.
func script(t *testing.T, folder, body string) string {
	path := filepath.Join(folder, "slotcast")
	check(t, os.MkdirAll(folder, 0o700))
	check(t, os.WriteFile(path, []byte("#!/bin/sh\n"+body+"\n"), 0o700))
	return path
}

func starting(program string) func(testing.TB) {
	return func(t testing.TB) { slotcasttest.StartCluster(t, &slotcasttest.ClusterOptions{Program: program}) }
}

func TestTheProgramIsLookedForInOrder(t *testing.T) {
	root := t.TempDir()
	in := func(path string) string { return filepath.Join(root, path) }
	check(t, os.MkdirAll(in("app/mail"), 0o700))
	t.Chdir(in("app/mail"))
	t.Setenv("PATH", in("bin"))
	t.Setenv("SLOTCAST_BIN", "")
	fails(t, starting(""), "neither in the PATH nor in node_modules/.bin", "npm install", "SLOTCAST_BIN")

	script(t, in("node_modules/.bin"), "echo from npm")
	fails(t, starting(""), "from npm")
	script(t, in("bin"), "echo from the path")
	fails(t, starting(""), "from the path")
	t.Setenv("SLOTCAST_BIN", script(t, in("variable"), "echo from the variable"))
	fails(t, starting(""), "from the variable")
	fails(t, starting(script(t, in("option"), "echo from the option")), "from the option")

	fails(t, starting(in("missing")), "the option Program", in("missing"), "npm install")
	t.Setenv("SLOTCAST_BIN", in("missing"))
	fails(t, starting(""), "SLOTCAST_BIN does not name", in("missing"), "npm install")
}

func TestAProgramThatEndsWithoutAnAnswerIsQuoted(t *testing.T) {
	old := script(t, t.TempDir(), `echo "error: unknown option '$3'" >&2; exit 1`)
	fails(t, starting(old), old, "too old", "unknown option '--json'")
}

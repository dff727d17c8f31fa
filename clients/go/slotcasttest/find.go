package slotcasttest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const howToInstall = "Install it with `npm install -g ./slotcast-VERSION.tgz`, a file that `npm pack` makes in a " +
	"checkout of Slotcast, or set SLOTCAST_BIN to its path"

// findProgram does not replace a program that was named, but is missing, with another one.
func findProgram(option string) (string, error) {
	if named := cmp.Or(option, os.Getenv("SLOTCAST_BIN")); named != "" {
		path, err := exec.LookPath(named)
		if err == nil {
			return path, nil
		}
		source := "SLOTCAST_BIN"
		if option != "" {
			source = "the option Program"
		}
		return "", fmt.Errorf("%s does not name the program slotcast: %w. %s", source, err, howToInstall)
	}
	if path, err := exec.LookPath("slotcast"); err == nil {
		return path, nil
	}
	folder, err := os.Getwd()
	for previous := ""; err == nil && folder != previous; previous, folder = folder, filepath.Dir(folder) {
		if path, err := exec.LookPath(filepath.Join(folder, "node_modules", ".bin", "slotcast")); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("the program slotcast is neither in the PATH nor in node_modules/.bin. %s", howToInstall)
}

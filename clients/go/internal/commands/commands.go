// Package commands tells where a command has its key, and whether it writes or waits.
package commands

// Row describes a command.
type Row struct {
	Key     int  // the position of the first key, or 0
	Counted bool // the argument before the first key is the number of keys
	Streams bool // the keys follow the word STREAMS, and the option BLOCK makes it wait
	Reads   bool
	Blocks  bool
}

// Lookup takes a name in upper case.
func Lookup(name string) Row {
	if row, ok := table[name]; ok {
		return row
	}
	return Row{Key: 1}
}

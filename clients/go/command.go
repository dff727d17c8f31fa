package slotcast

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"slotcast/internal/commands"
)

// The limits of nodes. They are checked here because an oversized frame would end the session of other commands too.
const argumentBytesMax, commandBytesMax, argumentsMax = 16 << 20, 32 << 20, 1 << 20

var errArgumentCount = invalid("a command needs a name, and at most %d arguments", argumentsMax)

// stateful commands would change or end the session that all goroutines share.
var stateful = strings.Fields(`AUTH HELLO SELECT RESET QUIT READONLY READWRITE ASKING MONITOR MULTI EXEC DISCARD WATCH
	UNWATCH SUBSCRIBE PSUBSCRIBE SSUBSCRIBE UNSUBSCRIBE PUNSUBSCRIBE SUNSUBSCRIBE`)

// command is ready to be sent.
type command struct {
	argv       [][]byte
	slot       int
	repeatable bool // doing it twice does no harm
	marked     bool // a shard recognizes it by its producer's mark
	blocks     bool
	small      bool // its reply has a few bytes
}

func newCommand(args []any) (command, error) {
	argv, err := encode(args)
	if err != nil {
		return command{}, err
	}
	name := strings.ToUpper(string(argv[0]))
	if slices.Contains(stateful, name) {
		return command{}, invalid("%s needs a connection of its own: use Options, Subscribe or a script instead", name)
	}
	row := commands.Lookup(name)
	cmd := command{argv: argv, slot: noSlot, repeatable: row.Reads, blocks: row.Blocks}
	key := row.Key
	if row.Streams {
		key, cmd.blocks = readOptions(argv)
	}
	if key > 0 && key < len(argv) && !(row.Counted && string(argv[key-1]) == "0") {
		cmd.slot = slotOf(string(argv[key]))
		cmd.marked = !row.Reads && name != "SPUBLISH" // messages bypass the log that keeps the marks
	}
	return cmd, nil
}

// readOptions finds the first key of XREAD or XREADGROUP.
func readOptions(argv [][]byte) (key int, blocks bool) {
	for i := 1; i < len(argv); i++ {
		switch strings.ToUpper(string(argv[i])) {
		case "GROUP":
			i += 2
		case "BLOCK":
			blocks = true
		case "STREAMS":
			return i + 1, blocks
		}
	}
	return 0, blocks
}

func encode(args []any) ([][]byte, error) { return new(scratch).encode(args) }

// scratch is the memory of encoded arguments.
type scratch struct {
	argv   [][]byte
	buffer []byte
}

// encode copies the arguments, since they may still be on their way when a cancelled call has returned.
func (s *scratch) encode(args []any) ([][]byte, error) {
	if len(args) == 0 || len(args) > argumentsMax {
		return nil, errArgumentCount
	}
	size := 0
	for _, arg := range args {
		size += lengthOf(arg)
	}
	if cap(s.argv) < len(args) || cap(s.buffer) < size {
		s.argv, s.buffer = make([][]byte, len(args)), make([]byte, 0, min(size, commandBytesMax))
	}
	argv, buffer := s.argv[:len(args)], s.buffer
	for i, arg := range args {
		longer, ok := appendArgument(buffer, arg)
		if !ok {
			return nil, invalid("argument %d is of type %v, not a string, []byte or plain number", i, reflect.TypeOf(arg))
		}
		argv[i], buffer = slices.Clip(longer), longer[len(longer):]
		if err := checkArgument(len(argv[i])); err != nil {
			return nil, err
		}
	}
	return argv, checkCommand(len(argv), sizeOf(argv))
}

func checkArgument(size int) error {
	if size > argumentBytesMax {
		return invalid("a value of %d bytes exceeds the limit of 16 MiB", size)
	}
	return nil
}

func checkCommand(words, size int) error {
	if words > argumentsMax {
		return errArgumentCount
	}
	if size > commandBytesMax {
		return invalid("a command of %d bytes exceeds the limit of 32 MiB", size)
	}
	return nil
}

// lengthOf is exact for the usual types, and a guess for the others.
func lengthOf(arg any) int {
	switch arg := arg.(type) {
	case string:
		return len(arg)
	case []byte:
		return len(arg)
	}
	return 20
}

func appendArgument(buffer []byte, arg any) (_ []byte, ok bool) {
	switch arg := arg.(type) {
	case string:
		return append(buffer, arg...), true
	case []byte:
		return append(buffer, arg...), true
	case time.Duration:
		return nil, false // some commands take seconds, and others milliseconds
	}
	switch value := reflect.ValueOf(arg); {
	case value.Kind() == reflect.String:
		return append(buffer, value.String()...), true
	case value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
		return append(buffer, value.Bytes()...), true
	case value.CanInt():
		return strconv.AppendInt(buffer, value.Int(), 10), true
	case value.CanUint():
		return strconv.AppendUint(buffer, value.Uint(), 10), true
	case value.CanFloat():
		return strconv.AppendFloat(buffer, value.Float(), 'f', -1, value.Type().Bits()), true
	}
	return nil, false
}

// A word has a tag and a length in the encoding.
const wordOverhead = 5

func sizeOf(argv [][]byte) (size int) {
	for _, arg := range argv {
		size += len(arg) + wordOverhead
	}
	return size
}

// milliseconds rounds up, since 0 often turns a setting off.
func milliseconds(duration time.Duration) int64 {
	ms := duration.Milliseconds()
	if duration%time.Millisecond > 0 {
		ms++
	}
	return ms
}

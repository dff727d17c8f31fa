package slotcast

import (
	"fmt"

	"slotcast/internal/pb"
)

func decode(reply *pb.Reply) any {
	switch kind := reply.GetKind().(type) {
	case *pb.Reply_Simple:
		return kind.Simple
	case *pb.Reply_Bulk:
		return string(kind.Bulk)
	case *pb.Reply_Verbatim:
		return kind.Verbatim
	case *pb.Reply_Integer:
		return kind.Integer
	case *pb.Reply_Array:
		return decodeAll(kind.Array.GetItems())
	case *pb.Reply_Set:
		return decodeAll(kind.Set.GetItems())
	case *pb.Reply_Map:
		pairs := map[string]any{}
		for _, pair := range kind.Map.GetPairs() {
			pairs[fmt.Sprint(decode(pair.Key))] = decode(pair.Value)
		}
		return pairs
	case *pb.Reply_Error:
		return replyError(kind.Error)
	}
	return nil
}

func decodeAll(replies []*pb.Reply) []any {
	values := make([]any, len(replies))
	for i, reply := range replies {
		values[i] = decode(reply)
	}
	return values
}

// as returns the zero value for a reply of another type, such as that of a failed command.
func as[T any](reply any) T {
	value, _ := reply.(T)
	return value
}

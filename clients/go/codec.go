package slotcast

import (
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// withOwnCodec keeps all calls away from gRPC's registry, in which a program may have replaced the codec for protobuf.
// The option is deprecated, but gRPC supports it throughout version 1, whereas its successors are experimental.
var withOwnCodec = grpc.WithCodec(codec{})

type codec struct{}

// frameBuffers spares a busy session from making garbage of the size of all that it sends.
var frameBuffers = sync.Pool{New: func() any { return new([]byte) }}

// bufferedFrame is encoded into the buffer that comes with it.
type bufferedFrame struct {
	message proto.Message
	buffer  *[]byte
}

func (codec) Marshal(message any) (_ []byte, err error) {
	if frame, ok := message.(bufferedFrame); ok {
		// Grow leaves room to spare, whereas protobuf would replace the buffer for each frame that is a little longer.
		room := slices.Grow((*frame.buffer)[:0], proto.Size(frame.message))
		*frame.buffer, err = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(room, frame.message)
		return *frame.buffer, err
	}
	return proto.Marshal(message.(proto.Message))
}

func (codec) Unmarshal(data []byte, message any) error {
	return proto.Unmarshal(data, message.(proto.Message))
}

func (codec) String() string { return "proto" }

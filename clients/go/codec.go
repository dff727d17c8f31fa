// Encodes the frames of a session.
//
// The codec of gRPC clears a buffer of 1 MiB for each message above 32 KiB, which takes longer than encoding a batch.

package slotcast

import (
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"slotcast/internal/pb"
)

var (
	frameBuffers   = &framePool{}
	withFrameCodec = grpc.ForceCodecV2(frameCodec{encoding.GetCodecV2(protocodec.Name)})
)

// frameCodec leaves all but large requests to the codec of gRPC.
type frameCodec struct{ encoding.CodecV2 }

// Name is empty, so that the content type stays application/grpc.
func (frameCodec) Name() string { return "" }

func (c frameCodec) Marshal(message any) (mem.BufferSlice, error) {
	frame := message.(*pb.SessionRequest)
	size := proto.Size(frame)
	if mem.IsBelowBufferPoolingThreshold(size) {
		return c.CodecV2.Marshal(frame)
	}
	buffer := frameBuffers.Get(size)
	_, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend((*buffer)[:0], frame)
	return mem.BufferSlice{mem.NewBuffer(buffer, frameBuffers)}, err
}

// framePool does not clear its buffers, since a frame overwrites every byte that is sent.
type framePool struct{ spares sync.Pool }

func (p *framePool) Get(length int) *[]byte {
	buffer, _ := p.spares.Get().(*[]byte)
	if buffer == nil {
		buffer = new([]byte)
	}
	*buffer = slices.Grow((*buffer)[:0], length)[:length]
	return buffer
}

// Put drops the buffer of a large command, which a busy session would otherwise keep for good.
func (p *framePool) Put(buffer *[]byte) {
	if cap(*buffer) <= 2*frameBytes {
		p.spares.Put(buffer)
	}
}

package slotcast

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"slotcast/internal/pb"
)

func TestAFrameHasNoBytesOfEarlierOnes(t *testing.T) {
	codec := frameCodec{encoding.GetCodecV2("proto")}
	var held mem.BufferSlice
	var heldBytes []byte
	for i, size := range []int{200_000, 70_000, 10, 300_000, 2_000, 3 << 20, 70_000, 70_000} {
		frame := &pb.SessionRequest{Calls: []*pb.Call{{Tag: 1, Argv: [][]byte{bytes.Repeat([]byte{byte(i)}, size)}}}}
		want, err := proto.Marshal(frame)
		check(t, err)
		got, err := codec.Marshal(frame)
		check(t, err)
		if !bytes.Equal(got.Materialize(), want) {
			t.Fatalf("frame %d differs from what protobuf encodes", i)
		}
		if !bytes.Equal(held.Materialize(), heldBytes) {
			t.Fatalf("frame %d has changed the one before it, which gRPC has not sent yet", i)
		}
		held.Free()
		held, heldBytes = got, want
	}
}

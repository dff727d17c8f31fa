package testjob

import (
	"fmt"
	"slices"
	"sync"

	"slotcast/internal/pb"
)

// Journal answers the requests of a handler for cells in place of a node, from any goroutine.
type Journal struct {
	// The test sets these by name, before the handler runs.
	Steps, Signals map[string][]byte
	Children       map[string]*pb.ChildOutcomes

	mu       sync.Mutex
	calls    uint32
	asked    []*pb.CellRequest
	isParked bool
}

// Begin numbers a call.
func (j *Journal) Begin() uint32 {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.calls++
	return j.calls
}

// Asked returns the last request of each call, in the order of their first ones.
func (j *Journal) Asked() []*pb.CellRequest {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.asked)
}

// Ask answers at once.
func (j *Journal) Ask(request *pb.CellRequest) *pb.CellAnswer {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch at := slices.IndexFunc(j.asked, func(each *pb.CellRequest) bool { return each.Name == request.Name }); {
	case at >= 0 && j.asked[at].Call == request.Call:
		j.asked[at] = request
		return value(request.GetResult())
	case j.isParked:
		return j.park()
	case at >= 0:
		return refusal("an attempt has used the name %q twice", request.Name)
	}
	j.asked = append(j.asked, request)
	return j.answer(request)
}

func (j *Journal) answer(request *pb.CellRequest) *pb.CellAnswer {
	switch kind := request.Kind.(type) {
	case *pb.CellRequest_Step:
		if text, ok := j.Steps[request.Name]; ok {
			return value(text)
		}
	case *pb.CellRequest_Signal:
		if text, ok := j.Signals[request.Name]; ok {
			return value(text)
		} else if kind.Signal.Timeout == nil {
			return j.park()
		}
	case *pb.CellRequest_Children:
		ended, count := j.Children[request.Name], len(kind.Children.Jobs)
		if ended == nil && count > 0 {
			return j.park()
		} else if given := len(ended.GetOutcomes()); given != count {
			return refusal("the test has given %d outcomes for the %d children of %q", given, count, request.Name)
		}
		return &pb.CellAnswer{Answer: &pb.CellAnswer_Children{Children: ended}}
	}
	return &pb.CellAnswer{Answer: &pb.CellAnswer_Empty{Empty: true}}
}

func (j *Journal) park() *pb.CellAnswer {
	j.isParked = true
	return &pb.CellAnswer{Answer: &pb.CellAnswer_Park{Park: true}}
}

func value(text []byte) *pb.CellAnswer {
	return &pb.CellAnswer{Answer: &pb.CellAnswer_Value{Value: text}}
}

func refusal(format string, args ...any) *pb.CellAnswer {
	refused := &pb.Error{Code: "ERR", Text: "ERR " + fmt.Sprintf(format, args...)}
	return &pb.CellAnswer{Answer: &pb.CellAnswer_Error{Error: refused}, Permanent: true}
}

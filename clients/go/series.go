// Makes attempts of what a node delivers: a single job, or a series, whose jobs share all but their values.

package slotcast

import (
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"

	"slotcast/internal/pb"
)

// Each entry of a series begins with so many varints that mean nothing to a worker.
const skippedVarints = 3

var errBadSeries = errors.New("it has sent a malformed series of jobs")

// attemptsOf leaves the worker and the context of each attempt unset.
func attemptsOf(jobs []*pb.LeasedJob) ([]*attempt, error) {
	count := 0
	for _, job := range jobs {
		count += max(int(min(job.Series.GetCount(), concurrencyMax)), 1)
	}
	all := make([]*attempt, 0, min(count, concurrencyMax))
	for _, job := range jobs {
		if job.Series == nil {
			all = append(all, &attempt{leased: job, ownID: []byte(job.Id), data: job.Data})
			continue
		}
		names, rest := job.Series.Names, job.Series.Values
		dataAt, idAt := indexOfName(names, "data"), indexOfName(names, "id")
		for i := range job.Series.Count {
			a, isWhole := &attempt{leased: job, number: job.First + i}, true
			for range skippedVarints {
				_, size := binary.Uvarint(rest)
				rest, isWhole = rest[max(size, 0):], isWhole && size > 0
			}
			a.values = rest
			for at := 0; isWhole && at < len(names); at++ {
				var value []byte
				if value, rest, isWhole = cutValue(rest); at == dataAt {
					a.data = value
				} else if at == idAt {
					a.ownID = value
				}
			}
			if !isWhole {
				return nil, errBadSeries
			}
			all = append(all, a)
		}
		if len(rest) > 0 {
			return nil, errBadSeries
		}
	}
	return all, nil
}

func indexOfName(names [][]byte, name string) int {
	return slices.IndexFunc(names, func(each []byte) bool { return string(each) == name })
}

func cutValue(packed []byte) (value, rest []byte, ok bool) {
	length, size := binary.Uvarint(packed)
	if size <= 0 || length > uint64(len(packed)-size) {
		return nil, nil, false
	}
	end := size + int(length)
	return packed[size:end:end], packed[end:], true
}

func fillPattern(pattern string, number uint32) string {
	before, after, _ := strings.Cut(pattern, "*")
	var digits [10]byte
	return before + string(strconv.AppendUint(digits[:0], uint64(number), 10)) + after
}

func (a *attempt) entry() string {
	if a.leased.Series == nil {
		return a.leased.Entry
	}
	return fillPattern(a.leased.Entry, a.number)
}

// fields are made on demand, since only middleware and propagators read them.
func (a *attempt) fields() []*pb.Field {
	fields, rest := a.leased.Fields, a.values
	for _, name := range a.leased.Series.GetNames() {
		var value []byte
		if value, rest, _ = cutValue(rest); !isOwnField(string(name)) {
			fields = append(fields, &pb.Field{Name: name, Value: value})
		}
	}
	return fields
}

func isOwnField(name string) bool { return slices.Contains(ownFields, name) }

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
			all = append(all, &attempt{leased: job})
			continue
		}
		names, rest := job.Series.Names, job.Series.Values
		for i := range job.Series.Count {
			a, isWhole := &attempt{leased: job, number: job.First + i}, true
			for range skippedVarints {
				_, size := binary.Uvarint(rest)
				rest, isWhole = rest[max(size, 0):], isWhole && size > 0
			}
			a.offset = uint32(len(job.Series.Values) - len(rest))
			for at := 0; isWhole && at < len(names); at++ {
				_, rest, isWhole = cutValue(rest)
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

func cutValue(packed []byte) (value, rest []byte, ok bool) {
	length, size := binary.Uvarint(packed)
	if size <= 0 || length > uint64(len(packed)-size) {
		return nil, nil, false
	}
	end := size + int(length)
	return packed[size:end:end], packed[end:], true
}

func fillPattern(pattern string, number uint32) string {
	return string(appendFilled(make([]byte, 0, 48), pattern, number))
}

func appendFilled(text []byte, pattern string, number uint32) []byte {
	before, after, hasStar := strings.Cut(pattern, "*")
	if text = append(text, before...); hasStar {
		text = strconv.AppendUint(text, uint64(number), 10)
	}
	return append(text, after...)
}

// filled takes the token or the entry of what was leased, which is a pattern in a series.
func (a *attempt) filled(text string) string {
	if a.leased.Series == nil {
		return text
	}
	return fillPattern(text, a.number)
}

func (a *attempt) entry() string { return a.filled(a.leased.Entry) }

// entryAndKey makes the entry ID and the idempotency key with one allocation, since every job needs both.
func (a *attempt) entryAndKey() (entry, key string) {
	if a.leased.Series == nil {
		return a.leased.Entry, a.leased.IdempotencyKey
	}
	text := appendFilled(make([]byte, 0, 128), a.leased.Entry, a.number)
	both := string(appendFilled(text, a.leased.IdempotencyKey, a.number))
	return both[:len(text)], both[len(text):]
}

func (a *attempt) data() []byte {
	if a.leased.Series == nil {
		return a.leased.Data
	}
	return a.value("data")
}

func (a *attempt) ownID() string {
	if a.leased.Series == nil {
		return a.leased.Id
	}
	return string(a.value("id"))
}

// value returns nil if the jobs of its series have no such field.
func (a *attempt) value(name string) (value []byte) {
	rest := a.leased.Series.Values[a.offset:]
	for _, each := range a.leased.Series.Names {
		if value, rest, _ = cutValue(rest); string(each) == name {
			return value
		}
	}
	return nil
}

// fields are made on demand, since only middleware and propagators read them.
func (a *attempt) fields() []*pb.Field {
	fields, rest := a.leased.Fields, a.leased.Series.GetValues()[a.offset:]
	for _, name := range a.leased.Series.GetNames() {
		var value []byte
		if value, rest, _ = cutValue(rest); !isOwnField(string(name)) {
			fields = append(fields, &pb.Field{Name: name, Value: value})
		}
	}
	return fields
}

func isOwnField(name string) bool { return slices.Contains(ownFields, name) }

// The attempts of a worker whose outcomes no node has confirmed yet. All of it needs the worker's lock.
//
// The attempts of a series are kept together, which saves making their tokens until a single one has to be named.

package slotcast

import (
	"maps"
	"slices"

	"slotcast/internal/pb"
)

type held struct {
	byToken   map[string]*attempt
	byPattern map[string]*heldSeries
}

type heldSeries struct {
	attempts []*attempt // nil for those that have left it
	first    uint32
	left     int
}

func newHeld() held { return held{map[string]*attempt{}, map[string]*heldSeries{}} }

func (h held) isEmpty() bool { return len(h.byToken)+len(h.byPattern) == 0 }

// add takes the attempts of a series in their order.
func (h held) add(attempts []*attempt) {
	for len(attempts) > 0 {
		job, count := attempts[0].leased, 1
		if job.Series == nil {
			h.byToken[job.Token] = attempts[0]
		} else {
			count = int(job.Series.Count)
			series := &heldSeries{slices.Clone(attempts[:count]), job.First, count}
			h.byPattern[job.Token] = series
			for _, a := range series.attempts {
				a.series = series
			}
		}
		attempts = attempts[count:]
	}
}

func (h held) all() []*attempt {
	all := slices.Collect(maps.Values(h.byToken))
	for _, series := range h.byPattern {
		all = append(all, series.attempts...)
	}
	return slices.DeleteFunc(all, func(a *attempt) bool { return a == nil })
}

// tokenOf takes an attempt out of its series, as the node does with a job that is named alone.
func (h held) tokenOf(a *attempt) string {
	token := a.filled(a.leased.Token)
	if a.series != nil {
		h.leave(a)
		h.byToken[token] = a
	}
	return token
}

func (h held) leave(a *attempt) {
	series := a.series
	a.series, series.attempts[a.number-series.first] = nil, nil
	if series.left--; series.left == 0 {
		delete(h.byPattern, a.leased.Token)
	}
}

// find returns nil for an unknown token. Only nodes know the form of a token, so it may have to make them all.
func (h held) find(token string) *attempt {
	if h.byToken[token] == nil {
		for _, series := range h.byPattern {
			for _, a := range series.attempts {
				if a != nil {
					h.tokenOf(a)
				}
			}
		}
	}
	return h.byToken[token]
}

func (h held) confirm(token string) {
	if h.find(token) != nil {
		delete(h.byToken, token)
	}
}

func (h held) confirmSeries(tokens *pb.TokenSeries) {
	series := orZero(h.byPattern[tokens.Pattern])
	for i := range min(tokens.Count, concurrencyMax) {
		if at := tokens.First + i - series.first; at < uint32(len(series.attempts)) && series.attempts[at] != nil {
			h.leave(series.attempts[at])
		} else {
			delete(h.byToken, fillPattern(tokens.Pattern, tokens.First+i))
		}
	}
}

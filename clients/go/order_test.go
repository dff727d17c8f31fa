// Asynchronous calls at a real cluster are stored once, and in their order.

package slotcast

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// load has appends to a stream, and jobs of one order for a plain queue and a partitioned one, some of them with IDs.
type load struct {
	t      *testing.T
	client *Client
	name   string
	waits  [3][]func() (string, error)
}

func (l *load) start(count int) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 2*time.Minute)
	l.t.Cleanup(cancel)
	plain, spread := NewQueue[int](l.client, l.name+"-plain", nil), NewQueue(l.client, l.name+"-spread", inTwo)
	for range count {
		n, options := len(l.waits[0]), &AddOptions{Order: "a"}
		if n/20%2 == 1 {
			options.ID = strconv.Itoa(n)
		}
		l.waits[0] = append(l.waits[0], l.client.AppendAsync(ctx, l.name, "data", n).Wait)
		l.waits[1] = append(l.waits[1], plain.AddAsync(ctx, n, options).Wait)
		l.waits[2] = append(l.waits[2], spread.AddAsync(ctx, n, options).Wait)
	}
}

func (l *load) check(admin *Client) {
	for i, key := range []string{l.name, l.name + "-plain", ""} {
		var want []string
		for n, wait := range l.waits[i] {
			id, err := wait()
			check(l.t, err)
			want = append(want, fmt.Sprint(strings.TrimSuffix(id, "@1"), " ", n))
		}
		if key == "" {
			key = l.client.directory.known(l.name + "-spread").keys[1]
		}
		equal(l.t, firstValues(l.t, admin, key), want)
	}
}

// firstValues returns the ID and the first value of each entry.
func firstValues(t *testing.T, c *Client, key string) (entries []string) {
	for _, entry := range as[[]any](do(t, c, "XRANGE", key, "-", "+")) {
		entries = append(entries, fmt.Sprint(as[[]any](entry)[0], " ", as[[]any](as[[]any](entry)[1])[1]))
	}
	return entries
}

func TestOrderUnderAQuota(t *testing.T) {
	t.Parallel()
	admin, name := live(t, nil)
	do(t, admin, "ACL", "SETUSER", name, "on", ">pw", "~*", "+@all")
	do(t, admin, "ACL", "QUOTA", name, "commands", 300)
	c, _ := live(t, &Options{User: name, Password: "pw"})
	l := &load{t: t, client: c, name: name}
	l.start(400)
	l.check(admin)
}

// With SLOTCAST_TEST_OVER, the load goes on from the line "started" until that file exists. Faults come in between.
func TestOrderThroughFaults(t *testing.T) {
	c, name := live(t, nil)
	l := &load{t: t, client: c, name: name}
	l.start(100)
	l.check(c)
	fmt.Println("started")
	for over := os.Getenv("SLOTCAST_TEST_OVER"); over != ""; time.Sleep(10 * time.Millisecond) {
		if l.start(5); second(os.Stat(over)) == nil {
			break
		}
	}
	l.check(c)
}

func second[T any](_ T, err error) error { return err }

func TestConcurrentAppendsGetTheirOwnIDsAndErrors(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	var appending sync.WaitGroup
	var values sync.Map
	for caller := range 300 {
		appending.Go(func() {
			for n := range 5 {
				value := fmt.Sprint(caller, "/", n)
				if id, err := c.Append(t.Context(), name, "v", value); err == nil {
					values.Store(id+" "+value, true)
				}
				if _, err := c.AppendAsync(t.Context(), name, "v", nil).Wait(); !isPermanent(err) {
					t.Errorf("a bad entry ended with %v", err)
				}
			}
		})
	}
	appending.Wait()
	entries := firstValues(t, c, name)
	equal(t, len(entries), 1500)
	for _, entry := range entries {
		_, isTold := values.Load(entry)
		equal(t, isTold, true)
	}
}

func TestDuplicatesAndABadIDAmongBatches(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	do(t, c, "RPUSH", companion(name, "id:bad"), "x")
	jobs := make([]NewJob[int], 700)
	for i := range jobs {
		jobs[i] = NewJob[int]{i, AddOptions{ID: strconv.Itoa(i % 300)}}
	}
	added, err := q.AddMany(t.Context(), jobs)
	check(t, err)
	for i, each := range added {
		equal(t, each, Added{EntryID: added[i%300].EntryID, Duplicate: i >= 300})
	}
	var calls []*PendingAdd
	for _, id := range []string{"x", "y", "bad", "z"} {
		calls = append(calls, q.AddAsync(t.Context(), 0, &AddOptions{ID: id}))
	}
	for i, call := range calls {
		err := second(call.Wait())
		equal(t, []bool{err == nil, hasCode(err, "WRONGTYPE")}, []bool{i != 2, i == 2})
	}
	equal(t, do(t, c, "XLEN", name), any(int64(303)))
}

func TestOrderedAddsFindThePartitionsOfTheirQueue(t *testing.T) {
	admin, name := live(t, nil)
	check(t, NewQueue(admin, name, &QueueOptions[int]{Partitions: 4}).Configure(t.Context(), QueueSettings{}))
	c, _ := live(t, nil)
	q := NewQueue[int](c, name, nil)
	var calls []*PendingAdd
	for i := range 600 {
		calls = append(calls, q.AddAsync(t.Context(), i, &AddOptions{Order: strconv.Itoa(i / 3)}))
	}
	for _, call := range calls {
		check(t, second(call.Wait()))
	}
	stored := map[int]int{}
	for _, key := range c.directory.known(name).keys {
		for _, fields := range entries(t, c, key) {
			n, _ := strconv.Atoi(as[string](fields[1]))
			equal(t, n%3, stored[n/3])
			stored[n/3]++
		}
	}
	equal(t, len(stored), 200)
}

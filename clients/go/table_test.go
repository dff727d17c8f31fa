// The table of IDs, and the options that need it.

package slotcast

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func addOne(t *testing.T, q *Queue[int], data int, options AddOptions) Added {
	t.Helper()
	added, err := q.AddOne(t.Context(), data, &options)
	check(t, err)
	return added
}

func TestAddsUseTheTableOnceTheClusterHasIt(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	q := NewQueue[int](s.Client, "q", nil)
	for _, options := range []AddOptions{{ID: "a", Unique: Unfinished}, {ID: "a", Replace: true}} {
		equal(t, hasReason(second(q.AddOne(ctx, 0, &options)), "NOT_UPGRADED"), true)
	}
	first := q.AddAsync(ctx, 1, &AddOptions{ID: "a"})
	s.version.Store(16)
	s.expect("1 XADD q JOB 86400001 * data 1 id a").reply([]any{"1-0", 0})
	stored(t, first.Wait, "1-0")

	var added Added
	_, ended := begin(t, func(ctx context.Context) (err error) {
		added, err = q.AddOne(ctx, 2, &AddOptions{ID: "b", Delay: time.Second, Replace: true})
		return err
	})
	const replacing = "2 XADD q JOB 86400001 TABLE DELAY 1000 * data 2 id b id-replace 1"
	s.expect(replacing).answer(fails("ERR", "not before all nodes are upgraded")) // this node lags behind
	s.expect(replacing).reply([]any{"later:2-0", 2})
	check(t, next(t, ended))
	equal(t, added, Added{EntryID: "later:2-0", Replaced: true})
	q.AddAsync(ctx, 3, nil)
	s.expect("3 XADD q * data 3")
}

func TestTheFirstAddOfALazyClientUsesTheTable(t *testing.T) {
	s := newScripted(t, 16)
	lazy, err := ConnectLazily(s.cluster.seeds[0], nil)
	check(t, err)
	defer lazy.cluster.close(ErrClosed)
	NewQueue[int](lazy, "q", nil).AddAsync(t.Context(), 1, &AddOptions{ID: "a"})
	s.expect("1 XADD q JOB 86400001 TABLE * data 1 id a")
}

func TestAnAddIsNotInDoubtWhileItOnlyAsksForTheVersion(t *testing.T) {
	f := newFake(t, breakCall, noAnswer)
	lazy, err := ConnectLazily(addressOf(f.endpoint), nil)
	check(t, err)
	defer lazy.Close()
	ctx, cancel := context.WithCancel(t.Context())
	call := NewQueue[int](lazy, "q", nil).AddAsync(ctx, 1, &AddOptions{ID: "a"})
	eventually(t, func() bool { return len(f.marks()) == 2 })
	cancel()
	cancelled(t, &call.call, false)
	equal(t, f.marks(), []uint64{0, 0})
}

func TestUniqueAndReplaceNeedAnIDOfTheCaller(t *testing.T) {
	q, ctx := NewQueue[int](newFake(t).connect(t), "q", nil), t.Context()
	for _, o := range []AddOptions{{Unique: Unfinished}, {Replace: true}} {
		recurring := o
		recurring.Every = Schedule{Name: "a", Interval: time.Hour}
		for _, err := range []error{second(q.AddOne(ctx, 1, &o)), second(q.Add(ctx, 1, &recurring)), q.Run(ctx, 1, nil, &o)} {
			equal(t, errors.Is(err, ErrInvalid) && strings.HasSuffix(err.Error(), "needs an ID"), true)
		}
	}
}

// notingTx keeps the values of the last statement.
type notingTx struct{ args []any }

func (*notingTx) Commit() error { return nil }

func (tx *notingTx) ExecContext(_ context.Context, _ string, args ...any) (sql.Result, error) {
	tx.args = args
	return nil, nil
}

func TestARowOfTheOutboxHasUniqueAndReplace(t *testing.T) {
	q, tx := NewQueue[int](newFake(t).connect(t), "q", nil), &notingTx{}
	check(t, second(q.AddInTransaction(t.Context(), tx, 1, &AddOptions{ID: "a", Unique: Unfinished, Replace: true})))
	equal(t, tx.args, []any{"q", "1", "a", nil, nil, `{"replace":true,"unique":"unfinished"}`})
}

func TestAUniqueJobKeepsItsIDOnlyUntilItIsDone(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q, unique := NewQueue[int](c, name, nil), AddOptions{ID: "a", Unique: Unfinished}
	first := addOne(t, q, 1, unique)
	equal(t, []Added{first, addOne(t, q, 2, unique)}, []Added{{EntryID: first.EntryID}, {EntryID: first.EntryID, Duplicate: true}})
	jobs := collect(t, q, nil)
	check(t, q.Wait(t.Context(), "a", nil))
	equal(t, addOne(t, q, 3, unique).Duplicate, false)
	equal(t, []int{next(t, jobs).Data, next(t, jobs).Data}, []int{1, 3})
	_, err := q.AddOne(t.Context(), 4, &AddOptions{ID: "b", Unique: "always"})
	equal(t, hasCode(err, "ERR"), true)
}

func TestTheLastDataOfAReplacedJobRuns(t *testing.T) {
	t.Parallel()
	var told []bool
	c, name := live(t, &Options{Middleware: &Middleware{Add: func(ctx context.Context, job *Adding, next func(context.Context) error) error {
		defer func() { told = append(told, job.Replaced) }()
		return next(ctx)
	}}})
	q, later := NewQueue(c, name, inTwo), AddOptions{ID: "a", Delay: time.Hour, Replace: true}
	equal(t, []bool{addOne(t, q, 1, later).Replaced, addOne(t, q, 2, later).Replaced}, []bool{false, true})
	equal(t, told, []bool{false, true})
	plain, _ := live(t, nil)
	soon := AddOptions{ID: "a", Delay: time.Millisecond, Replace: true}
	added, err := NewQueue[int](plain, name, nil).AddMany(t.Context(), []NewJob[int]{{3, later}, {4, later}, {5, soon}})
	check(t, err)
	for _, each := range added {
		equal(t, each, Added{EntryID: each.EntryID, Replaced: true})
	}
	equal(t, next(t, collect(t, q, nil)).Data, 5)
}

func describedIDs(t *testing.T, q *Queue[int]) *JobIDs {
	t.Helper()
	info, err := q.Describe(t.Context())
	check(t, err)
	return info.IDs
}

func TestDescribeCountsTheIDsOfTheTable(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	addOne(t, q, 1, AddOptions{ID: "a"})
	addOne(t, q, 2, AddOptions{ID: "b"})
	ids := describedIDs(t, q)
	equal(t, []any{ids.Count, ids.Strings, ids.MemoryBytes > 0}, []any{int64(2), int64(0), true})
}

// The cluster is of release 0.5 at first. It is upgraded once this test has printed a line.
func TestAClientOutlastsAnUpgrade(t *testing.T) {
	if os.Getenv("SLOTCAST_TEST_UPGRADE") == "" {
		t.Skip("nobody upgrades the cluster")
	}
	c, name := live(t, nil)
	q, unique := NewQueue[int](c, name, nil), &AddOptions{ID: "unique", Unique: Unfinished}
	jobs := collect(t, q, nil)
	addOne(t, q, 1, AddOptions{ID: "old"})
	equal(t, hasReason(second(q.Add(t.Context(), 0, unique)), "NOT_UPGRADED"), true)
	equal(t, describedIDs(t, q), nil)
	check(t, q.Wait(t.Context(), "old", nil))
	equal(t, next(t, jobs).ID, "old")
	fmt.Println("ready for the upgrade")

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for !c.cluster.version.isAtLeast(tableVersion) {
		added, err := q.AddOne(ctx, 2, &AddOptions{ID: "old"})
		check(t, err)
		equal(t, added.Duplicate, true)
		time.Sleep(20 * time.Millisecond)
	}
	equal(t, addOne(t, q, 3, AddOptions{ID: "old"}).Duplicate, true)
	addOne(t, q, 4, AddOptions{ID: "new"})
	add(t, q, 5, unique)
	equal(t, []int{next(t, jobs).Data, next(t, jobs).Data}, []int{4, 5})
	equal(t, do(t, c, "EXISTS", companion(name, "@jobs")), any(int64(1)))
}

// Sends the appends to one stream in batches, which are stored once and in the order of the calls.
//
// Each batch names the unanswered one before it, and the shard refuses it until that one is applied. After a failure
// the lane recovers: it waits for all answers, repeats only its oldest batch until that is stored, and then the rest.
// So later batches never use up the quota or the memory that the oldest one needs.

package io.slotcast.internal;

import io.slotcast.ClosedException;
import io.slotcast.InDoubtException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import slotcast.v1.ReplyOuterClass.Reply;

final class Lane implements Operation {
  private static final int BATCH_ENTRIES = 512;
  private static final int BATCH_BYTES = 256 << 10;
  private static final int WINDOW_ENTRIES = 4096;
  /** A larger entry goes alone as XADD, so the further words of XADDMANY never take it over a node's limits. */
  private static final int WINDOW_BYTES = 4 << 20;
  /** With this many batches unanswered, the next one goes only when it is full. */
  private static final int EAGER_BATCHES = 8;
  /** Appends whose deadlines are this close expire together. */
  private static final long EXPIRY_STEP_MS = 10;
  private static final Runnable NOTHING = () -> {};

  /** Another write to the stream, which starts once {@code after} appends have left the queue. */
  private record Follower(long after, Runnable start) {}

  private final Appends appends;
  private final Cluster cluster;
  private final String stream;
  private final int slot;
  private final Route route;
  private final long deadlineMs;

  private final Deque<Append> waiting = new ArrayDeque<>();
  private final Deque<Follower> followers = new ArrayDeque<>();
  private long waitingBytes;
  private long latestSince = Long.MIN_VALUE;
  /** How many appends have left {@code waiting}. */
  private long taken;
  /** The batches that were sent and have no result yet, oldest first. They share a producer. */
  private final Deque<AppendBatch> sent = new ArrayDeque<>();
  private int sentEntries;
  private int sentBytes;
  private int inFlight;
  private @Nullable Marks marks;
  /** The next batch, which is empty until it has a mark. */
  private @Nullable AppendBatch next;

  private boolean isRecovering;
  private boolean isPausing;
  /** The oldest batch, which a recovery has sent alone. */
  private @Nullable AppendBatch probe;
  private boolean hasProbePassed;
  /** Why the oldest batch has failed. */
  private @Nullable RuntimeException last;

  /** Answers that came while this thread was changing the lane. */
  private final Deque<Runnable> deferred = new ArrayDeque<>(1);
  private List<Append> settled = new ArrayList<>();
  private @Nullable Future<?> timer;
  private boolean isFlushing;
  private boolean hasEnded;

  Lane(Appends appends, String stream) {
    this.appends = appends;
    this.stream = stream;
    cluster = appends.cluster;
    slot = Slots.of(stream);
    route = new Route(cluster, slot);
    deadlineMs = cluster.deadline().toMillis();
  }

  /** False: the lane has ended, and the stream needs a new one. */
  boolean add(Append append) {
    synchronized (this) {
      if (hasEnded) return false;
      latestSince = Math.max(latestSince, append.since);
      append.countsFrom = latestSince;
      if (latestSince - append.since > EXPIRY_STEP_MS) atDeadline(append, () -> expire(append));
      waiting.add(append);
      waitingBytes += append.bytes;
      if (timer == null) {
        timer = atDeadline(append, this::expire);
        cluster.operations.add(this);
      } else if (!hasFullBatch()) {
        if (!isFlushing && sent.size() < EAGER_BATCHES) {
          // By then other appends may have joined the batch.
          isFlushing = true;
          cluster.after(0, () -> change(() -> isFlushing = false));
        }
        return true;
      }
    }
    change(NOTHING);
    return true;
  }

  private Future<?> atDeadline(Append append, Runnable action) {
    return cluster.after(append.since + deadlineMs + 1 - Cluster.now(), () -> change(action));
  }

  /** Starts a write after the appends so far, and before later ones. */
  void follow(Runnable start) {
    change(() -> {
      if (hasEnded || timer == null) start.run();
      else followers.add(new Follower(taken + waiting.size(), start));
    });
  }

  @Override
  public boolean isFlushed() {
    return true;
  }

  @Override
  public void giveUp(RuntimeException error) {
    change(() -> failAll(error));
  }

  /** Runs an action under the lock, sends what can go, and then completes futures without the lock. */
  private void change(Runnable action) {
    if (Thread.holdsLock(this)) {
      deferred.add(action);
      return;
    }
    List<Append> outcomes;
    synchronized (this) {
      for (Runnable each = action; each != null; each = deferred.poll()) {
        each.run();
        if (timer != null && !hasEnded) advance();
      }
      if (settled.isEmpty()) return;
      outcomes = settled;
      settled = new ArrayList<>();
    }
    outcomes.removeIf(append -> {
      if (!append.isAsync) append.deliver(0);
      return !append.isAsync;
    });
    if (!outcomes.isEmpty()) cluster.callbacks.deliver(outcomes);
  }

  private void advance() {
    try {
      if (cluster.isClosed()) throw new ClosedException();
      if (isRecovering && inFlight == 0 && !isPausing) recover();
      while (!isRecovering && sendNext()) continue;
    } catch (RuntimeException error) {
      failAll(error);
    }
    boolean isIdle = sent.isEmpty() && waiting.isEmpty();
    // A trim must not wait for appends that need the memory which it frees.
    if (isIdle || last != null && Errors.hasCode(last, "OOM")) startFollowers(Long.MAX_VALUE);
    if (!isIdle) return;
    hasEnded = true;
    appends.lanes.remove(stream);
    cluster.operations.remove(this);
    timer.cancel(false);
    if (next != null) next.end.complete(null);
  }

  private void startFollowers(long position) {
    while (!followers.isEmpty() && followers.peek().after <= position) followers.remove().start.run();
  }

  private boolean hasFullBatch() {
    return waiting.size() >= BATCH_ENTRIES || waitingBytes >= BATCH_BYTES || !followers.isEmpty();
  }

  /** Makes a batch of the oldest appends that wait. False: none can go now. */
  private boolean sendNext() {
    startFollowers(taken);
    if (waiting.isEmpty()) return false;
    boolean hasBatches = cluster.hasBatches();
    AppendBatch previous = sent.peekLast();
    if (previous != null && !mayFollow(previous, hasBatches) || !takeMark()) return false;
    AppendBatch batch = next;
    long end = followers.isEmpty() ? Long.MAX_VALUE : followers.peek().after;
    while (!waiting.isEmpty() && taken < end && batch.count < (hasBatches ? BATCH_ENTRIES : 1)) {
      if (batch.count > 0 && batch.bytes + waiting.peek().bytes > BATCH_BYTES) break;
      if (waiting.peek().isWanted()) batch.add(take());
      else dismiss(null);
    }
    if (batch.count == 0) return true;
    next = null;
    batch.isLoose = !hasBatches;
    batch.isPlain = batch.isLoose || batch.count == 1 && previous == null;
    sent.add(batch);
    sentEntries += batch.count;
    sentBytes += batch.bytes;
    send(batch, previous);
    return true;
  }

  private boolean mayFollow(AppendBatch previous, boolean hasBatches) {
    if (sentBytes + Math.max(BATCH_BYTES, waiting.peek().bytes) > WINDOW_BYTES) return false;
    // The first answer tells the version of the cluster.
    if (!hasBatches) return cluster.knowsVersion();
    return !previous.isLoose && sentEntries + BATCH_ENTRIES <= WINDOW_ENTRIES
        && (sent.size() < EAGER_BATCHES || hasFullBatch());
  }

  private boolean takeMark() {
    if (next != null) return next.mark != null;
    var batch = new AppendBatch();
    next = batch;
    if (sent.isEmpty()) marks = appends.commands.marksOf(slot, true);
    marks.admit(batch.end, mark -> {
      batch.mark = mark;
      // A mark that comes later may come from a thread which holds the lock of another lane.
      if (!Thread.holdsLock(this)) cluster.after(0, () -> change(NOTHING));
    });
    return batch.mark != null;
  }

  private Append take() {
    Append append = waiting.remove();
    waitingBytes -= append.bytes;
    taken++;
    return append;
  }

  /** Removes the oldest append that waits. Without an error, its caller has cancelled it. */
  private void dismiss(@Nullable RuntimeException error) {
    Append append = take();
    settle(append, null, error);
    append.argv = List.of();
    appends.room.release(append.room);
  }

  private void send(AppendBatch batch, @Nullable AppendBatch previous) {
    Node node = route.node();
    SendTime sentAt = SendTime.now();
    CompletableFuture<Reply> attempt = node.sharedSession().run(batch.call(previous));
    batch.attempt = attempt;
    inFlight++;
    attempt.whenComplete((reply, error) -> change(() -> {
      if (batch.attempt != attempt) return;
      batch.attempt = null;
      inFlight--;
      if (error == null) stored(batch, reply);
      else failed(batch, node, sentAt, batch.isPlain ? Errors.of(error) : Errors.ofBatch(error));
    }));
  }

  private void stored(AppendBatch batch, Reply reply) {
    batch.read(reply, this::settle);
    remove(batch);
    hasProbePassed |= batch == probe;
    route.reset();
    last = null;
  }

  private void failed(AppendBatch batch, Node node, SendTime sentAt, RuntimeException error) {
    if (Errors.isOutcome(error)) {
      batch.doubtSince = null;
      fail(batch, error);
      return;
    }
    if (batch.doubtSince == null && Errors.leavesDoubt(error)) batch.doubtSince = sentAt;
    isRecovering = true;
    hasProbePassed = false;
    // A later batch has mostly failed because the oldest one has, and meets its own fault again when it is the oldest.
    if (batch != sent.peek() || Errors.hasReason(error, "OUT_OF_ORDER")) return;
    // A redirect must not hide why the leader that it names has failed.
    if (last == null || !(error instanceof Errors.Moved)) last = error;
    long wait = route.learn(node, error);
    if (wait == Route.GIVE_UP) {
      fail(batch, error);
    } else if (wait > 0) {
      isPausing = true;
      cluster.after(wait, () -> change(() -> isPausing = false));
    }
  }

  private void recover() {
    AppendBatch previous = null;
    for (AppendBatch batch : List.copyOf(sent)) {
      if (!batch.isWanted()) {
        remove(batch);
      } else if (batch.doubtSince != null && batch.doubtSince.mayBeForgotten()) {
        fail(batch, SendTime.forgotten(last));
      } else {
        // A caller that was told "not stored" must never be. No attempt has stored the batch, so it may change.
        if (!batch.isInDoubt() && batch.dropUnwanted(this::settle)) batch.mark = marks.another();
        send(batch, previous);
        previous = batch;
        probe = batch;
        if (!hasProbePassed) return;
      }
    }
    isRecovering = false;
  }

  /** One timer serves all appends, since they reach their deadlines in the order of the lane. */
  private void expire() {
    if (hasEnded) return;
    long now = Cluster.now();
    long due = now - deadlineMs;
    long oldest = now;
    RuntimeException late = Errors.expired(deadlineMs, last);
    var doubt = new InDoubtException(late);
    for (AppendBatch batch : List.copyOf(sent)) {
      for (Append append : batch.entries) {
        if (append.countsFrom < due) settle(append, null, batch.isInDoubt() ? doubt : late);
        else oldest = Math.min(oldest, append.countsFrom);
      }
      if (!batch.isWanted()) remove(batch);
    }
    while (!waiting.isEmpty() && waiting.peek().countsFrom < due) dismiss(late);
    if (!waiting.isEmpty()) oldest = Math.min(oldest, waiting.peek().countsFrom);
    timer = cluster.after(Math.max(oldest - due + 1, EXPIRY_STEP_MS), () -> change(this::expire));
  }

  /** An append that has waited for room reaches its deadline before its neighbours. */
  private void expire(Append append) {
    if (append.isSettled()) return;
    RuntimeException late = Errors.expired(deadlineMs, last);
    boolean isInDoubt = sent.stream().anyMatch(batch -> batch.isInDoubt() && batch.entries.contains(append));
    settle(append, null, isInDoubt ? new InDoubtException(late) : late);
  }

  private void failAll(RuntimeException error) {
    while (!sent.isEmpty()) fail(sent.peek(), error);
    while (!waiting.isEmpty()) dismiss(error);
  }

  private void fail(AppendBatch batch, RuntimeException cause) {
    RuntimeException error = batch.isInDoubt() ? new InDoubtException(cause) : cause;
    for (Append append : batch.entries) settle(append, null, error);
    remove(batch);
  }

  private void settle(Append append, @Nullable String id, @Nullable RuntimeException error) {
    if (append.isSettled()) return;
    append.settle(id, error);
    append.period.settle(1);
    settled.add(append);
  }

  private void remove(AppendBatch batch) {
    sent.remove(batch);
    sentEntries -= batch.count;
    sentBytes -= batch.bytes;
    CompletableFuture<Reply> attempt = batch.attempt;
    if (attempt != null) {
      batch.attempt = null;
      inFlight--;
      attempt.cancel(false);
    }
    for (Append append : batch.entries) {
      // Only those that their callers have cancelled are still unsettled.
      settle(append, null, null);
      append.argv = List.of();
    }
    appends.room.release(batch.room);
    batch.end.complete(null);
  }
}

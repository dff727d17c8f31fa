// How the end of a handler becomes an outcome.

package io.slotcast.jobs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import com.google.protobuf.ByteString;
import io.slotcast.internal.Mappers;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.LeasedJob;

class AttemptTest {
  private static final Json JSON = new Json(new Mappers(null, null, false));

  private static JobOutcome run(String data, JobFunction<Integer> handler) {
    var job = LeasedJob.newBuilder().setData(ByteString.copyFromUtf8(data)).setKeepResult(true).build();
    var task = new Attempt.Task<>(JSON, JSON.typeOf(Integer.class), "workers", List.of(), handler, (error, of) -> {});
    // Only progress, time limits and the actions of onCancel need a host.
    return new Attempt<>(job, task, null).run();
  }

  private static JobOutcome failWith(Throwable error) {
    return run("1", job -> CompletableFuture.failedFuture(error));
  }

  @Test
  void theValueOfAFutureIsTheResult() {
    assertEquals("49", run("7", job -> CompletableFuture.completedFuture(job.data() * 7)).getDone().toStringUtf8());
  }

  @Test
  void aResultThatJsonCannotHoldDoesNotFailTheJob() {
    assertTrue(run("7", job -> Double.NaN).getDoneWithoutResult().contains("JSON cannot hold"));
  }

  @Test
  void dataThatDoesNotFitNeverReachesTheHandler() {
    assertTrue(run("1.5", job -> fail("it was called")).getRejected().contains("does not fit Integer"));
  }

  @Test
  void theKindOfAnErrorDecidesTheOutcome() {
    assertEquals("the disk is full", failWith(new IOException("the disk is full")).getFailed());
    assertEquals("java.io.IOException: a.txt", failWith(new IOException("a.txt")).getFailed());
    assertEquals("never", failWith(new UnrecoverableException("never")).getRejected());
    assertEquals(5, failWith(new RetryLaterException(Duration.ofSeconds(5))).getReleased().getSeconds());
  }

  @Test
  void aCancelledJobGoesBackAndLeavesNoInterrupt() {
    JobOutcome outcome = run("1", job -> {
      ((Attempt<?>) job).cancel("timeout");
      assertTrue(Thread.currentThread().isInterrupted());
      return "half done";
    });
    assertTrue(outcome.hasReleased());
    assertFalse(Thread.interrupted());
  }

  @Test
  void aFailureHasItsCausesOnceEvenIfTheyFormACircle() {
    var inner = new IllegalStateException("inner");
    var outer = new IOException("outer", inner);
    inner.initCause(outer);
    var failure = JobFailure.of(failWith(outer).getFailure());
    assertEquals("java.io.IOException", failure.type());
    assertTrue(failure.stack().contains("aFailureHasItsCausesOnce"));
    assertEquals(List.of("inner"), failure.causes().stream().map(JobFailure.Cause::message).toList());
    assertFalse(failure.truncated());
  }

  @Test
  void aHugeFailureIsCutBetweenCharacters() {
    Throwable error = new IOException("root");
    for (int i = 0; i < 20; i++) error = new IOException("a " + "🎉".repeat(10_000), error);
    JobOutcome outcome = failWith(error);
    assertEquals(256, outcome.getFailed().codePoints().count());
    assertEquals(8, outcome.getFailure().getCausesCount());
    assertTrue(outcome.getFailure().getTruncated());
    assertTrue(outcome.getFailure().getMessage().length() <= 8000);
    assertFalse(outcome.getFailure().getMessage().contains("?"));
  }
}

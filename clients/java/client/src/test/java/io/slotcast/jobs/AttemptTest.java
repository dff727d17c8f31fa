// How the end of a handler becomes an outcome.

package io.slotcast.jobs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import com.google.protobuf.ByteString;
import io.slotcast.internal.Mappers;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.LeasedJob;

class AttemptTest {
  private static final Json JSON = new Json(new Mappers(null, null, false));

  private static JobOutcome run(String data, JobFunction<Integer> handler) {
    var job = LeasedJob.newBuilder().setData(ByteString.copyFromUtf8(data)).setKeepResult(true).build();
    var task =
        new Attempt.Task<>(JSON, JSON.typeOf(Integer.class), "workers", null, List.of(), handler, (error, of) -> {});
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

  private static RetryLaterException later(int seconds) {
    return new RetryLaterException(Duration.ofSeconds(seconds));
  }

  private static Throwable group(Throwable first, Throwable... others) {
    var group = new ExecutionException(first);
    for (Throwable other : others) group.addSuppressed(other);
    return group;
  }

  @Test
  void wrappersAndGroupsMeanWhatTheirMembersMean() {
    var never = new UnrecoverableException("never");
    assertEquals(5, failWith(new RuntimeException(group(later(5)))).getReleased().getSeconds());
    assertEquals(5, failWith(new InvocationTargetException(later(5))).getReleased().getSeconds());
    assertEquals(9, failWith(group(later(5), later(9), later(7))).getReleased().getSeconds());
    assertTrue(failWith(group(later(5), never)).hasRejected());
    assertTrue(failWith(group(never, new IOException("other"))).hasFailed());
    assertTrue(failWith(new IllegalStateException("another error", later(5))).hasFailed());
  }

  @Test
  void theErrorsOfASecondCopyOfTheLibraryKeepTheirMeaning() throws Exception {
    URL[] classes = {Job.class.getProtectionDomain().getCodeSource().getLocation()};
    try (var copy = new URLClassLoader(classes, ClassLoader.getPlatformClassLoader())) {
      Object later = copy.loadClass(RetryLaterException.class.getName())
          .getConstructor(Duration.class).newInstance(Duration.ofSeconds(5));
      Object never = copy.loadClass(UnrecoverableException.class.getName())
          .getConstructor(String.class).newInstance("no card");
      assertEquals(5, failWith((Throwable) later).getReleased().getSeconds());
      assertEquals("no card", failWith((Throwable) never).getRejected());
    }
  }

  private static List<String> causesOf(Throwable error) {
    return JobFailure.of(failWith(error).getFailure()).causes().stream().map(JobFailure.Cause::message).toList();
  }

  @Test
  void aFailureListsSuppressedErrors() {
    var error = new IOException("card declined", new IOException("root"));
    error.addSuppressed(new IOException("cannot close"));
    assertEquals(List.of("cannot close", "root"), causesOf(error));
  }

  @Test
  void aLongChainIsCutInTheMiddleAndKeepsItsRoot() {
    var root = new IOException("10");
    Throwable error = root;
    for (int i = 9; i >= 0; i--) error = new IOException(String.valueOf(i), error);
    assertEquals(List.of("1", "2", "3", "4", "7", "8", "9", "10"), causesOf(error));
    for (String each : "a b c d e".split(" ")) root.addSuppressed(new IOException(each));
    assertEquals(List.of("1", "2", "3", "4", "10", "c", "d", "e"), causesOf(error));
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

// A recorded exception takes the branches that the first one took.

package io.slotcast.jobs;

import static io.slotcast.Expect.fails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.grpc.Status;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.ObjectStreamClass;
import java.io.Serializable;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.sql.SQLIntegrityConstraintViolationException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RecordedErrorTest {
  record Card(String holder, BigDecimal limit, List<String> tags, Optional<Duration> locked, String password) {}

  static final class Declined extends Exception {
    final int code;
    final Object detail;

    private Declined(int code, Object detail) {
      super("declined with " + code);
      this.code = code;
      this.detail = detail;
    }
  }

  static final class Trap implements Serializable {
    static boolean hasRun;

    private void readObject(ObjectInputStream input) {
      hasRun = true;
    }
  }

  private static final ClassLoader LOADER = RecordedErrorTest.class.getClassLoader();

  @SuppressWarnings("unchecked")
  private static <T extends Throwable> T again(T error) {
    ByteString record = new RecordedError(error, List.of(), false).write(LOADER);
    assertTrue(record.size() <= 24 << 10);
    return (T) RecordedError.read("a", record, LOADER).error();
  }

  private static ByteString recordOf(byte[] stream) {
    return ByteString.copyFromUtf8("{\"java\":\"" + Base64.getEncoder().encodeToString(stream) + "\"}");
  }

  @Test
  void itHasTheClassesMessagesAndVerdictsOfTheFirst() {
    var group = new RuntimeException(new RetryLaterException(Duration.ofHours(1)));
    group.addSuppressed(new UnrecoverableException("no"));
    for (Throwable first : List.of(new Declined(51, null), new NoSuchFileException("a", "b", "c"), group,
        new CompletionException(new IOException("io")), new ExecutionException(new RetryLaterException(Duration.ofDays(1))),
        new UncheckedIOException(new IOException("io")), new AssertionError("no"), new IllegalStateException() {},
        assertThrows(IOException.class, () -> new ObjectMapper().readValue("{\"limit\":[]}", Card.class)))) {
      Throwable made = again(first);
      assertEquals(List.of(first.toString(), String.valueOf(first.getCause()), Verdict.of(first)),
          List.of(made.toString(), String.valueOf(made.getCause()), Verdict.of(made)));
    }
  }

  @Test
  void itHasItsFieldsButNoSecrets() {
    SQLException sql = again(new SQLIntegrityConstraintViolationException("twice", "23505", 7));
    assertEquals(List.of("23505", 7), List.of(sql.getSQLState(), sql.getErrorCode()));
    assertEquals(Status.Code.NOT_FOUND, again(Status.NOT_FOUND.asRuntimeException()).getStatus().getCode());
    var card = new Card("ann", new BigDecimal("1.50"), List.of("gold"), Optional.of(Duration.ZERO), "hunter2");
    assertEquals(Map.of("card", new Card("ann", card.limit, card.tags, card.locked, null)),
        again(new Declined(51, Map.of("card", card))).detail);
    var outcomes = List.of(new ChildOutcome(ChildOutcome.State.DONE, new ObjectMapper().valueToTree(List.of(1)), "", "c"));
    assertEquals(outcomes, again(new ChildrenFailedException("one", outcomes)).outcomes());
  }

  @Test
  void itLosesWhatIsLargeOrNoData() {
    for (Object detail : List.of(new byte[1 << 20], Thread.currentThread(), (Runnable) () -> {})) {
      Declined made = again(new Declined(51, detail));
      assertEquals(51, made.code);
      assertNull(made.detail);
    }
    assertEquals(1024, again(new IOException("x".repeat(1 << 20))).getMessage().length());
  }

  @Test
  void aCollectionThatCannotBeStoredCostsOnlyItsField() {
    List<String> ids = IntStream.range(0, 500).mapToObj(i -> "x".repeat(40) + i).toList();
    for (Object detail : List.of(ids, new ArrayList<>(ids), List.of(Path.of("a")), Map.of("file", Path.of("a")))) {
      var first = new Declined(51, detail);
      first.addSuppressed(new Declined(7, List.of("small")));
      Declined made = again(first);
      assertEquals(51, made.code);
      assertNull(made.detail);
      assertEquals(List.of("small"), ((Declined) made.getSuppressed()[0]).detail);
    }
  }

  private static Object headersAgain(Comparator<String> order) {
    var headers = new TreeMap<String, String>(order);
    headers.putAll(Map.of("Retry-After", "5", "age", "1", "Vary", "*"));
    return again(new Declined(429, headers)).detail;
  }

  @Test
  void aSortedMapKeepsItsOrderOrIsLeftOut() {
    assertEquals("5", ((Map<?, ?>) headersAgain(String.CASE_INSENSITIVE_ORDER)).get("retry-after"));
    assertEquals("1", ((Map<?, ?>) headersAgain(Comparator.reverseOrder())).get("age"));
    assertNull(headersAgain(Comparator.comparing(String::length)));
  }

  @Test
  void aNewVersionOfItsClassWithTheSameFieldsReadsIt() {
    byte[] stream = ErrorStream.write(new Declined(51, null), LOADER, 1 << 14);
    int at = new String(stream, StandardCharsets.ISO_8859_1).indexOf("$Declined") + "$Declined".length();
    assertEquals(ObjectStreamClass.lookup(Declined.class).getSerialVersionUID(), ByteBuffer.wrap(stream).getLong(at));
    stream[at]++;
    assertEquals(51, ((Declined) RecordedError.read("a", recordOf(stream), LOADER).error()).code);
  }

  @Test
  void aRecordWithAnUnknownOrAForbiddenClassIsRefused() throws IOException {
    var bytes = new ByteArrayOutputStream();
    try (var output = new ObjectOutputStream(bytes)) {
      output.writeObject(new Declined(1, new Trap()));
    }
    fails(UnrecoverableException.class, "REJECTED", () -> RecordedError.read("a", recordOf(bytes.toByteArray()), LOADER));
    assertFalse(Trap.hasRun);
    byte[] renamed = bytes.toString(StandardCharsets.ISO_8859_1).replace("Declined", "Vanished")
        .getBytes(StandardCharsets.ISO_8859_1);
    fails(UnrecoverableException.class, "Vanished", () -> RecordedError.read("a", recordOf(renamed), LOADER));
  }
}

// Jobs that a node has sent in one piece.

package io.slotcast.jobs;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import io.slotcast.SlotcastException;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import slotcast.v1.Stream.PackedFields;
import slotcast.v1.Work.LeasedJob;

/** Reads {@code LeasedJob.series}. What only some handlers need of a job is made on demand. */
final class LeasedSeries {
  private static final Set<String> HIDDEN_FIELDS =
      Set.of("data", "id", "timeout-ms", "id-unique", "id-replace", "id-request");
  private static final int SKIPPED_VARINTS = 3;

  /** Its token and its entry are patterns. */
  final LeasedJob common;
  final int count;
  private final List<String> names;
  private final int dataField;
  private final int idField;
  /** Where each value begins and ends, job by job. */
  private final int[] bounds;

  LeasedSeries(LeasedJob common) {
    this.common = common;
    PackedFields packed = common.getSeries();
    count = packed.getCount();
    names = packed.getNamesList().stream().map(ByteString::toStringUtf8).toList();
    dataField = names.indexOf("data");
    idField = names.indexOf("id");
    try {
      if (dataField < 0) throw new IOException("it has no field data");
      bounds = boundsOf(packed);
    } catch (IOException error) {
      throw new SlotcastException("a node has sent a malformed series of jobs: " + error.getMessage(), error);
    }
  }

  private static int[] boundsOf(PackedFields packed) throws IOException {
    int width = packed.getNamesCount();
    long values = Integer.toUnsignedLong(packed.getCount()) * width;
    if (values == 0 || values > packed.getValues().size()) throw new IOException("its count does not fit its values");
    int[] bounds = new int[2 * (int) values];
    CodedInputStream input = packed.getValues().newCodedInput();
    for (int at = 0; at < bounds.length; ) {
      for (int i = 0; i < SKIPPED_VARINTS; i++) input.readRawVarint64();
      for (int i = 0; i < width; i++) {
        int length = input.readRawVarint32();
        bounds[at++] = input.getTotalBytesRead();
        input.skipRawBytes(length);
        bounds[at++] = input.getTotalBytesRead();
      }
    }
    return bounds;
  }

  /** Makes the token, the entry or the idempotency key of one job. */
  static String fill(String pattern, int number) {
    int star = pattern.indexOf('*');
    return pattern.substring(0, star) + number + pattern.substring(star + 1);
  }

  ByteString data(int index) {
    return value(index, dataField);
  }

  String id(int index) {
    return idField < 0 ? "" : value(index, idField).toStringUtf8();
  }

  /** Returns the first value of each name. */
  Map<String, String> fields(int index) {
    var fields = new LinkedHashMap<String, String>();
    for (int i = 0; i < names.size(); i++) {
      if (!HIDDEN_FIELDS.contains(names.get(i))) fields.putIfAbsent(names.get(i), value(index, i).toStringUtf8());
    }
    return fields;
  }

  private ByteString value(int index, int field) {
    int at = 2 * (index * names.size() + field);
    return common.getSeries().getValues().substring(bounds[at], bounds[at + 1]);
  }
}

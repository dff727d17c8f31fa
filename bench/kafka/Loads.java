// The loads on Kafka.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * {@code Loads ADDRESS NODES VALUE_BYTES} answers the lines {@code produce SECONDS}, {@code share SECONDS} and
 * {@code state} with a line of JSON. Unlike Kafka's own tools it lives through all rounds, so its code stays compiled.
 */
public final class Loads {
  private static final String TOPIC = "bench";
  private static final String GROUP = "bench";
  private static final TopicPartition PARTITION = new TopicPartition(TOPIC, 0);
  private static final long PATIENCE_NANOS = Duration.ofMinutes(2).toNanos();

  private final Admin admin;
  private final KafkaProducer<byte[], byte[]> producer;
  private final KafkaShareConsumer<byte[], byte[]> consumer;
  private final byte[] value;
  private final BitSet delivered = new BitSet();
  private long produced;
  private long consumed;

  private Loads(String address, int nodes, int valueBytes) throws Exception {
    admin = Admin.create(Map.of("bootstrap.servers", address));
    long since = System.nanoTime();
    while (admin.describeCluster().nodes().get().size() < nodes) {
      check(System.nanoTime() - since < PATIENCE_NANOS, "a broker has not joined");
      Thread.sleep(100);
    }
    var topic = new NewTopic(TOPIC, 1, (short) nodes).configs(Map.of("flush.messages", "1", "min.insync.replicas", "2"));
    admin.createTopics(List.of(topic)).all().get();
    var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, GROUP), List.of(earliest)))
        .all().get();
    producer = new KafkaProducer<>(Map.of("bootstrap.servers", address, "acks", "all", "batch.size", 131072),
        new ByteArraySerializer(), new ByteArraySerializer());
    // The consumer rests while the rows of producers run.
    consumer = new KafkaShareConsumer<>(
        Map.of("bootstrap.servers", address, "group.id", GROUP, "max.poll.interval.ms", Integer.MAX_VALUE),
        new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.subscribe(List.of(TOPIC));
    value = new byte[valueBytes];
    Arrays.fill(value, (byte) 'x');
  }

  public static void main(String[] args) throws Exception {
    var loads = new Loads(args[0], Integer.parseInt(args[1]), Integer.parseInt(args[2]));
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        String[] words = line.split(" ");
        long nanos = words.length > 1 ? (long) (Double.parseDouble(words[1]) * 1e9) : 0;
        System.out.println(switch (words[0]) {
          case "produce" -> loads.produce(nanos);
          case "share" -> loads.share(nanos);
          default -> loads.state();
        });
      }
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  /** The time includes the last acknowledgement. */
  private String produce(long nanos) throws Exception {
    var failure = new AtomicReference<Exception>();
    Callback done = (metadata, error) -> {
      if (error != null) failure.set(error);
    };
    long since = System.nanoTime();
    long count = 0;
    for (; System.nanoTime() - since < nanos; count++) producer.send(new ProducerRecord<>(TOPIC, value), done);
    producer.flush();
    if (failure.get() != null) throw failure.get();
    produced += count;
    return driven(count, since);
  }

  /** Each poll acknowledges the records of the one before. The time begins with the first records. */
  private String share(long nanos) {
    long before = consumed;
    long since = System.nanoTime();
    while (consumed < produced && (consumed == before || System.nanoTime() - since < nanos)) {
      long polledAt = System.nanoTime();
      var records = consumer.poll(Duration.ofMillis(100));
      if (consumed == before && !records.isEmpty()) since = polledAt;
      check(System.nanoTime() - since < nanos + PATIENCE_NANOS, "the share group gets no records");
      for (var record : records) {
        int offset = Math.toIntExact(record.offset());
        if (!delivered.get(offset)) consumed++;
        delivered.set(offset);
      }
    }
    consumer.commitSync().values().forEach(error -> check(error.isEmpty(), "an acknowledgement has failed: " + error));
    return driven(consumed - before, since);
  }

  /** Checks that all replicas are in sync, and that the partition has each record that was produced. */
  private String state() throws Exception {
    long stored = admin.listOffsets(Map.of(PARTITION, OffsetSpec.latest())).partitionResult(PARTITION).get().offset();
    check(stored == produced, "Kafka has stored " + stored + " of " + produced + " records");
    var partition = admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions().get(0);
    check(partition.isr().size() == partition.replicas().size(), "a replica is not in sync");
    return "{\"leader\":" + partition.leader().id() + ",\"backlog\":" + (produced - consumed) + "}";
  }

  private static String driven(long count, long since) {
    return "{\"commands\":" + count + ",\"seconds\":" + (System.nanoTime() - since) / 1e9 + "}";
  }

  private static void check(boolean holds, String otherwise) {
    if (!holds) throw new IllegalStateException(otherwise);
  }
}

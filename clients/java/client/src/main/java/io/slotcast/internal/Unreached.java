// Says what to mend if no seed or an advertised address has ever answered, or a host name no longer does.

package io.slotcast.internal;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

final class Unreached {
  private static final Log LOG = new Log(Unreached.class);
  /** By then a dead leader has a successor, and is not dialled any more. */
  private static final long WARN_AFTER_MS = 5000;
  /** By then a client that has connected lazily has tried its other seeds too. */
  private static final long WARN_OF_SEED_AFTER_MS = 2000;
  private static final long WARN_EVERY_MS = 60_000;
  private static final String WAITING = " (no node has answered yet, and the client keeps trying: is this the gRPC"
      + " port, and do both sides agree on TLS?)";
  private static final String ADVERTISED = " (a node advertises this address; if it is up, node.grpc.advertise or"
      + " node.grpc.advertised_listeners must name one that is reachable from here: docs/deploying.md)";
  private static final String CACHED = " (if the node has a new IP address, the JVM keeps the old one for as long as"
      + " its security properties networkaddress.cache.ttl and networkaddress.cache.negative.ttl say: docs/java.md)";
  /** An IPv6 or IPv4 address, or a name whose address never changes. */
  private static final Pattern FIXED = Pattern.compile("(.*:.*|[0-9.]+|localhost):[0-9]+");

  private final Set<String> seeds = ConcurrentHashMap.newKeySet();
  private final Set<String> reached = ConcurrentHashMap.newKeySet();
  private final Map<String, Long> warnAt = new ConcurrentHashMap<>();

  void addSeed(String address) {
    seeds.add(address);
  }

  void reached(String address) {
    reached.add(address);
    warnAt.remove(address);
  }

  /** Workers and subscribers retry for ever, so the advice is logged too. */
  String explain(String address, String reason, boolean dialFailed) {
    boolean hasWorked = reached.contains(address);
    if (reached.isEmpty()) warn(address, reason + WAITING, WARN_OF_SEED_AFTER_MS);
    if (hasWorked ? !dialFailed || FIXED.matcher(address).matches() : seeds.contains(address)) return reason;
    String explained = reason + (hasWorked ? CACHED : ADVERTISED);
    warn(address, explained, WARN_AFTER_MS);
    return explained;
  }

  private void warn(String address, String text, long afterMs) {
    long now = Cluster.now();
    long due = warnAt.computeIfAbsent(address, _ -> now + afterMs);
    if (now > due && warnAt.replace(address, due, now + WARN_EVERY_MS)) LOG.warn("Cannot reach {}: {}", address, text);
  }
}

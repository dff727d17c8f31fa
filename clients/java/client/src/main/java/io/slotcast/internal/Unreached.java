// Names the setting to mend if an advertised address has never answered, or a host name no longer does.

package io.slotcast.internal;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

final class Unreached {
  private static final Log LOG = new Log(Unreached.class);
  /** By then a dead leader has a successor, and is not dialled any more. */
  private static final long WARN_AFTER_MS = 5000;
  private static final long WARN_EVERY_MS = 60_000;
  private static final String ADVERTISED = " (a node advertises this address; if it is up, node.grpc.advertise or"
      + " node.grpc.advertised_listeners must name one that is reachable from here: docs/listeners.md)";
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
    if (hasWorked ? !dialFailed || FIXED.matcher(address).matches() : seeds.contains(address)) return reason;
    String advice = hasWorked ? CACHED : ADVERTISED;
    long now = Cluster.now();
    long due = warnAt.computeIfAbsent(address, key -> now + WARN_AFTER_MS);
    if (now > due && warnAt.replace(address, due, now + WARN_EVERY_MS)) {
      LOG.warn("Cannot reach {}: {}{}", address, reason, advice);
    }
    return reason + advice;
  }
}

// Names the setting to mend if an address that a node advertises has never answered.

package io.slotcast.internal;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class Unreached {
  private static final Logger LOG = LoggerFactory.getLogger(Unreached.class);
  /** By then a dead leader has a successor, and is not dialled any more. */
  private static final long WARN_AFTER_MS = 5000;
  private static final long WARN_EVERY_MS = 60_000;
  private static final String ADVICE = " (a node advertises this address; if it is up, node.grpc.advertise or"
      + " node.grpc.advertised_listeners must name one that is reachable from here: docs/listeners.md)";

  private final Set<String> reached = ConcurrentHashMap.newKeySet();
  private final Map<String, Long> warnAt = new ConcurrentHashMap<>();

  void reached(String address) {
    reached.add(address);
  }

  /** Workers and subscribers retry for ever, so the advice is logged too. */
  String explain(String address, String reason) {
    if (reached.contains(address)) return reason;
    long now = Cluster.now();
    long due = warnAt.computeIfAbsent(address, key -> now + WARN_AFTER_MS);
    if (now > due && warnAt.replace(address, due, now + WARN_EVERY_MS)) {
      LOG.warn("Cannot reach {}: {}{}", address, reason, ADVICE);
    }
    return reason + ADVICE;
  }
}

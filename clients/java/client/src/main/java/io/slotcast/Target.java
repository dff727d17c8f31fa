// Parses addresses and URLs. Errors quote nothing, since any part of a malformed URL may be the password.

package io.slotcast;

import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

final class Target {
  private static final String PORT = "7101";
  private static final Pattern ADDRESS =
      Pattern.compile("(\\[[\\p{XDigit}:.]+(?:%\\w+)?]|[\\w.-]+)(?::(\\d{1,5}))?");

  final List<String> seeds = new ArrayList<>();
  @Nullable Tls tls;
  String user = "";
  String password = "";
  int database;

  Target(String text) {
    String[] url = text.strip().split("://", 2);
    String hosts = url.length == 2 ? parseUrl(url[0], url[1]) : url[0];
    for (String host : (hosts.isEmpty() ? "127.0.0.1" : hosts).split(",", -1)) {
      Matcher match = ADDRESS.matcher(host.strip());
      int port = match.matches() ? Integer.parseInt(Objects.requireNonNullElse(match.group(2), PORT)) : 0;
      Check.that(port > 0 && port < 65536, "address " + (seeds.size() + 1) + " is not host, host:port or [IPv6]:port");
      seeds.add(match.group(1) + ":" + port);
    }
  }

  private String parseUrl(String scheme, String rest) {
    Check.that(!scheme.matches("(?i)rediss?"),
        "this is no Redis client: use slotcast:// and the gRPC port, " + PORT + " by default");
    Check.that(scheme.matches("(?i)slotcasts?"), "a URL must begin with slotcast:// or slotcasts://");
    if (scheme.equalsIgnoreCase("slotcasts")) tls = Tls.system();
    int at = rest.lastIndexOf('@');
    if (at >= 0) {
      String[] login = rest.substring(0, at).split(":", 2);
      user = unescape(login[0]);
      if (login.length == 2) password = unescape(login[1]);
    }
    String place = rest.substring(at + 1);
    Check.that(!place.contains("?") && !place.contains("#"), "the URL cannot have a query or a fragment");
    String[] parts = place.split("/", 2);
    if (parts.length == 2 && !parts[1].isEmpty()) {
      Check.that(parts[1].matches("\\d{1,9}"), "the path of the URL must be the number of a database");
      database = Integer.parseInt(parts[1]);
    }
    return parts[0];
  }

  private static String unescape(String text) {
    Check.that(!text.matches("(?s).*%(?!\\p{XDigit}{2}).*"),
        "the login in the URL has a % that begins no escape: write it as %25");
    return URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
  }

  ChannelCredentials credentials() {
    return tls == null ? InsecureChannelCredentials.create() : tls.credentials;
  }

  Metadata headers() {
    Check.that(database >= 0 && database <= 15, "the database must be from 0 to 15");
    Check.that(!user.contains(":"), "the name of a user cannot have a colon");
    var headers = new Metadata();
    if (!user.isEmpty() || !password.isEmpty()) {
      byte[] login = ((user.isEmpty() ? "default" : user) + ":" + password).getBytes(StandardCharsets.UTF_8);
      headers.put(key("authorization"), "Basic " + Base64.getEncoder().encodeToString(login));
    }
    if (database != 0) headers.put(key("slotcast-database"), Integer.toString(database));
    return headers;
  }

  private static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }
}

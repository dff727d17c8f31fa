// Finds the program `slotcast`.

package io.slotcast.testing;

import io.slotcast.SlotcastException;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

final class Program {
  private static final String NAME = "slotcast";
  private static final String ADVICE = ". Install the npm package slotcast as docs/install.md describes, or set"
      + " SLOTCAST_BIN to bin/slotcast of a checkout";

  private Program() {}

  /** A program that the user has named is never replaced by another one. */
  static Path find(@Nullable Path option, Map<String, String> env, Path folder) {
    String named = option == null ? env.getOrDefault("SLOTCAST_BIN", "") : option.toString();
    String name = named.isEmpty() ? NAME : named;
    Path here = folder.toAbsolutePath();
    Stream<Path> onPath = Arrays.stream(env.getOrDefault("PATH", "").split(File.pathSeparator))
        .filter(each -> !each.isEmpty()).map(here::resolve);
    Stream<Path> packages =
        Stream.iterate(here, Objects::nonNull, Path::getParent).map(each -> each.resolve("node_modules/.bin"));
    Stream<Path> places = name.contains(File.separator) ? Stream.of(here) : Stream.concat(onPath, packages);
    String fault = named.isEmpty()
        ? "a TestCluster needs the program slotcast, which is neither on the PATH nor in a node_modules/.bin"
        : (option == null ? "SLOTCAST_BIN" : "the option program") + " names " + named + ", which is no program";
    return places.map(each -> each.resolve(name)).filter(each -> Files.isRegularFile(each) && Files.isExecutable(each))
        .findFirst().orElseThrow(() -> new SlotcastException(fault + ADVICE));
  }
}

// A gRPC server on 127.0.0.1 that plays a node.

package io.slotcast;

import io.grpc.InsecureServerCredentials;
import io.grpc.Server;
import io.grpc.ServerCredentials;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import slotcast.v1.ClusterServiceGrpc;
import slotcast.v1.ClusterServiceOuterClass.GetTopologyRequest;
import slotcast.v1.ClusterServiceOuterClass.GetTopologyResponse;
import slotcast.v1.CommandServiceGrpc;
import slotcast.v1.CommandServiceOuterClass.CallResult;
import slotcast.v1.CommandServiceOuterClass.SessionRequest;
import slotcast.v1.CommandServiceOuterClass.SessionResponse;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.ReplyOuterClass.Reply;
import slotcast.v1.TopologyOuterClass.Topology;

/** By default it answers each command with its own address. A test gives it the job service that it needs. */
public final class FakeNode implements AutoCloseable {
  /** The names of the commands that it has got. */
  public final List<String> commands = new CopyOnWriteArrayList<>();
  public volatile Topology topology = Topology.getDefaultInstance();
  public volatile Function<String, CallResult.Builder> onCommand =
      name -> CallResult.newBuilder().setReply(Reply.newBuilder().setSimple(address()));
  /** How many of the next sessions and calls for the topology end as they do at a proxy without a route. */
  public final AtomicInteger unrouted = new AtomicInteger();

  private final Server server;

  public FakeNode() throws IOException {
    this(new JobServiceGrpc.AsyncService() {});
  }

  public FakeNode(JobServiceGrpc.AsyncService jobs) throws IOException {
    this(0, InsecureServerCredentials.create(), jobs);
  }

  public FakeNode(int port, ServerCredentials credentials, JobServiceGrpc.AsyncService jobs) throws IOException {
    var services = new Services();
    server = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", port), credentials)
        .addService(ClusterServiceGrpc.bindService(services))
        .addService(CommandServiceGrpc.bindService(services))
        .addService(JobServiceGrpc.bindService(jobs))
        .build().start();
  }

  public int port() {
    return server.getPort();
  }

  public String address() {
    return "127.0.0.1:" + port();
  }

  /** Begins a client whose deadline is long enough for a busy machine. */
  public static Slotcast.Builder clientOf(String address) {
    return Slotcast.builder(address).deadline(Duration.ofMinutes(1));
  }

  public static <R> void answer(StreamObserver<R> caller, R response) {
    caller.onNext(response);
    caller.onCompleted();
  }

  public static <Q> StreamObserver<Q> onFrames(Consumer<Q> take) {
    return new StreamObserver<>() {
      @Override
      public void onNext(Q frame) {
        take.accept(frame);
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {}
    };
  }

  @Override
  public void close() {
    server.shutdownNow();
  }

  private final class Services implements ClusterServiceGrpc.AsyncService, CommandServiceGrpc.AsyncService {
    @Override
    public void getTopology(GetTopologyRequest request, StreamObserver<GetTopologyResponse> caller) {
      if (unrouted.getAndDecrement() > 0) caller.onError(Status.UNIMPLEMENTED.asException());
      else answer(caller, GetTopologyResponse.newBuilder().setTopology(topology).build());
    }

    @Override
    public StreamObserver<SessionRequest> session(StreamObserver<SessionResponse> caller) {
      if (unrouted.getAndDecrement() > 0) {
        caller.onError(Status.UNIMPLEMENTED.asException());
        return onFrames(_ -> {});
      }
      return onFrames(frame -> frame.getCallsList().forEach(call -> {
        String name = call.getArgv(0).toStringUtf8();
        commands.add(name);
        var result = onCommand.apply(name).setTag(call.getTag());
        caller.onNext(SessionResponse.newBuilder().setClusterVersion(15).addResults(result).build());
      }));
    }
  }
}

package io.herald.persistence.replicated.ratis.transport;

import io.herald.config.Endpoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.RaftTestUtil;
import org.apache.ratis.client.ClientFactory;
import org.apache.ratis.client.RaftClientRpc;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupInfoRequest;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.LeaderElectionManagementRequest;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.impl.DelayLocalExecutionInjection;
import org.apache.ratis.server.impl.MiniRaftCluster;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.util.CodeInjectionForTesting;

/**
 * The test cluster of Ratis with servers that use {@link RaftTransport}. Clients call the servers
 * directly, as Herald does.
 */
final class SocketCluster extends MiniRaftCluster.RpcBase {
  private static final String SEND = "herald.send";
  private static final DelayLocalExecutionInjection DELAY = new DelayLocalExecutionInjection(SEND);
  private static final Set<String> REQUESTS =
      Set.of("appendEntries", "requestVote", "installSnapshot", "startLeaderElection");

  static final Factory<SocketCluster> FACTORY =
      new Factory<>() {
        @Override
        public SocketCluster newCluster(String[] ids, String[] listeners, RaftProperties settings) {
          return new SocketCluster(ids, listeners, settings);
        }
      };

  private final List<RaftConnections> opened = new CopyOnWriteArrayList<>();
  private final Set<String> blocked = ConcurrentHashMap.newKeySet();

  private SocketCluster(String[] ids, String[] listeners, RaftProperties settings) {
    super(ids, listeners, settings, new Parameters());
    RaftConfigKeys.Rpc.setType(properties, new Type());
    RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false); // as in Herald
    parameters.put(Type.class.getName(), new Clients(), RpcFactory.class);
  }

  static final class Type implements RpcType {
    @Override
    public String name() {
      return Type.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
      return parameters.getNonNull(name(), RpcFactory.class);
    }
  }

  @Override
  protected Parameters setPropertiesAndInitParameters(
      RaftPeerId id, RaftGroup members, RaftProperties settings) {
    var node = new Endpoint("localhost", getPort(id, members) - 1);
    var connections = new RaftConnections(node, Optional.empty(), Duration.ofMillis(50));
    opened.add(connections);
    var transport = new RaftTransport(node, connections, null);
    var own = new Parameters();
    own.put(Type.class.getName(), new Servers(transport), RpcFactory.class);
    return own;
  }

  /** Blocks the sender, because a request blocked in the receiver would hold up all others. */
  @Override
  public void setBlockRequestsFrom(String sender, boolean isBlocked) {
    var unused = isBlocked ? blocked.add(sender) : blocked.remove(sender);
  }

  @Override
  protected void blockQueueAndSetDelay(String leader, int millis) throws InterruptedException {
    RaftTestUtil.blockQueueAndSetDelay(getServers(), DELAY, leader, millis, getTimeoutMax());
  }

  @Override
  public void shutdown() {
    blocked.clear();
    super.shutdown();
    try {
      for (RaftConnections each : opened) {
        each.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Adds the faults that the suites inject. */
  private final class Servers implements ServerFactory {
    private final RaftTransport transport;

    Servers(RaftTransport transport) {
      this.transport = transport;
    }

    @Override
    public RpcType getRpcType() {
      return new Type();
    }

    @Override
    public LogAppender newLogAppender(RaftServer.Division own, LeaderState state, FollowerInfo to) {
      return transport.newLogAppender(own, state, to);
    }

    @Override
    public RaftServerRpc newRaftServerRpc(RaftServer server) {
      RaftServerRpc real = transport.newRaftServerRpc(server);
      InvocationHandler faulty =
          (proxy, method, arguments) -> {
            if (REQUESTS.contains(method.getName())) {
              if (blocked.contains(server.getId().toString())) {
                throw new IOException("the test has blocked " + server.getId());
              }
              var unused = CodeInjectionForTesting.execute(SEND, server.getId(), null, arguments);
            }
            try {
              return method.invoke(real, arguments);
            } catch (InvocationTargetException e) {
              throw e.getCause();
            }
          };
      return (RaftServerRpc)
          Proxy.newProxyInstance(
              getClass().getClassLoader(), new Class<?>[] {RaftServerRpc.class}, faulty);
    }
  }

  private final class Clients implements ClientFactory, RaftClientRpc {
    @Override
    public RpcType getRpcType() {
      return new Type();
    }

    @Override
    public RaftClientRpc newRaftClientRpc(ClientId id, RaftProperties settings) {
      return this;
    }

    @Override
    public RaftClientReply sendRequest(RaftClientRequest request) throws IOException {
      RaftServer server = getServer(request.getServerId());
      if (server == null || server.getLifeCycleState().isClosingOrClosed()) {
        throw new IOException(request.getServerId() + " is down");
      } else if (request instanceof SetConfigurationRequest change) {
        return server.setConfiguration(change);
      } else if (request instanceof TransferLeadershipRequest transfer) {
        return server.transferLeadership(transfer);
      } else if (request instanceof LeaderElectionManagementRequest election) {
        return server.leaderElectionManagement(election);
      } else if (request instanceof GroupManagementRequest management) {
        return server.groupManagement(management);
      } else if (request instanceof GroupInfoRequest info) {
        return server.getGroupInfo(info);
      }
      return server.submitClientRequest(request);
    }

    @Override
    public void addRaftPeers(Collection<RaftPeer> added) {}

    @Override
    public void close() {}
  }
}

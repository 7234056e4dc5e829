import java.io.IOException;
import java.util.*;
import org.apache.activemq.command.*;

/** The connections to the broker that gives the messages and to the one that takes them. */
class Brokers {
  /** A broker accepts it only when the previous connection has ended, so none of its commits can still be on the way. */
  private static final String CLIENT_ID = "lockstep-move";
  private static final long RELEASE_MS = 3_000;

  final Side sourceSide, targetSide;
  final boolean isBack, isDryRun;
  final int timeoutMs;
  final Receipts receipts;
  /** The sources whose queue in ActiveMQ takes only one message at a time. */
  final Set<String> cramped = new HashSet<>();
  Link source, target;
  boolean wereOpen;
  /** Number of batches that have moved. */
  long batches;

  Brokers(Parent parent) throws Obstacle {
    isBack = Boolean.parseBoolean(parent.setting("isBack"));
    isDryRun = Boolean.parseBoolean(parent.setting("isDryRun"));
    sourceSide = new Side(parent, isBack);
    targetSide = new Side(parent, !isBack);
    timeoutMs = sourceSide.timeoutMs;
    receipts = new Receipts(parent);
  }

  /** Both brokers keep the times and IDs of messages only if they come from another broker. */
  static BrokerInfo bridgeInfo() {
    BrokerInfo info = new BrokerInfo();
    info.setBrokerId(new BrokerId(CLIENT_ID));
    info.setBrokerName(CLIENT_ID);
    return info;
  }

  /** Waits briefly for the client ID, because the broker may not have noticed the end of an earlier connection yet. */
  static Link connect(Side side, String clientId, Object first) throws Exception {
    for (long end = System.currentTimeMillis() + RELEASE_MS; ; Thread.sleep(200))
      try {
        return side.connect(clientId, first);
      } catch (Obstacle obstacle) {
        if (obstacle.kind != Obstacle.Kind.connected || System.currentTimeMillis() > end) throw obstacle;
      }
  }

  void open() throws Exception {
    if (target != null) return;
    try {
      source = connect(sourceSide, CLIENT_ID, null);
      target = connect(targetSide, CLIENT_ID, targetSide.isPair ? bridgeInfo() : null);
      // ActiveMQ comes first, so that a name that it refuses leaves no queue in the pair.
      if (!wereOpen) for (Link link : isBack ? List.of(target, source) : List.of(source, target)) new ReceiptQueue(link, receipts.queue).requireUnused();
      if (!wereOpen && receipts.areOpenAt(source)) throw new Obstacle(Obstacle.Kind.unfinished, sourceSide.title);
      receipts.load(target);
      wereOpen = true;
    } catch (Obstacle obstacle) {
      close();
      if (wereOpen && obstacle.kind == Obstacle.Kind.connected) throw new IOException(obstacle.getMessage());
      if (obstacle.kind == Obstacle.Kind.denied) throw new Obstacle(Obstacle.Kind.receipts, obstacle.getMessage());
      throw obstacle;
    }
  }

  /** `isComplete`: no queue or subscription has messages that the scheduler may have delivered meanwhile. Reports the receipts that a later move needs. */
  void finish(Parent parent, boolean isComplete) throws Exception {
    parent.write("started");
    for (Link link : List.of(target, source)) {
      ReceiptQueue queue = new ReceiptQueue(link, receipts.queue);
      if (link == target ? receipts.areSettled(isComplete) : queue.receipts.isEmpty()) queue.discard(parent);
      else parent.write("known", queue.receipts.size());
    }
    source.logOut();
    target.logOut();
    close();
  }

  void close() {
    if (source != null) source.close();
    if (target != null) target.close();
    source = target = null;
  }
}

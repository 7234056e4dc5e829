import java.util.*;
import java.util.concurrent.*;
import org.apache.activemq.command.*;

/** Lists what ActiveMQ has. It asks as another broker would, so JMX may be off. */
class Inventory {
  private static final long ANSWER_MS = 5_000, QUIET_MS = 300;

  /** The advisory topic repeats the creation of each queue. That for receipts shows whether the topic is on. */
  static Set<String> announcedQueues(Link link, ActiveMQQueue receipts) throws Exception {
    Set<String> names = new TreeSet<>();
    link.change(receipts, DestinationInfo.ADD_OPERATION_TYPE);
    try (Link.Reader reader = link.read(link.consumerOf(new ActiveMQTopic("ActiveMQ.Advisory.Queue"), 1_000))) {
      for (Message message; (message = reader.next(QUIET_MS)) != null; reader.pass(message)) {
        if (!(message.getDataStructure() instanceof DestinationInfo)) continue;
        DestinationInfo info = (DestinationInfo) message.getDataStructure();
        if (info.isAddOperation()) names.add(info.getDestination().getPhysicalName());
        else names.remove(info.getDestination().getPhysicalName());
      }
    }
    if (!names.contains(receipts.getPhysicalName())) throw new Obstacle(Obstacle.Kind.unlisted, "ActiveMQ sends no advisories");
    return names;
  }

  /** Reads the start of each queue, so it is slower, and misses the empty ones. */
  static Set<String> filledQueues(Link link, String pattern) throws Exception {
    Set<String> names = new TreeSet<>();
    try (Link.Reader browser = link.browse(new ActiveMQQueue(pattern), 20)) {
      for (Message message; (message = browser.next(100)) != null; )
        if (message.getDestination().isQueue()) names.add(message.getDestination().getPhysicalName());
    }
    return names;
  }

  /** A retroactive consumer first gets the retained MQTT messages. Other messages may follow without an end. */
  static Set<String> retainedTopics(Link link) throws Exception {
    Set<String> names = new TreeSet<>();
    ConsumerInfo info = link.consumerOf(new ActiveMQTopic(">"), 1_000);
    info.setRetroactive(true);
    try (Link.Reader reader = link.read(info)) {
      long end = System.currentTimeMillis() + QUIET_MS;
      for (Message message; System.currentTimeMillis() < end && (message = reader.next(QUIET_MS)) != null; reader.pass(message))
        if (message.getProperty("ActiveMQ.Retained") != null && names.add(message.getDestination().getPhysicalName()))
          end = System.currentTimeMillis() + QUIET_MS;
    }
    return names;
  }

  /** ActiveMQ sends them to a network bridge that has `syncDurableSubs`, from release 5.14 on. */
  static List<ConsumerInfo> subscriptions(Side side) throws Exception {
    BrokerInfo bridge = Brokers.bridgeInfo();
    bridge.setNetworkConnection(true);
    bridge.setNetworkProperties("syncDurableSubs=true\ndynamicallyIncludedDestinations=[topic://>]\n");
    try (Link link = Brokers.connect(side, "lockstep-move-list", bridge)) {
      ConsumerInfo[] all = link.subscriptions.get(ANSWER_MS, TimeUnit.MILLISECONDS).getSubscriptionInfos();
      link.logOut();
      List<ConsumerInfo> durable = new ArrayList<>();
      for (ConsumerInfo one : all == null ? new ConsumerInfo[0] : all) if (one.isDurable()) durable.add(one);
      return durable;
    } catch (TimeoutException silent) {
      throw new Obstacle(Obstacle.Kind.unlisted, "it lists them only from release 5.14 on");
    }
  }
}

import java.util.*;
import org.apache.activemq.command.*;

/** A queue of either broker. */
class QueueSource extends Source {
  private static final String DEAD_LETTERS = "DLQ.";

  /** One of its ordinary messages has been a dead letter of another queue. */
  boolean hasSeenFailure;
  private final ActiveMQQueue queue;
  private final boolean hasDeadLetters;
  /** For dead letters: the queue that gets all of them, and on the way back their origin. Empty: each has its own. */
  private final String to, failedIn;
  private final Set<ActiveMQDestination> created = new HashSet<>();

  QueueSource(Brokers brokers, List<String> words, boolean hasDeadLetters) {
    super(brokers, "queue " + words.get(0));
    queue = new ActiveMQQueue(words.get(0));
    this.hasDeadLetters = hasDeadLetters;
    to = words.size() > 1 ? words.get(1) : "";
    failedIn = words.size() > 2 ? words.get(2) : "";
  }

  @Override
  Link.Reader open(boolean onlyLooks, int prefetch) throws Exception {
    return onlyLooks ? brokers.source.browse(queue, 50) : brokers.source.read(brokers.source.consumerOf(queue, prefetch));
  }

  @Override
  long quietMs() {
    return 100;
  }

  /** A browser also sees the messages that other consumers hold. */
  @Override
  int countExcept(Set<String> keys, int limit) throws Exception {
    int count = 0;
    try (Link.Reader browser = brokers.source.browse(queue, Math.min(limit, 50))) {
      for (Message message; count < limit && (message = browser.next(100)) != null; ) if (!keys.contains(keyOf(message))) count += 1;
    }
    return count;
  }

  @Override
  boolean isEmpty() throws Exception {
    return countExcept(Set.of(), 1) == 0;
  }

  /** The queue of a virtual topic can have a wildcard in its name. Its consumer also gets the messages of other queues. */
  private ActiveMQDestination queueOf(Message message) {
    return queue.isPattern() && message.getDestination().isQueue() ? message.getDestination() : queue;
  }

  /** A dry run has counted these with their own queue. */
  @Override
  boolean skips(Message message) {
    return brokers.isDryRun && !queueOf(message).equals(queue);
  }

  @Override
  String holderOf(Message message) {
    return queueOf(message).getPhysicalName();
  }

  @Override
  String address(Message copy) throws Exception {
    ActiveMQDestination origin = copy.getOriginalDestination();
    copy.setDestination(queueOf(copy));
    removeSchedule(copy);
    if (brokers.isBack) addressBack(copy);
    else if (!hasDeadLetters) hasSeenFailure |= copy.getProperty("dlqDeliveryFailureCause") != null && origin != null && !origin.equals(queue)
        && !queue.getPhysicalName().equals(DEAD_LETTERS + origin.getPhysicalName());
    else if (origin != null && origin.isQueue() && !origin.isTemporary() && !origin.isComposite()) {
      // Without its queue, a dead letter could not return.
      if (created.add(origin)) brokers.target.refusalOf(brokers.target.start(new DestinationInfo(brokers.target.id, DestinationInfo.ADD_OPERATION_TYPE, origin)));
      String name = origin.getPhysicalName();
      copy.setDestination(new ActiveMQQueue(name.startsWith(DEAD_LETTERS) ? name : DEAD_LETTERS + name));
    }
    if (!to.isEmpty()) copy.setDestination(new ActiveMQQueue(to));
    return null;
  }

  private void addressBack(Message copy) throws Exception {
    // ActiveMQ drops a message whose producer and number it has seen. Programs read the text instead.
    MessageId id = brokers.target.newId();
    id.setTextView(copy.getMessageId().toString());
    copy.setMessageId(id);
    if (Long.valueOf(0).equals(copy.getProperty("redeliveryDelay"))) copy.removeProperty("redeliveryDelay");
    if (!hasDeadLetters) return;
    for (String part : List.of("queue", "reason", "time")) removeProperty(copy, "dead-letter-" + part);
    if (!failedIn.isEmpty()) copy.setOriginalDestination(new ActiveMQQueue(failedIn));
  }
}

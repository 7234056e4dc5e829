import java.io.IOException;
import java.util.*;
import org.apache.activemq.command.*;

/** The queue for the receipts in one broker. The operator chooses its name, so it may turn out to belong to a program. */
class ReceiptQueue {
  static final String SOURCE = "source";
  private static final String KEY = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}";

  final List<Message> receipts = new ArrayList<>();
  private final Link link;
  private final ActiveMQQueue queue;
  private boolean hasOthers;

  /** Reads it, which also creates it. */
  ReceiptQueue(Link link, ActiveMQQueue queue) throws Exception {
    this.link = link;
    this.queue = queue;
    try (Link.Reader browser = link.browse(queue, 100)) {
      for (Message message; (message = browser.next(100)) != null; )
        if (isReceipt(message)) receipts.add(message);
        else hasOthers = true;
    }
  }

  static List<String> keysIn(Message receipt) throws Exception {
    List<String> keys = new ArrayList<>(List.of(Objects.toString(((ActiveMQTextMessage) receipt).getText(), "").split(" ")));
    keys.remove("");
    return keys;
  }

  private static boolean isReceipt(Message message) throws Exception {
    return message instanceof ActiveMQTextMessage && message.getProperty(SOURCE) != null
        && Objects.toString(message.getCorrelationId(), "").matches(KEY) && keysIn(message).stream().allMatch(key -> key.matches(KEY));
  }

  /** Without JMX, ActiveMQ shows consumers only by refusing to delete their queue. `lockstep move` asks the pair for its own. */
  void requireUnused() throws Exception {
    if (hasOthers) throw inUse(link, "other messages");
    if (link.side.isPair || !receipts.isEmpty()) return;
    Throwable refusal = delete();
    if (refusal != null && Obstacle.textOf(refusal).contains("active subscription")) throw inUse(link, "consumers");
  }

  static Obstacle inUse(Link link, String what) {
    return new Obstacle(Obstacle.Kind.receipts, "it has " + what + " in " + link.side.title);
  }

  /** Call this when its receipts are no longer needed. If the queue must stay, they are removed from it. */
  void discard(Parent parent) throws Exception {
    Throwable refusal = hasOthers ? null : delete();
    if (!hasOthers && refusal == null) return;
    for (Message receipt : receipts) take(link, queue, receipt.getCorrelationId(), link.side.timeoutMs);
    if (hasOthers) parent.write("left", link.side.title, "a program has sent messages to it during the move");
    else parent.write("item", link.side.title, Obstacle.textOf(refusal));
  }

  /** Removes one receipt. Returns false if the broker does not deliver it. */
  static boolean take(Link link, ActiveMQQueue queue, String id, long waitMs) throws Exception {
    ConsumerInfo info = link.consumerOf(queue, 1);
    info.setSelector("JMSCorrelationID = '" + id + "'");
    try (Link.Reader reader = link.read(info)) {
      Message message = reader.next(waitMs);
      if (message != null) reader.remove(List.of(message));
      return message != null;
    }
  }

  private Throwable delete() throws IOException {
    return link.refusalOf(link.start(new DestinationInfo(link.id, DestinationInfo.REMOVE_OPERATION_TYPE, queue)));
  }
}

import java.util.*;
import org.apache.activemq.command.*;

/**
 * Prevents duplicates. The target stores each batch in one transaction with a receipt, which lists its messages. The receipt
 * stays until the source has removed them. So after any interruption, a message that a receipt lists has already moved.
 */
class Receipts {
  private static final String PROBE_USER = "another user";
  private static final long PROBE_MS = 10_000, TAKE_MS = 2_000;

  static class Receipt {
    final String id, source;
    final List<String> keys;
    /** For each queue of the target, the number of messages. Only for a receipt of this process. */
    final Map<String, Integer> counts = new LinkedHashMap<>();

    Receipt(String id, String source, List<String> keys) {
      this.id = id;
      this.source = source;
      this.keys = keys;
    }

    /** A scheduled message may have become due meanwhile, so its receipt stays until all queues are empty. */
    boolean isForScheduled() {
      return source.equals(ScheduledSource.NAME);
    }
  }

  final ActiveMQQueue queue;
  /** The JMSXUserID that the target gives to all messages; null if it removes them. Valid unless `keepsUserIds`. */
  String forcedUserId;
  boolean keepsUserIds;
  private final Parent parent;
  private final List<Receipt> open = new ArrayList<>();
  private final Map<String, Receipt> byKey = new HashMap<>();
  private Link target;
  /** No job that has a receipt is left in the scheduler. */
  private boolean isSchedulerSettled;
  /** Its commit has no answer yet. */
  private Receipt inDoubt;

  Receipts(Parent parent) {
    this.parent = parent;
    queue = new ActiveMQQueue(parent.setting("receipts"));
  }

  /** First commits an empty receipt, which the target stores after all commits of earlier connections. */
  void load(Link link) throws Exception {
    target = link;
    Receipt probe = create("");
    target.await(target.send(messageOf(probe), null));
    open.clear();
    byKey.clear();
    List<Message> stored = new ReceiptQueue(target, queue).receipts;
    // Whatever has taken this receipt would also take those that prevent duplicates.
    if (!ReceiptQueue.take(target, queue, probe.id, Math.max(PROBE_MS, target.side.timeoutMs)))
      throw ReceiptQueue.inUse(target, "consumers, or does not deliver its messages,");
    for (Message message : stored) {
      Receipt receipt = receiptIn(message);
      if (receipt.id.equals(probe.id)) {
        forcedUserId = message.getUserID();
        keepsUserIds = PROBE_USER.equals(forcedUserId);
      } else add(inDoubt != null && receipt.id.equals(inDoubt.id) ? inDoubt : receipt);
    }
    inDoubt = null;
    forgetSettled();
  }

  Receipt create(String source) {
    return new Receipt(UUID.randomUUID().toString(), source, new ArrayList<>());
  }

  /** Returns null if the target has stored the transaction, otherwise its refusal. */
  Throwable commit(TransactionId transaction, Receipt receipt) throws Exception {
    Throwable refusal = target.refusalOf(target.send(messageOf(receipt), transaction));
    inDoubt = receipt;
    Throwable outcome = target.refusalOf(target.end(transaction, refusal == null));
    inDoubt = null;
    if (refusal == null && outcome == null) add(receipt);
    return refusal == null ? outcome : refusal;
  }

  private void add(Receipt receipt) {
    open.add(receipt);
    for (String key : receipt.keys) byKey.put(key, receipt);
    receipt.counts.forEach((queue, count) -> parent.write("moved", queue, count, 0));
  }

  boolean has(String key) {
    return byKey.containsKey(key);
  }

  /** Call this when the source has removed these messages. */
  void settle(Collection<String> keys) throws Exception {
    Set<String> gone = new HashSet<>(keys);
    for (Receipt receipt : open) if (!receipt.isForScheduled()) receipt.keys.removeAll(gone);
    forgetSettled();
  }

  /** Call this when the source has no further messages. */
  void settleAll(String source) throws Exception {
    isSchedulerSettled |= source.equals(ScheduledSource.NAME);
    for (Receipt receipt : open) if (receipt.source.equals(source) && !receipt.isForScheduled()) receipt.keys.clear();
    forgetSettled();
  }

  boolean areSettled(boolean areQueuesEmpty) {
    return open.stream().allMatch(receipt -> areQueuesEmpty && isSchedulerSettled && receipt.isForScheduled());
  }

  private void forgetSettled() throws Exception {
    for (Receipt receipt : new ArrayList<>(open)) {
      if (!receipt.keys.isEmpty()) continue;
      ReceiptQueue.take(target, queue, receipt.id, TAKE_MS);
      open.remove(receipt);
      byKey.values().removeIf(one -> one == receipt);
    }
  }

  /** Returns true if a move to this broker may have left messages at both. */
  boolean areOpenAt(Link link) throws Exception {
    for (Message message : new ReceiptQueue(link, queue).receipts) {
      Receipt receipt = receiptIn(message);
      if (!receipt.keys.isEmpty() && !receipt.isForScheduled()) return true;
    }
    return false;
  }

  private Message messageOf(Receipt receipt) throws Exception {
    ActiveMQTextMessage message = new ActiveMQTextMessage();
    message.setDestination(queue);
    message.setPersistent(true);
    message.setCorrelationId(receipt.id);
    message.setUserID(PROBE_USER);
    message.setProperty(ReceiptQueue.SOURCE, receipt.source);
    message.setText(String.join(" ", receipt.keys));
    return message;
  }

  private static Receipt receiptIn(Message message) throws Exception {
    return new Receipt(message.getCorrelationId(), message.getProperty(ReceiptQueue.SOURCE).toString(), ReceiptQueue.keysIn(message));
  }
}

import java.io.IOException;
import java.util.*;
import org.apache.activemq.command.*;
import org.apache.activemq.transport.*;

/** Moves the messages of one source in batches, in their order. The source removes a batch after the target has stored it. */
class Transfer {
  private static final int BATCH_MIN = 8, BATCH_MAX = 500, BATCH_BYTES = 4 << 20, REFUSED_MAX = 100, COUNT_MAX = 1_000;
  /** ActiveMQ holds an open transaction in the memory of its queue, of which a memoryLimit of 1 MB leaves 300 KB. */
  private static final int BACK_BYTES = 200_000;
  /** About what the pair stores in addition to a message's body and properties. */
  private static final int HEADER_BYTES = 400;
  /** The pause that ends a batch. */
  private static final long GAP_MS = 20;

  private final Brokers brokers;
  private final Parent parent;
  private final Source source;
  private final boolean onlyLooks;
  /** The keys of the messages that stay. */
  private final Set<String> left = new HashSet<>();
  private int refused;
  private Link.Reader reader;

  private static class Item {
    Message original, copy;
    String key;

    String target() {
      ActiveMQDestination to = copy.getDestination();
      return to.isQueue() && !to.isComposite() ? to.getPhysicalName() : to.getQualifiedName();
    }
  }

  /** `onlyLooks`: the target checks each message and then rolls back, and the source keeps all. */
  Transfer(Brokers brokers, Parent parent, Source source, boolean onlyLooks) {
    this.brokers = brokers;
    this.parent = parent;
    this.source = source;
    this.onlyLooks = onlyLooks;
  }

  void run() throws Exception {
    parent.write("started");
    if (onlyLooks) {
      drain(source.quietMs());
      return;
    }
    long quietMs = source.quietMs();
    for (int rest = source.isEmpty() ? 0 : 1; rest > 0; ) {
      long before = brokers.batches + left.size();
      drain(quietMs);
      rest = source.countExcept(left, COUNT_MAX);
      if (rest == 0 || brokers.batches + left.size() > before) continue;
      if (quietMs > 1_000) throw new Obstacle(Obstacle.Kind.held, (rest == COUNT_MAX ? "at least " : "") + rest);
      quietMs *= 4;
    }
    brokers.receipts.settleAll(source.name);
  }

  /** The prefetch follows the size of the messages, so that large ones don't fill the memory. */
  private void drain(long quietMs) throws Exception {
    try (Link.Reader opened = reader = source.open(onlyLooks, BATCH_MIN)) {
      for (int size = BATCH_MIN, held = 0; ; ) {
        List<Message> batch = new ArrayList<>();
        long bytes = 0;
        for (Message next; batch.size() < size && bytes < BATCH_BYTES && (next = reader.next(batch.isEmpty() ? quietMs : GAP_MS)) != null; ) {
          batch.add(next);
          bytes += bytesOf(next);
        }
        if (batch.isEmpty()) return;
        if (onlyLooks) for (Message message : batch) reader.pass(message);
        held += handle(batch);
        if (refused >= REFUSED_MAX) throw new Obstacle(Obstacle.Kind.refused, "the first " + refused + " refusals are listed");
        size = (int) Math.max(1, Math.min(Math.min(4L * size, BATCH_MAX), BATCH_BYTES * (long) batch.size() / bytes));
        reader.setPrefetch(size + (onlyLooks ? 0 : held));
      }
    }
  }

  /** Returns how many of these messages stay. */
  private int handle(List<Message> batch) throws Exception {
    List<Item> known = new ArrayList<>(), fresh = new ArrayList<>();
    for (Message message : batch) {
      if (source.skips(message)) continue;
      Item item = new Item();
      item.original = message;
      item.key = source.keyOf(message);
      if (brokers.receipts.has(item.key) || brokers.receipts.has(Source.jobKeyOf(message))) known.add(item);
      else if (!left.contains(item.key) && prepare(item)) fresh.add(item);
    }
    if (!known.isEmpty()) parent.write("known", known.size());
    remove(known);
    return batch.size() - known.size() - store(fresh);
  }

  private boolean prepare(Item item) throws Exception {
    Message copy = item.copy = item.original.copy();
    Receipts receipts = brokers.receipts;
    if (!brokers.isBack && !receipts.keepsUserIds && copy.getUserID() != null && !copy.getUserID().equals(receipts.forcedUserId))
      throw new Obstacle(Obstacle.Kind.userId, Objects.toString(brokers.targetSide.user, ""));
    String why = source.address(copy);
    String own = receipts.queue.getPhysicalName();
    if (why == null && !(source instanceof SubscriptionSource) && List.of(own, "DLQ." + own).contains(item.target()))
      why = "it belongs to the queue of the receipts, which the mover deletes. Name an unused one with --receipts";
    if (why != null) leave(item, why);
    copy.setOriginalTransactionId(null);
    copy.setRedeliveryCounter(0);
    copy.setBrokerPath(null);
    copy.setJMSXGroupFirstForConsumer(false);
    return why == null;
  }

  private void leave(Item item, String why) throws Exception {
    left.add(item.key);
    parent.write("left", source.labelOf(item.original), why);
  }

  /** Returns how many have moved. */
  private int store(List<Item> items) throws Exception {
    int moved = 0;
    for (int size = items.size(); !items.isEmpty() && refused < REFUSED_MAX; ) {
      List<Item> some = items.subList(0, fitting(items.subList(0, Math.min(size, items.size()))));
      Map.Entry<Integer, Throwable> refusal = offer(some);
      if (refusal == null) {
        remove(some);
        moved += some.size();
        some.clear();
      } else if (refusal.getKey() < 0 && some.size() > 1) size = some.size() / 2;
      else {
        refused += 1;
        leave(items.remove(Math.max(refusal.getKey(), 0)), brokers.targetSide.title + " refuses it: " + Obstacle.textOf(refusal.getValue()));
      }
    }
    return moved;
  }

  /** Returns how many of them have space, so that none pushes another out of its queue. */
  private int fitting(List<Item> items) throws Exception {
    if (brokers.isBack) {
      int count = 1;
      long rest = brokers.cramped.contains(source.name) ? 0 : BACK_BYTES - items.get(0).copy.getSize();
      while (count < items.size() && (rest -= items.get(count).copy.getSize()) >= 0) count += 1;
      return count;
    }
    Map<String, long[]> space = new HashMap<>();
    for (int n = 0; n < items.size(); n += 1) {
      String target = items.get(n).target();
      if (!space.containsKey(target)) {
        parent.write("space", target);
        space.put(target, parent.read().stream().mapToLong(Long::parseLong).toArray());
      }
      long[] rest = space.get(target);
      if ((rest[0] -= 1) >= 0 && (rest[1] -= bytesOf(items.get(n).copy)) >= 0) continue;
      if (n == 0) throw new Obstacle(Obstacle.Kind.full, target);
      return n;
    }
    return items.size();
  }

  /** Returns null if the target takes all. Otherwise it takes none: returns the refusal with its message's index, or -1. */
  private Map.Entry<Integer, Throwable> offer(List<Item> items) throws Exception {
    Link target = brokers.target;
    Receipts.Receipt receipt = brokers.receipts.create(source.name);
    TransactionId transaction = target.begin();
    List<FutureResponse> answers = new ArrayList<>();
    for (Item item : items) {
      answers.add(target.send(item.copy, transaction));
      receipt.keys.add(item.key);
      receipt.counts.merge(item.target(), 1, Integer::sum);
    }
    try {
      for (int n = 0; n < items.size(); n += 1) {
        Throwable refusal = target.refusalOf(answers.get(n));
        if (refusal == null) continue;
        target.await(target.end(transaction, false));
        return Map.entry(n, refusal);
      }
      if (onlyLooks) {
        target.await(target.end(transaction, false));
        receipt.counts.forEach((queue, count) ->
            parent.write("moved", queue, count, items.stream().filter(item -> item.target().equals(queue)).mapToLong(item -> bytesOf(item.copy)).sum()));
        return null;
      }
      Throwable refusal = brokers.receipts.commit(transaction, receipt);
      return refusal == null ? null : Map.entry(-1, refusal);
    } catch (RequestTimedOutIOException waitsForSpace) {
      reader.close();
      brokers.close();
      if (brokers.isBack && items.size() > 1 && brokers.cramped.add(source.name))
        throw new IOException("ActiveMQ (its queue has no memory for a whole batch)");
      throw new Obstacle(Obstacle.Kind.full, String.join(", ", receipt.counts.keySet()));
    }
  }

  private void remove(List<Item> items) throws Exception {
    if (onlyLooks || items.isEmpty()) return;
    List<Message> messages = new ArrayList<>();
    List<String> keys = new ArrayList<>();
    for (Item item : items) {
      messages.add(item.original);
      keys.add(item.key);
    }
    source.remove(reader, messages);
    brokers.batches += 1;
    brokers.receipts.settle(keys);
  }

  private static long bytesOf(Message message) {
    long body = message.getContent() == null ? 0 : message.getContent().getLength();
    return HEADER_BYTES + body + (message.getMarshalledProperties() == null ? 0 : message.getMarshalledProperties().getLength());
  }
}

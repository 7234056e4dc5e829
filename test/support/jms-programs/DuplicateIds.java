import java.util.*;
import javax.jms.*;

/**
 * The manual's rule for duplicate IDs. ActiveMQ has none, so a program leaves out the sends that are repeats when it runs there.
 * A transaction with such a send ends before the next one begins.
 */
class DuplicateIds {
  static final String PROPERTY = "_AMQ_DUPL_ID";

  /** `fields`: for the observation. Its `origin` is a `new` message, or a received one with an `unchanged` or `changed` ID. */
  record Send(boolean isRepeat, String[] fields) {}

  final Set<String> committed = new HashSet<>(), pending = new HashSet<>();

  /** `received`: the message that it passes on, or null. */
  Send add(String to, Message message, Message received) throws JMSException {
    String id = message.getStringProperty(PROPERTY);
    String origin = received == null ? "new" : id.equals(received.getStringProperty(PROPERTY)) ? "unchanged" : "changed";
    // With an unchanged ID, it repeats only an earlier attempt to pass on the same message.
    String key = to + " " + id + (origin.equals("unchanged") ? " " + Program.nameOf(received) : "");
    boolean isRepeat = committed.contains(key) || !pending.add(key);
    String passesOn = received == null ? "" : Program.nameOf(received);
    return new Send(isRepeat, new String[] {"duplicateId=" + to + " " + id, "origin=" + origin, "isRepeat=" + isRepeat, "passesOn=" + passesOn});
  }

  void commit() {
    committed.addAll(pending);
    pending.clear();
  }

  void rollback() {
    pending.clear();
  }
}

import java.util.*;
import javax.jms.*;
import org.apache.activemq.command.ActiveMQMessage;

/** What a program with a fault has sent and seen, and the rules that judge it. */
class Ledger {
  enum Outcome { CONFIRMED, SHORT_LIVED, NOT_AWAITED, IN_DOUBT, NOT_SENT }

  record Batch(String to, List<String> names, Outcome outcome) {}

  final List<Batch> batches = new ArrayList<>();
  /** For each place and message, how often it came without JMSRedelivered. */
  final Map<String, Map<String, Integer>> seen = new HashMap<>();
  /** For each place and message, its values of brokerSequenceId. */
  final Map<String, Set<Long>> ids = new HashMap<>();

  synchronized void sent(String to, List<String> names, Outcome outcome) {
    batches.add(new Batch(to, names, outcome));
  }

  synchronized void seen(String place, Message message) throws JMSException {
    seen.computeIfAbsent(place, key -> new HashMap<>()).merge(Program.nameOf(message), message.getJMSRedelivered() ? 0 : 1, Integer::sum);
    long id = ((ActiveMQMessage) message).getMessageId().getBrokerSequenceId();
    ids.computeIfAbsent(place + Program.nameOf(message), key -> new HashSet<>()).add(id);
  }

  synchronized int countSeen(String place) {
    return seen.getOrDefault(place, Map.of()).size();
  }

  boolean lacksSome(Driver.Step check, Map<String, List<String>> found, Set<String> arrived) {
    return brokenRules(check, found, arrived).stream().anyMatch(rule -> rule.startsWith("lost") || rule.startsWith("partly"));
  }

  /** `found`: the messages that are `left`, `dead`, or passed `out`. `arrived`: those that count as confirmed without an answer. */
  synchronized List<String> brokenRules(Driver.Step check, Map<String, List<String>> found, Set<String> arrived) {
    Map<String, Integer> shown = seen.getOrDefault(check.get("from"), Map.of());
    var stored = new HashMap<String, Integer>();
    for (List<String> names : found.values()) for (String name : names) stored.merge(name, 1, Integer::sum);
    Set<String> dead = new HashSet<>(found.getOrDefault("dead", List.of()));
    var broken = new TreeMap<String, List<String>>();
    for (Batch batch : batches) {
      if (!batch.to().equals(check.get("to"))) continue;
      // Seeing a message in a transaction is not enough.
      List<String> kept = batch.names().stream().filter(name -> stored.containsKey(name) || (!check.has("out") && shown.containsKey(name))).toList();
      for (String name : batch.names()) {
        // The client may acknowledge a message that has just expired together with a later one. It is then no dead letter.
        boolean mayExpire = check.has("mayExpire");
        boolean isConfirmed = !mayExpire && (batch.outcome() == Outcome.CONFIRMED || (batch.outcome() == Outcome.NOT_AWAITED && arrived.contains(name)));
        String rule =
            isConfirmed && !kept.contains(name) ? "lost"
            : batch.outcome() == Outcome.IN_DOUBT && !kept.isEmpty() && !kept.contains(name) ? "partlyCommitted"
            : batch.outcome() == Outcome.NOT_SENT && kept.contains(name) ? "storedAfterRollback"
            : stored.getOrDefault(name, 0) > 1 ? "storedTwice"
            : shown.getOrDefault(name, 0) > 1 ? "repeatedUnmarked"
            : ids.getOrDefault(check.get("from") + name, Set.of()).size() > 1 ? "idChanged"
            : check.has("acknowledgesAll") && shown.containsKey(name) && found.get("left").contains(name) ? "acknowledgementLost"
            : mayExpire ? null
            : dead.contains(name) && check.has("neverGivesUp") ? "deadLetter"
            : dead.contains(name) && !shown.containsKey(name) ? "deadUnseen"
            : null;
        if (rule != null) broken.computeIfAbsent(rule, key -> new ArrayList<>()).add(name);
      }
    }
    return broken.entrySet().stream()
        .map(rule -> rule.getKey() + "=" + rule.getValue().size() + " of " + check.get("from") + ", such as " + rule.getValue().stream().limit(5).toList())
        .toList();
  }
}

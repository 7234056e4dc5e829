import java.io.*;
import java.util.*;
import org.apache.activemq.command.*;

/**
 * Runs the commands of `lockstep move` at both brokers. Each can be repeated, so it starts again after a lost connection.
 * The build joins the files of this directory into one, which Java 11 and later run as source. They use no class of JMS,
 * whose package differs between the versions of ActiveMQ.
 */
public class Mover {
  private static final long RETRY_MS = 500, FIRST_CONTACT_MS = 5_000;

  private final Parent parent;
  private final Brokers brokers;

  private Mover(Parent parent) throws Exception {
    this.parent = parent;
    brokers = new Brokers(parent);
  }

  public static void main(String[] args) throws Exception {
    Parent parent = new Parent();
    Mover mover = null;
    for (List<String> command = parent.read(); ; command = parent.read())
      try {
        if (mover == null) mover = new Mover(parent);
        mover.repeat(command);
        parent.write("done");
      } catch (Obstacle obstacle) {
        parent.write("obstacle", obstacle.kind, obstacle.getMessage());
      }
  }

  private void repeat(List<String> command) throws Exception {
    long since = 0, batches = -1;
    for (;;)
      try {
        brokers.open();
        run(command.get(0), command.subList(1, command.size()));
        return;
      } catch (IOException lost) {
        brokers.close();
        if (batches != brokers.batches) {
          batches = brokers.batches;
          since = System.currentTimeMillis();
          if (brokers.wereOpen) parent.write("waiting", Obstacle.textOf(lost));
        }
        long waitMs = brokers.wereOpen ? brokers.timeoutMs : Math.min(FIRST_CONTACT_MS, brokers.timeoutMs);
        if (System.currentTimeMillis() - since > waitMs) throw new Obstacle(Obstacle.Kind.unreachable, Obstacle.textOf(lost));
        Thread.sleep(RETRY_MS);
      }
  }

  private void run(String verb, List<String> words) throws Exception {
    switch (verb) {
      case "open":
        return;
      case "queues":
        for (String name : Inventory.announcedQueues(brokers.source, brokers.receipts.queue)) parent.write("item", name);
        return;
      case "filledQueues":
        for (String name : Inventory.filledQueues(brokers.source, words.get(0))) parent.write("item", name);
        return;
      case "retained":
        for (String name : Inventory.retainedTopics(brokers.source)) parent.write("item", name);
        return;
      case "subscriptions":
        for (ConsumerInfo one : Inventory.subscriptions(brokers.sourceSide)) {
          String topic = one.getDestination().getPhysicalName();
          parent.write("item", one.getClientId(), one.getSubscriptionName(), topic, one.getSelector(), one.isNoLocal());
        }
        return;
      case "counts":
        for (Object[] row : Counts.read(brokers.source, parent)) parent.write("item", row[0], row[1], row.length > 2 ? row[2] : "");
        return;
      case "create":
        brokers.target.change(new ActiveMQQueue(words.get(0)), DestinationInfo.ADD_OPERATION_TYPE);
        return;
      case "queue":
      case "deadLetters":
        QueueSource queue = new QueueSource(brokers, words, verb.equals("deadLetters"));
        new Transfer(brokers, parent, queue, brokers.isDryRun).run();
        if (queue.hasSeenFailure) parent.write("item");
        return;
      case "subscription":
      case "countSubscription":
        try (SubscriptionSource source = new SubscriptionSource(brokers, words)) {
          new Transfer(brokers, parent, source, brokers.isDryRun || verb.equals("countSubscription")).run();
        }
        return;
      case "scheduled":
        try (ScheduledSource source = new ScheduledSource(brokers)) {
          new Transfer(brokers, parent, source, brokers.isDryRun).run();
          source.requireNoHidden();
        }
        return;
      case "finish":
        brokers.finish(parent, Boolean.parseBoolean(words.get(0)));
        return;
      default:
        throw new IllegalArgumentException(verb);
    }
  }
}

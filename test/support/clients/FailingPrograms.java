import java.util.*;
import java.util.concurrent.*;
import javax.jms.*;
import javax.jms.Message;
import org.apache.activemq.*;
import org.apache.activemq.broker.BrokerFactory;
import org.apache.activemq.command.ActiveMQMessage;

/**
 * Generated programs that fail on their messages, for redelivery-plugin.test.ts. It starts the ActiveMQ of a conf directory. A line of input
 * has a URL and the number of programs, or `prefetch` in its place. A line of output is what one message has been through.
 */
public class FailingPrograms {
  enum Style { ROLLBACK, LISTENER_ROLLBACK, LISTENER_THROWS, REOPEN }

  static final long WAIT_MS = 120_000;

  public static void main(String[] args) throws Exception {
    BrokerFactory.createBroker("xbean:file:" + args[0] + "/activemq.xml?validate=false", true).waitUntilStarted();
    for (Scanner input = new Scanner(System.in); input.hasNext(); ) {
      String url = input.next(), what = input.next();
      if (what.equals("prefetch")) tryPrefetch(url);
      else {
        ExecutorService pool = Executors.newFixedThreadPool(24);
        List<Future<Collection<String>>> runs = new ArrayList<>();
        for (int seed = 1; seed <= Integer.parseInt(what); seed++) {
          int own = seed;
          runs.add(pool.submit(() -> run(url, own)));
        }
        for (var run : runs) run.get().forEach(System.out::println);
        pool.shutdown();
      }
      System.out.println("done " + url + " " + what + ".");
    }
    System.exit(0);
  }

  static Connection connect(String url, int ownRetries) throws JMSException {
    var factory = new ActiveMQConnectionFactory(url);
    factory.getRedeliveryPolicy().setMaximumRedeliveries(ownRetries);
    factory.getRedeliveryPolicy().setInitialRedeliveryDelay(0);
    factory.getRedeliveryPolicy().setRedeliveryDelay(0);
    Connection connection = factory.createConnection();
    connection.start();
    return connection;
  }

  static void fill(Connection connection, String queue, int count, int program) throws JMSException {
    Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
    MessageProducer producer = session.createProducer(session.createQueue(queue));
    for (int n = 0; n < count; n++) {
      Message message = session.createTextMessage("message " + n);
      message.setIntProperty("program", program);
      producer.send(message);
    }
    session.commit();
    session.close();
  }

  static Collection<String> run(String url, int seed) throws Exception {
    Random random = new Random(seed * 7919L);
    Style style = Style.values()[seed % Style.values().length];
    int ownRetries = random.nextInt(4), count = style == Style.REOPEN ? 1 : 1 + random.nextInt(3);
    String family = List.of("usual", "patient", "own").get(random.nextInt(3)), queue = family + ".q" + seed;
    Map<String, Integer> failures = new HashMap<>();
    for (int n = 0; n < count; n++) failures.put("message " + n, random.nextBoolean() ? 1_000 : random.nextInt(7));
    Map<String, List<String>> seen = new ConcurrentSkipListMap<>();
    CountDownLatch open = new CountDownLatch(count);
    Connection connection = connect(url, ownRetries), reader = connect(url, 0);
    fill(connection, queue, count, seed);

    Session letters = reader.createSession(false, Session.AUTO_ACKNOWLEDGE);
    for (String name : List.of("ActiveMQ.DLQ", queue + ".dead"))
      letters.createConsumer(letters.createQueue(name), "program = " + seed).setMessageListener(message -> {
        seen.get(textOf(message)).add("dead letter in " + name + " from " + ((ActiveMQMessage) message).getOriginalDestination());
        open.countDown();
      });

    java.util.function.Predicate<Message> succeeds = message -> {
      List<String> attempts = seen.computeIfAbsent(textOf(message), text -> new CopyOnWriteArrayList<>());
      attempts.add("attempt " + (((ActiveMQMessage) message).getRedeliveryCounter() + 1));
      if (attempts.size() <= failures.get(textOf(message))) return false;
      attempts.add("processed");
      return true;
    };
    boolean isTransacted = style != Style.LISTENER_THROWS;
    Session session = connection.createSession(isTransacted, isTransacted ? Session.SESSION_TRANSACTED : Session.AUTO_ACKNOWLEDGE);
    MessageListener process = message -> {
      try {
        boolean hasSucceeded = succeeds.test(message);
        if (!isTransacted && !hasSucceeded) throw new java.lang.IllegalStateException("it makes no sense");
        if (isTransacted && hasSucceeded) session.commit();
        else if (isTransacted) session.rollback();
        if (hasSucceeded) open.countDown();
      } catch (JMSException failure) {
        throw new RuntimeException(failure);
      }
    };
    MessageConsumer consumer = session.createConsumer(session.createQueue(queue));
    if (style == Style.LISTENER_ROLLBACK || style == Style.LISTENER_THROWS) consumer.setMessageListener(process);
    else
      for (long end = System.currentTimeMillis() + WAIT_MS; open.getCount() > 0 && System.currentTimeMillis() < end; ) {
        Message message = consumer.receive(50);
        if (message == null) continue;
        process.onMessage(message);
        if (style != Style.REOPEN) continue;
        consumer.close();
        consumer = session.createConsumer(session.createQueue(queue));
      }
    if (!open.await(WAIT_MS, TimeUnit.MILLISECONDS)) seen.put("the rest", List.of("never ended"));
    connection.close();
    reader.close();
    List<String> lines = new ArrayList<>();
    seen.forEach((text, attempts) -> lines.add(queue + " " + style + " with " + ownRetries + " own retries, " + text + ": " + attempts));
    return lines;
  }

  /** The queues `fair.*` have a prefetch of 1, and the client has its default. */
  static void tryPrefetch(String url) throws Exception {
    Connection connection = connect(url, 0);
    for (int mode : List.of(Session.SESSION_TRANSACTED, Session.CLIENT_ACKNOWLEDGE, Session.DUPS_OK_ACKNOWLEDGE, Session.AUTO_ACKNOWLEDGE)) {
      String queue = "fair.mode" + mode;
      fill(connection, queue, 30, 0);
      Session idle = connection.createSession(false, Session.AUTO_ACKNOWLEDGE), busy = connection.createSession(mode == 0, mode);
      var waiting = (org.apache.activemq.ActiveMQMessageConsumer) idle.createConsumer(idle.createQueue(queue));
      // A consumer that does not pull gets its first message a little later.
      while (waiting.getMessageSize() == 0) Thread.sleep(10);
      MessageConsumer consumer = busy.createConsumer(busy.createQueue(queue));
      int received = 0;
      while (received < 29 && consumer.receive(20_000) != null) received += 1;
      System.out.println("mode " + mode + " received " + received + " in one batch, and then " + consumer.receiveNoWait());
    }
    connection.close();
  }

  static String textOf(Message message) {
    try {
      return ((TextMessage) message).getText();
    } catch (JMSException failure) {
      throw new RuntimeException(failure);
    }
  }
}

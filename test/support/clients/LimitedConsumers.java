import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.jms.*;
import javax.jms.Message;
import javax.jms.Queue;
import org.apache.activemq.*;

/**
 * Consumers of queues whose prefetchMax is 4, for system/openwire.test.ts. Argument: a failover URL. Each takes 12 jobs, and
 * tries its first one again after five others have expired. It prints the consumers that have not finished.
 */
public class LimitedConsumers {
  static final int JOBS = 12;

  public static void main(String[] args) throws Exception {
    var unfinished = new ConcurrentSkipListSet<String>();
    var threads = new ArrayList<Thread>();
    for (String mode : List.of("transacted", "client", "individual", "auto", "dupsOk", "optimized"))
      for (int batch : List.of("transacted", "client", "individual").contains(mode) ? List.of(1, 6) : List.of(1))
        for (String style : List.of("listener", "receive", "late")) {
          String name = mode + "-" + batch + "-" + style;
          unfinished.add(name);
          threads.add(new Thread(() -> {
            try {
              if (finishes(args[0], name, mode, batch, style)) unfinished.remove(name);
            } catch (Exception failure) {
              failure.printStackTrace();
            }
          }));
        }
    for (Thread thread : threads) thread.start();
    for (Thread thread : threads) thread.join();
    System.out.println("unfinished " + unfinished);
    System.exit(0);
  }

  static boolean finishes(String url, String name, String mode, int batch, String style) throws Exception {
    var factory = new ActiveMQConnectionFactory(url);
    factory.setOptimizeAcknowledge(mode.equals("optimized"));
    Connection connection = factory.createConnection();
    connection.start();
    Session session = connection.createSession(mode.equals("transacted"), switch (mode) {
      case "transacted" -> Session.SESSION_TRANSACTED;
      case "client" -> Session.CLIENT_ACKNOWLEDGE;
      case "individual" -> ActiveMQSession.INDIVIDUAL_ACKNOWLEDGE;
      case "dupsOk" -> Session.DUPS_OK_ACKNOWLEDGE;
      default -> Session.AUTO_ACKNOWLEDGE;
    });
    Queue queue = session.createQueue(name);
    Session sending = connection.createSession(true, Session.SESSION_TRANSACTED);
    MessageProducer producer = sending.createProducer(queue);
    for (int n = 0; n < JOBS; n += 1) {
      producer.send(sending.createTextMessage("job " + n));
      for (int brief = 0; n == 0 && brief < 5; brief += 1)
        producer.send(sending.createTextMessage("brief"), DeliveryMode.PERSISTENT, 4, 3_000);
    }
    sending.commit();

    Set<String> done = ConcurrentHashMap.newKeySet();
    var finished = new CountDownLatch(1);
    var isFirst = new AtomicBoolean(true);
    var open = new ArrayList<TextMessage>();
    MessageListener work = message -> {
      try {
        if (isFirst.getAndSet(false)) {
          Thread.sleep(3_500);
          if (session.getTransacted()) session.rollback();
          else session.recover();
          // With automatic acknowledgement, a received message does not come again.
          if (style.equals("listener") || List.of("transacted", "client", "individual").contains(mode)) return;
        }
        open.add((TextMessage) message);
        if (open.size() < batch) return;
        if (session.getTransacted()) session.commit();
        for (TextMessage one : open) {
          one.acknowledge();
          done.add(one.getText());
        }
        open.clear();
        if (done.size() == JOBS) finished.countDown();
      } catch (JMSException | InterruptedException failure) {
        failure.printStackTrace();
      }
    };
    MessageConsumer consumer = session.createConsumer(queue);
    if (style.equals("listener")) consumer.setMessageListener(work);
    if (style.equals("late")) Thread.sleep(500);
    for (Message next; !style.equals("listener") && done.size() < JOBS && (next = consumer.receive(60_000)) != null;)
      work.onMessage(next);
    return finished.await(style.equals("listener") ? 60 : 0, TimeUnit.SECONDS);
  }
}

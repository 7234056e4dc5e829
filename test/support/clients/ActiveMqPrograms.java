import java.io.IOException;
import java.util.*;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import javax.jms.*;
import javax.jms.Message;
import javax.jms.Queue;
import org.apache.activemq.*;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.network.NetworkConnector;
import org.apache.activemq.transport.DefaultTransportListener;
import org.apache.activemq.transport.failover.FailoverTransport;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.*;

/** Programs with ActiveMQ's own libraries, for system/openwire.test.ts. Arguments: the program, a failover URL and a number. */
public class ActiveMqPrograms {
  static ActiveMQConnectionFactory factory;

  public static void main(String[] args) throws Exception {
    Thread.currentThread().setUncaughtExceptionHandler((thread, failure) -> {
      failure.printStackTrace();
      System.exit(1);
    });
    factory = new ActiveMQConnectionFactory(args[1]);
    if (args[0].equals("spring")) spring(Integer.parseInt(args[2]));
    else if (args[0].equals("tracked")) tracked(args[1], Integer.parseInt(args[2]));
    else if (args[0].equals("replayed")) replayed(Integer.parseInt(args[2]));
    else bridge(args[1], Integer.parseInt(args[2]));
    System.exit(0);
  }

  /** Transacted listeners pass each order on and reply to it, through this many takeovers. One order always fails. */
  static void spring(int takeovers) throws Exception {
    factory.getRedeliveryPolicy().setInitialRedeliveryDelay(20);
    factory.getRedeliveryPolicy().setRedeliveryDelay(20);
    var listeners = new DefaultMessageListenerContainer();
    listeners.setConnectionFactory(factory);
    listeners.setDestinationName("orders");
    listeners.setSessionTransacted(true);
    listeners.setConcurrency("4-4");
    listeners.setErrorHandler(failure -> {});
    listeners.setMessageListener((SessionAwareMessageListener<TextMessage>) (order, session) -> {
      if (order.getText().equals("bad")) throw new IllegalArgumentException();
      MessageProducer producer = session.createProducer(null);
      for (Destination to : List.of(session.createQueue("shipped"), order.getJMSReplyTo()))
        producer.send(to, session.createTextMessage(order.getText()));
      producer.close();
    });
    listeners.afterPropertiesSet();
    listeners.start();

    var connection = (ActiveMQConnection) factory.createConnection();
    Session session = sessionOf(connection);
    Queue replyTo = session.createTemporaryQueue();
    var interruptions = new AtomicInteger();
    connection.addTransportListener(new DefaultTransportListener() {
      public void transportInterupted() { interruptions.incrementAndGet(); }
    });
    var template = new JmsTemplate(new CachingConnectionFactory(factory));
    template.convertAndSend("orders", "bad");
    System.out.println("dead letter " + ((TextMessage) template.receive("DLQ.orders")).getText());
    template.convertAndSend("prefetched", "unseen");
    Session holding = sessionOf(new ActiveMQConnectionFactory(
        factory.getBrokerURL() + "?maxReconnectAttempts=0&startupMaxReconnectAttempts=100").createConnection());
    var holder = (ActiveMQMessageConsumer) holding.createConsumer(holding.createQueue("prefetched"));
    while (holder.getMessageSize() == 0) Thread.sleep(10);
    int sent = 0;
    for (int done = 0; done <= takeovers; done += 1)
      for (int n = 0, before = 0; n <= 100 || (done < takeovers && interruptions.get() == before); n += 1) {
        template.convertAndSend("orders", "" + sent++, order -> {
          order.setJMSReplyTo(replyTo);
          return order;
        });
        if (n != 100) continue;
        // This waits until its connection is back too.
        session.createProducer(null).close();
        before = interruptions.get();
        System.out.println("ready " + done);
      }
    for (Queue queue : List.of(replyTo, session.createQueue("shipped")))
      System.out.println("missing " + (sent - new HashSet<>(read(session, queue, sent)).size()));
    connection.getRedeliveryPolicy().setMaximumRedeliveries(0);
    Session strict = connection.createSession(true, Session.SESSION_TRANSACTED);
    System.out.println("redelivered " + strict.createConsumer(strict.createQueue("prefetched")).receive().getJMSRedelivered());
    strict.commit();
    connection.close();
  }

  /** Sends and consumes this many orders, and then consumes as many again on the same connection. */
  static void replayed(int count) throws Exception {
    Session session = sessionOf(factory.createConnection());
    Queue queue = session.createQueue("orders");
    for (int n = 0; n < count; n += 1) session.createProducer(queue).send(session.createTextMessage("" + n));
    MessageConsumer consumer = session.createConsumer(queue);
    for (String round : List.of("sent", "replayed")) {
      var texts = new ArrayList<String>();
      var ids = new HashSet<String>();
      while (texts.size() < count) {
        var message = (TextMessage) consumer.receive();
        texts.add(message.getText());
        ids.add(message.getJMSMessageID());
      }
      System.out.println(round + " " + texts + " with " + ids.size() + " IDs");
    }
    session.close();
  }

  /** Non-persistent messages go one at a time to a consumer that shows repeats. The producer causes its first reconnection itself. */
  static void tracked(String url, int reconnections) throws Exception {
    factory.setCheckForDuplicates(false);
    var receiving = factory.createConnection();
    receiving.start();
    Session session = receiving.createSession(false, Session.CLIENT_ACKNOWLEDGE);
    Queue queue = session.createQueue("tracked");
    MessageConsumer consumer = session.createConsumer(queue);
    var sending = (ActiveMQConnection) new ActiveMQConnectionFactory(url + "?trackMessages=true").createConnection();
    Session own = sessionOf(sending);
    MessageProducer producer = own.createProducer(queue);
    producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT);
    var resumed = new Semaphore(0);
    sending.addTransportListener(new DefaultTransportListener() {
      public void transportResumed() { resumed.release(); }
    });
    var unexpected = new ArrayList<String>();
    for (int done = 0; ; done += 1) {
      for (int n = 0; n < 20; n += 1) {
        String text = done + "." + n;
        producer.send(own.createTextMessage(text));
        for (boolean isLast = false; !isLast;) {
          var next = (TextMessage) consumer.receive();
          next.acknowledge();
          isLast = next.getText().equals(text);
          if (!isLast) unexpected.add(next.getText());
        }
      }
      if (done == reconnections) break;
      // Its answer comes when the acknowledgements before it are committed.
      session.createTemporaryQueue().delete();
      System.out.println("ready " + done);
      if (done == 0) sending.getTransport().narrow(FailoverTransport.class).handleTransportFailure(new IOException());
      resumed.acquire();
      // This waits until the consumer is back too.
      session.createProducer(null).close();
    }
    System.out.println("unexpected " + unexpected);
  }

  /** A broker with a backlog hands it over. Each line of input lets the next third go. */
  static void bridge(String url, int count) throws Exception {
    var broker = new BrokerService();
    broker.setPersistent(false);
    broker.setUseJmx(false);
    broker.start();
    Session old = sessionOf(new ActiveMQConnectionFactory("vm://localhost").createConnection());
    MessageProducer producer = old.createProducer(old.createQueue("orders.eu"));
    NetworkConnector bridge = broker.addNetworkConnector(url.replace("failover", "masterslave"));
    bridge.setBrokerName(broker.getBrokerName());
    bridge.setStaticBridge(true);
    bridge.addStaticallyIncludedDestination(new ActiveMQQueue("orders.>"));
    var handedOver = broker.getDestination(new ActiveMQQueue("orders.eu")).getDestinationStatistics().getDequeues();
    bridge.start();
    for (int third = 0, n = 0; third < 3; third += 1) {
      System.in.read();
      for (; n < count * (third + 1) / 3; n += 1) producer.send(old.createTextMessage("" + n));
      while (handedOver.getCount() < (third == 2 ? count : n - count / 4)) Thread.sleep(1);
      System.out.println("ready " + third);
    }
    Connection connection = factory.createConnection();
    List<Integer> numbers = read(sessionOf(connection), new ActiveMQQueue("orders.eu"), count);
    System.out.println("misplaced " + java.util.stream.IntStream.range(0, count).filter(n -> numbers.get(n) != n).count());
    connection.close();
  }

  static Session sessionOf(Connection connection) throws JMSException {
    connection.start();
    return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
  }

  static List<Integer> read(Session session, Queue queue, int count) throws JMSException {
    MessageConsumer consumer = session.createConsumer(queue);
    List<Integer> numbers = new ArrayList<>();
    for (Message next; numbers.size() < count && (next = consumer.receive(60_000)) != null; )
      numbers.add(Integer.valueOf(((TextMessage) next).getText()));
    return numbers;
  }
}

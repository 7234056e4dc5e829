import java.io.*;
import java.net.URI;
import java.util.*;
import javax.jms.*;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.broker.BrokerFactory;
import org.apache.activemq.command.ActiveMQDestination;

/**
 * Starts ActiveMQ from a conf directory, and tries what users may do there and at another broker.
 * Arguments: the directory, and destinations such as queue://a. Each user finds only the declared topics.
 * A line of its input has a URL, a user and a password. It answers with a line for each allowed action, and then `done` and that line.
 */
public class ActiveMqRights {
  public static void main(String[] args) throws Exception {
    // The threads of the broker would keep the program alive.
    Thread.currentThread().setUncaughtExceptionHandler((thread, failure) -> {
      failure.printStackTrace();
      System.exit(1);
    });
    System.setProperty("java.security.auth.login.config", args[0] + "/login.config");
    var broker = BrokerFactory.createBroker(new URI("xbean:file:" + args[0] + "/activemq.xml?validate=false"), true);
    var destinations = new ActiveMQDestination[args.length - 1];
    for (int n = 1; n < args.length; n++) destinations[n - 1] = ActiveMQDestination.createDestination(args[n], ActiveMQDestination.QUEUE_TYPE);
    var declared = List.of(broker.getDestinations());
    // For each URL, the first temporary destination of each kind. Its connection stays open, so that others can reply.
    var replyTo = new HashMap<String, Destination>();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      boolean isActiveMq = words[0].endsWith(":" + broker.getTransportConnectors().get(0).getUri().getPort());
      var factory = new ActiveMQConnectionFactory(words[0]);
      factory.setWatchTopicAdvisories(false);
      factory.setAlwaysSyncSend(true);
      Connection connection = words.length == 1 ? factory.createConnection(null, null) : factory.createConnection(words[1], words[2]);
      attempt("login", () -> {
        Session session = logIn(connection, isActiveMq);
        MessageProducer producer = session.createProducer(null);
        for (var destination : destinations) {
          attempt("receive " + destination, () -> session.createConsumer(destination).close());
          attempt("send " + destination, () -> producer.send(destination, session.createMessage()));
        }
        for (String kind : List.of("queue", "topic")) {
          attempt("receive temporary " + kind, () -> {
            Destination own = kind.equals("queue") ? session.createTemporaryQueue() : session.createTemporaryTopic();
            session.createConsumer(own).close();
            replyTo.putIfAbsent(words[0] + kind, own);
          });
          Destination first = replyTo.get(words[0] + kind);
          if (first != null) attempt("send temporary " + kind, () -> producer.send(first, session.createMessage()));
        }
        attempt("receive from the composite topic", () -> {
          Topic topic = session.createTopic("composite");
          MessageConsumer consumer = session.createConsumer(topic);
          producer.send(topic, session.createMessage());
          // ActiveMQ accepts a consumer that gets nothing, and counts before it confirms a send.
          if (isActiveMq && broker.getDestination((ActiveMQDestination) topic).getDestinationStatistics().getEnqueues().getCount() == 0)
            throw new JMSSecurityException("it only forwards");
          connection.start();
          consumer.receive();
          consumer.close();
        });
      });
      for (var destination : destinations) if (destination.isTopic() && !declared.contains(destination)) broker.removeDestination(destination);
      System.out.println("done " + line + ".");
    }
    System.exit(0);
  }

  /** ActiveMQ sometimes closes the socket before it has sent its refusal. The other broker must always answer. */
  static Session logIn(Connection connection, boolean isActiveMq) throws JMSException {
    try {
      return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    } catch (JMSException failure) {
      if (isActiveMq && failure.getCause() instanceof IOException) throw new JMSSecurityException("closed without an answer");
      throw failure;
    }
  }

  interface Action {
    void run() throws Exception;
  }

  /** Any other exception ends the program. */
  static void attempt(String name, Action action) throws Exception {
    try {
      action.run();
      System.out.println(name);
    } catch (JMSSecurityException denied) {
    }
  }
}

import java.io.*;
import java.security.KeyStore;
import java.util.*;
import javax.jms.*;
import javax.jms.Message;
import org.apache.activemq.*;
import org.apache.activemq.broker.BrokerFactory;
import org.apache.activemq.command.*;

/** A site's ActiveMQ and its programs, for activemq-site.ts. Each line of input is a step: a verb, a name and options, with tabs. */
public class ActiveMqSite {
  static final Map<String, String> options = new HashMap<>();
  static ActiveMQConnection connection;

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    int number = 0;
    for (String line; (line = input.readLine()) != null; System.out.println("step " + ++number + " done")) {
      String[] words = line.split("\t");
      options.clear();
      for (int n = 2; n < words.length; n += 2) options.put(words[n], words[n + 1]);
      try {
        step(words[0], words[1]);
      } catch (Exception failure) {
        System.out.println("= failed " + failure.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  static int number(String key, int otherwise) {
    return options.containsKey(key) ? Integer.parseInt(options.get(key)) : otherwise;
  }

  static void step(String verb, String name) throws Exception {
    if (verb.equals("broker")) BrokerFactory.createBroker("xbean:file:" + name, true).waitUntilStarted();
    else if (verb.equals("trust")) trust(name);
    else if (verb.equals("connect")) connect(name);
    else if (verb.equals("close")) connection.close();
    else {
      Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
      ActiveMQDestination to = ActiveMQDestination.createDestination(name, ActiveMQDestination.QUEUE_TYPE);
      try {
        if (verb.equals("send")) send(session, to);
        else if (verb.equals("browse"))
          for (var all = session.createBrowser((ActiveMQQueue) to).getEnumeration(); all.hasMoreElements(); ) show((Message) all.nextElement());
        else receive(session, to, verb);
      } finally {
        if (!verb.equals("hold")) session.close();
      }
    }
  }

  /** Writes all.ts, with the certificates of the key stores in this directory. */
  static void trust(String directory) throws Exception {
    char[] password = options.get("storePassword").toCharArray();
    KeyStore all = KeyStore.getInstance("PKCS12");
    all.load(null, null);
    for (String name : options.get("names").split(","))
      all.setCertificateEntry(name, KeyStore.getInstance(new File(directory, name + ".ks"), password).getCertificate(name));
    try (var file = new FileOutputStream(new File(directory, "all.ts"))) {
      all.store(file, password);
    }
  }

  static void connect(String url) throws Exception {
    try {
      if (connection != null) connection.close();
    } catch (JMSException lostBefore) {
      connection = null;
    }
    var factory = new ActiveMQSslConnectionFactory(url);
    if (options.containsKey("trustStore")) factory.setTrustStore(options.get("trustStore"));
    if (options.containsKey("keyStore")) factory.setKeyStore(options.get("keyStore"));
    factory.setTrustStorePassword(options.get("storePassword"));
    factory.setKeyStorePassword(options.get("storePassword"));
    factory.getRedeliveryPolicy().setMaximumRedeliveries(0);
    connection = (ActiveMQConnection) factory.createConnection(options.get("user"), options.get("password"));
    if (options.containsKey("clientId")) connection.setClientID(options.get("clientId"));
    connection.start();
  }

  /** Every third message is not persistent, if `mixed` is set. */
  static void send(Session session, Destination to) throws Exception {
    MessageProducer producer = session.createProducer(to);
    int count = number("count", 1);
    for (int n = 0; n < count; n += 1) {
      Message message = session.createTextMessage(options.getOrDefault(n == count - 1 ? "last" : "", "m") + n + " ".repeat(number("size", 0)));
      message.setIntProperty("n", n);
      message.setJMSType("order");
      message.setJMSCorrelationID("c" + n);
      message.setJMSReplyTo(new ActiveMQQueue("replies"));
      for (String key : options.keySet()) if (key.matches("_?AMQ_.*|JMSX.*|ActiveMQ.*")) message.setStringProperty(key, options.get(key));
      boolean isPersistent = !options.containsKey("mixed") || n % 3 != 1;
      producer.send(message, isPersistent ? DeliveryMode.PERSISTENT : DeliveryMode.NON_PERSISTENT, number("priority", 4), number("ttl", 0));
      if (options.containsKey("show")) show(message);
      if (n % 100 == 99) session.commit();
    }
    session.commit();
  }

  /** Waits for `count` messages, and then briefly for further ones. */
  static void receive(Session session, Destination from, String verb) throws Exception {
    MessageConsumer consumer = options.containsKey("durable")
        ? session.createDurableSubscriber((Topic) from, options.get("durable"), options.get("selector"), false)
        : session.createConsumer(from);
    Message message;
    for (int n = 0; (message = consumer.receive(n < number("count", 0) ? 30_000 : 150)) != null; n += 1) {
      show(message);
      if (verb.equals("reject")) session.rollback();
      else if (verb.equals("receive") && n % 100 == 99) session.commit();
    }
    if (verb.equals("receive")) session.commit();
  }

  static void show(Message any) throws Exception {
    var message = (ActiveMQTextMessage) any;
    System.out.println("= " + message.getText().trim() + " to=" + message.getJMSDestination() + " id=" + message.getJMSMessageID()
        + " time=" + message.getJMSTimestamp() + " expires=" + message.getJMSExpiration() + " mode=" + message.getJMSDeliveryMode()
        + " priority=" + message.getJMSPriority() + " type=" + message.getJMSType() + " correlation=" + message.getJMSCorrelationID()
        + " reply=" + message.getJMSReplyTo() + " group=" + message.getGroupID() + " " + new TreeMap<>(message.getProperties()).toString().replace('\n', ' ')
        + " user=" + message.getUserID());
  }
}

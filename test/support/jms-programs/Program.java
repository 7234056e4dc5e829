import java.util.*;
import java.util.concurrent.*;
import java.util.stream.Collectors;
import javax.jms.*;
import javax.jms.Message;
import org.apache.activemq.*;
import org.apache.activemq.command.*;

/** What both kinds of program share: connections, sessions, destinations and the output. */
abstract class Program {
  static final List<String> MODES = List.of("transacted", "auto", "client", "dupsOk", "individual");
  /** The longest wait for something that must happen. */
  static final int PATIENCE_MS = 40_000;

  /** It replaces each @ in a name, so that programs share no destination. */
  final String job;
  final Map<String, ActiveMQConnection> connections = new LinkedHashMap<>();
  final Map<String, Session> sessions = new HashMap<>();
  final Map<String, Adapter> adapters = new HashMap<>();
  final Map<String, Destination> temporaries = new ConcurrentHashMap<>();
  volatile int stepNumber;
  /** No further step is performed. */
  volatile boolean hasEnded;

  Program(Driver.Step run) {
    job = run.name();
  }

  /** Returns the brokers for a failover URL. */
  abstract String addresses(Driver.Step connect) throws Exception;

  abstract void perform(Driver.Step step) throws Exception;

  void run(List<Driver.Step> steps) throws Exception {
    for (Driver.Step step : steps) {
      Thread call = Driver.spawn(() -> {
        try {
          if (step.verb().equals("connect")) connect(step);
          else if (step.verb().equals("session")) sessions.put(step.name(), session(connections.get(step.get("on")), step.get("mode")));
          else perform(step);
        } catch (Exception failure) {
          report("exception=" + failure.getClass().getName(), "text=" + failure.getMessage());
        }
      });
      call.join(3 * PATIENCE_MS);
      if (call.isAlive()) endWith("hangs=" + Arrays.toString(call.getStackTrace()));
      if (hasEnded) break;
      stepNumber++;
    }
    hasEnded = true;
    for (Adapter adapter : adapters.values()) Driver.spawn(adapter::stop).join(PATIENCE_MS);
    for (Connection connection : connections.values()) Driver.spawn(connection::close).join(PATIENCE_MS);
    System.out.println(job + "\tend");
  }

  void endWith(String field) {
    report(field);
    hasEnded = true;
  }

  void report(String... fields) {
    if (hasEnded) return;
    String line = job + "\t" + stepNumber + "\t" + String.join("\t", fields).replace(job, "@");
    System.out.println(line.replaceAll("[^\t -~]", "?"));
  }

  void connect(Driver.Step step) throws Exception {
    ActiveMQConnection connection = open(addresses(step), step.get("options"), step.name(), step.has("xa"));
    connection.setExceptionListener(failure -> report("exceptionListener=" + failure.getMessage()));
    connections.put(step.name(), connection);
  }

  ActiveMQConnection open(String addresses, String options, String clientId, boolean isXa) throws JMSException {
    String url = urlOf(addresses, options);
    var factory = isXa ? new ActiveMQXAConnectionFactory(url) : new ActiveMQConnectionFactory(url);
    factory.setTrustedPackages(List.of("java"));
    var connection = (ActiveMQConnection) factory.createConnection();
    connection.setClientID(job + clientId);
    connection.start();
    return connection;
  }

  static String urlOf(String addresses, String options) {
    return "failover:(" + addresses + ")?maxReconnectDelay=100&" + options;
  }

  static String addressesOf(String ports) {
    return Arrays.stream(ports.split(",")).map(port -> "tcp://127.0.0.1:" + port).collect(Collectors.joining(","));
  }

  static Session session(Connection connection, String mode) throws JMSException {
    if (mode.equals("xa")) return ((XAConnection) connection).createXASession();
    return connection.createSession(mode.equals("transacted"), MODES.indexOf(mode));
  }

  XASession xaSession(String connection) throws JMSException {
    return (XASession) session(connections.get(connection), "xa");
  }

  Destination destination(String name) {
    Destination temporary = temporaries.get(name);
    return temporary != null ? temporary : ActiveMQDestination.createDestination(name.replace("@", job), ActiveMQDestination.QUEUE_TYPE);
  }

  MessageConsumer consumer(Session session, Driver.Step step) throws JMSException {
    Destination from = destination(step.get("from"));
    if (step.has("durable")) return session.createDurableSubscriber((Topic) from, step.get("durable"), step.get("selector"), step.has("noLocal"));
    return session.createConsumer(from, step.get("selector"), step.has("noLocal"));
  }

  /** Each message has its name as its correlation ID. */
  static String nameOf(Message message) {
    return ((ActiveMQMessage) message).getCorrelationId();
  }
}

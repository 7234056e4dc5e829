import com.sun.tools.attach.*;
import java.io.IOException;
import java.util.*;
import java.util.concurrent.*;
import javax.management.*;
import javax.management.remote.*;
import org.apache.activemq.command.*;

/**
 * Reads ActiveMQ's own numbers of messages. Only these show every queue, because that of a virtual topic with a wildcard in its
 * name has no advisory. A row has the number, and then a queue's name, or a subscription's name and client ID. A row
 * with an empty name says that ActiveMQ has no scheduler.
 */
class Counts {
  private static final long PLUGIN_MS = 1_000;

  static List<Object[]> read(Link link, Parent parent) throws Exception {
    String addresses = parent.setting("jmx.addresses");
    if (addresses == null) return fromPlugin(link);
    List<String> failures = new ArrayList<>();
    for (String address : addresses.split(" ")) {
      // JMX has no timeout of its own.
      FutureTask<List<Object[]>> task = new FutureTask<>(() -> fromJmx(address, parent, link.brokerId()));
      new Thread(task).start();
      try {
        return task.get(link.side.timeoutMs, TimeUnit.MILLISECONDS);
      } catch (TimeoutException silent) {
        failures.add(address + " (it is not responding)");
      } catch (ExecutionException failure) {
        Throwable cause = failure;
        while (cause.getCause() != null) cause = cause.getCause();
        failures.add(address + " (" + Obstacle.textOf(cause) + ")");
      }
    }
    // After a failover, this throws, so that the command starts again with the new master.
    link.check();
    throw new Obstacle(Obstacle.Kind.jmx, String.join(" and ", failures));
  }

  private static List<Object[]> fromJmx(String address, Parent parent, String brokerId) throws Exception {
    String[] login = { parent.setting("jmx.user"), parent.setting("jmx.password") };
    Map<String, ?> options = login[0] == null ? Map.of() : Map.of(JMXConnector.CREDENTIALS, login);
    try (JMXConnector connector = JMXConnectorFactory.connect(new JMXServiceURL(urlOf(address)), options)) {
      MBeanServerConnection beans = connector.getMBeanServerConnection();
      for (ObjectName broker : beans.queryNames(new ObjectName("*:type=Broker,brokerName=*"), null)) {
        if ((Boolean) beans.getAttribute(broker, "Slave") || !brokerId.equals(beans.getAttribute(broker, "BrokerId"))) continue;
        List<Object[]> rows = rowsOf(beans, broker, "Queues", "QueueSize", "Name");
        for (String list : List.of("DurableTopicSubscribers", "InactiveDurableTopicSubscribers"))
          rows.addAll(rowsOf(beans, broker, list, "PendingQueueSize", "SubscriptionName", "ClientId"));
        if (beans.getAttribute(broker, "JMSJobScheduler") == null) rows.add(new Object[] { 0, "" });
        // The mover's own queue always exists.
        if (rows.stream().anyMatch(row -> parent.setting("receipts").equals(row[1]))) return rows;
        throw new IOException("it hides queues, for example with suppressMBean");
      }
    }
    throw new IOException("it is not the master at activemq.url, or has useJmx=\"false\"");
  }

  private static List<Object[]> rowsOf(MBeanServerConnection beans, ObjectName broker, String list, String... columns) throws Exception {
    List<Object[]> rows = new ArrayList<>();
    for (ObjectName bean : (ObjectName[]) beans.getAttribute(broker, list))
      try {
        Object[] row = new Object[columns.length];
        for (int n = 0; n < row.length; n += 1) row[n] = beans.getAttribute(bean, columns[n]);
        rows.add(row);
      } catch (InstanceNotFoundException deleted) {
        // It has no messages any more.
      }
    return rows;
  }

  /** Attaches only to a process that Java lists, because the signal for that would end any other. */
  private static String urlOf(String address) throws Exception {
    if (address.startsWith("service:")) return address;
    if (address.contains(":")) return "service:jmx:rmi:///jndi/rmi://" + address + "/jmxrmi";
    if (VirtualMachine.list().stream().noneMatch(one -> one.id().equals(address)))
      throw new IOException("this user sees no Java process with this ID");
    VirtualMachine process = VirtualMachine.attach(address);
    try {
      return process.startLocalManagementAgent();
    } finally {
      process.detach();
    }
  }

  /** A request about the broker shows whether the plugin exists, and marks the end. It goes to a topic, where nothing stays. */
  private static List<Object[]> fromPlugin(Link link) throws Exception {
    ActiveMQTopic broker = new ActiveMQTopic("ActiveMQ.Statistics.Broker");
    ActiveMQTempQueue replies = new ActiveMQTempQueue(link.id, link.newId().getProducerSequenceId());
    link.change(replies, DestinationInfo.ADD_OPERATION_TYPE);
    try (Link.Reader reader = link.read(link.consumerOf(replies, Short.MAX_VALUE))) {
      if (!ask(link, broker, replies) || reader.next(PLUGIN_MS) == null
          || !ask(link, new ActiveMQQueue("ActiveMQ.Statistics.Destination.>"), replies) || !ask(link, broker, replies))
        throw new Obstacle(Obstacle.Kind.uncounted, "");
      List<Object[]> rows = new ArrayList<>();
      for (Message reply; (reply = reader.next(link.side.timeoutMs)) != null; reader.remove(List.of(reply))) {
        Map<String, Object> values = ((ActiveMQMapMessage) reply).getContentMap();
        String name = Objects.toString(values.get("destinationName"), "");
        if (name.startsWith("queue://")) rows.add(new Object[] { values.get("size"), name.substring("queue://".length()) });
        else if (name.isEmpty() && rows.isEmpty()) break;
        else if (name.isEmpty()) return rows;
      }
      throw new Obstacle(Obstacle.Kind.uncounted, "");
    }
  }

  /** Returns false if ActiveMQ refuses the request. */
  private static boolean ask(Link link, ActiveMQDestination subject, ActiveMQDestination replies) throws IOException {
    Message request = new ActiveMQMessage();
    request.setDestination(subject);
    request.setReplyTo(replies);
    return link.refusalOf(link.send(request, null)) == null;
  }
}

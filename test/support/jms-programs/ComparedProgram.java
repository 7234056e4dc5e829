import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.locks.LockSupport;
import javax.jms.*;
import javax.jms.Message;
import javax.jms.Queue;
import javax.transaction.xa.*;
import org.apache.activemq.*;
import org.apache.activemq.command.*;
import org.apache.activemq.transport.DefaultTransportListener;

/** Performs the steps of compared-program.ts one after the other, and reports all that it observes. */
class ComparedProgram extends Program {
  static final Map<String, String> TEXTS = Map.of(
      "plain", "three pumps", "empty", "", "unicode", "M\u00fcller \u0000 \ud83d\ude00", "broken", "half \ud83d pair", "long", "pump ".repeat(9_000));

  final Driver.Step terms;
  /** The wait for a message that is not expected. Pauses are parts of it. */
  final int quietMs;
  final Map<String, MessageConsumer> consumers = new HashMap<>();
  final Map<String, String> sessionOf = new HashMap<>();
  final Map<String, BlockingQueue<String[]>> heard = new HashMap<>();
  final Map<String, List<Message>> received = new HashMap<>();
  final Map<String, ActiveMQMessage> lastReceived = new HashMap<>();
  final Map<String, Message> sent = new ConcurrentHashMap<>();
  final DuplicateIds duplicateIds = new DuplicateIds();
  /** Only for connections with `viaNetwork`. */
  FaultyNetwork network;
  Thread monitor;
  volatile boolean isMonitoring;

  ComparedProgram(Driver.Step run) {
    super(run);
    terms = run;
    quietMs = run.number("quiet", 0);
  }

  String addresses(Driver.Step connect) throws Exception {
    if (connect.has("viaNetwork") && network == null) network = new FaultyNetwork(terms);
    String plain = addressesOf(connect.has("viaNetwork") ? "" + network.listener.getLocalPort() : terms.get("ports"));
    String quick = "?wireFormat.maxInactivityDuration=" + silenceMs() + "&wireFormat.maxInactivityDurationInitalDelay=" + silenceMs();
    return connect.has("heartBeats") ? plain.replace(",", quick + ",") + quick : plain;
  }

  void connect(Driver.Step step) throws Exception {
    super.connect(step);
    ActiveMQConnection connection = connections.get(step.name());
    connection.addTransportListener(new DefaultTransportListener() {
      public void transportInterupted() {
        if (!connection.isClosing() && !connection.isClosed()) endWith("interrupted=" + step.name());
      }
    });
  }

  void run(List<Driver.Step> steps) throws Exception {
    super.run(steps);
    if (network != null) network.listener.close();
  }

  void perform(Driver.Step step) throws Exception {
    String name = step.name();
    Session session = sessions.get(step.has("on") ? step.get("on") : name);
    switch (step.verb()) {
      case "temporary" -> temporaries.put(name, step.has("topic") ? session.createTemporaryTopic() : session.createTemporaryQueue());
      case "delete" -> ((ActiveMQTempDestination) temporaries.get(name)).delete();
      case "send" -> send(session, step, create(session, step), null);
      case "relay" -> relay(session, step);
      case "consumer" -> {
        consumers.put(name, consumer(session, step));
        sessionOf.put(name, step.get("on"));
        received.put(name, new ArrayList<>());
        if (step.has("fails")) listen(session, step);
      }
      case "adapt" -> adapt(step);
      case "xa" -> report("call=" + step.get("call"), "branch=" + step.get("state"), "answer=" + answerTo(step, ((XASession) session).getXAResource()));
      case "receive" -> receive(step);
      case "acknowledge" -> {
        List<Message> messages = received.get(name);
        // The newest comes last, because ActiveMQ counts no delivery for earlier ones once that is acknowledged.
        if (!messages.isEmpty()) messages.remove(step.number("pick", 0) % Math.max(messages.size() - 1, 1)).acknowledge();
      }
      case "commit" -> {
        session.commit();
        duplicateIds.commit();
      }
      case "rollback" -> {
        session.rollback();
        duplicateIds.rollback();
      }
      case "recover" -> {
        session.recover();
        for (var entry : received.entrySet()) if (name.equals(sessionOf.get(entry.getKey()))) entry.getValue().clear();
      }
      case "unsubscribe" -> session.unsubscribe(name);
      case "browse" -> awaitBrowser(spawn(() -> {
        for (Message message : browse(session, step)) report(describe("browser", message));
      }));
      case "monitor" -> {
        if (network != null) network.gatherMs = step.number("gather", 0);
        isMonitoring = true;
        // What it finds is a race, but it must neither hang nor disturb the consumer.
        monitor = spawn(() -> {
          for (; isMonitoring && !hasEnded; Thread.sleep(step.number("pause", 0))) browse(session, step);
        });
      }
      case "unmonitor" -> {
        isMonitoring = false;
        awaitBrowser(monitor);
        if (network != null) network.gatherMs = 0;
      }
      case "work" -> Thread.sleep(9 * silenceMs() / 4);
      case "close" -> {
        if (consumers.containsKey(name)) consumers.get(name).close();
        else if (adapters.containsKey(name)) adapters.remove(name).stop();
        else if (session != null) session.close();
        else connections.remove(name).close();
      }
      case "outwait" -> Thread.sleep(delayMs() + 600 + quietMs);
      default -> throw new Error(step.verb());
    }
    // The broker has handled all commands when it has answered this one. What it sends then needs a moment more.
    for (ActiveMQConnection connection : connections.values()) connection.syncSendPacket(new FlushCommand());
    Thread.sleep(quietMs / 6);
  }

  int delayMs() {
    return 4 * quietMs;
  }

  /** A connection with `heartBeats` ends after this time without one. */
  int silenceMs() {
    return 8 * quietMs;
  }

  /** The wait for something that is expected. */
  int patienceMs() {
    return 12 * quietMs;
  }

  Thread spawn(Driver.Work work) {
    return Driver.spawn(() -> {
      try {
        work.run();
      } catch (JMSException failure) {
        report("exception=" + failure.getClass().getName(), "text=" + failure.getMessage());
      }
    });
  }

  List<Message> browse(Session session, Driver.Step step) throws JMSException {
    var found = new ArrayList<Message>();
    QueueBrowser browser = session.createBrowser((Queue) destination(step.name()), step.get("selector"));
    for (Enumeration<?> all = browser.getEnumeration(); all.hasMoreElements(); ) found.add((Message) all.nextElement());
    browser.close();
    return found;
  }

  void awaitBrowser(Thread browser) throws InterruptedException {
    browser.join(patienceMs());
    if (browser.isAlive()) endWith("missing=the end of a browse");
  }

  Message create(Session session, Driver.Step step) throws JMSException {
    Message message = body(session, step.get("body"), TEXTS.get(step.get("text")) + padding(step.number("size", 0)));
    if (step.has("property")) message.setStringProperty("note", TEXTS.get(step.get("property")));
    if (step.has("type")) message.setJMSType(step.get("type"));
    if (step.has("replyTo")) message.setJMSReplyTo(destination(step.get("replyTo")));
    if (step.has("group")) message.setStringProperty("JMSXGroupID", step.get("group"));
    if (step.has("delayed")) message.setLongProperty("AMQ_SCHEDULED_DELAY", delayMs());
    return message;
  }

  /** Compression leaves most of it. */
  static String padding(int size) {
    byte[] bytes = new byte[size * 3 / 4];
    new Random(size).nextBytes(bytes);
    return Base64.getEncoder().encodeToString(bytes);
  }

  /** Sends on the last message of a consumer. It takes a copy, which has all the same fields, so that the message can still be acknowledged. */
  void relay(Session session, Driver.Step step) throws Exception {
    ActiveMQMessage received = lastReceived.get(step.get("of"));
    if (received == null) return;
    var message = (ActiveMQMessage) received.copy();
    message.setReadOnlyProperties(false);
    if (step.has("clears")) message.clearProperties();
    // The brokers would differ in these, as they do for the first message.
    for (String name : List.of("AMQ_SCHEDULED_DELAY", "scheduledJobId")) message.removeProperty(name);
    message.setJMSXGroupFirstForConsumer(false);
    send(session, step, message, received);
  }

  /** `received`: the message that it passes on, or null. */
  void send(Session session, Driver.Step step, Message message, Message received) throws JMSException {
    Destination to = destination(step.get("to"));
    message.setJMSCorrelationID(step.name());
    message.setIntProperty("n", Integer.parseInt(step.name().substring(1)));
    if (step.has("duplicateId")) message.setStringProperty(DuplicateIds.PROPERTY, step.get("duplicateId"));
    if (message.propertyExists(DuplicateIds.PROPERTY)) {
      DuplicateIds.Send send = duplicateIds.add(step.get("to"), message, received);
      if (!session.getTransacted()) duplicateIds.commit();
      report(send.fields());
      if (send.isRepeat() && terms.has("omitsRepeats")) return;
    }
    int mode = step.has("transient") ? DeliveryMode.NON_PERSISTENT : DeliveryMode.PERSISTENT;
    MessageProducer producer = session.createProducer(step.has("anonymous") ? null : to);
    producer.setDisableMessageTimestamp(step.has("noTimestamp"));
    producer.setDisableMessageID(step.has("noId"));
    sent.put(step.name(), message);
    if (step.has("anonymous")) producer.send(to, message, mode, step.number("priority", 4), step.number("ttl", 0));
    else producer.send(message, mode, step.number("priority", 4), step.number("ttl", 0));
    producer.close();
  }

  static Message body(Session session, String kind, String text) throws JMSException {
    List<Object> values = List.of(text, true, (byte) -1, (short) 300, 'c', 7, Long.MIN_VALUE, 0.5f, Double.NaN, new byte[] {0, -1});
    switch (kind) {
      case "text":
        return session.createTextMessage(text);
      case "object":
        return session.createObjectMessage(new ArrayList<>(List.of(text)));
      case "bytes":
        BytesMessage bytes = session.createBytesMessage();
        bytes.writeUTF(text);
        return bytes;
      case "map":
        MapMessage map = session.createMapMessage();
        for (Object value : values) map.setObject(value.getClass().getSimpleName(), value);
        return map;
      case "stream":
        StreamMessage stream = session.createStreamMessage();
        for (Object value : values) stream.writeObject(value);
        return stream;
      default:
        return session.createMessage();
    }
  }

  /** The listener needs `works` ms for each message, and fails `fails` times on every third one. */
  void listen(Session session, Driver.Step step) throws JMSException {
    var observations = new LinkedBlockingQueue<String[]>();
    var attempts = new HashMap<String, Integer>();
    heard.put(step.name(), observations);
    consumers.get(step.name()).setMessageListener(message -> {
      try {
        observations.add(describe(step.name(), message));
        LockSupport.parkNanos(1_000_000L * step.number("works", 0));
        int mode = session.getAcknowledgeMode();
        boolean fails = message.getIntProperty("n") % 3 == 0 && attempts.merge(nameOf(message), 1, Integer::sum) <= step.number("fails", 0);
        if (mode == Session.SESSION_TRANSACTED && fails) session.rollback();
        else if (mode == Session.SESSION_TRANSACTED) session.commit();
        else if (mode == Session.CLIENT_ACKNOWLEDGE && fails) session.recover();
        else if (fails) throw new IllegalArgumentException("a failure with a long text ".repeat(6) + "and its end");
        else message.acknowledge();
      } catch (JMSException failure) {
        observations.add(new String[] {"exception=" + failure.getClass().getName(), "text=" + failure.getMessage()});
      }
    });
  }

  /** The adapter fails `fails` times on every third message. */
  void adapt(Driver.Step step) throws Exception {
    var observations = new LinkedBlockingQueue<String[]>();
    var attempts = new ConcurrentHashMap<String, Integer>();
    heard.put(step.name(), observations);
    adapters.put(step.name(), new Adapter(this, step, new Adapter.Bean() {
      public boolean accepts(Message message) throws JMSException {
        observations.add(describe(step.name(), message));
        return message.getIntProperty("n") % 3 != 0 || attempts.merge(nameOf(message), 1, Integer::sum) > step.number("fails", 0);
      }

      public Message passedOn(Session session, Message message) throws JMSException {
        Message reply = FaultProgram.message(session, "re-" + nameOf(message), 1);
        reply.setIntProperty("n", message.getIntProperty("n"));
        sent.put(nameOf(reply), reply);
        return reply;
      }
    }));
  }

  /** Makes one call for the branch that the step names. A number is the code of an XAException. */
  String answerTo(Driver.Step step, XAResource resource) {
    Xid xid = XaTransactions.xidOf(job, step.name());
    try {
      switch (step.get("call")) {
        case "start" -> resource.start(xid, XAResource.TMNOFLAGS);
        case "join" -> resource.start(xid, XAResource.TMJOIN);
        case "resume" -> resource.start(xid, XAResource.TMRESUME);
        case "end" -> resource.end(xid, XAResource.TMSUCCESS);
        case "suspend" -> resource.end(xid, XAResource.TMSUSPEND);
        case "fail" -> resource.end(xid, XAResource.TMFAIL);
        case "commitOnePhase" -> resource.commit(xid, true);
        case "commit" -> resource.commit(xid, false);
        case "rollback" -> resource.rollback(xid);
        case "forget" -> resource.forget(xid);
        case "prepare" -> {
          if (resource.prepare(xid) == XAResource.XA_RDONLY) return "read-only";
        }
        case "recover" -> {
          return XaTransactions.recover(resource, job).toString();
        }
        case "isSameRM" -> {
          return "" + resource.isSameRM(((XASession) sessions.get(step.get("as"))).getXAResource());
        }
        default -> throw new Error(step.get("call"));
      }
      return "ok";
    } catch (XAException failure) {
      return "" + failure.errorCode;
    }
  }

  /** `expect`: how many the other broker has delivered here. */
  void receive(Driver.Step step) throws Exception {
    BlockingQueue<String[]> observations = heard.get(step.name());
    for (int n = 0; n < step.number("count", 1_000); n++) {
      boolean isExpected = n < step.number("expect", 0);
      int ms = isExpected ? patienceMs() : quietMs;
      String[] next = observations == null ? take(step.name(), ms) : observations.poll(ms, TimeUnit.MILLISECONDS);
      if (next == null && isExpected) endWith("missing=a message");
      if (next == null) return;
      report(next);
    }
  }

  String[] take(String consumer, int ms) throws JMSException {
    Message message = consumers.get(consumer).receive(ms);
    if (message == null) return null;
    received.get(consumer).add(message);
    lastReceived.put(consumer, (ActiveMQMessage) message);
    return describe(consumer, message);
  }

  String[] describe(String consumer, Message received) throws JMSException {
    var message = (ActiveMQMessage) received;
    Message original = sent.get(nameOf(message));
    var fields = new ArrayList<>(List.of(
        "message=" + nameOf(message),
        "consumer=" + consumer,
        "class=" + message.getClass().getSimpleName(),
        "body=" + Integer.toHexString(Arrays.deepHashCode(contentOf(message).toArray())),
        "JMSMessageID=" + (Objects.equals(message.getJMSMessageID(), original.getJMSMessageID()) ? "as sent" : "changed"),
        "JMSTimestamp=" + (message.getJMSTimestamp() == original.getJMSTimestamp() ? "as sent" : "changed"),
        "timeToLive=" + (message.getJMSExpiration() == 0 ? 0 : message.getJMSExpiration() - message.getJMSTimestamp()),
        "JMSDestination=" + shown(message.getJMSDestination()),
        "originalDestination=" + shown(message.getOriginalDestination()),
        "JMSReplyTo=" + shown(message.getJMSReplyTo()),
        "JMSType=" + message.getJMSType(),
        "JMSPriority=" + message.getJMSPriority(),
        "JMSDeliveryMode=" + message.getJMSDeliveryMode(),
        "JMSXDeliveryCount=" + message.getIntProperty("JMSXDeliveryCount"),
        "JMSXGroupID=" + message.getGroupID(),
        "JMSXGroupFirstForConsumer=" + message.isJMSXGroupFirstForConsumer()));
    for (Enumeration<?> names = message.getPropertyNames(); names.hasMoreElements(); ) {
      String name = (String) names.nextElement();
      Object value = message.getObjectProperty(name);
      if (name.equals("originalExpiration")) value = value.equals(original.getJMSExpiration()) ? "as sent" : "changed";
      fields.add(name + "=" + (name.equals("note") ? value.hashCode() : name.equals("dead-letter-time") ? "a time" : value.toString().replaceAll("ID:\\S+", "ID")));
    }
    return fields.toArray(String[]::new);
  }

  String shown(Destination destination) {
    for (var entry : temporaries.entrySet()) if (entry.getValue().equals(destination)) return entry.getKey();
    return String.valueOf(destination);
  }

  static List<Object> contentOf(Message message) throws JMSException {
    var values = new ArrayList<Object>();
    if (message instanceof TextMessage text) values.add(text.getText());
    if (message instanceof ObjectMessage object) values.add(object.getObject());
    if (message instanceof BytesMessage bytes) values.addAll(List.of(bytes.getBodyLength(), bytes.readUTF()));
    if (message instanceof ActiveMQMapMessage map) for (String name : new TreeSet<>(map.getContentMap().keySet())) values.add(map.getObject(name));
    if (message instanceof StreamMessage stream) for (int n = 0; n < 10; n++) values.add(stream.readObject());
    return values;
  }
}

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import javax.jms.*;
import javax.jms.Message;
import org.apache.activemq.*;
import org.apache.activemq.command.ActiveMQMessage;

/**
 * Runs the producers and consumers of fault-program.ts and container-program.ts in threads, through a fault. Reports only broken rules.
 * Some options of their steps:
 *
 *     perTransaction   each transaction has a consumer of its own
 *     outage           all transactions fail for this long (ms), from the first message on
 *     neverRefused     every commit must succeed
 *     plain            the session works outside of the branches of its connection
 *     failsAfter       a listener works for this long (ms) before it fails
 *     expiresEvery     so often a message has a short time to live
 */
class FaultProgram extends Program {
  /** After the fault, a producer needs this many successes, and may have this many failures. */
  static final int SUCCESSES = 8, FAILURES_MAX = 3;
  static final int SHORT_LIFE_MS = 200, LONG_LIFE_MS = 3_600_000;
  static final String END = "<end>";

  final Driver.Step terms;
  final FaultyNetwork network;
  final Ledger ledger = new Ledger();
  final List<Thread> producers = new ArrayList<>(), consumers = new ArrayList<>();
  /** For each place with consumers, whether one of them has seen its last message. */
  final Map<String, CountDownLatch> ends = new ConcurrentHashMap<>();
  /** The names of the letters that were taken from a shared dead-letter queue, by the queue that they have failed in. */
  final Map<String, List<String>> sharedDead = new HashMap<>();
  final AtomicLong outageSince = new AtomicLong();
  volatile boolean isStopping;

  FaultProgram(Driver.Step run) throws IOException {
    super(run);
    terms = run;
    network = new FaultyNetwork(run);
  }

  String addresses(Driver.Step connect) {
    return addressesOf("" + network.listener.getLocalPort());
  }

  void perform(Driver.Step step) throws Exception {
    Session session = sessions.get(step.get("on"));
    switch (step.verb()) {
      case "idle" -> consumer(session, step);
      case "produce" -> producers.add(work(step, () -> produce(session, step)));
      case "consume" -> {
        MessageConsumer first = consumer(session, step);
        ends.putIfAbsent(step.get("from"), new CountDownLatch(1));
        consumers.add(work(step, () -> consume(session, first, step)));
      }
      case "listen" -> {
        ends.putIfAbsent(step.get("from"), new CountDownLatch(1));
        listen(session, step);
      }
      case "adapt" -> {
        // The adapter connects later, and the queue of a virtual topic collects from its first use on.
        try (Direct direct = new Direct("")) {
          direct.session.createConsumer(destination(step.get("from")), "false");
        }
        var round = new AtomicInteger();
        ends.putIfAbsent(step.get("from"), new CountDownLatch(1));
        adapters.put(step.name(), new Adapter(this, step, message -> {
          note(step.get("from"), message);
          return !isDue(step, "failEvery", round.incrementAndGet()) || message.getJMSRedelivered();
        }));
      }
      case "stop" -> stop();
      case "check" -> check(step);
      case "recover" -> {
        try (Direct direct = new Direct("")) {
          var resource = ((ActiveMQSession) direct.session).getTransactionContext();
          for (String branch : XaTransactions.recover(resource, job)) report("staysPrepared=" + branch);
        }
      }
      default -> throw new Error(step.verb());
    }
  }

  Thread work(Driver.Step step, Driver.Work work) {
    return Driver.spawn(() -> {
      try {
        work.run();
      } catch (Exception | AssertionError failure) {
        report("failed=" + step.name() + ": " + failure);
      }
    });
  }

  void produce(Session session, Driver.Step step) throws Exception {
    Destination to = destination(step.get("to"));
    MessageProducer producer = session.createProducer(to);
    var transactions = Transactions.of(this, session, step);
    // An XA session is transacted only within a branch, if its connection has `xaAckMode`.
    boolean isTransacted = session.getTransacted() || transactions instanceof XaTransactions;
    for (int round = 1, count = 0, successes = 0, failures = 0; successes < SUCCESSES || count < step.number("atLeast", 0); round++) {
      boolean isOver = network.isOver, rollsBack = isTransacted && isDue(step, "rollbackEvery", round);
      boolean expires = isDue(step, "expiresEvery", round);
      producer.setTimeToLive(expires ? SHORT_LIFE_MS : 0);
      var names = new ArrayList<String>();
      var outcome = Ledger.Outcome.NOT_SENT;
      try {
        transactions.begin();
        for (int n = 0; n < step.number("batch", 1); n++) {
          names.add("<" + step.name() + "-" + ++count + ">");
          int priority = step.has("priorities") ? count * 7 % 9 + 1 : 4;
          transactions.send(producer, ownMessage(session, names.get(n), step.number("size", 1)), priority);
        }
        if (rollsBack) transactions.rollback();
        else {
          outcome = Ledger.Outcome.IN_DOUBT;
          if (isTransacted) transactions.commit();
          outcome = expires ? Ledger.Outcome.SHORT_LIVED : step.has("async") ? Ledger.Outcome.NOT_AWAITED : Ledger.Outcome.CONFIRMED;
          if (isOver) successes++;
        }
      } catch (JMSException failure) {
        if (!isTransacted || (isOver && ++failures > FAILURES_MAX)) throw failure;
        if (failure instanceof XaTransactions.RolledBack) outcome = Ledger.Outcome.NOT_SENT;
        transactions.rollback();
      }
      ledger.sent(step.get("to"), names, outcome);
      if (isDue(step, "reopenEvery", round)) {
        producer.close();
        producer = session.createProducer(to);
      }
      Thread.sleep(step.number("pause", 0));
    }
  }

  static boolean isDue(Driver.Step step, String key, int round) {
    return step.has(key) && round % step.number(key, 0) == 0;
  }

  /** Several programs may share a dead-letter queue. */
  Message ownMessage(Session session, String name, int size) throws JMSException {
    Message message = message(session, name, size);
    message.setStringProperty("job", job);
    return message;
  }

  static Message message(Session session, String name, int size) throws JMSException {
    Message message = session.createTextMessage("x".repeat(size));
    message.setJMSCorrelationID(name);
    return message;
  }

  /** A transacted consumer passes each message on, so that it shows what was committed. */
  void consume(Session session, MessageConsumer consumer, Driver.Step step) throws Exception {
    String place = step.get("from");
    MessageProducer out = step.has("out") ? session.createProducer(destination(step.get("out"))) : null;
    var transactions = Transactions.of(this, session, step);
    var batch = new ArrayList<Message>();
    boolean isBrief = step.has("perTransaction");
    if (isBrief) consumer.close();
    for (int round = 1; !isStopping || !batch.isEmpty(); ) {
      // Its messages are checked when the program has ended.
      if (transactions.isTrapped) ends.get(place).countDown();
      transactions.begin();
      if (isBrief) consumer = consumer(session, step);
      Message message = isStopping ? null : consumer.receive(100);
      if (message != null) {
        note(place, message);
        batch.add(message);
      }
      if (batch.isEmpty() && isBrief) consumer.close();
      if (batch.isEmpty()) transactions.endEmpty();
      if (batch.isEmpty() || (message != null && batch.size() < step.number("batch", 1))) continue;
      boolean fails = isInOutage(step) || (isDue(step, "failEvery", round) && !batch.get(0).getJMSRedelivered());
      try {
        try {
          transactions.afterReceiving();
          if (out != null) for (Message one : batch) transactions.send(out, message(session, nameOf(one), 1), Message.DEFAULT_PRIORITY);
        } finally {
          if (isBrief) consumer.close();
        }
        if (out != null && fails) transactions.rollback();
        else if (out != null) transactions.commit();
        else if (fails) session.recover();
        else for (Message one : batch) one.acknowledge();
      } catch (JMSException failure) {
        if (out == null || step.has("neverRefused")) throw failure;
        transactions.rollback();
      }
      batch.clear();
      if (isDue(step, "reopenEvery", round++)) {
        consumer.close();
        consumer = consumer(session, step);
      }
    }
  }

  boolean isInOutage(Driver.Step step) {
    long now = System.currentTimeMillis();
    outageSince.compareAndSet(0, now);
    return now < outageSince.get() + step.number("outage", 0);
  }

  void listen(Session session, Driver.Step step) throws JMSException {
    MessageProducer out = session.createProducer(destination(step.get("out")));
    var round = new AtomicInteger();
    consumer(session, step).setMessageListener(message -> {
      try {
        if (isDue(step, "failEvery", round.incrementAndGet()) && !message.getJMSRedelivered()) {
          ledger.seen(step.get("from"), message);
          Thread.sleep(step.number("failsAfter", 0));
          session.rollback();
          return;
        }
        note(step.get("from"), message);
        out.send(message(session, nameOf(message), 1));
        session.commit();
      } catch (TransactionRolledBackException comesAgain) {
      } catch (JMSException | InterruptedException failure) {
        if (!isStopping) report("failed=" + step.name() + ": " + failure);
      }
    });
  }

  void note(String place, Message message) throws JMSException {
    ledger.seen(place, message);
    if (nameOf(message).equals(END)) ends.get(place).countDown();
  }

  /** Waits for the producers, and then until the consumers have come to a last message. */
  void stop() throws Exception {
    while (!network.isOver && producers.stream().anyMatch(Thread::isAlive)) Thread.sleep(20);
    join(producers);
    try (Direct direct = new Direct("")) {
      for (String place : ends.keySet()) direct.sendEnd(place);
    }
    for (var end : ends.entrySet())
      if (!comesToEnd(end.getKey(), end.getValue())) report("starves=" + end.getKey());
    isStopping = true;
    join(consumers);
    for (Adapter adapter : adapters.values()) adapter.stop();
    for (Connection connection : connections.values()) connection.close();
    network.listener.close();
  }

  /** A backlog may take any time, as long as new messages are seen. */
  boolean comesToEnd(String place, CountDownLatch end) throws InterruptedException {
    for (int before = -1; before < ledger.countSeen(place); ) {
      before = ledger.countSeen(place);
      if (end.await(PATIENCE_MS / 2, TimeUnit.MILLISECONDS)) return true;
    }
    return false;
  }

  void join(List<Thread> threads) throws InterruptedException {
    long until = System.currentTimeMillis() + PATIENCE_MS;
    for (Thread thread : threads) {
      thread.join(Math.max(until - System.currentTimeMillis(), 1));
      if (thread.isAlive()) report("hangs=" + Arrays.toString(thread.getStackTrace()));
    }
  }

  /** Reads what is left of the messages that were sent to `to` and should have reached `from`. */
  void check(Driver.Step step) throws Exception {
    try (Direct direct = new Direct(step.name())) {
      var sources = new LinkedHashMap<String, MessageConsumer>();
      sources.put("left", consumer(direct.session, step));
      for (String key : List.of("out", "dead")) if (step.has(key)) sources.put(key, direct.session.createConsumer(destination(step.get(key)), isShared(step, key) ? "job = '" + job + "'" : null));
      var found = new HashMap<String, List<String>>();
      if (step.has("sharesDead")) found.put("dead", sharedDeadOf(destination(step.get("from"))));
      Set<String> arrived = terms.has("keepsArrived") ? network.arrived : Set.of();
      // A message may be waiting for its redelivery, or on its way to the dead letters.
      for (int attempt = 0; attempt == 0 || (attempt < 25 && ledger.lacksSome(step, found, arrived)); attempt++)
        for (var source : sources.entrySet()) {
          List<String> names = found.computeIfAbsent(source.getKey(), key -> new ArrayList<>());
          String end = direct.sendEnd(step.get(source.getKey().equals("left") ? "from" : source.getKey()));
          for (Message next; !(next = source.getValue().receive(PATIENCE_MS)).getJMSMessageID().equals(end); )
            (isShared(step, source.getKey()) ? sharedDeadOf(((ActiveMQMessage) next).getOriginalDestination()) : names).add(nameOf(next));
          Thread.sleep(attempt * 50);
        }
      for (String broken : ledger.brokenRules(step, found, arrived)) report(broken);
    }
  }

  static boolean isShared(Driver.Step check, String source) {
    return source.equals("dead") && check.has("sharesDead");
  }

  List<String> sharedDeadOf(Destination queue) {
    return sharedDead.computeIfAbsent("" + queue, key -> new ArrayList<>());
  }

  /** A connection without faults. */
  class Direct implements AutoCloseable {
    final ActiveMQConnection connection;
    final Session session;

    Direct(String clientId) throws JMSException {
      connection = open(addressesOf(terms.get("ports")), "jms.checkForDuplicates=false", clientId, false);
      session = session(connection, "auto");
    }

    /** Returns its ID. */
    String sendEnd(String place) throws JMSException {
      Message end = ownMessage(session, END, 1);
      session.createProducer(destination(place)).send(end, DeliveryMode.PERSISTENT, 0, LONG_LIFE_MS);
      return end.getJMSMessageID();
    }

    public void close() throws JMSException {
      connection.close();
    }
  }
}

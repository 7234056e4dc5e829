import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import javax.jms.*;
import javax.jms.Queue;
import javax.transaction.xa.XAResource;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQXAConnectionFactory;
import org.apache.activemq.command.XATransactionId;

/**
 * The ways in which JMS programs use a broker, with ActiveMQ's client and its defaults.
 * Its argument is the URL. For each line "run shape seconds" of its input, it prints "run N: per-second".
 * What counts is what reaches the consumer, except in `fill-16`.
 */
public class JmsShapes {
    interface Step { void run() throws Exception; }

    static final String TEXT = "x".repeat(1024), LARGE = "x".repeat(1 << 20);
    static final int PERSISTENT = DeliveryMode.PERSISTENT, NON_PERSISTENT = DeliveryMode.NON_PERSISTENT;
    static final List<Connection> connections = new ArrayList<>();
    static final List<Step> loops = new ArrayList<>();
    static final AtomicLong done = new AtomicLong();
    static ConnectionFactory factory;
    static XAConnectionFactory xaFactory;
    static String name;
    static long supply;
    static volatile boolean running;

    public static void main(String[] args) throws Exception {
        factory = new ActiveMQConnectionFactory(args[0]);
        xaFactory = new ActiveMQXAConnectionFactory(args[0]);
        Map<String, Step> shapes = new LinkedHashMap<>();
        shapes.put("send-1", () -> send(1, PERSISTENT, TEXT));
        shapes.put("send-16", () -> send(16, PERSISTENT, TEXT));
        shapes.put("fill-16", () -> { for (int n = 0; n < 16; n++) { Step step = sender(PERSISTENT, TEXT, false); loops.add(() -> { step.run(); done.incrementAndGet(); }); } });
        shapes.put("drain", () -> { backlog(20_000); listen(); });
        shapes.put("listeners-16", JmsShapes::listeners);
        shapes.put("connection-per-send", JmsShapes::connectionPerSend);
        shapes.put("consumer-per-receive", JmsShapes::consumerPerReceive);
        shapes.put("request", () -> request(PERSISTENT, false));
        shapes.put("request-non-persistent", () -> request(NON_PERSISTENT, false));
        shapes.put("queue-per-request", () -> request(PERSISTENT, true));
        shapes.put("non-persistent", () -> send(1, NON_PERSISTENT, TEXT));
        shapes.put("topic-to-10", JmsShapes::topic);
        shapes.put("1-MiB", () -> send(1, PERSISTENT, LARGE));
        shapes.put("xa-1", () -> branches(1));
        shapes.put("xa-16", () -> branches(16));
        for (Scanner input = new Scanner(System.in); input.hasNext();)
            System.out.printf(Locale.ROOT, "run %s: %f%n", input.next(), measure(shapes.get(input.next()), Double.parseDouble(input.next())));
        System.exit(0);
    }

    static double measure(Step setUp, double seconds) throws Exception {
        name = "shapes." + UUID.randomUUID();
        supply = Long.MAX_VALUE;
        done.set(0);
        setUp.run();
        running = true;
        var threads = new ArrayList<Thread>();
        for (Step step : loops) threads.add(new Thread(() -> orExit(() -> { while (running) step.run(); })));
        long start = System.nanoTime();
        for (Connection connection : connections) connection.start();
        threads.forEach(Thread::start);
        while (System.nanoTime() - start < seconds * 1e9 && done.get() < supply) Thread.sleep(10);
        double rate = done.get() * 1e9 / (System.nanoTime() - start);
        running = false;
        for (Thread thread : threads) thread.join();
        for (Connection connection : connections) connection.close();
        connections.clear();
        loops.clear();
        return rate;
    }

    static void orExit(Step step) {
        try { step.run(); } catch (Exception failure) { failure.printStackTrace(); System.exit(1); }
    }

    static Session session(boolean transacted) throws JMSException {
        Connection connection = factory.createConnection();
        connections.add(connection);
        return connection.createSession(transacted, Session.AUTO_ACKNOWLEDGE);
    }

    static void listen() throws JMSException {
        Session session = session(false);
        session.createConsumer(session.createQueue(name)).setMessageListener(message -> done.incrementAndGet());
    }

    static Step sender(int mode, String text, boolean toTopic) throws JMSException {
        Session session = session(false);
        MessageProducer producer = session.createProducer(toTopic ? session.createTopic(name) : session.createQueue(name));
        return () -> producer.send(session.createTextMessage(text), mode, 4, 0);
    }

    /** An asynchronous producer stays at most 500 messages ahead of its consumers. */
    static Step paced(Step step, int consumers) {
        long[] sent = {0};
        return () -> { if (sent[0] - done.get() / consumers > 500) Thread.sleep(1); else { step.run(); sent[0]++; } };
    }

    static void send(int producers, int mode, String text) throws JMSException {
        for (int n = 0; n < Math.min(producers, 4); n++) listen();
        for (int n = 0; n < producers; n++) loops.add(mode == PERSISTENT ? sender(mode, text, false) : paced(sender(mode, text, false), 1));
    }

    static void backlog(int count) throws JMSException {
        Session session = session(true);
        MessageProducer producer = session.createProducer(session.createQueue(name));
        for (int n = 1; n <= count; n++) {
            producer.send(session.createTextMessage(TEXT));
            if (n % 500 == 0) session.commit();
        }
        supply = count;
    }

    static void listeners() throws JMSException {
        for (int n = 0; n < 16; n++) {
            Session session = session(true);
            Queue queue = session.createQueue(name);
            MessageConsumer consumer = session.createConsumer(queue);
            MessageProducer producer = session.createProducer(queue);
            loops.add(() -> {
                if (consumer.receive(200) == null) return;
                producer.send(session.createTextMessage(TEXT));
                session.commit();
                done.incrementAndGet();
            });
        }
        backlog(2_000);
        supply = Long.MAX_VALUE;
    }

    /** The same in XA branches with two phases. There is no manager, whose log would cost both brokers the same. */
    static void branches(int programs) throws JMSException {
        for (int n = 0; n < programs; n++) {
            XAConnection connection = xaFactory.createXAConnection();
            connections.add(connection);
            XASession session = connection.createXASession();
            XAResource resource = session.getXAResource();
            Queue queue = session.createQueue(name);
            MessageConsumer consumer = session.createConsumer(queue);
            MessageProducer producer = session.createProducer(queue);
            loops.add(() -> {
                var xid = new XATransactionId();
                xid.setGlobalTransactionId(UUID.randomUUID().toString().getBytes());
                xid.setBranchQualifier(new byte[] {1});
                resource.start(xid, XAResource.TMNOFLAGS);
                if (consumer.receive(200) != null) producer.send(session.createTextMessage(TEXT));
                resource.end(xid, XAResource.TMSUCCESS);
                if (resource.prepare(xid) == XAResource.XA_RDONLY) return;
                resource.commit(xid, false);
                done.incrementAndGet();
            });
        }
        backlog(2_000);
        supply = Long.MAX_VALUE;
    }

    /** As a JmsTemplate without a cache sends. */
    static void connectionPerSend() throws JMSException {
        listen();
        loops.add(() -> {
            Connection connection = factory.createConnection();
            Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
            session.createProducer(session.createQueue(name)).send(session.createTextMessage(TEXT));
            connection.close();
        });
    }

    /** As JmsTemplate.receive, or a listener container with a transaction manager, reads a backlog. */
    static void consumerPerReceive() throws JMSException {
        backlog(3_000);
        Session session = session(true);
        loops.add(() -> {
            MessageConsumer consumer = session.createConsumer(session.createQueue(name));
            if (consumer.receive(1000) != null) done.incrementAndGet();
            session.commit();
            consumer.close();
        });
    }

    static void request(int mode, boolean queuePerRequest) throws JMSException {
        Session server = session(false), client = session(false);
        MessageProducer replies = server.createProducer(null), requests = client.createProducer(client.createQueue(name));
        server.createConsumer(server.createQueue(name))
            .setMessageListener(request -> orExit(() -> replies.send(request.getJMSReplyTo(), server.createTextMessage(TEXT), mode, 4, 0)));
        TemporaryQueue shared = client.createTemporaryQueue();
        MessageConsumer sharedConsumer = client.createConsumer(shared);
        loops.add(() -> {
            TemporaryQueue queue = queuePerRequest ? client.createTemporaryQueue() : shared;
            MessageConsumer consumer = queuePerRequest ? client.createConsumer(queue) : sharedConsumer;
            Message request = client.createTextMessage(TEXT);
            request.setJMSReplyTo(queue);
            requests.send(request, mode, 4, 0);
            if (consumer.receive(10_000) == null) throw new TimeoutException("no reply");
            done.incrementAndGet();
            if (queuePerRequest) { consumer.close(); queue.delete(); }
        });
    }

    static void topic() throws JMSException {
        for (int n = 0; n < 10; n++) {
            Session session = session(false);
            session.createConsumer(session.createTopic(name)).setMessageListener(message -> done.incrementAndGet());
        }
        loops.add(paced(sender(NON_PERSISTENT, TEXT, true), 10));
    }
}

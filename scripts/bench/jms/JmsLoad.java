import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import javax.jms.*;

/**
 * Sends persistent messages with any JMS library. Each producer has its own connection, queue and consumer.
 * Arguments: the class of the factory, its URL, producers, messages in a transaction (0 for none) or "listeners",
 * seconds of warm-up, and measured seconds. Prints "measuring", "measured", and the result as JSON.
 */
public class JmsLoad {
    static final int LISTENERS = -1, MESSAGES_PER_LISTENER = 100;
    static final AtomicLong accepted = new AtomicLong(), received = new AtomicLong();
    static final List<Double> latenciesMs = new ArrayList<>();
    static volatile boolean isSending = true, isMeasuring = false;

    public static void main(String[] args) {
        try {
            var factory = (ConnectionFactory) Class.forName(args[0]).getConstructor(String.class).newInstance(args[1]);
            int batch = args[3].equals("listeners") ? LISTENERS : Integer.parseInt(args[3]);
            run(factory, Integer.parseInt(args[2]), batch, millis(args[4]), millis(args[5]));
            System.exit(0);
        } catch (Exception failure) {
            fail(failure);
        }
    }

    static void run(ConnectionFactory factory, int count, int batch, long warmUpMs, long ms) throws Exception {
        var connections = new ArrayList<Connection>();
        var producers = new ArrayList<Thread>();
        for (int n = 0; n < count; n++) {
            if (batch == LISTENERS) {
                Connection connection = factory.createConnection();
                String queue = "listener-" + n;
                connections.add(connection);
                producers.add(new Thread(() -> listen(connection, queue)));
                continue;
            }
            String queue = "jms-" + n;
            Connection consuming = factory.createConnection(), producing = factory.createConnection();
            Session session = consuming.createSession(false, Session.AUTO_ACKNOWLEDGE);
            session.createConsumer(session.createQueue(queue)).setMessageListener(message -> received.incrementAndGet());
            consuming.start();
            producing.start();
            connections.addAll(List.of(consuming, producing));
            producers.add(new Thread(() -> produce(producing, queue, batch)));
        }
        producers.forEach(Thread::start);
        Thread.sleep(warmUpMs);

        System.out.println("measuring");
        long start = System.nanoTime(), acceptedBefore = accepted.get(), receivedBefore = received.get();
        isMeasuring = true;
        Thread.sleep(ms);
        isSending = false;
        long messages = accepted.get() - acceptedBefore, delivered = received.get() - receivedBefore;
        double seconds = (System.nanoTime() - start) / 1e9;
        System.out.println("measured");

        for (Thread producer : producers) producer.join();
        for (long seen = -1; received.get() < accepted.get() && received.get() > seen; ) {
            seen = received.get();
            for (int n = 0; n < 3000 && received.get() == seen; n++) Thread.sleep(10);
        }
        for (Connection connection : connections) connection.close();
        System.out.printf("{\"seconds\":%s,\"messages\":%s,\"delivered\":%s,\"lost\":%s,\"latenciesMs\":%s}%n",
            seconds, messages, delivered, Math.max(0, accepted.get() - received.get()), latenciesMs);
    }

    static void produce(Connection connection, String queue, int batch) {
        try {
            Session session = connection.createSession(batch > 0, Session.AUTO_ACKNOWLEDGE);
            MessageProducer producer = session.createProducer(session.createQueue(queue));
            producer.setDeliveryMode(DeliveryMode.PERSISTENT);
            for (int count = Math.max(1, batch); isSending; accepted.addAndGet(count)) {
                long start = System.nanoTime();
                for (int n = 0; n < count; n++) send(session, producer);
                if (batch > 0) session.commit();
                recordLatency(start);
            }
        } catch (JMSException failure) {
            fail(failure);
        }
    }

    static void listen(Connection connection, String queue) {
        try {
            Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
            MessageProducer producer = session.createProducer(session.createQueue(queue));
            MessageConsumer consumer = session.createConsumer(session.createQueue(queue));
            for (int n = 0; n < MESSAGES_PER_LISTENER; n++) send(session, producer);
            session.commit();
            accepted.addAndGet(MESSAGES_PER_LISTENER);
            connection.start();
            for (; isSending; accepted.incrementAndGet(), received.incrementAndGet()) {
                long start = System.nanoTime();
                consumer.receive();
                send(session, producer);
                session.commit();
                recordLatency(start);
            }
            for (int n = 0; n < MESSAGES_PER_LISTENER && consumer.receive(30_000) != null; n++) received.incrementAndGet();
            session.commit();
        } catch (JMSException failure) {
            fail(failure);
        }
    }

    static void send(Session session, MessageProducer producer) throws JMSException {
        BytesMessage message = session.createBytesMessage();
        message.writeBytes(new byte[256]);
        producer.send(message);
    }

    static void recordLatency(long start) {
        double ms = (System.nanoTime() - start) / 1e6;
        if (isMeasuring) synchronized (latenciesMs) { latenciesMs.add(ms); }
    }

    static long millis(String seconds) {
        return Math.round(Double.parseDouble(seconds) * 1000);
    }

    static void fail(Exception failure) {
        failure.printStackTrace();
        System.exit(1);
    }
}

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import javax.jms.*;

/**
 * Sends persistent messages with any JMS library. Each producer has its own connection, queue and consumer.
 * Arguments: the class of the factory, its URL, producers, messages in a transaction (0 for none), seconds of warm-up,
 * and measured seconds. Prints "measuring", "measured", and the result as JSON.
 */
public class JmsLoad {
    static final AtomicLong accepted = new AtomicLong(), received = new AtomicLong();
    static final List<Double> latenciesMs = new ArrayList<>();
    static volatile boolean isSending = true, isMeasuring = false;

    public static void main(String[] args) {
        try {
            var factory = (ConnectionFactory) Class.forName(args[0]).getConstructor(String.class).newInstance(args[1]);
            run(factory, Integer.parseInt(args[2]), Integer.parseInt(args[3]), millis(args[4]), millis(args[5]));
            System.exit(0);
        } catch (Exception failure) {
            fail(failure);
        }
    }

    static void run(ConnectionFactory factory, int count, int batch, long warmUpMs, long ms) throws Exception {
        var connections = new ArrayList<Connection>();
        var producers = new ArrayList<Thread>();
        for (int n = 0; n < count; n++) {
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
                for (int n = 0; n < count; n++) {
                    BytesMessage message = session.createBytesMessage();
                    message.writeBytes(new byte[256]);
                    producer.send(message);
                }
                if (batch > 0) session.commit();
                double ms = (System.nanoTime() - start) / 1e6;
                if (isMeasuring) synchronized (latenciesMs) { latenciesMs.add(ms); }
            }
        } catch (JMSException failure) {
            fail(failure);
        }
    }

    static long millis(String seconds) {
        return Math.round(Double.parseDouble(seconds) * 1000);
    }

    static void fail(Exception failure) {
        failure.printStackTrace();
        System.exit(1);
    }
}

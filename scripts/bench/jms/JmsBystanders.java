import java.util.*;
import java.util.concurrent.*;
import javax.jms.*;
import javax.jms.Queue;
import org.apache.activemq.ActiveMQConnectionFactory;

/**
 * Work beside consumers and messages that have nothing to do with it, with ActiveMQ's client.
 * Arguments: the URL, the kind, the number of bystanders, and seconds. It prints "measuring", and then "measured" with JSON.
 */
public class JmsBystanders {
    static final int PER_SESSION = 1_000, PER_CONNECTION = 3_000, PER_COMMIT = 2_000, JOBS = 5;
    static final String TEXT = "x".repeat(200);
    static ConnectionFactory factory;

    public static void main(String[] args) {
        factory = new ActiveMQConnectionFactory(args[0]);
        int count = Integer.parseInt(args[2]);
        long nanos = (long) (Double.parseDouble(args[3]) * 1e9);
        try {
            System.out.println("measured " + (args[1].equals("backlog") ? jobs(count, nanos) : requests(args[1].equals("selector"), count, nanos)));
            System.exit(0);
        } catch (Exception failure) {
            failure.printStackTrace();
            System.exit(1);
        }
    }

    static Connection connect() throws JMSException {
        Connection connection = factory.createConnection();
        connection.start();
        return connection;
    }

    /** The consumer of the reply to one request. */
    record Reply(Queue queue, String id, MessageConsumer consumer) {
        static Reply open(Session session, boolean hasSelector) throws JMSException {
            String id = UUID.randomUUID().toString();
            Queue queue = hasSelector ? session.createQueue("replies") : session.createTemporaryQueue();
            return new Reply(queue, id, session.createConsumer(queue, hasSelector ? "JMSCorrelationID = '" + id + "'" : null));
        }
    }

    /** Returns the time of each request, in ms. As many seconds of warm-up come first. */
    static List<Double> requests(boolean hasSelector, int idle, long nanos) throws Exception {
        Session responder = connect().createSession(false, Session.AUTO_ACKNOWLEDGE);
        MessageProducer replies = responder.createProducer(null);
        responder.createConsumer(responder.createQueue("requests")).setMessageListener(request -> {
            try {
                Message reply = responder.createTextMessage(TEXT);
                reply.setJMSCorrelationID(request.getJMSCorrelationID());
                replies.send(request.getJMSReplyTo(), reply);
            } catch (JMSException failure) {
                failure.printStackTrace();
            }
        });
        Connection connection = connect();
        var leaks = new ArrayList<Callable<Object>>();
        for (int opened = 0; opened < idle; opened += PER_SESSION) {
            int count = Math.min(idle - opened, PER_SESSION);
            if (opened > 0 && opened % PER_CONNECTION == 0) connection = connect();
            Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
            leaks.add(() -> {
                for (int n = 0; n < count; n++) Reply.open(session, hasSelector);
                return null;
            });
        }
        for (Future<Object> leak : Executors.newCachedThreadPool().invokeAll(leaks)) leak.get();
        Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
        timeRequests(session, hasSelector, nanos);
        System.out.println("measuring");
        return timeRequests(session, hasSelector, nanos);
    }

    static List<Double> timeRequests(Session session, boolean hasSelector, long nanos) throws Exception {
        MessageProducer requests = session.createProducer(session.createQueue("requests"));
        var times = new ArrayList<Double>();
        for (long begin = System.nanoTime(), start; (start = System.nanoTime()) - begin < nanos;) {
            Reply reply = Reply.open(session, hasSelector);
            Message request = session.createTextMessage(TEXT);
            request.setJMSReplyTo(reply.queue());
            request.setJMSCorrelationID(reply.id());
            requests.send(request);
            if (reply.consumer().receive(60_000) == null) throw new TimeoutException("no reply");
            reply.consumer().close();
            if (reply.queue() instanceof TemporaryQueue temporary) temporary.delete();
            times.add((System.nanoTime() - start) / 1e6);
        }
        return times;
    }

    /** Returns when each job arrived, in ms. Each consumer waits for a second, as in Spring's container with a transaction manager. */
    static List<Double> jobs(int backlog, long nanos) throws JMSException {
        Session session = connect().createSession(true, Session.SESSION_TRANSACTED);
        Queue queue = session.createQueue("jobs");
        MessageProducer producer = session.createProducer(queue);
        for (int n = 1; n <= backlog + JOBS; n++) {
            Message message = session.createTextMessage(TEXT);
            message.setStringProperty("media", n > backlog ? "image" : "video");
            producer.send(message);
            if (n % PER_COMMIT == 0) session.commit();
        }
        session.commit();
        System.out.println("measuring");
        var times = new ArrayList<Double>();
        for (long begin = System.nanoTime(); times.size() < JOBS && System.nanoTime() - begin < nanos;) {
            MessageConsumer consumer = session.createConsumer(queue, "media = 'image'");
            if (consumer.receive(1_000) != null) times.add((System.nanoTime() - begin) / 1e6);
            session.commit();
            consumer.close();
        }
        return times;
    }
}

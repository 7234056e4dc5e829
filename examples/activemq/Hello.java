import javax.jms.*;
import org.apache.activemq.ActiveMQConnectionFactory;

public class Hello {
  public static void main(String[] args) throws JMSException {
    String url = args.length > 0 ? args[0] : "failover:(tcp://127.0.0.1:61616,tcp://127.0.0.1:61626)";
    Connection connection = new ActiveMQConnectionFactory(url).createConnection();
    connection.start();
    Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    Queue orders = session.createQueue("orders");
    session.createProducer(orders).send(session.createTextMessage("three pumps"));
    System.out.println(((TextMessage) session.createConsumer(orders).receive()).getText());
    connection.close();
  }
}

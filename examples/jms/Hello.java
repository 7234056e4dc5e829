import jakarta.jms.*;
import org.apache.qpid.jms.JmsConnectionFactory;

public class Hello {
  public static void main(String[] args) {
    String url = args.length > 0 ? args[0]
        : "failover:(amqp://127.0.0.1:5672,amqp://127.0.0.1:5673)?failover.maxReconnectDelay=200";
    try (JMSContext context = new JmsConnectionFactory(url).createContext()) {
      Queue orders = context.createQueue("orders");
      context.createProducer().send(orders, "three pumps");
      System.out.println(context.createConsumer(orders).receiveBody(String.class));
    }
  }
}

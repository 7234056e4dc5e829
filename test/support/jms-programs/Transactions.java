import javax.jms.*;

/** The local transactions of a session, one after the other. `XaTransactions` has those of a manager. */
class Transactions {
  final Session session;
  /** True if a consumer may keep its messages until its connection is closed, through the fault of the manager. */
  boolean isTrapped;

  Transactions(Session session) {
    this.session = session;
  }

  static Transactions of(Program program, Session session, Driver.Step step) throws JMSException {
    return session instanceof XASession xa && !step.has("plain") ? new XaTransactions(program, session, xa.getXAResource(), step) : new Transactions(session);
  }

  void begin() throws JMSException {}

  /** Call this between the receiving and the rest of the work. */
  void afterReceiving() throws JMSException {}

  void send(MessageProducer producer, Message message, int priority) throws JMSException {
    producer.send(message, DeliveryMode.PERSISTENT, priority, producer.getTimeToLive());
  }

  void commit() throws JMSException {
    session.commit();
  }

  void rollback() throws JMSException {
    session.rollback();
  }

  /** Call this if nothing was received or sent since `begin`. */
  void endEmpty() throws JMSException {}
}

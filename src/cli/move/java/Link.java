import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.activemq.command.*;
import org.apache.activemq.transport.*;
import org.apache.activemq.util.IdGenerator;

/**
 * One OpenWire connection. It works below JMS, whose library would give each message a new ID and time, and would make dead
 * letters of those that were often redelivered. An IOException means that the connection is lost.
 */
class Link extends DefaultTransportListener implements AutoCloseable {
  private static final IdGenerator IDS = new IdGenerator();

  final Side side;
  final ConnectionId id = new ConnectionId(IDS.generateId());
  final CompletableFuture<BrokerSubscriptionInfo> subscriptions = new CompletableFuture<>();
  private final SessionId session = new SessionId(id, 1);
  private final ProducerId producer = new ProducerId(session, 1);
  private final Transport transport;
  private final Map<ConsumerId, Reader> readers = new ConcurrentHashMap<>();
  private volatile IOException failure;
  private volatile BrokerInfo broker;
  private long sequence;

  Link(Side side, Transport transport) {
    this.side = side;
    this.transport = transport;
  }

  void logIn(String clientId, Object first) throws Exception {
    transport.setTransportListener(this);
    transport.start();
    if (first != null) transport.oneway(first);
    ConnectionInfo info = new ConnectionInfo(id);
    info.setClientId(clientId);
    info.setUserName(side.user);
    info.setPassword(side.password);
    Throwable refusal = refusalOf(start(info));
    if (refusal != null) {
      boolean isTaken = refusal.getClass().getName().endsWith("InvalidClientIDException");
      throw new Obstacle(isTaken ? Obstacle.Kind.connected : Obstacle.Kind.login, side.title + ": " + Obstacle.textOf(refusal));
    }
    call(new SessionInfo(session));
    call(new ProducerInfo(producer));
    // Only ActiveMQ names its own URL.
    if (broker != null && Objects.toString(broker.getBrokerURL(), "").isEmpty() != side.isPair)
      throw new Obstacle(Obstacle.Kind.swapped, side.isPair ? "lockstep" : "activemq");
  }

  @Override
  public void onCommand(Object command) {
    if (command instanceof BrokerInfo && broker == null) broker = (BrokerInfo) command;
    if (command instanceof BrokerSubscriptionInfo) subscriptions.complete((BrokerSubscriptionInfo) command);
    if (command instanceof ConnectionError) onException(new IOException(Obstacle.textOf(((ConnectionError) command).getException())));
    if (!(command instanceof MessageDispatch)) return;
    Reader reader = readers.get(((MessageDispatch) command).getConsumerId());
    if (reader != null) reader.inbox.add((MessageDispatch) command);
  }

  @Override
  public void onException(IOException cause) {
    if (failure == null) failure = cause;
  }

  String brokerId() {
    return broker.getBrokerId().toString();
  }

  void check() throws IOException {
    if (failure != null) throw new IOException(side.title + " (" + Obstacle.textOf(failure) + ")");
  }

  FutureResponse start(Command command) throws IOException {
    try {
      return transport.asyncRequest(command, null);
    } catch (IOException lost) {
      onException(lost);
      check();
      throw lost;
    }
  }

  /** Returns null if the broker has done it. Throws a RequestTimedOutIOException if it does not answer. */
  Throwable refusalOf(FutureResponse future) throws IOException {
    Response response = future.getResult(side.timeoutMs);
    Throwable refusal = response.isException() ? ((ExceptionResponse) response).getException() : null;
    if (refusal instanceof IOException) onException((IOException) refusal);
    check();
    return refusal;
  }

  void await(FutureResponse future) throws IOException, Obstacle {
    Throwable refusal = refusalOf(future);
    if (refusal != null) throw Obstacle.of(side, refusal);
  }

  void call(Command command) throws IOException, Obstacle {
    await(start(command));
  }

  void change(ActiveMQDestination destination, byte operation) throws IOException, Obstacle {
    call(new DestinationInfo(id, operation, destination));
  }

  MessageId newId() {
    return new MessageId(producer, ++sequence);
  }

  /** `transaction`: may be null. */
  FutureResponse send(Message message, TransactionId transaction) throws IOException {
    if (message.getMessageId() == null) message.setMessageId(newId());
    message.setProducerId(producer);
    message.setTransactionId(transaction);
    return start(message);
  }

  TransactionId begin() throws IOException, Obstacle {
    TransactionId transaction = new LocalTransactionId(id, ++sequence);
    call(new TransactionInfo(id, transaction, TransactionInfo.BEGIN));
    return transaction;
  }

  FutureResponse end(TransactionId transaction, boolean commits) throws IOException {
    return start(new TransactionInfo(id, transaction, commits ? TransactionInfo.COMMIT_ONE_PHASE : TransactionInfo.ROLLBACK));
  }

  ConsumerInfo consumerOf(ActiveMQDestination destination, int prefetch) {
    ConsumerInfo info = new ConsumerInfo(new ConsumerId(session, ++sequence));
    info.setDestination(destination);
    info.setPrefetchSize(prefetch);
    return info;
  }

  Reader read(ConsumerInfo info) throws IOException, Obstacle {
    Reader reader = new Reader(info);
    readers.put(info.getConsumerId(), reader);
    call(info);
    return reader;
  }

  Reader browse(ActiveMQDestination queue, int prefetch) throws IOException, Obstacle {
    ConsumerInfo info = consumerOf(queue, prefetch);
    info.setBrowser(true);
    return read(info);
  }

  /** Frees the client ID before it returns, if the broker is responding. */
  void logOut() throws IOException {
    if (failure == null) refusalOf(start(withoutDeliveries(new RemoveInfo(id))));
    if (failure == null) transport.oneway(new ShutdownInfo());
  }

  /** Tells the broker that no program has seen the unacknowledged messages, so they don't count as redelivered. */
  private static RemoveInfo withoutDeliveries(RemoveInfo removal) {
    removal.setLastDeliveredSequenceId(-1);
    return removal;
  }

  @Override
  public void close() {
    onException(new IOException("the connection is closed"));
    try {
      transport.stop();
    } catch (Exception alreadyLost) {
      // The broker ends the connection either way.
    }
  }

  /** A consumer or a browser. */
  class Reader implements AutoCloseable {
    private final BlockingQueue<MessageDispatch> inbox = new LinkedBlockingQueue<>();
    private final ConsumerInfo info;
    private boolean isAtEnd;

    private Reader(ConsumerInfo info) {
      this.info = info;
    }

    /** Returns null if none comes within this time. A browser instead waits until the broker reports the end. */
    Message next(long waitMs) throws IOException, InterruptedException {
      long end = System.currentTimeMillis() + (info.isBrowser() ? side.timeoutMs : waitMs);
      while (!isAtEnd) {
        MessageDispatch dispatch = inbox.poll(Math.min(waitMs, 100), TimeUnit.MILLISECONDS);
        check();
        if (dispatch != null) {
          isAtEnd = dispatch.getMessage() == null;
          if (!isAtEnd && info.isBrowser()) transport.oneway(ackOf(dispatch.getMessage(), MessageAck.INDIVIDUAL_ACK_TYPE, null));
          return dispatch.getMessage();
        }
        if (System.currentTimeMillis() < end) continue;
        if (info.isBrowser()) throw new IOException(side.title + " (it does not show the messages of " + info.getDestination() + ")");
        break;
      }
      return null;
    }

    /** Asks for further messages, and leaves this one at the broker. */
    void pass(Message message) throws IOException {
      if (!info.isBrowser()) transport.oneway(ackOf(message, MessageAck.DELIVERED_ACK_TYPE, null));
    }

    void setPrefetch(int prefetch) throws IOException, Obstacle {
      if (prefetch == info.getPrefetchSize() || info.isBrowser()) return;
      ConsumerControl control = new ConsumerControl();
      control.setConsumerId(info.getConsumerId());
      control.setDestination(info.getDestination());
      control.setPrefetch(prefetch);
      info.setPrefetchSize(prefetch);
      call(control);
    }

    /** Returns when the broker has stored that these messages are gone. */
    void remove(List<Message> messages) throws IOException, Obstacle {
      TransactionId transaction = begin();
      List<FutureResponse> answers = new ArrayList<>();
      for (Message message : messages) answers.add(start(ackOf(message, MessageAck.INDIVIDUAL_ACK_TYPE, transaction)));
      Throwable refusal = null;
      for (FutureResponse answer : answers) if (refusal == null) refusal = refusalOf(answer);
      if (refusal == null) refusal = refusalOf(end(transaction, true));
      // Only a new connection gets these messages again.
      if (refusal != null) onException(new IOException(Obstacle.textOf(refusal)));
      check();
    }

    private MessageAck ackOf(Message message, byte type, TransactionId transaction) {
      MessageAck ack = new MessageAck(message, type, 1);
      ack.setFirstMessageId(message.getMessageId());
      ack.setConsumerId(info.getConsumerId());
      ack.setTransactionId(transaction);
      return ack;
    }

    @Override
    public void close() throws IOException, Obstacle {
      readers.remove(info.getConsumerId());
      if (failure == null) call(withoutDeliveries(new RemoveInfo(info.getConsumerId())));
    }
  }
}

import java.lang.reflect.*;
import java.util.concurrent.locks.*;
import javax.jms.*;
import javax.resource.spi.BootstrapContext;
import javax.resource.spi.UnavailableException;
import javax.resource.spi.endpoint.*;
import javax.resource.spi.work.WorkManager;
import javax.transaction.xa.XAResource;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.ra.*;

/**
 * ActiveMQ's resource adapter, as an application server runs it. Each message of `from` has its own branch, which passes it on to `out`.
 * The step also has the number of `sessions`, and the options of `XaTransactions`.
 */
class Adapter implements MessageEndpointFactory {
  interface Bean {
    /** Returns false for a rollback. */
    boolean accepts(Message message) throws JMSException;

    default Message passedOn(Session session, Message message) throws JMSException {
      return FaultProgram.message(session, Program.nameOf(message), 1);
    }
  }

  final ActiveMQResourceAdapter adapter = new ActiveMQResourceAdapter();
  final Program program;
  final Driver.Step step;
  final Bean bean;
  final ReadWriteLock deliveries = new ReentrantReadWriteLock();
  volatile boolean isStopping;

  Adapter(Program program, Driver.Step step, Bean bean) throws Exception {
    this.program = program;
    this.step = step;
    this.bean = bean;
    WorkManager threads = proxy(WorkManager.class, (self, method, args) -> Driver.spawn(((Runnable) args[0])::run));
    adapter.setServerUrl(Program.urlOf(program.addresses(step), step.get("options")));
    adapter.start(proxy(BootstrapContext.class, (self, method, args) -> threads));
    var spec = new ActiveMQActivationSpec();
    spec.setResourceAdapter(adapter);
    spec.setDestinationType("javax.jms.Queue");
    spec.setDestination(((ActiveMQDestination) program.destination(step.get("from"))).getPhysicalName());
    spec.setMaxSessions(step.get("sessions"));
    adapter.endpointActivation(this, spec);
  }

  static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(Adapter.class.getClassLoader(), new Class<?>[] {type}, handler));
  }

  public boolean isDeliveryTransacted(Method method) {
    return true;
  }

  public MessageEndpoint createEndpoint(XAResource resource) {
    return new Endpoint(resource);
  }

  class Endpoint implements MessageEndpoint, MessageListener {
    final XAResource resource;
    XaTransactions transactions;
    MessageProducer out;
    boolean commits;

    Endpoint(XAResource resource) {
      this.resource = resource;
    }

    public void beforeDelivery(Method method) throws UnavailableException {
      deliveries.readLock().lock();
      if (isStopping) {
        deliveries.readLock().unlock();
        throw new UnavailableException();
      }
      commits = false;
      guarded(() -> {
        Session session = InboundContextSupport.getActiveSessionAndProducer().getSession();
        if (transactions == null) transactions = new XaTransactions(program, session, resource, step);
        if (out == null) out = session.createProducer(program.destination(step.get("out")));
        transactions.begin();
      });
    }

    public void onMessage(Message message) {
      guarded(() -> {
        boolean isAccepted = bean.accepts(message);
        transactions.send(out, bean.passedOn(transactions.session, message), Message.DEFAULT_PRIORITY);
        commits = isAccepted;
      });
    }

    public void afterDelivery() {
      if (commits) guarded(transactions::commit);
      guarded(() -> transactions.rollback());
      deliveries.readLock().unlock();
    }

    public void release() {}

    /** A JMSException leads to a rollback. The adapter would hide any other. */
    void guarded(Driver.Work work) {
      try {
        work.run();
      } catch (JMSException failure) {
      } catch (Exception | AssertionError failure) {
        program.report("failed=" + step.name() + ": " + failure);
      }
    }
  }

  /** Waits for the deliveries that are in progress, as a server does. */
  void stop() {
    deliveries.writeLock().lock();
    isStopping = true;
    deliveries.writeLock().unlock();
    adapter.stop();
  }
}

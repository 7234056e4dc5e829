import bitronix.tm.BitronixTransaction;
import bitronix.tm.TransactionManagerServices;
import bitronix.tm.resource.jdbc.PoolingDataSource;
import bitronix.tm.resource.jms.PoolingConnectionFactory;
import javax.jms.*;
import javax.transaction.Status;
import javax.transaction.xa.XAException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.jms.listener.SessionAwareMessageListener;
import org.springframework.transaction.jta.JtaTransactionManager;

public class Orders {
  public static void main(String[] args) {
    String name = args[0], logDirectory = args[1], pairUrl = args[2], databaseUrl = args[3];

    // Recovery needs the same name, log and unique names at each start.
    TransactionManagerServices.getConfiguration()
        .setServerId(name)
        .setLogPart1Filename(logDirectory + "/" + name + "-1.tlog")
        .setLogPart2Filename(logDirectory + "/" + name + "-2.tlog")
        .setFilterLogStatus(true) // Each recovery reads the whole log, so keep it short.
        .setBackgroundRecoveryIntervalSeconds(Integer.MAX_VALUE); // The container runs it.

    var pair = new PoolingConnectionFactory();
    pair.setUniqueName("pair");
    pair.setClassName("org.apache.activemq.ActiveMQXAConnectionFactory");
    pair.getDriverProperties().setProperty("brokerURL", pairUrl);
    pair.setUser(System.getenv("PAIR_USER")); // A trial needs no login.
    pair.setPassword(System.getenv("PAIR_PASSWORD"));
    pair.setMaxPoolSize(2);
    pair.setUseTmJoin(false);
    pair.init();

    var database = new PoolingDataSource();
    database.setUniqueName("database");
    database.setClassName("org.postgresql.xa.PGXADataSource");
    database.getDriverProperties().setProperty("url", databaseUrl);
    database.setMaxPoolSize(2);
    database.setTestQuery("select 1");
    database.setTwoPcOrderingPosition(2); // The highest position commits first. The default is 1.
    database.init();

    // The manager starts here, and recovers both pools.
    var manager = TransactionManagerServices.getTransactionManager();
    var sql = new JdbcTemplate(database);

    var container = new RecoveringContainer();
    container.setConnectionFactory(pair);
    container.setTransactionManager(new JtaTransactionManager(manager, manager));
    container.setSessionTransacted(true);
    container.setRecoveryInterval(500);
    container.setDestinationName("orders");
    container.setMessageListener((SessionAwareMessageListener<TextMessage>) (order, session) -> {
      rollBackFailedBranches(manager.getCurrentTransaction());
      sql.update("insert into orders (item) values (?)", order.getText());
      session.createProducer(session.createQueue("replies"))
          .send(session.createTextMessage("booked " + order.getText()));
    });
    container.afterPropertiesSet();
    container.start();
    System.out.println("waiting for orders");
  }

  /** Recovers between two orders. In the background, Bitronix can roll back a row whose commit is just failing. */
  static class RecoveringContainer extends DefaultMessageListenerContainer {
    long recoveredAt = System.nanoTime();

    @Override
    protected Message receiveMessage(MessageConsumer consumer) throws JMSException {
      if (System.nanoTime() - recoveredAt > 5_000_000_000L) {
        TransactionManagerServices.getRecoverer().run();
        recoveredAt = System.nanoTime();
      }
      return super.receiveMessage(consumer);
    }
  }

  /** Bitronix skips a branch whose end() has failed. Its consumer would then never close, and keep its orders. */
  static void rollBackFailedBranches(BitronixTransaction transaction) {
    transaction.addTransactionStatusChangeListener((before, now) -> {
      if (now != Status.STATUS_ROLLING_BACK) return;
      for (var branch : transaction.getResourceManager().getAllResources())
        try {
          if (branch.isFailed()) branch.getXAResource().rollback(branch.getXid());
        } catch (XAException failure) {
          System.err.println("could not roll back " + branch + ": " + failure);
        }
    });
  }
}

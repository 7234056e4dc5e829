import java.util.*;
import java.util.concurrent.atomic.AtomicInteger;
import javax.jms.*;
import javax.transaction.xa.*;
import org.apache.activemq.command.XATransactionId;

/**
 * Runs the branches of one session as a transaction manager would. An answer that XA rules out is an AssertionError. The options of its step:
 *
 *     phases     1 or 2
 *     suspends   each branch gives way to an empty one: before each send, or for a consumer before its work
 *     joins      the connection that does every second send, beginning with the first
 *     recovers   the connection that finds each prepared branch, and ends it
 *     late       a rollback comes after the prepare
 *     early      a rollback comes before the end, as from a timer
 *     skips      there is no rollback after an end that has failed, as in Bitronix
 *     resumes    a branch gives way after it has received: `always`, or `untilRollback` and again after the next commit
 *     joinerCloses   a new connection does each send, and is closed before the branch ends
 */
class XaTransactions extends Transactions {
  static final AtomicInteger count = new AtomicInteger();

  /** The commit has certainly not happened. */
  static class RolledBack extends JMSException {
    RolledBack(XAException cause) {
      super(cause.errorCode + " " + cause.getMessage());
    }
  }

  final Program program;
  final String job;
  final Driver.Step terms;
  final XAResource own;
  /** Each is null without its option. */
  final XASession joined;
  XAResource recovery;
  MessageProducer joinedProducer;
  /** Null between two branches. */
  Xid xid;
  boolean isAssociated, hasFailed, hasEndFailed, isAfterRollback;
  int sends;

  XaTransactions(Program program, Session session, XAResource own, Driver.Step terms) throws JMSException {
    super(session);
    this.program = program;
    this.job = program.job;
    this.own = own;
    this.terms = terms;
    joined = terms.has("joins") ? program.xaSession(terms.get("joins")) : null;
    if (terms.has("recovers")) recovery = program.xaSession(terms.get("recovers")).getXAResource();
  }

  static Xid xidOf(String job, String name) {
    var xid = new XATransactionId();
    xid.setFormatId(1);
    xid.setGlobalTransactionId(job.getBytes());
    xid.setBranchQualifier(name.getBytes());
    return xid;
  }

  /** Returns the names of the job's prepared branches. */
  static List<String> recover(XAResource resource, String job) throws XAException {
    return Arrays.stream(resource.recover(XAResource.TMSTARTRSCAN))
        .filter(xid -> new String(xid.getGlobalTransactionId()).equals(job))
        .map(xid -> new String(xid.getBranchQualifier()))
        .sorted()
        .toList();
  }

  void begin() throws JMSException {
    if (xid != null) return;
    xid = xidOf(job, "b" + count.incrementAndGet());
    hasFailed = hasEndFailed = false;
    sends = 0;
    attempt(() -> start(XAResource.TMNOFLAGS));
    // After `start`, the client forgets what the session has received.
    if (terms.has("suspends") && terms.has("from")) attempt(this::giveWay);
  }

  void afterReceiving() throws JMSException {
    if (terms.has("resumes") && (!isAfterRollback || terms.get("resumes").equals("always"))) attempt(this::giveWay);
  }

  void sendAndClose(MessageProducer like, Message message, int priority) throws JMSException {
    var connection = (XAConnection) program.open(((FaultProgram) program).addresses(terms), "", "j" + count.incrementAndGet(), true);
    try {
      XASession joiner = connection.createXASession();
      MessageProducer producer = joiner.createProducer(like.getDestination());
      producer.setTimeToLive(like.getTimeToLive());
      attempt(() -> joiner.getXAResource().start(xid, XAResource.TMJOIN));
      super.send(producer, message, priority);
      attempt(() -> joiner.getXAResource().end(xid, XAResource.TMSUCCESS));
    } finally {
      connection.close();
    }
  }

  void send(MessageProducer producer, Message message, int priority) throws JMSException {
    if (terms.has("joinerCloses")) {
      sendAndClose(producer, message, priority);
      return;
    }
    if (terms.has("suspends") && !terms.has("from")) attempt(this::giveWay);
    if (joined == null || sends++ % 2 == 1) {
      super.send(producer, message, priority);
      return;
    }
    if (joinedProducer == null) joinedProducer = joined.createProducer(producer.getDestination());
    attempt(() -> joined.getXAResource().start(xid, XAResource.TMJOIN));
    try {
      super.send(joinedProducer, message, priority);
    } finally {
      attempt(() -> joined.getXAResource().end(xid, XAResource.TMSUCCESS));
    }
  }

  void commit() throws JMSException {
    attempt(() -> end(XAResource.TMSUCCESS));
    if (terms.number("phases", 2) == 2) {
      prepare();
      promised(() -> finisher().commit(xid, false));
    } else
      try {
        own.commit(xid, true);
      } catch (XAException failure) {
        hasFailed = true;
        throw failure.errorCode == XAException.XAER_RMFAIL ? new JMSException("in doubt: " + failure.getMessage()) : rolledBack(failure);
      }
    xid = null;
    isAfterRollback = false;
  }

  void rollback() {
    if (xid == null) return;
    boolean isPrepared = false, isEarly = terms.has("early") && isAssociated && !hasFailed;
    isAfterRollback = true;
    if (isEarly) promised(() -> own.rollback(xid));
    try {
      attempt(() -> end(terms.has("late") ? XAResource.TMSUCCESS : XAResource.TMFAIL));
      if (terms.has("late") && !hasFailed) {
        prepare();
        isPrepared = true;
      }
    } catch (JMSException rolledBackAnyway) {
    }
    boolean skips = terms.has("skips") && hasEndFailed;
    isTrapped |= skips || (isEarly && terms.has("perTransaction"));
    if (!isEarly && !skips) promised(isPrepared ? () -> finisher().rollback(xid) : () -> own.rollback(xid));
    xid = null;
  }

  /** A message may have been hidden from the program, so the branch need not be read-only. */
  void endEmpty() throws JMSException {
    hasFailed = true;
    try {
      attempt(() -> end(XAResource.TMSUCCESS));
      if (own.prepare(xid) == XAResource.XA_RDONLY) xid = null;
    } catch (XAException | RolledBack failure) {
    }
    rollback();
  }

  void prepare() throws JMSException {
    try {
      if (own.prepare(xid) != XAResource.XA_OK) throw new AssertionError("a branch with work is read-only");
    } catch (XAException failure) {
      hasFailed = true;
      throw rolledBack(failure);
    }
  }

  XAResource finisher() throws XAException {
    if (recovery == null) return own;
    if (!recover(recovery, job).contains(new String(xid.getBranchQualifier()))) throw new AssertionError("recover omits a prepared branch");
    return recovery;
  }

  void giveWay() throws XAException {
    end(XAResource.TMSUSPEND);
    Xid empty = xidOf(job, "e" + count.incrementAndGet());
    own.start(empty, XAResource.TMNOFLAGS);
    own.end(empty, XAResource.TMSUCCESS);
    try {
      if (own.prepare(empty) != XAResource.XA_RDONLY) throw new AssertionError("a branch without work is prepared");
    } catch (XAException failure) {
      rolledBack(failure);
      own.rollback(empty);
    }
    start(XAResource.TMRESUME);
  }

  void start(int flag) throws XAException {
    own.start(xid, flag);
    isAssociated = true;
  }

  void end(int flag) throws XAException {
    if (!isAssociated) return;
    isAssociated = false;
    hasEndFailed = true;
    own.end(xid, flag);
    hasEndFailed = false;
  }

  interface Call {
    void run() throws XAException;
  }

  /** After any failure before the prepare, a manager rolls back. */
  void attempt(Call call) throws RolledBack {
    try {
      call.run();
    } catch (XAException failure) {
      hasFailed = true;
      throw new RolledBack(failure);
    }
  }

  static void promised(Call call) {
    try {
      call.run();
    } catch (XAException failure) {
      throw new AssertionError("the end of a branch is refused: " + failure.errorCode + " " + failure.getMessage());
    }
  }

  static RolledBack rolledBack(XAException failure) {
    if (failure.errorCode >= XAException.XA_RBBASE && failure.errorCode <= XAException.XA_RBEND) return new RolledBack(failure);
    throw new AssertionError("a refusal is no rollback: " + failure.errorCode + " " + failure.getMessage());
  }
}

import java.io.*;
import java.net.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.*;

/**
 * The network between one program and the active broker. It counts the frames of both directions, and has its fault at
 * `frame`, and `again` so many frames later:
 *
 *     cut       both sides lose the connection, with that frame
 *     halfCut   only the client does
 *     hold      that connection passes nothing more in the frame's direction, until a takeover ends it
 *     none      the takeover comes in the middle of the traffic
 *
 * Without `frame`, it has no fault.
 */
class FaultyNetwork {
  static final Pattern NAME = Pattern.compile("<p\\d+-\\d+>");

  final ServerSocket listener;
  /** The names of the messages that were passed to a broker, on connections that have ended. */
  final Set<String> arrived = ConcurrentHashMap.newKeySet();
  /** True when the fault, and the takeover if there is one, have happened. */
  volatile boolean isOver;
  /** The client's frames of this time reach the broker together, as they do on a busy network. */
  volatile int gatherMs;
  final AtomicInteger frames = new AtomicInteger();
  final Driver.Step terms;

  FaultyNetwork(Driver.Step terms) throws IOException {
    this.terms = terms;
    listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    Driver.spawn(() -> {
      while (true) join(listener.accept());
    });
  }

  void join(Socket client) throws IOException {
    for (String port : terms.get("ports").split(","))
      try {
        Socket broker = new Socket(InetAddress.getLoopbackAddress(), Integer.parseInt(port));
        Driver.spawn(() -> pass(client, broker, true));
        Driver.spawn(() -> pass(broker, client, false));
        return;
      } catch (ConnectException notActive) {
      }
    client.close();
  }

  void pass(Socket from, Socket to, boolean isToBroker) throws Exception {
    Socket client = isToBroker ? from : to, broker = isToBroker ? to : from;
    var input = new DataInputStream(new BufferedInputStream(from.getInputStream()));
    var output = new DataOutputStream(new BufferedOutputStream(to.getOutputStream()));
    var passed = new ArrayList<String>();
    String fault = terms.options().getOrDefault("fault", "none");
    int first = terms.number("frame", 0);
    to.setTcpNoDelay(true);
    try {
      for (boolean isHeld = false, isFlushed = true; ; ) {
        byte[] frame = new byte[input.readInt()];
        input.readFully(frame);
        int number = frames.incrementAndGet();
        if (number == first) System.out.println(terms.name() + "\tfault");
        if (number == first || number == first + terms.number("again", 0)) {
          if (fault.equals("cut")) broker.close();
          if (fault.equals("cut") || fault.equals("halfCut")) {
            client.close();
            return;
          }
          isHeld = fault.equals("hold");
        }
        if (isHeld) continue;
        output.writeInt(frame.length);
        output.write(frame);
        boolean gathers = isToBroker && gatherMs > 0;
        if (gathers && isFlushed) Thread.sleep(gatherMs);
        isFlushed = !gathers || input.available() == 0;
        if (isFlushed) output.flush();
        Matcher name = NAME.matcher(new String(frame, 0, Math.min(frame.length, 512), StandardCharsets.ISO_8859_1));
        if (isToBroker && name.find()) passed.add(name.group());
      }
    } catch (IOException ended) {
      if (client.isClosed() && fault.equals("halfCut")) return;
      // The client may go on sending until it notices that the broker has closed its side.
      if (ended instanceof EOFException && !isToBroker) client.shutdownOutput();
      else {
        client.close();
        broker.close();
      }
    } finally {
      arrived.addAll(passed);
    }
  }
}

/** A reason to end a command that a new connection would not remove. `lockstep move` has the text for each kind. */
class Obstacle extends Exception {
  enum Kind { unreachable, login, keys, swapped, unfinished, receipts, refused, denied, full, userId, connected, held, hidden, unlisted, uncounted, jmx }

  final Kind kind;

  Obstacle(Kind kind, String detail) {
    super(detail);
    this.kind = kind;
  }

  /** Both brokers answer with a SecurityException if a permission is missing, and name that permission. */
  static Obstacle of(Side side, Throwable refusal) {
    boolean isDenied = refusal.getClass().getName().endsWith("SecurityException");
    return new Obstacle(isDenied ? Kind.denied : Kind.refused, side.title + ": " + textOf(refusal));
  }

  static String textOf(Throwable failure) {
    return failure.getMessage() == null ? failure.toString() : failure.getMessage();
  }
}

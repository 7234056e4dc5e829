/**
 * The gateway: the machine that hosts the lock file. Its response shows whether the network works. Source: PROTOCOL.md
 * §4.1.
 */
export interface Gateway {
  /**
   * Returns true if one of `gatewayProbes` was answered within `gatewayTimeout`. A refused connection counts
   * as an answer.
   */
  isReachable(): Promise<boolean>;
}

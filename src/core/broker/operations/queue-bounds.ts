/** Limits of a queue, and the treatment of messages above them. The same on both servers. */
export type QueueBounds = Readonly<{
  messages: number;
  /** Includes payloads and properties. */
  bytes: number;
  /**
   * `dropOldest`: drops the oldest messages to make space. `refuse`: no subscriber gets the new message, and its
   * publisher is told. `dropNewest`: drops the new message. Only a declared queue can do this.
   */
  whenFull: 'dropOldest' | 'refuse' | 'dropNewest';
}>;

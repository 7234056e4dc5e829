/** The reasons why a queue may not be moving, as the API, events and metrics name them. The last release fails at a cause that it does not know. */

export const STALL_CAUSES = [
  'noConsumer',
  'notAcknowledging',
  'notReceiving',
  'slow',
  'selector',
  'delayed',
  'failing',
  'group',
  'tooLarge',
  'paused',
  'forward',
  'exclusive',
] as const;
export type StallCause = (typeof STALL_CAUSES)[number];

/** The reasons why a queue may not be moving, as the API, events and metrics name them. */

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
  'withheld',
] as const;
export type StallCause = (typeof STALL_CAUSES)[number];

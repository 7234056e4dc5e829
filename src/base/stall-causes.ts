/** The reasons why a queue may not be moving, as the API, events and metrics name them. Earlier releases fail at a cause that they don't know. */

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

/** Log texts for AMQP clients. */

export const amqpErrors = {
  LS_AMQP_WAITS: (whyNot: string) => `AMQP clients are not served yet: ${whyNot}`,
} as const;

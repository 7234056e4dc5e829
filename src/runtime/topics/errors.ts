/** Defines the errors of operators who browse, watch, publish or delete messages. */

export const topicErrors = {
  LS_TOPIC_INVALID: (what: string, why: string) => `${what} is not valid: ${why}`,
  LS_TOPIC_INTERNAL: () =>
    "this address belongs to the servers, so operators can't browse, watch or change it. To read $SYS, subscribe with an MQTT client such as `lockstep sub`",
  LS_TOPIC_PUBLISH: (why: string) => `the message was not published, because ${why}`,
  LS_TOPIC_BUSY: (seconds: number) =>
    `the server has accepted no messages for ${seconds} s, because it is switching over or its disk is too slow. Try again`,
  LS_TOPIC_UNCONFIRMED: (what: string) =>
    `${what}, because this server is no longer active, or is waiting for its disk or the other server. Check the result, and try again if necessary`,
  LS_WATCH_LIMIT: (max: number, seconds: number) =>
    `${max} filters are being watched, which is the limit. Stop one of them. A watch whose command or page has gone ends within ${seconds} s`,
  LS_WATCH_ENDED: (seconds: number) =>
    `the watch has ended, because it was stopped or not read for ${seconds} s, or after a takeover. Start a new one`,
} as const;

export type TopicRefusal = Readonly<{ kind: 'refused'; code: keyof typeof topicErrors; why: string }>;

export const refusal = (code: TopicRefusal['code'], why: string): TopicRefusal => ({
  kind: 'refused',
  code,
  why,
});

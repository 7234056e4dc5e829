/**
 * The names that the last release's manual shows, and that have lost their purpose. A profile may still have them, because
 * going back to that release needs them. So they get a warning only once the pair has the current format. The manual
 * leaves them out, and the next release empties this table.
 */

export type RetiredName = Readonly<{
  /** `<name>` stands for any name that the operator has chosen. */
  key: string;
  /** Absent if the key itself is retired. */
  value?: string;
  /** `written`: it keeps working. `absent`: as if the key were left out. `keyOf`: the value of that key. */
  readsAs: 'written' | 'absent' | false | Readonly<{ keyOf: string }>;
  /** What the operator should write. */
  instead: string;
}>;

/** Only the last release reports these causes of problems. */
export const RETIRED_CAUSES = [
  'amqpWaits',
  'notDeclared',
  'oldSettings',
  'forwardNotDeclared',
  'forwardOldSettings',
] as const;

export const RETIRED_NAMES: readonly RetiredName[] = [
  {
    key: 'compatibilityLevel',
    readsAs: 'absent',
    instead: 'Delete it, because all pairs have the same defaults',
  },
  ...['amqp', 'openwire', 'stomp'].map((listener): RetiredName => ({
    key: `listeners.${listener}.enabled`,
    value: 'auto',
    readsAs: false,
    instead: 'It means false. Write true or false',
  })),
  ...[
    'store.whenSlow',
    'durableSubscriptions.whenFull',
    'access.jmsxUserId',
    'admin.previews',
    'queueSettings.*.redeliveryDelay',
    'queueSettings.*.directDelivery',
  ].map((key): RetiredName => ({
    key,
    value: 'auto',
    readsAs: 'absent',
    instead: 'It means the default. Delete the key',
  })),
  {
    key: 'durableSubscriptions.whenFull',
    value: 'mqtt',
    readsAs: { keyOf: 'mqtt.queueWhenFull' },
    instead: 'Write the value of mqtt.queueWhenFull: dropOldest or refuse',
  },
  {
    key: 'autoQueues.limits',
    readsAs: 'written',
    instead: 'Move its entries to queueSettings, where they also apply to other kinds of queues',
  },
  ...RETIRED_CAUSES.map((value): RetiredName => ({
    key: 'triggers.<name>.when.cause',
    value,
    readsAs: 'written',
    instead: 'Delete this cause, which no longer occurs',
  })),
];

/** Returns true for a retired key, and for the keys below it. */
export const isRetiredKey = (key: string): boolean =>
  RETIRED_NAMES.some((one) => one.value === undefined && `${key}.`.startsWith(`${one.key}.`));

export const isRetiredValue = (key: string, value: unknown): boolean =>
  value !== undefined && RETIRED_NAMES.some((one) => one.key === key && one.value === value);

/**
 * The tasks of an upgrade: whatever a release changes for an existing pair. The checklist in docs/operate/upgrade.md is generated from
 * this table, so its texts are Markdown, with links from that page. `lockstep doctor` shows the rows that concern its pair.
 */
import { protocolsOf, virtualTopicsFrom, type MemoryReport, type ProtocolName } from '../../base/index.ts';
import { enabledListeners, isLoopbackHost, isSecured, isSetIn, type Profile } from '../../profile/index.ts';

export type PairFacts = Readonly<{
  profile: Profile;
  /** Null if this machine has no valid profile of the other server. */
  other: Profile | null;
  /** Null if this server is not running, or has an earlier release. */
  memory: MemoryReport | null;
  lostRights: readonly string[];
}>;

/** A list says what was found. It concerns the pair unless it is empty. */
type Concern = (facts: PairFacts) => boolean | readonly string[];

export type UpgradeTask = Readonly<{
  release: string;
  /** The first `compatibilityLevel` that shows that the operator has seen this release's tasks. */
  level: number;
  when: 'before' | 'after';
  condition: string;
  todo: string;
  /** Null if nothing in a pair shows it, as with the operators' scripts. */
  concerns: Concern | null;
}>;

const MIB = 1024 * 1024;

const speaks =
  (...protocols: readonly ProtocolName[]) =>
  ({ profile }: PairFacts): boolean =>
    protocolsOf(profile).some((one) => protocols.includes(one));

export const hasJms = speaks('amqp', 'openwire', 'stomp');

const triggersOn =
  (event: string): Concern =>
  ({ profile }) =>
    Object.entries(profile.triggers).flatMap(([name, { on }]) => (on === event ? [`triggers.${name}`] : []));

const isSmall = ({ memory }: PairFacts): boolean => memory !== null && memory.limit.bytes < 2048 * MIB;

const endpointsOf = ({ listeners, addresses }: Profile): string[] => [
  ...enabledListeners(listeners).flatMap(({ name, host }) =>
    isLoopbackHost(host) ? [] : [`listeners.${name}`],
  ),
  ...Object.values(addresses).map(({ address }) => address),
];

function oneSidedEndpoints({ profile, other }: PairFacts): boolean | string[] {
  if (other === null) return endpointsOf(profile).length > 0;
  const only = (one: Profile, lacking: Profile): string[] =>
    endpointsOf(one)
      .filter((endpoint) => !endpointsOf(lacking).includes(endpoint))
      .map((endpoint) => `only the ${one.server} has ${endpoint}`);
  return [...only(profile, other), ...only(other, profile)];
}

const lostRightsWith =
  (words: string): Concern =>
  ({ profile, lostRights }) =>
    !isSetIn(profile, ['access', 'virtualTopicRights']) && lostRights.filter((text) => text.includes(words));

function collectingQueues({ profile }: PairFacts): string[] {
  const topicOf = virtualTopicsFrom(profile.virtualTopics);
  return Object.entries(profile.queues).flatMap(([name, { from }]) =>
    from.length === 0 && topicOf(name) !== undefined ? [name] : [],
  );
}

const omitsCatchingUp: Concern = ({ profile }) =>
  Object.entries(profile.triggers).flatMap(([name, { on, when }]) => {
    const words = JSON.stringify(when);
    return on === 'verdict' && words.includes('AT RISK') && !words.includes('CATCHING UP')
      ? [`triggers.${name}`]
      : [];
  });

const tasksOf = (
  release: string,
  level: number,
  tasks: readonly Omit<UpgradeTask, 'release' | 'level'>[],
): UpgradeTask[] => tasks.map((task) => ({ release, level, ...task }));

export const UPGRADE_TASKS: readonly UpgradeTask[] = [
  ...tasksOf('0.8.0', 1, [
    {
      when: 'before',
      condition:
        'a server has less than 2 GiB, or the pair has very many retained messages, sessions or queues',
      todo: 'Check that they [fit](../reference/limits.md#size-a-machine), and add memory if not. **Otherwise, the pair refuses new ones.**',
      concerns: (facts) => facts.memory?.state.level !== 'ample' || isSmall(facts),
    },
    {
      when: 'before',
      condition:
        'a STOMP program, or an OpenWire one with asynchronous sends, may send more than 16 MiB to a queue or disk that stays full for 5 minutes',
      todo: 'Make it handle the refusal, or raise `amqp.transactionTimeout`. **Its waiting messages are now [refused](../reference/queues.md#when-a-queue-is-full) then.** MQTT 3.1.1 clients are disconnected at a full disk, and keep theirs.',
      concerns: speaks('stomp', 'openwire'),
    },
    {
      when: 'before',
      condition:
        'you have raised `amqp.unfinishedSizeMax` for subscriptions, or have very many on a small server',
      todo: 'Check that they fit [their own limit](../reference/limits.md#memory-for-clients), and add memory if not.',
      concerns: (facts) => isSetIn(facts.profile, ['amqp', 'unfinishedSizeMax']) || isSmall(facts),
    },
    {
      when: 'before',
      condition: 'a script runs `lockstep store upgrade`',
      todo: 'Take it out until you no longer need to go back. It now sets [the format of 0.8.0](#go-back), **which 0.7.0 refuses,** and needs 0.8.0 on both servers.',
      concerns: null,
    },
    {
      when: 'before',
      condition: 'an AMQP or STOMP program rejects more than 64 MiB of messages in one transaction',
      todo: 'Make it commit more often. Such a commit is now refused.',
      concerns: speaks('amqp', 'stomp'),
    },
    {
      when: 'before',
      condition:
        'a program sets `_AMQ_DUPL_ID` on messages that it has received, or passes on messages of ActiveMQ that have one',
      todo: 'Check that different messages get different IDs. These IDs [remove duplicates](../clients/jms.md#sending-a-received-message-again) again.',
      concerns: hasJms,
    },
    {
      when: 'before',
      condition: 'durable STOMP subscribers of one topic have the same `id`, but differ in `x-queue-name`',
      todo: 'If they should go on sharing its messages, give them one name. Otherwise each name gets all messages, and the first to connect keeps the backlog.',
      concerns: speaks('stomp'),
    },
    {
      when: 'before',
      condition:
        'a durable STOMP subscriber with a `client-id` uses one `x-queue-name` under several `id`s for one topic',
      todo: 'If each `id` should get all messages, give each its own name. New subscriptions with one name are now one subscription.',
      concerns: speaks('stomp'),
    },
    {
      when: 'before',
      condition: 'a STOMP client gives up after one interval without a heart-beat',
      todo: 'Let it wait for one and a half intervals. Heart-beats came twice in each interval, and now come once.',
      concerns: speaks('stomp'),
    },
    {
      when: 'before',
      condition: 'a STOMP program refuses headers that it does not know, or relays only chosen ones',
      todo: 'Let it accept the new header `lockstep-received`, and [pass it on](../clients/jms.md#sending-a-received-message-again).',
      concerns: speaks('stomp'),
    },
    {
      when: 'before',
      condition: 'clients send messages above 15 MiB',
      todo: "Keep them from doing so, and don't consume or purge such a message, until both servers have this release. **It stops a server of 0.7.0.**",
      concerns: (facts) =>
        facts.profile.mqtt.packetSizeMax > 15 * MIB ||
        (hasJms(facts) && facts.profile.amqp.messageSizeMax > 15 * MIB),
    },
    {
      when: 'before',
      condition: 'an MQTT message has more than 250,000 user properties',
      todo: 'Move them into its payload. It is now refused with `LS_MQTT_PROPERTIES`.',
      concerns: ({ profile }) => profile.mqtt.packetSizeMax > MIB,
    },
    {
      when: 'before',
      condition: 'an OpenWire program reads `originalTransactionId` or `JMSActiveMQBrokerOutTime`',
      todo: "Check that it accepts a value there. The server now sets both, and keeps a delivery's [mark](../clients/jms.md#sending-a-received-message-again) in the first.",
      concerns: speaks('openwire'),
    },
    {
      when: 'after',
      condition: 'a server has less than 2 GiB',
      todo: 'It lowers [two budgets](../reference/limits.md#caches), so slow subscribers without durable sessions lose messages sooner. Add memory if that matters.',
      concerns: isSmall,
    },
    {
      when: 'after',
      condition: 'a server shares its machine, and has no control group with a limit',
      todo: 'Set `memory.sizeMax`, once both servers have this release.',
      concerns: null,
    },
    {
      when: 'after',
      condition:
        'you alert on `lockstep_dropped_total`, on dropped messages in `$SYS`, or on the event `dropped`',
      todo: 'They now count [more kinds of drops](monitoring.md#reasons-for-drops). Check your thresholds.',
      concerns: triggersOn('dropped'),
    },
    {
      when: 'after',
      condition: 'a Java program sends messages with `_AMQ_DUPL_ID` back to their queue',
      todo: 'Check whether it has lost any whose sender set no timestamp. They now arrive.',
      concerns: speaks('openwire'),
    },
    {
      when: 'after',
      condition: 'you turned off `directDelivery` because programs browse',
      todo: 'Turn it on again, once both servers have this release.',
      concerns: ({ profile: { queues, queueSettings } }) =>
        [...Object.values(queues), ...Object.values(queueSettings)].some(
          (one) => one.directDelivery === false,
        ),
    },
    {
      when: 'after',
      condition: 'a trigger or a script chooses among the causes of problems',
      todo: 'Add the [new causes](../reference/events.md#causes-of-problems) that you want, such as `memoryScarce` and `memoryFull`. A queue whose selector is still searching has `delayed` in place of `notReceiving`.',
      concerns: triggersOn('problem'),
    },
    {
      when: 'after',
      condition: "you notice a failed store only by the server's exit, or by its exit code 7",
      todo: 'Watch `lockstep status` too. After a bug in the store, the server now [keeps running and waits](../EMERGENCY.md#a-bug-stops-both-servers), and logs `LS_STORE_BUG`.',
      concerns: null,
    },
    {
      when: 'before',
      condition:
        'the servers have certificates from different authorities, or differ in `clientCaFile`, `sniDirectory` or `minVersion`',
      todo: 'Make them accept [the same clients](status.md#the-same-clients). **Otherwise, the pair is AT RISK, and a switchover needs `--anyway`.**',
      concerns: ({ profile }) => enabledListeners(profile.listeners).some(isSecured),
    },
    {
      when: 'before',
      condition: "the standby has no link for a floating address, or alone can't use LDAP",
      todo: 'Fix that. The pair is now AT RISK, and a switchover needs `--anyway`.',
      concerns: ({ profile }) => Object.keys(profile.addresses).length + profile.ldap.servers.length > 0,
    },
    {
      when: 'after',
      condition: 'the pair has forwards, triggers or services',
      todo: 'See `lockstep problems`, because the standby now [checks what they need](status.md#forwards-triggers-and-services). Their passwords must be the same on both servers. Mail servers and webhooks see a connection without a message every five minutes.',
      concerns: ({ profile: { forwards, triggers, services } }) =>
        Object.keys({ ...forwards, ...triggers, ...services }).length > 0,
    },
    {
      when: 'after',
      condition:
        'the pair uses more than 80 % of a shared limit, or you renew certificates without `lockstep reload`',
      todo: 'Raise [that limit](../reference/limits.md#limits-of-the-whole-pair), or reload. Both are now problems, of which `status --nagios` warns.',
      concerns: null,
    },
    {
      when: 'after',
      condition:
        'a script runs `lockstep stop` with a terminal as its input and output, for example through `ssh -t`',
      todo: 'Add `--if-safe` or `--anyway`. Otherwise, the command [asks](status.md#checks-before-a-stop) before a stop that ends the service.',
      concerns: null,
    },
    {
      when: 'after',
      condition: 'a script restarts the standby while the active server is not responding',
      todo: 'Add `--anyway`. `lockstep restart` now refuses with exit code 5, because the standby is about to take over.',
      concerns: null,
    },
    {
      when: 'after',
      condition:
        'a script checks the exit code of `lockstep doctor`, and the pair has forwards, triggers or services',
      todo: "Run it once, and fix what it [finds](doctor.md). It now makes TLS handshakes with the systems of forwards, and checks triggers and services (exit code 12). A forward's file must be usable, not only readable (13).",
      concerns: null,
    },
    {
      when: 'after',
      condition: 'a script reads or edits the profile that `lockstep init` writes',
      todo: 'Let it add keys instead of replacing them, and read values with `lockstep profiles show`. The file now has `compatibilityLevel` in place of [its keys](apply.md#what-it-changes), and omits the default `access.virtualTopicRights: both`.',
      concerns: null,
    },
  ]),
  ...tasksOf('0.7.0', 1, [
    {
      when: 'before',
      condition: 'only one server has a floating address, or a listener for other machines',
      todo: "Give the other server the same. **Otherwise, the pair is AT RISK, and refuses a switchover to that server.** The same holds for a server that can't set a floating address.",
      concerns: oneSidedEndpoints,
    },
    {
      when: 'before',
      condition:
        'an AMQP or MQTT client reads the queue of a virtual topic without the right to subscribe to that topic',
      todo: 'Give it that right, or **it is refused.** If the right to the queue should be enough, set `access.virtualTopicRights` to `queue` once both servers have this release.',
      concerns: lostRightsWith("can't read"),
    },
    {
      when: 'before',
      condition:
        'the pair has OpenWire or STOMP, a rule denies a filter such as `secret/#`, and MQTT clients use topics such as `secret.a`',
      todo: 'Rename these topics, or narrow the rule. It now covers them too.',
      concerns: lostRightsWith('also covers'),
    },
    {
      when: 'before',
      condition: "a queue of the profile has the name of a virtual topic's queue, and no `from`",
      todo: "Give it a consumer, or rename it. It now collects its topic, and **holds up that topic's producers once it is full.**",
      concerns: collectingQueues,
    },
    {
      when: 'before',
      condition: 'STOMP clients send `x-queue-name`, `destination-type` or the headers of streams',
      todo: 'Check them against the [list of headers](../clients/stomp.md#headers). Subscribers with one `x-queue-name` now share the messages, `destination-type` decides whether a plain name is a queue, and streams are refused.',
      concerns: speaks('stomp'),
    },
    {
      when: 'before',
      condition: 'STOMP clients read a property that is named like a STOMP header, such as `priority`',
      todo: 'Read it with the prefix `property-`.',
      concerns: speaks('stomp'),
    },
    {
      when: 'before',
      condition: 'a relay sets `_AMQ_DUPL_ID` on messages that it has received',
      todo: 'Skip this release. It stores such duplicates, and 0.8.0 removes them again.',
      concerns: null,
    },
    {
      when: 'before',
      condition: 'clients have more than about 190,000 subscriptions together',
      todo: 'Skip this release, or raise `amqp.unfinishedSizeMax`. Subscriptions count towards it, and then slow down senders and stop transactions. In 0.8.0, they have [their own limit](../reference/limits.md#memory-for-clients).',
      concerns: null,
    },
    {
      when: 'before',
      condition:
        'a script relies on `lockstep restart` to fail if the program of a service or a trigger is missing',
      todo: 'Run `lockstep profiles check` first. `restart` now names the program, continues, and exits with 0.',
      concerns: ({ profile: { services, triggers } }) =>
        Object.keys(services).length > 0 || Object.values(triggers).some(({ script }) => script.length > 0),
    },
    {
      when: 'before',
      condition:
        'a script removes messages with a time such as `3M`, repeats `queue create` with other settings, or ends `return` or `skip` early',
      todo: 'Write `3m` or `90d`, use `queue set`, and let these commands finish. The first two are now refused, and the last two stop with their command.',
      concerns: null,
    },
    {
      when: 'before',
      condition: 'you remove a user and add it again, for example to change its password',
      todo: 'Use `lockstep user passwd` instead. `user remove` now **deletes its durable subscriptions.**',
      concerns: null,
    },
    {
      when: 'after',
      condition: 'a trigger lists the words AT RISK, ALONE and DOWN',
      todo: 'Add CATCHING UP. Otherwise it reports "over" while the pair is still not protected.',
      concerns: omitsCatchingUp,
    },
    {
      when: 'after',
      condition: 'a trigger has `on: problem`',
      todo: 'Expect more alerts, or choose among the [causes](../reference/events.md#causes-of-problems). There are new ones, and each further cause of a subject is now reported.',
      concerns: triggersOn('problem'),
    },
  ]),
];

/**
 * The tasks of an upgrade to this release: whatever it changes for an existing pair. The tables in docs/operate/upgrade.md are
 * generated from these rows, so their texts are Markdown, with links from that page. `lockstep doctor` shows the rows that
 * concern its pair.
 */
import { LISTENER_KINDS, exposesCredential, isLoopbackHost, protocolsOf } from '../../base/index.ts';
import {
  enabledListeners,
  isSetIn,
  networkListenerKey,
  type Profile,
  type RetiredUse,
} from '../../profile/index.ts';

export type PairFacts = Readonly<{ profile: Profile; retired: readonly RetiredUse[] }>;

type Concern = (facts: PairFacts) => boolean;

export type UpgradeTask = Readonly<{
  when: 'before' | 'after';
  /** The task only keeps an old default. These have a table of their own, whose text says to edit both profiles. */
  keepsDefault?: true;
  condition: string;
  /** What this release does differently. */
  change: string;
  todo: string;
  /** Null if nothing in a pair shows it, as with the operators' scripts. */
  concerns: Concern | null;
}>;

const hasJms: Concern = ({ profile }) => protocolsOf(profile).some((one) => one !== 'mqtt');
const hasQueues: Concern = (facts) => hasJms(facts) || Object.keys(facts.profile.queues).length > 0;

/** A profile with `compatibilityLevel: 1` has the new defaults already. */
const getsDefault =
  (key: string, isUsed: Concern = () => true): Concern =>
  (facts) =>
    !facts.retired.some((one) => one.key === 'compatibilityLevel' && String(one.found) === '1') &&
    !isSetIn(facts.profile, key.split('.')) &&
    isUsed(facts);

const isRemoteDatabase = (url: string): boolean =>
  /^(postgres|mariadb|mysql)/.test(url) &&
  URL.canParse(url) &&
  !/[?&]ssl/.test(url) &&
  !isLoopbackHost(new URL(url).hostname);

const mayUseDatabaseWithoutTls: Concern = ({ profile: { forwards, registry } }) =>
  Object.values(forwards).some(({ to, caFile }) => caFile === '' && to.some(isRemoteDatabase)) ||
  isRemoteDatabase(registry.url);

const mayLogInWithoutTls: Concern = ({ profile: { forwards, triggers } }) =>
  Object.values(forwards).some(
    ({ to, passwordFile, http, passwordWithoutTls }) =>
      !passwordWithoutTls &&
      to.some(
        (address) =>
          !isRemoteDatabase(address) && exposesCredential(address, passwordFile + http.headersFile !== ''),
      ),
  ) ||
  Object.values(triggers).some(
    ({ webhook }) => !webhook.passwordWithoutTls && exposesCredential(webhook.url),
  );

export const UPGRADE_TASKS: readonly UpgradeTask[] = [
  {
    when: 'before',
    condition: 'clients connect from other machines, or through a proxy',
    change: '**The server does not start without `access.anonymous`.**',
    todo: 'Write `access.anonymous: deny` in both profiles. Write `allow` only if anyone may connect without a login, as before. If you have copied a shipped profile, it already says `allow`, so check it too.',
    concerns: ({ profile }) =>
      !isSetIn(profile, ['access', 'anonymous']) &&
      (networkListenerKey(profile.listeners) !== null ||
        enabledListeners(profile.listeners).some(({ kind }) =>
          LISTENER_KINDS[kind].transport.startsWith('ws'),
        )),
  },
  {
    when: 'before',
    condition: 'Lockstep runs from a clone, or was installed with npm',
    change: 'Lockstep needs Node.js 26. The packages and the zip include it.',
    todo: 'Install Node.js 26 when you upgrade each machine. Do that before `npm ci` or `npm install`.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'the registry, or a forward to PostgreSQL, uses a database on another machine without TLS',
    change: '**The connection now requires TLS.** Without it, the registry or the forward waits.',
    todo: 'Use TLS. Or add `?sslmode=disable` to the address. For MariaDB and MySQL, add `?ssl-mode=DISABLED` instead.',
    concerns: mayUseDatabaseWithoutTls,
  },
  {
    when: 'before',
    condition: 'a webhook, or a forward that is not to a database, logs in to another machine without TLS',
    change: '**Its alerts or messages now wait, and are not sent.**',
    todo: 'Use TLS. Or write `passwordWithoutTls: true` for it, as soon as the server has this release.',
    concerns: mayLogInWithoutTls,
  },
  {
    when: 'before',
    condition: 'Lockstep logs in to a mail server on another machine without TLS',
    change: '**The e-mails now wait, and are not sent.**',
    todo: 'Use TLS, or write `mail.tls: none`.',
    concerns: ({ profile: { mail } }) =>
      mail.tls === 'offered' && mail.user !== '' && !isLoopbackHost(mail.host),
  },
  {
    when: 'before',
    condition: 'a monitor on another machine sends its token over `http://`',
    change: 'The server refuses that.',
    todo: 'Use `https://`, or write `admin.tls: offered` in both profiles.',
    concerns: ({ profile }) => profile.admin.tls === 'loopback' && !isLoopbackHost(profile.admin.host),
  },
  {
    when: 'before',
    condition: 'a monitor runs `lockstep` with `--servers http://…`',
    change: 'Commands now use only TLS.',
    todo: 'Leave out `http://`, and add `--ca-file` or `--fingerprint`.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'the proxy in front of an enterprise server has only plain HTTP',
    change: 'Servers now connect to it only over TLS.',
    todo: 'Let the proxy pass TLS through.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'the pair has access rules, and clients with MQTT 3.1.1',
    change: 'A client that publishes to a denied topic is now disconnected.',
    todo: 'Look for `LS_ACCESS_PUBLISH` in the log. Correct those clients, or the rules.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'the pair has access rules, and queues that collect topics',
    change: 'A consumer is now refused if the rules deny it a topic that its queue collects.',
    todo: 'After step 4, run `lockstep doctor` on the standby. It names these consumers.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'queued messages take more than a third of a disk',
    change:
      'A [backlog](recovery.md#a-backlog-is-full) of queued messages is now full sooner. This leaves space for a second copy of the store.',
    todo: 'Let the consumers catch up, or add disk space.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'a server has less than 2 GiB of memory, and thousands of clients',
    change: 'The [limit on connections](../reference/limits.md#memory) now depends on the memory.',
    todo: 'If that limit is too low, add memory, or write `mqtt.connectionsMax` in both profiles.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'a server has less than 4 GiB of memory, and slow subscribers without durable sessions',
    change: 'Their queues now get a sixteenth of the memory. They had an eighth, up to 256 MiB.',
    todo: 'If they need more, write `mqtt.localQueuesSizeMax` in both profiles.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'programs receive thousands of messages before they acknowledge or commit any',
    change:
      '**A program waits for the rest of its batch** if the batch does not fit the [memory for deliveries](../reference/limits.md#memory-for-clients).',
    todo: 'Check that the batches fit, and add memory if not.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'you have raised `mqtt.backlogSizeMax` for bursts of QoS 0',
    change:
      'The unsent messages now also have to fit the [memory for deliveries](../reference/limits.md#memory).',
    todo: 'Give each server at least 512 times `mqtt.backlogSizeMax` of memory. Or subscribe with QoS 1.',
    concerns: ({ profile }) => profile.mqtt.backlogSizeMax > 1024 * 1024,
  },
  {
    when: 'before',
    keepsDefault: true,
    condition: 'clients should wait for a slow disk',
    change:
      'The pair [continues without the server that has the slow disk](recovery.md#a-disk-that-is-slow).',
    todo: 'Write `store.whenSlow: wait`.',
    concerns: getsDefault('store.whenSlow'),
  },
  {
    when: 'before',
    keepsDefault: true,
    condition: 'a disconnected consumer should lose messages rather than hold up publishers',
    change:
      '**A full session, subscription, forward or dead-letter queue refuses new messages.** This also applies at limits that you have set yourself.',
    todo: 'Write `mqtt.queueWhenFull: dropOldest` for MQTT sessions. For the others, the manual lists the keys under "[A backlog is full](recovery.md#a-backlog-is-full)".',
    concerns: ({ profile }) => !isSetIn(profile, ['mqtt', 'queueWhenFull']),
  },
  {
    when: 'before',
    keepsDefault: true,
    condition: 'senders set `JMSXUserID` themselves, or subscribers must not see who has published',
    change: "`JMSXUserID` is the sender's login. MQTT 5 subscribers get it as a user property.",
    todo: 'Write `access.jmsxUserId: sender`.',
    concerns: getsDefault('access.jmsxUserId'),
  },
  {
    when: 'before',
    keepsDefault: true,
    condition: 'monitors or operators with the role `look` need to see the start of dead letters',
    change: 'The content is hidden from them.',
    todo: 'Write `admin.previews: show`.',
    concerns: getsDefault(
      'admin.previews',
      (facts) => hasQueues(facts) || Object.keys(facts.profile.forwards).length > 0,
    ),
  },
  {
    when: 'before',
    keepsDefault: true,
    condition: 'a message that keeps failing must be retried without a delay',
    change: 'The message waits 1 s at first, and longer after further failures.',
    todo: 'Write `redeliveryDelay: 0` for `"*"` in `queueSettings`.',
    concerns: getsDefault('queueSettings.*.redeliveryDelay', hasQueues),
  },
  {
    when: 'before',
    keepsDefault: true,
    condition: 'a failed message needs several retries without a delay',
    change: 'Only the [first retry](../QUEUES.md#redelivery) is immediate.',
    todo: 'Write `redeliveryImmediate: 3` for `"*"` in `queueSettings`. For OpenWire consumers, the old number was 7.',
    concerns: (facts) =>
      hasQueues(facts) && !isSetIn(facts.profile, ['queueSettings', '*', 'redeliveryImmediate']),
  },
  {
    when: 'before',
    keepsDefault: true,
    condition: 'non-persistent messages must survive a takeover',
    change: '**They go to a waiting consumer without being stored.**',
    todo: 'Write `directDelivery: false` for `"*"` in `queueSettings`.',
    concerns: getsDefault('queueSettings.*.directDelivery', hasJms),
  },
  {
    when: 'before',
    condition: 'a listener has `enabled: auto`, and should be on',
    change: '`auto` now means `false`.',
    todo: 'Write `true` in both profiles.',
    concerns: ({ retired }) => retired.some(({ key }) => key.startsWith('listeners.')),
  },
  {
    when: 'before',
    condition: 'the pair has never had queues, and MQTT clients use topics below `$queue/` or `$temp/`',
    change: '`$queue/` now names queues, and `$temp/` is private.',
    todo: 'Rename these topics.',
    concerns: (facts) => !hasQueues(facts),
  },
  {
    when: 'before',
    condition:
      'a script uses `tails`, `peek`, `queue add`, `queue end`, `queue discard` or `rule list --user`',
    change: 'These names are removed.',
    todo: 'Use the [new names](#renamed-commands).',
    concerns: null,
  },
  {
    when: 'before',
    condition:
      'a file of settings is in UTF-16 without a byte-order mark, or contains a name that is not valid UTF-8',
    change: 'The file is refused.',
    todo: 'Save it as UTF-8.',
    concerns: null,
  },
  {
    when: 'after',
    condition: '`pair.secret` is weak, or every user can read the profile',
    change: 'This is a critical problem.',
    todo: 'Run `chmod o=` on both profiles. Then run `lockstep apply --new-secret`.',
    // `doctor` reports both among its other findings.
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script runs `drill`, `backup`, `forward try` or `service`',
    change:
      'These commands now [fail](../../CHANGELOG.md#commands-fail-unless-they-have-done-their-job) in cases where they only printed a note.',
    todo: 'Run the script once, to check it.',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script runs `profiles set`, `rule`, `user`, `group` or `access add` in a terminal',
    change: 'These commands now ask before they cut clients off.',
    todo: 'Add `--yes`.',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script sends plain passwords to `POST /operators`',
    change: 'Short passwords are refused.',
    todo: 'Use at least 8 characters.',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script restores a backup',
    change: 'A restored pair now starts in [quarantine](../EMERGENCY.md#quarantine), and accepts no clients.',
    todo: 'Add `--end-quarantine` to its `force-active`.',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script removes all access rules in order to allow everything',
    change: 'The pair now denies access after its last rule is removed.',
    todo: 'Add `--open` to its last `rule remove`.',
    concerns: null,
  },
  {
    when: 'after',
    condition: '`mqtt.sessionExpiryMax` should also delete unused JMS subscriptions',
    change: '`mqtt.sessionExpiryMax` no longer deletes them.',
    todo: 'Write `durableSubscriptions.deleteAfter`.',
    concerns: (facts) =>
      hasJms(facts) &&
      isSetIn(facts.profile, ['mqtt', 'sessionExpiryMax']) &&
      !isSetIn(facts.profile, ['durableSubscriptions', 'deleteAfter']),
  },
  {
    when: 'after',
    condition: 'Java listeners read a queue that has `prefetchMax`',
    change:
      'The previous release could freeze such a listener. That can still happen until you restart its program.',
    todo: 'Restart these programs once.',
    concerns: ({ profile }) =>
      [profile.queues, profile.queueSettings]
        .flatMap((one) => Object.values(one))
        .some(({ prefetchMax = 0 }) => prefetchMax > 0),
  },
];

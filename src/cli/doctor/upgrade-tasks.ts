/**
 * The tasks of an upgrade to this release: whatever it changes for an existing pair. The table in docs/operate/upgrade.md is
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

type UpgradeTask = Readonly<{
  when: 'before' | 'after';
  condition: string;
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

const mayLogInWithoutTls: Concern = ({ profile: { forwards, triggers, mail, registry } }) =>
  Object.values(forwards).some(({ to, passwordFile, http, passwordWithoutTls, caFile }) =>
    to.some((address) =>
      isRemoteDatabase(address)
        ? caFile === ''
        : !passwordWithoutTls && exposesCredential(address, passwordFile + http.headersFile !== ''),
    ),
  ) ||
  Object.values(triggers).some(
    ({ webhook }) => !webhook.passwordWithoutTls && exposesCredential(webhook.url),
  ) ||
  (mail.tls === 'offered' && mail.user !== '' && !isLoopbackHost(mail.host)) ||
  isRemoteDatabase(registry.url);

export const UPGRADE_TASKS: readonly UpgradeTask[] = [
  {
    when: 'before',
    condition: 'Lockstep runs from a clone, or was installed with npm',
    todo: '**Install Node.js 26 on each machine when you upgrade it,** before `npm ci` or `npm install`. The packages and the zip include it.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'clients connect from other machines, or through a proxy',
    todo: '**Write `access.anonymous` in both profiles, or the server does not start:** `deny`, or `allow` if anyone may connect without a login, as before. Copies of the shipped profiles say `allow`: is that intended?',
    concerns: ({ profile }) =>
      !isSetIn(profile, ['access', 'anonymous']) &&
      (networkListenerKey(profile.listeners) !== null ||
        enabledListeners(profile.listeners).some(({ kind }) =>
          LISTENER_KINDS[kind].transport.startsWith('ws'),
        )),
  },
  {
    when: 'before',
    condition: 'the pair has rules',
    todo: 'Look for `LS_ACCESS_PUBLISH` in the log: such MQTT 3.1.1 clients are now disconnected. After step 4, `doctor` on the standby names the consumers that lose a queue because it collects a denied topic.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'clients should wait for a slow disk',
    todo: 'Write `store.whenSlow: wait` in both profiles. The pair now [continues without that disk](recovery.md#a-disk-that-is-slow).',
    concerns: getsDefault('store.whenSlow'),
  },
  {
    when: 'before',
    condition: 'an absent reader should lose messages, and never hold up publishers',
    todo: 'Write `mqtt.queueWhenFull: dropOldest` or [another such policy](recovery.md#a-backlog-is-full) in both profiles. **A full session, subscription, forward or dead-letter queue now refuses messages,** also at a limit that you have set.',
    concerns: ({ profile }) => !isSetIn(profile, ['mqtt', 'queueWhenFull']),
  },
  {
    when: 'before',
    condition: 'queued messages take more than a third of a disk',
    todo: 'Let them drain, or add space. Backlogs now leave room for a second copy of the store.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'a server has less than 2 GiB, and thousands of clients',
    todo: 'Check its [limit on connections](../reference/limits.md#memory), which now follows the memory. Add memory, or write `mqtt.connectionsMax` in both profiles.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'programs receive thousands of messages before they acknowledge or commit any',
    todo: 'Check that their batches fit the [memory for deliveries](../reference/limits.md#memory-for-clients), and add memory if not. **Otherwise, they wait for the rest of a batch.**',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'you have raised `mqtt.backlogSizeMax` for bursts of QoS 0',
    todo: 'Give each server 512 times that much memory, or subscribe with QoS 1. A backlog now also has to fit the [memory for deliveries](../reference/limits.md#memory).',
    concerns: ({ profile }) => profile.mqtt.backlogSizeMax > 1024 * 1024,
  },
  {
    when: 'before',
    condition: 'a server has less than 4 GiB, and slow subscribers without durable sessions',
    todo: 'Write `mqtt.localQueuesSizeMax` in both profiles if they need more than a sixteenth of the memory. They had an eighth, up to 256 MiB.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'senders set `JMSXUserID` themselves, or subscribers must not see who has published',
    todo: 'Write `access.jmsxUserId: sender` in both profiles. It is now their login, which MQTT 5 subscribers get as a user property.',
    concerns: getsDefault('access.jmsxUserId'),
  },
  {
    when: 'before',
    condition: 'monitors or the role `look` need the start of dead letters',
    todo: 'Write `admin.previews: show` in both profiles. It is now hidden.',
    concerns: getsDefault(
      'admin.previews',
      (facts) => hasQueues(facts) || Object.keys(facts.profile.forwards).length > 0,
    ),
  },
  {
    when: 'before',
    condition: 'a message that keeps failing must be retried without a delay',
    todo: 'Write `redeliveryDelay: 0` for `"*"` in `queueSettings` of both profiles. It now waits 1 s, and then longer.',
    concerns: getsDefault('queueSettings.*.redeliveryDelay', hasQueues),
  },
  {
    when: 'before',
    condition: 'a failed message needs several retries without a pause',
    todo: 'Write `redeliveryImmediate: 3` for `"*"` in `queueSettings` of both profiles. A message now [waits from its second failure on](../QUEUES.md#redelivery). OpenWire consumers had 7 such retries.',
    concerns: (facts) =>
      hasQueues(facts) && !isSetIn(facts.profile, ['queueSettings', '*', 'redeliveryImmediate']),
  },
  {
    when: 'before',
    condition: 'non-persistent messages must survive a takeover',
    todo: 'Write `directDelivery: false` for `"*"` in `queueSettings` of both profiles. **They now go to a waiting consumer without being stored.**',
    concerns: getsDefault('queueSettings.*.directDelivery', hasJms),
  },
  {
    when: 'before',
    condition: 'a listener has `enabled: auto`, and should be on',
    todo: 'Write `true` in both profiles. `auto` now means `false`.',
    concerns: ({ retired }) => retired.some(({ key }) => key.startsWith('listeners.')),
  },
  {
    when: 'before',
    condition: 'the pair has never had queues, and MQTT clients use topics below `$queue/` or `$temp/`',
    todo: 'Rename these topics. `$queue/` now names queues, and `$temp/` is private.',
    concerns: (facts) => !hasQueues(facts),
  },
  {
    when: 'before',
    condition:
      'a script uses `tails`, `peek`, `queue add`, `queue end`, `queue discard` or `rule list --user`',
    todo: 'Write `salvage list`, `browse`, `queue create`, `queue delete`, `queue remove --dead-letters` or `rule list --for`.',
    concerns: null,
  },
  {
    when: 'before',
    condition:
      'a monitor uses `--servers http://…`, or the proxy of an enterprise server has only plain HTTP',
    todo: 'Leave out `http://` and add `--ca-file` or `--fingerprint`, or let the proxy pass TLS through. Commands and servers now use only TLS.',
    concerns: null,
  },
  {
    when: 'before',
    condition: 'a monitor on another machine sends its token over `http://`',
    todo: 'Use `https://`, or write `admin.tls: offered` in both profiles.',
    concerns: ({ profile }) => profile.admin.tls === 'loopback' && !isLoopbackHost(profile.admin.host),
  },
  {
    when: 'before',
    condition: 'a forward, a webhook, mail or the registry logs in to another machine without TLS',
    todo: '**It now waits.** Use TLS, or write `sslmode=disable`, `ssl-mode=DISABLED` or `mail.tls: none`. Others need `passwordWithoutTls: true`, once that server is upgraded.',
    concerns: mayLogInWithoutTls,
  },
  {
    when: 'before',
    condition: 'a file of settings is in UTF-16 without a byte-order mark, or has names that are not UTF-8',
    todo: 'Save it as UTF-8.',
    concerns: null,
  },
  {
    when: 'after',
    condition: '`pair.secret` is weak, or every user can read the profile',
    todo: 'Run `chmod o=` on both profiles, then `lockstep apply --new-secret`. Until then, it is a critical problem.',
    // `doctor` reports both among its other findings.
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script runs `drill`, `backup`, `forward try` or `service`',
    todo: 'Run it once. These now [fail](../../CHANGELOG.md#commands-fail-unless-they-have-done-their-job) where they only printed a note.',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script runs `profiles set`, `rule`, `user`, `group` or `access add` in a terminal',
    todo: 'Add `--yes`. These now ask before they cut clients off.',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script sends plain passwords to `POST /operators`',
    todo: 'Use at least 8 characters.',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script restores a backup',
    todo: 'Add `--end-quarantine` to its `force-active`. A restored pair now starts in [quarantine](../EMERGENCY.md#quarantine).',
    concerns: null,
  },
  {
    when: 'after',
    condition: 'a script opens the pair by removing all rules',
    todo: 'Add `--open` to its last `rule remove`. Otherwise, the pair stays closed.',
    concerns: null,
  },
  {
    when: 'after',
    condition: '`mqtt.sessionExpiryMax` should also delete unused JMS subscriptions',
    todo: 'Write `durableSubscriptions.deleteAfter`. They now stay.',
    concerns: (facts) =>
      hasJms(facts) &&
      isSetIn(facts.profile, ['mqtt', 'sessionExpiryMax']) &&
      !isSetIn(facts.profile, ['durableSubscriptions', 'deleteAfter']),
  },
  {
    when: 'after',
    condition: 'Java listeners read a queue with `prefetchMax`',
    todo: 'Restart them once. Until then, they can still freeze.',
    concerns: ({ profile }) =>
      [profile.queues, profile.queueSettings]
        .flatMap((one) => Object.values(one))
        .some(({ prefetchMax = 0 }) => prefetchMax > 0),
  },
];

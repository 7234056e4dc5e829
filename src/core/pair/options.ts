/**
 * The options for the times that the pair's decisions depend on. Profile section `timing`. Source: PROTOCOL.md §2,
 * §4.
 */
import { count, milliseconds, type Options } from '../../base/index.ts';

export const pairOptions = {
  pingInterval: milliseconds(
    500,
    'Interval between heartbeats to the other server. Each heartbeat responds to the last one received.',
    {
      min: 20,
      max: 60_000,
      relation: 'same',
    },
  ),
  peerTimeout: milliseconds(
    3_000,
    "Time without a heartbeat from the other server, or without a response to this server's heartbeats, after which the other server is considered DEAD. A frozen active server is replaced after this time.",
    { min: 100, max: 600_000, relation: 'same' },
  ),
  ackTimeout: milliseconds(
    5_000,
    'Time for which the standby may make no progress in receiving or storing the oldest waiting message. After that, the active server continues alone, even if heartbeats get through.',
    { min: 100, max: 600_000, relation: 'same' },
  ),
  ackDelayMax: milliseconds(
    30_000,
    'Longest time that a message waits for a slow standby that is still making progress. After that, the active server continues alone.',
    { min: 100, max: 3_600_000, relation: 'same' },
  ),
  diskTimeout: milliseconds(
    10_000,
    "Timeout for a write to the server's own store. After that, the server gives up its role and releases the lock. It rejoins when the write has returned.",
    { min: 100, max: 600_000, relation: 'same' },
  ),
  activeLockReacquisitionInterval: milliseconds(
    1_000,
    'Interval at which an active server without the lock tries to acquire it again, and at which the lock keeper checks that it still holds the lock. It must be a multiple of pingInterval/2.',
    { min: 10, max: 600_000, relation: 'same' },
  ),
  passiveLockAcquisitionInterval: milliseconds(
    2_500,
    'Interval at which the standby tries to acquire the lock while the backchannel is down and the active server may still hold it. It must be more than twice activeLockReacquisitionInterval; otherwise the server does not start.',
    { min: 21, max: 1_800_000, relation: 'same' },
  ),
  startupWait: milliseconds(
    5_000,
    'Time for which a newly started server looks for the other server before it tries to become active alone.',
    { min: 0, max: 3_600_000, relation: 'same' },
  ),
  claimTimeout: milliseconds(
    3_000,
    "Timeout for a server to become active when it is its turn. After that, it is the other server's turn.",
    { min: 100, max: 600_000, relation: 'same' },
  ),
  shrinkTimeout: milliseconds(
    10_000,
    'Timeout for an active server that has lost the other one to remove it from the record. Until then, it sends no acknowledgements. After this time, it stops accepting clients.',
    { min: 100, max: 600_000, relation: 'same' },
  ),
  handoverTimeout: milliseconds(
    5_000,
    'Timeout for the other server to become active during a switchover. After that, the pair decides again which server becomes active.',
    { min: 100, max: 600_000, relation: 'same' },
  ),
  keeperTimeout: milliseconds(
    2_000,
    'Timeout for a response from the lock keeper. After that, the server considers the lock lost. The keeper also holds the lock for this long for a server that sends no heartbeats.',
    { min: 100, max: 600_000, relation: 'same' },
  ),
  gatewayTimeout: milliseconds(1_000, 'Timeout for all probes of the gateway together.', {
    min: 20,
    max: 60_000,
    relation: 'same',
  }),
  gatewayProbes: count(
    3,
    'Number of times the server probes the gateway within gatewayTimeout. One response is enough.',
    {
      min: 1,
      max: 20,
      relation: 'same',
    },
  ),
} as const;

export type PairOptions = Options<typeof pairOptions>;

/** For machines that don't pause. The other keys keep their defaults. Source: docs/operate/doctor.md. */
export const SHORT_TIMEOUTS = {
  pingInterval: 200,
  peerTimeout: 1_000,
  ackTimeout: 2_000,
  activeLockReacquisitionInterval: 300,
  passiveLockAcquisitionInterval: 700,
  keeperTimeout: 800,
  gatewayTimeout: 400,
} as const satisfies Partial<PairOptions>;

/**
 * Returns the contradictions between options that are each within their range. Source: PROTOCOL.md §4.3,
 * product keys.
 */
export function checkPairOptions(options: PairOptions): { key: keyof PairOptions; wanted: string }[] {
  const issues: { key: keyof PairOptions; wanted: string }[] = [];
  const {
    pingInterval,
    activeLockReacquisitionInterval: active,
    passiveLockAcquisitionInterval: passive,
  } = options;
  if ((active * 2) % pingInterval !== 0)
    issues.push({
      key: 'activeLockReacquisitionInterval',
      wanted: `a multiple of pingInterval/2 (${pingInterval / 2} ms)`,
    });
  if (passive <= 2 * active)
    issues.push({
      key: 'passiveLockAcquisitionInterval',
      wanted: `more than twice activeLockReacquisitionInterval (more than ${2 * active} ms)`,
    });
  if (options.peerTimeout < 2 * pingInterval)
    issues.push({
      key: 'peerTimeout',
      wanted: `at least twice pingInterval (at least ${2 * pingInterval} ms)`,
    });
  return issues;
}

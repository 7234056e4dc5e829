/** Opens the triggers of the profile on this server. */
import type { Clock } from '../../../base/index.ts';
import { serves } from '../../../core/pair/index.ts';
import { MUTES_KEY, parseMutes, triggerRecordKey, type Mutes } from '../core/index.ts';
import { SystemNotifier } from '../io/index.ts';
import type { SendResult } from '../ports.ts';
import { ownInstance } from '../../../io/system/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { Profile, RunningProfile } from '../../../profile/index.ts';
import type { PairDriver } from '../../../runtime/pair/index.ts';
import { isPermanent } from '../../../core/broker/index.ts';
import type { ReplicatedMetadata } from '../../../runtime/metadata/index.ts';
import { AlertCoordinator, type AlertRole } from '../runtime/index.ts';
import type { EventRecorder } from '../../../server/monitoring/event-recorder.ts';
import type { InternalPublish } from '../../../server/internal-publish.ts';
import { COMMIT_MS_MAX } from '../../../server/commit-timeout.ts';
import type { ReportedStatus } from '../../../reports/index.ts';

/** Time after which Lockstep forgets a trigger that is no longer in any profile. */
const RETENTION_MS = 7 * 86_400_000;

/** Subject of requests in which the standby asks the active server to publish a trigger's message. */
const SUBJECT = 'told';

type Message = Readonly<{ topic: string; payload: string }>;

export type TriggersDeps = Readonly<{
  running: RunningProfile;
  pair: PairDriver;
  rpc: PeerRpc;
  publish: InternalPublish;
  metadata: ReplicatedMetadata;
  recorder: EventRecorder;
  clock: Clock;
}>;

/** Must be called before the pair starts. */
export function openTriggers(deps: TriggersDeps): AlertCoordinator {
  const { running, pair, rpc, metadata, recorder, clock } = deps;
  const profile = running.current;
  const publish = (topic: string, payload: string): Promise<SendResult> =>
    new Promise((settle) =>
      deps.publish(topic, Buffer.from(payload), {
        stored: () => settle({ kind: 'sent' }),
        refused: (refusal) => settle({ kind: isPermanent(refusal) ? 'refused' : 'failed', why: refusal.why }),
      }),
    );
  rpc.handle(SUBJECT, async (request) => {
    const { topic, payload } = request as Message; // From `publishViaPeer` of the other server.
    if (!pair.takesClients) throw new Error('only the active server can publish it');
    const result = await publish(topic, payload);
    // The other server takes any answer for success.
    if (result.kind !== 'sent') throw new Error(result.why);
    return null;
  });
  let notifier = new SystemNotifier(profile.mail);
  const coordinator = new AlertCoordinator({
    pair: profile.pair.name,
    server: profile.server,
    instance: ownInstance(),
    triggers: profile.triggers,
    mail: profile.mail,
    clock,
    notifier: { send: (message) => notifier.send(message) },
    records: {
      read: (trigger) => metadata.read(triggerRecordKey(trigger)),
      write: (trigger, text, done) => metadata.write(triggerRecordKey(trigger), text, RETENTION_MS, done),
    },
    publish,
    publishViaPeer: async (topic, payload) => {
      const response = await rpc.request(SUBJECT, { topic, payload } satisfies Message, COMMIT_MS_MAX);
      return response.kind === 'answered' ? { kind: 'sent' } : { kind: 'failed', why: response.why };
    },
    activeEvents: () => recorder.conditions,
    emit: (event) => recorder.emit(event),
    mutes: () => mutesOf(metadata, clock),
  });
  const watchMutes = ({ triggers }: Profile): void => {
    if (Object.keys(triggers).length > 0) metadata.watch(MUTES_KEY, () => coordinator.mutesChanged());
  };
  watchMutes(profile);
  running.onChange((next) => {
    notifier = new SystemNotifier(next.mail);
    coordinator.change(next);
    watchMutes(next);
  });
  return coordinator;
}

export const mutesOf = (metadata: ReplicatedMetadata, clock: Clock): Mutes =>
  parseMutes(metadata.read(MUTES_KEY), clock.wall());

export function alertRoleOf({ takesClients, state, peerState }: PairDriver): AlertRole {
  if (takesClients) return 'serving';
  // A stopped server has left the pair and no longer knows which server is active, although its programs may take a
  // while to stop.
  if (state === 'STOPPED') return 'following';
  // A server that is active but not accepting clients yet will do so in a moment.
  return serves(state) || (peerState !== 'DEAD' && serves(peerState)) ? 'following' : 'leaderless';
}

/**
 * Returns the role of this server for reports. If it is cut off from the active server, it has nothing to report
 * about the pair.
 */
export const reportingRole = (pair: PairDriver, { lock }: ReportedStatus): AlertRole =>
  lock.isPeers === true ? 'following' : alertRoleOf(pair);

/**
 * Opens the triggers of the profile on this server. If the other server has the first release, it stores which messages
 * are still to be sent, but sends none itself.
 */
import type { Standing } from '../../core/verdict/index.ts';
import type { Clock } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { MUTES_NOTE, mutesFrom, noteOf, type Mutes } from '../../core/triggers/index.ts';
import { RealMessenger } from '../../io/messengers/index.ts';
import { ownInstance } from '../../io/system/index.ts';
import type { PeerQuestions } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { PairDriver } from '../../runtime/pair/index.ts';
import type { Replication } from '../../runtime/replication/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import { TriggerDesk, type Role } from '../../runtime/triggers/index.ts';
import type { Chronicle } from './chronicle.ts';
import { publishing } from '../publishing.ts';
import { COMMIT_MS_MAX } from '../commits.ts';

/** Time after which Lockstep forgets a trigger that is no longer in any profile. */
const KEPT_MS = 7 * 86_400_000;

/** Subject of requests in which the standby asks the active server to publish a trigger's message. */
const SUBJECT = 'told';

type Message = Readonly<{ topic: string; payload: string }>;

export type TriggersParts = Readonly<{
  profile: Profile;
  pair: PairDriver;
  questions: PeerQuestions;
  replication: Replication;
  notes: SharedNotes;
  chronicle: Chronicle;
  clock: Clock;
}>;

/** Must be called before the pair starts. */
export function openTriggers(parts: TriggersParts): TriggerDesk {
  const { profile, pair, questions, replication, notes, chronicle, clock } = parts;
  const publish = publishing(replication);
  questions.answer(SUBJECT, (question) => {
    const { topic, payload } = question as Message; // From `publishThere` of the other server.
    if (!pair.takesClients) throw new Error('only the active server can publish it');
    return new Promise((settle) => publish(topic, Buffer.from(payload), () => settle(null)));
  });
  const desk = new TriggerDesk({
    pair: profile.pair.name,
    instance: ownInstance(),
    triggers: profile.triggers,
    mail: profile.mail,
    clock,
    messenger: new RealMessenger(profile.mail),
    ledger: {
      read: (trigger) => notes.read(noteOf(trigger)),
      write: (trigger, text, done) => notes.write(noteOf(trigger), text, KEPT_MS, done),
    },
    publish: (topic, payload, done) => publish(topic, Buffer.from(payload), done),
    publishThere: async (topic, payload) => {
      const answer = await questions.ask(SUBJECT, { topic, payload } satisfies Message, COMMIT_MS_MAX);
      return answer.kind === 'answered' ? { kind: 'sent' } : { kind: 'failed', why: answer.why };
    },
    present: () => chronicle.present,
    tell: (happening) => chronicle.tell(happening),
    mutes: () => mutesOf(notes, clock),
  });
  if (Object.keys(profile.triggers).length > 0) notes.watch(MUTES_NOTE, () => desk.mutesChanged());
  return desk;
}

export const mutesOf = (notes: SharedNotes, clock: Clock): Mutes =>
  mutesFrom(notes.read(MUTES_NOTE), clock.wall());

export function roleOf({ takesClients, state, peerState }: PairDriver): Role {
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
export const tellingRole = (pair: PairDriver, { lock }: Standing): Role =>
  lock.isPeers === true ? 'following' : roleOf(pair);

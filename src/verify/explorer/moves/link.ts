/**
 * The link between the servers (the backchannel). A connection carries whole frames in order, with the hellos
 * first. Each end notices its loss at its own time. There are no beats: a peer that is silent for too long is a
 * fault that can happen at any time. Source: `runtime/pair/peer-link.ts`, PROTOCOL.md §4.
 */
import { otherServer } from '../../../base/index.ts';
import {
  followingOf,
  FORMATS,
  incarnation,
  servingOf,
  stallOf,
  type Hello,
  type Release,
  type ShareView,
  type StateReport,
} from '../../../core/pair/index.ts';
import { enqueueCall } from './calls.ts';
import type { MoveBuilder } from './move-builder.ts';
import { linkDown, reportOf, type Frame } from '../world/world.ts';

const RELEASE: Release = { program: 'explored', knows: FORMATS, uses: FORMATS };

export const hasHellos = (move: MoveBuilder): boolean =>
  move.own.link.mine !== null && move.own.link.theirs !== null;

/** Sends a frame if both hellos were exchanged. On a connection that is cut, it is lost. */
export function send(move: MoveBuilder, frame: Frame): void {
  if (hasHellos(move)) put(move, frame);
}

const put = (move: MoveBuilder, frame: Frame): void =>
  move.changeChannel({
    type: 'sent',
    to: otherServer(move.me),
    frame: move.model.frames.numberOf(frame),
  });

/** Opens this end of a new connection, without anything from an earlier one. */
export function connect(move: MoveBuilder): void {
  const { greeting } = move.own.link;
  move.own.link = { ...linkDown, isUp: true, greeting };
  startHello(move);
}

/** Starts to read the share for a hello, one at a time. `hello` then sends the frame. */
export function startHello(move: MoveBuilder): void {
  const { link } = move.own;
  if (!link.isUp || link.greeting !== 'none') return;
  move.own.link = { ...link, greeting: 'asked' };
  enqueueCall(move, { type: 'read', wants: 'hello' });
}

/** The share was read for a hello. If the connection has changed since, it is read again. */
export function hello(move: MoveBuilder, share: ShareView, isLetIn = false): void {
  const { link } = move.own;
  move.own.link = { ...link, greeting: 'none' };
  if (link.greeting === 'outdated') return startHello(move);
  const mine: Hello = {
    protocol: 1,
    server: move.me,
    incarnation: incarnation(`run ${move.own.pending.run}`),
    store: move.view(),
    share,
    wasPassive: move.memory().wasPassive,
    following: followingOf(move.model.machines.snapshot(move.own.machine)),
    report: reportNow(move),
    release: RELEASE,
    ...(isLetIn ? { isLetIn } : {}),
  };
  const isNew = !hasHellos(move);
  move.own.link = { ...move.own.link, mine };
  put(move, { type: 'hello', hello: mine });
  completeHellos(move, isNew);
}

export function onHello(move: MoveBuilder, theirs: Hello): void {
  const isNew = !hasHellos(move);
  move.own.link = { ...move.own.link, theirs };
  completeHellos(move, isNew);
}

/** Uses the peer's latest report instead of the one in its hello. */
export function onReport(move: MoveBuilder, peerReport: StateReport): void {
  const { link } = move.own;
  if (link.theirs !== null) move.own.link = { ...link, theirs: { ...link.theirs, report: peerReport } };
  move.emit({ type: 'peerReported', report: peerReport });
}

function completeHellos(move: MoveBuilder, isNew: boolean): void {
  const { mine, theirs } = move.own.link;
  if (mine === null || theirs === null) return;
  // The peer has not been told about changes since the hello was created.
  if (mine.report.present !== move.state() && !move.without('lateReport')) report(move);
  move.emit({ type: isNew ? 'channelUp' : 'hellosRenewed', mine, theirs });
}

/** Sends the current state to the peer. */
export function report(move: MoveBuilder): void {
  send(move, { type: 'state', report: reportNow(move) });
}

export function reportNow(move: MoveBuilder): StateReport {
  const snapshot = move.model.machines.snapshot(move.own.machine);
  const serving = servingOf(snapshot);
  // Only the claim of an active server is ever used.
  const claim = serving === null ? null : { ...serving, number: 0 };
  return {
    ...reportOf(move.state(), claim, move.memory().hold !== null, move.view().stamp),
    ...stallOf(snapshot),
  };
}

/** This end notices that the connection has ended. Frames that it has not received by now are lost. */
export function lose(move: MoveBuilder): void {
  const hadHellos = hasHellos(move);
  disconnect(move);
  if (hadHellos) move.emit({ type: 'channelLost', why: '' });
}

/** Removes this end, with all frames on their way to it. */
export function disconnect(move: MoveBuilder): void {
  const { greeting, isUp } = move.own.link;
  move.own.link = { ...linkDown, greeting: greeting === 'none' ? 'none' : 'outdated' };
  move.changeChannel({
    type: 'hungUp',
    by: move.me,
    wasUp: isUp,
    outlives: move.without('connectionEnds'),
  });
}

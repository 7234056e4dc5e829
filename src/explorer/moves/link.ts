/**
 * The link between the servers (the backchannel). A connection carries whole frames in order, with the hellos
 * first. Each end notices its loss at its own time. There are no beats: a peer that is silent for too long is a
 * fault that can happen at any time. Source: `runtime/pair/link.ts`, PROTOCOL.md §4.
 */
import {
  FIRST_FORMATS,
  followingOf,
  FORMATS,
  incarnation,
  otherServer,
  servingOf,
  type Hello,
  type Release,
  type ShareSight,
  type StateReport,
} from '../../core/pair/index.ts';
import { ask } from './calls.ts';
import type { Draft } from './draft.ts';
import { linkDown, reportOf, type Frame } from '../world/world.ts';

const RELEASE: Release = { program: '', knows: FORMATS.knows, uses: FIRST_FORMATS };

export const hasMet = (draft: Draft): boolean =>
  draft.own.link.mine !== null && draft.own.link.theirs !== null;

/** Sends a frame if both hellos were exchanged. On a connection that is cut, it is lost. */
export function send(draft: Draft, frame: Frame): void {
  if (hasMet(draft)) put(draft, frame);
}

const put = (draft: Draft, frame: Frame): void =>
  draft.changeChannel({
    type: 'sent',
    to: otherServer(draft.me),
    frame: draft.model.frames.numberOf(frame),
  });

/** Opens this end of a new connection, without anything from an earlier one. */
export function connect(draft: Draft): void {
  const { greeting } = draft.own.link;
  draft.own.link = { ...linkDown, isUp: true, greeting };
  sayHello(draft);
}

/** Starts to read the share for a hello, one at a time. `hello` then sends the frame. */
export function sayHello(draft: Draft): void {
  const { link } = draft.own;
  if (!link.isUp || link.greeting !== 'none') return;
  draft.own.link = { ...link, greeting: 'asked' };
  ask(draft, { type: 'read', wants: 'hello' });
}

/** The share was read for a hello. If the connection has changed since, it is read again. */
export function hello(draft: Draft, share: ShareSight): void {
  const { link } = draft.own;
  draft.own.link = { ...link, greeting: 'none' };
  if (link.greeting === 'outdated') return sayHello(draft);
  const mine: Hello = {
    protocol: 1,
    server: draft.me,
    incarnation: incarnation(`run ${draft.own.desk.run}`),
    store: draft.view(),
    share,
    wasPassive: draft.memory().wasPassive,
    following: followingOf(draft.model.machines.snapshot(draft.own.machine)),
    report: reportNow(draft),
    release: RELEASE,
  };
  const isNew = !hasMet(draft);
  draft.own.link = { ...draft.own.link, mine };
  put(draft, { type: 'hello', hello: mine });
  meet(draft, isNew);
}

export function heardHello(draft: Draft, theirs: Hello): void {
  const isNew = !hasMet(draft);
  draft.own.link = { ...draft.own.link, theirs };
  meet(draft, isNew);
}

/** Uses the peer's latest report instead of the one in its hello. */
export function heardReport(draft: Draft, heard: StateReport): void {
  const { link } = draft.own;
  if (link.theirs !== null) draft.own.link = { ...link, theirs: { ...link.theirs, report: heard } };
  draft.tell({ type: 'peerReported', report: heard });
}

function meet(draft: Draft, isNew: boolean): void {
  const { mine, theirs } = draft.own.link;
  if (mine === null || theirs === null) return;
  // The peer has not been told about changes since the hello was created.
  if (mine.report.present !== draft.state() && !draft.without('lateReport')) report(draft);
  draft.tell({ type: isNew ? 'channelUp' : 'hellosRenewed', mine, theirs });
}

/** Sends the current state to the peer. */
export function report(draft: Draft): void {
  send(draft, { type: 'state', report: reportNow(draft) });
}

export function reportNow(draft: Draft): StateReport {
  const serving = servingOf(draft.model.machines.snapshot(draft.own.machine));
  // Only the claim of an active server is ever used.
  const claim = serving === null ? null : { ...serving, number: 0 };
  return reportOf(draft.state(), claim, draft.memory().hold !== null, draft.view().stamp);
}

/** This end notices that the connection has ended. Frames that it has not received by now are lost. */
export function lose(draft: Draft): void {
  const hadMet = hasMet(draft);
  hangUp(draft);
  if (hadMet) draft.tell({ type: 'channelLost', why: '' });
}

/** Removes this end, with all frames on their way to it. */
export function hangUp(draft: Draft): void {
  const { greeting, isUp } = draft.own.link;
  draft.own.link = { ...linkDown, greeting: greeting === 'none' ? 'none' : 'outdated' };
  draft.changeChannel({
    type: 'hungUp',
    by: draft.me,
    wasUp: isUp,
    outlives: draft.without('connectionEnds'),
  });
}

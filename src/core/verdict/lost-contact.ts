/** Describes a loss of contact between the servers before the verdict shows it. */
import { otherServer, type ServerName } from '../../base/index.ts';
import type { PairVerdict } from '../../reports/index.ts';

type Contact = Readonly<{
  server: ServerName;
  peer?: Readonly<{ state: string; missedHeartbeats?: number | undefined; isStopped?: boolean | undefined }>;
}>;

/** It is no warning, because the other server may answer before `peerTimeout`. */
export function lostContactTexts(status: Contact | null, word: PairVerdict['word']): string[] {
  if (status?.peer === undefined) return [];
  const { server, peer } = status;
  const other = otherServer(server);
  if (peer.missedHeartbeats !== undefined)
    return [`The ${server} has missed ${peer.missedHeartbeats} heartbeats of the ${other}.`];
  // The web console shows a new verdict only after a second.
  if (word !== 'PROTECTED' || peer.state !== 'DEAD') return [];
  return [
    peer.isStopped === true
      ? `The ${other} was stopped.`
      : `The ${server} has lost contact with the ${other}.`,
  ];
}

/** Evaluates what a witness reports about itself. Source: docs/operate/doctor.md. */
import { isOlderRelease, bytesText, roundedTimeText } from '../../base/index.ts';
import type { Finding } from '../../reports/index.ts';
import { okFinding, errorFinding, warningFinding } from './finding.ts';
import { toSentence } from './machine.ts';

/** The answer of a witness. `storeMs`: its time to store 4 KiB; null if that was not measured, or failed. */
export type WitnessProbeResult = Readonly<{
  kind: 'answered';
  roundTripMs: number;
  release: string;
  machine: string;
  storeMs: number | null;
  freeBytes: number | null;
  pair: Readonly<{ unwritable?: string }>;
}>;

export type WitnessFacts = Readonly<{
  host: string;
  /** `why`: the cause, and the remedy as a second sentence. */
  response: WitnessProbeResult | Readonly<{ kind: 'refused' | 'unreachable'; why: string }>;
  /** The release and the machine of this server. */
  own: Readonly<{ release: string; machine: string }>;
  /** False for a pair on one machine, which is only for trying Lockstep out. */
  isPeerElsewhere: boolean;
}>;

const SLOW_MS = 100;
/** A pair needs a few kilobytes, but other programs fill the last megabytes quickly. */
const FREE_BYTES_MIN = 16 * 1024 * 1024;

export function witnessFindings({ host, response, own, isPeerElsewhere }: WitnessFacts): Finding[] {
  if (response.kind !== 'answered') {
    const [cause = '', ...remedy] = response.why.split('. ');
    const text = `${toSentence(cause)} If a server fails now, service stops.`;
    return [
      errorFinding('witness', text, toSentence(remedy.join('. ') || `check lockstep-witness on ${host}`)),
    ];
  }
  return [
    response.machine === own.machine && isPeerElsewhere
      ? errorFinding(
          'witness',
          "The witness runs on this server's machine. If that machine fails, the other server can't take over.",
          'Move the witness to a third machine, as described in docs/operate/replace.md, "Move the witness".',
        )
      : okFinding('witness', `The witness on ${host} responds in ${roundedTimeText(response.roundTripMs)}.`),
    ...diskFindings(host, response),
    ...(isOlderRelease(response.release, own.release)
      ? [
          warningFinding(
            'witness',
            `The witness runs release ${response.release}, which is older than this server's, ${own.release}.`,
            `Upgrade Lockstep on ${host}. The pair stays in service meanwhile.`,
          ),
        ]
      : []),
  ];
}

/** Problems have no measured figures, so that both servers report the same one only once. */
function diskFindings(host: string, { storeMs, freeBytes, pair }: WitnessProbeResult): Finding[] {
  if (pair.unwritable !== undefined || (freeBytes !== null && freeBytes < FREE_BYTES_MIN))
    return [
      warningFinding(
        'witness',
        `${toSentence(pair.unwritable?.split('. ')[0] ?? 'the disk of the witness has almost no free space')} A takeover fails if the witness can't store it.`,
        `On ${host}, free some space, and check that the disk can be written.`,
      ),
    ];
  if (storeMs === null) return [];
  if (storeMs > SLOW_MS)
    return [
      warningFinding(
        'witness',
        `The witness takes more than ${roundedTimeText(SLOW_MS)} to store 4 KiB. A takeover has to wait for this four times.`,
        `Check what else is using the disk of ${host}, or use a faster one.`,
      ),
    ];
  const free = freeBytes === null ? '' : `, and has ${bytesText(freeBytes)} free`;
  return [okFinding('witness', `The witness stores 4 KiB in ${roundedTimeText(storeMs)}${free}.`)];
}

/** Compares the ids of the witnesses that have answered the two servers. Null if one has not answered. */
export function sameWitnessFinding(mine: string | null, theirs: string | null): Finding | null {
  if (mine === null || theirs === null) return null;
  return mine === theirs
    ? okFinding('witness', 'Both servers use the same witness.')
    : errorFinding(
        'witness',
        "The two servers use different witnesses, so the pair can't be protected.",
        'Set lock.at to the same witness in both profiles. If it is a name, check that both machines resolve it to the same address. Then restart the server that uses the wrong one.',
      );
}

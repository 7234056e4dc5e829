/** The Now page: the state of the pair, both servers, and what to do now. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { adviceFor } from '../../core/verdict/index.ts';
import { LastDay } from '../last-day.tsx';
import { Traffic } from '../traffic.tsx';
import { activeIn, isActive, stateIn } from '../active.ts';
import { post } from '../api.ts';
import { ClientWaits } from '../client-waits.tsx';
import { Forwards } from '../forwards.tsx';
import { LongestQueues } from '../longest-queues.tsx';
import { NamedQueues } from '../named-queues.tsx';
import { Button, Dialog, Facts, Sheet, Two, Verdict } from '../parts/index.ts';
import { whyNot } from '../session.ts';
import {
  heardAt,
  isOld,
  now,
  otherOf,
  SERVERS,
  sight,
  type ServerName,
  type Sight,
  type Status,
} from '../state.ts';
import { clientsText, countText, dateText, sentence, sizeText, spanText, timeText } from '../words.ts';
import { hinted } from '../hinted.ts';

/** After this time, this browser has lost both servers, not only the one that it was talking to. */
const LOST_MS = 8_000;

export function Now(): JSX.Element {
  const found = sight.value;
  if (found === null) return <p>Waiting for the first answer …</p>;
  return (
    <>
      <PairVerdict sight={found} />
      <Servers sight={found} />
      <Traffic />
      {(found[activeIn(found)]?.clients ?? 0) === 0 ? null : <ClientWaits isBrief />}
      <NamedQueues sight={found} />
      <Forwards sight={found} />
      <Two>
        <LastDay />
        <LongestQueues />
      </Two>
    </>
  );
}

export function PairVerdict({ sight: found }: Readonly<{ sight: Sight }>): JSX.Element {
  const { verdict } = found;
  const active = activeIn(found);
  const age = now.value - heardAt.value;
  if (age > LOST_MS)
    return (
      <Verdict
        verdict={{
          word: 'NO ANSWER',
          means: `This browser has reached neither server since ${timeText(heardAt.value)}. The cause may be your network.`,
        }}
        active={active}
      >
        <Facts
          rows={[
            [
              'Do now',
              'Check whether this browser reaches other sites of your network. This page keeps trying.',
            ],
          ]}
        />
      </Verdict>
    );
  const isWell = verdict.word === 'PROTECTED';
  const { problems, todo } = adviceFor({ ...found, now: found.at });
  return (
    <Verdict verdict={verdict} active={active} age={isOld.value ? `${spanText(age)} ago` : undefined}>
      <Facts
        rows={[
          ['Result', isWell ? null : takeoverText(found[active], verdict.since)],
          ['Why', isWell ? null : sentence(verdict.why)],
          [
            'Problems',
            problems.length === 0 ? null : problems.map((text) => <p key={text}>{hinted(text)}</p>),
          ],
          ['Do now', hinted(sentence(todo))],
        ]}
      />
      <span class="soft">since {dateText(verdict.since)}</span>
    </Verdict>
  );
}

/** The verdict can follow the takeover by a moment. */
const TOGETHER_MS = 10_000;

/** Describes the impact of the takeover that led to this verdict. Null if there was no takeover. */
function takeoverText(status: Status | null, since: number): string | null {
  if (status?.lastTakeover === undefined || status.lastTakeover.at < since - TOGETHER_MS) return null;
  const { unservedMs, clientsBefore } = status.lastTakeover;
  const before = clientsBefore === null ? '' : `, ${countText(clientsBefore)} before`;
  return `No server was active for ${spanText(unservedMs)}. ${clientsText(status.clients)}${before}.`;
}

export function Servers({ sight: found }: Readonly<{ sight: Sight }>): JSX.Element {
  const isAsking = useSignal(false);
  const active = activeIn(found);
  const next = otherOf(active);
  return (
    <Sheet isOld={isOld.value}>
      <div class="pair">
        <Server name="primary" sight={found} />
        <div class="between">
          <Copies sight={found} active={active} />
        </div>
        <Server name="secondary" sight={found} />
      </div>
      <div class="share">
        <Lock />
        <span>{shareText(found)}</span>
        <div class="bar">
          <Button why={whyNoSwitchover(found, next)} press={() => (isAsking.value = true)}>
            Switch over to the {next} …
          </Button>
        </div>
      </div>
      {isAsking.value ? <Switchover sight={found} to={next} close={() => (isAsking.value = false)} /> : null}
    </Sheet>
  );
}

function Switchover({
  sight: found,
  to,
  close,
}: Readonly<{ sight: Sight; to: ServerName; close: () => void }>): JSX.Element {
  // Fixed when the dialog opens, because the pair may change while it is open.
  const target = useSignal(to).value;
  const clients = found[otherOf(target)]?.clients ?? 0;
  const run = async (): Promise<string | null> => {
    const report = await post('/switchover', { why: 'requested in the web console', to: target });
    return report.kind === 'done' ? null : report.why;
  };
  return (
    <Dialog
      title={`Switch over to the ${target}?`}
      act={`Switch over to the ${target}`}
      run={run}
      isDone={isActive(stateIn(found, target))}
      close={close}
    >
      <p>
        {clients === 0
          ? 'No client is connected.'
          : `This disconnects ${clientsText(clients)}. Clients usually reconnect within about 0.1\u00a0s. No message is lost.`}
      </p>
    </Dialog>
  );
}

/** Null if the other server can take over now. */
function whyNoSwitchover(found: Sight, to: ServerName): string | null {
  const role = whyNot('run');
  if (role !== null) return role;
  const state = stateIn(found, to);
  if (isOld.value) return 'Unavailable while the servers are not responding';
  const absent = found[otherOf(to)]?.peer.isStopped === true ? 'stopped' : 'not responding';
  if (state === null) return `Unavailable while the ${to} is ${absent}`;
  return state === 'PASSIVE' ? null : `Unavailable until the ${to} is ready`;
}

function Server({ name, sight: found }: Readonly<{ name: ServerName; sight: Sight }>): JSX.Element {
  const status = found[name];
  const other = found[otherOf(name)];
  const state = stateIn(found, name);
  const absent = other?.peer.isStopped === true ? 'Stopped' : 'Not responding';
  const look = state === null ? 'silent' : isActive(state) ? 'serves' : '';
  return (
    <section class={`server ${look}`} aria-label={name}>
      <h2>
        {name}
        <span class="soft">{status?.host}</span>
      </h2>
      <p class="does">{state === null ? absent : (DOING[state] ?? state)}</p>
      <Facts rows={status === null ? silentRows(other) : rowsOf(status)} />
    </section>
  );
}

const DOING: Readonly<Record<string, string>> = {
  ACTIVE: 'Active',
  ACTIVE_SYNC: 'Active',
  STANDALONE: 'Active alone',
  PASSIVE: 'Standby',
  PASSIVE_SYNC: 'Catching up',
  WAITING: 'Waiting for its turn',
  STOPPED: 'Stopped',
};

function rowsOf(status: Status): readonly (readonly [string, string | null])[] {
  const { state, activeSince, clients, queuedMessages, lag, sync } = status;
  const disk = [
    'disk',
    status.disk === undefined ? null : `${sizeText(status.disk.free)} free of ${sizeText(status.disk.size)}`,
  ] as const;
  if (isActive(state))
    return [
      ['since', activeSince === undefined ? null : dateText(activeSince)],
      ['clients', countText(clients)],
      ['messages', `${countText(queuedMessages)} queued`],
      disk,
    ];
  const missing = lag === null || lag.bytes === 0 ? null : `${sizeText(lag.bytes)} behind`;
  const percent = sync === null ? null : `${Math.floor(sync.percent)}\u00a0% copied`;
  return [
    ['takeover', state === 'PASSIVE' ? 'ready' : 'not possible yet'],
    ['messages', percent ?? missing ?? (state === 'PASSIVE' ? 'in sync' : null)],
    disk,
  ];
}

/** For a server whose status is missing. */
function silentRows(other: Status | null): readonly (readonly [string, string])[] {
  if (other === null) return [];
  const { state, since, missedHeartbeats, isStopped } = other.peer;
  if (isStopped === true) return [['since', dateText(since)]];
  if (missedHeartbeats !== undefined) return [['heartbeats', `${missedHeartbeats} missed`]];
  return [state === 'DEAD' ? ['silent', `since ${dateText(since)}`] : ['details', 'not received yet']];
}

/** The direction in which messages are copied. */
function Copies({ sight: found, active }: Readonly<{ sight: Sight; active: ServerName }>): JSX.Element {
  const isCut =
    SERVERS.some((server) => stateIn(found, server) === null) || !isActive(stateIn(found, active));
  const line = <line x1="0" y1="6" x2="100%" y2="6" {...(isCut ? { 'stroke-dasharray': '6 6' } : {})} />;
  if (isCut) return <svg aria-hidden="true">{line}</svg>;
  return (
    <svg aria-hidden="true">
      {line}
      {active === 'secondary' ? (
        <path d="M0 6l11-6v12z" />
      ) : (
        <svg x="100%" overflow="visible">
          <path d="M0 6l-11-6v12z" />
        </svg>
      )}
    </svg>
  );
}

const Lock = (): JSX.Element => (
  <svg viewBox="0 0 24 24" fill="none" stroke="currentColor" stroke-width="2" aria-hidden="true">
    <rect x="5" y="11" width="14" height="9" rx="2" />
    <path d="M8 11V8a4 4 0 0 1 8 0v3" />
  </svg>
);

function shareText(found: Sight): string {
  const reached = SERVERS.filter((server) => found[server]?.share.isReachable === true);
  const holder = SERVERS.find((server) => found[server]?.lock.isHeld === true);
  const who =
    reached.length === 2
      ? 'Both servers reach'
      : reached[0] === undefined
        ? 'No server reaches'
        : `The ${reached[0]} reaches`;
  const kind = (found.primary ?? found.secondary)?.lock.kind ?? 'share';
  const none = SERVERS.some((server) => found[server] === null) ? 'No responding server' : 'No server';
  return `${who} the ${kind}. ${holder === undefined ? none : `The ${holder}`} holds the lock.`;
}

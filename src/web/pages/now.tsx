/** The Now page: the state of the pair, both servers, and what to do now. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import { syncText, PAIR_SUBJECT, lostContactTexts } from '../../core/verdict/index.ts';
import { LastDayCard } from '../last-day.tsx';
import { FlowBanner, InfoCard, ProblemsCard, ReadMore } from '../problems.tsx';
import { TrafficCard } from '../traffic.tsx';
import { activeIn, isActive, isVerdictInDoubt, stateIn } from '../active.ts';
import { post } from '../api.ts';
import { ClientWaitsCard } from '../client-waits.tsx';
import { DeviceAddressesCard } from '../device-addresses.tsx';
import { ForwardsCard } from '../forwards.tsx';
import { LongestQueuesCard } from '../longest-queues.tsx';
import { NamedQueuesCard } from '../named-queues.tsx';
import { Button, Dialog, FactList, Card, TwoColumns, VerdictBanner } from '../components/index.ts';
import { whyForbidden } from '../session.ts';
import { receivedAt, isStale, now, latestPair, type PairResponse, type ServerOverview } from '../state.ts';
import {
  clientsText,
  countText,
  localDateText,
  asSentence,
  sizeText,
  shortSpanText,
  timeText,
} from '../format.ts';
import { withInstanceHint } from '../instance-hint.ts';

/** After this time, this browser has lost both servers, not only the one that it was talking to. */
const LOST_MS = 8_000;

const CHECKING = {
  word: 'CHECKING',
  means: 'The servers have just lost contact. The new state follows in a moment.',
} as const;

const NO_FLOW = { word: 'UNKNOWN', means: 'Messages may still be moving.' } as const;

export function NowPage(): JSX.Element {
  const pair = latestPair.value;
  if (pair === null) return <p>Waiting for the first answer …</p>;
  const { flow, problems, more } = pair.open;
  const listed = (area: string): string[] =>
    problems.filter((one) => one.area === area).map(({ name }) => name);
  return (
    <>
      <div class="answers">
        <PairVerdictCard pair={pair} />
        <FlowBanner flow={isStale.value && now.value - receivedAt.value > LOST_MS ? NO_FLOW : flow} />
      </div>
      {/* The verdict has its own next step. */}
      <ProblemsCard problems={problems.filter(({ subject }) => subject !== PAIR_SUBJECT)} more={more} />
      <ServersCard pair={pair} />
      <InfoCard info={pair.open.info} />
      <NamedQueuesCard pair={pair} except={listed('queue')} />
      <TrafficCard />
      {(pair[activeIn(pair)]?.clients ?? 0) === 0 ? <DeviceAddressesCard /> : <ClientWaitsCard isBrief />}
      <ForwardsCard pair={pair} except={listed('forward')} />
      <TwoColumns>
        <LastDayCard />
        <LongestQueuesCard />
      </TwoColumns>
    </>
  );
}

export function PairVerdictCard({ pair }: Readonly<{ pair: PairResponse }>): JSX.Element {
  const { verdict } = pair;
  const active = activeIn(pair);
  const age = now.value - receivedAt.value;
  if (age > LOST_MS)
    return (
      <VerdictBanner
        verdict={{
          word: 'NO ANSWER',
          means: `This browser has reached neither server since ${timeText(receivedAt.value)}. The cause may be your network.`,
        }}
        active={active}
      >
        <FactList
          rows={[
            [
              'Do now',
              'Check whether this browser reaches other sites of your network. This page keeps trying.',
            ],
          ]}
        />
      </VerdictBanner>
    );
  const isWell = verdict.word === 'PROTECTED';
  const lost = SERVERS.flatMap((server) => lostContactTexts(pair[server], verdict.word)).join(' ');
  const todo =
    isVerdictInDoubt(pair) || lost !== ''
      ? 'Wait a few seconds.'
      : isWell
        ? null
        : withInstanceHint(asSentence(pair.open.todo));
  return (
    <VerdictBanner
      verdict={isVerdictInDoubt(pair) ? CHECKING : verdict}
      active={active}
      age={isStale.value ? `${shortSpanText(age)} ago` : undefined}
    >
      {todo === null ? undefined : (
        <FactList
          rows={[
            ['Result', isWell ? null : takeoverText(pair[active], verdict.since)],
            ['Why', lost || (isWell ? null : asSentence(verdict.why))],
            [
              'Do now',
              <>
                {todo}{' '}
                {!isWell && (
                  <ReadMore
                    causes={pair.open.problems.find(({ subject }) => subject === PAIR_SUBJECT)?.causes ?? []}
                  />
                )}
              </>,
            ],
            ['Since', isWell ? null : localDateText(verdict.since)],
          ]}
        />
      )}
    </VerdictBanner>
  );
}

/** The verdict can follow the takeover by a moment. */
const TOGETHER_MS = 10_000;

/** Describes the impact of the takeover that led to this verdict. Null if there was no takeover. */
function takeoverText(status: ServerOverview | null, since: number): string | null {
  if (status?.lastTakeover === undefined || status.lastTakeover.at < since - TOGETHER_MS) return null;
  const { unservedMs, clientsBefore } = status.lastTakeover;
  const before = clientsBefore === null ? '' : `, ${countText(clientsBefore)} before`;
  return `No server was active for ${shortSpanText(unservedMs)}. ${clientsText(status.clients)}${before}.`;
}

export function ServersCard({ pair }: Readonly<{ pair: PairResponse }>): JSX.Element {
  const isDialogOpen = useSignal(false);
  const active = activeIn(pair);
  const next = otherServer(active);
  return (
    <Card isStale={isStale.value}>
      <div class="pair">
        <ServerPanel name="primary" pair={pair} />
        <div class="between">
          <ReplicationArrow pair={pair} active={active} />
        </div>
        <ServerPanel name="secondary" pair={pair} />
      </div>
      <div class="share">
        <LockIcon />
        <span>{shareText(pair)}</span>
        <div class="bar">
          <Button why={whyNoSwitchover(pair, next)} press={() => (isDialogOpen.value = true)}>
            Switch over to the {next} …
          </Button>
        </div>
      </div>
      {isDialogOpen.value ? (
        <SwitchoverDialog pair={pair} to={next} close={() => (isDialogOpen.value = false)} />
      ) : null}
    </Card>
  );
}

function SwitchoverDialog({
  pair,
  to,
  close,
}: Readonly<{ pair: PairResponse; to: ServerName; close: () => void }>): JSX.Element {
  // Fixed when the dialog opens, because the pair may change while it is open.
  const target = useSignal(to).value;
  const clients = pair[otherServer(target)]?.clients ?? 0;
  const run = async (): Promise<string | null> => {
    const report = await post('/switchover', { why: 'requested in the web console', to: target });
    return report.kind === 'done' ? null : report.why;
  };
  return (
    <Dialog
      title={`Switch over to the ${target}?`}
      act={`Switch over to the ${target}`}
      run={run}
      isDone={isActive(stateIn(pair, target))}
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
function whyNoSwitchover(pair: PairResponse, to: ServerName): string | null {
  const role = whyForbidden('run');
  if (role !== null) return role;
  const state = stateIn(pair, to);
  if (isStale.value) return 'Unavailable while the servers are not responding';
  const absent = pair[otherServer(to)]?.peer.isStopped === true ? 'stopped' : 'not responding';
  if (state === null) return `Unavailable while the ${to} is ${absent}`;
  return state === 'PASSIVE' ? null : `Unavailable until the ${to} is ready`;
}

function ServerPanel({ name, pair }: Readonly<{ name: ServerName; pair: PairResponse }>): JSX.Element {
  const status = pair[name];
  const other = pair[otherServer(name)];
  const state = stateIn(pair, name);
  const absent = other?.peer.isStopped === true ? 'Stopped' : 'Not responding';
  const className = state === null ? 'silent' : isActive(state) ? 'serves' : '';
  return (
    <section class={`server ${className}`} aria-label={name}>
      <h2>
        {name}
        <span class="soft">{status?.host}</span>
      </h2>
      <p class="does">{state === null ? absent : (STATE_LABELS[state] ?? state)}</p>
      <FactList
        rows={[
          [
            'state',
            state ??
              (other?.peer.isStopped === true ? 'STOPPED' : other?.peer.state === 'DEAD' ? 'DEAD' : null),
          ],
          ...(status === null ? silentRows(other) : rowsOf(status)),
        ]}
      />
    </section>
  );
}

const STATE_LABELS: Readonly<Record<string, string>> = {
  ACTIVE: 'Active',
  ACTIVE_SYNC: 'Active',
  STANDALONE: 'Active alone',
  PASSIVE: 'Standby',
  PASSIVE_SYNC: 'Catching up',
  WAITING: 'Waiting for its turn',
  STOPPED: 'Stopped',
};

function rowsOf(status: ServerOverview): readonly (readonly [string, string | null])[] {
  const { state, activeSince, clients, queuedMessages, lag, sync } = status;
  const disk = [
    'disk',
    status.disk === undefined ? null : `${sizeText(status.disk.free)} free of ${sizeText(status.disk.size)}`,
  ] as const;
  const held = status.memory.state;
  const memory = ['memory', `state ${sizeText(held.bytes)} of ${sizeText(held.bytesMax)}`] as const;
  const wholeAt = status.integrity.wholeAt;
  const unmet = status.looks.find(({ need, isMet }) => need === 'integrity' && isMet === false);
  const store = [
    'store',
    unmet !== undefined
      ? unmet.value
      : wholeAt === null
        ? 'not checked yet'
        : `last found whole ${localDateText(wholeAt)}`,
  ] as const;
  if (isActive(state))
    return [
      ['since', activeSince === undefined ? null : localDateText(activeSince)],
      ['clients', countText(clients)],
      ['messages', `${countText(queuedMessages)} queued`],
      disk,
      memory,
      store,
    ];
  const missing = lag === null || lag.bytes === 0 ? null : `${sizeText(lag.bytes)} behind`;
  const isAtRisk = status.looks.some(({ isMet }) => isMet === false);
  const percent = sync === null ? null : syncText(sync);
  return [
    ['takeover', state === 'PASSIVE' ? (isAtRisk ? 'at risk' : 'ready') : 'not possible yet'],
    ['messages', percent ?? missing ?? (state === 'PASSIVE' ? 'in sync' : null)],
    disk,
    memory,
    store,
  ];
}

/** For a server whose status is missing. */
function silentRows(other: ServerOverview | null): readonly (readonly [string, string])[] {
  if (other === null) return [];
  const { state, since, missedHeartbeats, isStopped } = other.peer;
  if (isStopped === true) return [['since', localDateText(since)]];
  if (missedHeartbeats !== undefined) return [['heartbeats', `${missedHeartbeats} missed`]];
  return [state === 'DEAD' ? ['silent', `since ${localDateText(since)}`] : ['details', 'not received yet']];
}

/** The direction in which messages are copied. */
function ReplicationArrow({
  pair,
  active,
}: Readonly<{ pair: PairResponse; active: ServerName }>): JSX.Element {
  const isCut = SERVERS.some((server) => stateIn(pair, server) === null) || !isActive(stateIn(pair, active));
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

const LockIcon = (): JSX.Element => (
  <svg viewBox="0 0 24 24" fill="none" stroke="currentColor" stroke-width="2" aria-hidden="true">
    <rect x="5" y="11" width="14" height="9" rx="2" />
    <path d="M8 11V8a4 4 0 0 1 8 0v3" />
  </svg>
);

function shareText(pair: PairResponse): string {
  const reached = SERVERS.filter((server) => pair[server]?.share.isReachable === true);
  const holder = SERVERS.find((server) => pair[server]?.lock.isHeld === true);
  const who =
    reached.length === 2
      ? 'Both servers reach'
      : reached[0] === undefined
        ? 'No server reaches'
        : `The ${reached[0]} reaches`;
  const kind = (pair.primary ?? pair.secondary)?.lock.kind ?? 'share';
  const none = SERVERS.some((server) => pair[server] === null) ? 'No responding server' : 'No server';
  return `${who} the ${kind}. ${holder === undefined ? none : `The ${holder}`} holds the lock.`;
}

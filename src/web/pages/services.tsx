/** Services, addresses and directories: what each server does with them. */
import type { ComponentChildren, JSX } from 'preact';
import { otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import { activeIn } from '../active.ts';
import { post } from '../api.ts';
import {
  StateLabel,
  CommandButton,
  Card,
  DataTable,
  PageTitle,
  type TableColumn,
} from '../components/index.ts';
import { isStale, latestPair, type PairResponse, type ServerOverview } from '../state.ts';
import { localDateText } from '../format.ts';

type Service = NonNullable<ServerOverview['services']>[number];
type Address = NonNullable<ServerOverview['addresses']>[number];
type Directory = NonNullable<ServerOverview['repositories']>[number];
/** One item as each server reports it; null if a server is not responding or has no item with that name. */
type Row<T> = Readonly<{ name: string } & Record<ServerName, T | null>>;

export function ServicesPage(): JSX.Element {
  const pair = latestPair.value;
  if (pair === null) return <p>Waiting for the first answer …</p>;
  const services = rowsOf(pair, ({ services = [] }) => services);
  const addresses = rowsOf(pair, ({ addresses = [] }) => addresses);
  const directories = rowsOf(pair, ({ repositories = [] }) => repositories);
  const name = { name: 'name', cell: ({ name }: { name: string }) => name };
  return (
    <>
      <PageTitle title="Services" aside={`the ${activeIn(pair)} is active`} />
      <Card title="Services" isStale={isStale.value}>
        {services.length === 0 ? <p>The profile names no services.</p> : null}
        {services.length === 0 ? null : (
          <DataTable
            isEven
            columns={[
              name,
              ...both<Service>(pair, serviceText),
              act<Service>((row) => <ServiceButton row={row} pair={pair} />),
            ]}
            rows={services}
            keyOf={nameOf}
          />
        )}
      </Card>
      {addresses.length === 0 ? null : (
        <Card title="Addresses" isStale={isStale.value}>
          <DataTable
            isEven
            columns={[name, ...both<Address>(pair, addressText), act<Address>(() => null)]}
            rows={addresses}
            keyOf={nameOf}
          />
        </Card>
      )}
      {directories.length === 0 ? null : (
        <Card title="Directories" isStale={isStale.value}>
          <DataTable
            isEven
            columns={[
              name,
              ...both<Directory>(pair, directoryText),
              act<Directory>((row) => <DirectoryButton row={row} />),
            ]}
            rows={directories}
            keyOf={nameOf}
          />
        </Card>
      )}
    </>
  );
}

const nameOf = ({ name }: Readonly<{ name: string }>): string => name;

function rowsOf<T extends Readonly<{ name: string }>>(
  pair: PairResponse,
  of: (status: ServerOverview) => readonly T[],
): Row<T>[] {
  const [primary, secondary] = SERVERS.map((server) => (pair[server] === null ? [] : of(pair[server])));
  const names = new Set([...(primary ?? []), ...(secondary ?? [])].map(nameOf));
  const named = (list: readonly T[] = [], name: string): T | null =>
    list.find((one) => one.name === name) ?? null;
  return [...names].map((name) => ({
    name,
    primary: named(primary, name),
    secondary: named(secondary, name),
  }));
}

const both = <T,>(pair: PairResponse, text: (one: T) => JSX.Element): TableColumn<Row<T>>[] =>
  SERVERS.map((server) => ({
    name: [server, pair[server]?.host].filter(Boolean).join(', '),
    cell: (row) => {
      const one = row[server];
      return one === null ? <span class="soft">not known</span> : text(one);
    },
  }));

const act = <T,>(cell: (row: Row<T>) => ComponentChildren): TableColumn<Row<T>> => ({
  name: 'orders',
  kind: 'act',
  cell,
});

/* Services. */

const SHAPES: Readonly<Record<Service['state'], 'on' | 'off' | 'done' | 'wrong'>> = {
  runs: 'on',
  begins: 'on',
  ends: 'on',
  stuck: 'wrong',
  done: 'done',
  failed: 'wrong',
  stopped: 'off',
  waits: 'off',
  'stands by': 'off',
};
const STATES: Readonly<Record<Service['state'], string>> = {
  runs: 'running',
  begins: 'starting',
  ends: 'stopping',
  stuck: "can't be stopped",
  done: 'done',
  failed: 'failed',
  stopped: 'stopped',
  waits: 'waiting',
  'stands by': 'standing by',
};

const serviceText = ({ state, since, why }: Service): JSX.Element => (
  <StateLabel shape={SHAPES[state]}>
    {STATES[state]}
    {state === 'stands by' ? '' : ` since ${localDateText(since)}`}
    {why === '' ? '' : `: ${why}`}
  </StateLabel>
);

const RUNNING: readonly (Service['state'] | undefined)[] = ['runs', 'begins', 'waits', 'stuck'];
const COMMANDS = {
  start: { act: 'Start', cost: 'It runs on the active server.' },
  stop: { act: 'Stop', cost: 'It stays stopped on both servers until somebody starts it.' },
  move: { act: 'Move', cost: 'It stops here, and another server starts it.' },
} as const;

function ServiceButton({ row, pair }: Readonly<{ row: Row<Service>; pair: PairResponse }>): JSX.Element {
  const active = activeIn(pair);
  const other = otherServer(active);
  const type = RUNNING.includes(row[active]?.state)
    ? 'stop'
    : RUNNING.includes(row[other]?.state)
      ? 'move'
      : 'start';
  const { act: label, cost } = COMMANDS[type];
  return (
    <CommandButton
      label={`${label} …`}
      title={`${label} ${row.name}?`}
      act={`${label} ${row.name}`}
      asksWhy
      run={(why) =>
        post('/services', { type, name: row.name, why }, { on: type === 'move' ? other : 'active' })
      }
    >
      <p>{cost}</p>
    </CommandButton>
  );
}

/* Addresses. */

const ADDRESS_SHAPES: Readonly<Record<string, 'on' | 'wrong'>> = {
  here: 'on',
  foreign: 'wrong',
  failed: 'wrong',
};
const addressText = ({ address, interface: on, is, why }: Address): JSX.Element => (
  <StateLabel shape={ADDRESS_SHAPES[is] ?? 'off'}>
    {address}: {is === 'here' ? `here, on ${on}` : is}
    {why === '' ? '' : `: ${why}`}
  </StateLabel>
);

/* Directories. */

const directoryText = ({ state, text }: Directory): JSX.Element => (
  <StateLabel shape={state === 'stopped' ? 'wrong' : state === 'alike' || state === 'shared' ? 'on' : 'off'}>
    {text}
  </StateLabel>
);

function DirectoryButton({ row }: Readonly<{ row: Row<Directory> }>): JSX.Element {
  const stopped = SERVERS.find((server) => row[server]?.state === 'stopped');
  const { name } = row;
  if (stopped !== undefined)
    return (
      <CommandButton
        label="Retry …"
        title={`Copy ${name} again?`}
        act={`Copy ${name} again`}
        run={() => post('/repositories', { type: 'resume', name, folder: 'known' }, { on: stopped })}
      >
        <p>
          The {stopped} stopped copying: {row[stopped]?.text}.
        </p>
      </CommandButton>
    );
  return (
    <CommandButton
      label="Copy …"
      title={`Copy ${name} now?`}
      act={`Copy ${name}`}
      run={() => post('/repositories', { type: 'sync', name, isWhole: false }, { on: 'active' })}
    >
      <p>Files that differ on the standby are replaced. The replaced files are set aside there for a week.</p>
    </CommandButton>
  );
}

/** One exchange: its terms, its bindings, and the queues that a key would reach. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { argumentsText, isDefaultExchange, visibleText } from '../../../base/index.ts';
import { exchangeNotes, routeText } from '../../../core/verdict/index.ts';
import { get, post } from '../../api.ts';
import { Card, FactList, PageTitle, SearchField, TextArea, TextField } from '../../components/index.ts';
import { asSentence } from '../../format.ts';
import { ItemLink, nameText } from '../../item-link.tsx';
import { whyForbidden } from '../../session.ts';
import { activeServer } from '../../state.ts';
import { usePolling } from '../../use-polling.ts';
import { BindingsCard } from './bindings-card.tsx';
import {
  argumentsIn,
  BindButton,
  DeleteButton,
  PAIRS_WANTED,
  type ExchangeRow,
} from './exchange-commands.tsx';

const QUEUES_SHOWN_MAX = 100;

export function ExchangePage({ name }: Readonly<{ name: string }>): JSX.Element {
  const { data, isStale, refresh } = usePolling(activeServer.value ?? '', () =>
    get('/exchanges', { name, on: 'active' }),
  );
  const exchange = data?.exchanges[0];
  if (exchange !== undefined)
    return <ExistingExchange exchange={exchange} isStale={isStale} refresh={refresh} />;
  return (
    <>
      <PageTitle title={nameText(name)} />
      <Card title="Exchange" aside={<a href="#exchanges">all exchanges</a>}>
        <p>{data === null ? 'Waiting for the first answer …' : 'There is no exchange with this name.'}</p>
      </Card>
    </>
  );
}

function ExistingExchange({
  exchange,
  isStale,
  refresh,
}: Readonly<{ exchange: ExchangeRow; isStale: boolean; refresh: () => void }>): JSX.Element {
  const { name, type, bindings, alternate } = exchange;
  const search = useSignal('');
  const targets = usePolling(JSON.stringify([activeServer.value, search.value, bindings]), () =>
    get('/bindings', { source: name, search: search.value, on: 'active' }),
  );
  const sources = usePolling(activeServer.value ?? '', () =>
    get('/bindings', { exchange: name, on: 'active' }),
  );
  const role = whyForbidden('decide');
  const isBindable = !isDefaultExchange(name);
  return (
    <>
      <PageTitle title={nameText(name)}>
        {role === null ? (
          <>
            {isBindable ? <BindButton exchange={exchange} closed={refresh} /> : null}
            {exchange.isPredefined ? null : <DeleteButton exchange={exchange} closed={refresh} />}
          </>
        ) : (
          <span class="soft">The commands are not shown. {role}</span>
        )}
      </PageTitle>
      <Card title="Exchange" aside={<a href="#exchanges">all exchanges</a>} isStale={isStale}>
        <FactList
          rows={[
            ['type', type],
            ['notes', exchangeNotes({ ...exchange, alternate: null }).join('; ') || null],
            ['alternate exchange', alternate && <ItemLink page="exchanges" name={alternate} />],
            ['arguments', visibleText(argumentsText(exchange.arguments)) || null],
          ]}
        />
      </Card>
      <RouteCard exchange={exchange} />
      {isBindable && targets.data !== null ? (
        <BindingsCard
          title="Bindings"
          end="target"
          page={targets.data}
          isStale={targets.isStale}
          changed={refresh}
        >
          <SearchField name="Search bindings" value={search.value} set={(text) => (search.value = text)} />
        </BindingsCard>
      ) : null}
      {sources.data !== null && sources.data.total > 0 ? (
        <BindingsCard
          title="Bound to"
          end="source"
          page={sources.data}
          isStale={sources.isStale}
          changed={sources.refresh}
        />
      ) : null}
    </>
  );
}

function RouteCard({ exchange: { name, bindings } }: Readonly<{ exchange: ExchangeRow }>): JSX.Element {
  const [key, typed] = [useSignal(''), useSignal('')];
  const headers = argumentsIn(typed.value);
  const { data, isStale } = usePolling(
    JSON.stringify([activeServer.value, key.value, headers, bindings]),
    () => post('/route', { exchange: name, key: key.value, headers: headers ?? [] }, { on: 'active' }),
  );
  const route = data?.kind === 'done' && headers !== null ? data : null;
  return (
    <Card title="Try a key" aside="Nothing is sent." isStale={isStale}>
      <div class="says">
        <TextField name="Routing key" value={key.value} set={(text) => (key.value = text)} />
        {route?.readsHeaders === true || typed.value !== '' ? (
          <TextArea
            name="Headers, each on a line as name=value"
            value={typed.value}
            set={(text) => (typed.value = text)}
          />
        ) : null}
        <p role="status">
          {headers === null
            ? PAIRS_WANTED
            : data === null
              ? null
              : data.kind === 'done'
                ? routeText(data)
                : asSentence(data.why)}
        </p>
        <div class="bar">
          {route?.queues.slice(0, QUEUES_SHOWN_MAX).map((queue) => (
            <ItemLink key={queue} page="queues" name={queue} />
          ))}
        </div>
      </div>
    </Card>
  );
}

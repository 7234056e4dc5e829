/** The Forwards page: lists the forwards, or shows the one that the address names. */
import type { JSX } from 'preact';
import { forwardsIn, ForwardTable } from '../forwards.tsx';
import { withInstanceHint } from '../instance-hint.ts';
import { openItem } from '../item-link.tsx';
import { latestPair } from '../state.ts';
import { ForwardPage } from './forwards/forward.tsx';
import { ListPage } from './messages/index.ts';

const EXAMPLE = `forwards:
  office:
    from: plant/#
    to: mqtt://10.0.8.5`;

export function ForwardsPage(): JSX.Element {
  const pair = latestPair.value;
  if (pair === null) return <p>Waiting for the first answer …</p>;
  const name = openItem();
  if (name !== null) return <ForwardPage key={name} pair={pair} name={name} />;
  return (
    <ListPage
      title="Forwards"
      pair={pair}
      rows={forwardsIn(pair)}
      Table={ForwardTable}
      empty={
        <>
          <p>
            There are no forwards. A forward sends messages on to another broker, a database, Kafka or an HTTP
            service, and keeps them while that system is away.
          </p>
          <p>
            To add one, put it into the profile of either server, and run{' '}
            <code>{withInstanceHint('lockstep apply')}</code> there:
          </p>
          <pre class="payload">{EXAMPLE}</pre>
        </>
      }
    />
  );
}

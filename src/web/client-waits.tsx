/** How long the connected clients would wait after a power cut, for the pages Now and Clients. */
import type { JSX } from 'preact';
import { get } from './api.ts';
import { withInstanceHint } from './instance-hint.ts';
import { Card } from './components/index.ts';
import { activeServer } from './state.ts';
import { SLOW_POLL_MS, usePolling } from './use-polling.ts';

/** The route of the list of clients that would notice a power cut late. */
export const SLOW_CLIENTS = 'clients//slow';

/** Null if no client is connected. `isBrief`: leaves out the remedies. */
export function ClientWaitsCard({ isBrief = false }: Readonly<{ isBrief?: boolean }>): JSX.Element | null {
  const { data, isStale } = usePolling(
    activeServer.value ?? '',
    () => get('/client-waits', { on: 'active' }),
    SLOW_POLL_MS,
  );
  if (data === null || data.clients === 0) return null;
  const link = <a href={`#${SLOW_CLIENTS}`}>{isBrief ? 'slow clients and remedy' : 'slow clients'}</a>;
  return (
    <Card title="After a power cut" aside={data.slow === 0 ? null : link} isStale={isStale}>
      {data.findings.map(({ text, remedy }) => (
        <p key={text}>
          {text} {isBrief ? null : <span class="soft">{withInstanceHint(remedy)}</span>}
        </p>
      ))}
    </Card>
  );
}

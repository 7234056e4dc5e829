/** How long the connected clients would wait after a power cut, for the pages Now and Clients. */
import type { JSX } from 'preact';
import type { AnswerTo } from './answers.ts';
import { get, Refused } from './api.ts';
import { hinted } from './hinted.ts';
import { Sheet } from './parts/index.ts';
import { activeServer } from './state.ts';
import { SELDOM_MS, useAnswer } from './use-answer.ts';

/** The route of the list of clients that would notice a power cut late. */
export const SLOW_CLIENTS = 'clients//slow';

/** Returns null if the active server's release is older. */
const ask = (): Promise<AnswerTo<'GET /client-waits'> | null> =>
  get('/client-waits', { on: 'active' }).catch((error: unknown) => {
    if (error instanceof Refused && error.code === 'LS_ADMIN_OLD') return null;
    throw error;
  });

/** Null if no client is connected. `isBrief`: leaves out the remedies. */
export function ClientWaits({ isBrief = false }: Readonly<{ isBrief?: boolean }>): JSX.Element | null {
  const { answer, isOld } = useAnswer(activeServer.value ?? '', ask, SELDOM_MS);
  if (answer === null || answer.clients === 0) return null;
  const link = <a href={`#${SLOW_CLIENTS}`}>{isBrief ? 'slow clients and remedy' : 'slow clients'}</a>;
  return (
    <Sheet title="After a power cut" aside={answer.slow === 0 ? null : link} isOld={isOld}>
      {answer.findings.map(({ text, remedy }) => (
        <p key={text}>
          {text} {isBrief ? null : <span class="soft">{hinted(remedy)}</span>}
        </p>
      ))}
    </Sheet>
  );
}

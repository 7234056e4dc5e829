/** A card that tests a forward's connection from both servers. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { SERVERS, type ServerName } from '../../../base/index.ts';
import { ApiError, NoResponseError, post } from '../../api.ts';
import { Button, Card, FactList, StateLabel } from '../../components/index.ts';
import { asSentence } from '../../format.ts';
import { withInstanceHint } from '../../instance-hint.ts';
import { whyForbidden } from '../../session.ts';

type Result = Readonly<{ shape: 'off' | 'done' | 'wrong'; text: string; notes?: readonly string[] }>;

const TRYING: Result = { shape: 'off', text: 'trying …' };

export function ConnectionTestCard({ name }: Readonly<{ name: string }>): JSX.Element {
  const results = useSignal<Readonly<Record<ServerName, Result>> | null>(null);
  const role = whyForbidden('run');
  const tryBoth = (): void => {
    results.value = { primary: TRYING, secondary: TRYING };
    for (const server of SERVERS)
      void tryFrom(server, name).then((result) => {
        if (results.value !== null) results.value = { ...results.value, [server]: result };
      });
  };
  return (
    <Card title="Connection test" aside={role === null ? <Button press={tryBoth}>Try</Button> : null}>
      <div role="status">
        {results.value === null ? (
          <p class="soft">
            Connects from both servers, checks the login and the permissions, and sends nothing. {role}
          </p>
        ) : (
          <FactList rows={SERVERS.map((server) => [server, resultView(results.value?.[server] ?? TRYING)])} />
        )}
      </div>
    </Card>
  );
}

const resultView = ({ shape, text, notes = [] }: Result): JSX.Element => (
  <>
    <StateLabel shape={shape}>{text}</StateLabel>
    {notes.map((note) => (
      <p key={note}>{withInstanceHint(asSentence(note))}</p>
    ))}
  </>
);

async function tryFrom(server: ServerName, name: string): Promise<Result> {
  try {
    const report = await post('/forwards', { type: 'try', name }, { on: server });
    if (report.kind !== 'done') return { shape: 'wrong', text: report.why };
    if (report.trouble === null) return { shape: 'done', text: 'works', notes: report.warnings ?? [] };
    const { why, todo } = report.trouble;
    return { shape: 'wrong', text: why, notes: todo === '' ? [] : [todo] };
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof NoResponseError)) throw error;
    const notes = error instanceof ApiError ? [error.message] : [];
    return { shape: 'off', text: 'not tested, because this server did not answer', notes };
  }
}

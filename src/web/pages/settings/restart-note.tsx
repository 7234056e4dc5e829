/**
 * A note that offers the restarts that some saved values need: first the standby, then, once the pair is protected, the
 * other server.
 */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { otherServer, SERVERS, type ServerName } from '../../../base/index.ts';
import { activeIn } from '../../active.ts';
import { post } from '../../api.ts';
import { Button, Dialog } from '../../components/index.ts';
import { whyForbidden } from '../../session.ts';
import { isStale, latestPair } from '../../state.ts';
import { clientsText } from '../../format.ts';
import { profiles, waitsFor } from './edits.ts';
import { withInstanceHint } from '../../instance-hint.ts';

const BACK_MS_MAX = 120_000;

export function RestartNote(): JSX.Element | null {
  const restartTarget = useSignal<ServerName | null>(null);
  const pair = latestPair.value;
  const keysOf = (server: ServerName): string[] =>
    (profiles.value[server]?.settings ?? [])
      .map(({ key }) => key)
      .filter((key) => waitsFor(server, key) === 'restart');
  const waiting = SERVERS.filter((server) => keysOf(server).length > 0);
  const keys = new Set(SERVERS.flatMap(keysOf));
  if (pair === null || (waiting.length === 0 && restartTarget.value === null)) return null;
  const active = activeIn(pair);
  const standby = otherServer(active);
  const next = waiting.includes(standby) ? standby : active;
  const cost = pair[next]?.costOfStop;
  const why =
    whyForbidden('run') ??
    (isStale.value ? 'Unavailable while the servers are not responding' : null) ??
    (pair[next]?.isStartedAgain === false
      ? `The ${next} was started by hand. Stop it there, and start it again`
      : null) ??
    (next === active && !['PROTECTED', 'AT RISK'].includes(pair.verdict.word)
      ? 'Unavailable until the pair is protected again'
      : null) ??
    (cost === undefined ? null : `Unavailable: ${cost}`);
  return (
    <>
      {waiting.length === 0 ? null : (
        <section class="note care">
          <div role="status">
            <b>
              {keys.size === 1 ? '1 saved setting waits' : `${keys.size} saved settings wait`} for a restart
              of {waiting.length === 2 ? 'both servers' : `the ${next}`}.
            </b>{' '}
            {next === standby
              ? `First the ${standby}: it is the standby${cost === undefined ? ', and clients notice nothing' : ''}.${waiting.length === 2 ? ` Then, once the pair is protected again, the ${active}.` : ''}`
              : `The ${standby} ${cost === undefined ? 'takes' : 'must be able to take'} over.`}
          </div>
          <div class="bar">
            <Button why={why} press={() => (restartTarget.value = next)}>
              Restart the {next} …
            </Button>
          </div>
        </section>
      )}
      {restartTarget.value === null ? null : (
        <RestartDialog
          server={restartTarget.value}
          isActive={restartTarget.value === active}
          close={() => (restartTarget.value = null)}
        />
      )}
    </>
  );
}

function RestartDialog({
  server,
  isActive,
  close,
}: Readonly<{ server: ServerName; isActive: boolean; close: () => void }>): JSX.Element {
  // Fixed when the dialog opens, because the roles change during the restart.
  const { value: cost } = useSignal(costOf(server, isActive));
  const pid = latestPair.value?.[server]?.pid;
  const previousPid = useSignal(pid);
  const run = async (): Promise<string> => {
    previousPid.value = pid;
    await post('/restart', { why: 'settings changed in the web console' }, { on: server });
    await new Promise((resolve) => setTimeout(resolve, BACK_MS_MAX));
    return withInstanceHint(`The ${server} is not back yet. Check its log: journalctl -u lockstep`);
  };
  const isDone = pid !== undefined && pid !== previousPid.value;
  return (
    <Dialog
      title={`Restart the ${server}?`}
      act={`Restart the ${server}`}
      run={run}
      isDone={isDone}
      close={close}
    >
      <p>{cost}</p>
    </Dialog>
  );
}

function costOf(server: ServerName, isActive: boolean): string {
  if (!isActive) return 'Clients notice nothing. Until it is back, the pair is not protected.';
  const clients = latestPair.value?.[server]?.clients ?? 0;
  return `${clients === 0 ? 'No client is connected.' : `This disconnects ${clientsText(clients)}, and the ${otherServer(server)} takes over.`} No message is lost. Until it is back, the pair is not protected.`;
}

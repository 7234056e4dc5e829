/** One queue or durable subscription: how it is moving, its clients, messages, dead letters and settings, and its commands. */
import type { JSX } from 'preact';
import { get, post } from '../../api.ts';
import { Card, PageTitle, Button } from '../../components/index.ts';
import { nameText } from '../../item-link.tsx';
import { queuesIn, type QueueRow } from '../../named-queues.tsx';
import { whyForbidden } from '../../session.ts';
import { activeServer, type PairResponse } from '../../state.ts';
import { usePolling } from '../../use-polling.ts';
import { BindingsCard } from '../exchanges/bindings-card.tsx';
import {
  DeadLettersCard,
  FailoverNote,
  MessagesCard,
  useBrowsing,
  useOutcome,
  whyNotGranted,
  runCommand,
} from '../messages/index.ts';
import { AlertButton } from './alert-button.tsx';
import { ClientCards, type QueueAnswer } from './client-cards.tsx';
import { QueueRatesCard } from '../rates-cards.tsx';
import { DeleteButton, PauseButton, PurgeButton } from './queue-commands.tsx';
import { ChangeButton } from './queue-form.tsx';
import { QueueNumbers, QueueNote } from './queue-numbers.tsx';
import { SendButton } from './send-button.tsx';
import { SettingsCards } from './settings-cards.tsx';
import { useMessageTools } from './use-message-tools.tsx';

export function QueuePage({ pair, name }: Readonly<{ pair: PairResponse; name: string }>): JSX.Element {
  const fed = queuesIn(pair).find((one) => one.name === name);
  const { data, isStale, refresh } = usePolling([activeServer.value, fed?.state, fed?.readers].join(), () =>
    get('/declared-queues', { name, only: 'yes', shared: 'yes', on: 'active' }),
  );
  // The pair's status has only the worst queues, and a new one only after a second.
  const queue = fed ?? data?.queues.find((one) => one.name === name);
  if (queue !== undefined)
    return <ExistingQueue pair={pair} queue={queue} answer={data} isStale={isStale} refresh={refresh} />;
  return (
    <>
      <PageTitle title={nameText(name)} aside={<FailoverNote pair={pair} />} />
      <Card title="Queue" aside={<a href="#queues">all queues</a>}>
        <p>{data === null ? 'Waiting for the first answer …' : 'There is no queue with this name.'}</p>
      </Card>
    </>
  );
}

const scrollToCard = (title: string): void =>
  [...document.querySelectorAll('h2')]
    .find(({ textContent }) => textContent.startsWith(title))
    ?.scrollIntoView();

function ExistingQueue({
  pair,
  queue,
  answer,
  isStale,
  refresh,
}: Readonly<{
  pair: PairResponse;
  queue: QueueRow;
  answer: QueueAnswer | null;
  isStale: boolean;
  refresh: () => void;
}>): JSX.Element {
  const { name, state, origin } = queue;
  const details = answer?.details ?? null;
  const isMqttShared = origin === 'subscription' && name.startsWith('$share/') && details === null;
  const changed = (): void => {
    refresh();
    tools.refresh();
    letterTools.refresh();
  };
  const messages = useBrowsing({ source: 'queue', name });
  const letters = useBrowsing({ source: 'deadLetters', name });
  const tools = useMessageTools(messages, queue.messages, changed);
  const letterTools = useMessageTools(letters, queue.deadLetters, changed);
  const [outcome, lettersOutcome] = [useOutcome(), useOutcome()];
  const role = whyForbidden('decide');
  return (
    <>
      <PageTitle title={nameText(name)} aside={<FailoverNote pair={pair} />}>
        {isMqttShared ? (
          <span class="soft">A shared subscription of MQTT has no commands.</span>
        ) : role !== null ? (
          whyNotGranted('manage', name) === null ? (
            <PurgeButton queue={queue} outcome={outcome} changed={changed} />
          ) : (
            <span class="soft">The commands are not shown. {role}</span>
          )
        ) : state === 'waits' ? null : (
          <>
            <PauseButton queue={queue} changed={refresh} />
            {origin === 'subscription' ? null : (
              <SendButton name={name} outcome={outcome} changed={changed} />
            )}
            <AlertButton queue={name} outcome={outcome} />
            {origin === 'profile' || origin === 'subscription' || details === null ? null : (
              <ChangeButton queue={queue} details={details} outcome={outcome} changed={refresh} />
            )}
            <PurgeButton queue={queue} outcome={outcome} changed={changed} />
            {origin !== 'profile' || state === 'leftOver' ? <DeleteButton queue={queue} /> : null}
          </>
        )}
      </PageTitle>
      {outcome.line}
      <QueueNote queue={queue}>
        {queue.deadLetters === 0 ? null : (
          <Button press={() => scrollToCard('Dead letters')}>Go to the dead letters</Button>
        )}
        {queue.stall && queue.readers > 0 ? (
          <Button press={() => scrollToCard('Consumers')}>Go to the consumers</Button>
        ) : null}
      </QueueNote>
      {isMqttShared ? null : (
        <MessagesCard title="Messages" browsing={messages} tools={tools} count={queue.messages} />
      )}
      <QueueNumbers queue={queue} />
      <QueueRatesCard name={name} />
      <ClientCards answer={answer} isStale={isStale} changed={refresh} />
      {isMqttShared ? null : (
        <>
          <DeadLettersCard
            title="Dead letters"
            browsing={letters}
            tools={letterTools}
            outcome={lettersOutcome}
            count={queue.deadLetters}
            requeue={(which) => runCommand('/declared-queues', { type: 'return', name, ...which })}
            warningFor={async (which) => {
              const report = await post('/declared-queues', { type: 'return', name, ...which, dryRun: true });
              return report.kind === 'done' ? report.warnings?.[0] : undefined;
            }}
            discard={(numbers) => runCommand('/declared-queues', { type: 'discard', name, numbers })}
            changed={changed}
          >
            <PurgeButton deadLetters queue={queue} outcome={lettersOutcome} changed={changed} />
          </DeadLettersCard>
          {details?.bound === undefined ? null : (
            <BindingsCard
              title="Bindings"
              end="source"
              page={details.bound}
              isStale={isStale}
              changed={refresh}
            />
          )}
          <SettingsCards queue={queue} details={details} />
        </>
      )}
    </>
  );
}

/** A button that sends a test message to a queue. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { post } from '../../api.ts';
import { CommandButton, TextArea, TextField } from '../../components/index.ts';
import { nameText } from '../../item-link.tsx';
import { latestPair } from '../../state.ts';
import { useTask, type Outcome } from '../messages/index.ts';
import { pieceOf } from './import-dialog.tsx';
import { HEADER_LABELS, lineOf, mistakeIn, type TestMessage } from './test-message.ts';

export function SendButton({
  name,
  outcome,
  changed,
}: Readonly<{ name: string; outcome: Outcome; changed: () => void }>): JSX.Element {
  const message = useSignal<TestMessage>({});
  const task = useTask();
  const field = (key: keyof TestMessage) => ({
    value: message.value[key] ?? '',
    set: (text: string) => void (message.value = { ...message.value, [key]: text }),
  });
  const send = async () => {
    const { text = '', ...more } = message.value;
    if (Object.values(more).every((value) => value.trim() === ''))
      return post('/publish', { topic: `$queue/${name}`, text, properties: { isText: true } });
    const file = new Blob([lineOf(message.value, latestPair.value?.at ?? Date.now())]);
    const { problem } = await task.run(
      { type: 'import', name, again: true },
      { read: (offset) => pieceOf(file, offset) },
    );
    return problem === null
      ? ({ kind: 'done' } as const)
      : ({ kind: 'refused', code: '', why: problem } as const);
  };
  // Its own keys.
  const headers = Object.keys(HEADER_LABELS) as (keyof typeof HEADER_LABELS)[];
  return (
    <CommandButton
      label="Send a message …"
      title={`Send a test message to ${nameText(name)}`}
      act="Send the message"
      isForm
      why={mistakeIn(message.value)}
      run={() =>
        outcome.of(send(), () => {
          changed();
          return 'The message was queued.';
        })
      }
    >
      <TextArea name="Text" {...field('text')} />
      <details>
        <summary>Headers and properties</summary>
        <div class="stack">
          <div class="fields">
            {headers.map((key) => (
              <TextField key={key} name={HEADER_LABELS[key]} {...field(key)} />
            ))}
          </div>
          <TextArea name="Properties, one name=value on each line" {...field('properties')} />
          <p class="soft">Numbers, true and false keep their type, unless you put them in quotes.</p>
        </div>
      </details>
      <p>A consumer gets it like any other message. In JMS, it is a TextMessage.</p>
    </CommandButton>
  );
}

/** Shows a message: its facts, and its payload as text, JSON or hex. Nothing in a message becomes markup. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import {
  bytesFromBase64,
  isShownAsHex,
  payloadText,
  visibleText,
  type PayloadFormat,
} from '../../base/index.ts';
import { messageFacts, messagePreview, payloadCutText, type MessageView } from '../../reports/index.ts';
import { withBreaks } from './name-text.tsx';
import { Select } from './controls.tsx';
import { FactList } from './tables.tsx';

const FORMATS: Readonly<Record<PayloadFormat, string>> = {
  auto: 'Automatic',
  text: 'Text',
  json: 'JSON',
  hex: 'Hex',
};

/** `more`: the caller's own facts, which come first. `children`: buttons for this message. */
export function MessageDetails({
  message,
  more = [],
  children,
}: Readonly<{
  message: MessageView;
  more?: readonly (readonly [string, ComponentChildren])[];
  children?: ComponentChildren;
}>): JSX.Element {
  const format = useSignal<PayloadFormat>('auto');
  const { payload, isCut } = message;
  const [text, isHex] = useMemo(() => {
    const bytes = bytesFromBase64(payload);
    return [payloadText(bytes, format.value, isCut), isShownAsHex(bytes, format.value, isCut)] as const;
  }, [payload, isCut, format.value]);
  const word = message.jms === undefined ? 'payload' : 'body';
  const cut = payloadCutText(message);
  return (
    <div class="message">
      <FactList rows={[...more, ...messageFacts(message)]} />
      {message.bytes === 0 ? (
        <p class="soft">The {word} is empty.</p>
      ) : (
        <pre
          class={isHex ? 'payload hex' : 'payload'}
          tabIndex={0}
          role="group"
          aria-label={word === 'body' ? 'Body' : 'Payload'}
        >
          {text}
        </pre>
      )}
      {cut === null ? null : <p class="soft">{cut}</p>}
      <div class="bar">
        <Select
          name={`Show the ${word} as`}
          value={format.value}
          choices={FORMATS}
          set={(value) => (format.value = value)}
        />
        {children}
      </div>
    </div>
  );
}

/** The start of the payload, for a row of a list. */
export const MessagePreview = ({ message }: Readonly<{ message: MessageView }>): JSX.Element => (
  <bdi class="preview">{messagePreview(message)}</bdi>
);

/** Topic filters, one on each line, for a `FactList`. Null if there are none. */
export const filterList = (filters: readonly string[] = []): ComponentChildren =>
  filters.length === 0
    ? null
    : filters.map((filter) => (
        <p key={filter}>
          <code>{withBreaks(visibleText(filter))}</code>
        </p>
      ));

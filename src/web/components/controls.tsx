/** Controls: buttons, dialogs and fields. */
import { useSignal, type Signal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useId, useRef } from 'preact/hooks';
import { ApiError, NoResponseError } from '../api.ts';

type Some = ComponentChildren;

/** `why`: the reason why it can't be used now. The button stays, and shows the reason. `isDestructive`: it is red. */
export function Button({
  why = null,
  isDestructive = false,
  press,
  children,
}: Readonly<{
  why?: string | null;
  isDestructive?: boolean;
  press: () => void;
  children?: Some;
}>): JSX.Element {
  const id = useId();
  if (why === null)
    return (
      <button type="button" class={isDestructive ? 'danger' : undefined} onClick={press}>
        {children}
      </button>
    );
  return (
    <>
      <span class="soft" id={id}>
        {why}
      </span>
      <button type="button" aria-disabled="true" aria-describedby={id}>
        {children}
      </button>
    </>
  );
}

/** Nobody can tell the kinds of spaces apart, see one at the end, or type the mark of a name that was cut. */
const plain = (text: string): string => text.replaceAll(/\s+/g, ' ').replace(/…$/, '').trim();
const isTyped = (name: string, typed: string): boolean => typed !== '' && plain(typed) === plain(name);

/** The outcome of a command: the reason if it was refused, or null if it is done and the result is visible. */
type DialogAction = () => Promise<string | null>;

type DialogProps = Readonly<{
  title: string;
  /** Names the action, for example `Disconnect scanner-7`. */
  act: string;
  run: DialogAction;
  close: () => void;
  /** Why the action is not possible yet. */
  why?: string | null;
  /** The action deletes something, so its button is red. */
  isDestructive?: boolean;
  /** For destructive actions: text that must be typed before the button works. */
  name?: string;
  /** Whether the page shows the result. If this is given, it closes the dialog, with or without an answer. */
  isDone?: boolean;
  /** For a form that destroys nothing: focus starts on its first field, Enter sends it, and a refusal can be corrected. */
  isForm?: boolean;
  /** For a command that shows its own progress, and can be stopped and continued. */
  stop?: () => void;
  children?: Some;
}>;

/**
 * Asks for confirmation before a command is sent, and shows its impact in numbers. Focus starts on Cancel. A
 * command is never retried automatically, because it may have been carried out although the answer was lost.
 */
export function Dialog({
  title,
  act,
  run,
  close,
  why = null,
  isDestructive = false,
  name,
  isDone,
  isForm = false,
  stop,
  children,
}: DialogProps): JSX.Element {
  const box = useRef<HTMLDialogElement>(null);
  const id = useId();
  const typed = useSignal('');
  const stage = useSignal<'asks' | 'runs' | 'refused'>('asks');
  const isResultShown = isDone === true && stage.value === 'runs';
  const message = useSignal('');
  useEffect(() => box.current?.showModal(), []);
  useEffect(() => {
    if (isResultShown) box.current?.close();
  }, [isResultShown]);
  // The browser gives the focus back to the button that opened the dialog.
  const finish = (): void => (box.current === null ? close() : box.current.close());
  const go = async (): Promise<void> => {
    stage.value = 'runs';
    message.value = stop === undefined ? 'Waiting for the result …' : '';
    let isRefused = true;
    try {
      const refused = await run();
      if (refused === null) return isDone === undefined ? finish() : undefined;
      message.value = refused;
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NoResponseError)) throw error;
      if (error instanceof NoResponseError && isDone !== undefined) {
        message.value =
          'Not known yet: the connection broke before the answer came. This page keeps checking.';
        return;
      }
      isRefused = error instanceof ApiError;
      message.value =
        error instanceof ApiError
          ? error.message
          : 'Not known yet: the connection broke before the answer came. Check the result before you try again.';
    }
    stage.value = (isForm || stop !== undefined) && isRefused ? 'asks' : 'refused';
  };
  const isReady =
    stage.value === 'asks' && why === null && (name === undefined || isTyped(name, typed.value));
  const canStop = stage.value === 'runs' && stop !== undefined;
  const onKeyDown = (event: KeyboardEvent): void => {
    if (!isForm || event.key !== 'Enter' || event.isComposing || !(event.target instanceof HTMLInputElement))
      return;
    // Here, Enter takes a suggestion or opens the choice of files.
    if (event.target.list !== null || event.target.type === 'file') return;
    event.preventDefault();
    if (isReady) void go();
  };
  return (
    <dialog ref={box} aria-labelledby={id} onClose={close} onKeyDown={onKeyDown}>
      <h2 id={id}>{title}</h2>
      {children}
      {name === undefined ? null : (
        <TextField
          name={`Type ${name} to confirm`}
          value={typed.value}
          set={(value) => (typed.value = value)}
        />
      )}
      <div class="foot">
        <p role="status">{message}</p>
        <div class="bar">
          {why === null ? null : <span class="soft">{why}</span>}
          <button type="button" class="cancel" autofocus={!isForm} onClick={canStop ? stop : finish}>
            {canStop ? 'Stop' : stage.value === 'asks' ? 'Cancel' : 'Close'}
          </button>
          <button
            type="button"
            class={isDestructive ? 'first danger' : 'first'}
            disabled={!isReady}
            onClick={() => void go()}
          >
            {act}
          </button>
        </div>
      </div>
    </dialog>
  );
}

type FieldProps = Readonly<{
  name: string;
  value: string;
  set: (value: string) => void;
  type?: 'text' | 'password';
}>;

export function TextField({
  name,
  value,
  set,
  type = 'text',
  hint,
  suggestions,
}: FieldProps & Readonly<{ hint?: string; suggestions?: readonly string[] }>): JSX.Element {
  const list = useId();
  return (
    <label class="field">
      <span>{name}</span>
      <input
        {...(type === 'password' ? { type } : suggestions === undefined ? { type } : { type, list })}
        placeholder={hint}
        value={value}
        onInput={({ currentTarget }) => set(currentTarget.value)}
      />
      {suggestions && (
        <datalist id={list}>
          {suggestions.map((text) => (
            <option key={text} value={text} />
          ))}
        </datalist>
      )}
    </label>
  );
}

export const Checkbox = ({
  state,
  children,
}: Readonly<{ state: Signal<boolean>; children: Some }>): JSX.Element => (
  <label class="choice">
    <input
      type="checkbox"
      checked={state.value}
      onChange={({ currentTarget }) => (state.value = currentTarget.checked)}
    />
    <span>{children}</span>
  </label>
);

export const TextArea = ({ name, value, set }: Omit<FieldProps, 'type'>): JSX.Element => (
  <label class="field">
    <span>{name}</span>
    <textarea
      rows={3}
      spellcheck={false}
      value={value}
      onInput={({ currentTarget }) => set(currentTarget.value)}
    />
  </label>
);

export const SearchField = ({ name, value, set }: FieldProps): JSX.Element => (
  <input
    type="search"
    aria-label={name}
    placeholder={name}
    value={value}
    onInput={({ currentTarget }) => set(currentTarget.value)}
  />
);

export const Select = <T extends string>({
  name,
  value,
  choices,
  set,
}: Readonly<{
  name: string;
  value: T;
  choices: Readonly<Record<T, string>>;
  set: (value: T) => void;
}>): JSX.Element => (
  <select aria-label={name} value={value} onChange={({ currentTarget }) => set(currentTarget.value as T)}>
    {(Object.entries(choices) as [T, string][]).map(([key, text]) => (
      <option key={key} value={key}>
        {text}
      </option>
    ))}
  </select>
);

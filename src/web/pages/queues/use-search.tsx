/** A hook that finds messages in a queue: its form, its progress and the matches. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useRef, useEffect } from 'preact/hooks';
import { isDeadLetterQueue, countWithNoun } from '../../../base/index.ts';
import { Button, Select } from '../../components/index.ts';
import { asSentence, countText } from '../../format.ts';
import { nameText } from '../../item-link.tsx';
import { TaskProgress, useTask, type BrowsedMessage, type MessageChoice } from '../messages/index.ts';
import { FamilySearchButton, wantedSearch } from './family-search.tsx';

const SHOWN_MAX = 50;
const CONDITIONS = {
  anywhere: 'text anywhere',
  text: 'text in the body',
  id: 'JMSMessageID',
  selector: 'selector',
} as const;
const EXAMPLES = {
  anywhere: 'A-4711',
  text: 'A-4711',
  id: 'ID:7f3a:1:1:1-42',
  selector: "region = 'north'",
} as const;

type Result = Readonly<{
  choice: MessageChoice;
  /** The latest of the `matches`. */
  found: readonly BrowsedMessage[];
  matches: number;
  checked: number;
  /** Where to search further; null if all messages are checked. */
  next: number | null;
  note: string;
}>;

type Search = Readonly<{
  form: JSX.Element;
  /** Null without a search. */
  found: readonly BrowsedMessage[] | null;
  /** Chooses all matches, also those that are not shown. Null while it runs, and without matches. */
  matches: MessageChoice | null;
  /** Searches again, after a command has changed the queue. */
  refresh: () => void;
}>;

export function useSearch(name: string): Search {
  const by = useSignal<keyof typeof CONDITIONS>('anywhere');
  const typed = useSignal('');
  const result = useSignal<Result | null>(null);
  const round = useRef(0);
  const input = useRef<HTMLInputElement>(null);
  const task = useTask();

  const search = async (before: Result): Promise<void> => {
    const own = (round.current += 1);
    let now: Result = { ...before, found: before.found.length < SHOWN_MAX ? before.found : [], note: '' };
    const show = (change: Partial<Result>): void => {
      if (own === round.current) result.value = now = { ...now, ...change };
    };
    const count = SHOWN_MAX - now.found.length;
    show({});
    const { last, problem } = await task.run(
      { type: 'find', ...before.choice, from: before.next || undefined, count },
      {
        onProgress: ({ found = [], messages, next, search: progress, warning }) =>
          show({
            found: [...now.found, ...found],
            matches: before.matches + messages,
            checked: before.checked + (progress?.checked ?? 0),
            next,
            ...(warning && { note: asSentence(warning) }),
          }),
      },
    );
    if (problem !== null) show({ note: problem });
    else if (last !== null && (last.messages < count || last.next === last.search?.before))
      show({ next: null });
  };
  const start = (choice: MessageChoice): void =>
    void search({ choice, found: [], matches: 0, checked: 0, next: 0, note: '' });
  const clear = (): void => {
    round.current += 1;
    task.stop();
    result.value = null;
    typed.value = '';
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    if (typed.value.trim() === '') clear();
    else start({ name, [by.value]: typed.value.trim() });
  };

  useEffect(() => {
    const choice = wantedSearch.value;
    if (choice?.name !== name) return;
    wantedSearch.value = null;
    by.value = (['text', 'id', 'selector'] as const).find((key) => key in choice) ?? 'anywhere';
    typed.value = choice[by.value] ?? '';
    start(choice);
    input.current?.focus();
  }, [wantedSearch.value]);

  const ended = task.progress === null ? result.value : null;
  const form = (
    <>
      <form class="bar find" onSubmit={submit}>
        <Select name="Find by" value={by.value} choices={CONDITIONS} set={(value) => (by.value = value)} />
        <input
          ref={input}
          type="search"
          aria-label="What to find"
          placeholder={`for example ${EXAMPLES[by.value]}`}
          autocapitalize="off"
          spellcheck={false}
          value={typed.value}
          onInput={({ currentTarget }) => (typed.value = currentTarget.value)}
        />
        <button type="submit">Find</button>
        {result.value === null ? null : (
          <Button press={ended === null ? task.stop : clear}>
            {ended === null ? 'Stop' : 'End the search'}
          </Button>
        )}
        {ended?.next ? <Button press={() => void search(ended)}>Search further</Button> : null}
      </form>
      <TaskProgress progress={task.progress} did="found" />
      <p class="outcome" role="status">
        {ended === null ? '' : resultText(ended)}
      </p>
      {ended?.matches === 0 && ended.next === null ? (
        <div class="bar">
          <FamilySearchButton choice={ended.choice} />
        </div>
      ) : null}
    </>
  );
  return {
    form,
    found: result.value?.found ?? null,
    matches: ended === null || ended.matches === 0 ? null : matchesOf(ended),
    refresh: () => {
      if (result.value !== null) start(result.value.choice);
    },
  };
}

/** If all matches are known, the server need not search for them again. */
const matchesOf = ({ choice, found, matches, next }: Result): MessageChoice =>
  next === null && found.length === matches
    ? { ...choice, numbers: found.map(({ number }) => number) }
    : choice;

function resultText({
  choice: { name, anywhere, text, id, selector },
  found,
  matches,
  checked,
  next,
  note,
}: Result): string {
  if (next === 0) return note;
  return [
    `Found ${matches === 0 ? 'none' : countText(matches)} with "${nameText(anywhere ?? text ?? id ?? selector ?? '')}" among ${next === null ? '' : 'the first '}${countWithNoun(checked, 'message')}.`,
    found.length < matches &&
      (found.length === 0
        ? 'There is no further match.'
        : `This page starts with match ${countText(matches - found.length + 1)}.`),
    matches === 0 &&
      `Not searched: ${text === undefined ? '' : 'headers and properties, other upper and lower case, '}${isDeadLetterQueue(name) ? 'the queued messages' : 'the dead letters'} and other queues.`,
    note,
  ]
    .filter(Boolean)
    .join(' ');
}

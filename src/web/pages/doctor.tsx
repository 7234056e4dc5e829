/** Runs the doctor on request, and shows its findings as `lockstep doctor` does. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { ApiError, NoResponseError, post } from '../api.ts';
import { Button, Card, DataTable, StateLabel, type TableColumn } from '../components/index.ts';
import { asSentence, localDateText } from '../format.ts';
import { withInstanceHint } from '../instance-hint.ts';
import type { ResponseTo } from '../responses.ts';
import { whyForbidden } from '../session.ts';

type Report = ResponseTo<'POST /doctor'> & Readonly<{ at: number }>;
type Finding = Report['findings'][number];

// Kept when another page is opened, because a run takes up to a minute.
const report = signal<Report | null>(null);
const isRunning = signal(false);
const failure = signal('');
const areAllShown = signal(false);

async function runDoctor(): Promise<void> {
  isRunning.value = true;
  failure.value = '';
  try {
    report.value = { ...(await post('/doctor', { isQuick: false })), at: Date.now() };
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof NoResponseError)) throw error;
    failure.value =
      error instanceof ApiError ? asSentence(error.message) : 'The server did not answer. Try again.';
  } finally {
    isRunning.value = false;
  }
}

const GRAVITIES = {
  repair: { shape: 'wrong', word: 'repair' },
  think: { shape: 'off', word: 'think about' },
  fine: { shape: 'done', word: 'in order' },
} as const;
const PLACES = { primary: 'primary', secondary: 'secondary', each: 'both servers', pair: 'pair' } as const;

const COLUMNS: readonly TableColumn<Finding>[] = [
  {
    name: 'result',
    cell: ({ gravity }) => (
      <StateLabel shape={GRAVITIES[gravity].shape}>{GRAVITIES[gravity].word}</StateLabel>
    ),
  },
  {
    name: 'finding',
    cell: ({ text, remedy }) => (
      <>
        {withInstanceHint(text)} <span class="soft">{withInstanceHint(remedy)}</span>
      </>
    ),
  },
  { name: 'where', cell: ({ on }) => PLACES[on] },
];

export function DoctorCard(): JSX.Element {
  const found = report.value;
  const withGravity = (wanted: Finding['gravity']): Finding[] =>
    found?.findings.filter(({ gravity }) => gravity === wanted) ?? [];
  const fine = withGravity('fine');
  const rows = [...withGravity('repair'), ...withGravity('think'), ...(areAllShown.value ? fine : [])];
  const why = whyForbidden('run') ?? (isRunning.value ? 'Checking, which can take a minute …' : null);
  return (
    <Card
      title="Doctor"
      aside={
        <div class="bar">
          <Button why={why} press={() => void runDoctor()}>
            Run the doctor
          </Button>
        </div>
      }
    >
      <p role="status">
        {failure.value ||
          (found === null
            ? 'The doctor checks both machines, the share or the witness, and the network between them.'
            : summaryOf(found, withGravity('repair').length))}
      </p>
      {rows.length === 0 ? null : (
        <DataTable isEven columns={COLUMNS} rows={rows} keyOf={({ on, text }) => `${on} ${text}`} />
      )}
      {fine.length === 0 || areAllShown.value ? null : (
        <div class="bar">
          <Button press={() => (areAllShown.value = true)}>Show what is in order</Button>
        </div>
      )}
    </Card>
  );
}

function summaryOf({ at, server, isWhole }: Report, repairs: number): string {
  const result =
    repairs === 0 ? 'No repairs needed' : repairs === 1 ? '1 thing to repair' : `${repairs} things to repair`;
  return `${result}, as of ${localDateText(at)}.${isWhole ? '' : ` Only the ${server} was checked.`}`;
}

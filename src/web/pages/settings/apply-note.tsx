/** A note about what `lockstep apply` would change: edits of a file that are not applied, and servers that differ. */
import type { JSX } from 'preact';
import { withInstanceHint } from '../../instance-hint.ts';
import { latestPair } from '../../state.ts';

export function ApplyNote(): JSX.Element | null {
  // Errors and restarts have notes of their own.
  const problems = (latestPair.value?.open.problems ?? []).filter(({ causes }) =>
    causes.some((cause) => cause === 'profileEdited' || cause === 'profilesDiffer'),
  );
  if (problems.length === 0) return null;
  return (
    <section class="note care">
      <div role="status">
        {problems.map(({ text, todo }) => (
          <p key={text}>
            <b>{text}</b> {withInstanceHint(todo)}
          </p>
        ))}
      </div>
    </section>
  );
}

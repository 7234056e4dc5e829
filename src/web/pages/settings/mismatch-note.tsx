/**
 * A note about mismatches: settings that must match but have different values in the two files. Asks for the right
 * one, which is then saved to both.
 */
import type { JSX } from 'preact';
import { SERVERS } from '../../../base/index.ts';
import { Button } from '../../components/index.ts';
import { whyForbidden } from '../../session.ts';
import { edits, mismatches, applyEdit } from './edits.ts';

export function MismatchNote(): JSX.Element | null {
  const found = mismatches.value.filter((one) => !edits.value.some(({ key }) => key === one.key));
  if (found.length === 0) return null;
  return (
    <section class="note bad">
      <div role="status">
        <b>The files of the two servers differ where they must match.</b> Somebody has edited one of them, or
        a server has failed while it was saving. Choose the right value, and then save it for both.
      </div>
      {found.map(({ key, scope, values }) => (
        <div key={`${scope} ${key}`} class="bar">
          <code>{key}</code>
          {SERVERS.map((server) => (
            <Button
              key={server}
              why={whyForbidden('decide')}
              press={() => applyEdit({ key, place: scope, value: values[server] })}
            >
              {values[server] === '' ? 'empty' : values[server]}, as on the {server}
            </Button>
          ))}
        </div>
      ))}
    </section>
  );
}

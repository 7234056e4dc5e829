/** A button that changes a user, a group or a rule, and first shows whom that cuts off. */
import { useSignal } from '@preact/signals';
import type { ComponentProps, JSX } from 'preact';
import type { ApiRequestBody } from '../../admin/index.ts';
import type { Endpoints } from '../../server/index.ts';
import { post } from '../api.ts';
import { CommandButton } from '../components/index.ts';
import type { ResponseTo } from '../responses.ts';
import { CHECKING, IN_LAST_RELEASE, PreviewNote, previewOf, type Preview } from './change-preview.tsx';

type Change = ApiRequestBody<Endpoints['POST /access']['requestSchema']>;
type Props = Omit<ComponentProps<typeof CommandButton>, 'run' | 'why'> &
  Readonly<{ change: Change; changed?: (report: ResponseTo<'POST /access'>) => void }>;

const needsReading = (preview: Preview): boolean => preview.effects.length > 0 || preview === IN_LAST_RELEASE;

/** A form is previewed when it is sent, and must be sent again if it has effects. Other dialogs show them at once. */
export function AccessButton({ change, changed, opened, act, children, ...rest }: Props): JSX.Element {
  const planned = 'credential' in change ? { type: change.type, name: change.name } : change;
  const id = JSON.stringify(planned);
  const last = useSignal<Readonly<{ id: string; preview: Preview }> | null>(null);
  const shown = last.value?.id === id ? last.value.preview : null;
  const load = async (): Promise<Preview> => {
    const preview = await previewOf(post('/access-preview', { changes: [planned] }));
    last.value = { id, preview };
    return preview;
  };
  const run = async (): Promise<Readonly<{ kind: string; why?: string }>> => {
    if (shown === null && needsReading(await load()))
      return { kind: 'refused', why: 'nothing was changed yet. Confirm the change, or cancel it' };
    const report = await post('/access', change);
    changed?.(report);
    return report;
  };
  const isForm = rest.isForm === true;
  const hasEffects = shown !== null && needsReading(shown);
  return (
    <CommandButton
      {...rest}
      act={isForm && hasEffects ? `${act} anyway` : act}
      why={!isForm && shown === null ? CHECKING : null}
      opened={() => {
        last.value = null;
        opened?.();
        if (!isForm) void load();
      }}
      run={run}
    >
      {children}
      <PreviewNote preview={shown} />
    </CommandButton>
  );
}

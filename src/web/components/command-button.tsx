/** A button that asks for confirmation before it sends a command. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { whyForbidden, type CurrentUser } from '../session.ts';
import { asSentence } from '../format.ts';
import { Button, Dialog, TextField } from './controls.tsx';

type CommandButtonProps = Readonly<{
  label: string;
  /** The question. */
  title: string;
  /** Names the action, for example `Stop archive`. */
  act: string;
  role?: CurrentUser['role'];
  /** For destructive actions: text that must be typed first. */
  name?: string;
  /** Why the action is not possible yet. */
  why?: string | null;
  /** As for `Dialog`. */
  isForm?: boolean;
  isDestructive?: boolean;
  /** Lets the user enter a reason for the event log. */
  asksWhy?: boolean;
  run: (why: string) => Promise<Readonly<{ kind: string; why?: string }>>;
  /** Called before the dialog is shown. */
  opened?: () => void;
  /** Called when the dialog is closed, whatever the outcome. */
  closed?: () => void;
  children?: ComponentChildren;
}>;

export function CommandButton({
  label,
  title,
  act,
  role = 'decide',
  name,
  why: whyNot = null,
  isForm = false,
  isDestructive = false,
  asksWhy = false,
  run,
  opened,
  closed,
  children,
}: CommandButtonProps): JSX.Element {
  const isDialogOpen = useSignal(false);
  const why = useSignal('');
  const sendCommand = async (): Promise<string | null> => {
    const report = await run(why.value === '' ? 'requested in the web console' : why.value);
    return report.kind === 'done' ? null : asSentence(report.why ?? report.kind);
  };
  const open = (): void => {
    opened?.();
    isDialogOpen.value = true;
  };
  const close = (): void => {
    isDialogOpen.value = false;
    why.value = '';
    closed?.();
  };
  return (
    <>
      <Button why={whyForbidden(role)} isDestructive={isDestructive} press={open}>
        {label}
      </Button>
      {isDialogOpen.value ? (
        <Dialog
          title={title}
          act={act}
          run={sendCommand}
          close={close}
          why={whyNot}
          isForm={isForm}
          isDestructive={isDestructive}
          {...(name === undefined ? {} : { name })}
        >
          {children}
          {asksWhy ? (
            <TextField
              name="Reason, for the event log"
              value={why.value}
              set={(text) => (why.value = text)}
            />
          ) : null}
        </Dialog>
      ) : null}
    </>
  );
}

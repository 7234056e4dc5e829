/** A button that asks for confirmation before it sends a command. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { whyNot, type Me } from '../session.ts';
import { sentence } from '../words.ts';
import { Button, Dialog, Field } from './controls.tsx';

type OrderProps = Readonly<{
  label: string;
  /** The question. */
  title: string;
  /** Names the action, for example `Stop archive`. */
  act: string;
  role?: Me['role'];
  /** For destructive actions: text that must be typed first. */
  name?: string;
  /** Lets the user enter a reason for the event log. */
  asksWhy?: boolean;
  run: (why: string) => Promise<Readonly<{ kind: string; why?: string }>>;
  /** Called when the dialog is closed, whatever the outcome. */
  closed?: () => void;
  children?: ComponentChildren;
}>;

export function Order({
  label,
  title,
  act,
  role = 'decide',
  name,
  asksWhy = false,
  run,
  closed,
  children,
}: OrderProps): JSX.Element {
  const isAsking = useSignal(false);
  const why = useSignal('');
  const order = async (): Promise<string | null> => {
    const report = await run(why.value === '' ? 'requested in the web console' : why.value);
    return report.kind === 'done' ? null : sentence(report.why ?? report.kind);
  };
  const close = (): void => {
    isAsking.value = false;
    why.value = '';
    closed?.();
  };
  return (
    <>
      <Button why={whyNot(role)} press={() => (isAsking.value = true)}>
        {label}
      </Button>
      {isAsking.value ? (
        <Dialog title={title} act={act} run={order} close={close} {...(name === undefined ? {} : { name })}>
          {children}
          {asksWhy ? (
            <Field name="Reason, for the event log" value={why.value} set={(text) => (why.value = text)} />
          ) : null}
        </Dialog>
      ) : null}
    </>
  );
}

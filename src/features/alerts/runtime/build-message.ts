/**
 * Builds the message of an alert for its delivery method: with recipients, programs and addresses from the profile,
 * and texts that contain the event's details.
 */
import { addInstanceToHints, unreachable } from '../../../base/index.ts';
import { renderTemplate, singleLine, type PendingAlert, type TemplateFields } from '../core/index.ts';
import type { Trigger } from '../options.ts';
import type { AlertMessage } from '../ports.ts';

export type MqttAlert = Readonly<{ way: 'message'; topic: string; payload: string }>;

export function buildAlertMessage(
  trigger: Trigger,
  { way, id, event, phase, left }: PendingAlert,
  {
    fields,
    chat,
  }: Readonly<{ fields: TemplateFields; /** The same without markup. */ chat: TemplateFields }>,
): AlertMessage | MqttAlert {
  const { email, script, webhook, message } = trigger;
  switch (way) {
    case 'email':
      return {
        way,
        id,
        to: left === undefined ? email.to : email.to.filter((address) => left.includes(address)),
        subject: subjectLine(singleLine(renderTemplate(email.subject, fields))),
        text: renderTemplate(email.text, fields),
      };
    case 'script':
      return {
        way,
        command: script,
        input: `${JSON.stringify({ id, phase, at: event.at, ...fields })}\n`,
        variables: variablesOf({ phase, ...fields }),
      };
    case 'webhook':
      return {
        way,
        id,
        url: webhook.url,
        caFile: webhook.caFile,
        passwordWithoutTls: webhook.passwordWithoutTls,
        body: JSON.stringify({
          text: renderTemplate(webhook.text, chat),
          ...(webhook.body === 'text' ? {} : { id, phase, at: event.at, event: fields }),
        }),
      };
    case 'message':
      return { way, topic: message.topic, payload: renderTemplate(message.payload, fields) };
    default:
      return unreachable(way);
  }
}

const SUBJECT_LENGTH_MAX = 80;

/** Cuts a long text at the end of a word, if one is near. */
const subjectLine = (text: string): string =>
  text.length <= SUBJECT_LENGTH_MAX
    ? text
    : `${text.slice(0, SUBJECT_LENGTH_MAX - 3).replace(/[,;:]? \S{0,15}$|\p{Cs}$/u, '')}...`;

/** Adds the name of a further pair to the commands that the fields suggest. */
export const addInstanceHints = (instance: string | undefined, fields: TemplateFields): TemplateFields =>
  Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' ? addInstanceToHints(instance, value) : value,
    ]),
  );

/** For example `LOCKSTEP_SUMMARY`. */
const variablesOf = (fields: TemplateFields): Record<string, string> =>
  Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      `LOCKSTEP_${name.toUpperCase()}`,
      singleLine(String(value)),
    ]),
  );

/**
 * The options of triggers: which events are reported, to whom, and how. Only the profile determines
 * recipients, commands and addresses. The fields of an event only fill in texts.
 */
import {
  choice,
  condition,
  count,
  flag,
  list,
  milliseconds,
  named,
  networkPort,
  path,
  text,
  type ValuesOf,
} from '../../../base/index.ts';
import { eventTypes, type EventType } from '../../../core/events/index.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** A failed alert must not cause another one. */
type AlertableEvent = Exclude<EventType, 'trigger'>;
// `Object.keys` loses the type of the table's keys.
const ALERTABLE_EVENTS = Object.keys(eventTypes).filter((type) => type !== 'trigger') as AlertableEvent[];

const optional = { isEmptyAllowed: true };

export const mailOptions = {
  host: text('', 'Mail server for the e-mails of triggers. Empty: no e-mails.', optional),
  port: networkPort(
    587,
    'Port of the mail server: 587, 25, or 465 if the connection uses TLS from the start.',
  ),
  tls: choice(
    'required',
    ['required', 'offered', 'none'] as const,
    "Encryption of the connection to the mail server. required: always TLS. offered: TLS if the mail server offers it, and always for a login on another machine. none: no TLS, even for a login. With required and offered, the mail server's certificate must be valid.",
  ),
  user: text('', 'User name for the mail server. Empty: no login.', optional),
  passwordFile: path(
    '',
    "File with the password for the mail server, readable only by this server's user.",
    optional,
  ),
  caFile: path(
    '',
    "Certificates of additional authorities that may sign the mail server's certificate (PEM). The authorities that this system trusts are always accepted.",
    optional,
  ),
  from: text('', 'Sender of the e-mails, for example lockstep@example.org.', optional),
  perHourMax: count(
    30,
    'Maximum number of e-mails per hour. Further alerts wait, and are then sent together. A fifth of the number is reserved for alerts about the pair.',
    {
      min: 1,
      max: 1_000,
    },
  ),
} as const;

const FILLED = 'Fields of the event can be inserted, for example {{why}}.';

const triggerOption = {
  on: choice(
    'verdict',
    ALERTABLE_EVENTS,
    'Event that fires the trigger. docs/reference/events.md lists the events and their fields.',
  ),
  when: named(
    condition('Condition for this field.'),
    'Conditions for fields of the event. All of them must be met.',
    {
      countMax: 16,
    },
  ),
  for: milliseconds(0, 'Time for which the condition must last before the alert is sent.', {
    min: 0,
    max: DAY_MS,
  }),
  atMostEvery: milliseconds(
    600_000,
    'Minimum time between two alerts of this trigger about the same subject, such as one queue. Repeats during this time are counted and reported in one alert. If the status of the pair gets worse, or a problem has a new cause, the alert is sent immediately.',
    { min: 0, max: 7 * DAY_MS },
  ),
  whenOver: flag(
    true,
    'Alert when the condition has been over for the time in `for`, and for at least 10 s.',
  ),
  email: {
    to: list('an address', 'Recipients of the e-mail. Empty: no e-mail.', { countMax: 50 }),
    subject: text('{{pair}}: {{headline}}', `Subject of the e-mail, cut to 80 characters. ${FILLED}`),
    text: text('{{summary}}\n\n{{details}}\n', `Text of the e-mail. ${FILLED}`),
  },
  script: list(
    'a word',
    'Program to run, with its arguments. They are passed as written, without a shell. The program gets the event as JSON on standard input and in environment variables. Empty: none.',
    { countMax: 100 },
  ),
  webhook: {
    // Anyone who knows it can send messages to it.
    url: text('', 'Address to which JSON is sent by HTTP POST. Empty: none.', {
      ...optional,
      form: 'secret',
    }),
    caFile: path(
      '',
      "Certificates of additional authorities that may sign that address's certificate (PEM). The authorities that this system trusts are always accepted.",
      optional,
    ),
    passwordWithoutTls: flag(
      false,
      'Send a password or a token in `url` to an http:// address on another machine, where others can read it. false: the alert waits, and is reported as failing.',
    ),
    body: choice(
      'event',
      ['event', 'text'] as const,
      'Content of the JSON. event: the whole event. text: only its text, as chat programs expect.',
    ),
    text: text('{{pair}}: {{summary}}', `Text in the JSON. ${FILLED}`),
  },
  message: {
    topic: text('', 'Topic to which the event is published with QoS 1. Empty: none.', optional),
    payload: text('{{pair}}: {{summary}}', `Payload of that message. ${FILLED}`),
  },
} as const;

export const triggersOption = named(
  triggerOption,
  'Alerts for operators, by e-mail, program, HTTP or MQTT message. docs/operate/alerts.md has examples.',
  { relation: 'same', countMax: 100 },
);

export type MailOptions = ValuesOf<typeof mailOptions>;
export type Trigger = ValuesOf<typeof triggerOption>;
export type Triggers = ValuesOf<typeof triggersOption>;

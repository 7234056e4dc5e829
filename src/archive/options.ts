/** The archives that may follow the pair. Profile section `archives`. Source: docs/operate/archive.md. */
import { choice, flag, list, named, text } from '../base/index.ts';

export const archivesOption = named(
  {
    secret: text(
      '',
      "Secret from which the archive's key is derived. Use at least 20 random characters. It does not change with pair.secret.",
      { form: 'secret', relation: 'same' },
    ),
    trail: flag(
      true,
      'The journal also records senders, deliveries and outcomes, for `lockstep archive trace`.',
      { relation: 'same' },
    ),
    trailExcludes: list(
      'client IDs',
      'MQTT sessions that traces leave out, because each message goes to very many. `*` stands for any text.',
      { relation: 'same', countMax: 20 },
    ),
    secondSite: flag(
      false,
      'Lets this archive retire both servers when a second site has taken over. See docs/operate/second-site.md.',
      { relation: 'same' },
    ),
    atStart: choice(
      'continue',
      ['continue', 'wait', 'require'] as const,
      'What a server does at its start if the other one is not active. continue: it does not wait for the archive. wait: it waits up to 30 s for the archive to say whether it is retired. require: it waits without a limit.',
      { relation: 'same' },
    ),
  },
  'Archives that may copy the journal and backups, by name. docs/operate/archive.md shows how to set one up.',
  { relation: 'same', countMax: 8 },
);

/** The options of triggers and e-mail, and the rules between them. */
export { checkTriggers } from './core/check.ts';
export {
  mailOptions,
  triggersOption,
  type MailOptions,
  type Trigger,
  type Triggers,
} from './core/trigger-options.ts';

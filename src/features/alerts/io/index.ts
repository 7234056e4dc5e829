/** Sends alerts to operators: by e-mail, through a program of their own, or over HTTP. */
export { SystemNotifier } from './system-notifier.ts';
export { greetMailServer } from './mail.ts';

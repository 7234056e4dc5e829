/** Defines the errors of a server's endpoints and resources. */
import { CodedError, type ServerName, type StateName } from '../base/index.ts';
import { unknownQueueText } from '../core/verdict/index.ts';

export const resourceErrors = {
  LS_RATES_FILE: (file: string, why: string) =>
    `some rates of the last day may be missing after a restart, because ${file} is not usable (${why}). Messages are not affected, and the server writes the file again. Check the disk of store.path`,
  LS_OPEN_FILES_LIMIT: (clients: number, wanted: number) =>
    `the limit for open files (ulimit -n) allows only ${clients} clients, but mqtt.connectionsMax is ${wanted}. The server will refuse further clients. Raise the limit, or lower mqtt.connectionsMax`,
} as const;

export const memoryApiErrors = {
  LS_MEMORY_REFUSED: (why: string) => `nothing was added, because ${why}`,
} as const;

export const webErrors = {
  LS_WEB_PORT: (address: string, why: string) =>
    `the web console is not available at ${address} (${why}). If only the address is missing, it opens as soon as that is there. Otherwise change web.port, or set it to 0 for no web console`,
} as const;

export const salvageErrors = {
  LS_SALVAGE_TOPIC: (topic: string) => `can't publish to the topic ${topic}`,
  LS_SALVAGE_QUEUE: (name: string) =>
    `publishing stopped because the queue ${name} does not exist and can't be created automatically. Create it with \`lockstep queue create\` and run the command again; it continues where it stopped`,
  LS_SALVAGE_UNKNOWN: (id: string) =>
    `no missing messages are reported under ${id}; \`lockstep status\` shows the command with the right ID`,
  LS_SALVAGE_ROOM: () =>
    'publishing stopped because a disk of the pair is almost full. Free some space and run the command again; it continues where it stopped',
  LS_SALVAGE_UNCONFIRMED: () =>
    'the messages may or may not have been published, because this server is no longer active, or is waiting for its disk or the other server. Run the command again; no message is published twice',
} as const;

export const clientApiErrors = {
  LS_CLIENT_UNKNOWN: (clientId: string) =>
    `client ${clientId} has no session that outlives its connection; \`lockstep clients list\` shows all such sessions`,
  LS_CLIENT_NO_SUBSCRIPTION: (clientId: string, name: string) =>
    `client ${clientId} has no durable subscription ${name}; \`lockstep clients show --amqp\` lists those that it has`,
  LS_CLIENT_AWAY: (clientId: string) => `client ${clientId} is not connected`,
} as const;

export const memberErrors = {
  LS_MEMBER_BUSY: (why: string) =>
    `the member was not started: ${why}. Give each member its own registry.name`,
} as const;

export class MemberError extends CodedError<keyof typeof memberErrors> {
  override name = 'MemberError';
}

export const replacementErrors = {
  LS_PROFILE_GENERATION: (file: string, why: string) =>
    `the server was not started, because ${file} can't be used: ${why}. Correct or delete it (docs/operate/replace.md)`,
  LS_REPLACE_STATE: (me: ServerName, state: StateName) =>
    `nothing was changed, because the ${me} is ${state}. It must be STANDALONE, and the other server must be away. Run lockstep to see what to do`,
  LS_REPLACE_FAILED: (why: string) => `the replacement was not completed: ${why}. Run the command again`,
  LS_CA_KEY_MISSING: (file: string) =>
    `ca.key was not copied, because the server can't read ${file}. Put the key there, for the server's user, and run lockstep certificates --copy-key`,
  LS_CA_KEY_COPY: (why: string) =>
    `ca.key was not copied: ${why}. Fix that, then run lockstep certificates --copy-key`,
} as const;

export class GenerationError extends CodedError<'LS_PROFILE_GENERATION'> {
  override name = 'GenerationError';
}

export const serviceApiErrors = {
  LS_SERVICE_ELSEWHERE: (me: string, name: string) =>
    `${name} is not running on ${me}, or always runs on the active server. To move such a service, use \`lockstep switchover\``,
  LS_REGISTRY_ELSEWHERE: (pair: string) =>
    `the pair ${pair} keeps its service registry in a database. Use the same section \`registry\` in the profile of the member`,
  LS_REGISTRY_NOBODY: (why: string) => `the registry of the pair is not responding: ${why}`,
  LS_SERVICE_UNKNOWN: (name: string) =>
    `the profile of this server has no service ${name}; \`lockstep service list\` shows all services`,
} as const;

export const queueApiErrors = {
  LS_QUEUE_UNKNOWN: (name: string) => unknownQueueText(name, JSON.stringify(name.slice(0, 400))),
  LS_QUEUE_IN_PROFILE: (name: string, command: 'set' | 'delete') =>
    `the queue ${name} is in the profile. ${
      command === 'delete'
        ? 'Remove it there and run `lockstep apply`, then run this command again'
        : 'Change it there, and run `lockstep apply`'
    }`,
  LS_QUEUE_EXISTS: (name: string) =>
    `the queue ${name} already exists with other settings. To change them, use \`lockstep queue set\``,
  LS_QUEUE_SETTINGS: (issues: readonly string[]) => issues.join('; '),
  LS_QUEUE_SUBSCRIPTION: (why: string) => `the subscription was not created: ${why}`,
  LS_QUEUE_LIMIT: (count: number) =>
    `the pair already has ${count} queues, which is the limit. Delete one with \`lockstep queue delete\``,
  LS_QUEUE_NO_MESSAGE: (number: number) =>
    `there is no message ${number}; it may have been processed or deleted. Browse again to see the current numbers`,
  LS_CLIENT_NO_SESSION: (clientId: string) =>
    `client ${clientId} is not connected and has no session; \`lockstep clients list --all\` shows all clients`,
} as const;

export const exchangeErrors = {
  LS_EXCHANGE_UNKNOWN: (name: string) =>
    `there is no exchange ${JSON.stringify(name.slice(0, 400))}; \`lockstep exchange list\` shows all exchanges`,
  LS_EXCHANGE_EXISTS: (name: string, term: string, current: string | boolean | null) =>
    `the exchange ${JSON.stringify(name)} already exists, and its ${term} is ${current ?? 'none'}. To change that, delete it first`,
  LS_EXCHANGE_NO_BINDING: (source: string) =>
    `the exchange ${JSON.stringify(source.slice(0, 400))} has no binding with this target, this key and these arguments; \`lockstep exchange show\` lists its bindings`,
  LS_EXCHANGE_INVALID: (why: string) => why,
  LS_EXCHANGE_LIMIT: (why: string) => `it was not created: ${why}`,
} as const;

export const upgradeApiErrors = {
  LS_STORE_UPGRADING: (what: string) =>
    `nothing was changed, because the last release can't read ${what}. Finish the upgrade first; see docs/operate/upgrade.md`,
} as const;

export const transactionErrors = {
  LS_XA_DECISION: (state: string) =>
    `the XA branch is ${state}. Only a prepared one can be decided, and only a decided one forgotten. See \`lockstep transaction list\``,
  LS_XA_QUEUE: (queue: string, xid: string) =>
    `a prepared XA branch needs the queue ${queue}. Let its transaction manager finish it first. See \`lockstep transaction show ${xid}\``,
} as const;

export const messageTaskErrors = {
  LS_QUEUE_CHOICE: (issue: 'none' | 'same' | 'replaced') =>
    ({
      none: 'no messages were chosen. Add numbers, id, selector, text, count, or all: true',
      same: 'the messages are already in this queue. Name another one',
      replaced: 'the queue was purged or created again since these messages were chosen. Choose them again',
    })[issue],
  LS_QUEUE_TARGET: (obstacle: 'full' | 'tooLarge' | 'gone' | 'diskFull', queue: string, place: string) =>
    ({
      full: `the queue ${queue} is full, and has no space for ${place}. Wait for its consumers, or raise its limits`,
      tooLarge: `${place} is larger than the sizeMax of the queue ${queue}. Raise that limit`,
      gone: `the queue ${queue} was deleted before ${place}. Create it again`,
      diskFull: `a disk of the pair has no space for ${place}. Free some space`,
    })[obstacle],
  LS_QUEUE_TASK: () =>
    'the task has ended, because of a takeover or a long wait for the next request. It may have done more than it has reported. Start it again',
  LS_IMPORT_LINE: (line: string, why: string) => `${line}: ${why}`,
  LS_IMPORT_POSITION: (issue: 'differs' | 'overtaken') =>
    issue === 'differs'
      ? 'this file starts like one that was imported into this queue, but then differs from the lines that were added. Remove the messages that the queue already has from the file, or import all of it with --again'
      : 'another import of this file into this queue is running. If that is interrupted, import the file again',
} as const;

export const dropErrors = {
  LS_QUEUE_DROPPED: (queue: string, messages: string, why: string, todo: string) =>
    `queue ${JSON.stringify(queue)} dropped ${messages} (${why}). ${todo}`,
} as const;

export const triggerApiErrors = {
  LS_TRIGGER_UNKNOWN: (name: string) =>
    `the profile of this server has no trigger ${name}; \`lockstep trigger list\` shows all triggers`,
} as const;

export const forwardApiErrors = {
  LS_FORWARD_ORDER: (why: string) => why,
} as const;

export const accessApiErrors = {
  LS_ACCESS_ELSEWHERE: (me: ServerName, state: StateName, other: ServerName) =>
    `the ${me} is ${state} and can't make this change. Send it to the ${other} if that server is active`,
  LS_ACCESS_UNCONFIRMED: () =>
    'the change may or may not have been made, because this server is no longer active, or is waiting for its disk or the other server. Check the list, and try again if necessary',
  LS_ACCESS_NO_USER: (name: string) => `there is no user ${name}`,
  LS_ACCESS_USER_THERE: (name: string) =>
    `user ${name} already exists; to change the password, use lockstep user passwd`,
  LS_ACCESS_NOT_LOCAL: (name: string) =>
    `there is no local user ${name}. Add it with lockstep user add. For an account of the directory, change the group there`,
  LS_ACCESS_NO_MEMBER: (name: string, group: string) =>
    `the group ${group} has no local user ${name}; see lockstep group list`,
  LS_ACCESS_NO_RULE: (rule: string) => `this rule does not exist: ${rule}`,
  LS_ACCESS_LAST_RULE: () =>
    'this rule was not removed, because it is the last one, and a pair without rules allows everything. To allow that, use lockstep rule remove with --open',
  LS_ACCESS_FULL: (what: string) => `the limit of ${what} is reached`,
  LS_OPERATOR_GUESSED: (name: string, address: string) =>
    `five wrong passwords for the operator ${name}, the last one from ${address}. From now on, this server checks only one per minute`,
  LS_OPERATOR_UNKNOWN: (name: string) => `there is no operator ${name}`,
  LS_ACCESS_CHANGE: (why: string) => `the change was refused: ${why}`,
} as const;

export const restoreErrors = {
  LS_QUARANTINE: (why: string, todo: string) => `This server is active, but ${why}. ${todo}`,
  LS_QUARANTINE_PORTS: (why: string) =>
    `The quarantine continues, because a port for clients can't be opened: ${why}`,
  LS_RESTORE_WAITS: (backup: string, todo: string) =>
    `This store was restored from the backup of ${backup}, and the restore is not finished. ${todo}`,
  LS_RESTORE_UNDONE: (backup: string, other: string) =>
    `The restore of the backup of ${backup} is undone: the ${other} is active with its own data, which this server now copies. To restore the backup, stop both servers, run lockstep restore again, and keep the ${other} stopped until this server is active`,
} as const;

export const retirementErrors = {
  LS_PAIR_RETIRED: (why: string) =>
    `This server takes no role, because ${why}. Its store stays whole. Only if the second site is off, end that with lockstep unretire`,
} as const;

/** The roles of operators. Each includes the permissions of those before it. */
import { isGranted, type Grant, type QueueGrants } from '../base/index.ts';

export const ROLES = ['none', 'look', 'member', 'run', 'decide'] as const;
export type OperatorRole = (typeof ROLES)[number];

export const ROLE_MEANINGS: Readonly<Record<OperatorRole, string>> = {
  none: 'can use only the queues of its grants',
  look: 'can read everything except messages, and change nothing; for monitoring. Unless admin.previews is hide, it sees the start of dead letters',
  member: 'can also take services of the registry; for members',
  run: 'can also do what clients hardly notice: switch over, restart a server, reload certificates and mute triggers',
  decide:
    'can do everything, including seeing, publishing and deleting messages, stopping a server, forcing one to be active, taking backups, ending sessions, and changing users, rules, operators, services, repositories and profiles',
};

export type Permissions = Readonly<{ role: OperatorRole; grants?: QueueGrants | undefined }>;
/** What a request does with the messages of a queue. */
export type QueueUse = readonly [grant: Grant, queue: string];

/** An operator who has logged in, or somebody who knows the pair's secret (`hasSecret`) and gives any name. */
export type Principal = Permissions &
  Readonly<{
    name: string;
    hasSecret?: true;
    /** The name of the archive that has sent the request. */
    archive?: string;
    /** Only for accounts of the directory. It changes with the entry, its password and its role. */
    directoryMark?: string;
  }>;

export const hasRole = (role: OperatorRole, required: OperatorRole): boolean =>
  ROLES.indexOf(role) >= ROLES.indexOf(required);

export const mayUse = ({ role, grants }: Permissions, [grant, queue]: QueueUse): boolean =>
  role === 'decide' || isGranted(grants, grant, queue);

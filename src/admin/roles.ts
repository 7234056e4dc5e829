/** The roles of operators. Each includes the permissions of those before it. */
export const ROLES = ['look', 'member', 'run', 'decide'] as const;
export type OperatorRole = (typeof ROLES)[number];

export const ROLE_MEANINGS: Readonly<Record<OperatorRole, string>> = {
  look: 'can read everything except messages, and change nothing; for monitoring',
  member: 'can also take services of the registry; for members',
  run: 'can also do what clients hardly notice: switch over, restart a server, reload certificates and mute triggers',
  decide:
    'can do everything, including seeing, publishing and deleting messages, stopping a server, forcing one to be active, taking backups, ending sessions, and changing users, rules, operators, services, repositories and profiles',
};

/** An operator who has logged in, or somebody who knows the pair's secret (`hasSecret`) and gives any name. */
export type Principal = Readonly<{
  name: string;
  role: OperatorRole;
  hasSecret?: true;
  /** Only for accounts of the directory. It changes with the entry, its password and its role. */
  directoryMark?: string;
}>;

export const hasRole = (role: OperatorRole, required: OperatorRole): boolean =>
  ROLES.indexOf(role) >= ROLES.indexOf(required);

/** Log texts for errors of repositories. These errors never affect messages. */

export const repositoryErrors = {
  LS_REPOSITORY_STOPPED: (name: string, why: string) =>
    `Repository ${name} is not being synchronised: ${why}. Lockstep retries automatically; to retry now, run \`lockstep repository resume ${name}\``,
  LS_REPOSITORY_ASIDE: ({
    name,
    files,
    me,
    other,
  }: Readonly<Record<'name' | 'files' | 'me' | 'other', string>>) =>
    `Repository ${name}: ${files} had been changed on the ${me}, which is the standby. The changed files were set aside, and the directory matches the ${other} again. \`lockstep repository aside ${name}\` lists them`,
} as const;

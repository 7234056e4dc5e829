/**
 * The file that numbers a machine among those that have been this server. It is beside the profile and not in it,
 * because profiles are copied between the machines. Source: PROTOCOL.md §2 Replace.
 */
export const generationFileOf = (profileFile: string): string =>
  `${profileFile.replace(/\.yaml$/, '')}.generation`;

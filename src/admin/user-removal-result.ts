/** Describes the result of removing a user: what was removed with it. */
export type UserRemovalResult = Readonly<{ rules: number; sessions: number; messages: number }>;

export const userRemovalText = ({ rules, sessions, messages }: UserRemovalResult): string =>
  `rules: ${rules}, sessions: ${sessions}, queued messages: ${messages}`;

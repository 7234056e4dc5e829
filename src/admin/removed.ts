/** Describes the result of removing a user: what was removed with it. */
export type Removed = Readonly<{ rules: number; sessions: number; messages: number }>;

export const removedText = ({ rules, sessions, messages }: Removed): string =>
  `rules: ${rules}, sessions: ${sessions}, queued messages: ${messages}`;

/**
 * Limits for a pair. With the maximum number of rules, a server needs 130 MB more memory, and every listing
 * contains them all. The rules for families of queues are checked one by one, so each user has fewer of those.
 */
export const ACCESS_MAX = {
  users: 100_000,
  rules: 100_000,
  familiesPerUser: 1_000,
  memberships: 200_000,
  groupsPerUser: 100,
} as const;

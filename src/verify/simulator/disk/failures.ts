/** The error messages for failures of the simulated disk. They show that a server is not to blame. */
export const DISK_FAILURES = {
  sync: 'the simulated disk failed a sync',
  write: 'the simulated disk failed a write',
  full: 'the simulated disk is full',
  usedUp: 'the simulated disk is used up',
  damage: 'the simulated journal is damaged',
} as const;
